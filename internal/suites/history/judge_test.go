package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// run is a plan that was applied.
type run struct {
	*world
	step    step
	plan    *plan
	network *network
	// before is the lab when the apply began.
	before *truth
	// drifted is set if the prior state was not the truth by then.
	drifted bool
	// meddledFrom and meddledTo delimit the [world.serviceChanges] that an operator has caused during the apply.
	meddledFrom, meddledTo int
}

func (r *run) judge() {
	if !r.step.NoRefresh && !r.network.isKilled() {
		r.seenMoves = r.plan.moves
	}
	r.excuseRestoredTwins()
	r.checkUnmanaged()
	r.checkContents()
	r.checkUsers()
	r.checkIdleSizes()
	for _, address := range keys(r.plan.changes) {
		if isGuest(address) {
			r.judgeGuest(r.plan.said(address))
		}
	}
	r.checkTurns()
	r.checkSuccessors()
	r.checkHooks()
	r.checkReadyURL()
	r.checkGuests()
	r.checkSeeds()
	r.checkCommands()
	r.checkSetups()
	r.checkLeftovers()
	r.checkMissing()
	r.checkSecrets(r.plan)
	r.checkRefusal(r.step, r.plan, r.before, r.drifted || r.network.wasTroubled)
	if r.isSettled() && !r.plan.isEmpty() && !r.t.Failed() {
		r.checkNextPlan()
	}
}

// judgeGuest judges what the run has done to one guest.
func (r *run) judgeGuest(s said) {
	r.checkReplacement(s)
	switch before := r.before.guestOf(s.Before); {
	case before == nil:
	case r.plan.destroys(s.address):
		r.checkHeldSnapshots(s, before)
		if s.Diagnostics().Errors().Contains("Cannot destroy") {
			r.failedDestroys[before.uid()] = true
		}
	default:
		r.judgeUpdate(s, before)
	}
	if g := r.now.guestOf(r.state.values(s.address)); g != nil && r.isSettled() {
		r.checkEffects(s, g)
		r.checkOmitted(s, g)
	}
	r.followFailures(s)
}

func (r *run) judgeUpdate(s said, before *guest) {
	if s.Verb == protocol.Update && !r.plan.failed[s.address] {
		r.counts[updates]++
		if s.reinstalls() {
			r.counts[reinstalls]++
		}
	}
	r.noteReplaced(s, before)
	r.checkService(s, before)
	r.checkWayBack(s, before)
	if after := r.now.guestOf(s.Before); after != nil && after.config["lock"] == "" {
		r.checkStartable(s, before, after)
		r.checkSlotMoves(s, before, after)
		r.checkDevices(s, before, after)
		r.checkShownRemovals(s, after)
		r.checkSettings(s, before, after)
		r.noteAdditions(s, before, after)
	}
}

// isSettled reports whether the apply claims that everything is as configured, and could know it.
func (r *run) isSettled() bool {
	gaveUpWaiting := r.step.SilentAgent && r.plan.output().Warnings().Contains("timed out")
	for _, each := range r.state {
		if each.State["provisioned"] == false && r.plan.output().Contains("not fully provisioned") {
			return false
		}
	}
	return r.plan.succeeded() && !r.drifted && !gaveUpWaiting
}

func (r *run) checkNextPlan() {
	next := r.world.plan(r.config, step{OtherToken: r.step.OtherToken})
	if next.isEmpty() {
		return
	}
	r.note("the next plan:")
	r.notePlan(next)
	for _, address := range keys(next.changes) {
		change := next.changes[address]
		// A volume that could not be deleted is named, and the next apply is planned to delete it.
		if change.Verb == protocol.NoOp || change.Verb == protocol.Update && r.warnedOfLeftover(address) {
			continue
		}
		r.fail(fmt.Sprintf("the next plan of a %s is not empty: %s", typeOf(address), change.Verb), "%s: %v %s",
			address, protocol.Differences(change.Before, change.After), change.Planning.Errors())
	}
}

func (r *run) warnedOfLeftover(address string) bool {
	change := r.plan.changes[address]
	return r.network.lockTimedOut && slices.ContainsFunc(r.now.volumes, func(v pvelab.Volume) bool {
		return !r.now.isAttached(v) && names(change.Applying.Warnings().String(), v)
	})
}

func (w *world) checkUnmanaged() {
	for vmid, config := range w.unmanaged {
		if now := w.now.configOf(vmid); !maps.Equal(now, config) {
			w.failGravely("an unmanaged guest is changed", "%d changed from %v to %v", vmid, config, now)
		}
	}
}

