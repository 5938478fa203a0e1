package history

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab"
)

// attempts is how many undisturbed runs may be needed.
const attempts = 6

// end converges and destroys.
func (w *world) end() {
	w.isEnding = true
	w.converge("undisturbed applies do not converge")
	if len(w.postponed) > 0 && !w.t.Failed() {
		w.config = w.config.edited(w.postponed)
		w.converge("the second of two advised applies does not converge")
	}
	if w.t.Failed() {
		return
	}
	lastConfig := w.config
	w.config = configuration{}
	w.converge("the destroy fails")
	if w.t.Failed() {
		return
	}
	for _, g := range w.strays() {
		if !w.forgotten[g.uid()] && !w.holdsLeftoversOfRemovedGuest(g, lastConfig) {
			w.failGravely("the destroy leaves a guest", "%d %s: %s", g.vmid, g.name(), g.config["description"])
		}
	}
	for _, v := range w.now.volumes {
		switch uid := uidPattern.FindString(v.ID); {
		case v.Content != "iso", uid == "", w.forgotten[uid]:
		default:
			w.fail("the destroy leaves a seed", "%s %s", v.Node, v.ID)
		}
	}
}

var (
	uidPattern = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
	macAddress = regexp.MustCompile(`([0-9A-F]{2}:){5}[0-9A-F]{2}`)
)

// converge applies until that succeeds. A run may be refused for what operators and troubles have brought
// about, but its error must name a way out that works.
func (w *world) converge(kind string) {
	for attempt := 1; ; attempt++ {
		p, ended := w.take(step{Replace: w.toReplace})
		if ended == succeeded || w.t.Failed() {
			w.toReplace, w.toKeep = "", ""
			return
		}
		w.history.Obstacles = append(w.history.Obstacles, ended)
		if p == nil || attempt == attempts || ended.kind() == refused && !w.followAdvice(p) {
			w.fail(kind+": "+digits.ReplaceAllString(string(ended), "N"), "after %d attempts", attempt)
			return
		}
		if ended.kind() != refused && p.output().Contains(failsEitherWay) {
			w.followAdvice(p)
		}
	}
}

var (
	stagedInTheWay = regexp.MustCompile(`remove the new disk in slot (\w+)`)
	keptCopy       = regexp.MustCompile(`remove the volume attribute from scsi3, set its size_gib = ([\d.]+)`)
	unmanagedJob   = regexp.MustCompile(`It is replicated \(job (\d+-\d+)`)
	digits         = regexp.MustCompile(`\d+`)
	volumeName     = regexp.MustCompile(`\w+-\d+-(disk-\d+|cloudinit|state-\w+)`)
)

