package history

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// The rules of this file judge what a failed update leaves. They do not look into the state. They note what
// the update has changed in the lab, and compare that with what later applies do.

const (
	failedUpdates = "updates of a guest that failed after a change"
	reverts       = "reverts of a failed update that were judged"
	undoneUpdates = "updates that were rolled back"
	// failsEitherWay is in the error of an undo whose start has failed too.
	failsEitherWay = "does not start with its earlier settings either"
)

// facts is all that a guest has, by name: settings, devices and their options such as scsi1.discard, single
// tags, power, HA and replication. What is missing or off is "", but an option that defaults to on is "" or "off".
type facts map[string]string

var (
	// bookkeeping matches the keys that PVE changes by itself, and the options that name a volume.
	bookkeeping = regexp.MustCompile(`^(digest|lock|meta|parent|vmgenid|boot|unused\d+)$|\.(size|format)$`)
	passwordIn  = regexp.MustCompile(`(?m)^password: (.*)`)
	markerLine  = regexp.MustCompile(`(?m)^.*terraform-proxmox-.*$`)
)

// factsOf reads a guest's facts. services are the cluster's HA resources and replication jobs.
func (w *world) factsOf(g *guest, services []map[string]string) facts {
	all, vmid := facts{"power": strconv.FormatBool(g.running)}, strconv.Itoa(g.vmid)
	for key, value := range g.config {
		switch {
		case key == "tags":
			for tag := range strings.SplitSeq(value, ";") {
				all["tag "+tag] = strings.TrimSpace(tag)
			}
		case key == "description":
			all[key] = strings.TrimSpace(markerLine.ReplaceAllString(value, ""))
		case key == "cipassword":
			userData, _ := w.lab.Do(http.MethodGet, g.path()+"/cloudinit/dump", params{"type": "user"})
			all[key] = passwordIn.FindString(fmt.Sprint(userData))
		case isDisk(key, value), netSlot.MatchString(key):
			all[key] = "attached"
			for option := range strings.SplitSeq(value, ",") {
				name, setting, _ := strings.Cut(option, "=")
				if defaultsToOn := name == "replicate" || name == "backup" && g.kind == "qemu"; defaultsToOn {
					setting = map[string]string{"0": "off"}[setting]
				}
				all[key+"."+name] = setting
			}
		case diskSlot.MatchString(key):
			all[key] = "drive"
		default:
			all[key] = value
		}
	}
	for _, each := range services {
		if strings.HasSuffix(each["sid"], ":"+vmid) {
			all["ha"] = "managed"
		}
		if each["guest"] == vmid && each["remove_job"] == "" {
			all["replication"] = "replicated"
		}
	}
	maps.DeleteFunc(all, func(name, value string) bool { return bookkeeping.MatchString(name) || value == "" || value == "0" })
	return all
}

// changedTo returns the names of the facts that differ from others.
func (f facts) changedTo(other facts) []string {
	names := slices.Compact(slices.Sorted(slices.Values(slices.Concat(keys(f), keys(other)))))
	return slices.DeleteFunc(names, func(name string) bool { return f[name] == other[name] })
}

// origin is a guest as the last successful apply has left it, and what has happened to it since.
type origin struct {
	block object
	facts facts
	// written has the values that failed updates have given to each fact.
	written map[string][]string
	// excused has the values that operators have given to each fact, and those that a warning says will stay.
	excused map[string][]string
	// swapped has the slots whose device an operator has changed or an update has removed, so that it may have any option.
	swapped map[string]bool
	// isDriveDisplaced is set if a failed update has put the seed into the slot of the cloud-init drive.
	isDriveDisplaced bool
}

// noteOperator notes what operators have changed between two moments.
func (w *world) noteOperator(from, to *truth) {
	for vmid, after := range to.guests {
		before, o := from.guests[vmid], w.origins[after.uid()]
		if before == nil || o == nil {
			continue
		}
		for _, name := range before.facts.changedTo(after.facts) {
			slot, _, _ := strings.Cut(name, ".")
			o.excused[name], o.swapped[slot] = append(o.excused[name], after.facts[name]), true
		}
	}
}