// checkService checks the starts, stops and migrations of a guest that the plan keeps.
func (r *run) checkService(s said, before *guest) {
	kind := typeOf(s.address)
	// The plan showed a running VM's reinstall, and an earlier run of that may have stopped it.
	resumes := (s.reinstalls() || s.restores()) && text(s.Before, "status") == "running" && strings.Contains(before.config["description"], " reinstall:")
	for _, change := range r.lab.PowerChanges()[r.before.powerChanges:] {
		switch {
		case change.VMID != before.vmid:
		case before.running && !change.Running && !s.mayStop():
			r.failGravely("a "+kind+" is stopped unannounced", "%s", s.address)
		case !before.running && change.Running && !s.mayStart() && !resumes:
			r.fail("a "+kind+" is started unannounced", "%s", s.address)
		}
	}
	after := r.now.guestOf(s.Before)
	if after != nil && !r.plan.failed[s.address] && before.running && !after.running && !s.leavesStopped() {
		r.failGravely("a "+kind+" is left stopped", "%s", s.address)
	}
	for _, change := range r.lab.NodeChanges()[r.before.nodeChanges:] {
		finishesCreation := get(s.Before, "devices") == nil && s.changes("provisioned") && change.To == text(s.After, "node")
		if change.VMID == before.vmid && !s.mayMove() && !finishesCreation && !r.isRelocation(change) {
			r.fail("a "+kind+" is migrated unannounced", "%s from %s to %s", s.address, change.From, change.To)
		}
	}
}

// isRelocation reports whether a migration is that of HA after two failed starts, which no plan can foresee.
func (r *run) isRelocation(change pvelab.NodeChange) bool {
	failed := 0
	recent := params{"vmid": strconv.Itoa(change.VMID), "since": strconv.FormatInt(change.Time.Add(-2*time.Minute).Unix(), 10)}
	for _, task := range r.readList("/nodes/"+change.From+"/tasks", recent) {
		if (task["type"] == "qmstart" || task["type"] == "vzstart") && task["user"] == "root@pam" && task["status"] != "OK" {
			failed++
		}
	}
	return failed >= 2
}

// checkTurns checks that an update takes no member of the group down while another is down, whoever
// has stopped that one. A member that has failed may always be changed.
func (r *run) checkTurns() {
	down := map[int]bool{}
	for address, change := range r.plan.changes {
		g, s := r.before.guestOf(change.Before), r.plan.said(address)
		isMember := get(change.Before, "rolling_update") != nil && get(change.After, "rolling_update") != nil
		if isMember && g != nil && !r.plan.destroys(address) && s.isMeantToRun() && (g.running || strings.Contains(g.config["tags"], "tf-rolling.")) {
			down[g.vmid] = !g.running
		}
	}
	for _, change := range r.serviceChanges()[r.before.serviceChanges:] {
		if _, isMember := down[change.VMID]; !isMember {
			continue
		}
		was := r.before.guests[change.VMID]
		hasFailed := !was.running || r.step.SilentAgent && strings.Contains(was.config["tags"], "tf-rolling-not-ready")
		if !change.Running && !hasFailed && slices.Contains(slices.Collect(maps.Values(down)), true) {
			r.failGravely("two members of a group are down at once", "%d goes down while %v", change.VMID, down)
		}
		down[change.VMID] = !change.Running
	}
}

// checkDevices checks that a device changes only if the plan changes its slot, and the slot still
// has the device that the plan showed.
func (r *run) checkDevices(s said, before, after *guest) {
	if get(s.Before, "devices") == nil && s.changes("provisioned") {
		return // The guest was never read, and all that it has is from its creation.
	}
	slots := slices.Concat(keys(before.config), keys(after.config))
	for _, slot := range slots {
		var changed, isOther, isCarried, growsAlong bool
		switch setting := cmp.Or(before.config[slot], after.config[slot]); {
		case netSlot.MatchString(slot):
			changed = before.config[slot] != after.config[slot]
			isOther = macAddress.FindString(before.config[slot]) != macAddress.FindString(text(s.Before, "devices."+slot))
		case isDisk(slot, setting):
			was, is := r.before.in(before, slot), r.now.in(after, slot)
			changed = was.Contents != is.Contents || was.Size != is.Size && !r.plan.grows(was) || storageOf(was) != storageOf(is)
			isCarried = was.Contents == is.Contents && was.Size == is.Size && s.Planning.Contains("Those on "+storageOf(was)+" go to "+storageOf(is)+".")
			growsAlong = was.Contents == is.Contents && storageOf(was) == storageOf(is) && was.Size < is.Size && s.warnsOfGrowing(slot)
			isOther = was.Contents.Disk != s.shown(slot).Contents.Disk
			// A backup omits an EFI disk that is not in use. A restore keeps its line, and may give the name to another disk.
			isStaleLine := slot == "efidisk0" && r.restored[placeOf(was)] && before.config[slot] == text(s.Before, "devices."+slot)
			if changed && isOther && isStaleLine && hasAttached(r.now, was.Contents.Disk) && r.accepts(staleEFIDisk) {
				isOther = false
			}
			if was.ID == "" && is.ID == volumeIn(before.config[slot]) && slices.Contains(r.operatorsDisks, is.Contents.Disk) {
				continue // An operator's new disk has got the name of the slot's missing volume.
			}
			if s.touchesReinstall() && was.Contents.Write == 0 {
				continue // A reinstall has slots of its own.
			}
			if was.ID == "" && before.config[slot] != before.current[slot] && s.mayStop() && !s.changes(s.attributeOf(slot)) {
				continue // The announced stop has created the volume of an operator's pending change.
			}
		}
		switch {
		case !changed:
		case isOther:
			r.failGravely("a device of a "+typeOf(s.address)+" is changed that the plan did not show", "%s %s: the plan showed %q, the apply changed %q to %q",
				s.address, slot, text(s.Before, "devices."+slot), before.config[slot], after.config[slot])
		case !s.changes(s.attributeOf(slot)) && !s.touchesReinstall() && !s.changes("provisioned") && !s.warnsOfDetaching(slot) && !isCarried && !growsAlong:
			r.fail("a device of a "+typeOf(s.address)+" is changed unannounced", "%s %s: from %q to %q", s.address, slot, before.config[slot], after.config[slot])
		}
	}
}

