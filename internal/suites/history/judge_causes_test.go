package history

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// complaint is an error of a run that nothing has interfered with.
type complaint struct {
	*world
	said
	step step
	plan *plan
	// before is the lab when the run began, and guest the resource's guest in it, or nil.
	before *truth
	guest  *guest
	// text is the error's summary and detail, and match has the groups of its cause's pattern.
	text  string
	match []string
}

// cause is a reason for an error. holds looks for it in the lab and the configuration.
type cause struct {
	message *regexp.Regexp
	holds   func(complaint) bool
}

func because(message string, holds func(complaint) bool) cause {
	return cause{regexp.MustCompile(message), holds}
}

// causes has the errors that an apply may end in without a trouble or drift, and those of a plan that
// can be verified. The first one whose message matches decides.
var causes = []cause{
	because(changedSincePlan+`:\s+- it is protected now[^\n]*\n\n`, func(c complaint) bool { // No state has an unconfigured protection.
		return c.step.NoRefresh && c.guest != nil && c.guest.config["protection"] == "1" && c.Before["protection"] == nil
	}),
	// The CLI requires the planned node in the state of an unfinished create, also if the clone is still on its template's node.
	because(changedSincePlan+`:\s+- it is no longer on (\S+)\n\n`, func(c complaint) bool {
		source := c.before.guests[max(number(c.Before, "clone_from"), number(c.Before, "template"))]
		isBesideSource := c.guest != nil && source != nil && c.guest.node == source.node
		return c.step.NoRefresh && c.Before["provisioned"] == false && isBesideSource && c.guest.node != c.match[1]
	}),
	because(changedSincePlan, complaint.namesOnlyReleasedVolumes),
	because(`disks that are not configured`, complaint.namesTheUnknownDisks),
	because(`(is|would be) protected`, func(c complaint) bool {
		return c.guest == nil || c.guest.config["protection"] == "1" || c.block["protection"] == true
	}),
	because(`^(\w+) .*is larger than configured: The \w+ is`, func(c complaint) bool {
		slot := c.match[1]
		if c.guest != nil && c.guest.config[slot] == "" {
			slot = cmp.Or(c.formerSlot(slot), slot)
		}
		return c.guest == nil || c.before.in(c.guest, slot).Size > int64(number(c.block, c.attributeOf(c.match[1])+".size_gib"))<<30
	}),
	because(`^(\w+) is larger than configured: The disk (\S+), which the slot gets back`, func(c complaint) bool {
		return c.guest != nil && find(c.before.volumes, c.guest.node, c.match[2]).Size > int64(number(c.block, "disks."+c.match[1]+".size_gib"))<<30
	}),
	because(`its volumes are not in the state yet`, func(c complaint) bool { return c.step.NoRefresh && c.Before["devices"] == nil }),
	because(`has the unused volume (\S+), but nothing proves`, func(c complaint) bool {
		return c.guest != nil && (c.step.NoRefresh || slices.Contains(slices.Collect(maps.Values(c.guest.config)), c.match[1]))
	}),
	because(`its setup script`, complaint.hasFailedScript),
	because(`group is halted`, func(c complaint) bool { return c.step.SilentAgent || c.anyGuest(isUnavailableMember) }),
	because(`successor`, func(c complaint) bool { return c.isDisturbed }),
	because(`the VM is stopped`, func(c complaint) bool {
		return c.anyGuest(func(g *guest) bool { return !g.running && g.vmid != namesake })
	}),
	because(`guest agent`, func(c complaint) bool { return c.step.SilentAgent }),
	because(`an earlier run left it unfinished`, func(c complaint) bool {
		return c.anyGuest(func(g *guest) bool {
			return strings.Contains(g.config["description"], " creating") || g.config["lock"] != ""
		})
	}),
	because(`VMID is already in use|^vmid \d+ is taken|not managed by this provider`, complaint.hasOtherGuests),
	because(`in use by linked clone|keeps a linked clone of it`, func(c complaint) bool {
		return c.hasOtherGuests() || len(c.stayingClonesOf(c.said)) > 0 || c.hasUnorderedClone() || c.isRemovedUnderClone()
	}),
	because(`Cannot delete volume.*is in use`, func(c complaint) bool {
		return slices.ContainsFunc(c.before.volumes, func(v pvelab.Volume) bool {
			return names(c.text, v) && c.anyGuest(func(g *guest) bool { return g.vmid != v.VMID && g.refersTo(v) })
		})
	}),
	because(`^Cannot create VM .* (\S+) is in use by VM (\d+) "[^"]*" on \w+ \((\w+)\), so nothing was changed`, func(c complaint) bool {
		return c.anyGuest(func(g *guest) bool { // A killed create has attached the volume, or the plan could not check it.
			return (c.forgotten[g.uid()] || c.plan.hasUnknown(c.address)) && fmt.Sprint(g.vmid) == c.match[2] && volumeIn(g.config[c.match[3]]) == c.match[1]
		})
	}),
	because(`^The seed (\S+) is in use`, func(c complaint) bool {
		isSeed := func(drive string) bool { return volumeIn(drive) == c.match[1] }
		return c.anyGuest(func(g *guest) bool {
			_, isUnmanaged := c.unmanaged[g.vmid]
			return isUnmanaged && slices.ContainsFunc(slices.Collect(maps.Values(g.config)), isSeed)
		})
	}),
	because(`HA resource is in the error state`, func(c complaint) bool { return c.isDisturbed && c.guest != nil && c.guest.facts["ha"] != "" }),
	because(`until you delete the snapshots`, func(c complaint) bool { return c.guest != nil && len(c.guest.snapshots) > 0 }),
	because(`qm cloudinit update`, func(c complaint) bool {
		return c.guest != nil && slices.ContainsFunc(keys(c.guest.config), func(slot string) bool {
			return strings.Contains(c.guest.config[slot], "-cloudinit") && c.before.in(c.guest, slot).ID == ""
		})
	}),
	because(`changed since the reinstall started`, func(c complaint) bool { return c.isMidReinstall }),
	because(`the data of the proxmox_volume in (\w+) was moved`, func(c complaint) bool {
		return c.guest == nil || c.before.in(c.guest, c.match[1]).VMID == c.guest.vmid
	}),
	because(`if the volume of (unused\d+) is missing`, func(c complaint) bool { return c.guest != nil && c.before.in(c.guest, c.match[1]).ID == "" }),
	because(`the storage does not have|its storage does not list|volume '\S+' does not exist|HA state is now "error"|startup for container`, func(c complaint) bool {
		hasLentDisk := c.guest != nil && slices.ContainsFunc(c.guest.disks(), func(slot string) bool { return c.before.in(c.guest, slot).VMID == namesake })
		return c.guest == nil && c.Verb == protocol.Refused || hasLentDisk || c.guest != nil && c.before.obstacleToStart(c.guest) != ""
	}),
	because(`a volume of an earlier guest has its VMID`, func(c complaint) bool { return len(c.before.orphans())+len(c.now.orphans()) > 0 }),
	because(`No common base snapshot`, func(c complaint) bool { return c.isDisturbed && c.guest != nil && c.guest.facts["replication"] != "" }),
	because(`may still contain the snapshot`, func(c complaint) bool { return c.isDisturbed }),
	because(`does not support snapshots: This run creates the guest with (\w+) on storage (\S+),`, func(c complaint) bool {
		return c.plansVolumeWithoutSnapshots(protocol.Create, protocol.Replace)
	}),
	because(`does not support snapshots: After this apply it has (\w+) on storage (\S+),`, func(c complaint) bool {
		return c.plansVolumeWithoutSnapshots(protocol.Update) || c.hasVolumeWithoutSnapshots()
	}),
	because(`does not support snapshots`, complaint.hasVolumeWithoutSnapshots),
	because(`^Cannot create (a|the) snapshot`, func(c complaint) bool {
		return c.anyGuest(func(g *guest) bool { return g.snapshots[text(c.block, "name")] != nil })
	}),
}

