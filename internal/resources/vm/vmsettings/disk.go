package vmsettings

import (
	"github.com/hashicorp/terraform-plugin-framework-validators/float64validator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// diskSource matches a volume that PVE can copy to a disk, or a file in iso/ from which another tool
// has created one.
var diskSource = lazyregexp.New(`^[A-Za-z][A-Za-z0-9._-]*:(import/[^,]+\.(qcow2|raw|vmdk)|iso/[^,]+|((\d+/)?base-\d+-[^,/]+/)?(\d+/)?(vm|base)-\d+-[^,/]+|pm-[0-9a-f]{8}_\d+)$`)

// DisksGroup is the attribute for disks.
var DisksGroup = &settings.Group{
	Name: "disks", Slots: &settings.Slots{Names: guestconfig.DiskSlots, Holds: isDisk}, Live: settings.HotplugDisk, InDevices: true, Volume: isDisk,
	Doc: "The disks, by slot (`scsi0`, `virtio0`, `sata0`, `ide0` …). " +
		"A slot that the template has configures that disk and grows it to `size_gib`; any other slot adds a disk, empty or imported from an image. " +
		"Slots that are not listed are left unchanged.",
	Settings: []settings.Setting{
		{
			Name: "size_gib", Source: settings.Structural, Place: volumeSize{settings.Prop{Name: "size"}},
			Form: settings.Gib{Validators: []validator.Float64{float64validator.AtLeast(1.0 / 1024), settings.WholeMiB{}}},
			Live: settings.Immediate,
			Doc:  "The size in GiB; a fraction must be a whole number of MiB. A disk can only grow: the plan rejects a smaller size.",
		},
		volumeStorageSetting, removalSetting, heldSetting, lunSetting,
		{
			Name: "import_from", Source: settings.Local, Policy: settings.Keep,
			Form: settings.Text{Validators: []validator.String{validators.RegexMatches(diskSource, "must be the volume id of a disk image, such as local:import/debian.qcow2. "+
				"For an OVA, add the name of a disk in it (`tar -tf` lists them), such as local:import/app.ova/disk1.vmdk")}},
			Doc: "The image to import as a new disk: a volume of content type `import`, such as `local:import/debian.qcow2`, a disk in an OVA, such as `local:import/app.ova/disk1.vmdk`, " +
				"or the disk of a stopped VM on the same node. The disk is grown to `size_gib`, or keeps the image's size. A new image leaves an existing VM as it is, unless `reinstall` or " +
				"`replace` says otherwise. Removing it changes nothing in an existing disk, but a replacement of the VM needs it again. It is null after an import, because PVE does not record the source of a disk. " +
				"A file of the content type `iso` is accepted only for a disk that exists.",
		},
		{
			Name: "attach", Source: settings.Local,
			Form: settings.Text{Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^[A-Za-z][A-Za-z0-9._-]*:[^,]+$`), "must be the volume id of a disk, such as local-lvm:vm-20007-disk-1")}},
			Doc: "An unused volume of this VM to attach in a new slot instead of an empty disk, such as `local-lvm:vm-20007-disk-1`. " +
				"`devices` lists them as `unused0` and so on. Once attached, the disk can be grown and moved, and this attribute can be removed. While it is set, a reinstall keeps the disk, and a replacement fails.",
		},
		{
			Name: "moved_from", Source: settings.Local, Form: settings.Text{Validators: []validator.String{validators.Slot(guestconfig.DiskSlots)}},
			Doc: "The slot from which the disk [moves to this one](../guides/vm-settings.md#move-a-disk-to-another-slot-or-bus), with its data, its options and its place in the boot order. " +
				"A VM has to be stopped for that, or `reboot` has to allow a restart. Keep it while a template or backup has the disk in the former slot.",
		},
		{
			Name: "host_device", Source: settings.Structural, Place: hostDevice{settings.Prop{Name: "file", Bare: true}},
			Form: settings.Text{Stored: settings.OneLine | settings.ASCII, Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^/dev/[^,=\s]+$`), "must be a block device, such as /dev/disk/by-id/ata-…")}},
			Root: IsHostDevice, Live: settings.HotplugDisk,
			Doc: "A block device of the node to pass through in a new slot, such as `/dev/disk/by-id/ata-…`. PVE does not check whether anything else uses it. " +
				"Its data is kept when the disk is removed or the VM is destroyed. The VM cannot migrate unless the disk is `shared`.",
		},
		formatSetting,
		{
			Name: "cache", Place: settings.Prop{Name: "cache"}, Absent: types.StringValue("none"),
			Form:    settings.Choice("none", "writethrough", "writeback", "unsafe", "directsync"),
			Implied: impliedCache,
			Doc:     "The cache mode: `none`, `writethrough`, `writeback`, `directsync` or `unsafe`.",
		},
		{
			Name: "aio", Place: settings.Prop{Name: "aio"}, Form: settings.Choice("native", "threads", "io_uring"),
			Implied: impliedAIO,
			Doc:     "The asynchronous I/O mode: `io_uring`, `native` or `threads`. If omitted, PVE decides by the storage.",
		},
		{
			Name: "discard", Place: settings.Prop{Name: "discard"}, Form: settings.Boolean{On: "on", Off: "ignore"}, Absent: types.BoolValue(false),
			Doc: "Whether to pass the guest's discard (TRIM) requests to the storage.",
		},
		{
			Name: "detect_zeroes", Place: settings.Prop{Name: "detect_zeroes"}, Form: settings.Boolean{},
			Implied: impliedZeroDetection, Live: settings.AtRestartUnlisted,
			Doc: "Whether to detect writes of zeroes and, with `discard`, turn them into discards. Defaults to `true`.",
		},
		{
			Name: "ssd", Place: settings.Prop{Name: "ssd"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Buses: []string{"scsi", "sata", "ide"},
			Doc:   "Whether to enable SSD emulation; not for `virtio`.",
		},
		{
			Name: "iothread", Place: settings.Prop{Name: "iothread"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Buses: []string{"scsi", "virtio"}, Initial: initialIOThread,
			Doc: "Whether the disk has its own I/O thread; `scsi` (with the controller `virtio-scsi-single`) and `virtio` only. Defaults to `true` for a new disk that can have one.",
		},
		{
			Name: "queues", Place: settings.Prop{Name: "queues"}, Form: settings.Integer{Least: 2},
			Buses: []string{"scsi"},
			Doc:   "The number of queues; `scsi` only.",
		},
		{
			Name: "read_only", Place: settings.Prop{Name: "ro"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Buses: []string{"scsi", "virtio"},
			Doc:   "Whether the disk is read-only; `scsi` and `virtio` only.",
		},
		{
			Name: "scsi_block", Place: settings.Prop{Name: "scsiblock"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Buses: []string{"scsi"}, Live: settings.AtRestartUnlisted,
			Doc: "Whether to pass SCSI commands through to a host block device; `scsi` only.",
		},
		{
			Name: "snapshot", Place: settings.Prop{Name: "snapshot"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Live: settings.AtRestartUnlisted,
			Doc:  "Whether to use QEMU's snapshot mode, which discards the guest's writes when the VM stops.",
		},
		{
			Name: "backup", Place: settings.Prop{Name: "backup"}, Form: settings.Boolean{}, Absent: types.BoolValue(true),
			Live: settings.Immediate,
			Doc:  "Whether backups include the disk.",
		},
		{
			Name: "replicate", Place: settings.Prop{Name: "replicate"}, Form: settings.Boolean{}, Absent: types.BoolValue(true),
			Live: settings.Immediate,
			Doc:  "Whether replication jobs include the disk.",
		},
		{
			Name: "shared", Place: settings.Prop{Name: "shared"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Live: settings.Immediate,
			Doc:  "Whether to mark a volume on local storage as available on every node. With `lun`, it allows other VMs to have the same LUN.",
		},
		{
			Name: "serial", Place: settings.Prop{Name: "serial"},
			Form: settings.Text{Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^[-%a-zA-Z0-9_.!~*'()]{1,60}$`), "must have at most 60 letters, digits and -_.!~*'(), with "+
				"other characters percent-encoded")}},
			Live: settings.AtRestartUnlisted,
			Doc:  "The serial number that the guest sees, percent-encoded.",
		},
		{
			Name: "wwn", Place: settings.Prop{Name: "wwn"},
			Form:  settings.Text{Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^0x[0-9a-fA-F]{16}$`), "must be 0x followed by 16 hexadecimal digits")}},
			Buses: []string{"scsi", "sata", "ide"}, Live: settings.AtRestartUnlisted,
			Doc: "The World Wide Name (WWN) that the guest sees, such as `0x5000c50015ea71aa`; not for `virtio`.",
		},
		{
			Name: "model", Place: settings.Prop{Name: "model"},
			Form: settings.Text{Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^[-%a-zA-Z0-9_.!~*'()]{1,120}$`), "must have at most 120 letters, digits and -_.!~*'(), with "+
				"other characters percent-encoded")}},
			Buses: []string{"ide"}, Live: settings.AtRestartUnlisted,
			Doc: "The model that the guest sees, percent-encoded; `ide` only.",
		},
		{
			Name: "vendor", Place: settings.Prop{Name: "vendor"},
			Form:  settings.Text{Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^[A-Za-z0-9_ -]{1,8}$`), "must have at most 8 letters, digits, spaces, - and _")}},
			Buses: []string{"scsi"},
			Doc:   "The vendor that the guest sees; `scsi` only.",
		},
		{
			Name: "product", Place: settings.Prop{Name: "product"},
			Form:  settings.Text{Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^[A-Za-z0-9_ -]{1,16}$`), "must have at most 16 letters, digits, spaces, - and _")}},
			Buses: []string{"scsi"},
			Doc:   "The product that the guest sees; `scsi` only.",
		},
		{
			Name: "read_error", Place: settings.Prop{Name: "rerror"}, Form: settings.Choice("ignore", "report", "stop"),
			Live: settings.AtRestartUnlisted,
			Doc:  "The action on a read error: `report` it to the guest, `ignore` it or `stop` the VM.",
		},
		{
			Name: "write_error", Place: settings.Prop{Name: "werror"}, Form: settings.Choice("enospc", "ignore", "report", "stop"),
			Live: settings.AtRestartUnlisted,
			Doc:  "The action on a write error: `report`, `ignore`, `stop`, or `enospc`, which stops the VM if the storage is full and reports other errors.",
		},
	},
	Groups: []*settings.Group{limitsGroup},
}

