package history

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

// setupTheme has containers with setup scripts, some of which fail.
var setupTheme = theme{
	guests: oneContainer, with: object{"reinstall.trigger": "first", "setup": object{"script": "true"}},
	edits: edits(setupScript, setupScript, reinstall, reinstall, disks, power, placement), acts: []string{"stop", "start"},
	danger: 0.45, drift: 0.1, replace: 0.08,
}

// hasSetupTheme reports whether a seed beyond the fixed ones has that theme. PVE 8.4 has no setup scripts.
func hasSetupTheme(seed uint64, version string) bool {
	return seed > fixedSeeds && seed%rarePeriod == 9 && version != "8.4"
}

// failingScript is one that fails in the lab.
const failingScript = "exit 3"

// setupScript edits or removes a container's script, mostly together with a reinstall.
func setupScript(e *editor) []edit {
	writeOnly := object{"script_wo": "echo " + password, "script_wo_version": len(e.history.Steps)}
	edited := e.change("setup", nil, object{"script": "echo " + e.fresh()}, object{"script": failingScript}, writeOnly)
	if e.has("reinstall") && e.chance(0.7) {
		return slices.Concat(edited, e.set("reinstall.trigger", e.fresh()))
	}
	return edited
}

// checkSetups checks that no script runs twice on a root volume, that a finished container has none in its
// configuration and none that has failed, and that an undisturbed apply runs it on each root volume that it creates.
func (r *run) checkSetups() {
	runs := map[int]pvelab.SetupRun{}
	for _, each := range r.lab.SetupRuns() {
		if _, hasRun := runs[each.Disk]; hasRun {
			r.fail("a setup script runs twice on a root volume", "%d", each.VMID)
		}
		runs[each.Disk] = each
	}
	for address, change := range r.plan.changes {
		g := r.now.guestOf(r.state.values(address))
		if typeOf(address) != containerType || g == nil || strings.Contains(g.config["description"], " creating") {
			continue
		}
		root := r.now.in(g, "rootfs").Contents.Disk
		setup, hasRun := runs[root]
		existed := slices.ContainsFunc(r.before.volumes, func(v pvelab.Volume) bool { return v.Contents.Disk == root })
		isDue := !existed && get(change.After, "setup") != nil && get(change.After, "restore_from") == nil
		switch {
		case strings.Contains(g.config["entrypoint"]+g.current["entrypoint"], "terraform-setup"):
			r.fail("a setup script stays in a finished container", "%s", address)
		case hasRun && !setup.Succeeded:
			r.fail("a container is finished although its setup script has not succeeded", "%s", address)
		case isDue && !hasRun && r.isSettled():
			r.fail("a setup script has not run on a new root volume", "%s", address)
		}
	}
}

// hasFailedScript reports whether a script has been started on the guest's root volume, and has not succeeded.
func (c complaint) hasFailedScript() bool {
	return slices.ContainsFunc(c.lab.SetupRuns(), func(run pvelab.SetupRun) bool {
		return !run.Succeeded && c.anyGuest(func(g *guest) bool { return c.now.in(g, "rootfs").Contents.Disk == run.Disk })
	})
}

func TestHistoriesWithSetupScripts(t *testing.T) {
	for seed := uint64(fixedSeeds + 1); seed <= 4*fixedSeeds; seed++ {
		isFailing := (seed-1)%fixedSeeds >= fixedSeeds-failingSeeds-inheritingSeeds
		if isFailing || !hasSetupTheme(seed, versionOf(seed)) {
			continue
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if r := playSeed(t, seed, counts{}); r.failure != nil {
				t.Errorf("TestHistories shrinks this with -seed=%d -histories=1: %s", seed, r)
			}
		})
	}
}

// Each changing call of a creation and of a reinstall is the last of its apply, or loses its response.
func TestSetupSurvivesATroubleAtEachCall(t *testing.T) {
	const address = "proxmox_container.c"
	created := []edit{
		{Of: address, Value: container("c")},
		set(address, "mount_points.mp0", object{"backup": true, "path": "/mp0", "size_gib": 1}),
		set(address, "reinstall", object{"trigger": "first", "keep": []any{"mp0"}}),
	}
	for _, script := range []string{"true", failingScript} {
		withScript := set(address, "setup", object{"script": script})
		for operation, steps := range map[string][]step{
			"creation":  {{Edits: append(slices.Clone(created), withScript)}, {}},
			"reinstall": {{Edits: created}, {Edits: []edit{withScript, set(address, "reinstall.trigger", "second")}}, {}},
		} {
			for _, kind := range []troubleKind{killedAfter, lostResponse, outage} {
				t.Run(fmt.Sprint(operation, ", ", script, ", ", kind), func(t *testing.T) {
					calls := troubleEachCall(t, steps, kind)
					if calls < 4 {
						t.Errorf("only %d calls were hit", calls)
					}
				})
			}
		}
	}
}

// troubleEachCall plays the steps once for each changing call of the last but one, and returns their number.
func troubleEachCall(t *testing.T, steps []step, kind troubleKind) (calls int) {
	t.Helper()
	for ; ; calls++ {
		h := history{Version: "9.2", Storage: "local-lvm", Steps: slices.Clone(steps)}
		h.Steps[len(steps)-2].Troubles = []trouble{{Is: kind, After: calls}}
		r := playAgain(t, h)
		if r.failure != nil {
			t.Fatal(r)
		}
		if len(r.missed) > 0 {
			return calls
		}
	}
}
