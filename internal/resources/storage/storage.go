package storage

import (
	"math"
	"path"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/textfile"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

const storagesPath = proxmox.StoragesPath

var storage = objects.Kind{
	Name: "storage", Noun: "storage", ID: "{name}", HasData: true,
	Doc: "Manages a storage of the cluster.\n\nConfigure exactly one type, such as `dir`, `nfs` or `pbs`. Destroying or replacing a " +
		"storage deletes no volume and no backup, and an enabled storage keeps its name, location, nodes and content types while a guest or backup job needs them. Proxmox VE does delete the storage's password or keyring, ACL entries and pool " +
		"memberships. The plan warns of these effects, and names the options that a replacement drops because they are not configured. Deleting a `pbs` storage also **erases its " +
		"encryption key**, so the provider rejects deleting a storage that has a key unless `allow_encryption_key_deletion` is set.",
	List: storagesPath, Item: storagesPath + "/{storage}", Lookup: objects.ItemOnChange, Updates: objects.WithDigest, Scopes: map[string]string{"storage": "name"},
	Types:    []string{"dir", "nfs", "cifs", "lvm", "lvmthin", "zfspool", "btrfs", "pbs", "cephfs", "rbd", "iscsi", "esxi"},
	Validate: validateStorage, Adjust: adjustStorage, Planned: plannedStorage, Check: checkStorage, Encode: encodeStorage, Deletion: storageDeletion, Inspect: warnIfInactive,
	Settings: settings.Group{
		Settings: []settings.Setting{
			{
				Name: "name", Key: "storage", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
				Form: settings.Text{Validators: []validator.String{validators.StorageName()}}, Doc: "The storage's name.",
			},
			{
				Name: "content", Key: "content", Place: settings.Whole{}, Policy: settings.Keep,
				Doc: "The content types that the storage may hold: `images`, `rootdir`, `vztmpl`, `iso`, `backup`, `snippets`, `import` " +
					"or `none`. The supported types and the default depend on the storage type. Use `none` for an `iscsi` " +
					"storage that is the `base` of an `lvm` storage, so that guests do not use its LUNs directly. From Proxmox VE 9.3 on, " +
					"`vm-vol` (disks) and `vm-state` (saved memory) each allow a part of `images`, and `ct-vol` can replace `rootdir`.",
				Form: settings.TextSet{Spelling: settings.NameList.As(settings.NotEmpty), Words: []string{"images", "rootdir", "vztmpl", "iso", "backup", "snippets", "import", "none", "vm-vol", "vm-state", "ct-vol"}, Validators: rows.AtLeastOne},
			},
			{Name: "nodes", Key: "nodes", Place: settings.Whole{}, Form: rows.NodeNames, Doc: "The nodes on which the storage is available. Defaults to all nodes."},
			{Name: "enabled", Key: "disable", Place: settings.Whole{}, Form: settings.Negated, Absent: types.BoolValue(true), Doc: "Whether the storage is enabled."},
			{
				Name: "shared", Key: "shared", Place: settings.Whole{}, Form: settings.Boolean{}, Policy: settings.Keep,
				Doc: "Marks a storage whose content is the same on all nodes, such as a `dir` on a cluster file system or an `lvm` on a SAN. Setting it does not share anything by " +
					"itself. Only for `dir`, `btrfs`, `lvm` and `esxi`; network storages are always shared, `lvmthin` and `zfspool` never.",
			},
			{
				Name: "max_protected_backups", Key: "max-protected-backups", Place: settings.Whole{}, Form: settings.Integer{Least: -1, Most: math.MaxInt32},
				Doc: "The maximum number of protected backups per guest; `-1` is unlimited. Defaults to 5, and to unlimited for users " +
					"with `Datastore.Allocate`. Only for types that can hold backups.",
			},
			{
				Name: "preallocation", Key: "preallocation", Place: settings.Whole{}, Form: settings.Choice("off", "metadata", "falloc", "full"), Absent: types.StringValue("metadata"),
				Doc: "The preallocation mode of new disk images: `off`, `metadata`, `falloc` or `full`. Defaults to `metadata`. Only " +
					"for `dir`, `btrfs`, `nfs` and `cifs`.",
			},
			{
				Name: "create_subdirs", Key: "create-subdirs", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true), Policy: settings.ResetOnceSetOrImported,
				Doc: "Whether Proxmox VE creates the directories of the content types. Only for `dir`, `btrfs`, `nfs`, `cifs` and `cephfs`.",
			},
			{
				Name: allowKeyDeletion, Source: settings.Local, Form: settings.Boolean{},
				Doc: "Allows destroying or replacing a `pbs` storage that has an encryption key, or giving it another key. Proxmox VE erases the old key, and without " +
					"a copy of `/etc/pve/priv/storage/<name>.enc` no backup encrypted with it can be restored. To destroy the " +
					"storage, first set this to `true` and apply.",
			},
		},
		Groups: []*settings.Group{
			{Name: "retention", Settings: retention, Doc: "How many backups of each guest to keep, unless a backup job sets its own " +
				"retention. Only for types that can hold backups."},
			{Name: "dir", Doc: "A directory on the nodes.", Settings: []settings.Setting{
				directorySetting, fileVolumeChains,
				{Name: "mountpoint", Key: "is_mountpoint", Place: settings.Whole{}, Form: settings.Text{Stored: rows.SectionText}, Doc: "Keeps the storage offline unless a file system is mounted. " +
					"Set `yes` if the storage's own path is the mount point, or else the path of the mount point. If omitted, a " +
					"missing mount lets the storage fill the node's root disk."},
				{Name: "create_path", Key: "create-base-path", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true), Doc: "Whether the directory is created if it does not exist."},
			}},
			{Name: "nfs", Doc: "An NFS export.", Settings: []settings.Setting{
				storageServer, absolute(rows.Fixed("export", "export", "The exported path.")), mountOptions, fileVolumeChains,
			}},
			{Name: "cifs", Doc: "An SMB/CIFS share.", Settings: append([]settings.Setting{
				storageServer, rows.Fixed("share", "share", "The name of the share."),
				rows.Text("username", "username", "The user to log in as. Defaults to guest access."), rows.Checked(rows.Text("domain", "domain", "The user's domain."), settings.Matching(`.{1,256}`, "at most 256 bytes long")),
				{Name: "smb_version", Key: "smbversion", Place: settings.Whole{}, Form: settings.Choice("default", "2.0", "2.1", "3", "3.0", "3.11"), Absent: types.StringValue("default"), Doc: "The SMB protocol version: `default`, `2.0`, `2.1`, `3`, `3.0` or `3.11`."},
				absolute(rows.Text("folder", "subdir", "A subdirectory of the share to use instead of its root, such as `/pve`.")), mountOptions, fileVolumeChains,
			}, rows.Secret("password", "password", "The user's password")...)},
			{Name: "lvm", Doc: "An LVM volume group.", Settings: []settings.Setting{
				volumeGroup, lvmVolumeChains,
				{
					Name: "base", Key: "base", Place: settings.Whole{}, Fixed: true, Policy: settings.Keep,
					Form: settings.Text{Stored: rows.SectionText, Formats: []settings.Format{settings.Matching(`[a-zA-Z][\w.-]*:\S+`, "a volume id, such as san:0.0.1.scsi-3600")}},
					Doc: "The volume id of the `iscsi` LUN that the volume group is on. Proxmox VE activates the LUN first, and " +
						"**creates the volume group on it** if the group does not exist. Removing the attribute from the configuration leaves the storage unchanged.",
				},
				{Name: "wipe_removed", Key: "saferemove", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Doc: "Whether volumes are overwritten when they are deleted."},
				{
					Name: "discard_removed", Key: "on-volume-remove", Place: settings.Prop{Name: "discard"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
					Policy: settings.ResetOnceConfigured, Since: "9.3",
					Doc: "Whether volumes are discarded (TRIM) when they are deleted, so that a thin-provisioned LUN frees their space. The device must support that. Needs Proxmox VE 9.3 or later.",
				},
			}},
			{Name: "lvmthin", Doc: "An LVM thin pool.", Settings: []settings.Setting{
				volumeGroup, rows.Checked(rows.Fixed("thin_pool", "thinpool", "The thin pool's name."), lvmName),
			}},
			{Name: "zfspool", Doc: "A ZFS pool or dataset.", Settings: []settings.Setting{
				rows.Fixed("pool", "pool", "The pool or dataset, such as `tank/guests`."),
				{Name: "block_size", Key: "blocksize", Place: settings.Whole{}, Form: settings.Text{Stored: rows.SectionText}, Policy: settings.Keep, Doc: "The block size of VM disks, such as `16k`."},
				{Name: "thin", Key: "sparse", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Doc: "Whether disks are thin-provisioned."},
			}},
			{Name: "btrfs", Doc: "A directory on a Btrfs file system.", Settings: []settings.Setting{directorySetting}},
			{Name: "pbs", Doc: "A datastore of a Proxmox Backup Server.", Settings: slices.Concat([]settings.Setting{
				storageServer, rows.Fixed("datastore", "datastore", "The datastore's name."),
				rows.Text("namespace", "namespace", "The namespace in the datastore."), port(8007), rows.Required("username", "username", "The Proxmox Backup Server user or API token, such as `backup@pbs!pve`."),
				{
					Name: "fingerprint", Key: "fingerprint", Place: settings.Whole{}, Form: rows.Normalized{Normalize: textfile.Fingerprint},
					Doc: "The SHA-256 fingerprint of the server's certificate, needed if no trusted CA has signed it. The output format " +
						"of `openssl` is accepted too.",
				},
			}, rows.Secret("password", "password", "The user's password, or the token's secret"), encryptionKeySettings)},
			{Name: "cephfs", Doc: "A Ceph file system.", Settings: append([]settings.Setting{
				monitors, rows.Text("username", "username", "The Ceph user. Defaults to `admin`."),
				rows.Checked(rows.Text("file_system", "fs-name", "The file system's name, if the Ceph cluster has several."), rows.ConfigName),
				absolute(rows.Text("folder", "subdir", "The subdirectory to mount, such as `/pve`.")),
			}, rows.CheckedSecret("keyring", "keyring", "The user's secret", validators.CephSecret())...)},
			{Name: "rbd", Doc: "A Ceph RBD pool for guest disks.", Settings: append([]settings.Setting{
				rows.Text("pool", "pool", "The Ceph pool. Defaults to `rbd`."), monitors, rows.Text("username", "username", "The Ceph user. Defaults to `admin`."),
				rows.Text("data_pool", "data-pool", "A separate pool for the data, for erasure-coded pools."), rows.Text("namespace", "namespace", "The namespace in the pool."),
				{Name: "kernel", Key: "krbd", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Doc: "Whether VM disks are mapped by the kernel (KRBD), as container volumes always are."},
			}, rows.CheckedSecret("keyring", "keyring", "The user's keyring", validators.CephKeyring())...)},
			{Name: "iscsi", Doc: "The LUNs of an iSCSI target, for the `base` of an `lvm` storage or the `lun` of a VM's disk.", Settings: []settings.Setting{
				rows.Checked(rows.Fixed("portal", "portal", "The portal's address, with the port if it is not 3260."), portal),
				rows.Fixed("target", "target", "The target's name (IQN)."),
				{
					Name: "managed_multipath", Key: "managed-multipath", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Policy: settings.ResetOnceWritten, Since: "9.3",
					Doc: "Whether Proxmox VE sets up and monitors multipath for the LUNs, which it then lists under other volume ids. Until you configure it, the storage keeps its value. Needs Proxmox VE 9.3 or later.",
				},
			}},
			{Name: "esxi", Doc: "A VMware ESXi host, from which VMs are imported.", Settings: append([]settings.Setting{
				rows.Checked(rows.Required("server", "server", "Name or address of the host. Since Proxmox VE 9.3, changing it forces replacement."), hostOrAddress), rows.Required("username", "username", "The user to log in as."), port(443),
				{Name: "skip_certificate_check", Key: "skip-cert-verification", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Doc: "Whether to skip the verification of the host's TLS certificate."},
			}, rows.Secret("password", "password", "The user's password")...)},
		},
	},
}

