package server_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// TestAddresses of suites/contract has the cases that apply to every resource type.

type (
	o    = protocol.Object
	step = protocol.Step
)

func TestMain(m *testing.M) { acctest.Main(m) }

func newClaimsLab(t *testing.T) *protocol.Lab {
	t.Helper()
	lab := protocol.NewLab(t, provider.New("test")(), "full", o{
		"vmid_range": o{"first": 20000, "last": 20099}, "defaults": o{"node": "pve1"}, "fence_scope": o{"vmids": []any{101}},
	})
	lab.CheckClaims(t)
	return lab
}

func ok(t *testing.T, diagnostics protocol.Diagnostics) {
	t.Helper()
	if failed := diagnostics.Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
}

// create applies a new resource, and starts the next run.
func create(t *testing.T, lab *protocol.Lab, kind string, config o) *protocol.Resource {
	t.Helper()
	r := lab.Manage(t, "proxmox_"+kind)
	ok(t, r.Run(t, step{Config: config}).Diagnostics())
	lab.Restart(t)
	return r
}

func do(t *testing.T, lab *pvelab.Lab, method, path string, params map[string]string) any {
	t.Helper()
	result, err := lab.Do(method, path, params)
	protocol.Must(t, err)
	return result
}

func wantField(t *testing.T, lab *pvelab.Lab, path, field, want string) {
	t.Helper()
	if got := fmt.Sprint(do(t, lab, http.MethodGet, path, nil).(map[string]any)[field]); got != want {
		t.Errorf("%s of %s is %s, want %s", field, path, got, want)
	}
}

var (
	clusterScope = o{"scope": o{"cluster": true}, "foreign": true}
	firewall     = o{
		"scope": o{"cluster": true}, "foreign": true, "options": o{"enabled": true},
		"rules": []any{o{"direction": "in", "action": "ACCEPT", "protocol": "tcp", "destination_port": "8006,22"}},
	}
)

func TestResourcesWithDifferentPartsDoNotConflict(t *testing.T) {
	t.Parallel()
	for kind, configs := range map[string][2]o{
		"cluster_options": {{"keyboard": "de"}, {"language": "de"}},
		"node_settings":   {{"node": "pve1", "timezone": "UTC"}, {"node": "pve1", "timezone": "UTC"}}, // A destroy keeps the time zone.
		"firewall":        {clusterScope.With(t, "aliases", o{"nas": "192.0.2.1"}), firewall},
	} {
		lab := newClaimsLab(t)
		old, added := create(t, lab, kind, configs[0]), lab.Manage(t, "proxmox_"+kind)
		gone, made := old.Save(t, step{}), added.Save(t, step{Config: configs[1]})
		ok(t, append(gone.Planning, made.Planning...))
		lab.Restart(t)
		ok(t, append(made.Apply(t), gone.Apply(t)...))
		added.WantSettled(t, step{Config: configs[1]})
	}
}

func TestDeposedObjectResetsOnlyWhatItsSuccessorLacks(t *testing.T) {
	t.Parallel()
	lab := newClaimsLab(t)
	replace := func(kind string, before, after o) {
		r := create(t, lab, kind, before)
		ok(t, r.Run(t, step{Config: after, Replace: true, CreateFirst: true}).Diagnostics())
		r.WantSettled(t, step{Config: after})
	}
	replace("cluster_options", o{"keyboard": "de", "next_id": o{"lower": 200, "upper": 900}}, o{"keyboard": "fr", "next_id": o{"lower": 300}})
	wantField(t, lab.Lab, "/cluster/options", "next-id", "map[lower:300]")

	exclusive := firewall.With(t, "ownership", "exclusive") // The creation does not know that the old alias is its own.
	replace("firewall", exclusive.With(t, "aliases", o{"nas": "192.0.2.1", "old": "192.0.2.2"}), exclusive.With(t, "aliases", o{"nas": "192.0.2.3"}))
	if aliases := do(t, lab.Lab, http.MethodGet, "/cluster/firewall/aliases", nil).([]any); len(aliases) != 1 {
		t.Errorf("want only the alias nas, got %v", aliases)
	}
}

func TestNameThatOnlyTheApplyKnows(t *testing.T) {
	t.Parallel()
	lab, pool := newClaimsLab(t), o{"name": "web"}
	old := create(t, lab, "pool", pool)
	gone, made := old.Save(t, step{}), lab.Manage(t, "proxmox_pool").Save(t, step{Config: pool, Unknown: []string{"name"}})
	lab.Restart(t)
	made.Apply(t).Errors().Single(t, "already exists")
	gone.Apply(t).Single(t, "Cannot destroy pool web", "moved {")
	old.WantSettled(t, step{Config: pool})
}

func TestImportOfWhatAnotherResourceReplaces(t *testing.T) {
	t.Parallel()
	lab, pool := newClaimsLab(t), o{"name": "web"}
	ok(t, create(t, lab, "pool", pool).Save(t, step{Config: o{"name": "other"}}).Planning)
	imported, _ := lab.Import(t, "proxmox_pool", "web", nil)
	imported.Save(t, step{Config: pool}).Planning.Single(t, "another resource imports it")

	lab.Restart(t)
	imported, _ = lab.Import(t, "proxmox_pool", "web", nil)
	ok(t, imported.Save(t, step{Config: pool, Replace: true}).Planning) // Its own replacement is no conflict.
}