// judgeFailure judges an update that has ended with an error, and notes what it has changed.
func (r *run) judgeFailure(s said, before, after *guest) {
	changed := before.facts.changedTo(after.facts)
	if len(changed) > 0 {
		r.counts[failedUpdates]++
	}
	mayStayDown := s.Applying.Warnings().Contains("left stopped") || s.Applying.Contains(failsEitherWay) || !s.isMeantToRun() && !s.changes("power")
	if before.running && !after.running && !s.leavesStopped() && !mayStayDown {
		r.failGravely("a failed update leaves a "+typeOf(s.address)+" stopped, and does not say so", "%s", s.address)
	}
	if before.running && !after.running && s.isMeantToRun() {
		r.checkMayStayDown(s)
	}
	if s.Applying.Contains("was rolled back") && !s.touchesReinstall() {
		r.counts[undoneUpdates]++
	}
	o := r.origins[after.uid()]
	if o == nil {
		return
	}
	for _, slot := range dataSlots(s.address) {
		if before.kind == "lxc" && s.touchesReinstall() && get(o.block, s.attributeOf(slot)) == nil { // The revert rebuilds it as configured.
			o.excused[slot], o.swapped[slot] = append(o.excused[slot], ""), true
		}
	}
	o.isDriveDisplaced = o.isDriveDisplaced || slices.ContainsFunc(keys(before.config), func(slot string) bool {
		return strings.Contains(before.config[slot], "cloudinit") && strings.Contains(after.config[slot], ":iso/"+after.uid())
	})
	for _, name := range changed {
		o.written[name] = append(o.written[name], after.facts[name])
		o.swapped[name] = o.swapped[name] || after.facts[name] == ""
		switch {
		case name == "power" && o.leavesPowerOpen() && s.asksForPower(after.running),
			s.losesPendingOption(name, before, after) && r.accepts(lostPendingOption),
			addsCloudInitDrive(name, before, after) && r.accepts(addedDrive):
			o.excused[name] = append(o.excused[name], after.facts[name])
		}
	}
}

// checkMayStayDown checks that a failed update leaves a guest down only if it does not start with its earlier settings
// either, or if the provider could not reach it. A reinstall has a rollback of its own.
func (r *run) checkMayStayDown(s said) {
	wasOutOfReach := slices.ContainsFunc(r.network.troubles, func(t trouble) bool { return t.Is == outage || t.Is == lateOutage || t.Is == taskHangs })
	if !wasOutOfReach && !s.touchesReinstall() && !s.Applying.Contains(failsEitherWay) {
		r.fail("a failed update leaves a "+typeOf(s.address)+" down that starts with its earlier settings", "%s", s.address)
	}
}

// followFailures keeps the [origin] and the claims of a guest up to date, and judges a revert.
func (r *run) followFailures(s said) {
	before, after := r.before.guestOf(s.Before), r.now.guestOf(r.state.values(s.address))
	if after == nil {
		return
	}
	uid, isKept := after.uid(), before != nil && before.uid() == after.uid()
	hasFailed := isKept && s.Verb == protocol.Update && r.plan.failed[s.address] && !r.network.isKilled() && s.Before["provisioned"] == true
	switch o := r.origins[uid]; {
	case hasFailed:
		r.judgeFailure(s, before, after)
		r.noteClaims(s, before, after)
		return
	case o != nil && len(o.written) > 0 && !r.plan.failed[s.address] && r.isSettled() && isSameButForSizes(o.block, s.block):
		r.checkRevert(s, o, after)
	}
	delete(r.origins, uid)
	delete(r.claimsOf, uid)
	if r.isSettled() {
		r.origins[uid] = &origin{s.block, after.facts, map[string][]string{}, map[string][]string{}, map[string]bool{}, false}
	}
}

func isSameButForSizes(a, b object) bool {
	for _, slot := range []string{"scsi0", "scsi1", "scsi2", "rootfs", "mp0", "mp1"} {
		path := said{}.attributeOf(slot) + ".size_gib"
		a, b = with(a, path, nil), with(b, path, nil)
	}
	return same(a, b)
}

