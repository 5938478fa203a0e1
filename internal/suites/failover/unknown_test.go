package failover

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// withDefaultNode runs a test whose provider has pve3 as its default node.
func withDefaultNode(t *testing.T, test func(*testing.T, cluster)) {
	t.Helper()
	protocol.OnFakeClock(t, func(t *testing.T) {
		block := o{"vmid_range": o{"first": 20000, "last": 20099}, "defaults": o{"node": "pve3"}}
		test(t, cluster{protocol.NewLabOf(t, pvelab.Options{}, provider.New("test")(), "full", block), t})
	})
}

// silence lets pve3 fail, and waits until its broadcasts have expired and HA has recovered its guests.
func (c cluster) silence() {
	c.t.Helper()
	time.Sleep(time.Minute)
	protocol.Must(c.t, c.Faults().NodeOffline("pve3"))
	time.Sleep(settling)
	c.Restart(c.t)
}

func TestVMStaysWhileItsTemplatesNodeIsDown(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.do("POST", "/nodes/pve1/qemu/9000/clone", params{"newid": "9010", "name": "debian-13", "full": "1", "target": "pve3"})
		c.do("POST", "/nodes/pve3/qemu/9010/template", nil)
		newest := o{"name": "debian-13", "most_recent": true}
		c.read("proxmox_template", newest).Want(t, o{"vmid": 9010.0})
		config := with(onStorage(vm, "shared-nfs"), o{"node": "pve1", "template": 9010})
		reinstalled := with(config, o{"name": "web", "vmid": 20001, "reinstall": o{"trigger": "a"}})
		guest, other := c.Manage(t, vm), c.Manage(t, vm)
		c.apply(guest, config)
		c.apply(other, reinstalled)
		c.silence()

		c.WantDataSourceError(t, "proxmox_template", newest, "Node pve3 does not respond", "allow_missing")
		for _, lookup := range []o{newest, {"vmid": 9010}} {
			found, said := c.ReadDataSource(t, "proxmox_template", with(lookup, o{"allow_missing": true}))
			said.Warnings().Single(t, "Node pve3 does not respond")
			c.wantQuiet(guest, with(config, o{"template": found["vmid"]}))
			c.wantQuiet(other, with(reinstalled, o{"template": found["vmid"]}))
		}
		c.read("proxmox_template", with(newest, o{"node": "pve1"})).Want(t, o{"vmid": 9000.0})
		connection := c.Manage(t, "proxmox_connection")
		said := c.apply(connection, o{"templates": []any{9010}})
		if text := fmt.Sprint(connection.State, said); !strings.Contains(text, "pve3: does not respond") || strings.Contains(text, "qm template") {
			t.Errorf("want the template unknown, got %s", text)
		}
	})
}

func TestSilentClonesDoNotStopALookup(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.apply(c.Manage(t, vm), onStorage(vm, "shared-nfs"))
		c.silence()
		for _, isNewest := range []bool{false, true} {
			c.read("proxmox_template", o{"name": "debian-13", "most_recent": isNewest}).Want(t, o{"vmid": 9000.0})
		}
		c.WantDataSourceError(t, "proxmox_guests", o{"marked": true}, "node pve3 does not respond", "node, pool and tags")
		c.read("proxmox_guests", o{"marked": true, "node": "pve1"})
	})
}

func TestFirewallFollowsItsGuest(t *testing.T) {
	t.Parallel()
	for kind, scope := range map[string]string{vm: "vm", container: "container"} {
		onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
			c.apply(c.Manage(t, kind), with(onStorage(kind, "shared-nfs"), o{"ha": o{}}))
			firewall, config := c.Manage(t, "proxmox_firewall"), o{"scope": o{scope: 20000}, "rules": []any{o{"direction": "in", "action": "DROP"}}}
			c.apply(firewall, config)
			unrefreshed := *firewall
			c.silence()
			c.apply(firewall, config.With(t, "rules[0].action", "REJECT"))
			c.apply(firewall, config)
			c.promptly(&unrefreshed, protocol.Step{NoRefresh: true})
		})
	}
}

func TestReplacementAvoidsAnOfflineDefaultNode(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{vm, container} {
		withDefaultNode(t, func(t *testing.T, c cluster) {
			guest, config := c.Manage(t, kind), with(onStorage(kind, "shared-nfs"), o{"node": nil, "allowed_nodes": []any{"pve2", "pve1", "pve3"}, "ha": o{}})
			c.apply(guest, config)
			c.silence()
			c.plan(c.Manage(t, kind), with(config, o{"vmid": 20001, "allowed_nodes": nil})).Planning.Errors().WantContains(t, "pve3 is offline", "defaults.node")
			for _, isBack := range []bool{false, true} { // A saved plan also holds if the node returns before its apply.
				c.Restart(t)
				saved := guest.Save(t, protocol.Step{Config: config, Replace: true})
				if saved.Verb != protocol.Replace {
					t.Fatal(saved.Planning)
				}
				if isBack {
					protocol.Must(t, c.Faults().NodeOnline("pve3"))
					time.Sleep(time.Minute)
				}
				c.Restart(t)
				if failed := saved.Apply(t).Errors(); len(failed) != 0 || guest.State["node"] == "pve3" != isBack {
					t.Fatalf("the guest is on %v: %s", guest.State["node"], failed)
				}
				c.wantNoChanges(guest, config)
			}
		})
	}
}