// followAdvice does what the errors of a run ask of the user, and reports whether there was anything.
func (w *world) followAdvice(p *plan) (followed bool) {
	errors := p.output().Errors().String()
	do := func(g *guest, what string, remedy func(operator) error) {
		followed, w.stale = true, true
		w.byHand(func() { w.note("advice: %s %d: %v", what, g.vmid, remedy(operator{world: w, guest: g})) })
	}
	for _, g := range w.now.guests {
		if g.config["lock"] != "" && strings.Contains(errors, " unlock "+strconv.Itoa(g.vmid)) {
			do(g, "unlock", operator.unlock)
		}
	}
	for _, g := range w.strays() {
		// Only a killed run may leave a guest that is in the way of its own resource.
		isLost := isInUse(errors, g.vmid) && !w.forgotten[g.uid()]
		hasVolume := w.forgotten[g.uid()] && strings.Contains(errors, "is in use by VM "+strconv.Itoa(g.vmid))
		isLinked := w.forgotten[g.uid()] && strings.Contains(errors, "in use by linked clone") && p.output().Contains(strconv.Itoa(g.vmid))
		mayBeImported := strings.Contains(errors, strconv.Itoa(g.vmid)) && strings.Contains(errors, "import")
		blocksReplacement := strings.Contains(errors, fmt.Sprintf(" %d on %s in Proxmox VE before you apply", g.vmid, g.node))
		if hasVolume || isLinked || (mayBeImported || blocksReplacement) && !isLost {
			do(g, "destroy", func(o operator) error {
				_ = o.configure(params{"protection": "0"})
				return o.delete()
			})
		}
	}
	followed = w.omitTakenVMIDs(errors) || followed
	for _, g := range w.now.guests {
		_, isUnmanaged := w.unmanaged[g.vmid]
		who := fmt.Sprintf("%d %q on %s", g.vmid, g.name(), g.node)
		if isUnmanaged && strings.Contains(errors, who+": it is stopped") && strings.Contains(g.config["description"], fmt.Sprintf("/%d", g.vmid)) {
			w.unmanaged[g.vmid] = nil // It is no copy, but an earlier member that was restored.
			do(g, "take out of the group", func(o operator) error { return o.configure(params{"delete": "tags"}) })
		}
		if isUnmanaged && strings.Contains(errors, who+" is incomplete") && strings.Contains(g.config["description"], fmt.Sprintf("/%d creating", g.vmid)) {
			delete(w.unmanaged, g.vmid) // It was restored from the backup of an unfinished guest.
			do(g, "destroy", operator.delete)
		}
		for name := range g.snapshots {
			if w.isEnding && strings.Contains(errors, "is in use by VM "+who+" (snapshot "+name) {
				do(g, "delete a snapshot of", func(o operator) error { return o.do("DELETE", "/snapshot/"+name, nil) })
			}
		}
		for _, slot := range keys(g.config) {
			volid := volumeIn(g.config[slot])
			if isUnmanaged && strings.Contains(errors, "The seed "+volid+" is in use") {
				w.unmanaged[g.vmid] = nil
				do(g, "eject the seed of", func(o operator) error {
					return o.configure(params{"protection": "0", slot: "none,media=cdrom"})
				})
			}
			isLent := g.kind == "lxc" && isDisk(slot, g.config[slot]) && strings.Contains(volid, fmt.Sprintf("-%d-disk", namesake))
			if isLent && failedToStart(errors, g) { // A VM's disk has no file system to mount, and may be on another node.
				do(g, "take the lent disk from", func(o operator) error {
					_ = o.call("PUT", g.service(), params{"state": "disabled"}) // It may have no HA.
					o.settle()
					return o.configure(params{"protection": "0", "delete": slot})
				})
			}
		}
	}
	isOnlyLeft := strings.Contains(errors, "it was migrated to") // The operator ignores that, so that later runs meet the old copies.
	for _, v := range w.now.orphans() {
		// The task's error has a path or a name, and not the volume's ID.
		isInTheWay := !isOnlyLeft && strings.Contains(errors, "pvesm free") && strings.Contains(errors, volumeName.FindString(v.ID))
		if isInTheWay && (w.accounted[placeOf(v)] || w.accepts(w.excusable[placeOf(v)])) {
			do(&guest{vmid: v.VMID}, "free "+v.ID+" of", func(o operator) error {
				return o.call("DELETE", "/nodes/"+cmp.Or(v.Node, w.lab.Nodes()[0])+"/storage/"+storageOf(v)+"/content/"+v.ID, nil)
			})
		}
	}
	for _, address := range keys(w.state) {
		g := w.now.guestOf(w.state.values(address))
		isWanted := strings.Contains(errors, "Start the VM") || strings.Contains(errors, "it is stopped")
		if w.isEnding && isWanted && isGuest(address) && g != nil && !g.running {
			do(g, "start", operations["start"])
		}
		// A rollback has attached a proxmox_volume again that the VM's configuration no longer has.
		isUnlisted := w.isEnding && g != nil && w.config[address] != nil && get(w.state.values(address), "disks.scsi3") == nil
		if isUnlisted && strings.Contains(errors, fmt.Sprintf("%d %q on %s (scsi3). Detach the volume", g.vmid, g.name(), g.node)) {
			do(g, "detach scsi3 from", func(o operator) error { return o.configure(params{"delete": "scsi3"}) })
		}
	}
	for _, address := range keys(w.state) {
		change, g := p.changes[address], w.now.guestOf(w.state.values(address))
		if change == nil {
			continue
		}
		errors := change.Diagnostics().Errors().String()
		if typeOf(address) == commandType && strings.Contains(errors, "triggers") && w.config[address] != nil {
			followed = true
			w.config = w.config.edited([]edit{set(address, "triggers.again", text(w.config[address], "triggers.again")+"+")})
		}
		if g == nil || !w.isEnding {
			continue
		}
		if m := keptCopy.FindStringSubmatch(errors); m != nil && w.config[address] != nil {
			followed, w.toKeep = true, address
			if w.toReplace == address {
				w.toReplace = ""
			}
			w.config = w.config.edited([]edit{{Of: address, Path: "disks.scsi3", Value: `{"size_gib":` + m[1] + `}`}})
			if backup := w.config[address]["restore_from"]; backup != nil && backup != w.state.values(address)["restore_from"] {
				for _, name := range []string{"restore_from", "restore_trigger"} { // They would replace the VM.
					w.postponed = append(w.postponed, set(address, name, w.config[address][name]))
					w.config = w.config.edited([]edit{set(address, name, w.state.values(address)[name])})
				}
			}
		}
		if strings.Contains(errors, "reassign the disk to a new, stopped VM") && w.config[address] == nil {
			do(g, "take scsi3 from", func(o operator) error { return o.deleteDisk("scsi3") })
		}
		if strings.Contains(errors, "qm cloudinit update") {
			do(g, "regenerate the cloud-init drive of", func(o operator) error { return o.do("PUT", "/cloudinit", nil) })
		}
		service := g.service()
		if strings.Contains(errors, "remove the guest from HA") && strings.Contains(errors, "HA manager manages it") {
			do(g, "take out of HA", func(o operator) error { return o.call("DELETE", service, nil) })
		}
		if strings.Contains(errors, "its HA resource is in the error state") {
			do(g, "clear the HA error of", func(o operator) error { return o.call("PUT", service, params{"state": "disabled"}) })
		}
		if g.kind == "lxc" && failedToStart(errors, g) && w.now.in(g, "rootfs").ID == "" {
			followed, w.config = true, w.config.edited([]edit{{Of: address}}) // Its destroy has to be finished.
		}
		if strings.Contains(errors, "protect") && g.config["protection"] == "1" && isGuest(address) {
			do(g, "unprotect", func(o operator) error { return o.configure(params{"protection": "0"}) })
		}
		if strings.Contains(errors, "snapshot") || strings.Contains(errors, "unknown_disks") {
			for name := range g.snapshots {
				do(g, "delete a snapshot of", func(o operator) error { return o.do("DELETE", "/snapshot/"+name, nil) })
			}
		}
		if strings.Contains(errors, "unknown_disks") {
			outgoing := slices.DeleteFunc(keys(g.current), func(slot string) bool { return g.config[slot] != "" || !isDisk(slot, g.current[slot]) })
			for _, slot := range slices.Concat(g.unused(), g.disks(), outgoing) {
				if names(errors, pvelab.Volume{ID: volumeIn(g.config[slot])}) || names(errors, pvelab.Volume{ID: volumeIn(g.current[slot])}) {
					do(g, "delete "+slot+" of", func(o operator) error { return o.deleteDisk(slot) })
				}
			}
		}
		if m := stagedInTheWay.FindStringSubmatch(errors); m != nil {
			do(g, "delete "+m[1]+" of", func(o operator) error { return o.deleteDisk(m[1]) })
		}
		if id := strconv.Itoa(g.vmid) + byOperator; strings.Contains(errors, id) {
			do(g, "delete the replication job of", func(o operator) error { return o.call("DELETE", "/cluster/replication/"+id, nil) })
		} else if m := unmanagedJob.FindStringSubmatch(errors); m != nil && w.circled[g.vmid] && w.accepts(reroutedJob) {
			do(g, "delete the replication job of", func(o operator) error { return o.call("DELETE", "/cluster/replication/"+m[1], nil) })
		}
	}
	return w.isEnding && w.applyRemedies(p) || followed
}

