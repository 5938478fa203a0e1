package pvelab

import (
	"strings"
	"time"
)

// crashTime is how long after its boot a guest of [Faults.CrashAtBoot] ends, which is before its agent responds.
const crashTime = 6 * time.Second

// EveryBoot makes [Faults.CrashAtBoot] independent of the guest's settings.
const EveryBoot = "*"

// SlowShutdown makes a guest power off this long after the first request to shut down, also if the task has timed out
// by then. A reboot that has timed out does not start the guest again. The time is divided by [Options].Speed. Zero
// clears the fault, but does not end a shutdown that has begun. The guest need not exist yet.
func (f *Faults) SlowShutdown(vmid int, takes time.Duration) {
	f.lab.locked(func() { f.lab.shutdownTimes[vmid] = takes })
}

// CrashAtBoot ends a guest's processes six seconds after each boot at which one of its options or the user data of its
// seed contains a text. An option is written like "cores: 4", and the notes do not count. The start's task succeeds.
// [EveryBoot] matches any guest, and "" clears the fault. The guest need not exist yet.
func (f *Faults) CrashAtBoot(vmid int, text string) {
	f.lab.locked(func() { f.lab.crashesWith[vmid] = text })
}

// beginShutdown returns how long a running guest that heeds a request to shut down still needs. usual is that time
// without a fault. The caller holds the lab's lock.
func (l *Lab) beginShutdown(g *guest, usual time.Duration) time.Duration {
	if g.run == nil {
		return usual
	}
	if takes := l.shutdownTimes[g.vmid]; g.run.offAt.IsZero() && takes > 0 {
		g.run.offAt = time.Now().Add(l.clock.scale(takes))
		l.endAfter(g, takes)
	}
	if g.run.offAt.IsZero() {
		return usual
	}
	return max(0, l.clock.unscale(time.Until(g.run.offAt)))
}

// crashIfFaulty lets a guest that has begun to boot crash, if [Faults.CrashAtBoot] says so. The caller holds the lab's lock.
func (l *Lab) crashIfFaulty(g *guest) {
	if text := l.crashesWith[g.vmid]; text == EveryBoot || text != "" && g.bootsWith(text) {
		l.endAfter(g, crashTime)
	}
}

func (g *guest) bootsWith(text string) bool {
	for key, value := range g.conf {
		if key != "description" && strings.Contains(key+": "+value, text) {
			return true
		}
	}
	return g.run.seed != nil && strings.Contains(g.run.seed.userData, text)
}

// endAfter ends a guest's present process without a task. PVE's cleanup then applies the pending changes.
//
//nolint:contextcheck,nolintlint // The guest outlives the request.
func (l *Lab) endAfter(g *guest, delay time.Duration) {
	ctx, run := l.server.ctx, g.run
	l.tasks.workers.Go(func() {
		if l.clock.Sleep(ctx, delay) != nil {
			return
		}
		l.locked(func() {
			if g.run != run {
				return
			}
			l.setRun(g, nil)
			if g.kind == kindLXC {
				l.applyCTPending(g)
				return
			}
			l.applyPending(nil, g, map[string]string{}, discardLog)
		})
	})
}
