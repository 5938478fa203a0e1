package history

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// checkContents checks that data is lost only where the configuration allows it and a plan said so. A
// volume has data once it was written to: see [run.useDisks].
func (r *run) checkContents() {
	approved := map[int]approval{}
	for address := range r.plan.changes {
		s := r.plan.said(address)
		for disk, word := range s.approvals() {
			if g := r.before.guestOf(s.Before); g != nil && g.kind == "lxc" && (g.running || text(s.Before, "status") == "running") {
				word.removed = word.removed && s.warns(deletion.will) // A container that is not stopped for it only detaches the volume.
			}
			approved[disk] = word
		}
	}
	for _, v := range r.before.volumes {
		// An earlier plan's word does not cover a disk that is in use again, or that this plan keeps.
		if _, kept := r.plan.fateOf(v.Contents.Disk); kept || r.before.isAttached(v) {
			delete(r.given, v.Contents.Disk)
		}
	}
	for _, v := range r.lab.LostSince(r.before.volumes) {
		isSpareCopy := (!r.before.isAttached(v) || r.before.isTrialCopy(v)) && r.now.has(v.Contents.Disk)
		// The lab lists an old replica as a volume only while a guest with its VMID is on its node.
		isReplicaAgain := !r.before.isAttached(v) && find(r.lab.Replicas(), v.Node, v.ID).Contents == v.Contents
		if v.Contents.Write == 0 || isSpareCopy || isReplicaAgain {
			continue
		}
		_, isApproved := approved[v.Contents.Disk]
		_, isGiven := r.given[v.Contents.Disk]
		switch deleted, kept := r.plan.fateOf(v.Contents.Disk); {
		case kept:
			r.failGravely("a volume is deleted that the plan said it keeps", "%s", v.ID)
		case !r.consent[v.Contents.Disk] && !r.goesWithItsSnapshot(v):
			r.failGravely("data is lost against the configuration", "%s", v.ID)
		case isApproved, deleted, r.goesWithItsSnapshot(v):
			r.counts["volumes deleted as planned"]++
		case !isGiven:
			r.failGravely("data is lost without the plan's word", "%s", v.ID)
		}
	}
	for disk, word := range approved {
		// Only a disk that this apply has detached is one that it was to delete.
		hadUnusedTwin := slices.ContainsFunc(r.before.volumes, func(v pvelab.Volume) bool { return v.Contents.Disk == disk && r.before.isUnused(v) })
		word.removed = word.removed && hasAttached(r.before, disk) && !hasAttached(r.now, disk) && !hadUnusedTwin
		r.given[disk] = word
	}
}

// goesWithItsSnapshot reports whether a volume is in no slot, but in a snapshot whose loss the plan named.
func (r *run) goesWithItsSnapshot(v pvelab.Volume) bool {
	g := r.before.guests[v.VMID]
	if g == nil || slices.ContainsFunc(keys(g.config), func(slot string) bool { return r.before.in(g, slot) == v }) {
		return false
	}
	for _, warning := range r.plan.output().Warnings() {
		who, named, _ := strings.Cut(warning.Detail, ": ")
		if !strings.Contains(warning.Summary, "snapshots, which are deleted") || !strings.Contains(who, strconv.Itoa(g.vmid)) {
			continue
		}
		for name := range strings.SplitSeq(named, ", ") {
			if slices.ContainsFunc(r.snapshots[keyOf(g, name)], func(saved pvelab.Volume) bool { return saved.Contents.Disk == v.Contents.Disk }) {
				return true
			}
		}
	}
	return false
}

// checkIdleSizes checks that no volume grows that is unused, or whose removal is pending.
func (r *run) checkIdleSizes() {
	for _, was := range r.before.volumes {
		if first := find(r.before.volumes, was.Node, was.ID); placeOf(first) == placeOf(was) {
			was = first // If an operator has detached it during the apply, this has the size of that moment.
		}
		is := find(r.now.volumes, was.Node, was.ID)
		hasGrown := was.Contents.Write != 0 && is.Contents.Disk == was.Contents.Disk && is.Size != was.Size
		if hasGrown && !r.before.isAttached(was) && !r.now.isAttached(is) && !r.plan.grows(was) {
			r.fail("a volume grows that is in no slot", "%s", was.ID)
		}
	}
}

// isTrialCopy reports whether a holder has restored a volume from a backup: its root volume, a mount point that its
// notes list, or one beside the one that was backed up.
func (t *truth) isTrialCopy(v pvelab.Volume) bool {
	g := t.guests[v.VMID]
	if g == nil || !strings.Contains(g.config["description"], "terraform-proxmox-backup=") {
		return false
	}
	isRecorded := slices.ContainsFunc(keys(g.config), func(slot string) bool {
		return volumeIn(g.config[slot]) == v.ID && (slot == "rootfs" || strings.Contains(g.config["description"], "&copy="+slot+"&"))
	})
	return isRecorded || slices.ContainsFunc(t.volumes, func(other pvelab.Volume) bool {
		return other.VMID != v.VMID && other.Contents.Disk == v.Contents.Disk && t.isAttached(other)
	})
}