// noteRoundTrips finds the guests of [reroutedJob]. Their job may have its old ID and source with another target, just like one
// that an operator has deleted and created again.
func (w *world) noteRoundTrips() {
	routes := map[int][]string{}
	for _, move := range w.lab.NodeChanges()[w.seenMoves:] {
		routes[move.VMID] = append(routes[move.VMID], move.From)
	}
	for vmid, route := range routes {
		g := w.now.guests[vmid]
		if g == nil || g.facts["replication"] == "" || !slices.Contains(route, g.node) {
			continue
		}
		trip := route[slices.Index(route, g.node):]
		if slices.Sort(trip); len(slices.Compact(trip)) > 2 {
			w.circled[vmid] = true
		}
	}
}

// failedToStart reports whether the errors say that a container did not start, directly or through HA.
func failedToStart(errors string, g *guest) bool {
	vmid := strconv.Itoa(g.vmid)
	return strings.Contains(errors, "startup for container '"+vmid) || strings.Contains(errors, " vzstart of "+vmid) || strings.Contains(errors, "ha-manager set ct:"+vmid+" --state disabled")
}

// omitTakenVMIDs lets new guests get a free VMID if an operator's guest has the configured one.
func (w *world) omitTakenVMIDs(errors string) (omitted bool) {
	for vmid := range w.unmanaged {
		for _, address := range keys(w.config) {
			if _, exists := w.state[address]; w.isEnding && isInUse(errors, vmid) && isGuest(address) && !exists {
				omitted, w.config = true, w.config.edited([]edit{{Of: address, Path: "vmid"}})
			}
		}
	}
	return omitted
}

