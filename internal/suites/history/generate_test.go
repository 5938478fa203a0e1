package history

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// generator draws the steps of one history. Each history uses only a few of the features, acts and
// troubles, and most of them on one guest, so that these meet often.
type generator struct {
	*rand.Rand
	*world
	length   int
	features []feature
	acts     []string
	troubles []troubleKind
	chances
	// with has values that each guest begins with, by path.
	with object
	// guests are the addresses of the guests, the main one first. second is a storage beside the default.
	guests []string
	second string
	// draft is the configuration with the edits drawn so far, and back takes the last step's back.
	draft configuration
	back  []edit
}

// chances are those of a step to have an operator's act before the apply or during it, a trouble, a
// silent agent, and -replace.
type chances struct{ drift, meddle, danger, silence, replace float64 }

// generate returns a history's settings, and the source of its steps. Every second seed has a theme, and a few
// more. The last ones of each [fixedSeeds] have a [source] instead, or are [failing].
func generate(seed uint64, version string) (history, func(*world) (step, bool)) {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 48))}
	h := history{Version: version, Storage: pick(g, storages...), Log: g.chance(0.05)}
	if g.chance(0.6) {
		h.Pool = "terraform"
	}
	g.length, g.second = 4+g.IntN(5), pick(g, storages...)
	g.troubles = []troubleKind{pick(g, troubleKinds...), pick(g, troubleKinds...), pick(g, troubleKinds...)}
	switch rare, isRare := rareThemes[seed%rarePeriod]; {
	case (seed-1)%fixedSeeds >= fixedSeeds-failingSeeds:
		return h, g.failUpdates(h.Storage)
	case (seed-1)%fixedSeeds >= fixedSeeds-failingSeeds-inheritingSeeds:
		g.inherit(&h)
	case hasSetupTheme(seed, version):
		g.follow(setupTheme, &h)
	case hasSlotMoveTheme(seed):
		g.follow(slotMoveTheme, &h)
	case isRare:
		g.follow(rare, &h)
	case seed%2 == 0:
		g.follow(themes[seed/2%uint64(len(themes))], &h)
	default:
		g.mix(&h)
	}
	return h, g.next
}

// mix makes the generator draw from a few features and acts of any kind.
func (g *generator) mix(h *history) {
	g.guests = []string{pick(g, "proxmox_vm.a", "proxmox_vm.a", "proxmox_container.c")}
	for len(g.features) < 4 {
		f := pick(g, features...)
		if f.onlyVM && typeOf(g.guests[0]) != vmType {
			continue
		}
		g.features = append(g.features, f)
		g.acts = append(g.acts, f.acts...)
		if f.storages != nil {
			h.Storage = pick(g, f.storages...)
		}
		if f.needsTwo && len(g.guests) == 1 {
			g.guests = append(g.guests, pick(g, "proxmox_vm.b", "proxmox_container.d"))
		}
	}
	g.features = append(g.features, pick(g, everyday...))
	common := slices.DeleteFunc(keys(operations), func(do string) bool { return slices.Contains(onlyInThemes, do) })
	g.acts = append(g.acts, pick(g, common...), pick(g, common...))
	g.chances = chances{drift: pick(g, 0, 0.25, 0.5), meddle: pick(g, 0, 0, 0.3), danger: pick(g, 0, 0.25, 0.5), silence: pick(g, 0, 0, 0.4), replace: 0.08}
}

func pick[T any](g *generator, from ...T) (picked T) {
	if len(from) > 0 {
		picked = from[g.IntN(len(from))]
	}
	return picked
}

func (g *generator) chance(p float64) bool { return g.Float64() < p }

// target returns the guest that the next edit or act is for.
func (g *generator) target() string {
	if g.chance(0.6) {
		return g.guests[0]
	}
	return pick(g, g.guests...)
}

func (g *generator) next(w *world) (s step, more bool) {
	g.world, g.draft = w, w.config
	if len(w.history.Steps) == g.length {
		return s, false
	}
	isFirst := w.config[g.guests[0]] == nil
	switch {
	case isFirst:
		s.Edits = g.firstEdits()
	case len(w.history.Steps) > 1 && g.chance(0.12), w.history.Steps[len(w.history.Steps)-1].Want.kind() == failed && g.chance(0.35):
		s.Edits = g.back
	case g.chance(0.9):
		for range 1 + g.IntN(3) {
			s.Edits = append(s.Edits, g.edit(pick(g, g.features...), g.target())...)
		}
	}
	g.back = w.config.inverse(s.Edits)
	if isFirst && g.chance(0.8) {
		return s, true
	}
	for g.chance(g.drift * 0.7) {
		s.Before = append(s.Before, g.act(pick(g, g.acts...), s.Edits))
	}
	for g.chance(g.drift) {
		// As the manual says, a destroy does not look for other users of its volumes again right after its plan.
		if a := g.act(pick(g, g.acts...), s.Edits); a.Do != "borrow a disk" {
			s.Between = append(s.Between, a)
		}
	}
	if g.chance(g.meddle) {
		s.During = g.actDuring(s.Edits)
	}
	for len(s.Troubles) < 2 && g.chance(g.danger+float64(len(s.Troubles))*0.2) {
		s.Troubles = append(s.Troubles, g.trouble())
	}
	if g.chance(g.replace) {
		s.Replace = pick(g, append(keys(g.draft), g.guests[0])...)
	}
	if guest := g.now.guestOf(w.state.values(g.guests[0])); guest != nil && len(guest.snapshots) > 0 && g.chance(0.4) {
		s.RollBack = g.guests[0]
	}
	s.NoRefresh, s.OtherMachine, s.OtherToken, s.SilentAgent = g.chance(0.1), g.chance(0.3), g.chance(0.2), g.chance(g.silence)
	return s, true
}