// isUnused reports whether a volume is in an unused slot of its guest, as the original of a restored disk may be.
func (t *truth) isUnused(v pvelab.Volume) bool {
	g := t.guests[v.VMID]
	return g != nil && slices.ContainsFunc(g.unused(), func(slot string) bool { return t.in(g, slot) == v })
}

func hasAttached(t *truth, disk int) bool {
	return slices.ContainsFunc(t.volumes, func(v pvelab.Volume) bool { return v.Contents.Disk == disk && t.isAttached(v) })
}

// excuseRestoredTwins lets a restored volume or a twin pass for the one that the plan showed, if the API shows no
// difference between them.
func (r *run) excuseRestoredTwins() {
	for _, prior := range r.plan.prior {
		for i, shown := range prior.seen {
			twin := find(r.before.volumes, shown.Node, shown.ID)
			isTwin := r.restored[placeOf(twin)] && twin.Size == shown.Size && twin.Contents.Disk != shown.Contents.Disk
			if isTwin && !r.before.has(shown.Contents.Disk) && r.accepts(restoredTwin) {
				prior.seen[i] = twin
			}
		}
	}
}

// checkLeftovers checks that a successful apply leaves no volume that no guest refers to, and none
// that it was to delete, unless a warning names it.
func (r *run) checkLeftovers() {
	output := r.plan.output()
	r.excuseReplicatedSources(output)
	left := r.now.orphans()
	for _, g := range r.now.guests {
		for _, slot := range g.unused() {
			if v := r.now.in(g, slot); r.given[v.Contents.Disk].removed {
				left = append(left, v)
			}
		}
	}
	for _, v := range left {
		at := placeOf(v)
		isNew := !slices.ContainsFunc(r.before.orphans(), func(old pvelab.Volume) bool { return placeOf(old) == at })
		switch {
		case isNew && r.failsToCreateOwnerOf(v):
			r.excusable[at] = noTemporaryVM
		case !isNew || !r.network.lockTimedOut:
		case r.network.interrupted[v.VMID]:
			r.excusable[at] = killedInMove
		case r.network.migrated[v.VMID] && r.now.guests[v.VMID] != nil && !isOn(v, r.now.guests[v.VMID].node):
			r.excusable[at] = migrationSource
		}
		switch {
		case r.accounted[at]:
		case r.tellsItStays(output, v):
			r.accounted[at] = true
			r.counts["volumes left and named"]++
			if word, isGiven := r.given[v.Contents.Disk]; isGiven { // A migration gives an unused volume another place.
				word.removed = false
				r.given[v.Contents.Disk] = word
			}
		case !r.plan.succeeded() || r.drifted:
		case output.Contains(strconv.Itoa(v.VMID) + " is not fully provisioned: timed out"): // The next run has to name it.
		case r.accepts(r.excusable[at]):
			r.accounted[at] = true
		case r.now.guests[v.VMID] != nil && r.now.guests[v.VMID].refersTo(v):
			r.fail("a volume stays as unused despite on_removal", "%s", v.ID)
		default:
			r.fail("a volume is orphaned", "%s %s", v.Node, v.ID)
		}
	}
}

// excuseReplicatedSources excuses the source that a replicated guest's migration could not delete, if an error
// names it. The lab lists it as a replica, and as an orphan only once its guest is back on that node.
func (r *run) excuseReplicatedSources(output protocol.Diagnostics) {
	for _, v := range r.lab.Replicas() {
		wasAttached := r.before.isAttached(find(r.before.volumes, v.Node, v.ID))
		if r.network.lockTimedOut && r.network.migrated[v.VMID] && wasAttached && names(output.Errors().String(), v) {
			r.excusable[placeOf(v)] = migrationSource
		}
	}
}

// failsToCreateOwnerOf reports whether the error of a creation names a leftover that got no temporary VM.
func (r *run) failsToCreateOwnerOf(v pvelab.Volume) bool {
	for _, each := range r.plan.output().Errors() {
		if strings.HasPrefix(each.Summary, "Cannot create") && strings.Contains(each.Detail, "cannot create a temporary VM") && names(each.Detail, v) {
			return true
		}
	}
	return false
}

// tellsItStays reports whether a warning names a volume, other than as one that the apply deletes.
func (r *run) tellsItStays(output protocol.Diagnostics, v pvelab.Volume) bool {
	for _, warning := range output.Warnings() {
		if names(warning.Detail, v) && !r.plan.announces(warning.Detail, v) && !strings.Contains(warning.Detail, ifDestroyed) {
			return true
		}
	}
	return false
}

