package remedies

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

var (
	startedByHand = do(inPVE(http.MethodPost, "status/start", nil), later)
	stoppedByHand = do(later, inPVE(http.MethodPost, "status/stop", nil), later)
)

// isInGroup checks whether the guest has the tag of a rolling update group in Proxmox VE.
func isInGroup(want bool) action {
	return func(u *user) {
		var config struct{ Tags string }
		protocol.Must(u.t, u.lab.Hand.Call(u.t.Context(), http.MethodGet, u.path+"/config", nil, &config))
		if strings.Contains(config.Tags, "tf-rolling.web") != want {
			u.t.Errorf("the tags are %q, want a member: %t", config.Tags, want)
		}
	}
}

func TestRemovedPowerHasNoEffect(t *testing.T) {
	t.Parallel()
	member, removed := set("rolling_update.group", "web"), do(omit("power"), apply, isSettled)
	failingHA := do(set("ha", object{}), func(u *user) {
		u.lab.InjectFault(u.t, pvelab.Fault{Method: http.MethodPost, Path: ".*/ha/resources", Status: http.StatusBadRequest, Text: "refused"})
	})
	unknownEnforcement := func(final any) action {
		return func(u *user) {
			u.managed.WantConsistentFinalPlan(u.t, u.config.With(u.t, "enforce_power", protocol.Unknown), u.config.With(u.t, "enforce_power", final))
		}
	}
	eachGuest(t, func(t *testing.T, g guest) {
		for name, actions := range map[string]action{
			"a member rejoins its group":        do(member, stopped, apply, isInGroup(false), removed, has("status", "stopped"), isInGroup(true)),
			"an imported guest joins a group":   do(stopped, apply, omit("power"), reimported, member, apply, isInGroup(true)),
			"stopped is not enforced":           do(stopped, applied("enforce_power", true), removed, startedByHand, apply, has("status", "running")),
			"running is not enforced":           do(applied("power", "running", "enforce_power", true), removed, stoppedByHand, apply, has("status", "stopped")),
			"an imported value is not enforced": do(apply, reimported, applied("enforce_power", true), stoppedByHand, apply, has("status", "stopped")),
			"stopped acts again":                do(stopped, apply, removed, startedByHand, stopped, apply, has("status", "stopped")),
			"running causes no diff":            do(applied("power", "running"), omit("power"), isSettled, stoppedByHand),
			"an ignored value stays":            do(member, stopped, apply, omit("power"), ignore("power"), isSettled, isInGroup(false)),
			"enforce_power is unknown":          do(applied("power", "running"), omit("power"), unknownEnforcement(true), unknownEnforcement(false)),
			"a backup runs": do(member, stopped, applied("vmid", 20000), omit("power"), appliesDuringBackup(20000),
				has("status", "stopped"), isInGroup(true)),
			"a failed update is reverted": do(member, stopped, apply, omit("power"), failingHA, isTold("refused"), isInGroup(true),
				stopped, omit("ha"), apply, isInGroup(false)),
		} {
			t.Run(name, func(t *testing.T) { story(t, g.subject, actions, isSettled) })
		}
	})
}

func TestAVMIsReportedAsPausedAfterPowerIsRemoved(t *testing.T) {
	t.Parallel()
	story(t, vm, applied("power", "paused"), omit("power"), apply, has("status", "paused"), isSettled,
		inPVE(http.MethodPost, "status/resume", nil), has("status", "running"), isSettled)
}

func TestAReinstallKeepsAGuestStoppedAfterPowerIsRemoved(t *testing.T) {
	t.Parallel()
	plansStopped := func(u *user) { u.plan().After.Want(u.t, object{"status": "stopped"}) }
	story(t, vm, applied("power", "running", "reinstall.trigger", "1"), stoppedByHand,
		omit("power"), set("reinstall.trigger", "2"), plansStopped, apply, has("status", "stopped"), isSettled)
	story(t, container, applied("power", "running", "reinstall.trigger", "1"), stoppedByHand,
		omit("power"), applied("reinstall.trigger", "2"), has("status", "stopped"), isSettled)
}

// The guest was started outside Terraform, so a reinstall that succeeds at once starts it again.
func TestFinishingAReinstallLeavesAGuestStoppedAsConfigured(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		begins := do(stopped, applied(g.disk, g.data, "enforce_power", false, "reinstall.trigger", "1", "reinstall.keep", []any{g.slot}),
			startedByHand, set("reinstall.trigger", "2"))
		staysStopped := do(has("status", "stopped"), apply, has("status", "stopped"), isSettled)
		story(t, g.subject, begins, apply, has("status", "running"), isSettled)
		story(t, g.subject, begins, failsOnce(http.MethodPost, ".*/status/start"), staysStopped)
		if g.resource == container.resource {
			story(t, g.subject, begins, failsOnce(http.MethodDelete, ".*/lxc/20000"), staysStopped)
		}
	})
}
