package ctmodel

import (
	"github.com/hashicorp/terraform-plugin-framework-validators/listvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// variable matches the environment variables that PVE accepts.
var variable = lazyregexp.New(`^\w+=[^\x00-\x08\x0a-\x1f\x7f]*$`)

// UnmanagedOS is the OS type of a container whose files Proxmox VE does not modify.
const UnmanagedOS = "unmanaged"

// Table contains all settings of a container.
var Table = &settings.Group{
	Settings: []settings.Setting{
		{
			Name: "hostname", Key: "hostname", Policy: settings.RevertIfKnown, Place: settings.Whole{},
			Form: settings.Text{Validators: []validator.String{validators.DNSName()}},
			Doc:  "The container's host name, a DNS name. It does not have to be unique. Defaults to the name of the container that is cloned or restored, or to `CT<vmid>`.",
		},
		guestschema.Description("container"),
		guestschema.Tags("container"), guestschema.OnBoot("container"),
		guestschema.Protection("the mount points from changes, and the container and its volumes (also in a reinstall)"),
		{
			Name: "timezone", Key: "timezone", Place: settings.Whole{}, Form: settings.Text{Formats: []settings.Format{timeZone}},
			Doc: "The time zone, such as `Europe/Paris` or `UTC`, or `host` for the node's time zone. Proxmox VE accepts no aliases such as `Etc/UTC` or `US/Eastern`. Defaults to the time zone of the OS template.",
		},
		{
			Name: "os_type", Key: "ostype", Place: settings.Whole{}, Policy: settings.RevertIfKnown,
			Form: settings.Choice("alpine", "archlinux", "centos", "debian", "devuan", "fedora", "gentoo", "nixos", "opensuse", "ubuntu", UnmanagedOS),
			Doc: "The distribution whose files Proxmox VE sets up inside (host name, network, DNS): `alpine`, `archlinux`, `centos`, `debian`, `devuan`, `fedora`, `gentoo`, `nixos`, " +
				"`opensuse` or `ubuntu`; `unmanaged` leaves them alone. Defaults to what is detected in the template. Any value but `unmanaged` is only stored, because each start detects the distribution again.",
		},
		{
			Name: "architecture", Key: "arch", Place: settings.Whole{}, Policy: settings.RevertIfKnown,
			Form: settings.Choice("amd64", "arm64", "armhf", "i386", "riscv32", "riscv64"),
			Doc: "The architecture of the system inside: `amd64`, `arm64`, `armhf`, `i386`, `riscv32` or `riscv64`. " +
				"Defaults to what is detected in the template, or to `amd64` with `os_type = \"unmanaged\"`.",
		},
		guestschema.HookScript("The volume id of a hook script (content type `snippets`) that the node runs when the container starts and stops. Requires root@pam logged in with a password."),
		{
			Name: "entrypoint", Key: "entrypoint", Place: settings.Whole{}, Form: settings.Text{Stored: RawLine}, Since: "9.1",
			Secrecy: settings.Masked, Implied: func(text string, _ settings.Surroundings) bool { return text == "/sbin/init" },
			Doc: "The command that runs as the container's init process. Requires PVE 9.1. Defaults to the entrypoint of an OCI image, or `/sbin/init`. " +
				"If it was set when the container was created or reinstalled, removing it does not restore the image's entrypoint.",
		},
		{
			Name: "environment", Key: "env", Place: settings.Whole{}, Since: "9.1",
			Form: settings.TextSet{Spelling: nulList, Validators: []validator.Set{setvalidator.ValueStringsAre(validators.RegexMatches(variable,
				"must be NAME=value, with a name of letters, digits and underscores, and a value without line breaks or control characters"))}},
			ByName: true, Secrecy: settings.Masked,
			Doc: "Environment variables of the init process, each as `NAME=value`. Requires PVE 9.1. They are added to those of an OCI image or a cloned container, and replace one of the same name. " +
				"An image's value that was replaced when the container was created or reinstalled does not return. " +
				"If the image has a variable whose name the API rejects, such as `discovery.type`, none can be added or changed. " +
				"A token without `VM.Config.Options` cannot read them, and sees no drift. Do not put secrets here: they are stored in the container's configuration.",
		},
		{
			Name: "ssh_keys", Source: settings.Local, Absent: types.ListNull(types.StringType),
			Form: settings.TextList{Spelling: settings.KeyList, Validators: []validator.List{listvalidator.ValueStringsAre(validators.SSHKeys()), validators.SomeSSHKey()}},
			Doc: "Public SSH keys for root inside the container. An entry may contain several keys, one per line, with blank lines and comments. " +
				"They are set only when the container is created or reinstalled, and cannot be read back, so removing a key that was set then fails the plan: see `on_ssh_key_removal`. " +
				"A clone cannot set them, and a container that is created from a backup needs Proxmox VE 9.3.",
		},
		{
			Name: "password_wo", Source: settings.Secret,
			Form: settings.Text{Validators: []validator.String{stringvalidator.LengthAtLeast(5), validators.Password()}},
			Doc: "The root password inside the container. Write-only: it is never stored in the state or the plan. " +
				"It is set only when the container is created or reinstalled. It can be a hash from `openssl passwd -6`, but not one of yescrypt or `$2b$`.",
		},
		guestschema.WaitFor("container", "the addresses are then in the state after the first apply.", nil),
		guestschema.OnWaitTimeout("container"),
		guestschema.OnKeyRemoval("container", "`ssh_keys`"),
		guestschema.DropInherited("container", "slots such as `net1` or `mp0`; or `network` or `passthrough`, for all of their slots that are not configured."),
		guestschema.CopyLimit,
		guestschema.Reboot("container"),
		guestschema.Replace("container", "`template` or `clone_from`"),
		guestschema.EnforcePower("container"),
		guestschema.RestoreMarker("container", fallbackIdentity),
	},
	Groups: []*settings.Group{
		cpuGroup, memoryGroup, RootGroup, MountGroup, NetworkGroup, featuresGroup, dnsGroup, consoleGroup, startupGroup, DeviceGroup, stopGroup, ReinstallGroup, DestroyGroup,
		setupGroup,
	},
}

var cpuGroup = &settings.Group{
	Name: "cpu", Doc: "CPU settings.",
	Settings: []settings.Setting{
		{
			Name: "cores", Key: "cores", Place: settings.Whole{}, Form: settings.Integer{Least: 1, Most: 8192},
			Live: settings.Immediate,
			Doc:  "The number of cores that the container sees. Defaults to all cores of the node.",
		},
		{
			Name: "limit", Key: "cpulimit", Place: settings.Whole{}, Form: settings.Number{}, Absent: types.Float64Value(0),
			Live: settings.Immediate,
			Doc:  "The CPU time limit in cores, such as `1.5`; `0` means no limit.",
		},
		{
			Name: "units", Key: "cpuunits", Place: settings.Whole{}, Form: settings.Integer{Most: 10000},
			Live: settings.Immediate,
			Doc:  "The CPU weight relative to the node's other guests. Defaults to `100`.",
		},
	},
}

var memoryGroup = &settings.Group{
	Name: "memory", Doc: "Memory settings. Changes apply to a running container.",
	Settings: []settings.Setting{
		{
			Name: "mib", Key: "memory", Place: resetTo{"512"}, Form: settings.Integer{Least: 16}, Absent: types.Int64Value(512),
			Live: settings.Immediate,
			Doc:  "Memory in MiB.",
		},
		{
			Name: "swap_mib", Key: "swap", Place: resetTo{"512"}, Form: settings.Integer{}, Absent: types.Int64Value(512),
			// A container that lacks the key has no swap.
			Live: settings.Immediate, Implied: func(string, settings.Surroundings) bool { return false },
			Doc: "Swap in MiB, in addition to the memory.",
		},
	},
}

var featuresGroup = &settings.Group{
	Name: "features", Doc: "Advanced container features. All but `nesting` require root@pam logged in with a password.",
	Settings: []settings.Setting{
		feature("nesting", isNever, "Whether to allow nested containers, which systemd also needs. Requires `VM.Allocate`. "+
			"Defaults to `true` for an unprivileged container that is created from an OS template."),
		feature("keyctl", isOn, "Whether to allow the keyctl system call, which Docker needs in an unprivileged container."),
		feature("fuse", isOn, "Whether FUSE file systems may be mounted. Backups and suspending may hang then."),
		feature("mknod", isOn, "Whether an unprivileged container may create device nodes."),
		feature("force_rw_sys", isOn, "Whether /sys is writable in an unprivileged container."),
		{
			Name: "mount", Key: "features", Place: settings.Prop{Name: "mount"}, Form: settings.TextSet{Spelling: settings.SemicolonList.As(settings.OneLine, fileSystem)},
			Root: settings.Always,
			Doc:  "The file systems that may be mounted inside, such as `nfs` and `cifs`.",
		},
	},
}

// Formats that PVE requires for a container's texts.
var (
	timeZone      = settings.Matching(`host|[A-Z][\w+/-]+`, `"host" or a time zone such as "Europe/Berlin"`)
	fileSystem    = settings.Matching(`\w+`, `a set of file systems such as "nfs"`)
	nameServer    = settings.Accepting(isNameServer, "a list of IP addresses")
	searchDomains = settings.Matching(`[ ,;]*(([A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?\.)*[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?[ ,;]*)+`, "DNS names, with spaces between them")
	mountOption   = settings.Matching(`discard|lazytime|noatime|nodev|noexec|nosuid`, "a set of discard, lazytime, noatime, nodev, noexec and nosuid")
	idMap         = settings.Matching(`passthrough|[ug]:\d+:\d+:[1-9]\d*(;[ug]:\d+:\d+:[1-9]\d*)*`, `"passthrough" or ranges such as "u:1000:1000:1;g:1000:1000:1"`)
	devicePath    = settings.Matching(`/dev/.+`, "a path below /dev/")
	deviceMode    = settings.Matching(`0[0-7]{3}`, `four octal digits such as "0660"`)
)

func feature(name string, root func(string) bool, doc string) settings.Setting {
	return settings.Setting{
		Name: name, Key: "features", Place: settings.Prop{Name: name}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
		Root: root,
		Doc:  doc,
	}
}

func isOn(value string) bool { return value == "1" }

// isNever is the Root check for nesting, which requires root only in a privileged container.
func isNever(string) bool { return false }

var dnsGroup = &settings.Group{
	Name: "dns", Doc: "DNS settings. Defaults to those of the node.",
	Settings: []settings.Setting{
		{
			Name: "servers", Key: "nameserver", Place: settings.Whole{}, Form: settings.TextList{Spelling: settings.BlankList.As(settings.Plain, nameServer)},
			Doc: "The name servers' addresses.",
		},
		{
			Name: "domain", Key: "searchdomain", Place: settings.Whole{}, Form: settings.Text{Stored: settings.OneLine, Formats: []settings.Format{searchDomains}}, Doc: "The search domain.",
		},
	},
}

var consoleGroup = &settings.Group{
	Name: "console", Doc: "The console.",
	Settings: []settings.Setting{
		{
			Name: "enabled", Key: "console", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true),
			Doc: "Whether the container has a console device.",
		},
		{
			Name: "mode", Key: "cmode", Place: settings.Whole{}, Form: settings.Choice("tty", "console", "shell"), Absent: types.StringValue("tty"),
			Doc: "The console mode: `tty`, `console`, or `shell` for a shell without a login.",
		},
		{
			Name: "tty_count", Key: "tty", Place: settings.Whole{}, Form: settings.Integer{Most: 6}, Absent: types.Int64Value(2),
			Doc: "The number of terminals (ttys), up to 6.",
		},
	},
}

