package firewall

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/traffic"
	"terraform-provider-proxmox/internal/proxmox"
)

func TestOnlyRulesThatAcceptByAChangingSetArePaused(t *testing.T) {
	t.Parallel()
	for text, staysEnabled := range map[string]bool{
		"in ACCEPT from +both": false,
		"out ACCEPT to +both":  false,
		"out DROP to +both":    true,
		"out ACCEPT to +other": true,
	} {
		rules := paused([]proxmox.FirewallRule{traffic.Rule(text)}, map[string]bool{"+both": true})
		if rules[0].Enabled != staysEnabled {
			t.Errorf("%s: enabled is %t, want %t", text, rules[0].Enabled, staysEnabled)
		}
	}
}

func TestOnlyAGuestHasSourceFilters(t *testing.T) {
	t.Parallel()
	for _, isOfGuest := range []bool{true, false} {
		got := usages{isOfGuest: isOfGuest}.of("+ipfilter-net0", usage{blocks: true})
		if want := (usage{allows: isOfGuest, blocks: true}); got != want {
			t.Errorf("of a guest: %t: the usage is %+v, want %+v", isOfGuest, got, want)
		}
	}
}
