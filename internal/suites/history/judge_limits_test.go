package history

import (
	"regexp"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab"
)

// This file recognizes the limits that the manual states for updates that fail or are killed.

// losesPendingOption reports whether a failed move has left a disk with the option that it runs with in place
// of the pending one, and has said so. Only the configured options come back, which [run.checkEffects] judges.
func (s said) losesPendingOption(fact string, before, after *guest) bool {
	slot, option, _ := strings.Cut(fact, ".")
	if option == "" || before.config[slot] == before.current[slot] || after.config[slot] != after.current[slot] {
		return false
	}
	isNamed := s.Applying.Errors().Contains("move "+slot+":") && s.Applying.Errors().Contains("were reverted for the move")
	valueIn := regexp.MustCompile(`,` + regexp.QuoteMeta(option) + `=[^,]*`).FindString
	return isNamed && valueIn(after.config[slot]) == valueIn(before.current[slot])
}

// addsCloudInitDrive reports whether an update has filled a free slot with a drive for cloud_init or the VM's seed.
// Such a drive stays when its attribute is removed. [run.checkSeeds] judges that the seed leaves it.
func addsCloudInitDrive(slot string, before, after *guest) bool {
	volid := volumeIn(after.config[slot])
	hasCloudInitData := strings.Contains(volid, "cloudinit") || strings.Contains(volid, ":iso/"+after.uid())
	return before.config[slot] == "" && after.facts[slot] == "drive" && hasCloudInitData
}

// unrecordedChange is a change of a running container that Proxmox VE does not list as pending, and whose record
// was lost with a killed apply. No plan knows what the container works with until its next start.
type unrecordedChange struct {
	vmid int
	// powerChanges is the length of the lab's record after that apply.
	powerChanges int
}

var aboutPendingInterface = regexp.MustCompile(`whether (anything|net\w+) is pending`)

func (r *run) noteUnrecorded() {
	for vmid, after := range r.now.guests {
		before := r.before.guests[vmid]
		if !r.network.isKilled() || before == nil || after.kind != "lxc" || !before.running || !r.firstStop(vmid).IsZero() {
			continue
		}
		if slices.ContainsFunc(before.facts.changedTo(after.facts), func(name string) bool { return strings.HasSuffix(name, ".mtu") }) {
			r.unrecorded = append(r.unrecorded, unrecordedChange{vmid, r.now.powerChanges})
		}
	}
}

// hasUnrecorded reports whether a container has been running since an [unrecordedChange].
func (w *world) hasUnrecorded(vmid int) bool {
	return slices.ContainsFunc(w.unrecorded, func(c unrecordedChange) bool {
		return c.vmid == vmid && !slices.ContainsFunc(w.lab.PowerChanges()[c.powerChanges:], func(p pvelab.PowerChange) bool { return p.VMID == vmid })
	})
}

// staysNotReady reports whether a fact is the tag of a failed turn on a member that is stopped. Its checks and its
// after_command have to wait until it runs again.
func (s said) staysNotReady(fact string, g *guest) bool {
	isOfTurn := fact == "tag tf-rolling-not-ready" || fact == "tag tf-rolling-in-turn"
	return isOfTurn && !g.running && s.block["rolling_update"] != nil && s.isMeantToRun()
}

// removesOperatorsTag reports whether an update that is the first to configure tags has removed a tag that an
// operator had set, and has said so. A revert brings back only the template's tags.
func (s said) removesOperatorsTag(fact string, after *guest) bool {
	if !strings.HasPrefix(fact, "tag late") || after.facts[fact] != "" {
		return false
	}
	for _, warning := range slices.Concat(s.Planning.Warnings(), s.Applying.Warnings()) {
		if strings.Contains(warning.Summary, "Tags that were not configured are removed") && strings.Contains(warning.Detail, strings.TrimPrefix(fact, "tag ")) {
			return true
		}
	}
	return false
}
