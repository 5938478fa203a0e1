package container_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// A container gets its tags even if the privileges come only from the pool, although PVE checks
// them before the container joins it. A tag that the cluster has registered is rejected with the
// privilege that it requires.
func TestTagsWithPoolPrivilegesOnly(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := labWithVersion(t, version)
		lab.Restrict(t, map[string]string{
			"/":               "Sys.Audit",
			"/pool/terraform": "VM.Allocate VM.Audit VM.Config.Options VM.Config.CPU VM.Config.Memory VM.Config.Disk VM.Config.Network VM.PowerMgmt Pool.Audit Pool.Allocate",
			"/storage":        "Datastore.Audit Datastore.AllocateSpace",
			"/sdn/zones":      "SDN.Use",
		})
		guest := lab.Manage(t, "proxmox_container")
		tagged := func(tags ...any) protocol.Object {
			return placed(protocol.Object{"node": "pve1", "pool": "terraform", "tags": tags})
		}
		apply(t, guest, tagged("db", "test"))
		if got := configOf(t, lab, 20000)["tags"]; got != "db;test" {
			t.Errorf("the tags are %q, want db;test", got)
		}
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/cluster/options", byhand.Params{"registered-tags": "prod"}, nil))
		plan, diagnostics := guest.Plan(t, tagged("db", "prod"))
		if plan == nil {
			t.Fatal(diagnostics)
		}
		if said := plan.Apply(t).String(); !strings.Contains(said, "lacks Sys.Modify on /") || !strings.Contains(said, "tag 'prod'") {
			t.Errorf("want an error that names Sys.Modify and the tag, got: %s", said)
		}
	})
}

// PVE would split such a tag in two, causing a permanent diff.
func TestTagWithSeparatorIsRejected(t *testing.T) {
	t.Parallel()
	guest := labWithVersion(t, "9.2").Manage(t, "proxmox_container")
	for _, tag := range []string{"a b", "a;b"} {
		_, said := guest.Plan(t, placed(object{"node": "pve1", "tags": []any{tag}}))
		said.Errors().WantContains(t, "must be a tag")
	}
}

// Other providers' spellings for "none" or for an addressing method are rejected, with what to
// write instead.
func TestOtherProvidersSpellingsAreRejected(t *testing.T) {
	t.Parallel()
	guest := labWithVersion(t, "9.2").Manage(t, "proxmox_container")
	for want, net0 := range map[string]object{
		"between 0 and 4094": {"bridge": "vmbr0", "vlan": -1}, `Write method = "dhcp"`: {"bridge": "vmbr0", "ipv4": object{"address": "dhcp"}},
	} {
		_, said := guest.Plan(t, placed(object{"node": "pve1", "network": object{"net0": net0}}))
		said.Errors().Single(t, want)
	}
}
