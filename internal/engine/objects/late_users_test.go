package objects_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

func TestUserAddedAfterThePlanStopsTheDeletion(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	grant := func(path, role, to, principal string) objecttest.Call {
		return objecttest.Call{Method: http.MethodPut, Path: "/access/acl", Params: byhand.Params{"path": path, "roles": role, to: principal}}
	}
	guest := func(slot, device string) objecttest.Call {
		return objecttest.Creating("/nodes/pve1/qemu", byhand.Params{"vmid": 110, slot: device})
	}
	ops, bridge := o{"name": "ops"}, o{"node": "pve1", "name": "vmbr7", "bridge": o{}}
	storage := o{"name": "ops", "content": []any{"images", "backup"}, "dir": o{"path": "/srv/ops"}}
	for name, each := range map[string]struct {
		kind   string
		config o
		late   objecttest.Call
		want   string
	}{
		"group member":   {"group", ops, objecttest.Creating("/access/users", byhand.Params{"userid": "bob@pve", "groups": "ops"}), "bob@pve"},
		"group ACL":      {"group", ops, grant("/vms", "PVEAuditor", "groups", "ops"), "@ops has PVEAuditor on /vms"},
		"pool ACL":       {"pool", ops, grant("/pool/ops", "PVEAuditor", "users", "ann@pve"), "ann@pve has PVEAuditor on /pool/ops"},
		"role ACL":       {"role", o{"name": "ops", "privileges": []any{"VM.Audit"}}, grant("/vms", "ops", "users", "ann@pve"), "ann@pve has ops"},
		"user ACL":       {"user", o{"user_id": "bob@pve"}, grant("/vms", "PVEAuditor", "users", "bob@pve"), "bob@pve has PVEAuditor"},
		"bridge zone":    {"network_interface", bridge, objecttest.Creating("/cluster/sdn/zones", byhand.Params{"zone": "late", "type": "vlan", "bridge": "vmbr7"}), "late"},
		"storage volume": {"storage", storage, guest("scsi0", "ops:1"), "110"},
		"storage job":    {"storage", storage, objecttest.Creating("/cluster/backup", byhand.Params{"id": "nightly", "schedule": "daily", "all": 1, "storage": "ops"}), "nightly"},
	} {
		for how, step := range map[string]protocol.Step{"destroy": {}, "replace": {Config: each.config, Replace: true}} {
			t.Run(name+"/"+how, func(t *testing.T) {
				t.Parallel()
				lab := objecttest.NewLab(t)
				objecttest.Post(t, lab, "/access/users", byhand.Params{"userid": "ann@pve"})
				objecttest.Post(t, lab, "/cluster/sdn/zones", byhand.Params{"zone": "lab", "type": "simple"})
				object := objecttest.Created(t, lab, "proxmox_"+each.kind, each.config)
				lab.NextRun(t)
				saved := object.Save(t, step)
				each.late.Send(t, lab)
				lab.NextRun(t)
				if each.kind == "storage" && step.Replace { // The user goes on with the new storage.
					if failed := saved.Apply(t).Errors(); len(failed) > 0 {
						t.Error(failed)
					}
					return
				}
				if each.kind == "storage" {
					saved.Apply(t).Errors().Single(t, "it is in use", each.want)
					return
				}
				saved.Apply(t).Errors().Single(t, "changed since the plan", each.want)
				objecttest.WantSettled(t, lab, object, each.config)

				lab.NextRun(t)
				again := object.Run(t, step)
				if !step.Replace { // The CLI hides the warnings of -replace.
					again.Diagnostics().Warnings().WantContains(t, each.want)
				}
				if failed := again.Diagnostics().Errors(); len(failed) > 0 {
					t.Errorf("after a plan that finds the user: %s", failed)
				}
			})
		}
	}
}

// Removing the first name from a list under count gives each resource the name of the next.
func TestReplacementByTheNameOfAnotherResourceKeepsItsOwnUsers(t *testing.T) {
	t.Parallel()
	for _, tainted := range []bool{false, true} {
		lab := objecttest.NewLab(t)
		first, second := objecttest.Created(t, lab, "proxmox_group", o{"name": "dev"}), objecttest.Created(t, lab, "proxmox_group", o{"name": "ops"})
		objecttest.Post(t, lab, "/access/users", byhand.Params{"userid": "ann@pve", "groups": "dev"})
		first.Tainted = tainted
		lab.NextRun(t)
		wantApplied(t, lab, second.Save(t, protocol.Step{}), first.Save(t, protocol.Step{Config: o{"name": "ops"}}))
	}
}

func TestGuestMayJoinAVNetThatLosesASubnet(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.Post(t, lab, "/cluster/sdn/zones", byhand.Params{"zone": "lab", "type": "simple"})
	objecttest.Created(t, lab, "proxmox_sdn_vnet", o{"name": "ops", "zone": "lab"})
	saved := objecttest.Created(t, lab, "proxmox_sdn_subnet", o{"vnet": "ops", "cidr": "10.7.0.0/24"}).Save(t, protocol.Step{})
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 110, byhand.Params{"net0": "virtio,bridge=ops"}))
	wantApplied(t, lab, saved)
}

// Each of two storages on one directory lists the volumes that guests name by the other.
func TestDestroyOfTwoStoragesOnOneDirectory(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	storage := func(name string) *protocol.Resource {
		return objecttest.Created(t, lab, "proxmox_storage", o{"name": name, "content": []any{"images"}, "dir": o{"path": "/srv/ops"}})
	}
	used, twin := storage("used"), storage("twin")
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 110, byhand.Params{"scsi0": "used:1"}))
	objecttest.Post(t, lab, "/nodes/pve1/storage/twin/content", byhand.Params{"vmid": 110, "filename": "vm-110-disk-0.raw", "size": "1G"})
	lab.NextRun(t)
	used.Save(t, protocol.Step{}).Planning.Errors().Single(t, "it is in use", "110")
	wantApplied(t, lab, twin.Save(t, protocol.Step{}))
}

// wantApplied applies plans in order, each with empty caches.
func wantApplied(t *testing.T, lab *protocol.Lab, plans ...*protocol.Saved) {
	t.Helper()
	for _, saved := range plans {
		lab.NextRun(t)
		if failed := append(saved.Planning.Errors(), saved.Apply(t).Errors()...); len(failed) > 0 {
			t.Error(failed)
		}
	}
}
