package guests_test

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/pvelab"
)

func TestOperatorChangesAMemberThatWaitsForItsTurn(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	type object = protocol.Object
	const vm, container = "proxmox_vm", "proxmox_container"
	reboots, reinstalls := object{"cpu": object{"cores": 4}}, object{"reinstall": object{"trigger": "2"}}
	retags, addsDisk := object{"tags": []any{"v2"}}, object{"disks": object{"scsi1": object{"size_gib": 5, "storage": "local-lvm"}}}
	const disk, mount, tag = "local-lvm:5", "local-lvm:1,mp=/data", "legal-hold"
	for name, test := range map[string]struct {
		resource   string
		change     object
		key, value string
		// refusal is part of the error, or "" if the apply has to succeed.
		refusal string
	}{
		"a tag that the update would remove":     {vm, withAll(reboots, retags), "tags", tag, "it has got the tags legal-hold"},
		"a tag that the update leaves":           {vm, withAll(reboots, addsDisk), "tags", tag, ""},
		"a disk in a planned slot":               {vm, withAll(reboots, addsDisk), "scsi1", disk, "scsi1 contained nothing"},
		"a disk in another slot":                 {vm, withAll(reboots, addsDisk), "scsi2", disk, ""},
		"a disk in a slot that a reinstall uses": {vm, withAll(reinstalls, addsDisk), "scsi1", disk, "scsi1 contained nothing"},
		"a disk that a reinstall leaves":         {vm, reinstalls, "scsi2", disk, ""},
		"a volume that a reinstall would delete": {container, reinstalls, "mp3", mount, "mp3 contained nothing"},
		"a tag that a reinstall would remove":    {container, withAll(reinstalls, retags), "tags", tag, "it has got the tags legal-hold"},
		"a tag that a reinstall carries over":    {container, reinstalls, "tags", tag, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				const second = 20001
				lab := leftoversLab(t, test.resource)
				var members [2]*protocol.Resource
				var next [2]object
				for i := range members {
					config := object{"name": fmt.Sprint("web-", i), "node": "pve1", "template": 9000}
					if test.resource == container {
						config = withAll(withVolume(container, "local-lvm"), object{"hostname": config["name"], "power": nil})
					}
					config = withAll(config, object{
						"vmid": 20000 + i, "reboot": "auto", "tags": []any{"v1"}, "reinstall": object{"trigger": "1"},
						"rolling_update": object{"group": "web", "pause": "30s"}, "on_destroy": object{"unknown_disks": "destroy"},
					})
					members[i], next[i] = lab.Manage(t, test.resource), withAll(config, test.change)
					converge(t, members[i], config)
				}
				plans := []*protocol.Saved{members[0].Save(t, protocol.Step{Config: next[0]}), members[1].Save(t, protocol.Step{Config: next[1]})}
				lab.Restart(t)
				var applies sync.WaitGroup
				for _, plan := range plans {
					applies.Go(func() { plan.Apply(t) })
					time.Sleep(10 * time.Second)
				}
				value := strings.TrimPrefix(string(configOf(t, lab, second)[test.key])+";"+test.value, ";")
				protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, apiPathOf(t, lab, second)+"/config", byhand.Params{test.key: value}, nil))
				added, stops := configOf(t, lab, second)[test.key], len(lab.PowerChanges())
				applies.Wait()

				errors, now := plans[1].Applying.Errors(), configOf(t, lab, second)
				if now[test.key] != added || now["sata5"] != "" {
					t.Errorf("the operator set %s to %q, and the guest is now %v", test.key, added, now)
				}
				if isRefused := test.refusal != ""; isRefused != (len(errors) > 0) || isRefused != (len(lab.PowerChanges()) == stops) {
					t.Fatalf("the apply made %d power changes, and reported: %s", len(lab.PowerChanges())-stops, errors)
				}
				if test.refusal != "" {
					errors.WantContains(t, "it has changed since the plan", test.refusal, "Plan again")
				}
				converge(t, members[1], next[1])
				wantStatus(t, lab, second, "running")
			})
		})
	}
}

