package remedies

import (
	"fmt"
	"net/http"
	"regexp"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

const leftUnfinished = `"web" unfinished`

// killedCreation leaves a guest whose creation has ended before its start, and no state of it.
var killedCreation = do(endsBeforeStart, loseState)

// endsBeforeStart leaves a configured guest that is marked as unfinished. A failed start alone completes the marker.
func endsBeforeStart(u *user) {
	failsOnce(http.MethodPost, ".*/status/start")(u)
	guests, err := u.lab.Hand.Guests(u.t.Context())
	protocol.Must(u.t, err)
	for _, guest := range guests {
		if fmt.Sprint(guest.VMID) == u.managed.State["id"] {
			marker := records.Marker{UID: fmt.Sprint(u.managed.State["uid"]), VMID: guest.VMID, Creating: true}
			inPVE(http.MethodPut, guest.Path()+"/config", params{"description": marker.String()})(u)
		}
	}
}

// pastesImport imports the guest with the id in the plan's import block.
func pastesImport(u *user) {
	said := u.plan().Planning.String()
	block := regexp.MustCompile(`import \{\s+to = <address>\s+id = "(\d+)"\s+\}`).FindStringSubmatch(said)
	if block == nil {
		u.t.Fatalf("the plan has no import block: %s", said)
	}
	imports(block[1])(u)
}

func TestThePlanAfterAKilledCreation(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		for _, situation := range []action{killedCreation, do(killedCreation, later), do(set("vmid", 20000), killedCreation, later)} {
			follow(t, g.subject, []remedy{{leftUnfinished, do(situation, planSays(leftUnfinished)), either(pastesImport, inPVE(http.MethodDelete, "", nil))}})
		}
	})
}

func TestThePlanAfterAKilledCreationOfATemplate(t *testing.T) {
	t.Parallel()
	situation := do(failsOnce(http.MethodPost, ".*/template"), loseState, later, planSays(leftUnfinished))
	follow(t, template, []remedy{{leftUnfinished, situation, either(pastesImport, inPVE(http.MethodDelete, "", nil))}})
}

func TestAnUnfinishedGuestInTheStateIsNoObstacle(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		for _, flags := range []action{do(), noRefresh} {
			story(t, g.subject, endsBeforeStart, later, flags, isNotTold(leftUnfinished), apply, isSettled)
		}
	})
}

func TestThePlanAfterAKilledReplacement(t *testing.T) {
	t.Parallel()
	killedSuccessor := func(u *user) {
		old := u.managed
		do(loseState, killedCreation)(u)
		u.managed = old
	}
	situation := do(replaceable, apply, set("template", 9001), killedSuccessor, later, isForecast(forecast.Cluster, leftUnfinished), isNotTold("import"))
	follow(t, vm, []remedy{{leftUnfinished, situation, either(inPVE(http.MethodDelete, "/nodes/pve1/qemu/20001", nil))}})
}
