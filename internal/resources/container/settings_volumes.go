package container

import (
	"regexp"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/float64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/framework"
	"terraform-provider-proxmox/internal/framework/guests"
	"terraform-provider-proxmox/internal/framework/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

const rootSlot = "rootfs"

// rawLine is how PVE stores paths, commands and variables in a container's configuration.
const rawLine = settings.OneLine | settings.Bytes

// otherVolumes are the slots of volumes beside the root volume, detached ones among them.
var otherVolumes = proxmox.Slots{"mp", "unused"}

var rootGroup = &settings.Group{
	Name: "root_volume", Device: rootSlot, Lasting: true, InDevices: true,
	Doc: "The root volume. It is unpacked from the template, always in the backup, and grows.",
	Settings: append([]settings.Setting{
		{
			Name: "volume", Source: settings.Reported, Place: settings.Prop{Name: "volume", Bare: true}, Form: settings.Text{},
			Doc: "PVE's id of the volume.",
		},
		{
			Name: "in_backup", Source: settings.Reported, Place: always{}, Form: settings.Boolean{},
			Doc: "Whether backups include the volume: of the root volume, always.",
		},
	}, volumeSettings...),
}

var mountGroup = &settings.Group{
	Name: "mount_points", Slots: settings.Numbered("mp"), Arrange: arrangeMount, Live: settings.MostlyAtOnce, InDevices: true, Volume: isVolume,
	Doc: "The mount points, by slot (`mp0` …): new volumes with `storage` and `size_gib`, existing ones by `volume`, or folders and devices of the node. " +
		"In contrast to a VM's disks, a mount point is in no backup unless `backup` says so.",
	Settings: append([]settings.Setting{
		{
			Name: "path", Source: settings.Required, Place: settings.Prop{Name: "mp"},
			Form: settings.Text{Stored: rawLine, Validators: []validator.String{stringvalidator.RegexMatches(regexp.MustCompile(`^/\S`), "is an absolute path")}},
			Doc:  "Where it is mounted inside the container.",
		},
		{
			Name: "volume", Source: settings.Structural, Place: settings.Prop{Name: "volume", Bare: true}, Live: settings.AtOnce, Filled: true,
			Form: settings.Text{Stored: rawLine}, Root: isHostPath,
			Doc: "PVE's id of an existing volume, or an absolute path of the node: a folder (bind mount) or a device, which PVE takes from root@pam alone, " +
				"signed in with its password. Leave it out to create a new volume. A volume of another guest is never resized, moved or deleted.",
		},
		{
			Name: "backup", Place: settings.Prop{Name: "backup"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether backups include the volume. PVE's default is `false`, the opposite of a VM's disks.",
		},
		{
			Name: "in_backup", Source: settings.Reported, Place: inBackup{}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether backups really include it: never of folders and devices of the node.",
		},
		{
			Name: "read_only", Place: settings.Prop{Name: "ro"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether it is mounted read-only. PVE's default is `false`.",
		},
		{
			Name: "keep_attributes", Place: settings.Prop{Name: "keepattrs"}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Since: "9.1",
			Doc: "Whether a new volume takes owner, group and access mode of the folder that it is mounted on, where there is one, from PVE 9.1 on. PVE's default is `false`.",
		},
		guests.OnRemoval("What becomes of the volume when the mount point is no longer configured: `detach` (default) keeps it as an unused volume of the container, " +
			"`destroy` removes it with its data."),
	}, volumeSettings...),
}

// volumeSettings are those of the root volume and of mount points alike.
var volumeSettings = []settings.Setting{
	{
		Name: "storage", Source: settings.Structural, Place: volumeStorage{}, Live: settings.AtOnce, Filled: true,
		Form: settings.Text{Validators: []validator.String{framework.StorageName()}},
		Doc: "The storage that holds the volume, with the content `rootdir`; a new one is made on the provider's default unless set. " +
			"Another storage moves the volume. PVE does that while the container is stopped: one that runs is stopped for it and started again where `reboot` is `auto`.",
	},
	{
		Name: "size_gib", Source: settings.Structural, Place: settings.Prop{Name: "size"}, Live: settings.AtOnce,
		Form: settings.Gib{Validators: []validator.Float64{float64validator.AtLeast(0), settings.WholeMiB{}}},
		Doc: "The size in GiB, whole MiB. A volume only grows: a smaller size is refused in the plan. " +
			"`0` is a subvolume without a size limit, on a ZFS, Btrfs or directory storage.",
	},
	{
		Name: "acl", Place: settings.Prop{Name: "acl"}, Form: settings.Boolean{},
		Doc: "Whether access control lists are on; the file system's own default unless set.",
	},
	{
		Name: "quota", Place: settings.Prop{Name: "quota"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
		Doc: "Whether user quotas are on; privileged containers only. PVE's default is `false`.",
	},
	{
		Name: "replicate", Place: settings.Prop{Name: "replicate"}, Form: settings.Boolean{}, Absent: types.BoolValue(true),
		Doc: "Whether replication jobs include the volume. PVE's default is `true`.",
	},
	{
		Name: "shared", Place: settings.Prop{Name: "shared"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
		Doc: "Whether the volume is to be found on all nodes although its storage is not shared. PVE's default is `false`.",
	},
	{
		Name: "mount_options", Place: settings.Prop{Name: "mountoptions"}, Form: settings.TextSet{Spelling: settings.SemicolonList.As(settings.OneLine, mountOption)},
		Doc: "Options of the mount: `discard`, `lazytime`, `noatime`, `nodev`, `noexec`, `nosuid`.",
	},
	{
		Name: "id_map", Place: settings.Prop{Name: "idmap"}, Form: settings.Text{Formats: []settings.Format{idMap}}, Since: "9.1",
		Doc: "How ids inside map to ids of the volume: `passthrough`, or entries such as `u:0:100000:65536`, from PVE 9.1 on.",
	},
}

var deviceGroup = &settings.Group{
	Name: "passthrough", Slots: settings.Numbered("dev"), Live: settings.MostlyAtOnce, InDevices: true,
	Doc: "Devices of the node, by slot (`dev0` …). PVE takes them from root@pam alone, signed in with its password.",
	Settings: []settings.Setting{
		{
			Name: "path", Source: settings.Required, Place: settings.Prop{Name: "path", Bare: true}, Form: settings.Text{Stored: rawLine, Formats: []settings.Format{devicePath}}, Root: settings.Always,
			Doc: "The device on the node, such as `/dev/dri/renderD128`.",
		},
		{
			Name: "mode", Place: settings.Prop{Name: "mode"}, Form: settings.Text{Formats: []settings.Format{deviceMode}}, Root: settings.Always, Doc: "Its access mode inside, such as `0660`.",
		},
		{
			Name: "uid", Place: settings.Prop{Name: "uid"}, Form: settings.Integer{}, Root: settings.Always, Doc: "Its owner inside.",
		},
		{
			Name: "gid", Place: settings.Prop{Name: "gid"}, Form: settings.Integer{}, Root: settings.Always, Doc: "Its group inside.",
		},
		{
			Name: "deny_write", Place: settings.Prop{Name: "deny-write"}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Root: settings.Always,
			Doc: "Whether the container may only read it. PVE's default is `false`.",
		},
	},
}

// isVolume leaves folders and devices of the node out.
func isVolume(value string) bool { return codec.ParseMount(value).IsVolume() }

func isHostPath(volume string) bool { return strings.HasPrefix(volume, "/") }

// arrangeMount tells in the plan what backups will include. What is not configured may
// have been changed by hand, and shows afterwards where it returns to PVE's default.
func arrangeMount(_, planned, held map[string]attr.Value) {
	backup := planned["backup"]
	switch {
	case settings.IsKnown(backup):
		planned["in_backup"] = types.BoolValue(settings.IsTrue(backup) && !isHostPath(settings.TextOf(planned["volume"])))
	case !settings.IsSame(backup, held["backup"]):
		planned["in_backup"] = types.BoolUnknown()
	}
}
