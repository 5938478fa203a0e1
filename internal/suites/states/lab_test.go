package states

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/pvelab"
)

type (
	o      = protocol.Object
	params = map[string]string
)

const (
	vm, container = guestconfig.KindVM, guestconfig.KindContainer
	vmid          = 20000
	// home is the guest's node, spare another that it may run on, and target that of its migration.
	home, spare, target = "pve3", "pve2", "pve1"
	// round is enough for the HA manager and the node's status to follow a change.
	round = 25 * time.Second
)

// world is a lab on the fake clock with one managed guest.
type world struct {
	*protocol.Lab
	t      *testing.T
	kind   guestconfig.Kind
	guest  *protocol.Resource
	config o
}

// inWorld creates a running guest whose configuration has more attributes.
func inWorld(t *testing.T, kind guestconfig.Kind, more o, test func(*world)) {
	t.Helper()
	protocol.OnFakeClock(t, func(t *testing.T) {
		block := o{"vmid_range": o{"first": vmid, "last": vmid + 99}, "fence_scope": o{"nodes": []any{home, spare}}}
		block["template_range"] = o{"first": vmid + 100, "last": vmid + 199}
		w := &world{Lab: protocol.NewLabOf(t, pvelab.Options{Speed: 1}, provider.New("test")(), "full", block), t: t, kind: kind}
		w.config = o{"vmid": vmid, "node": home, "allowed_nodes": []any{home, spare}, "reboot": "auto", "power": "running", "reinstall": o{"trigger": "1"}}
		w.set(o{"storage": "shared-nfs"})
		w.set(more)
		if kind == vm {
			w.guest = w.Manage(t, "proxmox_vm")
			w.set(o{"name": "app", "template": 9000})
		} else {
			w.guest = w.Manage(t, "proxmox_container")
			w.set(o{"hostname": "app", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "root_volume": o{"size_gib": 2, "storage": w.config["storage"]}})
			delete(w.config, "storage")
		}
		w.apply()
		time.Sleep(time.Minute)
		test(w)
	})
}

func (w *world) set(more o) {
	w.config = maps.Clone(w.config)
	maps.Copy(w.config, more)
}

// apply applies the configuration, which has to succeed.
func (w *world) apply() protocol.Diagnostics {
	w.t.Helper()
	diagnostics := w.guest.Run(w.t, protocol.Step{Config: w.config}).Diagnostics()
	if len(diagnostics.Errors()) > 0 {
		w.t.Fatal(diagnostics)
	}
	return diagnostics
}

func (w *world) do(method, path string, values params) any {
	w.t.Helper()
	data, err := w.Do(method, path, values)
	protocol.Must(w.t, err)
	return data
}

// listed returns a field of the guest's entry in the cluster's list, or "" if the guest is gone.
func (w *world) listed(field string) string {
	entries, _ := w.do("GET", "/cluster/resources", params{"type": "vm"}).([]any)
	for _, entry := range entries {
		if guest, _ := entry.(map[string]any); guest["vmid"] == float64(vmid) {
			return fmt.Sprint(guest[field])
		}
	}
	return ""
}

func (w *world) path(rest string) string {
	return fmt.Sprintf("/nodes/%s/%s/%d/%s", w.listed("node"), string(w.kind), vmid, rest)
}

// current returns a value of the guest's configuration that is in effect.
func (w *world) current(key string) string {
	config, _ := w.do("GET", w.path("config"), params{"current": "1"}).(map[string]any)
	return fmt.Sprint(config[key])
}

// powerChanges returns the starts and stops of the guest.
func (w *world) powerChanges() (runs []bool) {
	for _, change := range w.PowerChanges() {
		if change.VMID == vmid {
			runs = append(runs, change.Running)
		}
	}
	return runs
}

func (w *world) isUp() bool {
	changes := w.powerChanges()
	return len(changes) > 0 && changes[len(changes)-1]
}

func (w *world) service() string {
	return map[guestconfig.Kind]string{vm: "vm:", container: "ct:"}[w.kind] + fmt.Sprint(vmid)
}

func (w *world) requestHA(state string) {
	w.do("PUT", "/cluster/ha/resources/"+w.service(), params{"state": state})
}

// until waits for a condition.
func (w *world) until(holds func() bool) {
	w.t.Helper()
	for range 600 {
		if holds() {
			return
		}
		time.Sleep(time.Second)
	}
	w.t.Fatalf("the lab does not reach the state; HA has %s", w.listed("hastate"))
}

// follow does what a message advises, and nothing else.
func (w *world) follow(message protocol.Diagnostics) {
	w.t.Helper()
	id, tool, followed := fmt.Sprint(vmid), w.kind.Tool(), false
	resume := func() { w.do("POST", w.path("status/resume"), nil) }
	for _, remedy := range []struct {
		words string
		act   func()
	}{
		{tool + " unlock " + id, func() { w.Faults().Unlock(vmid) }},
		{"pct unmount " + id, func() { w.Faults().Unlock(vmid) }},
		{"qm resume " + id, resume},
		{"Check its console, and resume it", resume},
		{"crm-command arm-ha", func() { w.do("POST", "/cluster/ha/status/arm-ha", nil) }},
		{"`pve-ha-lrm` on " + home, func() { protocol.Must(w.t, w.Faults().StopHAAgent(home, false)) }},
		{"ha-manager set " + w.service() + " --state disabled", func() { w.requestHA("disabled") }},
		{"in two minutes", func() { time.Sleep(2 * time.Minute) }},
		{"Bring " + home, func() { protocol.Must(w.t, w.Faults().NodeOnline(home)) }},
		{"when the node is back", func() { protocol.Must(w.t, w.Faults().NodeOnline(home)) }},
		{"out of maintenance mode", func() { protocol.Must(w.t, w.Faults().NodeMaintenance(target, false)) }},
		{"node-maintenance disable " + target, func() { protocol.Must(w.t, w.Faults().NodeMaintenance(target, false)) }},
	} {
		if strings.Contains(message.String(), remedy.words) {
			remedy.act()
			followed = true
		}
	}
	if !followed {
		w.t.Fatalf("no remedy is advised: %s", message)
	}
	time.Sleep(2 * round)
}
