package pvelab

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// The lab runs no program in a container. It recognizes the entrypoint with which the provider runs a setup script,
// and reports a result as that command does: with an address of the loopback interface.

// setupTime is how long a container takes to boot and to run its setup script, at any speed, so that a client sees it run.
const setupTime = 3 * time.Second

// rebootPause is how long a container that reboots from inside counts as stopped, at any speed.
const rebootPause = 2 * time.Second

// The addresses that report a result. The first is completed with the exit status.
const (
	setupExited      = "127.83.69.%d/32"
	setupInterrupted = "127.83.70.1/32"
	setupNotStarted  = "127.83.70.2/32"
	setupMissing     = "127.83.70.3/32"
)

// SetupRun is one run of a container's setup script.
type SetupRun struct {
	VMID int
	// Disk is [VolumeContents.Disk] of the container's root volume.
	Disk   int
	Script string
	// Mounts are the sorted slots of the volumes that the container had.
	Mounts []string
	// Succeeded is set once the script has exited with status 0.
	Succeeded bool
}

// setupRun is what a root volume remembers of a script.
type setupRun struct {
	SetupRun

	id     string
	status int
	ends   time.Time
	// isInterrupted is set if the container was stopped before the script ended.
	isInterrupted bool
	// reboots is set if the script ends with a reboot, and so has no exit status.
	reboots bool
}

// hasExited reports whether the script has ended with its status.
func (r *setupRun) hasExited(now time.Time) bool {
	return !r.isInterrupted && !r.reboots && !now.Before(r.ends)
}

// setupState has the setup scripts of all containers. The maps are keyed by VMID.
type setupState struct {
	setupRuns     []*setupRun
	setupStatuses map[int]int
	setupTimes    map[int]time.Duration
	// rootKeys has root's authorized_keys, and is keyed by the [VolumeContents.Disk] of the root volume instead.
	rootKeys map[int]string
}

// FailSetup makes each setup script that starts in a container from now on exit with a status. 0 clears the
// fault. The container need not exist yet.
func (f *Faults) FailSetup(vmid int, status uint8) {
	f.lab.locked(func() {
		if f.lab.setupStatuses == nil {
			f.lab.setupStatuses = map[int]int{}
		}
		f.lab.setupStatuses[vmid] = int(status)
	})
}

// SlowSetup makes each setup script that starts in a container from now on take longer by a duration. 0 clears the
// fault. The container need not exist yet.
func (f *Faults) SlowSetup(vmid int, by time.Duration) {
	f.lab.locked(func() {
		if f.lab.setupTimes == nil {
			f.lab.setupTimes = map[int]time.Duration{}
		}
		f.lab.setupTimes[vmid] = by
	})
}

// SetupRuns returns the setup scripts that containers have started, oldest first.
func (l *Lab) SetupRuns() (runs []SetupRun) {
	l.locked(func() {
		for _, run := range l.setupRuns {
			found := run.SetupRun
			found.Succeeded = run.status == 0 && run.hasExited(l.clock.Now())
			runs = append(runs, found)
		}
	})
	return runs
}

// parseSetup returns the run's ID and the packed script in an entrypoint, or false for another command.
func parseSetup(entrypoint string) (id, packed string, ok bool) {
	_, rest, _ := strings.Cut(entrypoint, "' terraform-setup ")
	arguments := strings.Fields(rest)
	if len(arguments) != 4 {
		return "", "", false
	}
	return arguments[0], arguments[3], true
}

// writeRootKeys writes the SSH keys of a creation to its root volume, as PVE does for each OS type that it manages.
func (cr *ctCreation) writeRootKeys(conf guestConfig) {
	l := cr.c.lab
	root, err := l.volume(cr.c.node, guestconf.ParseMount(conf["rootfs"]).Volume())
	if err != nil || cr.set["ostype"] == "unmanaged" {
		return
	}
	if l.rootKeys == nil {
		l.rootKeys = map[int]string{}
	}
	l.rootKeys[root.contents.Disk] = cr.sshKeys
}

