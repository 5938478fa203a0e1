package proxmox

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// TestHAAndReplicationCalls checks the calls that change a managed guest's HA and replication settings, and
// that each spends one permission.
func TestHAAndReplicationCalls(t *testing.T) {
	t.Parallel()

	const resources, jobs = "/cluster/ha/resources", "/cluster/replication"
	change := ConfigUpdate{Set: map[string]string{"comment": "x"}, Delete: []string{"max_restart"}}
	c := script(t, pvetest.Steps(
		pvetest.On("POST "+resources).With("sid", "vm:10000").With("state", "started"),
		pvetest.On("PUT "+resources+"/vm:10000").With("comment", "x").With("delete", "max_restart"),
		pvetest.On("DELETE "+resources+"/vm:10000"),
		pvetest.On("POST "+jobs).With("id", "10000-2").With("type", "local").With("target", "pve2").With("rate", "5"),
		pvetest.On("PUT "+jobs+"/10000-2").With("comment", "x").With("delete", "max_restart"),
		pvetest.On("DELETE "+jobs+"/10000-2"),
	)...)
	ctx := t.Context()
	for i, call := range []func(own *Owned) error{
		func(own *Owned) error {
			return c.HA.Add(ctx, own, ConfigUpdate{Set: map[string]string{"state": "started"}})
		},
		func(own *Owned) error { return c.HA.Change(ctx, own, change) },
		func(own *Owned) error { return c.HA.Remove(ctx, own) },
		func(own *Owned) error {
			return c.Replication.Create(ctx, own, 2, "pve2", ConfigUpdate{Set: map[string]string{"rate": "5"}})
		},
		func(own *Owned) error { return c.Replication.Change(ctx, own, 2, change) },
		func(own *Owned) error { return c.Replication.Remove(ctx, own, 2) },
	} {
		own := owned(10000)
		pvetest.NoError(t, call(own))
		if call(own) == nil || call(nil) == nil {
			t.Errorf("call %d succeeded with a used or nil permission, want an error", i)
		}
	}
}

func TestHAResourceSettings(t *testing.T) {
	t.Parallel()

	c := script(t, pvetest.On("GET /cluster/ha/status/current").Data([]map[string]any{
		{"type": "quorum", "quorate": 1},
		{"type": "service", "sid": "vm:1", "request_state": "started", "max_restart": 1, "max_relocate": 2, "failback": 1, "comment": "x"},
		{"type": "service", "sid": "vm:2", "request_state": "stopped", "max_restart": 1, "max_relocate": 1, "group": "g"},
		{"type": "service", "sid": "vm:3", "crm_state": "started", "state": "deleting"},
	}))
	status, err := c.HA.Status(t.Context())
	pvetest.NoError(t, err)
	for sid, want := range map[string]string{
		"vm:1": "map[comment:x failback:1 max_relocate:2 max_restart:1 state:started]",
		"vm:2": "map[group:g max_relocate:1 max_restart:1 state:stopped]",
		"vm:3": "map[]", "vm:4": "map[]",
	} {
		if got := status.Services[sid].Settings(); fmt.Sprint(got) != want || (got == nil) != (want == "map[]") {
			t.Errorf("%s: %v", sid, got)
		}
	}
}

func TestHAGroupPreferred(t *testing.T) {
	t.Parallel()

	for nodes, want := range map[string]string{
		"pve1": "[pve1]", "pve1,pve2": "[pve1 pve2]", "pve1:1,pve2:2,pve3": "[pve2]", "pve1,pve2:2,pve3:2": "[pve2 pve3]",
	} {
		if got := fmt.Sprint(HARule{Priorities: haPriorities(nodes)}.Preferred()); got != want {
			t.Errorf("%s prefers %s", nodes, got)
		}
	}
}

// TestReplicationsTo checks that a reversed job is matched to its original target.
func TestReplicationsTo(t *testing.T) {
	t.Parallel()

	job := func(id int, target string) ReplicationJob {
		return ReplicationJob{ID: fmt.Sprintf("100-%d", id), Guest: 100, Target: target}
	}
	for name, test := range map[string]struct {
		node    string
		targets []string
		jobs    []ReplicationJob
		want    map[string]string
	}{
		"not migrated":                   {"pve1", []string{"pve2", "pve3"}, []ReplicationJob{job(0, "pve2"), job(1, "pve3")}, map[string]string{"pve2": "100-0", "pve3": "100-1"}},
		"migrated":                       {"pve2", []string{"pve2", "pve3"}, []ReplicationJob{job(0, "pve1"), job(1, "pve3")}, map[string]string{"pve2": "100-0", "pve3": "100-1"}},
		"migrated, job not reversed yet": {"pve2", []string{"pve2"}, []ReplicationJob{job(0, "pve2")}, map[string]string{"pve2": "100-0"}},
		"job of another guest":           {"pve1", []string{"pve2"}, []ReplicationJob{job(0, "pve3"), {ID: "101-0", Guest: 101, Target: "pve2"}}, map[string]string{}},
		"migrated, ambiguous jobs":       {"pve2", []string{"pve2"}, []ReplicationJob{job(0, "pve1"), job(1, "pve3")}, map[string]string{}},
	} {
		got := map[string]string{}
		for target, found := range ReplicationsTo(test.jobs, Guest{VMID: 100, Node: test.node}, test.targets) {
			got[target] = found.ID
		}
		if !maps.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
	if numbers := []int{job(3, "").Number(), ReplicationJob{ID: "x"}.Number()}; !slices.Equal(numbers, []int{3, 0}) {
		t.Errorf("the numbers are %v", numbers)
	}
	full := ReplicationJob{Schedule: "*/5", Rate: 2.5, Comment: "x", Disabled: true}.Settings()
	if fmt.Sprint(full) != "map[comment:x disable:1 rate:2.5 schedule:*/5]" {
		t.Errorf("the settings are %v", full)
	}
}
