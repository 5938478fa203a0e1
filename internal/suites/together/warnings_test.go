package together

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestRestartNamesPendingChangesOfOthers(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := twoNodes(t)
		guest := lab.Manage(t, "proxmox_vm")
		withCores := func(cores int) protocol.Step {
			return clone.with(o{"reboot": "auto", "cpu": o{"cores": cores}}).at("pve1 sata -")
		}
		settle(t, lab, guest, withCores(2))
		protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"bios": "ovmf", "memory": 512}))
		settle(t, lab, guest, withCores(4)).Single(t, "is restarted", "the change of cpu", "the pending change of bios, memory into effect")
	})
}

func TestNewTagNamesRunningGuests(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := twoNodes(t)
		objecttest.Post(t, lab, "/cluster/sdn/zones", byhand.Params{"zone": "lan", "type": "vlan", "bridge": "vmbr0"})
		vnet := lab.Manage(t, "proxmox_sdn_vnet")
		tagged := func(tag int) protocol.Step { return protocol.Step{Config: o{"name": "web", "zone": "lan", "tag": tag}} }
		vnet.Run(t, tagged(20))
		protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPut, "/cluster/sdn", nil))
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 100, byhand.Params{"net0": "virtio,bridge=web"}))
		settle(t, lab, lab.Manage(t, "proxmox_vm"), clone.with(o{"network": o{"net0": o{"bridge": "web"}}}).at("pve1 sata -"))
		time.Sleep(time.Minute) // The cluster's list lags behind.
		vnet.Save(t, tagged(30)).Planning.Single(t, "into another network", "VNet web: 20000 (user).")
	})
}

func TestGuestThatWasConvertedToATemplate(t *testing.T) {
	t.Parallel()
	for _, each := range []layout{twoDisks, twoMounts} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab, step := twoNodes(t), each.with(o{"power": "running"}).at("pve1 local-lvm local-lvm")
			guest := lab.Manage(t, "proxmox_"+each.kind)
			settle(t, lab, guest, step)
			protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, each.onFirstNode().Path()+"/status/stop", nil))
			protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, each.onFirstNode().Path()+"/template", nil, nil))
			time.Sleep(time.Minute)
			lab.NextRun(t)
			guest.Save(t, step).Planning.Single(t, "converted to a template", "-replace", "removed block")
			if failed := guest.Run(t, protocol.Step{Config: step.Config, Replace: true}).Diagnostics().Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			if said := settle(t, lab, guest, step); len(said) > 0 {
				t.Error(said)
			}
		})
	}
}
