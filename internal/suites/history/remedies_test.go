package history

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
)

// refusal is an error that a resource has got while the history ends.
type refusal struct {
	operator
	said
	// match has the groups of the remedy's pattern.
	match []string
}

// remedies has what the user does about an error, by the advice in its text.
var remedies = []struct {
	advice *regexp.Regexp
	follow func(refusal)
}{
	{regexp.MustCompile(`^(\w+) .*is larger.* at least size_gib = (\d+)`), func(r refusal) {
		size, _ := strconv.Atoi(r.match[2])
		r.edit(r.attributeOf(r.match[1])+".size_gib", size)
	}},
	{regexp.MustCompile(`(\w+): it needs a size`), func(r refusal) { r.edit(r.attributeOf(r.match[1])+".size_gib", 1) }},
	{regexp.MustCompile(`(\w+) was removed from the .* from the configuration`), func(r refusal) { r.edit(r.attributeOf(r.match[1]), nil) }},
	{regexp.MustCompile(`Cannot (\w+) (\w+) of .* belongs to another guest.* remove this attribute`), func(r refusal) {
		name := map[string]string{"grow": "size_gib", "resize": "size_gib", "move": "storage", "convert": "format"}[r.match[1]]
		r.edit(r.attributeOf(r.match[2])+"."+name, nil)
	}},
	{regexp.MustCompile(`^(\w+) would be a new, empty volume.* (remove the old slot in a separate apply|[Ff]irst apply without both entries)`), func(r refusal) {
		path := r.attributeOf(r.match[1])
		r.postponed = append(r.postponed, set(r.address, path, get(r.block, path)))
		r.edit(path, nil)
	}},
	{regexp.MustCompile(`^Cannot move a disk to (\w+): .* remove (moved_from|it)`), func(r refusal) { r.edit("disks."+r.match[1]+".moved_from", nil) }},
	{regexp.MustCompile(`without the data of the boot disk.* keep the entry of (\w+)`), func(r refusal) { r.edit("disks."+r.match[1], object{}) }},
	{regexp.MustCompile(`(?s)has the unused volume (\S+), but nothing proves.* first delete or reassign`), refusal.deleteUnused},
	{regexp.MustCompile(`has ([^"]*) unused, and nothing shows from which slot.* first delete or reassign`), refusal.deleteUnused},
	{regexp.MustCompile(`would stay unused in (\S+)\. .* first delete or reassign`), refusal.deleteUnused},
	{regexp.MustCompile(`To get a new volume, first reboot the guest`), func(r refusal) { r.inPVE("POST", "/status/reboot", nil) }},
	{regexp.MustCompile(`^Cannot add (\w+): the slot has a volume.* Move the entry to a free slot`), refusal.moveToFreeSlot},
	{regexp.MustCompile(`To restart it yourself, set reboot = "never"`), func(r refusal) { r.edit("reboot", "never") }},
	{regexp.MustCompile(`[Cc]hoose another name|with another name`), func(r refusal) { r.edit("name", text(r.block, "name")+"2") }},
	{regexp.MustCompile(`Remove the replication attribute|another node as the replication target`), func(r refusal) { r.edit("replication", nil) }},
	{regexp.MustCompile(`Remove (\w+) from replication for this apply`), func(r refusal) {
		r.postponed = append(r.postponed, set(r.address, "replication", r.block["replication"]))
		r.edit("replication."+r.match[1], nil)
	}},
	{regexp.MustCompile(`Delete the guest's replication jobs first`), func(r refusal) {
		r.stale = true
		r.byHand(func() { _ = r.call("DELETE", "/cluster/replication/"+strconv.Itoa(r.guest.vmid)+byOperator, nil) })
	}},
	{regexp.MustCompile(`its volume is also in (\w+).* first, in an apply of its own or in Proxmox VE`), func(r refusal) {
		r.edit(r.attributeOf(r.match[1]), nil)
		r.inPVE("PUT", "/config", params{"delete": r.match[1]})
	}},
	{regexp.MustCompile(`until its reinstall is finished.* configure node = "(\w+)"`), func(r refusal) { r.edit("node", r.match[1]) }},
	{regexp.MustCompile(`(?s)cannot migrate.*re-create the whole job`), func(r refusal) {
		r.postponed = append(r.postponed, set(r.address, "node", r.block["node"]))
		r.edit("node", r.guest.node)
		r.edit("replication", nil)
	}},
	{regexp.MustCompile(`cannot be replicated`), func(r refusal) {
		if r.edit("replication", nil); r.guest != nil { // The job may be an operator's.
			r.byHand(func() { _ = r.call("DELETE", "/cluster/replication/"+strconv.Itoa(r.guest.vmid)+byOperator, nil) })
		}
	}},
	{regexp.MustCompile(`Cannot attach (\S+): .* remove the disk`), func(r refusal) {
		for slot := range members(r.block, "disks") {
			if text(r.block, "disks."+slot+".attach") == r.match[1] {
				r.edit("disks."+slot, nil)
			}
		}
	}},
	{regexp.MustCompile(`(\w+) already has a volume: .* Choose a free slot`), refusal.moveToFreeSlot},
	{regexp.MustCompile(`Cannot change (\w+) of (\w+) while attaching`), func(r refusal) { r.edit("disks."+r.match[2]+"."+r.match[1], nil) }},
	{regexp.MustCompile(`migration is not possible.* configure node = "(\w+)"`), func(r refusal) { r.edit("node", r.match[1]) }},
	{regexp.MustCompile(`Keep the VM on (\w+), without the ha and replication attributes`), func(r refusal) {
		r.edit("node", r.match[1])
		r.edit("ha", nil)
		r.edit("replication", nil)
	}},
	{regexp.MustCompile(`Remove (unused\d+) from the VM in Proxmox VE`), func(r refusal) { r.inPVE("PUT", "/config", params{"delete": r.match[1]}) }},
	{regexp.MustCompile(`its setup script exited with status`), func(r refusal) {
		if r.config[r.address]["setup"] != nil {
			r.edit("setup", object{"script": "true"})
		}
	}},
	{regexp.MustCompile(`without reinstall: its setup script has failed`), func(r refusal) {
		kept := slices.DeleteFunc(dataSlots(r.address), func(slot string) bool { return get(r.block, "mount_points."+slot) == nil })
		r.edit("reinstall", object{"keep": kept})
	}},
	{regexp.MustCompile(`without replacing it|from the backup of another guest|its linked clones stay|while its source differs|To create an empty guest, set`), func(r refusal) {
		r.edit("replace", "auto")
	}},
	{regexp.MustCompile(`(?s)which alone restores nothing.*give restore_trigger a value`), func(r refusal) {
		r.edit("restore_trigger", text(r.block, "restore_trigger")+"+")
	}},
	{regexp.MustCompile(`To keep the guest as it is, remove restore_trigger`), func(r refusal) { r.edit("restore_trigger", nil) }},
	{regexp.MustCompile(`[Rr]emove linked_clone`), func(r refusal) { r.edit("linked_clone", nil) }},
	{regexp.MustCompile(`is taken.* Choose another vmid`), func(r refusal) { r.edit("vmid", nil) }},
	{regexp.MustCompile(`or back up the guest instead`), func(r refusal) { r.edit("", nil) }},
	{regexp.MustCompile(`in only one mount point. Remove (mp\d+) from mount_points\.`), func(r refusal) { r.edit("mount_points."+r.match[1], nil) }},
	{regexp.MustCompile(`(from|slot in|keep and) reinstall.erase`), func(r refusal) { r.edit("reinstall.erase", nil) }},
	{regexp.MustCompile(`its new source has data for (\w+)`), func(r refusal) {
		r.edit("reinstall.keep", append(list(r.config[r.address], "reinstall.keep"), r.match[1]))
	}},
	{regexp.MustCompile(`(from|slot in) reinstall.keep`), func(r refusal) { r.edit("reinstall.keep", nil) }},
	{regexp.MustCompile(`Add (mp\d+) to mount_points again`), func(r refusal) {
		path := r.attributeOf(r.match[1])
		for _, block := range r.said.inForce {
			if get(block, path) != nil {
				r.edit(path, get(block, path))
			}
		}
	}},
	{regexp.MustCompile(`[Ss]et protection = false`), func(r refusal) { r.edit("protection", false) }},
	{regexp.MustCompile(`Set (reboot = "auto".* or )?power = "stopped"`), func(r refusal) {
		r.edit("power", "stopped")
		r.edit("enforce_power", true)
	}},
	{regexp.MustCompile(`Remove the format attribute`), func(r refusal) {
		for slot := range members(r.block, "disks") {
			r.edit("disks."+slot+".format", nil)
		}
	}},
	{regexp.MustCompile(`To start over: destroy \w+ (\d+) in Proxmox VE`), func(r refusal) {
		// With create_before_destroy, an unfinished guest of the state is in the way of its own successor.
		if r.history.CreateFirst && r.guest != nil && strconv.Itoa(r.guest.vmid) == r.match[1] {
			r.inPVE("POST", "/status/stop", nil)
			r.inPVE("DELETE", "", nil)
		}
	}},
	{regexp.MustCompile(`replace the guest with -replace`), func(r refusal) {
		if r.toKeep != r.address {
			r.toReplace = r.address
		}
	}},
	{regexp.MustCompile(`(?:it refers to|readable\. If) (.*)(?:, which the storage does not have| is lost,).* or detach a missing data disk in Proxmox VE`), func(r refusal) {
		if r.toKeep != r.address || r.guest == nil {
			return
		}
		for _, slot := range keys(r.guest.config) {
			if slices.Contains(strings.Split(r.match[1], ", "), volumeIn(r.guest.config[slot])) {
				r.stale = true
				r.byHand(func() { r.note("advice: delete %s of %d: %v", slot, r.guest.vmid, r.deleteDisk(slot)) })
			}
		}
	}},
	{regexp.MustCompile(`if the volume of (unused\d+) is missing`), func(r refusal) {
		r.stale = true
		r.byHand(func() { r.note("advice: delete %s of %d: %v", r.match[1], r.guest.vmid, r.deleteDisk(r.match[1])) })
	}},
	{regexp.MustCompile(`set rolling_update.allow_replace = true`), func(r refusal) {
		for _, r.address = range keys(r.config) {
			if r.config[r.address]["rolling_update"] != nil {
				r.edit("rolling_update.allow_replace", true)
			}
		}
	}},
	{regexp.MustCompile(`Reboot the \w+ first|Restart the VM`), func(r refusal) { r.inPVE("POST", "/status/reboot", nil) }},
	{regexp.MustCompile(`--revert (\w+)`), func(r refusal) { r.inPVE("PUT", "/config", params{"revert": r.match[1]}) }},
	{regexp.MustCompile(`Detach the volume from (the other|that) guest|is in use by VM 20000`), func(r refusal) {
		r.guest, r.unmanaged[namesake] = r.now.guests[namesake], nil
		r.inPVE("PUT", "/config", params{"delete": borrowedSlot})
	}},
	{regexp.MustCompile(`Make its linked clones full copies|keeps a linked clone of it`), func(r refusal) {
		for _, clone := range r.stayingClonesOf(r.said) {
			r.address = clone
			r.edit("reinstall", nil)
			r.edit("replace", "auto")
		}
	}},
	{regexp.MustCompile(`unless you free VMID (\d+)`), func(r refusal) {
		vmid, _ := strconv.Atoi(r.match[1])
		r.guest = r.now.guests[vmid]
		delete(r.unmanaged, vmid)
		r.inPVE("DELETE", "", nil)
	}},
	{regexp.MustCompile(`keep an entry without options: (net\d+)`), func(r refusal) { r.edit("network."+r.match[1], object{}) }},
}

