// Package losses warns about what Proxmox VE deletes together with a guest.
package losses

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Loss is a guest that a plan destroys.
type Loss struct {
	Guest tfbase.ManagedGuest
	// Replaced is set if a new guest takes its place, KeepsID if that guest is configured with the
	// same VMID.
	Replaced, KeepsID bool
	// Tainted is set if the guest is tainted, and Guessed if only its name suggests that.
	Tainted, Guessed bool
	// Restores is set if the new guest is restored from a backup, and Recovers if that is known to be one of this guest.
	Restores, Recovers bool
	// Restored are the slots that get their data from the backup.
	Restored []string

	// Data and Config, the guest's configuration, are required by [Loss.Warn].
	Data   *tfbase.ProviderData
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
	case l.Recovers:
		diags.AddWarning("The restore of "+who+" does not bring back some volumes",
			"These volumes are destroyed, and the backup has no data for them:\n"+Bullets(disks)+"\n\nCopy the data that you need before you apply."+condition)
	default:
		diags.AddWarning(who+" has data disks, which are destroyed with it", Bullets(disks)+"\n\n"+l.diskRemedy()+condition)
	}
	snapshots, unread := l.snapshots(ctx)
	if len(snapshots) > 0 {
		diags.AddWarning(who+" has snapshots, which are deleted with it", who+": "+strings.Join(snapshots, ", ")+condition)
	}
	var lost []string
	for _, find := range []func(context.Context) ([]string, error){l.firewall, l.aclLines, l.haRules, l.backupJobs} {
		found, err := find(ctx)
		lost = append(lost, found...)
		if !apierrors.IsPermission(err) {
			unread = errors.Join(unread, err)
		}
	}
	switch {
	case len(lost) == 0:
	case l.Replaced:
		// The CLI refreshes and plans the resources that refer to the guest only after the guest.
		diags.AddWarning("A replaced guest keeps only the firewall, ACL entries, HA rules and backup jobs that this plan restores", who+":\n"+Bullets(lost)+"\n\n"+restoredIf+condition)
	default:
		diags.AddWarning("A destroyed guest loses its firewall, ACL entries, and place in HA rules and backup jobs", who+":\n"+Bullets(lost)+condition)
	}
	explain.AddWarningAs(diags, "Cannot list everything that is deleted with the guest", "list everything that is deleted with "+who, unread)
}

// Advice returns what an error that prevents the destroy adds about a replaced guest, or "".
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

// RemovedBlocks is the run fact about the configuration's removed blocks.
type RemovedBlocks struct {
	// MayForgetGuest reports whether one may take a guest out of the state. It is nil without the files.
	MayForgetGuest func() bool
}

// MayBeForgotten reports whether a guest that seems tainted may only be leaving the state. OpenTofu refreshes
// the guest of a removed block and does not plan it, as it does with a tainted one.
func (l Loss) MayBeForgotten() bool {
	if !l.Guessed {
		return false
	}
	mayForget := runfacts.Of[RemovedBlocks](l.Data.Facts).MayForgetGuest
	return mayForget != nil && mayForget()
}

// Who names the guest for messages.
func (l Loss) Who() string { return proxmox.NameGuest(l.Guest.Kind, l.Guest.VMID, l.Guest.Name, "") }

