package failover

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// drilled is a guest on pve3, and the rule that it is in.
type drilled struct {
	name   string
	config o
	// rule lacks its name and guests. If neighbor is set, the rule also has another guest, on that node.
	rule     o
	neighbor string
}

// drilledGuests returns guests whose fate does not depend on the load of the nodes.
func drilledGuests() []drilled {
	shared := func(kind string, more o) o { return with(onStorage(kind, "shared-nfs"), more) }
	seed := func(storage string) o {
		return shared(vm, o{"seed": o{"storage": storage, "user_data": "#cloud-config\n"}})
	}
	image := func(storage string) o {
		return shared(vm, o{"cdrom": o{"ide0": o{"volume_id": storage + ":iso/tools.iso"}}})
	}
	jumbo := func(kind string) o { return shared(kind, o{"network": o{"net0": o{"bridge": "vmbr4", "mtu": 9000}}}) }
	on := func(node string, isStrict bool) o { return o{"nodes": o{"pve3": 1, node: 1}, "strict": isStrict} }
	apart := o{"affinity": "negative"}
	return []drilled{
		{name: "shared", config: shared(vm, nil)},
		{name: "shared-container", config: shared(container, nil)},
		{name: "local-disk", config: onStorage(container, "local-lvm")},
		{name: "local-seed", config: seed("local")},
		{name: "shared-seed", config: seed("shared-nfs")},
		{name: "local-image", config: image("local")},
		{name: "shared-image", config: image("shared-nfs")},
		{name: "jumbo-fits", config: jumbo(vm), rule: on("pve2", true)},
		{name: "jumbo-exceeds", config: jumbo(vm), rule: on("pve1", true)},
		{name: "jumbo-container", config: jumbo(container), rule: on("pve1", true)},
		{name: "with-replica", config: replicated(vm), rule: on("pve2", true)},
		{name: "prefers-replica", config: replicated(container), rule: on("pve2", false)},
		{name: "prefers-another", config: replicated(container), rule: on("pve1", false)},
		{name: "pinned", config: shared(vm, nil), rule: o{"nodes": o{"pve3": 1}, "strict": true}},
		{name: "kept-from-replica", config: replicated(container), rule: apart, neighbor: "pve2"},
		{name: "driven-to-replica", config: replicated(container), rule: apart, neighbor: "pve1"},
	}
}

// TestPlanWarnsOfTheGuestsThatStayDown lets a node die after a plan without changes.
func TestPlanWarnsOfTheGuestsThatStayDown(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.addBridges("pve2", "pve3")
		for _, storage := range []string{"local", "shared-nfs"} {
			protocol.Must(t, c.Hand.UploadImage(t.Context(), "pve3", storage+":iso/tools.iso", []byte("an image")))
		}
		all := drilledGuests()
		guests := make([]*protocol.Resource, len(all))
		for i, each := range all {
			kind, nameAttribute, members := vm, "name", []any{20000 + i}
			if each.config["hostname"] != nil {
				kind, nameAttribute = container, "hostname"
			}
			all[i].config, guests[i] = with(each.config, o{"vmid": 20000 + i, nameAttribute: each.name, "ha": o{}}), c.Manage(t, kind)
			c.apply(guests[i], all[i].config)
			if each.neighbor != "" {
				members = append(members, 20050+i)
				c.apply(c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"vmid": 20050 + i, "name": each.name + "-2", "node": each.neighbor, "ha": o{}}))
			}
			if each.rule != nil {
				c.apply(c.Manage(t, "proxmox_ha_rule"), with(each.rule, o{"name": each.name, "guests": members}))
			}
		}
		time.Sleep(settling)
		plans := make([]protocol.Diagnostics, len(all))
		for i, each := range all {
			plans[i] = c.wantNoChanges(guests[i], each.config)
		}
		c.kill("pve3")
		time.Sleep(5 * settling) // Starts that wait for a volume occupy HA's workers.
		var down []string
		running := started(t, c.Lab.Lab)
		for i, each := range all {
			node := running[fmt.Sprint(20000+i)]
			if node == "" {
				down = append(down, each.name)
			}
			if plans[i].Contains(mayNotStart) != (node == "") {
				t.Errorf("%s runs on %q, and its plan had: %s", each.name, node, plans[i])
			}
		}
		if got, want := strings.Join(down, " "), "local-disk local-seed local-image jumbo-exceeds jumbo-container prefers-another pinned kept-from-replica"; got != want {
			t.Errorf("these are down: %s; want %s", got, want)
		}
	})
}
