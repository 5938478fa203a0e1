package history

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// said is what the plan showed for one resource. Nothing else of the provider reaches the judge.
type said struct {
	*protocol.Saved
	address string
	// seen is what the storages had when the prior state was read.
	seen []pvelab.Volume
	circumstances
}

// circumstances are what the user has asked of a resource, and how earlier runs have left it.
type circumstances struct {
	// block is the configuration, or nil. inForce has that of the last apply that finished the resource,
	// and those of all applies since, which may have taken effect in part.
	block   object
	inForce []object
	// claims tells of some slots whether their disk is the configuration's, whatever the blocks of failed updates list.
	claims map[string]bool

	// isForced is set by -replace.
	isForced, wasTainted, isMidReinstall bool
	// source is the history's.
	source source
	// inBackup lists the slots for which the configured backup has data.
	inBackup []string
	// triggers are the values of restore_trigger with which an apply has finished the guest.
	triggers []string
}

func (p *plan) said(address string) said {
	return said{p.changes[address], address, p.prior[address].seen, p.circumstances[address]}
}

func same(a, b any) bool { return reflect.DeepEqual(a, b) }

func (s said) changes(path string) bool { return !same(get(s.Before, path), get(s.After, path)) }

// warns reports whether the summary of a warning of the plan matches.
func (s said) warns(about *regexp.Regexp) bool {
	for _, each := range s.Planning.Warnings() {
		if about.MatchString(each.Summary) {
			return true
		}
	}
	return false
}

var aboutReinstall = regexp.MustCompile(`(may be|is being) reinstalled|is reinstalled by this apply|(unfinished|back from a) reinstall|unfinished restore`)

var aboutRestore = regexp.MustCompile(`is restored from a backup by this apply`)

// warnsOfDetaching reports whether a warning of the plan says that a slot's volume becomes unused.
func (s said) warnsOfDetaching(slot string) bool {
	return s.Planning.Warnings().Contains(slot + " (" + s.shown(slot).ID + ") as an unused disk")
}

// warnsOfGrowing reports whether a warning of the plan says that a slot's volume grows through another slot.
func (s said) warnsOfGrowing(slot string) bool {
	return regexp.MustCompile(`also grows (\w+, )*` + slot + `, `).MatchString(s.Planning.Warnings().String())
}

// grows reports whether the plan changes the size of a proxmox_volume.
func (p *plan) grows(v pvelab.Volume) bool {
	return slices.ContainsFunc(keys(p.changes), func(address string) bool {
		s := p.said(address)
		return typeOf(address) == volumeType && text(s.Before, "volume_id") == v.ID && s.changes("size_gib")
	})
}

// reinstalls reports whether the plan begins a reinstall.
func (s said) reinstalls() bool {
	triggered := s.changes("template") || s.changes("reinstall.trigger") && get(s.Before, "reinstall") != nil
	return s.Verb == protocol.Update && get(s.After, "reinstall") != nil && triggered
}

// touchesReinstall reports whether the plan begins, finishes or undoes a reinstall, and has a reason to.
func (s said) touchesReinstall() bool {
	return s.restores() || s.asksForReinstall() && (s.reinstalls() || s.warns(aboutReinstall))
}

// restores reports whether the plan restores the guest in place, and has a reason to.
func (s said) restores() bool { return s.asksForRestore() && s.warns(aboutRestore) }

// attributeOf returns the path of the attribute that configures a slot.
func (s said) attributeOf(slot string) string {
	switch {
	case netSlot.MatchString(slot):
		return "network." + slot
	case strings.HasPrefix(slot, "mp"):
		return "mount_points." + slot
	}
	if name := map[string]string{"rootfs": "root_volume", "efidisk0": "efi_disk", "tpmstate0": "tpm"}[slot]; name != "" {
		return name
	}
	return "disks." + slot
}

// shown returns the volume that a slot had when the prior state was read, or the zero volume.
func (s said) shown(slot string) pvelab.Volume {
	return find(s.seen, text(s.Before, "node"), volumeIn(text(s.Before, "devices."+slot)))
}

// approval is a plan's word that a disk's contents go.
type approval struct {
	// removed is set if the slot was removed with on_removal = "destroy".
	removed bool
}

