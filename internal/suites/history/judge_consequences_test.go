package history

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// consequence is something that a plan announces, with the summaries by which a reader recognizes it.
type consequence struct {
	name      string
	will, may *regexp.Regexp
}

func saying(name, will, may string) consequence {
	return consequence{name, regexp.MustCompile(will), regexp.MustCompile(may)}
}

// named is how a summary has to name a guest, so that the CLI does not fold it away.
const named = `(?i:VM|container) \d+ "[^"]+"`

var (
	restart        = saying("a restart", named+` is restarted by this apply`, named+` may be restarted`)
	shutdown       = saying("a shutdown", named+` is shut down by this apply`, named+` may be shut down`)
	liveMigration  = saying("a live migration", `is migrated live by this apply`, `may be migrated live`)
	coldMigration  = saying("a migration with downtime", named+` is migrated with downtime by this apply`, named+` may be migrated with downtime`)
	disconnection  = saying("a disconnection", named+` is disconnected`, named+` may be disconnected`)
	unplugging     = saying("an unplugged disk", named+` has a disk unplugged`, named+` may have a disk unplugged`)
	pendingChange  = saying("a pending change", `Changes are pending`, `Changes may be pending`)
	reinstallation = saying("a reinstall", named+` is reinstalled by this apply`, named+` may be reinstalled`)
	deletion       = saying("a deletion", `deletes volumes with their data: `+named, `may delete volumes with their data: `+named)
	userDataRun    = saying("a run of the user data", `runs the user data again`, `may run the user data again`)

	untilRestart = regexp.MustCompile(`until (it|the container) is (restarted|rebooted)`)

	allConsequences = []consequence{restart, shutdown, liveMigration, coldMigration, disconnection, unplugging, pendingChange, reinstallation, deletion, userDataRun}
	// sideEffects are those that no configuration asks for, so nothing is missing if they do not happen.
	sideEffects = []consequence{restart, disconnection, pendingChange}
)

// announces reports whether the plan says that one of some consequences will or may happen.
func (s said) announces(some ...consequence) bool {
	return slices.ContainsFunc(some, func(c consequence) bool { return s.warns(c.will) || s.warns(c.may) })
}

func (c consequence) counter(verb string) string {
	return fmt.Sprintf("consequences with %q: %s", verb, c.name)
}

// effect is what the lab shows of a consequence.
type effect struct {
	// happened is what "will" claims. isNews is set if it has happened in a way that the plan had to announce.
	happened, isNews bool
}

// checkConsequences judges the printed warnings of an undisturbed update in both directions.
func (r *run) checkConsequences(s said, before, after *guest) {
	if s.Verb != protocol.Update {
		return
	}
	effects := r.effectsOn(s, before, after)
	for _, c := range allConsequences {
		switch e := effects[c.name]; {
		case s.warns(c.will):
			if r.counts[c.counter("will")]++; !e.happened {
				fail := r.fail
				if slices.Contains(sideEffects, c) {
					fail = r.failHarmlessly
				}
				fail(c.name+" of a "+typeOf(s.address)+" is announced, and does not happen", "%s", s.address)
			}
		case s.warns(c.may):
			r.counts[c.counter("may")]++
		case e.isNews && !slices.Contains([]consequence{liveMigration, pendingChange, userDataRun}, c):
			r.failGravely(c.name+" of a "+typeOf(s.address)+" happens unannounced", "%s", s.address)
		case e.isNews:
			r.fail(c.name+" of a "+typeOf(s.address)+" happens unannounced", "%s", s.address)
		case (c == liveMigration || c == shutdown) && e.happened: // The diff of node or power announces it.
			r.counts[c.counter("will")]++
		}
	}
}

