package pvelab

import (
	"strings"
	"testing"
	"time"
)

func TestSecondFactor(t *testing.T) {
	t.Parallel()
	l := seeded(t, Options{Speed: 500})
	l.SetPassword("terraform@pve", "secret")
	signIn := func() map[string]any {
		t.Helper()
		answer, _ := do(t, newClient(t, l, ""), "POST", "/access/ticket", "username=terraform@pve&password=secret").(map[string]any)
		return answer
	}
	if whole := signIn(); whole["NeedTFA"] != nil || !strings.HasPrefix(text(whole["ticket"]), "PVE:terraform@pve:") {
		t.Errorf("without a second factor: %v", whole)
	}
	l.Faults().SecondFactor("terraform@pve", true)
	half := signIn()
	if text(half["NeedTFA"]) != "1" || l.ticketUser(text(half["ticket"])) != "" {
		t.Errorf("with a second factor: %v", half)
	}
	l.Faults().SecondFactor("terraform@pve", false)
	if whole := signIn(); whole["NeedTFA"] != nil {
		t.Errorf("after removing the second factor: %v", whole)
	}
}

func TestTOTPChallenge(t *testing.T) {
	t.Parallel()
	if got := (&totpEntry{key: []byte("12345678901234567890")}).code(1); got != "287082" {
		t.Errorf("the code of the example in RFC 6238 is %s", got)
	}
	l := seeded(t, Options{})
	l.Faults().SecondFactor(rootUser, true)
	want := func(accepted bool, what, challenged string) {
		t.Helper()
		_, code := l.TOTP(rootUser)
		_, err := l.Do("POST", "/access/ticket", map[string]string{
			"username": rootUser, "password": "totp:" + code, "tfa-challenge": text(partialTicket(l, challenged)["ticket"]),
		})
		if (err == nil) != accepted {
			t.Errorf("%s: the error is %v", what, err)
		}
	}
	l.Clock().Pin(time.Now())
	want(false, "another user's challenge", "terraform@pve")
	for _, failures := range []int{7, 7, 8} {
		want(true, "a new code", rootUser)
		for range failures {
			want(false, "a used code", rootUser)
		}
		l.Clock().Pin(l.Clock().Now().Add(30 * time.Second))
	}
	want(false, "a new code after eight failures", rootUser)
}