func TestSharedStorageNeedsNoDefaultNode(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "tools.iso")
	protocol.Must(t, os.WriteFile(file, []byte("tools"), 0o600))
	withDefaultNode(t, func(t *testing.T, c cluster) {
		shared := o{"storage": "shared-nfs"}
		seed := c.Manage(t, "proxmox_seed_iso")
		c.apply(seed, with(shared, o{"user": "ops"}))
		c.silence()
		c.apply(seed, with(shared, o{"user": "admin"}))
		c.apply(seed, nil)
		for kind, config := range map[string]o{
			"proxmox_seed_iso": {"user": "ops"}, "proxmox_image": {"content": "iso", "source_file": file}, "proxmox_volume": {"name": "data", "size_gib": 1},
		} {
			r := c.Manage(t, kind)
			c.apply(r, with(shared, config))
			c.apply(r, nil)
		}
		c.read("proxmox_storage", o{"name": "shared-nfs"})
	})
}

func TestInactiveBridgeIsRejectedForAGuestThatRuns(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{vm, container} {
		onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
			c.do("POST", "/nodes/pve3/network", params{"iface": "vmbr7", "type": "bridge", "autostart": "1"})
			on := func(bridge, power string) o {
				return with(onStorage(kind, "shared-nfs"), o{"network": o{"net0": o{"bridge": bridge}}, "power": power})
			}
			guest := c.Manage(t, kind)
			for _, before := range []o{nil, on("vmbr0", "running"), on("vmbr0", "stopped"), on("vmbr7", "stopped")} {
				if before != nil {
					c.apply(guest, before)
				}
				c.plan(guest, on("vmbr7", "running")).Planning.Errors().Single(t, `Bridge "vmbr7" is not active on node pve3`, "Apply Configuration")
			}
			c.do("PUT", "/nodes/pve3/network", nil)
			c.apply(guest, on("vmbr7", "running"))
		})
	}
}

func TestHaltedVMIsReportedAndHaltsItsGroup(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		first := with(onStorage(vm, "shared-nfs"), o{
			"agent": o{"enabled": false}, "power": "running", "reboot": "auto", "rolling_update": o{"group": "shop"}, "timeouts": o{"update": "2m"},
		})
		second := with(first, o{"name": "shop-2", "vmid": 20001})
		working, halted := c.Manage(t, vm), c.Manage(t, vm)
		c.apply(working, first)
		c.apply(halted, second)
		protocol.Must(t, c.Faults().HaltVM(20001, "io-error"))
		time.Sleep(time.Minute)
		c.wantNoChanges(halted, second).Single(t, "A VM is halted", "io-error", "qm resume 20001")
		before, larger := len(c.PowerChanges()), with(first, o{"cpu": o{"cores": 3}})
		working.Run(t, protocol.Step{Config: larger}).Diagnostics().Errors().WantContains(t, "io-error")
		if changes := c.PowerChanges()[before:]; len(changes) != 0 {
			t.Errorf("the only working member was restarted: %v", changes)
		}
		c.do("POST", "/nodes/pve3/qemu/20001/status/resume", nil)
		c.wantQuiet(halted, second)
		c.apply(working, larger)
	})
}

func TestInheritedBridgeMustBeActive(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.do("POST", "/nodes/pve3/network", params{"iface": "vmbr7", "type": "bridge", "autostart": "1"})
		c.do("PUT", "/nodes/pve1/qemu/9000/config", params{"net0": "virtio,bridge=vmbr7"})
		guest, config := c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"power": "running"})
		c.plan(guest, config).Planning.Errors().Single(t, `Bridge "vmbr7" is not active`)
		c.apply(guest, with(config, o{"power": "stopped"}))
		c.plan(guest, config).Planning.Errors().Single(t, `Bridge "vmbr7" is not active`)
		c.apply(guest, with(config, o{"network": o{"net0": o{"bridge": "vmbr0"}}}))
	})
}

func TestSavedPlanHoldsIfTheDefaultNodeFailsOrReturns(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "tools.iso")
	protocol.Must(t, os.WriteFile(file, []byte("tools"), 0o600))
	seed, image := o{"user": "ops"}, o{"content": "iso", "source_file": file}
	for _, each := range []struct {
		kind    string
		config  o
		returns bool
	}{
		{"proxmox_seed_iso", seed, true},
		{"proxmox_seed_iso", seed, false},
		{"proxmox_image", image, true},
		{"proxmox_image", image, false},
		{"proxmox_volume", o{"name": "data", "size_gib": 1}, true},
	} {
		withDefaultNode(t, func(t *testing.T, c cluster) {
			r, config, change := c.Manage(t, each.kind), with(each.config, o{"storage": "shared-nfs"}), c.Faults().NodeOffline
			if each.returns {
				c.silence()
				change = c.Faults().NodeOnline
			}
			saved := r.Save(t, protocol.Step{Config: config})
			protocol.Must(t, change("pve3"))
			time.Sleep(time.Minute)
			c.Restart(t)
			if said := saved.Apply(t); len(said) != 0 || r.State["node"] != "pve3" {
				t.Fatalf("%+v: the node is %v: %s", each, r.State["node"], said)
			}
			c.wantQuiet(r, config)
			c.apply(r, nil)
		})
	}
}

func TestBackupsWarnOnlyOfANodeThatMayHaveSome(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.do("PUT", "/storage/shared-nfs", params{"content": "images,backup"})
		c.silence()
		_, said := c.ReadDataSource(t, "proxmox_backups", o{})
		said.Single(t, "Node pve3 does not respond", "set storage to a shared storage")
		c.read("proxmox_backups", o{"storage": "shared-nfs"})
	})
}