// lostDisks describes the volumes whose loss is worth a warning. Only a recovery is expected to keep the system.
func (l Loss) lostDisks(ctx context.Context) (lines []string) {
	disks := DataDisks(l.Config)
	if l.Recovers {
		disks = OwnDisks(l.Config)
		maps.DeleteFunc(disks, func(slot, _ string) bool { return slices.Contains(l.Restored, slot) })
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

// snapshots returns the names of the guest's snapshots. It makes no API call if the configuration
// has no parent snapshot.
func (l Loss) snapshots(ctx context.Context) ([]string, error) {
	if l.Config.Get("parent") == "" {
		return nil, nil
	}
	snapshots, err := l.Data.Client.Guests(l.Guest.Kind).Snapshots(ctx, l.Guest.Node, l.Guest.VMID)
	return proxmox.SnapshotNames(snapshots), err
}

// firewall describes the guest's firewall. That takes two API calls, so a plain destroy skips it
// unless a network device has the firewall enabled. A backup contains its guest's firewall.
func (l Loss) firewall(ctx context.Context) ([]string, error) {
	scope := proxmox.FirewallScope{Kind: proxmox.FirewallVM, VMID: l.Guest.VMID, Node: l.Guest.Node}
	if l.Guest.Kind == guestconfig.KindContainer {
		scope.Kind = proxmox.FirewallContainer
	}
	if l.Recovers || !l.Replaced && len(l.Config.UnfilteredNICs()) == len(l.Config.NICs()) {
		return nil, nil
	}
	var parts []string
	if !l.Data.IsDestroyed("firewall rules", scope.String()) {
		list, err := l.Data.Client.Firewall.Rules(ctx, scope)
		if err != nil {
			return nil, err
		}
		if len(list.Rules) > 0 {
			parts = append(parts, "rules: "+strconv.Itoa(len(list.Rules)))
		}
	}
	if !l.Data.IsDestroyed("firewall", scope.String()) {
		options, err := l.Data.Client.Firewall.Options(ctx, scope)
		if err != nil {
			return nil, err
		}
		for _, key := range slices.Sorted(maps.Keys(options.Values)) {
			parts = append(parts, key+": "+options.Values[key])
		}
	}
	if len(parts) == 0 {
		return nil, nil
	}
	return []string{fmt.Sprintf("firewall %s (%s)", scope, strings.Join(parts, ", "))}, nil
}

// aclLines returns the import IDs of the ACL entries on the guest's path that the token can see.
func (l Loss) aclLines(ctx context.Context) ([]string, error) {
	lines, err := l.Data.Client.View.List(ctx, "/access/acl", nil, nil)
	path := "/vms/" + strconv.Itoa(l.Guest.VMID)
	var found []string
	for _, line := range lines {
		if line["path"] != path {
			continue
		}
		id := line["ugid"] + ":" + line["roleid"] + ":" + path
		if line["type"] == "group" {
			id = "@" + id
		}
		if !l.Data.IsDestroyed("acl", id) {
			found = append(found, "ACL entry "+id)
		}
	}
	return found, err
}

// haRules describes the rules that lose the guest when it leaves HA.
func (l Loss) haRules(ctx context.Context) ([]string, error) {
	client := l.Data.Client
	if listed, _, err := client.View.Guest(ctx, l.Guest.VMID); err != nil || listed.HAState == "" {
		return nil, err
	}
	if version, err := client.Cluster.Version(ctx); err != nil || version.Major < firstWithHARules {
		return nil, err
	}
	rules, err := client.View.List(ctx, "/cluster/ha/rules", nil, nil)
	sid := proxmox.HASID(l.Guest.Kind, l.Guest.VMID)
	var found []string
	for _, rule := range rules {
		members := strings.Split(rule["resources"], ",")
		if slices.Contains(members, sid) && !l.Data.IsDestroyed("ha_rule", rule["rule"]) {
			found = append(found, "HA rule "+rule["rule"]+removalEffect(members))
		}
	}
	return found, err
}

// backupJobs describes the jobs that list the guest's VMID. A purge removes the guest from them,
// and they do not cover a new guest with another VMID.
func (l Loss) backupJobs(ctx context.Context) ([]string, error) {
	getsNewVMID := l.Replaced && !l.KeepsID
	if !l.Guest.Purge && !getsNewVMID {
		return nil, nil
	}
	jobs, err := l.Data.Client.View.List(ctx, "/cluster/backup", nil, nil)
	id := strconv.Itoa(l.Guest.VMID)
	var found []string
	for _, job := range jobs {
		switch members := strings.Split(job["vmid"], ","); {
		case l.Data.IsDestroyed("backup_job", job["id"]):
		case slices.Contains(members, id) && l.Guest.Purge:
			found = append(found, "backup job "+job["id"]+removalEffect(members))
		case slices.Contains(members, id):
			found = append(found, "backup job "+job["id"]+" (stays, but does not back up the new guest if its VMID differs)")
		case slices.Contains(strings.Split(job["exclude"], ","), id) && l.Replaced:
			found = append(found, "backup job "+job["id"]+" (stays, but its exclusion might not apply to the new guest)")
		}
	}
	return found, err
}

// guessedTainted is added to the diagnostics about a guest that is only presumed to be tainted.
const guessedTainted = "\n\nThis applies only if this guest is tainted, so that the new guest with its name replaces it."

// Bullets formats lines as a list.
func Bullets(lines []string) string { return "  - " + strings.Join(lines, "\n  - ") }

const restoredIf = "An item is restored if the plan shows its resource as updated or replaced. Import the others as resources that refer to the guest's vmid, or set them up again afterwards."

// DataDisks returns the guest's own volumes other than its boot disk or root volume, by slot.
func DataDisks(config *guestconfig.Config) map[string]string {
	volumes := OwnDisks(config)
	boot, _ := config.BootDisk()
	delete(volumes, boot)
	delete(volumes, "rootfs")
	return volumes
}

// OwnDisks returns the guest's own volumes by slot, or none for a template. They include those whose
// names hide their owner.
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

// firstWithHARules is the first major version of PVE with HA rules.
const firstWithHARules = 9

// removalEffect describes what happens to a rule or job with these members when one of them is removed.
func removalEffect(members []string) string {
	if len(members) == 1 {
		return " (deleted: this is its only guest)"
	}
	return " (stays, without this guest)"
}
