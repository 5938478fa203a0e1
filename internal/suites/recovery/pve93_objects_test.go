package recovery_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// labWithVNet starts a lab of PVE 9.3 with the applied VNet web in the zone lab.
func labWithVNet(t *testing.T) *protocol.Lab {
	t.Helper()
	lab := objecttest.LabOf(t, "9.3")
	do(t, lab, "POST", "/cluster/sdn/zones", "zone", "lab", "type", "simple")
	do(t, lab, "POST", "/cluster/sdn/vnets", "vnet", "web", "zone", "lab", "vlanaware", "1")
	do(t, lab, "PUT", "/cluster/sdn")
	return lab
}

var vnetFirewall = object{"scope": object{"vnet": "web"}, "foreign": true, "rules": []any{object{"direction": "forward", "action": "ACCEPT"}}}

func TestTheFirewallOfADeletedVNetIsGone(t *testing.T) {
	t.Parallel()
	lab := labWithVNet(t)
	firewall := objecttest.Created(t, lab, "proxmox_firewall", vnetFirewall)
	do(t, lab, "DELETE", "/cluster/sdn/vnets/web")
	do(t, lab, "PUT", "/cluster/sdn")
	lab.NextRun(t)
	if diagnostics := firewall.Refresh(t); len(diagnostics) > 0 || firewall.State != nil {
		t.Errorf("the state is %v: %s", firewall.State, diagnostics)
	}
	objecttest.PlanOf(t, lab, firewall, vnetFirewall).Errors().Single(t, "The VNet is not applied")
}

func TestWhatTheTokenCannotSeeKeepsItsState(t *testing.T) {
	t.Parallel()
	lab := labWithVNet(t)
	firewall := objecttest.Created(t, lab, "proxmox_firewall", vnetFirewall)
	resources := []*protocol.Resource{firewall, objecttest.Created(t, lab, "proxmox_cluster_options", object{"max_workers": 3})}
	lab.Restrict(t, map[string]string{"/vms": "VM.Audit", "/nodes": "Sys.Audit"})
	for _, each := range resources {
		before := each.State
		diagnostics := each.Refresh(t)
		isExplained := len(diagnostics.Errors()) == 0 && diagnostics.Contains(".Audit") && diagnostics.Contains("last known state is kept")
		if !isExplained || each.State == nil || len(protocol.Differences(before, each.State)) > 0 {
			t.Errorf("the state %v has become %v: %s", before, each.State, diagnostics)
		}
	}
	firewall.DestroyUnplanned(t).Warnings().Single(t, "was not reset", "SDN.Audit")
}

func TestOnlyRootManagesRootSince93(t *testing.T) {
	t.Parallel()
	token := object{"user_id": "root@pam", "name": "monitoring"}
	objecttest.Created(t, objecttest.LabOf(t, "9.2"), "proxmox_user_token", token)

	lab := objecttest.LabOf(t, "9.3")
	wantRejected := func(r *protocol.Resource, config object) {
		t.Helper()
		_, diagnostics := r.Plan(t, config)
		diagnostics.Errors().Single(t, "only root@pam", "password", "ignore_checks")
	}
	root, commented := objecttest.Imported(t, lab, "proxmox_user", "root@pam"), object{"user_id": "root@pam", "comment": "Root"}
	wantRejected(root, commented)
	wantRejected(lab.Manage(t, "proxmox_user_token"), token)
	wantRejected(lab.Manage(t, "proxmox_user"), object{"user_id": "ann@pam", "password_wo": "a long password"})
	objecttest.Created(t, lab, "proxmox_user", object{"user_id": "bob@pam"})

	withToken := lab.Block()
	lab.LoginAsRoot(t)
	objecttest.Settle(t, lab, root, commented)
	created := objecttest.Created(t, lab, "proxmox_user_token", token)

	lab.Reconfigure(t, object{"username": nil, "password": nil, "token_id": withToken["token_id"], "token_secret": withToken["token_secret"]})
	objecttest.WantSettled(t, lab, created, token)
	wantRejected(created, token.With(t, "rotate_when", "2"))
	wantRejected(created, nil)
	lab.Reconfigure(t, object{"ignore_checks": []any{"privileges"}})
	_, diagnostics := created.Plan(t, nil)
	diagnostics.Warnings().Single(t, "only root@pam")
}

