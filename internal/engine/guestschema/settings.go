package guestschema

import (
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// These are the values of the settings reboot, on_destroy.unknown_disks and on_removal.
const (
	RebootNever     = "never"
	RebootAuto      = "auto"
	RebootCloudInit = "auto-cloud-init"
	unknownRefuse   = "refuse"
	UnknownDestroy  = "destroy"
	removalDetach   = "detach"
	removalDestroy  = "destroy"
)

// Description returns the description setting.
func Description(kind string) settings.Setting {
	return settings.Setting{
		Name: "description", Key: "description", Place: settings.Whole{},
		// PVE trims trailing whitespace.
		Form: settings.Text{Fold: func(text string) string { return strings.TrimRight(text, " \t\r\n") }},
		Live: settings.Immediate, Secrecy: settings.Confidential,
		Doc: fmt.Sprintf("The %s's notes, in Markdown. The provider adds its marker line (`terraform-proxmox-uid=…`), "+
			"which is not shown here but counts towards PVE's limit of 8,192 characters.", kind),
	}
}

// Tags returns the tags setting.
func Tags(kind string) settings.Setting {
	return settings.Setting{
		Name: "tags", Key: "tags", Place: settings.Whole{},
		Form: settings.TextSet{Spelling: settings.TagList, Validators: []validator.Set{setvalidator.ValueStringsAre(validators.Tag())}},
		Live: settings.Immediate,
		Doc:  fmt.Sprintf("The %s's tags. Case is ignored, unless the cluster's `tag-style` is case-sensitive.", kind),
	}
}

// OnBoot returns the on_boot setting.
func OnBoot(kind string) settings.Setting {
	return settings.Setting{
		Name: "on_boot", Key: "onboot", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
		Live: settings.Immediate,
		Doc:  fmt.Sprintf("Whether the %s starts when its node boots.", kind),
	}
}

// Protection returns the protection setting. The argument what is a text for the description, and names what is
// protected.
func Protection(what string) settings.Setting {
	return settings.Setting{
		Name: "protection", Key: "protection", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
		Live: settings.Immediate,
		Doc:  fmt.Sprintf("Whether to protect %s from deletion.", what),
	}
}

// HookScript returns the hook_script setting.
func HookScript(doc string) settings.Setting {
	return settings.Setting{
		Name: "hook_script", Key: "hookscript", Place: settings.Whole{},
		Form: settings.Text{
			Stored: settings.OneLine | settings.ASCII, Validators: []validator.String{stringvalidator.LengthAtLeast(1)},
			Formats: []settings.Format{settings.Matching(`[A-Za-z][\w.-]*:.*\S`, `the volume id of a snippet, such as "local:snippets/hook.sh"`)},
		},
		Live: settings.Immediate, Root: settings.Always,
		Doc: doc,
	}
}

// OnRemovalName is the name of the setting [OnRemoval].
const OnRemovalName = "on_removal"

// OnRemoval returns the on_removal setting.
func OnRemoval(doc string) settings.Setting {
	return settings.Setting{
		Name: OnRemovalName, Source: settings.Local, Absent: types.StringValue(removalDetach), Form: settings.Choice(removalDetach, removalDestroy), Doc: doc,
	}
}

// DestroysOnRemoval reports whether removing a device destroys its volume.
func DestroysOnRemoval(device attr.Value) bool {
	return settings.TextOf(settings.Fields(device)[OnRemovalName]) == removalDestroy
}

// RebootName is the name of the setting [Reboot].
const RebootName = "reboot"

// Reboot returns the reboot setting.
func Reboot(kind string) settings.Setting {
	return settings.Setting{
		Name: RebootName, Source: settings.Local, Absent: types.StringValue(RebootNever), Form: settings.Choice(RebootNever, RebootAuto),
		Default: "the provider's `defaults.reboot`, and otherwise to `never`",
		Doc: fmt.Sprintf("Whether an update may reboot a running %s to apply pending changes. "+
			"With `auto`, the plan announces the reboot. Otherwise `reboot_required` lists them, and every plan warns of them unless `never` is written.", kind),
	}
}

// RebootOfVM returns the reboot setting of a VM, which also has cloud-init.
func RebootOfVM() settings.Setting {
	s := Reboot("VM")
	s.Form = settings.Choice(RebootNever, RebootAuto, RebootCloudInit)
	s.Doc += " `auto-cloud-init` also reboots for changes of `cloud_init` and `seed`, which `auto` leaves pending."
	return s
}

// EnforcePower returns the enforce_power setting.
func EnforcePower(kind string) settings.Setting {
	return settings.Setting{
		Name: "enforce_power", Source: settings.Local, Absent: types.BoolValue(false), Form: settings.Boolean{},
		Doc: fmt.Sprintf("Whether every apply restores the configured `power` after the %[1]s was started or stopped outside Terraform. "+
			"Otherwise `power` acts only when its value changes, so that a %[1]s that the `proxmox_fence` action stopped is not started again. "+
			"If omitted, plans warn while the %[1]s is in another power state; `false` ends that warning.", kind),
	}
}

// RestoreMarker returns the restore_marker setting. The argument identity is a text for the description, and explains
// how a guest without an ownership marker is recognized.
func RestoreMarker(kind, identity string) settings.Setting {
	return settings.Setting{
		Name: "restore_marker", Source: settings.Local, Absent: types.BoolValue(false), Form: settings.Boolean{},
		Doc: fmt.Sprintf("Whether the next apply or destroy rewrites the marker if its line was deleted from the notes. The %s is then identified by its %s.", kind, identity),
	}
}

// StopGroup returns the settings of the stop attribute. The argument whose is a text for the description, and names the
// system that shuts down.
func StopGroup(kind, whose string) *settings.Group {
	return &settings.Group{
		Name: "stop", Doc: fmt.Sprintf("How the %s is stopped, also for a reboot.", kind),
		// An import writes the values with which a destroy stops the guest.
		Settings: []settings.Setting{
			{
				Name: "shutdown_timeout", Source: settings.Local, Form: duration, Imported: types.StringValue("60s"),
				Doc: fmt.Sprintf("How long to wait for %s to shut down. `0s` cuts its power at once, also in a restart. "+
					"A VM's reboot, and a shutdown that is not forced, wait up to twice as long. "+
					"Defaults to `60s` if the stop is forced, and otherwise to `90s`, so that the apply fails after three minutes.", whose),
			},
			{
				Name: "force", Source: settings.Local, Form: settings.Boolean{}, Imported: types.BoolValue(true),
				Doc: fmt.Sprintf("Whether to cut the power if the %[1]s does not shut down in time. Otherwise the apply fails, and the %[1]s keeps running. "+
					"Defaults to `false` in a restart and for `power = \"stopped\"`, and to `true` where the system is discarded: in a destroy, replacement, reinstall, restore or rollback. "+
					"See [Shutdowns](../guides/how-guests-change.md#shutdowns) for guests in HA.", kind),
			},
		},
	}
}

var duration = settings.Text{Validators: []validator.String{validators.Duration()}}

// OnDestroyGroup returns the settings of on_destroy. The arguments are texts for the descriptions. The argument when
// names the occasions on which the settings apply, and the argument unknown defines which disks count as unknown.
func OnDestroyGroup(kind, when, unknown string) *settings.Group {
	return &settings.Group{
		Name: "on_destroy",
		Doc:  fmt.Sprintf("What happens to the %s when it is %s. A destroy reads these options from the state, so after changing them, apply before you destroy.", kind, when),
		Settings: []settings.Setting{
			{
				Name: "unknown_disks", Source: settings.Local, Absent: types.StringValue(unknownRefuse), Form: settings.Choice(unknownRefuse, UnknownDestroy),
				Doc: fmt.Sprintf("%s: `refuse` fails with a list of them and destroys nothing; `destroy` deletes them with the %s.", unknown, kind),
			},
			{
				Name: "unreferenced_disks", Source: settings.Local, Absent: types.BoolValue(false), Form: settings.Boolean{},
				Doc: fmt.Sprintf("Whether to also delete volumes that have the %s's VMID but are not referenced in its PVE configuration.", kind),
			},
			{
				Name: "purge", Source: settings.Local, Absent: types.BoolValue(false), Form: settings.Boolean{},
				Doc: fmt.Sprintf("Whether to remove the %[1]s from HA, replication and backup jobs. Its own `ha` and `replication` are always removed. "+
					"Without this, destroying a %[1]s fails if it has HA or replication that is not configured here.", kind),
			},
			{
				Name: "shutdown_timeout", Source: settings.Local, Form: duration,
				Doc: fmt.Sprintf("How long a destroy or a replacement waits for the %s to shut down. `0s` cuts its power at once. Defaults to `stop.shutdown_timeout`.", kind),
			},
		},
	}
}

// StartupGroup returns the settings of the startup attribute. The argument change is a sentence for the description
// that explains what a change requires. The argument uses lists the operations for which a change needs privileges.
func StartupGroup(kind, change string, uses ...settings.Use) *settings.Group {
	turn := func(name, property, doc string) settings.Setting {
		return settings.Setting{
			Name: name, Key: "startup", Place: settings.Prop{Name: property, Bare: property == "order", Named: true}, Form: settings.Integer{}, Doc: doc,
			Live: settings.Immediate,
		}
	}
	return &settings.Group{
		Name: "startup", Uses: uses, Doc: strings.TrimSpace(fmt.Sprintf("The %s's place in the startup and shutdown order of its node. %s", kind, change)),
		Settings: []settings.Setting{
			turn("order", "order", fmt.Sprintf("The %s's position in the startup order; shutdown is in reverse. Guests without one start last.", kind)),
			turn("up_seconds", "up", fmt.Sprintf("The delay between the %s's start and the next guest's, in seconds.", kind)),
			turn("down_seconds", "down", fmt.Sprintf("The %s's shutdown timeout when the node shuts down, in seconds.", kind)),
		},
	}
}

// CopyLimit is the bandwidth_kib setting.
var CopyLimit = settings.Setting{
	Name: "bandwidth_kib", Source: settings.Local, Form: settings.Integer{Least: 1},
	Doc: "The bandwidth limit in KiB/s for the full clone that creates the guest, and for a restore. " +
		"Proxmox VE does not limit a restore from Proxmox Backup Server, and the plan warns of that. Defaults to the limit of the storage or the cluster.",
}

// DropName is the attribute that lists the devices that a new guest does not keep from the template, container or
// backup that it is copied from.
const DropName = "drop_inherited"

// maxDropped is the limit for the number of items in drop_inherited. It exceeds the number of slots that a guest has.
const maxDropped = 1024

// DropInherited returns the drop_inherited setting. The argument items is a text for the description, and lists what
// the set can contain.
func DropInherited(kind, items string) settings.Setting {
	return settings.Setting{
		Name: DropName, Source: settings.Local, Absent: types.SetNull(types.StringType),
		Form: settings.TextSet{Spelling: settings.NameList, Validators: []validator.Set{setvalidator.SizeAtMost(maxDropped)}},
		Doc: fmt.Sprintf("The devices that a cloned or restored %s does not keep from its source: %s A slot that the source lacks is ignored. "+
			"The devices are removed before the first start, and their volumes are deleted. After creation, it lets a device be removed that would otherwise stay when its entry is deleted, "+
			"and keeps a VM's reinstall from adding the template's disks in these slots.", kind, items),
	}
}