var (
	portal        = settings.Matching(rows.HostAndPort, "a host name or an address, with or without a port")
	hostOrAddress = settings.Matching(rows.HostName+"|"+rows.IPv6Address, "a host name or an IP address")
	lvmName       = settings.Matching(`[a-zA-Z0-9][\w.-]*[a-zA-Z0-9]`, "an LVM name of at least two ASCII letters, digits and - _ . that begins and ends with a letter or a digit")
	storageServer = rows.Checked(rows.Fixed("server", "server", "Name or address of the server."), hostOrAddress)
	volumeGroup   = rows.Checked(rows.Fixed("volume_group", "vgname", "The volume group's name."), lvmName)
	// directorySetting is a path; redundant slashes cause no diff.
	directorySetting = settings.Setting{
		Name: "path", Key: "path", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Doc: "The directory's path.",
		Form: settings.Text{Stored: rows.SectionText, Fold: path.Clean, Validators: []validator.String{stringvalidator.LengthAtLeast(1)}},
	}
	mountOptions = rows.Checked(rows.Text("options", "options", "Mount options, such as `vers=4.2`."), settings.Matching(`[^\s\x{85}\x{a0}]+`, "comma-separated mount options without spaces"))
	monitors     = settings.Setting{
		Name: "monitors", Key: "monhost", Place: settings.Whole{}, Form: rows.SetOf(settings.NameList, portal),
		Doc: "The monitor addresses of an external Ceph cluster. Omit it for the cluster's own Ceph.",
	}
)

// absolute restricts a text setting to absolute paths other than /.
func absolute(s settings.Setting) settings.Setting {
	return rows.Checked(s, settings.Matching(`/[^;()](?s:.*)`, "an absolute path other than /"))
}

func port(usual int64) settings.Setting {
	return settings.Setting{Name: "port", Key: "port", Place: settings.Whole{}, Form: settings.Integer{Least: 1, Most: 65535}, Absent: types.Int64Value(usual), Doc: "The server's port."}
}
