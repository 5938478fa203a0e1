package convert

import (
	"math"
	"regexp"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/convert/mapping"
)

// firstDefault has, by argument, the first release candidate of Telmate/proxmox 3.0.1 that writes its default.
var firstDefault = map[string]int{"ciupgrade": 4, "description": 6, "protection": 2}

var earlyVersion = regexp.MustCompile(`"[^"0-9]*(?:2\.|3\.0\.1-rc(\d+)")`)

// telmateCandidate returns the release candidate of Telmate/proxmox 3.0.1 that a module requires or,
// if it names no version, its callers do. It is 0 for version 2, and above all candidates otherwise.
func (m *module) telmateCandidate() int {
	version := m.providers.textOf(mapping.Telmate)
	if match := earlyVersion.FindStringSubmatch(version); match != nil {
		candidate, _ := strconv.Atoi(match[1])
		return candidate
	}
	if version == "" && len(m.callers) > 0 {
		return m.callers[0].parent.telmateCandidate()
	}
	return math.MaxInt
}

var lockedTelmate = regexp.MustCompile(`(?im)^\s*provider\s+"[^"]*/telmate/proxmox"\s*\{[^}]*?\bversion\s*=\s*"([\w.+-]+)"`)

// usesTelmateBefore reports whether the lock file, or else the constraints of all modules, pin Telmate/proxmox to a
// release before the given one. Any other configuration gets the newest release that it allows.
func (t translation) usesTelmateBefore(version string) bool {
	var constraints []string
	for _, m := range t.run.modules {
		constraints = append(constraints, m.providers.textOf(mapping.Telmate))
	}
	if match := lockedTelmate.FindStringSubmatch(t.run.lock); match != nil {
		constraints = match[1:]
	}
	return rangeOf(strings.Join(constraints, ",")).isBefore(releaseOf(version))
}

// isRecent reports whether the state has an argument that only recent versions of Telmate/proxmox
// write or, without a state, whether the version writes it.
func (t translation) isRecent(argument string) bool {
	if len(t.stored) > 0 {
		return t.stored[0].get(argument) != ""
	}
	return t.module.telmateCandidate() >= firstDefault[argument]
}

// isEarly reports whether Telmate/proxmox is older than 3.0.1-rc4, which added ciupgrade.
func (t translation) isEarly() bool { return !t.isRecent("ciupgrade") }

// keepsClonedNetwork reports whether Telmate/proxmox leaves a clone the network, USB and PCI devices
// that are not configured. It does before 3.0.1-rc5, which also added pcis to the state.
func (t translation) keepsClonedNetwork() bool {
	if len(t.stored) > 0 {
		return t.stored[0]["hostpci"] != nil && t.stored[0]["pcis"] == nil
	}
	const firstToRemove = 5
	return t.module.telmateCandidate() < firstToRemove
}
