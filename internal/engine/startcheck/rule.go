// Package startcheck rejects in the plan the combinations of settings with which PVE would not start a
// guest. PVE stores most of them, so a guest that is stopped for such a change stays down.
//
// The rules are tables that refer to settings by attribute path. Only plan.go and node.go depend on Terraform.
//
// The rules check inherited values too. The rules that query the node are in node.go. Whether the node knows a
// configured name is checked in resources/vm/vmplan/check_node.go instead. The simulator implements the same checks in
// pvelab/qemu_start.go.
package startcheck

import (
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
)

// source provides all settings of a guest by path, such as "pci.hostpci0.pcie".
type source interface {
	// text returns the setting at a path as text: "" if it is not set, "true" or "false", a number, or the items of a
	// set joined by ";".
	text(path string) (value string, known bool)
	// slots returns the sorted slots, such as net0, of a map of devices. If complete is false, the map may have further
	// slots that are not known yet.
	slots(name string) (slots []string, complete bool)
	// value returns the value of one of PVE's configuration keys, without filling in a default.
	value(key string) predict.Value
}

// consequence is what happens in PVE if a guest breaks a rule.
type consequence int

const (
	// failsStart means that PVE accepts the settings, but then does not start the guest.
	failsStart consequence = iota
	// failsWrite means that PVE already rejects the request that writes the settings, even for a template.
	failsWrite
	// failsInGuest means that PVE starts the guest, but its operating system may not work.
	failsInGuest
)

// rule describes one combination of settings with which a guest does not work.
type rule struct {
	// at is the path of the attribute that the diagnostic points to. If it has a "*" in place of a slot, as in
	// "network.*.mtu", the rule is checked once for each device.
	at string
	// summary is the diagnostic's summary. It must not name the guest, because it may become the summary of a warning.
	summary string
	then    consequence
	// nodeMayChange is set if the rule depends on the node, which may still be changed before a stopped guest is
	// started.
	nodeMayChange bool
	// awaitsStart is set if breaking the rule is an error only when the apply starts the guest, and otherwise a
	// warning.
	awaitsStart bool
	// check returns the cause and the remedy, or "" if the rule is met.
	check func(g *guest) string
}

// Facts holds what the rules need to know about a guest and its node, other than the guest's settings.
type Facts struct {
	// Unprivileged is set for a container that is known to be unprivileged.
	Unprivileged bool
	// Running is set if the change is applied to a running guest.
	Running bool
	// Version returns the node's version of PVE, or the zero value if it is not known. It may be nil.
	Version func() proxmox.Version
	// Node is the guest's planned node.
	Node Node
	// InheritsGenerationID is set for a new VM that is copied from a template or backup with the option vmgenid.
	InheritsGenerationID bool
	// isNew is set for a guest that the plan creates.
	isNew bool
}

// Node describes what a node provides. A rule calls one of these functions only if the result matters, because it may
// take an API call. The functions are nil while the node is not known.
type Node struct {
	name string
	// isNew is set if a running guest migrates to the node. The guest's unchanged settings are then checked against the
	// node too.
	isNew bool
	// machineTypes returns the QEMU machine types that the node offers, or nil if the node does not report them.
	machineTypes func() []string
	// bridgeMTU returns the MTU of a bridge on the node, or 0 if the node does not report it.
	bridgeMTU func(bridge string) int
	// OpensByPath reports whether the disk in a slot is known to be a file or a device of the node.
	OpensByPath func(slot string) bool
	// processor is the CPU architecture of this node.
	processor
	// former is the CPU architecture of the node that the guest is on before the apply.
	former processor
}

// processor describes the CPU architecture of a node. If it is not known, both isARM and isX86 are false.
type processor struct {
	isARM bool
	isX86 func() bool
}

// guest gives a rule access to a guest's settings. undecided is set once the rule has read an unknown value, and the
// rule's result is then discarded.
type guest struct {
	Facts

	source source
	// before is the guest before the change, or nil.
	before source
	// slot is the slot of the device that is being checked, such as net0. It replaces the "*" in attribute paths.
	slot      string
	undecided bool
}

func (g *guest) text(path string) string {
	value, known := g.source.text(strings.Replace(path, "*", g.slot, 1))
	g.undecided = g.undecided || !known
	return value
}

// key returns the value of a key in the guest's PVE configuration, or "" if the key is not set. Use it only for keys
// whose value is not a property string.
func (g *guest) key(name string) string {
	text, known := g.source.value(name).Plain()
	g.undecided = g.undecided || !known
	return text
}

// hasKey reports whether one of PVE's configuration keys is known to be set.
func (g *guest) hasKey(name string) bool { return g.source.value(name).Exists() == predict.Yes }

func (g *guest) on(path string) bool { return g.text(path) == "true" }

// number returns the value at a path as a number, or 0 if it is not set.
func (g *guest) number(path string) float64 {
	number, _ := strconv.ParseFloat(g.text(path), 64)
	return number
}

func (g *guest) integer(path string) int64 { return int64(g.number(path)) }

func (g *guest) items(path string) []string {
	return strings.FieldsFunc(g.text(path), func(r rune) bool { return r == ';' })
}

func (g *guest) has(path, item string) bool { return slices.Contains(g.items(path), item) }

// someSlots returns the slots that a map of devices is known to have. The map may have more.
func (g *guest) someSlots(name string) []string {
	slots, _ := g.source.slots(name)
	return slots
}

// allSlots returns the slots of a map of devices, for a rule that needs the complete list. If the map may have more
// slots, the rule's result is discarded.
func (g *guest) allSlots(name string) []string {
	slots, complete := g.source.slots(name)
	g.undecided = g.undecided || !complete
	return slots
}

// problem is a broken rule.
type problem struct {
	rule *rule
	// path is the rule's attribute path with the slot filled in.
	path, detail string
}

// newProblems returns the rules that a change breaks. before is nil for a new guest. A problem that the guest already
// had is not reported, so that the guest can still be managed. Neither is a problem that depends on an unknown value.
func newProblems(rules []rule, facts Facts, before, after source) []problem {
	var found []problem
	for i := range rules {
		r := &rules[i]
		slots := []string{""}
		if name, _, each := strings.Cut(r.at, ".*"); each {
			slots, _ = after.slots(name)
		}
		for _, slot := range slots {
			detail := r.detail(&guest{Facts: facts, source: after, before: before, slot: slot})
			if detail != "" && (before == nil || detail != r.detailBefore(facts, before, slot)) {
				found = append(found, problem{r, strings.Replace(r.at, "*", slot, 1), detail})
			}
		}
	}
	return found
}

func (r *rule) detail(g *guest) string {
	if detail := r.check(g); !g.undecided {
		return detail
	}
	return ""
}

func (r *rule) detailBefore(facts Facts, before source, slot string) string {
	if name, _, each := strings.Cut(r.at, ".*"); each {
		if slots, _ := before.slots(name); !slices.Contains(slots, slot) {
			return ""
		}
	}
	if facts.Node.isNew {
		facts.Node = Node{former: facts.Node.former}
	}
	facts.Node.processor = facts.Node.former
	return r.detail(&guest{Facts: facts, source: before, slot: slot})
}

// when builds the check of a rule from a condition and a fixed message. The check returns the message detail if the
// function broken returns true, and otherwise "".
func when(broken func(g *guest) bool, detail string) func(*guest) string {
	return func(g *guest) string {
		if broken(g) {
			return detail
		}
		return ""
	}
}