// checkRevert checks that the earlier configuration takes back what failed updates have changed, and nothing else.
// A setting that was not configured returns to its source's value, which [run.checkOmitted] judges.
func (r *run) checkRevert(s said, o *origin, g *guest) {
	r.counts[reverts]++
	for _, name := range slices.Concat(o.facts.changedTo(g.facts), keys(o.excused)) {
		slot, option, _ := strings.Cut(name, ".")
		was, is := o.facts[name], g.facts[name]
		isDevice := was == "attached" || slices.Contains(o.excused[name], "attached")
		// The earlier configuration may turn off what an operator has added, and a password that is written again gets another salt.
		isConfiguredOff := name == "protection" && s.block[name] != nil || strings.HasPrefix(name, "tag ") && s.block["tags"] != nil
		isRestored := is == was && (was != "" || len(o.written[name]) > 0 || isConfiguredOff || o.resetsTag(s, name))
		isRestored = isRestored || name == "cipassword" && was != "" && is != "" && !slices.Contains(o.written[name], is)
		// A password that is no longer configured stays only until the next change of cloud_init.
		isRestored = isRestored || name == "cipassword" && is == "" && get(s.block, "cloud_init.password_wo") == nil && r.hadPassword(s.address)
		isRestored = isRestored || name == "power" && s.block[name] == map[bool]string{true: "running", false: "stopped"}[g.running]
		// The group remembers which source was rolled back, until that member gets another.
		isRestored = isRestored || strings.HasPrefix(name, "tag tf-rolling-rolled-back.")
		// The seed's drive stays, so the cloud-init drive returns in a free slot.
		isRestored = isRestored || o.isDriveDisplaced && was == "" && s.block["cloud_init"] != nil && g.isOnlyCloudInitDrive(name) && r.accepts(addedDrive)
		switch {
		case isRestored, slices.Contains(o.excused[name], is), option != "" && o.swapped[slot], o.owesTurn(s, name, g):
		case slices.Contains(o.written[name], is):
			r.fail("a revert leaves what the failed update of a "+typeOf(s.address)+" has changed", "%s %s: it was %q, and is %q", s.address, name, was, is)
		case len(o.written[name]) == 0, isDevice:
			r.fail("a revert changes what the failed update of a "+typeOf(s.address)+" has not", "%s %s: it was %q, then %q, and is %q", s.address, name, was, o.excused[name], is)
		}
	}
}

// leavesPowerOpen reports whether the configuration names no power state. A return to it then keeps the state that an
// update has asked for, whether that has failed or not.
func (o *origin) leavesPowerOpen() bool {
	return o.block["power"] == nil && get(o.block, "ha.state") == nil
}

// asksForPower reports whether the configuration names a power state, by itself or as HA's state.
func (s said) asksForPower(running bool) bool {
	if running {
		return s.block["power"] == "running" || get(s.block, "ha.state") == "started"
	}
	return s.block["power"] == "stopped" || get(s.block, "ha.state") == "stopped"
}

// owesTurn reports whether a fact is the tag of a failed turn, on a member that an operator has stopped since. The
// provider does not undo that stop, so the member's checks and its after_command stay owed until it runs again.
func (o *origin) owesTurn(s said, fact string, g *guest) bool {
	isOfTurn := fact == "tag tf-rolling-not-ready" || fact == "tag tf-rolling-in-turn"
	wasStopped := !g.running && slices.Contains(o.excused["power"], "false")
	return isOfTurn && wasStopped && s.block["rolling_update"] != nil && s.isMeantToRun()
}

// resetsTag reports whether the plan shows a tag in a list that a failed update has written. The list is one
// setting, so it returns to its source's value as a whole, without what an operator has added since.
func (o *origin) resetsTag(s said, name string) bool {
	tag, isTag := strings.CutPrefix(name, "tag ")
	isWritten := slices.ContainsFunc(keys(o.written), func(fact string) bool {
		return strings.HasPrefix(fact, "tag ") && !strings.HasPrefix(fact, "tag tf-")
	})
	return isTag && isWritten && slices.Contains(list(s.Before, "tags"), any(tag)) && s.After["tags"] == nil
}

// hadPassword reports whether a step of the history has configured a password for a guest.
func (w *world) hadPassword(address string) bool {
	return slices.ContainsFunc(w.history.Steps, func(s step) bool {
		return slices.ContainsFunc(s.Edits, func(e edit) bool {
			return e.Of == address && (e.Path == "cloud_init.password_wo" && e.Value != "" || strings.Contains(e.Value, `"password_wo"`))
		})
	})
}

// noteClaims notes which slots a failed update has made the configuration's own. That is not every slot that it
// lists, but one that it has filled. A slot that it has emptied is free for an operator's disk.
func (r *run) noteClaims(s said, before, after *guest) {
	claims := map[string]bool{}
	maps.Copy(claims, s.claims)
	isOpen := strings.Contains(string(r.plan.summaries()), "timed out") // The provider has not seen how its task ends.
	for _, slot := range append(dataSlots(s.address), "efidisk0", "tpmstate0") {
		switch was, is := before.config[slot] != "", after.config[slot] != ""; {
		case s.touchesReinstall(), isOpen && (is || !was):
			delete(claims, slot)
		case was != is:
			claims[slot] = is
		case !s.knows(slot):
			claims[slot] = false
		}
	}
	r.claimsOf[after.uid()] = claims
}
