package resources_test

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestTokenIsNotReplacedByOneThatThePolicyRejects(t *testing.T) {
	t.Parallel()
	expiring := func(years int) protocol.Object {
		return deployToken.With(t, "expires_at", time.Now().UTC().AddDate(years, 0, 0).Format(time.RFC3339))
	}
	const twoYears = "max-lifetime=63072000"
	for name, test := range map[string]struct {
		policy, message string
		old, corrected  protocol.Object
	}{
		"no expiry":     {"require-expiry=1", "requires an expiration date", deployToken, expiring(1)},
		"only a limit":  {twoYears, "requires an expiration date", deployToken, expiring(1)},
		"a late expiry": {twoYears, "limits a token's lifetime", expiring(30), expiring(1)},
		"no separation": {"require-privilege-separation=1", "requires privilege separation", deployToken.With(t, "privilege_separation", false), deployToken},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := objecttest.LabOf(t, "9.3")
			token := objecttest.Created(t, lab, "proxmox_user_token", test.old)
			objecttest.Put(t, lab, "/cluster/options", byhand.Params{"token-policy": test.policy})
			rotation := protocol.Step{Config: test.old.With(t, "rotate_when", "2")}
			for _, step := range []protocol.Step{rotation, {Config: test.old, Replace: true}} {
				saved := token.Run(t, step)
				if saved.Verb != protocol.Refused {
					t.Fatalf("the plan passes with %s, and the apply reports %s", saved.Verb, saved.Applying)
				}
				saved.Planning.Errors().Single(t, test.message)
			}
			objecttest.WantSettled(t, lab, token, test.old)

			lab.Destroys = true
			lab.NextRun(t)
			if saved := token.Save(t, rotation); saved.Verb == protocol.Refused {
				t.Errorf("the policy blocks a destroy: %s", saved.Planning)
			}
			lab.Destroys = false

			corrected := protocol.Step{Config: test.corrected.With(t, "rotate_when", "2")}
			if failed := token.Run(t, corrected).Diagnostics().Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			token.WantSettled(t, corrected)
		})
	}
}
