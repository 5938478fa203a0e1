package ctmodel

import (
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/float64validator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// RootSlot is PVE's key of the root volume.
const RootSlot = "rootfs"

// DefaultRootGiB is PVE's default size for a root volume.
const DefaultRootGiB = 4

// RawLine is how PVE stores paths, commands and variables in a container's configuration.
const RawLine = settings.OneLine | settings.Bytes

// OtherVolumes are the slots of all volumes except the root volume, including detached ones.
var OtherVolumes = guestconfig.Slots{"mp", "unused"}

// RootGroup is the root_volume attribute.
var RootGroup = &settings.Group{
	Name: "root_volume", Device: RootSlot, NeverRemoved: true, InDevices: true,
	Doc: "The root volume (`rootfs`). It is unpacked from the template, is always backed up, and can grow.",
	Settings: append([]settings.Setting{
		{
			Name: "volume", Source: settings.Reported, Place: settings.Prop{Name: "volume", Bare: true}, Form: settings.Text{},
			Doc: "The volume id.",
		},
		{
			Name: "in_backup", Source: settings.Reported, Place: always{}, Form: settings.Boolean{},
			Doc: "Whether backups include the volume. Always `true` for the root volume.",
		},
	}, volumeSettings...),
}

// MountGroup is the mount_points attribute.
var MountGroup = &settings.Group{
	Name: "mount_points", Slots: settings.Numbered("mp"), Arrange: arrangeMount, Live: settings.MostlyImmediate, InDevices: true, Volume: IsVolume,
	Doc: "The mount points, by slot (`mp0` …): new volumes with `storage` and `size_gib`, existing ones by `volume`, or bind mounts and devices " +
		"of the node.",
	Settings: append([]settings.Setting{
		{
			Name: "path", Source: settings.Required, Place: settings.Prop{Name: "mp"},
			Form: settings.Text{Stored: RawLine, Formats: []settings.Format{withoutDots}, Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^(/\S|[^\s/.])`), "must be a path inside the container, such as /data")}},
			Doc:  "The path at which the mount point appears inside the container, such as `/data`.",
		},
		{
			Name: "volume", Source: settings.Structural, Place: settings.Prop{Name: "volume", Bare: true},
			Form:   settings.Text{Stored: RawLine, Formats: []settings.Format{withoutDots}},
			Filled: true, Root: IsHostPath, Rewritable: IsHostPath,
			Doc: "The volume's id, or the absolute path of a directory (bind mount) or device on the node. Configuring a path requires root@pam logged in " +
				"with a password, and omitting `volume` creates a new volume. A path can change to another path. A volume of another guest is never resized, moved or deleted.",
		},
		{
			Name: "backup", Place: settings.Prop{Name: "backup"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Initial: initialBackup,
			Doc:     "Whether backups include the volume. Defaults to `true` for a new mount point. One that is cloned, restored or exists already keeps its value.",
		},
		{
			Name: "in_backup", Source: settings.Reported, Place: InBackup{}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether backups include the mount point, once its pending changes are applied. Always `false` for bind mounts and devices.",
		},
		{
			Name: "read_only", Place: settings.Prop{Name: "ro"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether the mount point is read-only.",
		},
		{
			Name: "keep_attributes", Place: settings.Prop{Name: "keepattrs"}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Since: "9.1",
			Doc: "Whether a new volume inherits owner, group and mode from the directory that it is mounted on, if that exists. Requires PVE 9.1.",
		},
		guestschema.OnRemoval("What happens to the volume when the mount point is removed from the configuration: `detach` keeps it as an unused volume of the " +
			"container, until the entry is [put back](../guides/vm-settings.md#put-a-disk-back); `destroy` deletes it with its data. " +
			"Defaults to `detach`. Unless `reboot` or `power` lets the same apply stop it, a running container only detaches the volume, at its next start. " +
			"A restart also only detaches it while a snapshot refers to it."),
	}, volumeSettings...),
}

// volumeSettings are shared by the root volume and mount points.
var volumeSettings = []settings.Setting{
	{
		Name: "storage", Source: settings.Structural, Place: volumeStorage{},
		Form: settings.Text{Validators: []validator.String{validators.StorageName()}},
		Live: settings.Immediate, Filled: true,
		Doc: "The storage of the volume, with the content type `rootdir`. Defaults to the provider's `defaults.storage` for a new volume. " +
			"Changing this moves the volume, which requires a stopped container: with `reboot = \"auto\"` a running one is stopped and started again.",
	},
	{
		Name: "size_gib", Source: settings.Structural, Place: volumeSize{settings.Prop{Name: "size"}},
		Form: settings.Gib{Validators: []validator.Float64{float64validator.AtLeast(0), settings.WholeMiB{}}},
		Live: settings.Immediate,
		Doc: "The size in GiB, which must be a whole number of MiB. A volume can only grow: the plan rejects a smaller size. `0` is a " +
			"subvolume without a size limit, on a ZFS, Btrfs or directory storage. Only ZFS can give it a size later.",
	},
	{
		Name: "acl", Place: settings.Prop{Name: "acl"}, Form: settings.Boolean{},
		Doc: "Whether POSIX ACLs are enabled. Defaults to the file system's own setting.",
	},
	{
		Name: "quota", Place: settings.Prop{Name: "quota"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
		Doc: "Whether user quotas are enabled. Privileged containers only.",
	},
	{
		Name: "replicate", Place: settings.Prop{Name: "replicate"}, Form: settings.Boolean{}, Absent: types.BoolValue(true),
		Doc: "Whether replication jobs include the volume.",
	},
	{
		Name: "shared", Place: settings.Prop{Name: "shared"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
		Doc: "Whether to mark the mount point as available on all nodes although its storage is not shared.",
	},
	{
		Name: "mount_options", Place: settings.Prop{Name: "mountoptions"}, Form: settings.TextSet{Spelling: settings.SemicolonList.As(settings.OneLine, mountOption)},
		Doc: "Mount options: `discard`, `lazytime`, `noatime`, `nodev`, `noexec`, `nosuid`.",
	},
	{
		Name: "id_map", Place: settings.Prop{Name: "idmap"}, Form: settings.Text{Formats: []settings.Format{idMap}}, Since: "9.1",
		Doc: "The user and group id mapping of the mount point: `passthrough`, or ranges such as `u:0:100000:65536`, separated by `;`. Requires PVE 9.1.",
	},
}

// DeviceGroup is the passthrough attribute.
var DeviceGroup = &settings.Group{
	Name: "passthrough", Slots: settings.Numbered("dev"), Live: settings.MostlyImmediate, InDevices: true,
	Doc: "Devices passed through from the node, by slot (`dev0` …). Requires root@pam logged in with a password. A running container gets a new device at once.",
	Settings: []settings.Setting{
		{
			Name: "path", Source: settings.Required, Place: settings.Prop{Name: "path", Bare: true}, Form: settings.Text{Stored: RawLine, Formats: []settings.Format{devicePath, withoutDots}},
			Root: settings.Always,
			Doc:  "The device on the node, such as `/dev/dri/renderD128`.",
		},
		{
			Name: "mode", Place: settings.Prop{Name: "mode"}, Form: settings.Text{Formats: []settings.Format{deviceMode}}, Doc: "The access mode of the device inside the container, such as `0660`.",
			Root: settings.Always,
		},
		{
			Name: "uid", Place: settings.Prop{Name: "uid"}, Form: settings.Integer{}, Doc: "The user id that owns the device inside the container.",
			Root: settings.Always,
		},
		{
			Name: "gid", Place: settings.Prop{Name: "gid"}, Form: settings.Integer{}, Doc: "The group id that owns the device inside the container.",
			Root: settings.Always,
		},
		{
			Name: "deny_write", Place: settings.Prop{Name: "deny-write"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Root: settings.Always,
			Doc:  "Whether the device is read-only for the container.",
		},
	},
}

// IsVolume reports whether a mount point is a volume, not a bind mount or device.
func IsVolume(value string) bool { return codec.ParseMount(value).IsVolume() }

// IsHostPath reports whether a mount point's volume is a directory or device of the node.
func IsHostPath(volume string) bool { return strings.HasPrefix(volume, "/") }

// arrangeMount plans in_backup. If backup is not configured, it may have been changed manually, so
// in_backup is unknown when backup is removed.
func arrangeMount(_, planned, prior map[string]attr.Value) {
	backup := planned["backup"]
	switch {
	case settings.IsKnown(backup):
		planned["in_backup"] = types.BoolValue(settings.IsTrue(backup) && !IsHostPath(settings.TextOf(planned["volume"])))
	case !settings.IsSame(backup, prior["backup"]):
		planned["in_backup"] = types.BoolUnknown()
	}
}
