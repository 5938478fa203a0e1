package pvelab

import (
	"regexp"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"
)

// The lab runs no programs. For a seed that customizes a template, it does what a real guest does
// in QEMU (.ci/full qemu): after cloud-init, the guest keeps reading the seed in blocks whose size
// tells the outcome. After a success it powers off when the seed is ejected.
const (
	finishProgram = "terraform-proxmox-finish"

	successRead     = 34816
	failedScript    = 14336
	failedModule    = 18432
	skippedUserData = 22528
	rebootedRead    = 26624

	signalInterval = 50 * time.Millisecond
	// bootReads and bootReadBytes are about what a guest reads from its seed while it boots.
	bootReads, bootReadBytes = 37, 155648
	// firmwareReadBytes is the one sector in which SeaBIOS looks for a boot record.
	firmwareReadBytes = 2048
)

// SkipCloudInit makes a guest boot without running cloud-init, like an image that lacks it. Passing
// false clears the fault. The guest need not exist yet.
func (f *Faults) SkipCloudInit(vmid int, skip bool) {
	f.lab.locked(func() { f.lab.withoutCloudInit[vmid] = skip })
}

// failingCommand matches the commands that the lab knows to fail.
var failingCommand = regexp.MustCompile(`^(false|/bin/false|exit [1-9]\d*)$`)

// scriptFails reports whether user data's script or runcmd ends in an error. Without "set -e", only
// the last command counts.
func scriptFails(userData string) bool {
	commands := strings.Split(strings.TrimSpace(userData), "\n")
	if !strings.HasPrefix(userData, "#!") {
		var config struct{ Runcmd []yaml.Node }
		_ = yaml.Unmarshal([]byte(userData), &config) // Invalid YAML runs nothing.
		commands = nil
		for _, command := range config.Runcmd {
			words := []string{command.Value}
			for _, word := range command.Content {
				words = append(words, word.Value)
			}
			commands = append(commands, strings.Split(strings.TrimSpace(strings.Join(words, " ")), "\n")...)
		}
	}
	strict := false
	for i, command := range commands {
		command = strings.TrimSpace(command)
		strict = strict || strings.HasPrefix(command, "set -e")
		if failingCommand.MatchString(command) && (strict || i == len(commands)-1 || strings.HasPrefix(command, "exit")) {
			return true
		}
	}
	return false
}

// beginCustomization decides what a booting guest will signal.
func (l *Lab) beginCustomization(g *guest, seed *guestSeed) {
	switch {
	case !seed.customizes:
		return
	case g.customized == seed.instance:
		seed.signal = rebootedRead
	case seed.scriptFails:
		seed.signal = failedScript
	case l.cloudInitErrors[g.vmid] != "":
		seed.signal = failedModule
	case len(seed.errors) > 0:
		seed.signal = skippedUserData
	default:
		seed.signal = successRead
	}
	g.customized = seed.instance
}

// signals returns how often a guest has read its seed to signal.
func (l *Lab) signals(g *guest) int64 {
	if seed := g.run.seed; seed.ejected {
		return seed.signals
	}
	return max(0, int64(-(l.untilUp(g)+cloudInitTime)/signalInterval))
}

// driveStatistics returns blockstat of a running VM's status. The lab has only the reads of a seed
// that customizes, and otherwise omits it, as PVE does when QEMU does not tell.
func (l *Lab) driveStatistics(g *guest) map[string]map[string]int64 {
	seed := g.run.seed
	if l.withoutCloudInit[g.vmid] {
		seed = l.readSeed(g) // It is in the drive, and only the firmware reads it.
	}
	if seed == nil || !seed.customizes {
		return nil
	}
	operations, bytes := int64(1), int64(firmwareReadBytes)
	if seed.signal != 0 {
		signals := l.signals(g)
		operations, bytes = bootReads+signals, bootReadBytes+signals*seed.signal
	}
	return map[string]map[string]int64{seed.slot: {"rd_operations": operations, "rd_bytes": bytes}}
}

// ejectSeed ends a guest's signal when the medium in a slot changes.
func (l *Lab) ejectSeed(g *guest, slot string) {
	run := g.run
	if run == nil || run.seed == nil || run.seed.slot != slot || run.seed.ejected {
		return
	}
	run.seed.signals, run.seed.ejected = l.signals(g), true
	if run.seed.signal != successRead || run.seed.signals == 0 {
		return
	}
	g.customized = ""
	l.tasks.workers.Go(func() {
		if l.clock.Sleep(l.server.ctx, powerdownTime) != nil {
			return
		}
		l.locked(func() {
			if g.run == run && run.seed != nil && run.seed.ejected {
				l.setRun(g, nil)
			}
		})
	})
}
