package seediso_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestNullInterfaceIsNotListed(t *testing.T) {
	t.Parallel()
	iso := newLab(t).Manage(t, "proxmox_seed_iso")
	config := protocol.Object{"storage": "seeds", "user_data": "#cloud-config\nhostname: web\n", "interfaces": protocol.Object{
		"eth0": protocol.Object{"mac_address": "BC:24:11:00:00:01", "ipv4": protocol.Object{"method": "dhcp"}},
	}}
	iso.Apply(t, config)
	image := iso.State["volume_id"]
	step := protocol.Step{Config: config.With(t, `interfaces["eth1"]`, nil)}
	if saved := iso.Run(t, step); saved.Verb == protocol.Replace || len(saved.Diagnostics()) != 0 || iso.State["volume_id"] != image {
		t.Errorf("%s gives %v, want %v: %s", saved.Verb, iso.State["volume_id"], image, saved.Diagnostics())
	}
	iso.WantSettled(t, step)
}