func TestATokenKeepsItsExpiryWhileThePolicyChanges(t *testing.T) {
	t.Parallel()
	policy := object{"token_policy": object{"max_lifetime_seconds": 2592000, "default_to_max_lifetime": true}}
	lab := objecttest.LabOf(t, "9.3")
	config := object{"user_id": "terraform@pve", "name": "ci"}
	options := objecttest.Created(t, lab, "proxmox_cluster_options", object{})
	token := objecttest.Created(t, lab, "proxmox_user_token", config.With(t, "expires_at", "2099-01-01T00:00:00Z"))
	for i, next := range []object{policy, {}} {
		edited := config.With(t, "comment", fmt.Sprint("Edit ", i))
		lab.NextRun(t)
		options.Plan(t, next)
		first, _ := token.Plan(t, edited)
		lab.NextRun(t)
		options.Apply(t, next)
		second, _ := token.Plan(t, edited)
		first.After.Want(t, object{"expires_at": "2099-01-01T00:00:00Z"})
		second.After.Want(t, object{"expires_at": "2099-01-01T00:00:00Z"})
	}
}

func TestSeveralSearchDomains(t *testing.T) {
	t.Parallel()
	config := object{"node": "pve1", "dns": object{"servers": []any{"192.0.2.1"}, "search_domain": "a.test b.test"}}
	older := objecttest.LabOf(t, "9.2")
	objecttest.PlanOf(t, older, older.Manage(t, "proxmox_node_settings"), config).Errors().Single(t, "search domain", "9.3")

	lab := objecttest.LabOf(t, "9.3")
	node := objecttest.Created(t, lab, "proxmox_node_settings", config)
	do(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "100", "ide2", "local-lvm:cloudinit")
	lab.NextRun(t)
	objecttest.Settle(t, lab, node, config.With(t, "dns.search_domain", "a.test"))
	objecttest.PlanOf(t, lab, node, config.With(t, "dns.search_domain", "b.test a.test")).Single(t, "SSH host keys")
}

func TestValuesThat93Rejects(t *testing.T) {
	t.Parallel()
	limited := func(limit string) object {
		return object{"scope": object{"cluster": true}, "foreign": true, "options": object{"log_rate_limit": limit}}
	}
	forward := []any{object{"direction": "forward", "action": "ACCEPT", "interface": "vmbr0"}}
	for _, c := range []struct {
		kind   string
		config object
		words  string
	}{
		{"firewall", object{"scope": object{"node": "pve1"}, "foreign": true, "rules": forward}, "cannot have an interface"},
		{"firewall", limited("enable=1,rate=1/day"), "Lower burst to 1"},
		{"firewall", limited("1,rate=10001/second"), "10000 messages"},
		{"firewall", limited("enable=1,rate=1/day,burst=1"), ""},
		{"firewall", limited("enable=0,rate=1/day"), ""},
		{"cluster_options", object{"next_id": object{"lower": 500, "upper": 500}}, "next_id is empty"},
		{"cluster_options", object{"next_id": object{"upper": 100}}, "next_id is empty"},
		{"cluster_options", object{"next_id": object{"lower": 500, "upper": 501}}, ""},
	} {
		create(t, objecttest.LabOf(t, "9.2"), c.kind, c.config)
		lab := objecttest.LabOf(t, "9.3")
		if c.words == "" {
			create(t, lab, c.kind, c.config)
		} else {
			objecttest.PlanOf(t, lab, lab.Manage(t, "proxmox_"+c.kind), c.config).Errors().Single(t, c.words)
		}
	}
}