// The disk cannot be hotplugged, so it grows while the VM is stopped.
func TestOperatorSwapsAPendingDiskBeforeItGrows(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := leftoversLab(t, "proxmox_vm")
		vm := lab.Manage(t, "proxmox_vm")
		config := protocol.Object{"name": "one", "node": "pve1", "template": 9000}
		converge(t, vm, config)
		config = config.With(t, `disks["sata1"]`, protocol.Object{"size_gib": 1, "storage": "local-lvm"})
		converge(t, vm, config)
		config = config.With(t, `disks["sata1"].size_gib`, 5).With(t, "reboot", "auto")
		plan := vm.Save(t, protocol.Step{Config: config})
		swapped := applyWithChangeInShutdown(t, lab, plan, byhand.Params{"sata1": "local-lvm:2"})["sata1"]

		plan.Applying.Errors().WantContains(t, "it has changed since the plan", "sata1 contained")
		if now := configOf(t, lab, 20000)["sata1"]; now != swapped {
			t.Errorf("the operator's disk was %s, and is %s", swapped, now)
		}
		wantStatus(t, lab, 20000, "running")
		converge(t, vm, config)
	})
}

// applyWithChangeInShutdown applies a plan, lets an operator change the guest once it is shut down, and
// returns its configuration at that moment.
func applyWithChangeInShutdown(t *testing.T, lab *protocol.Lab, plan *protocol.Saved, change byhand.Params) map[string]codec.Text {
	t.Helper()
	shutdown, err := lab.Faults().Add(pvelab.Fault{Method: http.MethodPost, Path: ".*/status/shutdown", Hold: true})
	protocol.Must(t, err)
	var apply sync.WaitGroup
	apply.Go(func() { plan.Apply(t) })
	defer apply.Wait()
	defer lab.Faults().Release(shutdown)
	protocol.Must(t, lab.Faults().Reached(t.Context(), shutdown))
	time.Sleep(time.Second)
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, apiPathOf(t, lab, 20000)+"/config", change, nil))
	return configOf(t, lab, 20000)
}

func TestOperatorChangesAGuestThatIsDownForItsReinstall(t *testing.T) {
	t.Parallel()
	type object = protocol.Object
	vm, container := object{"name": "one", "node": "pve1", "template": 9000}, withAll(withVolume("proxmox_container", "local-lvm"), object{"power": nil})
	for name, test := range map[string]struct {
		resource  string
		config    object
		adds      object
		change    byhand.Params
		isRefused bool
	}{
		"VM":                       {resource: "proxmox_vm", config: vm},
		"container":                {resource: "proxmox_container", config: container},
		"a disk in a planned slot": {"proxmox_vm", vm, object{"disks": object{"scsi1": object{"size_gib": 1}}}, byhand.Params{"scsi1": "local-lvm:1"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := leftoversLab(t, test.resource)
				guest := lab.Manage(t, test.resource)
				converge(t, guest, withAll(test.config, object{"tags": []any{"v1"}, "reinstall": object{"trigger": "1"}}))
				next := withAll(withAll(test.config, test.adds), object{"tags": []any{"v2"}, "reinstall": object{"trigger": "2"}})
				plan, change := guest.Save(t, protocol.Step{Config: next}), byhand.Params{"tags": "legal-hold;v1", "memory": 999}
				maps.Copy(change, test.change)
				applyWithChangeInShutdown(t, lab, plan, change)

				now, errors := configOf(t, lab, 20000), plan.Applying.Errors()
				if test.isRefused != (len(errors) > 0) || now["memory"] != "999" || !strings.Contains(string(now["tags"]), "legal-hold") {
					t.Errorf("the guest is %v, and the apply reported: %s", now, errors)
				}
				wantStatus(t, lab, 20000, "running")
				converge(t, guest, next)
			})
		})
	}
}

func TestChangeOfHALeavesAnOperatorsChangeOfAnotherOption(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		const resource = "/cluster/ha/resources/vm:20000"
		lab := leftoversLab(t, "proxmox_vm")
		vm, config := lab.Manage(t, "proxmox_vm"), withVolume("proxmox_vm", "shared-nfs").With(t, "ha.max_restart", 2)
		converge(t, vm, config)
		plan := vm.Save(t, protocol.Step{Config: config.With(t, "ha.comment", "new")})
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, resource, byhand.Params{"max_restart": 7}, nil))
		said := plan.Apply(t)

		var now map[string]codec.Text
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, resource, nil, &now))
		if now["max_restart"] != "7" || now["comment"] != "new" {
			t.Errorf("the HA resource is %v, and the apply reported: %s", now, said)
		}
	})
}