// isDisk excludes CD-ROM drives, whose contents either do not belong to the guest or are
// regenerated by PVE. A value that cannot be parsed is treated as a disk.
func isDisk(value string) bool {
	disk, err := codec.ParseDisk(value)
	return err != nil || !disk.IsCDROM()
}

// limitsGroup limits a disk's IOPS and bandwidth. A combined limit excludes separate read and write
// limits, and a burst limit requires its base limit.
var limitsGroup = &settings.Group{
	Name: "limits",
	Doc:  "Limits on the disk's bandwidth (MB/s, which is megabytes) and IOPS, either combined or separate for reads and writes. `_max` is the burst limit, and `_max_seconds` the burst length.",
	Settings: []settings.Setting{
		bandwidthSetting("mbps", "mbps", "The combined read and write limit in MB/s."),
		bandwidthSetting("mbps_max", "mbps_max", "The combined burst limit in MB/s; requires `mbps`."),
		burstSetting("mbps_max_seconds", "bps_max_length", "mbps_max"),
		bandwidthSetting("mbps_read", "mbps_rd", "The read limit in MB/s."),
		bandwidthSetting("mbps_read_max", "mbps_rd_max", "The read burst limit in MB/s; requires `mbps_read`."),
		burstSetting("mbps_read_max_seconds", "bps_rd_max_length", "mbps_read_max"),
		bandwidthSetting("mbps_write", "mbps_wr", "The write limit in MB/s."),
		bandwidthSetting("mbps_write_max", "mbps_wr_max", "The write burst limit in MB/s; requires `mbps_write`."),
		burstSetting("mbps_write_max_seconds", "bps_wr_max_length", "mbps_write_max"),
		operationsSetting("iops", "iops", "The combined read and write limit in operations per second."),
		operationsSetting("iops_max", "iops_max", "The combined burst limit in operations per second; requires `iops`."),
		burstSetting("iops_max_seconds", "iops_max_length", "iops_max"),
		operationsSetting("iops_read", "iops_rd", "The read limit in operations per second."),
		operationsSetting("iops_read_max", "iops_rd_max", "The read burst limit in operations per second; requires `iops_read`."),
		burstSetting("iops_read_max_seconds", "iops_rd_max_length", "iops_read_max"),
		operationsSetting("iops_write", "iops_wr", "The write limit in operations per second."),
		operationsSetting("iops_write_max", "iops_wr_max", "The write burst limit in operations per second; requires `iops_write`."),
		burstSetting("iops_write_max_seconds", "iops_wr_max_length", "iops_write_max"),
	},
}

