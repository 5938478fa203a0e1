package remedies

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

const unknownText = "words that no version has used"

func rewords(path string, times int) action {
	return func(u *user) {
		u.lab.InjectFault(u.t, pvelab.Fault{Path: path, Status: http.StatusInternalServerError, Text: unknownText, Times: times})
	}
}

func TestWaitOutlastsUnknownErrors(t *testing.T) {
	t.Parallel()
	story(t, vm, rewords(".*/agent/ping", 2), applied("agent.enabled", true, "wait_for", "agent"), has("provisioned", "true"), isSettled)
}

func TestLastingUnknownErrorOfAWaitIsShown(t *testing.T) {
	t.Parallel()
	waits := set("agent.enabled", true, "wait_for", "agent", "timeouts", object{"create": "1m", "update": "1m"})
	story(t, vm, waits, rewords(".*/agent/ping", -1), func(u *user) {
		said := u.finish(u.plan())
		u.must(said)
		said.WantContains(u.t, "not fully provisioned", unknownText)
	})
	story(t, vm, waits, stopped, apply, rewords(".*/agent/ping", -1), set("power", "running"), failsInApply(unknownText))
}

func TestUnknownErrorHidesNoDeletedGuest(t *testing.T) {
	t.Parallel()
	for _, s := range []subject{vm, template, container} {
		story(t, s, apply, rewords(s.path+"/pending", -1), cannotBeIgnored(unknownText), destroyedInPVE, refreshOnly, func(u *user) {
			if u.managed.State != nil {
				u.t.Errorf("the deleted guest stays in the state: %v", u.managed.State)
			}
		})
	}
}
