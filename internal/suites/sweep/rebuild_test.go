package sweep

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// The VM templates of a reinstall. The system of brokenTemplate never becomes ready.
const oldTemplate, newTemplate, brokenTemplate = 9000, 9002, 9003

// rebuildFacts is what the judges remember of a rebuild, which is a reinstall or a restore in place.
type rebuildFacts struct {
	// backedUp has the volumes at the time of the backup, by slot.
	backedUp map[string]pvelab.Volume
	// named has the slots that a plan has shown as replaced.
	named []string
	// used has the rebuilt volumes after the guest has written to them, if the first apply has left it running with them.
	used map[string]pvelab.Volume
	// isPastReturn is set if the first apply has destroyed old contents.
	isPastReturn bool
	// isKnown is set once the first apply has succeeded, or a later plan has told of the rebuild.
	isKnown bool
}

func (op operation) rebuilds() bool { return len(op.replaces) > 0 }

func (op operation) isRestore() bool { return op.to["restore_from"] != nil }

// prepareSources creates the templates of a VM's reinstall.
func (w *world) prepareSources() {
	if !w.rebuilds() || w.isRestore() || w.kind != vm {
		return
	}
	for _, id := range []int{newTemplate, brokenTemplate} {
		guest := "/nodes/pve1/qemu/" + strconv.Itoa(id)
		w.do("POST", "/nodes/pve1/qemu/"+strconv.Itoa(oldTemplate)+"/clone", params{"newid": strconv.Itoa(id), "name": "debian-13", "full": "1"})
		w.do("PUT", guest+"/unlink", params{"idlist": vm.systemSlot, "force": "1"})
		w.do("PUT", guest+"/config", params{vm.systemSlot: "shared-nfs:3", "boot": "order=" + vm.systemSlot})
		w.do("POST", guest+"/template", nil)
	}
	w.Faults().BreakSystem(w.Contents(brokenTemplate)[vm.systemSlot], true)
}

// prepareRebuild backs the new guest up, and then gives it its firewall.
func (w *world) prepareRebuild() {
	if !w.rebuilds() {
		return
	}
	now := w.look()
	if w.isRestore() {
		w.do("POST", "/storage", params{"storage": "backups", "type": "dir", "path": "/mnt/backups", "shared": "1", "content": "backup"})
		w.do("POST", "/nodes/"+home+"/vzdump", params{"vmid": strconv.Itoa(vmid), "storage": "backups", "mode": "snapshot"})
		made := w.list("/nodes/"+home+"/storage/backups/content", nil)[0]["volid"]
		protocol.Must(w.t, w.RenameBackup(home, made, path.Base(w.backup)))
		w.rebuild.backedUp = now.disks
		for slot, v := range maps.Clone(now.disks) {
			if to := w.otherSlotOf(slot); to != "" {
				w.rebuild.backedUp[to] = v
			}
		}
	}
	if w.hasFirewall {
		w.do("POST", now.path+"/firewall/rules", params{"type": "in", "action": "ACCEPT", "macro": "SSH", "enable": "1"})
		w.do("PUT", now.path+"/firewall/options", params{"enable": "1"})
	}
}

// systemOf names the template whose system the guest has.
func (w *world) systemOf(now truth) string {
	for _, id := range []int{oldTemplate, newTemplate, brokenTemplate} {
		if has := w.Contents(vmid)[vm.systemSlot]; has != "" && has == w.Contents(id)[vm.systemSlot] {
			return strconv.Itoa(id)
		}
	}
	return now.disks[w.systemSlot].OSTemplate
}

func (w *world) firewallAt(guest string) string {
	all := append(w.list(guest+"/firewall/rules", nil), fieldsOf(w.do("GET", guest+"/firewall/options", nil)))
	for _, each := range all {
		delete(each, "digest")
	}
	return fmt.Sprint(all)
}

var tellsOfRebuild = regexp.MustCompile(`reinstall|restore`)

// notePlan records what a plan has shown.
func (r *rebuildFacts) notePlan(run *protocol.Saved) {
	effects, _ := run.After["reinstallation"].(o)
	for slot, effect := range effects {
		if effect != "kept" {
			r.named = append(r.named, slot)
		}
	}
	r.isKnown = r.isKnown || slices.ContainsFunc(run.Planning, func(said *tfprotov6.Diagnostic) bool { return tellsOfRebuild.MatchString(said.Summary) })
}