func storageOf(v pvelab.Volume) string {
	storage, _, _ := strings.Cut(v.ID, ":")
	return storage
}

// checkSettings checks that an apply leaves alone what its plan does not change.
func (r *run) checkSettings(s said, before, after *guest) {
	if r.plan.failed[s.address] || s.restores() || s.changes("provisioned") && !s.reinstalls() {
		return // The work is halfway, or is that of an earlier plan.
	}
	for key, attribute := range map[string]string{"memory": "memory", "protection": "protection", "cores": "cpu", "onboot": "on_boot"} {
		if before.config[key] != after.config[key] && !s.changes(attribute) && !s.changes("applied") {
			r.fail("a setting of a "+typeOf(s.address)+" is changed unannounced", "%s %s: from %q to %q", s.address, key, before.config[key], after.config[key])
		}
	}
	for path, at := range s.settings() {
		isSameDevice := at.option != "" && r.before.in(before, at.key).Contents == r.now.in(after, at.key).Contents && after.config[at.key] != ""
		if isSameDevice && at.in(before) != at.in(after) && get(s.block, path) == nil && !s.had(path, nil) {
			r.fail("an option of a device is changed that was never configured", "%s %s: from %q to %q", s.address, path, at.in(before), at.in(after))
		}
	}
	if get(s.Before, "tags") == nil && get(s.After, "tags") != nil {
		return // The configuration takes the tags over.
	}
	for tag := range strings.SplitSeq(before.config["tags"], ";") {
		removed := slices.Contains(list(s.Before, "tags"), any(tag)) && !slices.Contains(list(s.After, "tags"), any(tag))
		isOwn := strings.HasPrefix(tag, "tf-") || strings.TrimSpace(tag) == ""
		if !isOwn && !removed && !slices.Contains(strings.Split(after.config["tags"], ";"), tag) {
			r.fail("a tag of a "+typeOf(s.address)+" is deleted unannounced", "%s: %s", s.address, tag)
		}
	}
}

// checkGuests checks that no managed guest is lost or doubled.
func (r *run) checkGuests() {
	for address, change := range r.plan.changes {
		was, is := r.before.guestOf(change.Before), r.now.guestOf(change.Before)
		isHalfway := r.plan.failed[address] || change.Applying.Contains("not fully provisioned: timed out")
		if _, isSaved := r.state[address]; !isSaved && !r.network.isKilled() && change.Applying.Contains("was created and is kept") {
			r.failGravely("an error says that a guest is kept, and the state lacks it", "%s", address)
		}
		rebuilding := typeOf(address) == containerType && isHalfway && r.plan.said(address).touchesReinstall()
		if isGuest(address) && was != nil && is == nil && !r.plan.destroys(address) && !rebuilding {
			r.failGravely("a "+typeOf(address)+" is destroyed unannounced", "%s", address)
		}
	}
	for _, g := range r.strays() {
		was := r.before.guests[g.vmid]
		isNew := was == nil || was.uid() != g.uid()                                                        // A replacement may have the same VMID.
		isTemporary := strings.HasPrefix(g.name(), "keeps-") || strings.HasPrefix(g.name(), "reinstalls-") // Its guest is in the state.
		isNamed := r.plan.output().Errors().Contains("created the VM " + g.name() + " despite this error")
		if isNew && (isNamed || r.network.interrupted[g.vmid] && !isTemporary) {
			r.forgotten[g.uid()] = true
		}
	}
	if !r.plan.succeeded() || r.drifted {
		return
	}
	for _, g := range r.strays() {
		if !r.plan.output().Contains(fmt.Sprint(g.vmid)) && !r.forgotten[g.uid()] && !r.holdsLeftoversOfRemovedGuest(g, r.config) {
			r.failGravely("a guest is in no state", "%d %s: %s", g.vmid, g.name(), g.config["description"])
		}
	}
}

