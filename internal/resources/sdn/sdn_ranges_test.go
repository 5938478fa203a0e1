package sdn

import (
	"testing"

	"terraform-provider-proxmox/internal/engine/settings"
)

func TestDHCPRangesKeepUnmodeledOptions(t *testing.T) {
	t.Parallel()
	const longer = "start-address=10.0.0.10,end-address=10.0.0.30"
	form := settings.Items{Of: &dhcpRange}
	wanted, err := form.Parse(longer)
	got := form.Rewrite(rangesOf(`{"end-address":"10.0.0.20","later":1,"start-address":"10.0.0.10"}`), wanted)
	if err != nil || got != longer+",later=1" {
		t.Errorf("got %q, %v, want the longer range with its option", got, err)
	}
}
