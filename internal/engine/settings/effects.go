package settings

import (
	"slices"
	"strings"
)

// WithEffects returns a copy of a guest's settings table for use in the schema. The copy's descriptions also state
// when a change takes effect and what it requires. A sentence that applies to a whole group appears once, on the
// group.
func (g *Group) WithEffects() *Group { return g.withEffects(nil) }

// withEffects implements [Group.WithEffects]. It omits the sentences in the argument described, because the description
// of an enclosing group already has them.
func (g *Group) withEffects(described []effect) *Group {
	copied := *g
	var shared []effect // The effects that all stored settings of the group have in common.
	if stored := g.storedSettings(); len(stored) > 0 {
		shared = slices.DeleteFunc(stored[0].effects(), func(e effect) bool {
			return slices.ContainsFunc(stored, func(s *Setting) bool { return !slices.Contains(s.effects(), e) })
		})
	}
	copied.Doc = describe(g.Doc, shared, described)
	addsDevices := g.describesDevices() && !g.NeverRemoved && !g.AllLocal()
	if change := restartEffect("A change", g.Live); addsDevices && !slices.Contains(shared, change) {
		device := restartEffect("Adding or removing a device", g.Live)
		device.keyword = "adding or removing"
		copied.Doc = describe(copied.Doc, []effect{device}, nil)
	}
	copied.Settings, copied.Groups = slices.Clone(g.Settings), nil
	for i := range copied.Settings {
		s := &copied.Settings[i]
		s.Doc = describe(s.Doc, s.effects(), shared)
	}
	for _, sub := range g.Groups {
		copied.Groups = append(copied.Groups, sub.withEffects(shared))
	}
	return &copied
}

// effect is a sentence for a setting's description that says when a change takes effect, or what it requires. It is not
// added if the description already contains the effect's keyword.
type effect struct{ sentence, keyword string }

// describe returns doc followed by the sentences of the effects, except those that doc or an enclosing group already
// mentions.
func describe(doc string, effects, described []effect) string {
	sentences := []string{doc}
	for _, e := range effects {
		said := e.keyword != "" && strings.Contains(strings.ToLower(doc), e.keyword)
		if e.sentence != "" && !said && !slices.Contains(described, e) {
			sentences = append(sentences, e.sentence)
		}
	}
	return strings.Join(sentences, " ")
}

// isStored reports whether the setting is written to PVE's configuration and read back.
func (s *Setting) isStored() bool {
	return s.Source == Configured || s.Source == Required || s.Source == Structural
}

// storedSettings returns the stored settings of the group, at any depth.
func (g *Group) storedSettings() []*Setting {
	var stored []*Setting
	for i := range g.Settings {
		if s := &g.Settings[i]; s.isStored() {
			stored = append(stored, s)
		}
	}
	for _, sub := range g.Groups {
		stored = append(stored, sub.storedSettings()...)
	}
	return stored
}

func (s *Setting) effects() []effect {
	if !s.isStored() || s.Fixed {
		return nil
	}
	effects := []effect{restartEffect("A change", s.Live)}
	if s.Policy == RevertIfKnown {
		effects = append(effects, effect{"If you remove it and no earlier or default value is known, the guest keeps the current value.", "remov"})
	} else if s.RemovableSince != "" {
		effects = append(effects, effect{"Before Proxmox VE " + s.RemovableSince + ", removing the attribute keeps the current value.", "remov"})
	} else if s.Policy.MayKeep() && s.Source == Configured {
		effects = append(effects, effect{"Removing the attribute keeps the current value.", "remov"})
	}
	_, isFlag := s.Form.(Boolean)
	switch {
	case s.IsRootOnly():
		effects = append(effects, effect{"Requires root@pam.", "root@pam"})
	case s.Root == nil, isFlag && !s.Root("1"):
	case isFlag:
		effects = append(effects, effect{"`true` requires root@pam.", "root@pam"})
	default:
		effects = append(effects, effect{"A device or path of the node requires root@pam.", "root@pam"})
	}
	if s.Since != "" {
		effects = append(effects, effect{"Requires PVE " + s.Since + ".", "pve " + s.Since})
	}
	return effects
}

// IsRootOnly reports whether only root@pam may set the setting, whatever its value.
func (s *Setting) IsRootOnly() bool {
	return s.Root != nil && !slices.ContainsFunc([]string{"socket", "spice"}, func(value string) bool { return !s.Root(value) })
}

// restartEffect returns the sentence that states when the subject, such as "A change", needs a restart. The sentence
// is empty if the change is immediate, or if the setting's own description has to explain the timing.
func restartEffect(subject string, live Live) effect {
	condition := ""
	switch live {
	case Immediate, MostlyImmediate, AtCloudInit:
		return effect{}
	case AtRestart:
	case AtRestartUnlisted:
		condition = ", but is not listed in `reboot_required`"
	case HotplugDisk:
		condition = ", except for `scsi` and `virtio` with hotplug `disk`"
	case HotplugNetwork:
		condition = ", except with hotplug `network`"
	case HotplugUSB:
		condition = ", except for `l26` and Windows 8 and later with hotplug `usb`"
	case HotplugCPU:
		condition = ", except with hotplug `cpu`"
	case HotplugMemory:
		condition = ", except with hotplug `memory`"
	}
	return effect{sentence: subject + " needs a restart" + condition + "."}
}