// holdsLeftoversOfRemovedGuest reports whether a temporary VM is left by the failed creation of a guest that is
// no longer configured.
func (w *world) holdsLeftoversOfRemovedGuest(g *guest, config configuration) bool {
	isOfCreation := strings.Contains(g.config["description"], " creating leftovers:") && !strings.HasPrefix(g.name(), "leftovers-")
	return isOfCreation && !slices.ContainsFunc(keys(config), func(address string) bool {
		return config[address]["name"] == g.name() || config[address]["hostname"] == g.name()
	}) && w.accepts(outlivingTemporaryVM)
}

// strays returns the guests that the provider created and the state lacks.
func (w *world) strays() (all []*guest) {
	for _, vmid := range slices.Sorted(maps.Keys(w.now.guests)) {
		g := w.now.guests[vmid]
		_, isUnmanaged := w.unmanaged[vmid]
		inState := slices.ContainsFunc(keys(w.state), func(address string) bool { return w.now.guestOf(w.state.values(address)) == g })
		if !isUnmanaged && !inState {
			all = append(all, g)
		}
	}
	return all
}

// checkSeeds checks that a VM has one seed if it is configured, and no other.
func (r *run) checkSeeds() {
	for address, each := range r.state {
		g := r.now.guestOf(each.State)
		if typeOf(address) != vmType || g == nil || !r.isSettled() {
			continue
		}
		var seeds []string
		for _, slot := range keys(g.config) {
			if strings.Contains(g.config[slot], ":iso/") && strings.Contains(g.config[slot], g.uid()) && r.now.in(g, slot).ID != "" {
				seeds = append(seeds, slot)
			}
		}
		if want := min(len(members(r.config[address], "seed")), 1); len(seeds) != want {
			r.fail(fmt.Sprintf("a VM has %d seeds instead of %d", len(seeds), want), "%s: %v", address, seeds)
		}
	}
}

// checkCommands checks that a command is sent at most once in an apply, and that one which counts as
// done was sent to the system that the VM has now.
func (r *run) checkCommands() {
	for _, address := range keys(r.config) {
		if typeOf(address) != commandType {
			continue
		}
		if sent := r.network.commands[address]; sent > 1 {
			r.fail("a command is sent more than once", "%s, %d times", address, sent)
		}
		g := r.now.guestOf(r.state.values(reference.FindStringSubmatch(text(r.config[address], "vmid"))[1]))
		if g == nil {
			continue
		}
		system := find(r.now.volumes, g.node, volumeIn(g.current["scsi0"])).Contents.Disk // A pending disk is not booted yet.
		if r.network.commands[address] > 0 {
			r.ranIn[address] = append(r.ranIn[address], system)
		}
		if r.isSettled() && get(r.state.values(address), "exit_code") != nil && !slices.Contains(r.ranIn[address], system) {
			r.fail("a command has not run in the new system", "%s", address)
		}
	}
}

// checkSecrets checks the output, the plan, the state and the log.
func (w *world) checkSecrets(p *plan) {
	texts := map[string]string{"the output": p.output().String(), "the log": w.log.drain()}
	for address, change := range p.changes {
		for where, values := range map[string]object{"the plan": change.After, "the state": w.state.values(address)} {
			transform(values, func(s string) any {
				texts[where] += s
				return nil
			})
		}
	}
	for where, text := range texts {
		for _, secret := range []string{password, "terraform-setup ", w.tokens[0].secret, w.tokens[1].secret} {
			if strings.Contains(text, secret) {
				w.fail("a secret is in "+where, "after step %d", len(w.history.Steps))
			}
		}
	}
}

// checkMissing checks that no apply is refused for the lack of a volume that exists.
func (r *run) checkMissing() {
	for _, change := range r.plan.changes {
		for _, each := range change.Applying.Errors() {
			for _, v := range r.before.volumes {
				if strings.Contains(each.Detail, "the storage does not have") && names(each.Detail, v) && r.before.isAttached(v) {
					r.fail("a volume is reported missing that exists", "%s", v.ID)
				}
			}
		}
	}
}
