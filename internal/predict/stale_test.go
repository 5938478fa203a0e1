package predict_test

import (
	"maps"
	"testing"

	"terraform-provider-proxmox/internal/predict"
)

func TestStaleForgetsWhatTheConfigurationHasAgain(t *testing.T) {
	stale := predict.Stale{"hostname": "old", "net0.mtu": "", "net1.mtu": "", "net1.ip": "dhcp", "net2.trunks": "5"}
	stale.ForgetMatching(map[string]string{"hostname": "old", "net0": "name=eth0,bridge=vmbr0", "net1": "name=eth1,bridge=vmbr0,mtu=1400"}, nil)
	if want := (predict.Stale{"net1.mtu": "", "net1.ip": "dhcp"}); !maps.Equal(stale, want) {
		t.Errorf("got %v, want %v", stale, want)
	}
}
