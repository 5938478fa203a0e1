package history

import (
	"regexp"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab"
)

// This file recognizes the situations of the [excuses] for updates that fail or are killed.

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
	slot string
	// powerChanges is the length of the lab's record after that apply.
	powerChanges int
}

func (r *run) noteUnrecorded() {
	for vmid, after := range r.now.guests {
		before := r.before.guests[vmid]
		if !r.network.isKilled() || before == nil || after.kind != "lxc" || !before.running || !r.firstStop(vmid).IsZero() {
			continue
		}
		for _, name := range before.facts.changedTo(after.facts) {
			if slot, isMTU := strings.CutSuffix(name, ".mtu"); isMTU && r.accepts(unrecordedMTU) {
				r.unrecorded = append(r.unrecorded, unrecordedChange{vmid, slot, r.now.powerChanges})
			}
		}
	}
}

// unrecordedSlots returns the slots with an [unrecordedChange] since which a container has been running.
func (w *world) unrecordedSlots(vmid int) (slots []string) {
	for _, c := range w.unrecorded {
		hasRestarted := slices.ContainsFunc(w.lab.PowerChanges()[c.powerChanges:], func(p pvelab.PowerChange) bool { return p.VMID == vmid })
		if c.vmid == vmid && !hasRestarted {
			slots = append(slots, c.slot)
		}
	}
	return slots
}

// awaitsOnlyUnrecorded reports whether a container has an [unrecordedChange], and nothing else waits for its next start.
func (w *world) awaitsOnlyUnrecorded(g *guest) bool {
	slots := w.unrecordedSlots(g.vmid)
	awaitsOther := slices.ContainsFunc(w.lab.AwaitingStart(g.vmid), func(key string) bool { return !slices.Contains(slots, key) })
	return len(slots) > 0 && !awaitsOther && len(g.pendingKeys()) == 0
}

// dependsOnUnrecorded reports whether a part of a prediction cannot be known because of an [unrecordedChange].
func (w *world) dependsOnUnrecorded(part string, g *guest) bool {
	if strings.Contains(part, "whether anything is pending") {
		return w.awaitsOnlyUnrecorded(g)
	}
	return slices.ContainsFunc(w.unrecordedSlots(g.vmid), func(slot string) bool { return strings.Contains(part, "whether "+slot+" is pending") })
}

// isOnlyCloudInitDrive reports whether a slot has the VM's cloud-init drive, and no other slot has one.
func (g *guest) isOnlyCloudInitDrive(slot string) bool {
	drives := slices.DeleteFunc(keys(g.config), func(key string) bool { return !strings.Contains(volumeIn(g.config[key]), "cloudinit") })
	return slices.Equal(drives, []string{slot})
}

// staysNotReady reports whether a fact is the tag of a failed turn on a member that is stopped. Its checks and its
// after_command have to wait until it runs again.
func (s said) staysNotReady(fact string, g *guest) bool {
	isOfTurn := fact == "tag tf-rolling-not-ready" || fact == "tag tf-rolling-in-turn"
	return isOfTurn && !g.running && s.block["rolling_update"] != nil && s.isMeantToRun()
}
