package provider

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// unpacked is the provider without packed variants, so the framework serves every resource.
type unpacked struct{ provider.Provider }

func (u unpacked) Resources(ctx context.Context) []func() resource.Resource {
	return slices.DeleteFunc(u.Provider.Resources(ctx), func(constructor func() resource.Resource) bool {
		var resp resource.MetadataResponse
		constructor().Metadata(ctx, resource.MetadataRequest{}, &resp)
		return strings.HasSuffix(resp.TypeName, "_packed")
	})
}

// TestPackedMatchesUnpacked checks that packed variants plan and apply the same as the plain framework.
func TestPackedMatchesUnpacked(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	type object = protocol.Object
	https := object{"direction": "in", "action": "ACCEPT", "macro": "HTTPS", "comment": "public"}
	ssh := object{"direction": "in", "action": "DROP", "protocol": "tcp", "destination_port": "22"}
	for kind, configs := range map[string][]object{
		"proxmox_vm": {
			{"name": "web", "template": 9000, "node": "pve1", "power": "stopped", "cpu": object{"cores": 2}, "tags": []any{"b", "a"}, "disks": object{"scsi0": object{"size_gib": 5}}},
			{"name": "web", "template": 9000, "node": "pve1", "power": "stopped", "cpu": object{"sockets": 2}, "disks": object{"scsi0": object{}}, "cloud_init": object{"user": "ops", "password_wo": "secret", "password_wo_version": 1}},
			{"name": "web", "template": 9000, "node": "pve1", "power": "stopped", "disks": object{"scsi0": object{}}},
		},
		"proxmox_container": {
			{"hostname": "db", "template": containerImage, "node": "pve1", "power": "stopped", "features": object{"nesting": true}, "mount_points": object{"mp0": object{"path": "/data", "size_gib": 1, "backup": true}}},
			{"hostname": "db", "template": containerImage, "node": "pve1", "power": "stopped", "memory": object{"mib": 64}},
		},
		"proxmox_template": {
			{"name": "golden", "node": "pve1", "disks": object{"scsi0": object{"size_gib": 1}}, "agent": object{"enabled": true}},
			{"name": "golden", "node": "pve1", "disks": object{"scsi0": object{"size_gib": 1, "ssd": true}}},
		},
		"proxmox_firewall": {
			{"scope": object{"security_group": "web"}, "foreign": true, "rules": []any{https}},
			{"scope": object{"security_group": "web"}, "foreign": true, "rules": []any{ssh, https}},
			{"scope": object{"security_group": "web"}, "foreign": true, "rules": []any{ssh}},
		},
	} {
		var states [2][]object
		for i, served := range []provider.Provider{New("test")(), unpacked{New("test")()}} {
			lab := protocol.NewLab(t, served, "full", object{
				"vmid_range": object{"first": 20000, "last": 20099}, "defaults": object{"storage": "local-lvm", "bridge": "vmbr0"},
				"template_range": object{"first": 9100, "last": 9199},
			})
			guest := lab.Manage(t, kind)
			for step, config := range configs {
				if diagnostics := guest.Apply(t, config).Errors(); len(diagnostics) != 0 {
					t.Fatalf("%s, step %d, unpacked %t: %s", kind, step, i == 1, diagnostics)
				}
				if plan, diagnostics := guest.Plan(t, config); plan == nil || !plan.Empty() {
					t.Fatalf("%s, step %d, unpacked %t: the plan is not empty: %s", kind, step, i == 1, diagnostics)
				}
				state := maps.Clone(guest.State)
				for _, random := range []string{"uid", "addresses", "devices"} {
					delete(state, random)
				}
				states[i] = append(states[i], state)
			}
		}
		if diff := cmp.Diff(states[0], states[1]); diff != "" {
			t.Errorf("%s: the states differ (-packed +unpacked):\n%s", kind, diff)
		}
	}
}
