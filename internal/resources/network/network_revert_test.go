package network_test

import (
	"net/http"
	"reflect"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// breakReloads adds the bridge vmbr8, whose port is gone.
func breakReloads(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	objecttest.Post(t, lab, objecttest.NetworkPath, byhand.Params{"iface": "vmbr8", "type": "bridge", "autostart": 1, "bridge_ports": "eth2"})
	objecttest.Reload.Send(t, lab)
	protocol.Must(t, lab.Faults().UnplugNIC("pve1", "eth2"))
}

func interfacesOf(t *testing.T, lab *protocol.Lab) map[any]o {
	t.Helper()
	var all []o
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, objecttest.NetworkPath, nil, &all))
	byName := map[any]o{}
	for _, each := range all {
		delete(each, "priority")
		byName[each["iface"]] = each
	}
	return byName
}

// TestFailedActivationLeavesTheNodeAsBefore also reverts the configuration after each failure.
func TestFailedActivationLeavesTheNodeAsBefore(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	config := named("vmbr5", o{"bridge": o{"ports": []any{"eth1"}}, "ipv4": o{"address": "10.5.0.1/24"}})
	for verb, each := range map[string]struct{ from, to o }{
		"create": {nil, config}, "update": {config, objecttest.With(config, o{"mtu": 1400, "ipv4": nil})}, "destroy": {config, nil},
	} {
		for _, cause := range []string{"request", "task", "another bridge"} {
			t.Run(verb+"/"+cause, func(t *testing.T) {
				t.Parallel()
				lab := labWithCards(t)
				object := lab.Manage(t, objecttest.NetworkCourse.Kind)
				wantRun(t, object, each.from)
				switch cause {
				case "request":
					lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: objecttest.NetworkPath, Status: 500, Text: "no ifupdown2"})
				case "task":
					labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "srvreload", Exit: "ifreload failed", After: true})
				default:
					breakReloads(t, lab)
				}
				before := interfacesOf(t, lab)
				failed := object.Run(t, protocol.Step{Config: each.to}).Applying
				failed.Single(t, map[bool]string{true: "The pending changes were discarded", false: "The changes were reverted"}[cause == "request"])
				if failed.Contains("fails without the change too") != (cause == "another bridge") || failed.Contains("these lines") {
					t.Errorf("the report is wrong: %s", failed)
				}
				if after := interfacesOf(t, lab); !reflect.DeepEqual(after, before) {
					t.Errorf("the node has %v, want %v", after, before)
				}
				object.WantSettled(t, protocol.Step{Config: each.from})
			})
		}
	}
}

func TestFailedDestroyNamesTheLostLines(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	config := allowed(named("vmbr5", o{"bridge": o{"ports": []any{"eth1"}}}))
	object := newInterface(t, lab, config)
	lab.Faults().ByDHCP("pve1", "vmbr5")
	breakReloads(t, lab)
	object.Run(t, protocol.Step{}).Applying.Single(t, "The changes were reverted", "fails without the change too", "bridge port eth2 does not exist",
		`on the node: "iface vmbr5 inet dhcp" for vmbr5`)
	if bridge := interfacesOf(t, lab)["vmbr5"]; bridge["active"] == nil || bridge["method"] != "manual" {
		t.Errorf("want the bridge up and without DHCP, got %v", bridge)
	}
	object.WantSettled(t, protocol.Step{Config: config})
	protocol.Must(t, lab.Faults().PlugNIC("pve1", "eth2"))
	wantRun(t, object, nil)
}

