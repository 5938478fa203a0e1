// Package losses warns about what Proxmox VE deletes together with a guest.
package losses

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// Loss describes a guest that a plan destroys, for the warnings about what is lost with it.
type Loss struct {
	Guest run.ManagedGuest
	// Replaced is set if a new guest takes this guest's place.
	Replaced bool
	// KeepsID is set if the new guest is configured with the same VMID.
	KeepsID bool
	// Tainted is set if the guest's resource is tainted, or is presumed to be.
	Tainted bool
	// Guessed is set if the provider infers the taint only from the guest's name.
	Guessed bool
	// MayBeForgotten is set if a guest that seems tainted may instead be leaving the state through a removed block,
	// without being destroyed. The two cases look alike, because in both OpenTofu refreshes the guest without planning
	// it.
	MayBeForgotten bool
	// Restores is set if the new guest is restored from a backup.
	Restores bool
	// RestoresOwnBackup is set if the new guest is restored from a backup that is known to be a backup of this guest.
	RestoresOwnBackup bool
	// Restored lists the disk slots of the new guest that get their data from the backup.
	Restored []string

	// Data is the provider's data. [Loss.Warn] requires it.
	Data *tfbase.ProviderData
	// Config is the guest's configuration in PVE. [Loss.Warn] requires it.
	Config *guestconfig.Config
}

// Warn warns about what PVE deletes with a guest. The summaries about data name the guest, because
// the CLI shows only one of the warnings that share a summary.
func (l Loss) Warn(ctx context.Context, diags *diag.Diagnostics) {
	who, condition := l.Who(), ""
	if l.Guessed {
		condition = guessedTainted
	}
	switch disks := l.lostDisks(ctx); {
	case len(disks) == 0:
	case l.RestoresOwnBackup:
		diags.AddWarning("The restore of "+who+" does not bring back some volumes",
			"These volumes are destroyed, and the backup has no data for them:\n"+Bullets(disks)+"\n\nCopy the data that you need before you apply."+condition)
	default:
		diags.AddWarning(who+" has data disks, which are destroyed with it", Bullets(disks)+"\n\n"+l.diskRemedy()+condition)
	}
	l.warnOfDependents(ctx, condition, diags)
}

// Advice returns the text to append to an error that prevents the destroy of a replaced or tainted guest. It returns ""
// for any other guest.
func (l Loss) Advice() string {
	var advice string
	if l.Tainted {
		advice = "\n\nA tainted guest cannot be updated: run `terraform untaint` with its address first, and replace it later with -replace."
	} else if l.Replaced {
		advice = "\n\nA replacement does not update the old guest. To apply a setting first, hold back what replaces the guest for that apply: " +
			"keep the old value of each attribute that forces replacement, or list it in lifecycle { ignore_changes }, and omit -replace."
	}
	if l.Guessed {
		advice += guessedTainted
	}
	return advice
}

// Who names the guest for messages.
func (l Loss) Who() string { return proxmox.NameGuest(l.Guest.Kind, l.Guest.VMID, l.Guest.Name, "") }

// lostDisks describes the volumes whose loss deserves a warning. The boot disk counts only if the guest is restored
// from its own backup, because only then does the user expect to keep the system. In a plain destroy, the disks that
// the resource manages do not count, because the user expects them to be deleted. With unknown_disks = "destroy", that
// holds for all disks.
func (l Loss) lostDisks(ctx context.Context) (lines []string) {
	disks := DataDisks(l.Config)
	if l.RestoresOwnBackup {
		disks = OwnDisks(l.Config)
		maps.DeleteFunc(disks, func(slot, _ string) bool { return slices.Contains(l.Restored, slot) })
	} else if !l.Replaced {
		maps.DeleteFunc(disks, func(slot, _ string) bool {
			isManaged := slices.Contains(l.Guest.Known.Slots, slot) && !strings.HasPrefix(slot, "unused")
			return isManaged || l.Guest.AnyDisks
		})
	}
	for _, slot := range slices.Sorted(maps.Keys(disks)) {
		if l.Data.Client.View.VolumeOwner(ctx, l.Config.Node, disks[slot]).MayBe(l.Guest.VMID) {
			lines = append(lines, slot+": "+disks[slot])
		}
	}
	return lines
}

func (l Loss) diskRemedy() string {
	if l.Restores {
		return "The new guest gets only what is in its backup. To keep their present data, back the guest up first."
	}
	keep := "put the data on a proxmox_volume, which outlives its VM"
	if l.Guest.Kind == guestconfig.KindContainer {
		keep = "mount a volume that the container does not own"
	}
	if l.Replaced {
		return "The new guest does not get their data. To keep data, use the reinstall attribute instead of a replacement, or " + keep + "."
	}
	return "To keep their data, back the guest up first, or " + keep + "."
}

// guessedTainted is added to the diagnostics about a guest that is only presumed to be tainted.
const guessedTainted = "\n\nThis applies only if the plan shows the guest as tainted."

// Bullets formats lines as a list.
func Bullets(lines []string) string { return "  - " + strings.Join(lines, "\n  - ") }

// DataDisks returns the guest's own volumes other than its boot disk or root volume, by slot.
func DataDisks(config *guestconfig.Config) map[string]string {
	volumes := OwnDisks(config)
	boot, _ := config.BootDisk()
	delete(volumes, boot)
	delete(volumes, "rootfs")
	return volumes
}

// OwnDisks returns the volumes that the guest owns, by slot, or none for a template. It includes volumes whose names do
// not show their owner.
func OwnDisks(config *guestconfig.Config) map[string]string {
	if config.Template() {
		return nil
	}
	volumes := map[string]string{}
	for slot, disk := range config.Disks() {
		volumes[slot] = disk.Volume
	}
	for slot, disk := range config.Unused() {
		volumes[slot] = disk.Volume
	}
	for slot, mount := range config.Mounts() {
		volumes[slot] = mount.Volume
	}
	maps.DeleteFunc(volumes, func(_, volid string) bool {
		return !codec.MayBelongTo(volid, config.VMID)
	})
	return volumes
}