func bandwidthSetting(name, property, doc string) settings.Setting {
	return settings.Setting{Name: name, Place: settings.Prop{Name: property}, Form: settings.Number{}, Live: settings.Immediate, Doc: doc}
}

func operationsSetting(name, property, doc string) settings.Setting {
	return settings.Setting{Name: name, Place: settings.Prop{Name: property}, Form: settings.Integer{}, Live: settings.Immediate, Doc: doc}
}

func burstSetting(name, property, of string) settings.Setting {
	return settings.Setting{
		Name: name, Place: settings.Prop{Name: property}, Form: settings.Integer{Least: 1},
		Live: settings.Immediate,
		Doc:  "The maximum burst length in seconds; requires `" + of + "`.",
	}
}

// HeldName is the disk attribute that refers to a proxmox_volume.
const HeldName = "volume"

var heldSetting = settings.Setting{
	Name: HeldName, Place: heldPlace{settings.Prop{Name: "file", Bare: true}}, Policy: settings.KeepAttached,
	Form: settings.Text{Validators: []validator.String{
		validators.RegexMatches(lazyregexp.New(`^[A-Za-z][A-Za-z0-9._-]*:[^,=\s]*[^,=\s\d.][^,=\s]*$`), "must be the volume_id of a proxmox_volume"),
	}},
	Live: settings.HotplugDisk,
	Doc: "The `volume_id` of a `proxmox_volume`, which is attached before the first boot. It survives the removal of the disk and every replacement or destroy of the VM. " +
		"Its size, storage and format are set on the volume. One VM uses it at a time, so `create_before_destroy` fails before it creates anything.",
}