// effectsOn returns what the apply has done to a guest, by the name of each consequence.
func (r *run) effectsOn(s said, before, after *guest) map[string]effect {
	wentDown := r.firstStop(before.vmid)
	var moved time.Time
	for _, change := range r.lab.NodeChanges()[r.before.nodeChanges:] {
		if change.VMID == before.vmid && moved.IsZero() {
			moved = change.Time
		}
	}
	system := map[string]string{"qemu": "scsi0", "lxc": "rootfs"}[before.kind]
	isSwapped := func(slot string) bool {
		return before.config[slot] != "" && r.before.in(before, slot).Contents.Disk != r.now.in(after, slot).Contents.Disk
	}
	// The undo of a reinstall keeps the system disk if an operator has deleted the old one.
	isReinstalled := isSwapped(system) || s.isMidReinstall && s.warns(reinstallation.will) && slices.ContainsFunc(before.disks(), isSwapped)
	// A restored disk has the identity of the one that it replaces.
	isReinstalled = isReinstalled || s.isMidReinstall && s.Planning.Contains("before its unfinished restore")
	cameBack := before.running && after.running && !wentDown.IsZero()
	isLive := before.running && !moved.IsZero() && before.kind == "qemu" && (wentDown.IsZero() || wentDown.After(moved))
	isCold := cameBack && !moved.IsZero() && !isLive
	disconnects := slices.DeleteFunc(r.lab.Disconnects()[r.before.disconnects:], func(d pvelab.Disconnect) bool { return d.VMID != before.vmid })
	isDisconnected := len(disconnects) > 0
	// The diff announces the edit of a container's interface that works again at once.
	isHiddenByDiff := slices.ContainsFunc(disconnects, func(d pvelab.Disconnect) bool {
		isBack := after.config[d.Slot] != "" && !strings.Contains(after.config[d.Slot], "link_down=1") && !slices.Contains(r.lab.AwaitingStart(d.VMID), d.Slot)
		return before.kind != "lxc" || !isBack || !s.changes("network."+d.Slot)
	})
	isFinished := s.Before["provisioned"] == true
	getsLostSeedBack := before.instance == "" && get(s.Before, "seed") != nil && !s.changes("seed.user_data")
	hasOtherInstance := after.instance != "" && after.instance != before.instance && !getsLostSeedBack
	isNewToGuest := hasOtherInstance && after.instance != before.booted // A change may be taken back before a boot.
	keepsRunning := before.running && after.running && wentDown.IsZero()
	hasNewPending := slices.ContainsFunc(after.pendingKeys(), func(key string) bool {
		recordsSize := after.kind == "lxc" && sizeOption.ReplaceAllString(after.config[key], "") == sizeOption.ReplaceAllString(after.current[key], "")
		// A migration also renames a volume in a change that was pending before.
		isOnlyRenamed := !moved.IsZero() && isDisk(key, before.config[key]) && slices.Contains(before.pendingKeys(), key) && !isSwapped(key) &&
			after.config[key] == strings.Replace(before.config[key], volumeIn(before.config[key]), volumeIn(after.config[key]), 1)
		return after.config[key] != before.config[key] && !isOnlyRenamed && !recordsSize // The volume has that size already.
	})
	// Proxmox VE does not list these as pending: some changes of a container are only stored, and cloud-init reads its drive at boot.
	awaiting := r.lab.AwaitingStart(after.vmid)
	if s.block["boot_order"] != nil && after.config["boot"] != after.current["boot"] {
		awaiting = append(awaiting, "boot")
	}
	hasNewPending = hasNewPending || slices.ContainsFunc(awaiting, func(key string) bool { return after.config[key] != before.config[key] })
	hasUnlisted := len(awaiting) > 0 || after.instance != before.instance

	// The warning about a disconnection that lasts until a restart also announces the pending address.
	isPartOfCutOff := s.warns(disconnection.will) && untilRestart.MatchString(s.Planning.Warnings().String()) &&
		!slices.ContainsFunc(after.pendingKeys(), func(key string) bool { return !strings.HasPrefix(key, "net") })

	isShutDown := before.running && !after.running
	deleted, left := r.deletionOf(s, before), r.disksThatLeft(before, after)
	exactly := func(happened bool) effect { return effect{happened, happened} }
	return map[string]effect{
		restart.name:       {cameBack, cameBack && !isReinstalled && !isCold && !s.restores()},
		shutdown.name:      {isShutDown, isShutDown && !s.changes("power")},
		liveMigration.name: {isLive, isLive && s.block["node"] == nil},
		coldMigration.name: exactly(isCold),
		disconnection.name: {isDisconnected, isHiddenByDiff && keepsRunning},
		unplugging.name:    {len(left) > 0, keepsRunning && slices.ContainsFunc(left, r.keepsAllCopiesOf)}, // A deletion has its own warning.
		pendingChange.name: {
			after.running && (len(after.pendingKeys()) > 0 || hasUnlisted || len(r.lab.LostNICs(after.vmid)) > 0),
			keepsRunning && isFinished && (hasNewPending || isNewToGuest) && !isPartOfCutOff,
		},
		reinstallation.name: {isReinstalled && deleted.happened, isReinstalled && !s.restores()},
		deletion.name:       deleted,
		userDataRun.name:    {hasOtherInstance, isNewToGuest && isFinished && !isReinstalled && !s.isMidReinstall && !s.restores()},
	}
}

// disksThatLeft returns the disks that were in effect in a slot of a running guest, and no longer are.
func (r *run) disksThatLeft(before, after *guest) (disks []int) {
	for slot, setting := range before.current {
		disk := find(r.before.volumes, before.node, volumeIn(setting)).Contents.Disk
		hasOtherName := volumeIn(after.current[slot]) != volumeIn(setting)
		isMoved := after.current[slot] != "" && find(r.now.volumes, after.node, volumeIn(after.current[slot])).Contents.Disk == disk
		if before.running && isDisk(slot, setting) && hasOtherName && !isMoved {
			disks = append(disks, disk)
		}
	}
	return disks
}

