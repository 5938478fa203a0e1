package sectiontypes

import "strings"

// Storage describes a storage type as its PVE plugin declares it.
type Storage struct {
	Properties

	// Shared means that all nodes see the same data. Mounted means that PVE chooses the path.
	Shared, Mounted bool
	// SelectExisting means that volumes are created outside PVE.
	SelectExisting bool
	// Contents lists the allowed content types, and DefaultContents the default ones.
	Contents, DefaultContents []string
	Formats                   []string
}

const (
	fileContents = "images rootdir vztmpl iso backup snippets import"
	// everyOption lists the properties common to all types.
	everyOption = "nodes disable content "
	fileOptions = everyOption + "content-dirs prune-backups max-protected-backups format mkdir create-base-path create-subdirs bwlimit preallocation snapshot-as-volume-chain "
)

// Storages are PVE's storage types, from its storage plugins.
var Storages = map[string]Storage{
	"dir": {
		Contents: strings.Fields(fileContents + " none"), DefaultContents: strings.Fields("images rootdir"), Formats: strings.Fields("raw qcow2 vmdk subvol"),
		Properties: Properties{Required: strings.Fields("path"), fixed: strings.Fields("path snapshot-as-volume-chain"), Optional: strings.Fields(fileOptions + "shared is_mountpoint")},
	},
	"btrfs": {
		Contents: strings.Fields(fileContents + " none"), DefaultContents: strings.Fields("images rootdir"), Formats: strings.Fields("raw subvol"),
		Properties: Properties{
			Required: strings.Fields("path"), fixed: strings.Fields("path"),
			Optional: strings.Fields(everyOption + "shared prune-backups max-protected-backups format is_mountpoint nocow mkdir create-base-path create-subdirs preallocation"),
		},
	},
	"nfs": {
		Shared: true, Mounted: true, Contents: strings.Fields(fileContents), DefaultContents: strings.Fields("images"), Formats: strings.Fields("raw qcow2 vmdk"),
		Properties: Properties{
			Required: strings.Fields("server export"), fixed: strings.Fields("path server export snapshot-as-volume-chain"), Optional: strings.Fields(fileOptions + "path options"),
		},
	},
	"cifs": {
		Shared: true, Mounted: true, Contents: strings.Fields(fileContents), DefaultContents: strings.Fields("images"), Formats: strings.Fields("raw qcow2 vmdk"),
		Properties: Properties{
			Required: strings.Fields("server share"), fixed: strings.Fields("path server share snapshot-as-volume-chain"),
			Optional: strings.Fields(fileOptions + "path subdir username password domain smbversion options"),
		},
	},
	"cephfs": {
		Shared: true, Mounted: true, Contents: strings.Fields("vztmpl iso backup snippets import"), DefaultContents: strings.Fields("backup"), Formats: strings.Fields("raw"),
		Properties: Properties{
			fixed:    strings.Fields("path"),
			Optional: strings.Fields(everyOption + "path content-dirs monhost subdir options username format mkdir create-base-path create-subdirs fuse bwlimit keyring prune-backups max-protected-backups fs-name"),
		},
	},
	"lvm": {
		Contents: strings.Fields("images rootdir"), DefaultContents: strings.Fields("images"), Formats: strings.Fields("raw qcow2"),
		Properties: Properties{
			Required: strings.Fields("vgname"), fixed: strings.Fields("vgname base"),
			Optional: strings.Fields(everyOption + "base shared on-volume-remove saferemove saferemove-stepsize saferemove_throughput tagged_only bwlimit snapshot-as-volume-chain"),
		},
	},
	"lvmthin": {
		Contents: strings.Fields("images rootdir"), DefaultContents: strings.Fields("images rootdir"), Formats: strings.Fields("raw"),
		Properties: Properties{Required: strings.Fields("thinpool vgname"), fixed: strings.Fields("thinpool vgname"), Optional: strings.Fields(everyOption + "bwlimit")},
	},
	"zfspool": {
		Contents: strings.Fields("images rootdir"), DefaultContents: strings.Fields("images rootdir"), Formats: strings.Fields("raw subvol"),
		Properties: Properties{Required: strings.Fields("pool"), fixed: strings.Fields("pool"), Optional: strings.Fields(everyOption + "blocksize sparse bwlimit mountpoint")},
	},
	"rbd": {
		Shared: true, Contents: strings.Fields("images rootdir"), DefaultContents: strings.Fields("images"), Formats: strings.Fields("raw"),
		Properties: Properties{Optional: strings.Fields(everyOption + "monhost pool data-pool namespace username krbd keyring bwlimit")},
	},
	"pbs": {
		Shared: true, Contents: strings.Fields("backup none"), DefaultContents: strings.Fields("backup"),
		Properties: Properties{
			Required: strings.Fields("server datastore"), fixed: strings.Fields("server datastore"),
			Optional: strings.Fields(everyOption + "namespace port username password encryption-key master-pubkey prune-backups max-protected-backups fingerprint"),
		},
	},
	"iscsi": {
		Shared: true, SelectExisting: true, Contents: strings.Fields("images none"), DefaultContents: strings.Fields("images"), Formats: strings.Fields("raw"),
		Properties: Properties{Required: strings.Fields("portal target"), fixed: strings.Fields("portal target"), Optional: strings.Fields(everyOption + "bwlimit managed-multipath")},
	},
	"esxi": {
		Contents: strings.Fields("import"), DefaultContents: strings.Fields("import"), Formats: strings.Fields("raw qcow2 vmdk"),
		Properties: Properties{Required: strings.Fields("server username"), Optional: strings.Fields(everyOption + "shared password skip-cert-verification port")},
	},
}