// heldPlace locates a disk's volume in its property string.
type heldPlace struct{ settings.Prop }

// Put sets the volume, and drops the size and format of the previous one.
func (p heldPlace) Put(value, volid string) (_ string, err error) {
	for _, name := range []string{"size", "format"} {
		if value, err = (settings.Prop{Name: name}).Drop(value); err != nil {
			return "", err
		}
	}
	return p.Prop.Put(value, volid)
}

// LUNName is the disk attribute that refers to an iSCSI LUN.
const LUNName = "lun"

var lunSetting = settings.Setting{
	Name: LUNName, Place: lunPlace{heldPlace{settings.Prop{Name: "file", Bare: true}}}, Policy: settings.KeepAttached,
	Form: settings.Text{Stored: settings.OneLine | settings.ASCII, Validators: []validator.String{
		validators.RegexMatches(codec.LUNPattern, "must be the volume id of a LUN as `pvesm list` prints it, such as san:0.0.1.scsi-36001405a1b2c3d4e"),
	}},
	Live: settings.HotplugDisk,
	Doc: "The volume id of an existing [iSCSI LUN](../guides/volumes.md#iscsi-luns) to attach, such as `san:0.0.1.scsi-36001405a1b2c3d4e`. " +
		"It keeps its data when the disk is removed, and when the VM is reinstalled, replaced or destroyed. Requires `Datastore.Allocate` on its storage.",
}

// lunPlace is a disk's volume if that is a LUN.
type lunPlace struct{ heldPlace }

func (lunPlace) Get(value string) (string, bool) {
	volid := codec.VolumeIn(value)
	return volid, codec.IsLUN(volid)
}