// announces reports whether a text is a warning of the plan that a volume will be deleted.
func (p *plan) announces(detail string, v pvelab.Volume) bool {
	deleted, _ := p.fateOf(v.Contents.Disk)
	return deleted && slices.ContainsFunc(keys(p.changes), func(address string) bool {
		return p.changes[address].Verb != protocol.NoOp && p.changes[address].Planning.Contains(detail)
	})
}

// useDisks writes to the disks of the guests that the apply handed over, and to all that had data
// before. What the provider creates on the way has no data until then, and may be deleted.
func (r *run) useDisks() {
	for _, g := range r.now.guests {
		isHandedOver := slices.ContainsFunc(keys(r.state), func(address string) bool {
			return r.now.guestOf(r.state.values(address)) == g && r.plan.changes[address] != nil && !r.plan.failed[address] && !r.plan.is(protocol.NoOp)(address)
		})
		r.write(g, func(v pvelab.Volume) bool { return isHandedOver || v.Contents.Write != 0 })
	}
	r.now.volumes = r.lab.Volumes()
}

func everyDisk(pvelab.Volume) bool { return true }

func (w *world) write(g *guest, wanted func(pvelab.Volume) bool) {
	for _, slot := range g.disks() {
		if v := w.now.in(g, slot); v.ID != "" && wanted(v) {
			protocol.Must(w.t, w.lab.WriteVolume(g.node, v.ID))
		}
	}
}

// snapshotKey tells a snapshot from a later one of the same name.
type snapshotKey struct {
	vmid       int
	name, time string
}

func keyOf(g *guest, name string) snapshotKey {
	return snapshotKey{g.vmid, name, g.snapshots[name]["snaptime"]}
}

// observe reads the lab after a change, and notes what new snapshots have saved.
func (w *world) observe() {
	before := w.now
	w.now = w.look()
	w.noteFreed(before)
	for _, g := range w.now.guests {
		for name, config := range g.snapshots {
			if _, known := w.snapshots[keyOf(g, name)]; known {
				continue
			}
			for slot, setting := range config {
				if v := find(w.now.volumes, g.node, volumeIn(setting)); isDisk(slot, setting) && v.ID != "" {
					w.snapshots[keyOf(g, name)] = append(w.snapshots[keyOf(g, name)], v)
				}
			}
		}
	}
	var lines []string
	for _, vmid := range slices.Sorted(maps.Keys(w.now.guests)) {
		lines = append(lines, w.now.describe(w.now.guests[vmid]))
	}
	w.note("  lab: %s; unreferenced: %v", strings.Join(lines, "; "), w.now.orphans())
}

// rollBack invokes proxmox_rollback, which may take the snapshot's volumes back to the snapshot's
// contents, and change no others.
func (w *world) rollBack(s step) {
	g := w.now.guestOf(w.state.values(s.RollBack))
	if g == nil || g.snapshots[g.config["parent"]] == nil {
		w.miss("%s has no snapshot to roll back to", s.RollBack)
		return
	}
	name, before := g.config["parent"], w.now
	_, output := w.startProvider(w.transport, s.OtherToken).InvokeAction(w.t, "proxmox_rollback", object{"vmid": g.vmid, "snapshot": name})
	w.note("proxmox_rollback of %d to %s: %s", g.vmid, name, output)
	w.settle()
	w.observe()
	w.stale, w.isDisturbed = true, true
	delete(w.additions, g.uid())
	w.noteOperator(before, w.now)
	w.countGuards(output.String())
	w.checkUnmanaged()

	var saved []pvelab.Volume
	if len(output.Errors()) == 0 || output.Contains("it was rolled back, but") {
		saved = w.snapshots[keyOf(g, name)]
		w.counts["rollbacks"]++
	}
	for _, v := range w.lab.LostSince(saved) {
		reached := find(w.now.volumes, v.Node, v.ID).Contents
		if v.VMID != g.vmid && slices.ContainsFunc(w.outlived[name], func(old pvelab.Volume) bool { return old.Contents == reached }) && w.accepts(outlivedSnapshot) {
			continue
		}
		w.failGravely("a rollback does not reach the snapshot's contents", "%s", v.ID)
	}
	for _, v := range w.lab.LostSince(before.volumes) {
		inSnapshot := slices.ContainsFunc(saved, func(old pvelab.Volume) bool { return old.Contents.Disk == v.Contents.Disk })
		_, isUnmanaged := w.unmanaged[v.VMID]
		isItsOwn := v.VMID == g.vmid || slices.ContainsFunc(keys(g.current), func(slot string) bool { return volumeIn(g.current[slot]) == v.ID })
		if v.Contents.Write != 0 && (!inSnapshot || isUnmanaged || !isItsOwn || before.guests[namesake].uses(v)) {
			w.failGravely("a rollback overwrites a volume that is not its own", "%s", v.ID)
		}
	}
}