func TestANewVolumeGroupOnATargetWithImages(t *testing.T) {
	t.Parallel()
	const lun = "san:0.0.1.scsi-36"
	lab := objecttest.LabOf(t, "9.3")
	target := object{"name": "san", "iscsi": object{"portal": "192.0.2.9", "target": "iqn.2003-01.org.example:disks"}}
	san := objecttest.Created(t, lab, "proxmox_storage", target)
	protocol.Must(t, lab.AddLUN(lun, 1<<30))
	disks, config := lab.Manage(t, "proxmox_storage"), object{"name": "disks", "lvm": object{"volume_group": "vg0", "base": lun}}
	saved := disks.Run(t, step{Config: config})
	saved.Planning.Single(t, `content = ["none"]`)
	saved.Applying.Errors().Single(t, "serves disk images")
	objecttest.Settle(t, lab, san, target.With(t, "content", []any{"none"}))
	objecttest.Settle(t, lab, disks, config)
}

func TestNewOptionsOf93KeepAnOperatorsValue(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind, path, attribute string
		config                object
		key, byHand           string
		value                 bool
	}{
		{"replication_job", "/cluster/replication/110-0", "freeze_fs", object{"id": "110-0", "target": "pve2"}, "skip-freeze-fs", "1", false},
		{"storage", "/storage/disks", "lvm.discard_removed", object{"name": "disks", "lvm": object{"volume_group": "pve"}}, "on-volume-remove", "discard=1", true},
	} {
		lab := objecttest.LabOf(t, "9.3")
		objecttest.After(objecttest.UnmanagedZFSGuest...)(t, lab)
		r := objecttest.Created(t, lab, "proxmox_"+c.kind, c.config)
		wantStored := func(want string) {
			t.Helper()
			if got := fmt.Sprint(objecttest.StoredObject(t, lab, c.path)[c.key]); got != want {
				t.Errorf("%s is %s, want %s", c.key, got, want)
			}
		}
		objecttest.Settle(t, lab, r, c.config.With(t, c.attribute, c.value))
		wantStored(c.byHand)
		objecttest.Settle(t, lab, r, c.config)
		wantStored("<nil>")
		do(t, lab, "PUT", c.path, c.key, c.byHand)
		objecttest.WantSettled(t, lab, r, c.config)
		wantStored(c.byHand)
	}
}

func TestAVNetInAPool(t *testing.T) {
	t.Parallel()
	lab := labWithVNet(t)
	whole := objecttest.Created(t, lab, "proxmox_pool_vnet", object{"pool": "terraform", "vnet": "web"})
	config := object{"pool": "terraform", "vnet": "web/20"}
	vlan := objecttest.Created(t, lab, "proxmox_pool_vnet", config)
	objecttest.Settle(t, lab, whole, nil)
	objecttest.WantSettled(t, lab, vlan, config)

	do(t, lab, "POST", "/cluster/sdn/zones", "zone", "other", "type", "simple")
	do(t, lab, "PUT", "/cluster/sdn/vnets/web", "zone", "other")
	do(t, lab, "POST", "/cluster/sdn/vnets", "vnet", "pending", "zone", "other")
	whole.Apply(t, object{"pool": "terraform", "vnet": "pending"}).Errors().Single(t, "is not applied", "depends_on")
	do(t, lab, "PUT", "/cluster/sdn")
	objecttest.WantSettled(t, lab, vlan, config)
	objecttest.Settle(t, lab, vlan, nil)
	objecttest.Settle(t, lab, vlan, config)

	do(t, lab, "DELETE", "/cluster/sdn/vnets/web")
	do(t, lab, "PUT", "/cluster/sdn")
	lab.NextRun(t)
	if diagnostics := vlan.Refresh(t); len(diagnostics) > 0 || vlan.State != nil {
		t.Errorf("a deleted VNet is in no pool, but the state is %v: %s", vlan.State, diagnostics)
	}
}