func (c complaint) anyGuest(is func(*guest) bool) bool {
	return slices.ContainsFunc(slices.AppendSeq(slices.Collect(maps.Values(c.before.guests)), maps.Values(c.now.guests)), is)
}

func (c complaint) hasOtherGuests() bool { return len(c.unmanaged) > 1 || len(c.strays()) > 0 }

// isRemovedUnderClone reports whether the template's block is removed, while that of one of its linked clones stays.
func (c complaint) isRemovedUnderClone() bool {
	base := fmt.Sprintf("-%d-disk-", number(c.Before, "vmid"))
	return c.block == nil && slices.ContainsFunc(keys(c.plan.changes), func(address string) bool {
		clone := c.plan.said(address)
		g := c.before.guestOf(clone.Before)
		return clone.block != nil && g != nil && slices.ContainsFunc(g.disks(), func(slot string) bool { return strings.Contains(g.config[slot], base) })
	})
}

// hasUnorderedClone reports whether a linked clone of the template no longer refers to it, so that the CLI does not
// destroy that clone first.
func (c complaint) hasUnorderedClone() bool {
	return slices.ContainsFunc(keys(c.plan.changes), func(address string) bool {
		clone := c.plan.said(address)
		isClone := get(clone.Before, "linked_clone") == true &&
			number(clone.Before, "template")+number(clone.Before, "clone_from") == number(c.Before, "vmid")
		return isClone && !slices.ContainsFunc(clone.inForce, func(block object) bool {
			return slices.Contains(configuration{address: block}.dependencies(address), c.address)
		})
	})
}