// deleteUnused deletes the unused volumes that the first group lists.
func (r refusal) deleteUnused() {
	for _, slot := range keys(r.guest.config) {
		if strings.HasPrefix(slot, "unused") && slices.Contains(strings.Split(r.match[1], ", "), r.guest.config[slot]) {
			r.inPVE("PUT", "/config", params{"delete": slot})
		}
	}
}

// moveToFreeSlot moves the entry of the slot in the first group.
func (r refusal) moveToFreeSlot() {
	from, bus := r.attributeOf(r.match[1]), strings.TrimRight(r.match[1], "0123456789")
	if bus != "mp" {
		bus = "scsi"
	}
	for i := 10; r.guest != nil; i++ { // The generator uses lower ones.
		if free := bus + strconv.Itoa(i); r.guest.config[free] == "" && get(r.config[r.address], r.attributeOf(free)) == nil {
			r.edit(r.attributeOf(free), get(r.block, from))
			r.edit(from, nil)
			return
		}
	}
}

func (r refusal) edit(path string, value any) {
	r.note("advice: %s.%s = %v", r.address, path, value)
	r.config = r.config.edited([]edit{set(r.address, path, value)})
}

func (r refusal) inPVE(method, below string, with params) {
	if r.guest != nil {
		r.stale = true
		r.byHand(func() { r.note("advice: %s %d%s %v: %v", method, r.guest.vmid, below, with, r.do(method, below, with)) })
	}
}

// applyRemedies follows the advice that the resources with an error have got, and reports whether there was any.
func (w *world) applyRemedies(p *plan) (followed bool) {
	for _, address := range keys(p.changes) {
		s := p.said(address)
		for _, each := range s.Diagnostics() {
			if each.Severity != tfprotov6.DiagnosticSeverityError && !strings.Contains(each.Detail, "The apply fails unless") {
				continue
			}
			for _, remedy := range remedies {
				if match := remedy.advice.FindStringSubmatch(each.Summary + ": " + each.Detail); match != nil {
					remedy.follow(refusal{operator{world: w, guest: w.now.guestOf(w.state.values(address))}, s, match})
					followed = true
				}
			}
		}
	}
	return followed
}
