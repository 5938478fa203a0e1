package resources_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestGroupsWorkUntilAllNodesAreUpgraded(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := protocol.NewLabOf(t, pvelab.Options{Version: "8.4"}, provider.New("test")(), "full", o{"vmid_range": o{"first": 20000, "last": 20099}})
		home := o{"name": "home", "nodes": o{"pve1": 1}, "failback": false}
		web := o{"name": "web", "vmid": 20000, "template": 9000, "node": "pve1", "storage": "shared-nfs", "ha": o{"group": "home"}}
		group := objecttest.Created(t, lab, "proxmox_ha_group", home)
		vm := objecttest.Created(t, lab, "proxmox_vm", web)
		protocol.Must(t, lab.Faults().Upgrade("pve3"))
		lab.NextRun(t)

		objecttest.Settle(t, lab, group, home.With(t, "comment", "Still a group"))
		objecttest.Settle(t, lab, vm, web.With(t, "ha.comment", "Still in it"))
		objecttest.PlanOf(t, lab, group, home.With(t, "nodes", o{"pve2": 1}).With(t, "failback", true)).Single(t, "20000", "pve2")
		rule := o{"name": "ha-group-home", "guests": []any{20000}, "nodes": o{"pve1": 1}}
		objecttest.PlanOf(t, lab, lab.Manage(t, "proxmox_ha_rule"), rule.With(t, "name", "early")).Errors().Single(t, "not converted yet", "Finish the upgrade")

		protocol.Must(t, lab.Faults().Upgrade())
		lab.NextRun(t)
		if diagnostics := vm.Refresh(t); len(diagnostics) > 0 {
			t.Fatal(diagnostics)
		}
		objecttest.PlanOf(t, lab, vm, web).Errors().Single(t, "has no HA groups", "Replace ha.group with ha.failback = false")
		if diagnostics := group.Run(t, protocol.Step{NoRefresh: true}).Diagnostics(); len(diagnostics) > 0 {
			t.Errorf("a destroy of the group without a refresh: %s", diagnostics)
		}
	})
}

func TestConvertedRuleIsPrintedAsItIsNow(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "8.4")
	objecttest.Post(t, lab, "/cluster/ha/groups", byhand.Params{"group": "home", "nodes": "pve1", "nofailback": 1})
	for _, sid := range []string{"vm:9000", "vm:9001"} {
		objecttest.Post(t, lab, "/cluster/ha/resources", byhand.Params{"sid": sid, "state": "ignored", "group": "home"})
	}
	protocol.Must(t, lab.Faults().Upgrade())
	objecttest.Put(t, lab, "/cluster/ha/resources/vm:9000", byhand.Params{"failback": 1})
	objecttest.Put(t, lab, "/cluster/ha/rules/ha-group-home", byhand.Params{"type": "node-affinity", "nodes": "pve3", "affinity": "negative", "disable": 1})
	objecttest.PlanOf(t, lab, lab.Manage(t, "proxmox_ha_group"), o{"name": "home", "nodes": o{"pve1": 0}}).Single(t,
		"= [9000, 9001]", `= { "pve3" = 0 }`, `affinity = "negative"`, "enabled  = false", "for these guests: 9001.")
}