func TestRenamedFence(t *testing.T) {
	t.Parallel()
	for _, unfences := range []bool{true, false} {
		lab := newClaimsLab(t)
		do(t, lab.Lab, http.MethodPost, "/nodes/pve2/qemu", map[string]string{"vmid": "101"})
		do(t, lab.Lab, http.MethodPost, "/nodes/pve2/qemu/101/status/start", nil)
		fence := o{"action": "vm.stop", "vmid": 101, "node": "pve2", "foreign": true, "unfence_on_destroy": unfences}
		old := create(t, lab, "fence_action", fence)
		ok(t, old.Save(t, step{}).Planning)
		if made := lab.Manage(t, "proxmox_fence_action").Save(t, step{Config: fence}); unfences {
			made.Planning.Errors().Single(t, "Cannot destroy fence vm.stop of 101", "moved {")
		} else {
			ok(t, made.Planning)
		}
		ok(t, old.Run(t, step{Config: fence, Replace: true, CreateFirst: true}).Diagnostics())
		old.WantSettled(t, step{Config: fence})
		wantField(t, lab.Lab, "/nodes/pve2/qemu/101/status/current", "status", "stopped")
	}
}

func TestSecondWorkspaceIsWarnedOfTheClusterFirewall(t *testing.T) {
	t.Parallel()
	lab := newClaimsLab(t)
	tagged := func(tag string) o { return firewall.With(t, "ownership", "tagged").With(t, "tag", tag) }
	first, second := create(t, lab, "firewall", firewall), lab.Manage(t, "proxmox_firewall")
	second.Save(t, step{Config: firewall}).Planning.Single(t, "takes over an existing firewall", "turns the firewall off", "deletes the rules", "tagged")

	ok(t, first.Run(t, step{Config: tagged("one")}).Diagnostics())
	shared := step{Config: tagged("two").With(t, "options", nil)}
	if diagnostics := second.Run(t, shared).Diagnostics(); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
	second.WantSettled(t, shared)
	ok(t, second.Run(t, step{}).Diagnostics())
	first.WantSettled(t, step{Config: tagged("one")})
}

func TestForgottenVolumeIsNamed(t *testing.T) {
	t.Parallel()
	const warning = "A volume that may be in no state is swapped out"
	lab, config := newClaimsLab(t), o{"name": "data", "storage": "local-lvm", "size_gib": 1}
	volid := create(t, lab, "volume", config).State["volume_id"].(string)
	attached := o{"name": "db", "template": 9000, "disks": o{"scsi1": o{"volume": volid}}}
	vm, swap := create(t, lab, "vm", attached), step{Config: attached, Unknown: []string{`disks["scsi1"].volume`}}

	ok(t, lab.Manage(t, "proxmox_volume").Save(t, step{Config: config}).Planning)
	vm.Save(t, swap).Planning.Warnings().WantContains(t, warning, "terraform import <address> '"+volid+"'")

	lab.Restart(t)
	imported, _ := lab.Import(t, "proxmox_volume", volid, nil)
	imported.WantSettled(t, step{Config: config})
	if planning := vm.Save(t, swap).Planning; planning.Contains(warning) {
		t.Errorf("the volume is in the state: %s", planning)
	}
	vm.WantSettled(t, swap)
}

func TestFenceThatStoppedNothingDoesNotConflict(t *testing.T) {
	t.Parallel()
	lab := newClaimsLab(t)
	do(t, lab.Lab, http.MethodPost, "/nodes/pve2/qemu", map[string]string{"vmid": "101"})
	fence := o{"action": "vm.stop", "vmid": 101, "node": "pve2", "foreign": true, "unfence_on_destroy": true}
	deposed, current := create(t, lab, "fence_action", fence), create(t, lab, "fence_action", fence)
	ok(t, current.Save(t, step{Config: fence}).Planning)
	gone := deposed.Save(t, step{})
	ok(t, gone.Planning)
	ok(t, gone.Apply(t))
	wantField(t, lab.Lab, "/nodes/pve2/qemu/101/status/current", "status", "stopped")
}

func TestReplacedSecurityGroupKeepsItsOwner(t *testing.T) {
	t.Parallel()
	group := o{"scope": o{"security_group": "web"}, "foreign": true, "rules": firewall["rules"]}
	empty, tagged := group.With(t, "rules", []any{}), group.With(t, "ownership", "tagged")
	for name, each := range map[string]struct {
		before, after    o
		tainted, existed bool
	}{
		"unchanged":     {before: group, after: group},
		"tainted":       {before: group, after: group, tainted: true},
		"empty":         {before: empty.With(t, "comment", "old"), after: empty},
		"another tag":   {before: tagged.With(t, "tag", "one"), after: tagged.With(t, "tag", "two")},
		"existed":       {before: group, after: group, existed: true},
		"another group": {before: group.With(t, "scope.security_group", "old"), after: group, existed: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab, want := newClaimsLab(t), 0
			lab.Elsewhere(t)
			if each.existed {
				do(t, lab.Lab, http.MethodPost, "/cluster/firewall/groups", map[string]string{"group": "web"})
				want = 1
			}
			r := create(t, lab, "firewall", each.before)
			r.Tainted = each.tainted
			ok(t, r.Run(t, step{Config: each.after, Replace: true, CreateFirst: true}).Diagnostics())
			r.WantSettled(t, step{Config: each.after})
			ok(t, r.Run(t, step{}).Diagnostics())
			if left := do(t, lab.Lab, http.MethodGet, "/cluster/firewall/groups", nil).([]any); len(left) != want {
				t.Errorf("want %d groups, got %v", want, left)
			}
		})
	}
}
