package remedies

import (
	"net/http"
	"slices"
	"strings"
	"testing"
)

// hasVolumes checks the names of the guest's disks on local-lvm.
func hasVolumes(want ...string) action {
	return func(u *user) {
		var got []string
		for _, v := range u.lab.Volumes() {
			if name, found := strings.CutPrefix(v.ID, "local-lvm:vm-20000-"); found && name != "cloudinit" {
				got = append(got, name)
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			u.t.Errorf("the guest has the volumes %v, want %v", got, want)
		}
	}
}

var needsCheckedReinstall = do(applied("storage", "local-lvm", "wait_for", "agent", "reinstall.trigger", "1"), set("reinstall.trigger", "2"))

func TestAVMThatIsStoppedAfterThePlanKeepsItsOldDisks(t *testing.T) {
	t.Parallel()
	isRefused := do(needsCheckedReinstall, func(u *user) {
		saved := u.plan()
		saved.Planning.WantContains(u.t, "If it does not become ready")
		stoppedByHand(u)
		u.finish(saved).Errors().WantContains(u.t, "has changed since the plan", "is stopped now")
	}, hasVolumes("disk-0"))
	isReinstalled := do(apply, hasVolumes("disk-1"), isSettled)
	for _, group := range []action{do(), set("rolling_update.group", "web")} {
		begins := do(group, isRefused)
		story(t, vm, begins, planSays("Nothing checks"), isReinstalled, has("status", "stopped"))
		story(t, vm, begins, startedByHand, isReinstalled, has("status", "running"))
	}
}

func TestAReinstallWithoutChecksLeavesAVMStoppedThatIsStoppedAfterThePlan(t *testing.T) {
	t.Parallel()
	story(t, vm, applied("reinstall.trigger", "1"), set("reinstall.trigger", "2"),
		applySays("since the plan", 0, stoppedByHand), refreshOnly, has("status", "stopped"), isSettled)
}

func TestAReinstallRestartsAVMThatIsStartedAfterThePlan(t *testing.T) {
	t.Parallel()
	runsAgain := do(applySays("since the plan", 0, startedByHand), refreshOnly, has("status", "running"), isSettled)
	story(t, vm, stopped, needsCheckedReinstall, runsAgain)
	story(t, vm, stopped, needsCheckedReinstall, startedByHand, failsOnce(http.MethodPost, ".*/status/shutdown"), stoppedByHand, runsAgain)
}

func TestAReinstallChecksAVMThatRunsAlthoughPowerIsStopped(t *testing.T) {
	t.Parallel()
	fails := do(stopped, needsCheckedReinstall, startedByHand, planSays("If it does not become ready"), isInterruptedAtTheStart)
	finishes := do(hasVolumes("disk-0", "disk-1"), startedByHand, planSays("once the VM is ready"), apply, hasVolumes("disk-1"), has("status", "running"), isSettled)
	story(t, vm, fails, finishes)
	story(t, vm, fails, apply, isSettled, finishes)
}

func TestAReinstallDoesNotRestartAVMThatMustBeStopped(t *testing.T) {
	t.Parallel()
	for _, mustBeStopped := range []action{do(stopped, set("enforce_power", true)), set("ha.state", "stopped")} {
		story(t, vm, mustBeStopped, needsCheckedReinstall, applySays("since the plan", 0, startedByHand), isSettled, has("status", "stopped"))
	}
}

func TestHAStartsAStoppedGuestAfterItsReinstall(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, applied("ha.state", "started", "reinstall.trigger", "1"), stoppedByHand,
			applied("reinstall.trigger", "2"), has("status", "running"), isSettled)
	})
	story(t, vm, set("ha.state", "started", "reinstall.rollback", true), needsCheckedReinstall, stoppedByHand,
		planSays("is not rolled back"), apply, has("status", "running"), hasVolumes("disk-1"), isSettled)
}

func TestThePlanOfARetryAnnouncesTheCheckOfAVMThatItsReinstallHasStopped(t *testing.T) {
	t.Parallel()
	story(t, vm, needsCheckedReinstall, isInterruptedAtTheStart, set("reinstall.trigger", "3"),
		planSays("If it does not become ready"), apply, has("status", "running"), hasVolumes("disk-2"), isSettled)
}