// followSetup interrupts the script of a container that stops, and starts that of a container that boots as next.
func (l *Lab) followSetup(g *guest, next *guestProcess) {
	if g.run != nil && g.run.setup != nil && !g.run.setup.hasExited(l.clock.Now()) {
		g.run.setup.isInterrupted = true
	}
	id, packed, isSetup := parseSetup(g.conf["entrypoint"])
	if next == nil || !isSetup {
		return
	}
	root, err := l.volume(g.node, guestconf.ParseMount(g.conf["rootfs"]).Volume())
	if err != nil {
		return
	}
	for _, run := range l.setupRuns {
		if run.id == id && run.Disk == root.contents.Disk {
			next.setup = run
			return
		}
	}
	next.lacksSetupTool = slices.Contains(l.removedPrograms[g.vmid], "base64") || slices.Contains(l.removedPrograms[g.vmid], "gzip")
	if next.lacksSetupTool {
		return
	}
	if packed == "-" { // The script is the comment of root's last key.
		_, packed, _ = strings.Cut(l.rootKeys[root.contents.Disk], " terraform-setup-script:")
	}
	if next.lacksSetupScript = packed == ""; next.lacksSetupScript {
		return
	}
	compressed, _ := base64.StdEncoding.DecodeString(packed) // The lab treats other text as a script without commands.
	script := unpacked(string(compressed))
	next.setup = &setupRun{
		VMID: g.vmid, Disk: root.contents.Disk, Script: script, Mounts: g.conf.mounts(),
		id: id, status: l.exitStatus(g.vmid, script), ends: l.clock.Now().Add(setupTime + l.clock.scale(l.setupTimes[g.vmid])),
	}
	l.setupRuns = append(l.setupRuns, next.setup)
	if lastLine(script) == "reboot" {
		next.setup.reboots = true
		l.tasks.workers.Go(func() { l.rebootFromInside(g, next) })
	}
}

// rebootFromInside stops a container at the end of its script, and starts it again. Neither has a task or a lock.
func (l *Lab) rebootFromInside(g *guest, run *guestProcess) {
	if l.clock.Sleep(l.server.ctx, l.clock.unscale(run.setup.ends.Sub(l.clock.Now()))) != nil {
		return
	}
	reboots := false
	l.locked(func() {
		if reboots = g.run == run; reboots {
			l.setRun(g, nil)
			l.applyCTPending(g)
		}
	})
	if !reboots || l.clock.Sleep(l.server.ctx, l.clock.unscale(rebootPause)) != nil {
		return
	}
	l.locked(func() {
		if l.guests[g.vmid] == g && g.run == nil {
			_ = l.launchCT(g.node, g.vmid) // It fails only for a container that is gone.
		}
	})
}

func lastLine(script string) string {
	script = strings.TrimRight(script, "\n")
	return script[strings.LastIndex(script, "\n")+1:]
}

// exitStatus returns the injected status, or else that of a script whose last line is like "exit 3".
func (l *Lab) exitStatus(vmid int, script string) int {
	if status := l.setupStatuses[vmid]; status != 0 {
		return status
	}
	number, exits := strings.CutPrefix(lastLine(script), "exit ")
	status, err := strconv.ParseUint(number, 10, 8)
	if !exits || err != nil {
		return 0
	}
	return int(status)
}

// loopbackAddresses returns the addresses of a running container's loopback interface.
func (l *Lab) loopbackAddresses(g *guest) []string {
	addresses := []string{"127.0.0.1/8"}
	switch run := g.run.setup; {
	case g.run.lacksSetupTool:
		addresses = append(addresses, setupNotStarted)
	case g.run.lacksSetupScript:
		addresses = append(addresses, setupMissing)
	case run == nil:
	case run.isInterrupted:
		addresses = append(addresses, setupInterrupted)
	case run.hasExited(l.clock.Now()):
		addresses = append(addresses, fmt.Sprintf(setupExited, run.status))
	}
	return append(addresses, "::1/128")
}
