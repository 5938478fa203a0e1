package failover

import (
	"fmt"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// haGuest configures guest 20000 + i under HA, on a node of its own.
func haGuest(kind string, i int) o {
	config := with(onStorage(kind, "shared-nfs"), o{"ha": o{}, "vmid": 20000 + i, "node": fmt.Sprint("pve", i+1)})
	if kind == vm {
		config["name"] = fmt.Sprint("shop", i)
	}
	return config
}

func TestUnknownRuleNamesTheContainersThatMayRestart(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		const mayMigrate = "HA may migrate guests"
		plan := func(rule o) protocol.Diagnostics {
			return c.plan(c.Manage(t, "proxmox_ha_rule"), with(rule, o{"name": "web"})).Planning
		}
		nodes := o{"pve1": 1, "pve2": 1}
		c.apply(c.Manage(t, vm), haGuest(vm, 0))
		wantNone(t, plan(o{"guests": protocol.Unknown, "nodes": nodes}), mayMigrate)

		c.apply(c.Manage(t, container), haGuest(container, 1))
		time.Sleep(time.Minute)
		for _, quiet := range []o{
			{"guests": []any{protocol.Unknown}, "nodes": nodes},
			{"guests": []any{protocol.Unknown, 20001}, "nodes": nodes},
			{"guests": []any{protocol.Unknown, 20000}, "affinity": "positive"},
			{"guests": []any{20000}, "nodes": protocol.Unknown},
		} {
			wantNone(t, plan(quiet), mayMigrate)
		}
		for _, rule := range []o{
			{"guests": []any{protocol.Unknown, 20001}, "affinity": "positive"},
			{"guests": []any{20001}, "nodes": protocol.Unknown},
			{"guests": protocol.Unknown, "nodes": nodes},
		} {
			plan(rule).Single(t, mayMigrate, `restarts them: container 20001 "shop".`)
		}

		// Another rule passes the move on.
		c.apply(c.Manage(t, "proxmox_ha_rule"), o{"name": "apart", "guests": []any{20000, 20001}, "affinity": "negative"})
		plan(o{"guests": []any{20000}, "nodes": protocol.Unknown}).Single(t, mayMigrate, "container 20001")
	})
}

func TestRuleOfNewGuestsWarnsInThePlan(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		plan := func(guest, rule o) protocol.Diagnostics {
			c.plan(c.Manage(t, vm), with(with(haGuest(vm, 2), o{"vmid": nil}), guest))
			return c.Manage(t, "proxmox_ha_rule").Save(t, protocol.Step{Config: with(rule, o{"name": "web"})}).Planning
		}
		single := o{"guests": []any{protocol.Unknown}, "nodes": o{"pve3": 1}, "strict": true}
		plan(nil, single).Single(t, "permits only pve3")
		wantNone(t, plan(unchecked, single), "no other node")

		c.apply(c.Manage(t, vm), haGuest(vm, 0))
		c.apply(c.Manage(t, vm), haGuest(vm, 1))
		wantNone(t, plan(nil, o{"guests": []any{20000, protocol.Unknown}, "affinity": "negative"}), "no other node")
		plan(nil, o{"guests": []any{20000, 20001, protocol.Unknown}, "affinity": "negative"}).Single(t, "keeps 3 guests apart on 3 nodes")
	})
}

func TestRemovalOfAMemberFreesANode(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		var guests []*protocol.Resource
		for i := range 3 {
			guests = append(guests, c.Manage(t, vm))
			c.apply(guests[i], haGuest(vm, i))
		}
		c.apply(c.Manage(t, "proxmox_ha_rule"), o{"name": "apart", "guests": []any{20000, 20001, 20002}, "affinity": "negative"})
		c.wantNoChanges(guests[0], haGuest(vm, 0)).Single(t, mayNotStart, "as they are before this apply")

		wantNone(t, c.plan(guests[2], nil).Planning, "place in HA rules")
		wantNone(t, guests[0].Save(t, protocol.Step{Config: haGuest(vm, 0)}).Planning, mayNotStart)
	})
}

func TestGuestIsNotMigratedToTheNodeOfItsPartner(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{vm, container} {
		onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
			guest, config := c.Manage(t, kind), with(haGuest(kind, 1), o{"node": nil, "allowed_nodes": []any{"pve1", "pve2"}, "reboot": "auto"})
			c.apply(c.Manage(t, kind), with(haGuest(kind, 0), o{"node": "pve1"}))
			c.apply(guest, with(config, o{"node": "pve2"}))
			c.apply(c.Manage(t, "proxmox_ha_rule"), o{"name": "apart", "guests": []any{20000, 20001}, "affinity": "negative"})
			protocol.Must(t, c.Faults().NodeOffline("pve2"))
			time.Sleep(settling)
			c.wantNoChanges(guest, config).WantContains(t, "stays on pve3", "negative HA rule")

			protocol.Must(t, c.Faults().NodeOnline("pve2"))
			time.Sleep(settling)
			c.apply(guest, config)
			guest.State.Want(t, o{"node": "pve2"})
		})
	}
}

// The CLI plans a group before its guests, so their check_failover cannot turn its warning off.
func TestGroupWarnsOnlyWhenItIsNarrowedToOneNode(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{Version: "8.4"}, func(t *testing.T, c cluster) {
		group, config := c.Manage(t, "proxmox_ha_group"), o{"name": "home", "nodes": o{"pve2": 1, "pve3": 1}, "restricted": true}
		c.apply(group, config)
		c.apply(c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"ha": o{"group": "home", "check_failover": false}}))
		narrowed := c.apply(group, with(config, o{"nodes": o{"pve3": 1}}))
		narrowed.WantContains(t, "permits only pve3")
		wantNone(t, narrowed, "check_failover")
		wantNone(t, c.plan(group, with(config, o{"nodes": o{"pve3": 2}})).Planning, "permits only")
	})
}
