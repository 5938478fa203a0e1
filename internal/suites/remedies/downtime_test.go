package remedies

import (
	"net/http"
	"testing"
)

func TestAPauseIsAnnouncedUnlessTheDiffShowsIt(t *testing.T) {
	t.Parallel()
	const warning = "is paused by this apply"
	paused := set("power", "paused")
	for name, actions := range map[string]action{
		"running": do(apply, paused, isNotTold(warning), apply, has("status", "paused"), set("on_boot", true), isNotTold(warning)),
		"resumed": do(paused, set("enforce_power", true), apply, inPVE(http.MethodPost, "status/resume", nil), planSays(warning), apply, isSettled),
		"new":     do(paused, isNotTold(warning)),
		"stopped": do(stopped, apply, paused, isNotTold(warning)),
	} {
		t.Run(name, func(t *testing.T) { story(t, vm, actions) })
	}
}
