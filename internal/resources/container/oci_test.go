package container_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

const appImage, dottedImage = "local:vztmpl/app_1.tar", "local:vztmpl/elasticsearch_8.tar"

func labWithOCIImages(t *testing.T) (*protocol.Lab, *protocol.Resource) {
	t.Helper()
	lab := protocolLab(t, object{"node": "pve1"})
	for _, name := range []string{"app:1", "elasticsearch:8"} {
		do(t, lab, "POST", "/nodes/pve1/storage/local/oci-registry-pull", "reference", "docker.io/library/"+name)
	}
	return lab, lab.Manage(t, "proxmox_container")
}

func TestInterfaceAddedToAnOCIContainerKeepsItsAddress(t *testing.T) {
	t.Parallel()
	second := object{"bridge": "vmbr0", "ipv4": object{"address": "10.94.0.5/24"}}
	for name, given := range map[string]object{
		"an image":             {"template": appImage},
		"another console mode": {"template": appImage, "console": object{"mode": "shell"}},
		"a system":             {},
		"a wrapper of an init": {"entrypoint": "/usr/local/bin/before-init"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab, guest := labWithOCIImages(t)
			config := placed(given).With(t, "reboot", "auto").With(t, "timeouts.update", "30s")
			run(t, guest, protocol.Step{Config: config})
			config = config.With(t, "network.net1", second).With(t, "wait_for", "addresses")
			wantManaged := func(want bool) {
				t.Helper()
				if stored := configOf(t, lab, 20000)["net1"]; strings.Contains(stored, "host-managed=1") != want {
					t.Fatalf("net1 is %s", stored)
				}
			}
			run(t, guest, protocol.Step{Config: config})
			wantManaged(given["template"] != nil)
			config = config.With(t, "hostname", "restarted")
			run(t, guest, protocol.Step{Config: config})
			guest.WantSettled(t, protocol.Step{Config: config})

			config = config.With(t, "wait_for", nil)
			run(t, guest, protocol.Step{Config: config.With(t, "network.net1.host_managed", false)})
			wantManaged(false)
			run(t, guest, protocol.Step{Config: config})
			wantManaged(given["template"] != nil)
		})
	}
}

func TestOCIInterfaceKeepsHostManagedWithoutItsLine(t *testing.T) {
	t.Parallel()
	lab, guest := labWithOCIImages(t)
	config := placed(object{"template": appImage, "power": "stopped"}).With(t, "network.net0.bridge", "vmbr0")
	run(t, guest, protocol.Step{Config: config.With(t, "network.net0.host_managed", true)})
	run(t, guest, protocol.Step{Config: config})
	if stored := configOf(t, lab, 20000)["net0"]; !strings.Contains(stored, "host-managed=1") {
		t.Errorf("net0 is %s", stored)
	}
	planCase{config: config.With(t, "network.net1", object{"bridge": "vmbr0", "ipv6": object{"method": "auto"}}), verb: protocol.Refused, says: "SLAAC"}.check(t, guest)
}

func TestVariableThatTheAPIRejects(t *testing.T) {
	t.Parallel()
	plain := placed(object{"template": dottedImage, "reinstall": object{"trigger": "a"}})
	mine := plain.With(t, "environment", []any{"MINE=1"})
	t.Run("creation", func(t *testing.T) {
		t.Parallel()
		_, guest := labWithOCIImages(t)
		guest.Run(t, protocol.Step{Config: mine}).Applying.Errors().WantContains(t, "discovery.type", "Remove environment")
	})
	t.Run("existing container", func(t *testing.T) {
		t.Parallel()
		lab, guest := labWithOCIImages(t)
		run(t, guest, protocol.Step{Config: plain})
		wantPlans(t, lab, guest, planCases{
			"an update":          {config: mine, verb: protocol.Refused, says: "discovery.type", omits: "single-node"},
			"a reinstall":        {config: mine.With(t, "reinstall.trigger", "b"), verb: protocol.Refused, says: "discovery.type"},
			"another image":      {config: mine.With(t, "template", appImage), verb: protocol.Update},
			"the image's values": {config: plain.With(t, "environment", []any{"VERSION=8"}), verb: protocol.Update},
		})
		run(t, guest, protocol.Step{Config: plain.With(t, "environment", []any{"VERSION=8"}).With(t, "reinstall.trigger", "b")})
	})
	t.Run("new image", func(t *testing.T) {
		t.Parallel()
		lab, guest := labWithOCIImages(t)
		old := mine.With(t, "template", appImage)
		run(t, guest, protocol.Step{Config: old})
		volumes, changes := lab.Volumes(), len(lab.PowerChanges())
		guest.Run(t, protocol.Step{Config: mine}).Applying.Errors().WantContains(t, "was not stopped", "discovery.type", "Remove environment")
		wantOnlyLost(t, lab, volumes, nil)
		if len(lab.PowerChanges()) != changes {
			t.Errorf("the power has changed: %v", lab.PowerChanges()[changes:])
		}
		guest.WantSettled(t, protocol.Step{Config: old})
		remedy := protocol.Step{Config: plain.With(t, "entrypoint", "/usr/bin/env MINE=1 /usr/bin/elasticsearch")}
		run(t, guest, remedy)
		guest.WantSettled(t, remedy)
	})
}
