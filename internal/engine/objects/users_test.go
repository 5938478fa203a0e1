package objects_test

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

type configured struct {
	kind   string
	config o
}

func TestDestroyWarnsOnlyOfUsersThatStay(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	vm := func(more o) configured {
		return configured{"vm", objecttest.With(o{"name": "web", "template": 9000, "power": "stopped"}, more)}
	}
	grant := func(principal, role, path string) configured {
		return configured{"acl", o{"principal": principal, "role": role, "path": path}}
	}
	storage := configured{"storage", o{"name": "ops", "content": []any{"images", "backup"}, "dir": o{"path": "/srv/ops"}}}
	bridge := configured{"network_interface", o{"node": "pve1", "name": "vmbr7", "bridge": o{}, "allow_lockout": true}}
	group := configured{"group", o{"name": "ops"}}
	for name, each := range map[string]struct {
		object, user configured
		want         string
	}{
		"mapping": {
			configured{"usb_mapping", o{"name": "stick", "devices": []any{o{"node": "pve1", "id": "0627:0001"}}}},
			vm(o{"usb": o{"usb0": o{"mapping": "stick"}}}), "20000",
		},
		"CPU model":      {configured{"cpu_model", o{"name": "fleet", "reported_model": "EPYC"}}, vm(o{"cpu": o{"type": "custom-fleet"}}), "20000"},
		"bridge guest":   {bridge, vm(o{"network": o{"net0": o{"bridge": "vmbr7"}}}), "20000"},
		"bridge zone":    {bridge, configured{"sdn_zone", o{"name": "lab", "vlan": o{"bridge": "vmbr7"}}}, "lab"},
		"storage disk":   {storage, vm(o{"disks": o{"scsi1": o{"storage": "ops", "size_gib": 1}}}), "20000"},
		"storage volume": {storage, configured{"volume", o{"name": "data", "storage": "ops", "size_gib": 1}}, "20000"},
		"storage job":    {storage, configured{"backup_job", o{"id": "nightly", "schedule": "02:00", "all": true, "storage": "ops"}}, "nightly"},
		"storage pool":   {storage, configured{"pool_storage", o{"pool": "tenants", "storage": "ops"}}, "tenants"},
		"group member":   {group, configured{"user", o{"user_id": "bob@pve", "groups": []any{"ops"}}}, "bob@pve"},
		"group ACL":      {group, grant("@ops", "PVEAuditor", "/"), "@ops has PVEAuditor on /"},
		"guest ACL":      {vm(nil), grant("ann@pve", "PVEAuditor", "/vms/20000"), "ann@pve:PVEAuditor:/vms/20000"},
		"guest snapshot": {vm(o{"storage": "local-lvm"}), configured{"snapshot", o{"vmid": 20000, "name": "before"}}, "before"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := objecttest.GuestLab(t)
				objecttest.Post(t, lab, "/pools", byhand.Params{"poolid": "tenants"})
				objecttest.Post(t, lab, "/access/users", byhand.Params{"userid": "ann@pve"})
				create := func(wanted configured) *protocol.Resource {
					r := lab.Manage(t, "proxmox_"+wanted.kind)
					if failed := r.Run(t, protocol.Step{Config: wanted.config}).Diagnostics().Errors(); len(failed) > 0 {
						t.Fatal(failed)
					}
					return r
				}
				object, user := create(each.object), create(each.user)
				lab.NextRun(t)
				saved := object.Save(t, protocol.Step{NoRefresh: true})
				if isRefused := each.want == "20000"; !isRefused {
					saved.Planning.Single(t, "WARNING", each.want)
				} else if len(saved.Planning) > 0 {
					t.Errorf("the apply keeps the object for this user, but the plan says: %s", saved.Planning)
				}

				lab.NextRun(t)
				if said := slices.Concat(user.Save(t, protocol.Step{}).Planning, object.Save(t, protocol.Step{}).Planning); len(said) > 0 {
					t.Errorf("the plan destroys the user first, but: %s", said)
				}

				lab.NextRun(t)
				user.Save(t, protocol.Step{Config: each.user.config}) // The last plan keeps the user.
				lab.NextRun(t)
				if said := saved.Apply(t); said.Contains("changed since the plan") || each.want == "20000" && !said.Contains("it is in use") {
					t.Errorf("the apply gets to the object before its user: %s", said)
				}
			})
		})
	}
}