// useRebuilt records how far the first apply has come, and lets a guest that runs with its new volumes write to them.
func (w *world) useRebuilt(first *protocol.Saved) {
	if !w.rebuilds() {
		return
	}
	now := w.look()
	w.rebuild.isKnown = len(first.Diagnostics().Errors()) == 0
	w.rebuild.isPastReturn = slices.Contains(w.LostSince(w.start.volumes), w.start.disks[w.systemSlot])
	if w.breaks || !now.isRunning() || !w.isRebuilt(now) {
		return
	}
	for _, slot := range w.replaces {
		protocol.Must(w.t, w.WriteVolume(now.disks[slot].Node, now.disks[slot].ID))
	}
	w.rebuild.used = w.look().disks
}

// replacesAsPlanned reports whether a slot may lose its contents to the rebuild. One that cannot succeed loses nothing.
func (w *world) replacesAsPlanned(slot string) bool {
	return !w.breaks && slices.Contains(w.replaces, slot) && slices.Contains(w.rebuild.named, slot)
}

// hasOldContents reports whether each slot has what it had before the operation.
func (w *world) hasOldContents(now truth) bool {
	for slot, had := range w.start.disks {
		if now.disks[slot].Contents != had.Contents {
			return false
		}
	}
	return true
}

// isRebuilt reports whether the replaced slots have the contents of the new source, and the others their old ones.
func (w *world) isRebuilt(now truth) bool {
	for slot, had := range w.start.disks {
		has, exists := now.disks[slot]
		var isRight bool
		switch {
		case !slices.Contains(w.replaces, slot):
			isRight = has.Contents == had.Contents
		case w.isRestore():
			isRight = has.Contents == w.rebuild.backedUp[slot].Contents || has.Contents == w.rebuild.used[slot].Contents
		case w.edited["template"] == nil: // The system comes from an image.
			isRight = has.Contents.Disk != had.Contents.Disk
		default:
			isRight = now.guest["system"] == fmt.Sprint(w.edited["template"])
		}
		if !exists || !isRight {
			return false
		}
	}
	return true
}

// mayStayDown reports whether a fault has hit a container's rebuild after its destroy, from which there is no way back.
func (w *world) mayStayDown() bool {
	return w.kind == container && w.rebuild.isPastReturn
}

// wantOldOrRebuilt requires that a failed rebuild leaves the guest as it was, unless it works with its new contents.
func (w *world) wantOldOrRebuilt(after string, now truth) {
	w.t.Helper()
	if works := !w.breaks && w.isRebuilt(now); w.rebuilds() && !works && !w.hasOldContents(now) {
		w.fail("after "+after+", the guest lacks its old contents", "it has %v, and had %v", now.disks, w.start.disks)
	}
}

// wantRebuilt requires the contents of the configured source.
func (w *world) wantRebuilt(after string) {
	w.t.Helper()
	if !w.rebuilds() {
		return
	}
	if now := w.look(); !w.isRebuilt(now) {
		w.fail("after "+after+", the plan is empty, but the guest lacks the contents of its source", "it has %v, and had %v", now.disks, w.start.disks)
	}
}

// wantRebuiltOnce requires that the guest keeps what it has written since the first apply has rebuilt it.
func (w *world) wantRebuiltOnce(after string) {
	w.t.Helper()
	for slot, used := range w.rebuild.used {
		if len(w.LostSince([]pvelab.Volume{used})) != 0 {
			w.fail(after+" rebuilds the guest again", "%s has lost what the guest has written to %s", slot, used.ID)
		}
	}
}

// wantOldBack requires that a revert brings the old contents back, or else that the user has learned of the rebuild.
func (w *world) wantOldBack(after string) {
	w.t.Helper()
	switch {
	case !w.rebuilds():
	case w.rebuild.isPastReturn && !w.rebuild.isKnown:
		w.fail("the old contents are gone, but "+after+" does not tell so", "the guest is %v", w.look().guest)
	case !w.rebuild.isPastReturn && !w.hasOldContents(w.look()):
		w.fail(after+" does not bring the old contents back", "it has %v, and had %v", w.look().disks, w.start.disks)
	}
}