// firstEdits returns the guests that are missing, with most of the history's features.
func (g *generator) firstEdits() (edits []edit) {
	for _, address := range g.guests {
		if g.draft[address] != nil {
			continue
		}
		edits = append(edits, g.edit(feature{edit: existence}, address)...)
		for _, f := range g.features {
			if !f.later && g.chance(0.75) {
				edits = append(edits, g.edit(f, address)...)
			}
		}
		edits = append(edits, g.edit(feature{edit: themeValues}, address)...)
	}
	return edits
}

// edit draws a feature's edits, and adds them to the draft.
func (g *generator) edit(f feature, address string) []edit {
	if g.draft[address] == nil {
		f = feature{edit: existence}
	}
	if f.onlyVM && typeOf(address) != vmType {
		return nil
	}
	edits := f.edit(&editor{g, address, g.draft[address]})
	g.draft = g.draft.edited(edits)
	return edits
}

func (g *generator) trouble() trouble {
	t := trouble{Is: pick(g, g.troubles...)}
	for g.chance(0.35) || t.Is.hitsCalls() && g.chance(0.5) {
		t.After++
	}
	return t
}

// actDuring draws what an operator does during the apply, if possible one of the history's acts.
func (g *generator) actDuring(edits []edit) act {
	do := pick(g, g.acts...)
	if !slices.Contains(meddling, do) {
		do = pick(g, meddling...)
	}
	a := g.act(do, edits)
	for a.After = 1; g.chance(0.5); {
		a.After++
	}
	return a
}

// act draws what an operator does, mostly to a slot that the step's edits are about.
func (g *generator) act(do string, edits []edit) act {
	a := act{Do: do, On: g.target()}
	guest := g.now.guestOf(g.state.values(a.On))
	if guest == nil {
		return a
	}
	slots := dataSlots(a.On)
	slot := pick(g, slots...)
	for _, e := range edits {
		if edited := slotInPath.FindString(e.Path); e.Of == a.On && slices.Contains(slots, edited) && g.chance(0.7) {
			slot = edited
		}
	}
	otherSlot := pick(g, slices.DeleteFunc(slots, func(other string) bool { return other == slot })...)
	if len(guest.unused()) > 0 && a.Do != "replace unused" && g.chance(0.4) {
		a.Do = pick(g, "delete unused", "delete unused", "attach unused")
	}
	if strings.HasPrefix(a.Do, "restore") && g.now.lastBackup(guest) == "" {
		a.Do = "back up"
	}
	if (a.Do == "roll back" || a.Do == "drop snapshot") && len(guest.snapshots) == 0 {
		a.Do = "snapshot"
	}
	switch a.Do {
	case "detach", "add a disk", "lend a disk", "replace a disk", "borrow a disk", "add a twin":
		a.Slot = slot
	case "set an option":
		a.Slot, a.To = pick(g, "scsi0", slot), pick(g, "discard=on", "cache=writethrough")
	case "take the VMID":
		a.To = pick(g, "", "0d9f5c52-31b7-4a6e-8c14-665544332211")
	case "swap":
		a.Slot, a.To = slot, otherSlot
	case "delete unused", "replace unused":
		a.Slot = pick(g, guest.unused()...)
	case "attach unused":
		a.Slot, a.To = pick(g, guest.unused()...), slot
	case "move":
		a.Slot, a.To = pick(g, append(guest.disks(), slot)...), g.second
	case "add a NIC", "delete a NIC":
		a.Slot = "net1"
	case "tag":
		a.To = "late" + strconv.Itoa(len(g.history.Steps))
	case "set memory":
		a.To = "999"
	case "migrate", "replicate":
		a.To = g.otherNode(guest.node)
	case "snapshot":
		if a.To = pick(g, snapshotNames...); guest.snapshots[a.To] != nil {
			a.Do = "drop snapshot"
		}
	case "drop snapshot":
		a.To = pick(g, keys(guest.snapshots)...)
	}
	return a
}

func (g *generator) otherNode(than string) string {
	return pick(g, slices.DeleteFunc(g.lab.Nodes(), func(node string) bool { return node == than })...)
}