var startupGroup = guestschema.StartupGroup("container", "")

var stopGroup = guestschema.StopGroup("container", "the container")

// ReinstallGroup is the reinstall attribute.
var ReinstallGroup = &settings.Group{
	Name: "reinstall", Presence: true,
	Doc: "Rebuilds the container under the same VMID when `template` changes: **the root volume and the mount points in `erase` lose their data**, " +
		"and all other volumes are kept. Firewall, ACL entries, HA, replication and backup jobs stay too.",
	Settings: []settings.Setting{
		{
			Name: "keep", Source: settings.Local, Absent: types.SetNull(types.StringType), Form: settings.TextSet{Spelling: settings.BlankList},
			Doc: "Mount points that must exist and keep their data, such as `[\"mp0\"]`. A reinstall keeps them without this too, unless they are in `erase`.",
		},
		{
			Name: "erase", Source: settings.Local, Absent: types.SetNull(types.StringType), Form: settings.TextSet{Spelling: settings.BlankList},
			Doc: "The mount points that a reinstall replaces with empty volumes, such as `[\"mp1\"]`. **Their data is deleted.**",
		},
		{
			Name: "trigger", Source: settings.Local, Absent: types.StringNull(), Form: settings.Text{},
			Doc: "Any text whose change triggers a reinstall, which rebuilds the container from the same template.",
		},
	},
}

// DestroyGroup is the on_destroy attribute.
var DestroyGroup = guestschema.OnDestroyGroup("container", "destroyed or replaced",
	"Volumes that this configuration did not create, such as `unused0` or a mount point added manually")