// approvals returns the disks that the planned values give up.
func (s said) approvals() map[int]approval {
	all := map[int]approval{}
	owner := number(s.Before, "vmid") + number(s.Before, "holder_vmid")
	if s.Verb == protocol.Delete || s.Verb == protocol.Replace {
		for _, v := range s.seen {
			if v.VMID == owner && s.showsAsItsOwn(v) {
				all[v.Contents.Disk] = approval{}
			}
		}
	}
	if s.Verb != protocol.Update {
		return all
	}
	for slot := range members(s.Before, "devices") {
		v, attribute := s.shown(slot), s.attributeOf(slot)
		fate := text(s.After, "reinstallation."+slot)
		if m := regexp.MustCompile(`\b` + slot + `: (\w+)`).FindStringSubmatch(s.Planning.Warnings().String()); m != nil && fate == "" {
			fate = m[1] // The reinstall depends on an unknown value, so only its warning has the slots.
		}
		switch {
		case v.VMID != owner:
		case get(s.After, attribute) == nil && text(s.Before, attribute+".on_removal") == "destroy":
			all[v.Contents.Disk] = approval{removed: true}
		case s.touchesReinstall() && slices.Contains([]string{"replaced", "restored", "copied", "rebuilt", "destroyed"}, fate):
			all[v.Contents.Disk] = approval{}
		}
	}
	return all
}

// showsAsItsOwn reports whether the prior state has a volume.
func (s said) showsAsItsOwn(v pvelab.Volume) bool {
	switch typeOf(s.address) {
	case volumeType:
		return v.ID == text(s.Before, "volume_id")
	case templateType:
		return true
	}
	if isGuest(s.address) && get(s.Before, "devices") == nil {
		return true // The guest was never read, so its destroy is about all that it has.
	}
	return isGuest(s.address) && slices.ContainsFunc(keys(members(s.Before, "devices")), func(slot string) bool { return s.shown(slot) == v })
}

var (
	sentenceEnd = regexp.MustCompile(`[.;] |\n\n`)
	saysKept    = regexp.MustCompile(`\b(keeps|kept|stays?)\b`)
	saysDeleted = regexp.MustCompile(`(?i)delet|destroy`)
)

// ifDestroyed begins a sentence that does not apply to an update.
const ifDestroyed = "A destroy or replacement deletes"

// names reports whether a text has a volume's id.
func names(text string, v pvelab.Volume) bool {
	for rest := text; v.ID != "" && strings.Contains(rest, v.ID); {
		if _, rest, _ = strings.Cut(rest, v.ID); rest == "" || rest[0] < '0' || rest[0] > '9' {
			return true
		}
	}
	return false
}

// fateOf returns what the plan's warnings say of a disk. A name means the volume that had it during
// the plan.
func (p *plan) fateOf(disk int) (deleted, kept bool) {
	for address, change := range p.changes {
		for _, v := range slices.Concat(p.seen, p.prior[address].seen) {
			if v.Contents.Disk != disk {
				continue
			}
			for _, warning := range change.Planning.Warnings() {
				if !names(warning.Detail, v) {
					continue
				}
				for _, sentence := range sentenceEnd.Split(warning.Detail, -1) {
					switch {
					case !names(sentence, v), strings.Contains(sentence, "pvesm free"): // That is advice to the user.
					case strings.HasPrefix(sentence, ifDestroyed):
						deleted = deleted || p.destroys(address)
					case saysKept.MatchString(sentence) && !saysDeleted.MatchString(sentence):
						kept = kept || !p.destroys(address) // The provider is not told of -replace.
					case saysDeleted.MatchString(warning.Summary + sentence):
						deleted = true
					}
				}
			}
		}
	}
	return deleted, kept
}

// mayStop reports whether both the plan and the configuration let a running guest go down.
func (s said) mayStop() bool {
	restarts := s.announces(restart) && strings.HasPrefix(text(s.block, "reboot"), "auto")
	restartsToMove := s.announces(coldMigration, shutdown) && typeOf(s.address) == containerType && s.mayMove()
	followsHA := s.announces(shutdown) && s.block["ha"] != nil
	return s.leavesStopped() || s.touchesReinstall() || restarts || followsHA || restartsToMove
}

func (s said) leavesStopped() bool {
	isEnforced := s.block["enforce_power"] == true && s.changes("status")
	return s.block["power"] == "stopped" && (s.asks("stopped") || isEnforced || s.announces(shutdown))
}

// isMeantToRun is false for a guest that the manual counts as no member of its group, even if it runs.
func (s said) isMeantToRun() bool { return !s.leavesStopped() && get(s.After, "power") != "stopped" }

// mayStart reports whether the plan starts a guest that is stopped. A guest that is not provisioned
// is planned to become so, which includes its start.
func (s said) mayStart() bool {
	return s.asks("running") || s.changes("provisioned") && (s.Before["provisioned"] == false || s.touchesReinstall())
}

func (s said) asks(power string) bool {
	return s.changes("power") && get(s.After, "power") == power || s.changes("status") && get(s.After, "status") == power
}

func (s said) mayMove() bool { return s.changes("node") }