// keepsAllCopiesOf reports whether the apply has deleted no volume of a disk. A restore may have made a second one.
func (r *run) keepsAllCopiesOf(disk int) bool {
	copiesIn := func(t *truth) int {
		return len(slices.DeleteFunc(slices.Clone(t.volumes), func(v pvelab.Volume) bool { return v.Contents.Disk != disk }))
	}
	return copiesIn(r.now) >= copiesIn(r.before)
}

// firstStop returns when the apply has first stopped a guest, or the zero time.
func (r *run) firstStop(vmid int) time.Time {
	for _, change := range r.lab.PowerChanges()[r.before.powerChanges:] {
		if change.VMID == vmid && !change.Running {
			return change.Time
		}
	}
	return time.Time{}
}

// deletionOf tells whether each volume is gone that a warning lists without a condition, and whether any is
// that the warning of a reinstall does not list.
func (r *run) deletionOf(s said, before *guest) effect {
	var lines, ofReinstall []string
	for _, warning := range s.Planning.Warnings() {
		if deletion.will.MatchString(warning.Summary) {
			lines = append(lines, strings.Split(warning.Detail, "\n")...)
		}
		if _, list, isListed := strings.Cut(warning.Detail, "It deletes these volumes with their data:"); isListed {
			ofReinstall = strings.Split(list, "\n")
			lines = append(lines, ofReinstall...)
		}
	}
	e := effect{happened: true}
	for _, v := range r.before.volumes {
		if v.VMID != before.vmid || v.Content != "images" || !isOn(v, before.node) || strings.Contains(v.ID, "cloudinit") {
			continue
		}
		isClaimed := slices.ContainsFunc(lines, func(line string) bool {
			return names(line, v) && !strings.Contains(line, ", if ") && !strings.Contains(line, ", when ")
		})
		hasTwin := slices.ContainsFunc(r.before.volumes, func(other pvelab.Volume) bool { return other != v && other.Contents.Disk == v.Contents.Disk })
		isCopied := s.touchesReinstall() && s.Planning.Contains("restore") || slices.ContainsFunc(lines, func(line string) bool { return names(line, v) && strings.Contains(line, "is copied") })
		isGone := !r.now.has(v.Contents.Disk) || (hasTwin || isCopied) && find(r.now.volumes, v.Node, v.ID) != v
		mayBeOwnCopy := s.restores() && typeOf(s.address) == containerType // A restored volume can get the old one's name.
		e.happened = e.happened && (!isClaimed || isGone || hasTwin || mayBeOwnCopy)
		e.isNews = e.isNews || !r.now.has(v.Contents.Disk) && !slices.ContainsFunc(ofReinstall, func(line string) bool { return names(line, v) })
	}
	return e
}

// pendingKeys returns the keys whose values wait for the next start. It omits the boot order, which PVE also changes by itself.
func (g *guest) pendingKeys() []string {
	return slices.DeleteFunc(slices.Concat(keys(g.config), keys(g.current)), func(key string) bool { return g.config[key] == g.current[key] || key == "boot" })
}

var (
	instanceID = regexp.MustCompile(`instance-id"?: *"?([\w.-]+)`)
	sizeOption = regexp.MustCompile(`,size=[^,]*`)
)

// instanceOf returns the instance id that cloud-init reads at a VM's next boot, or "" if it has no drive.
func (w *world) instanceOf(g *guest) (id string) {
	for _, slot := range keys(g.config) {
		switch volid := volumeIn(g.config[slot]); {
		case !diskSlot.MatchString(slot):
		case strings.Contains(volid, ":iso/") && strings.Contains(volid, g.uid()):
			image, _ := w.lab.ReadVolume(g.node, volid) // A seed that is gone has no id.
			if m := instanceID.FindSubmatch(image); m != nil {
				return string(m[1])
			}
		case strings.Contains(volid, "cloudinit"):
			metaData, _ := w.lab.Do(http.MethodGet, g.path()+"/cloudinit/dump", params{"type": "meta"})
			id = fmt.Sprint(metaData)
		}
	}
	return id
}

// mostMays is the greatest percentage of the announced consequences that the fixed seeds may leave uncertain.
const mostMays = 10

// checkCertainty returns a fault if the fixed seeds announce a consequence too rarely, or too often with "may".
func checkCertainty(counted counts) (faults []string) {
	wills, mays := 0, 0
	for _, c := range allConsequences {
		wills, mays = wills+counted[c.counter("will")], mays+counted[c.counter("may")]
		if counted[c.counter("will")] == 0 {
			faults = append(faults, "no fixed seed announces "+c.name)
		}
	}
	if 100*mays > mostMays*(wills+mays) {
		faults = append(faults, fmt.Sprintf(`%d of %d consequences are announced with "may", want at most %d%%`, mays, wills+mays, mostMays))
	}
	return faults
}
