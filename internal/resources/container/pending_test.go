package container_test

import (
	"net/http"
	"reflect"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestEmptyListIsNotPending(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1"})
	guest := lab.Manage(t, "proxmox_container")
	for _, note := range []string{"one", "two"} {
		given := placed(object{"vmid": 20000, "description": note, "features": object{"nesting": true, "mount": []any{}}, "dns": object{"servers": []any{}}})
		if diagnostics := guest.Apply(t, given); len(diagnostics) > 0 {
			t.Errorf("description %q: %s", note, diagnostics)
		}
		wantEmpty(t, lab, guest, given)
	}
}

// TestRebootHonorsForce uses a container that ignores the request to shut down, which PVE's reboot kills.
func TestRebootHonorsForce(t *testing.T) {
	t.Parallel()
	for _, force := range []bool{true, false} {
		lab := protocolLab(t, object{"node": "pve1"})
		guest := lab.Manage(t, "proxmox_container")
		given := func(nesting bool) object {
			return placed(object{"vmid": 20000, "reboot": "auto", "stop": object{"shutdown_timeout": "2s", "force": force}, "features": object{"nesting": nesting}})
		}
		apply(t, guest, given(false))
		lab.Faults().IgnoreShutdown(20000, true)
		if diagnostics := guest.Apply(t, given(true)); (len(diagnostics.Errors()) == 0) != force {
			t.Errorf("force = %t: %s", force, diagnostics)
		}
		refresh(t, lab, guest)
		guest.State.Want(t, object{"status": "running", "provisioned": force}) // It may still power off.
		if pending, _ := guest.State["reboot_required"].([]any); (len(pending) == 0) != force {
			t.Errorf("force = %t: reboot_required is %v", force, pending)
		}
	}
}

func TestReinstallPlansAddressesAsKnown(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1"})
	guest := lab.Manage(t, "proxmox_container")
	given := func(trigger string) object {
		return placed(object{"reinstall": object{"trigger": trigger}, "network": object{"net0": object{"bridge": "vmbr0", "ipv4": object{"address": "10.0.0.5/24"}}}})
	}
	apply(t, guest, given("1"))
	before := guest.State
	plan, diagnostics := guest.Plan(t, given("2"))
	if plan == nil {
		t.Fatal(diagnostics)
	}
	if diagnostics := plan.Apply(t); len(diagnostics) > 0 {
		t.Fatal(diagnostics)
	}
	refresh(t, lab, guest)
	for _, name := range []string{"ipv4_address", "status"} {
		if !reflect.DeepEqual(plan.After[name], before[name]) || !reflect.DeepEqual(guest.State[name], before[name]) {
			t.Errorf("%s was %v, is planned as %v, and is now %v", name, before[name], plan.After[name], guest.State[name])
		}
	}
}

func TestPlanChecksPrivilegesOnWhatACloneInherits(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, nil)
	original(t, lab, 9100, nil)
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/nodes/pve1/lxc/9100/config", byhand.Params{"net0": "name=eth0,bridge=vmbr1,tag=7"}, nil))
	lab.Restrict(t, map[string]string{
		"/vms":               "VM.Allocate VM.Audit VM.Clone VM.PowerMgmt VM.Config.Options VM.Config.Disk VM.Config.Network",
		"/storage/local-zfs": "Datastore.AllocateSpace", "/storage/local-lvm": "Datastore.Audit", "/sdn/zones/localnetwork/vmbr0": "SDN.Use",
	})
	_, diagnostics := lab.Manage(t, "proxmox_container").Plan(t, cloned(nil))
	diagnostics.Errors().Single(t, "Datastore.AllocateSpace on /storage/local-lvm", "SDN.Use on /sdn/zones/localnetwork/vmbr1/7")
	_, diagnostics = lab.Manage(t, "proxmox_container").Plan(t, cloned(object{"root_volume": object{"storage": protocol.Unknown}}))
	if diagnostics.Contains("/storage/local-lvm") {
		t.Errorf("the source's storage is required although the clone's is unknown: %s", diagnostics)
	}
}