// stayingClonesOf returns the addresses of a destroyed template's linked clones that set reinstall, or no longer refer to
// it. The former need create_before_destroy, which no provider can see. The latter may be planned before the template.
func (w *world) stayingClonesOf(template said) (addresses []string) {
	if template.Verb != protocol.Replace && template.Verb != protocol.Delete {
		return nil
	}
	base := fmt.Sprintf("-%d-disk-", number(template.Before, "vmid"))
	for _, address := range keys(w.config) {
		g := w.now.guestOf(w.state.values(address))
		follows := w.config[address]["reinstall"] == nil && slices.Contains(w.config.dependencies(address), template.address)
		if g == nil || follows || address == template.address {
			continue
		}
		isLinked := slices.ContainsFunc(g.disks(), func(slot string) bool { return strings.Contains(g.config[slot], base) })
		if isLinked {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

func isUnavailableMember(g *guest) bool {
	tags := g.config["tags"]
	return strings.Contains(tags, "tf-rolling") && !g.running || strings.Contains(tags, "tf-rolling-not-ready")
}

func lacksSnapshots(v pvelab.Volume) bool {
	return slices.Contains([]string{"local-thick", "local-dir", "shared-nfs", "only-pve1", "only-pve2"}, storageOf(v)) && !strings.HasSuffix(v.ID, ".qcow2")
}

func (c complaint) hasVolumeWithoutSnapshots() bool {
	return slices.ContainsFunc(c.now.volumes, func(v pvelab.Volume) bool {
		isLent := c.anyGuest(func(g *guest) bool { return g.vmid != namesake && g.uses(v) })
		return (v.VMID != namesake || isLent) && c.now.isAttached(v) && lacksSnapshots(v)
	})
}

// plansVolumeWithoutSnapshots reports whether the run does one of the verbs with a snapshot's guest, and its configuration puts
// the named slot on the named storage, in a format that has no snapshots there.
func (c complaint) plansVolumeWithoutSnapshots(verbs ...protocol.Verb) bool {
	slot, storage := c.match[1], c.match[2]
	return slices.ContainsFunc(c.plan.config.dependencies(c.address), func(address string) bool {
		s := c.plan.said(address)
		volume := members(s.block, s.attributeOf(slot))
		defaults := []string{text(s.block, "storage"), text(s.block, "root_volume.storage"), c.history.Storage}
		isThere := volume["storage"] == storage || volume["storage"] == nil && slices.Contains(defaults, storage)
		return slices.Contains(verbs, s.Verb) && isThere && lacksSnapshots(pvelab.Volume{ID: storage + ":new." + text(volume, "format")})
	})
}

// namesTheUnknownDisks reports whether a refused destroy names no disk that an apply has made, and each one
// that an operator has put into a slot which a failed update did not fill.
func (c complaint) namesTheUnknownDisks() bool {
	if c.guest == nil || c.Before["provisioned"] != true {
		return true
	}
	for _, slot := range c.guest.disks() {
		isClaimed, isDecided := c.claims[slot]
		isNamed, isItsOwn := strings.Contains(c.text, " "+slot+"="), c.before.in(c.guest, slot).VMID == c.guest.vmid
		if isDecided && isItsOwn && isClaimed == isNamed {
			return false
		}
	}
	return true
}

const changedSincePlan = "has changed since the plan"

var newUnused = regexp.MustCompile(`- (unused\d+) contained nothing, and now contains (\S+)`)

// namesOnlyReleasedVolumes reports whether each listed change is a volume of a snapshot that the run has deleted.
// Proxmox VE then lists it as unused, and no plan has shown that it would be deleted.
func (c complaint) namesOnlyReleasedVolumes() bool {
	after, listed := c.now.guestOf(c.Before), newUnused.FindAllStringSubmatch(c.text, -1)
	if c.guest == nil || after == nil || len(listed) == 0 || len(listed) != strings.Count(c.text, " - ") {
		return false
	}
	isReleased := map[string]bool{}
	for name, config := range c.guest.snapshots {
		for _, device := range config {
			if after.snapshots[name] == nil {
				isReleased[volumeIn(device)] = true
			}
		}
	}
	for _, device := range c.guest.config {
		delete(isReleased, volumeIn(device))
	}
	return !slices.ContainsFunc(listed, func(m []string) bool { return !isReleased[m[2]] || after.config[m[1]] != m[2] })
}

// harmlessEdits are the attributes whose change no guest has a reason to refuse.
var harmlessEdits = []string{"description", "tags", "on_boot", "memory.mib", "cpu.cores"}

// checkRefusal checks that each error of a run has a cause. before is the lab when the run began, and
// isExcused is set if drift or a trouble has hit the run.
func (w *world) checkRefusal(s step, p *plan, before *truth, isExcused bool) {
	errors := p.output().Errors()
	if len(errors) == 0 || isExcused || w.runs == w.history.Overrule {
		return
	}
	hotplugsMemory := slices.ContainsFunc(w.history.Source.Values, func(value string) bool {
		return strings.HasPrefix(value, "hotplug=") && strings.Contains(value, "memory")
	})
	mayHarm := slices.ContainsFunc(s.Edits, func(e edit) bool {
		mib, _ := strconv.Atoi(e.Value)
		return !slices.Contains(harmlessEdits, e.Path) || e.Path == "memory.mib" && hotplugsMemory && mib < 1024 // PVE would not start it.
	})
	if !w.isDisturbed && !w.isEnding && !mayHarm && s.Replace == "" {
		w.fail("a harmless change is refused", "%s", errors)
	}
	for _, address := range keys(p.changes) {
		c := complaint{world: w, said: p.said(address), step: s, plan: p, before: before, guest: before.guestOf(p.changes[address].Before)}
		for _, each := range c.Diagnostics().Errors() {
			c.text = each.Summary + ": " + each.Detail
			kind := "an error has no cause: " + identity.ReplaceAllString(each.Summary, "")
			switch holds, isListed := c.hasCause(); {
			case holds:
			case isListed && !c.followsOwnRestart():
				w.fail(kind, "%s: %s", address, each.Detail)
			case w.leavesGuestDown(p, before):
				w.failGravely(kind+", and a guest is down", "%s: %s", address, each.Detail)
			default:
				w.failHarmlessly(kind, "%s: %s", address, each.Detail)
			}
		}
	}
}

// followsOwnRestart reports whether an apply finds a change since the plan after it has stopped the guest, which applies pending changes.
func (c complaint) followsOwnRestart() bool {
	return strings.Contains(c.text, changedSincePlan) && c.guest != nil && len(c.guest.pendingKeys()) > 0 &&
		slices.ContainsFunc(c.lab.PowerChanges()[c.before.powerChanges:], func(p pvelab.PowerChange) bool { return p.VMID == c.guest.vmid && !p.Running })
}

// leavesGuestDown reports whether a failed apply leaves a resource without a running guest that had one, and was to keep it.
func (w *world) leavesGuestDown(p *plan, before *truth) bool {
	return slices.ContainsFunc(keys(p.changes), func(address string) bool {
		s := p.said(address)
		was, is := before.guestOf(s.Before), w.now.guestOf(w.state.values(address))
		return isGuest(address) && s.Verb != protocol.Delete && s.isMeantToRun() && was != nil && was.running && (is == nil || !is.running)
	})
}

// hasCause reports whether there is a cause for the error, and whether [causes] lists one. A plan may also
// refuse for one that is not listed, since that changes nothing, and the history has to converge by its advice.
// So may the plan that an apply repeats. [checkForecasts] tests the refusals that can be wrong.
func (c complaint) hasCause() (holds, isListed bool) {
	for _, each := range causes {
		if c.match = each.message.FindStringSubmatch(c.text); c.match != nil {
			return each.holds(c), true
		}
	}
	after := c.now.guestOf(c.state.values(c.address))
	isUntouched := after == nil || c.guest != nil && maps.Equal(c.guest.config, after.config)
	return c.Verb == protocol.Refused || (c.plan.hasUnknown(c.address) || c.clonesUnfinishedTemplate()) && isUntouched, false
}

// clonesUnfinishedTemplate reports whether a new guest's template is finished by the same run, so that the
// plan could not read it.
func (c complaint) clonesUnfinishedTemplate() bool {
	return c.Verb == protocol.Create && slices.ContainsFunc(c.plan.config.dependencies(c.address), func(address string) bool {
		template := c.plan.said(address)
		return typeOf(address) == templateType && template.Before["provisioned"] == false
	})
}