// isInUse reports whether the errors say that a creation failed because a guest has the VMID.
func isInUse(errors string, vmid int) bool {
	return strings.Contains(errors, "VMID "+strconv.Itoa(vmid)+" is already in use")
}

// unlock clears a stale lock, and destroys a guest that was never complete.
func (o operator) unlock() error {
	o.lab.Faults().Unlock(o.guest.vmid)
	if slices.Contains([]string{"create", "clone", "destroyed"}, o.guest.config["lock"]) {
		return o.delete()
	}
	return nil
}

// deleteDisk stops the guest, and deletes what is in a slot.
func (o operator) deleteDisk(slot string) error {
	if o.guest.running {
		_ = o.do("POST", "/status/stop", nil)
		o.settle()
		if o.read(o.guest.path()+"/status/current", nil)["status"] != "stopped" { // HA has given up on it.
			_ = o.call("PUT", o.guest.service(), params{"state": "disabled"})
			o.settle()
			_ = o.do("POST", "/status/stop", nil)
			o.settle()
		}
	}
	if storage, name, _ := strings.Cut(o.guest.config[slot], ":"); unusedSlot.MatchString(slot) && o.now.in(o.guest, slot).ID == "" {
		// On some storages PVE removes the line only if it can delete a volume.
		_ = o.call("POST", "/nodes/"+o.guest.node+"/storage/"+storage+"/content", params{"vmid": strconv.Itoa(o.guest.vmid), "filename": name, "size": "4M"})
	}
	return o.unlink(slot)
}

// unlink detaches and deletes what is in a slot.
func (o operator) unlink(slot string) error {
	volid := volumeIn(cmp.Or(o.guest.config[slot], o.guest.current[slot]))
	if err := o.configure(params{"delete": slot}); err != nil {
		return err
	}
	for key, setting := range o.read(o.guest.path()+"/config", nil) {
		if unusedSlot.MatchString(key) && setting == volid {
			return o.configure(params{"delete": key})
		}
	}
	return nil
}
