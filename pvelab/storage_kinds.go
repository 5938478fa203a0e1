package pvelab

// storageKind describes a storage type as its PVE plugin declares it.
type storageKind struct {
	properties

	// shared means that all nodes see the same data. mounted means that PVE chooses the path.
	shared, mounted bool
	// selectExisting means that volumes are created outside PVE.
	selectExisting bool
	// contents lists the allowed content types, and usual the default ones.
	contents, defaultContents []string
	formats                   []string
}

const (
	fileContents = "images rootdir vztmpl iso backup snippets import"
	// everyOption lists the properties common to all types.
	everyOption = "nodes disable content "
	fileOptions = everyOption + "content-dirs prune-backups max-protected-backups format mkdir create-base-path create-subdirs bwlimit preallocation snapshot-as-volume-chain "
)

// storageKinds are PVE's storage types, from its storage plugins.
var storageKinds = map[string]storageKind{
	"dir": {
		contents: words(fileContents + " none"), defaultContents: words("images rootdir"), formats: words("raw qcow2 vmdk subvol"),
		properties: properties{required: words("path"), fixed: words("path snapshot-as-volume-chain"), optional: words(fileOptions + "shared is_mountpoint")},
	},
	"btrfs": {
		contents: words(fileContents + " none"), defaultContents: words("images rootdir"), formats: words("raw subvol"),
		properties: properties{
			required: words("path"), fixed: words("path"),
			optional: words(everyOption + "shared prune-backups max-protected-backups format is_mountpoint nocow mkdir create-base-path create-subdirs preallocation"),
		},
	},
	"nfs": {
		shared: true, mounted: true, contents: words(fileContents), defaultContents: words("images"), formats: words("raw qcow2 vmdk"),
		properties: properties{
			required: words("server export"), fixed: words("path server export snapshot-as-volume-chain"), optional: words(fileOptions + "path options"),
		},
	},
	"cifs": {
		shared: true, mounted: true, contents: words(fileContents), defaultContents: words("images"), formats: words("raw qcow2 vmdk"),
		properties: properties{
			required: words("server share"), fixed: words("path server share snapshot-as-volume-chain"),
			optional: words(fileOptions + "path subdir username password domain smbversion options"),
		},
	},
	"cephfs": {
		shared: true, mounted: true, contents: words("vztmpl iso backup snippets import"), defaultContents: words("backup"), formats: words("raw"),
		properties: properties{
			fixed:    words("path"),
			optional: words(everyOption + "path content-dirs monhost subdir options username format mkdir create-base-path create-subdirs fuse bwlimit keyring prune-backups max-protected-backups fs-name"),
		},
	},
	"lvm": {
		contents: words("images rootdir"), defaultContents: words("images"), formats: words("raw qcow2"),
		properties: properties{
			required: words("vgname"), fixed: words("vgname base"),
			optional: words(everyOption + "base shared saferemove saferemove-stepsize saferemove_throughput tagged_only bwlimit snapshot-as-volume-chain"),
		},
	},
	"lvmthin": {
		contents: words("images rootdir"), defaultContents: words("images rootdir"), formats: words("raw"),
		properties: properties{required: words("thinpool vgname"), fixed: words("thinpool vgname"), optional: words(everyOption + "bwlimit")},
	},
	"zfspool": {
		contents: words("images rootdir"), defaultContents: words("images rootdir"), formats: words("raw subvol"),
		properties: properties{required: words("pool"), fixed: words("pool"), optional: words(everyOption + "blocksize sparse bwlimit mountpoint")},
	},
	"rbd": {
		shared: true, contents: words("images rootdir"), defaultContents: words("images"), formats: words("raw"),
		properties: properties{optional: words(everyOption + "monhost pool data-pool namespace username krbd keyring bwlimit")},
	},
	"pbs": {
		shared: true, contents: words("backup none"), defaultContents: words("backup"),
		properties: properties{
			required: words("server datastore"), fixed: words("server datastore"),
			optional: words(everyOption + "namespace port username password encryption-key master-pubkey prune-backups max-protected-backups fingerprint"),
		},
	},
	"iscsi": {
		shared: true, selectExisting: true, contents: words("images none"), defaultContents: words("images"), formats: words("raw"),
		properties: properties{required: words("portal target"), fixed: words("portal target"), optional: words(everyOption + "bwlimit")},
	},
	"esxi": {
		contents: words("import"), defaultContents: words("import"), formats: words("raw qcow2 vmdk"),
		properties: properties{required: words("server username"), optional: words(everyOption + "shared password skip-cert-verification port")},
	},
}