func TestRoutingOptionsAreNotLostSilently(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.3")
	object := newInterface(t, lab, named("vmbr5", o{"bridge": o{}}))
	objecttest.Put(t, lab, objecttest.NetworkPath+"/vmbr5", byhand.Params{"type": "bridge", "vrf": "red", "ip-forward": 0})
	objecttest.Reload.Send(t, lab)
	objecttest.PlanOf(t, lab, object, named("vmbr6", o{"bridge": o{}})).Single(t, "drops options", "vrf: red", "ip-forward: 0")

	before, failure := interfacesOf(t, lab), pvelab.TaskFault{Type: "srvreload", Exit: "ifreload failed", After: true}
	labtest.InjectTask(t, lab.Lab, failure)
	object.Run(t, protocol.Step{}).Applying.Single(t, "were reverted")
	if after := interfacesOf(t, lab); !reflect.DeepEqual(after, before) {
		t.Errorf("the node has %v, want %v", after, before)
	}

	labtest.InjectTask(t, lab.Lab, failure)
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: objecttest.NetworkPath, Status: 400, Text: "unknown VRF"})
	object.Run(t, protocol.Step{}).Applying.Single(t, "were reverted", "could not restore", `"vrf red" for vmbr5`)
}

func TestFailedBondNamesTheLineThatStays(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "srvreload", Exit: "ifreload failed"})
	run := lab.Manage(t, objecttest.NetworkCourse.Kind).Run(t, protocol.Step{Config: named("bond0", o{"bond": o{"slaves": []any{"eth1"}}})})
	run.Applying.Single(t, "were reverted", `interfaces: "auto eth1" for eth1`)
}

func TestFailedRevertIsReported(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := named("vmbr7", o{"bridge": o{}})
	labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "srvreload", Exit: "ifreload failed", After: true})
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodDelete, Path: objecttest.NetworkPath + "/vmbr7", Status: 500, Text: "disk full"})
	lab.Manage(t, objecttest.NetworkCourse.Kind).Run(t, protocol.Step{Config: config}).Applying.Single(t, "failed too", "disk full", "import it as pve1/vmbr7")
	object, _ := lab.Import(t, objecttest.NetworkCourse.Kind, "pve1/vmbr7", nil)
	if failed := object.Run(t, protocol.Step{Config: config}).Diagnostics().Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
	object.WantSettled(t, protocol.Step{Config: config})
}

// TestChangeDuringTheReloadIsLeftPending expects that it is neither discarded nor activated.
func TestChangeDuringTheReloadIsLeftPending(t *testing.T) {
	t.Parallel()
	for name, exit := range map[string]string{"success": "", "failure": "ifreload failed"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := objecttest.NewLab(t)
			config := named("vmbr7", o{"bridge": o{}})
			object := newInterface(t, lab, config)
			held := lab.Hold(t, pvelab.TaskFault{Type: "srvreload", Exit: exit, After: exit != ""})
			done := make(chan protocol.Diagnostics)
			go func() { done <- object.Run(t, protocol.Step{Config: config.With(t, "mtu", 1400)}).Applying }()
			protocol.Must(t, lab.Faults().Reached(t.Context(), held))
			objecttest.PendingManualBridge.Send(t, lab)
			lab.Faults().Release(held)
			applying := <-done
			if theirs := interfacesOf(t, lab)["vmbr9"]; theirs == nil || theirs["active"] != nil {
				t.Errorf("want vmbr9 pending, got %v", theirs)
			}
			if exit == "" {
				if config = config.With(t, "mtu", 1400); len(applying) != 0 {
					t.Error(applying)
				}
			} else {
				applying.Single(t, "their revert is pending", "System > Network")
				objecttest.Reload.Send(t, lab)
			}
			object.WantSettled(t, protocol.Step{Config: config})
		})
	}
}

func TestLostResponseDoesNotRestoreAnInterfaceOutsideItsVRF(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.3")
	object := newInterface(t, lab, named("vmbr5", o{"bridge": o{}}))
	objecttest.Put(t, lab, objecttest.NetworkPath+"/vmbr5", byhand.Params{"type": "bridge", "vrf": "red"})
	objecttest.Reload.Send(t, lab)

	labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "srvreload", Exit: "ifreload failed", After: true})
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: objecttest.NetworkPath, Drop: pvelab.DropBefore})
	object.Run(t, protocol.Step{}).Applying.Single(t, "Reverting the changes failed too", "System > Network")
	wantRun(t, object, nil)
}
