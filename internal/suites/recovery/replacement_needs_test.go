package recovery_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestAReplacementKeepsItsGuestIfSomethingIsDeletedAfterThePlan(t *testing.T) {
	t.Parallel()
	for lost, c := range map[string]struct {
		attribute     string
		value         any
		delete, again func(*testing.T, *protocol.Lab)
	}{
		"the bridge vmbr7": {"network", object{"net0": object{"bridge": "vmbr7"}}, func(t *testing.T, lab *protocol.Lab) {
			do(t, lab, "DELETE", "/nodes/pve1/network/vmbr7")
			protocol.Must(t, lab.Hand.Task(t.Context(), "PUT", "/nodes/pve1/network", nil))
		}, func(t *testing.T, lab *protocol.Lab) {
			do(t, lab, "POST", "/nodes/pve1/network", "iface", "vmbr7", "type", "bridge", "autostart", "1")
			protocol.Must(t, lab.Hand.Task(t.Context(), "PUT", "/nodes/pve1/network", nil))
		}},
		"the pool team": {"pool", "team", func(t *testing.T, lab *protocol.Lab) {
			do(t, lab, "DELETE", "/pools", "poolid", "team")
		}, func(t *testing.T, lab *protocol.Lab) {
			do(t, lab, "POST", "/pools", "poolid", "team")
		}},
	} {
		eachGuest(t, func(t *testing.T, kind string, config object) {
			lab := newLab(t, "full")
			c.again(t, lab)
			r := create(t, lab, kind, config)
			uid, replaced := r.State["uid"], step{Config: config.With(t, c.attribute, c.value), Replace: true}
			plan := r.Save(t, replaced)
			c.delete(t, lab)
			lab.Restart(t)
			plan.Apply(t).Errors().WantContains(t, "the guest is kept", lost)
			if r.Refresh(t); r.State["uid"] != uid {
				t.Fatalf("the guest is destroyed, although %s is gone", lost)
			}
			c.again(t, lab)
			if failed := r.Run(t, replaced).Diagnostics().Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			r.WantSettled(t, step{Config: replaced.Config})
		})
	}
}

func TestAReplacementKeepsItsVMIfItsImageIsDeletedAfterThePlan(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "full")
	image := volumesOn(t, lab, "local", "import")[0]
	config := object{"name": "app", "storage": "local-lvm", "power": "stopped", "disks": object{"scsi0": object{"import_from": image}}}
	r := create(t, lab, "vm", config)
	uid, plan := r.State["uid"], r.Save(t, step{Config: config, Replace: true})
	protocol.Must(t, lab.Hand.Task(t.Context(), "DELETE", "/nodes/pve1/storage/local/content/"+image, nil))
	lab.Restart(t)
	plan.Apply(t).Errors().WantContains(t, "the guest is kept", image)
	if r.Refresh(t); r.State["uid"] != uid {
		t.Error("the VM is destroyed")
	}
}

func TestAReplacementWithAnUnknownVLANNeedsAllVLANs(t *testing.T) {
	t.Parallel()
	const bridges = "/sdn/zones/localnetwork/"
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newLabOn(t, "9.3", "full")
		config = config.With(t, "network", object{"net0": object{"bridge": "vmbr1", "vlan": 20}}).With(t, "power", "stopped")
		r, rights := create(t, lab, kind, config), guestRights()
		unknown := step{Config: config, Early: config.With(t, "network.net0.vlan", protocol.Unknown), Replace: true}
		if failed := r.Run(t, unknown).Diagnostics().Errors(); len(failed) > 0 {
			t.Fatal(failed)
		}
		rights[bridges+"vmbr0"], rights[bridges+"vmbr1/20"] = "SDN.Use", "SDN.Use"
		lab.Restrict(t, rights)
		r.Save(t, unknown).Planning.Errors().Single(t, "only some VLANs of vmbr1", "-target")
		if failed := r.Run(t, step{Config: config, Replace: true}).Diagnostics().Errors(); len(failed) > 0 {
			t.Fatal(failed)
		}
		r.WantSettled(t, step{Config: config})
	})
}

func TestAPoolGrantsItsVNet(t *testing.T) {
	t.Parallel()
	for member, isAllowed := range map[string]bool{"web/*": true, "web/50": true, "web/51": false, "web": false} {
		lab := newLabOn(t, "9.3", "full")
		do(t, lab, "POST", "/cluster/sdn/zones", "zone", "lab", "type", "simple")
		do(t, lab, "POST", "/cluster/sdn/vnets", "vnet", "web", "zone", "lab", "vlanaware", "1")
		protocol.Must(t, lab.Hand.Task(t.Context(), "PUT", "/cluster/sdn", nil))
		do(t, lab, "PUT", "/pools", "poolid", "terraform", "network", "vnet/lab/"+member)
		rights := guestRights()
		rights["/pool/terraform"] = "SDN.Use Pool.Allocate Pool.Audit"
		lab.Restrict(t, rights)
		config := containerOn("local-lvm").With(t, "network", object{"net0": object{"bridge": "web", "vlan": 50}}).With(t, "power", "stopped")
		saved := lab.Manage(t, "proxmox_container").Run(t, step{Config: config})
		if failed := saved.Diagnostics().Errors(); isAllowed && len(failed) > 0 {
			t.Errorf("with the member %s: %s", member, failed)
		} else if !isAllowed {
			saved.Planning.Errors().Single(t, "SDN.Use on /sdn/zones/lab/web/50")
		}
	}
}
