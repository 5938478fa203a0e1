package runfacts_test

import (
	"testing"

	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/runfacts/notes"
)

func TestKindsOfFactsAreSeparate(t *testing.T) {
	t.Parallel()
	var (
		run, next   runfacts.Store
		some, other runfacts.Set[int]
	)
	if !some.Add(&run, 1) || some.Add(&run, 1) {
		t.Error("only the first Add is new")
	}
	if !some.Has(&run, 1) || some.Has(&run, 2) || other.Has(&run, 1) || some.Has(&next, 1) {
		t.Error("a fact must apply only to its key, its kind and its run")
	}
	if some.Delete(&run, 1); some.Has(&run, 1) {
		t.Error("a deleted fact remains")
	}
}

func TestBranchSharesAllButTypedValues(t *testing.T) {
	t.Parallel()
	var (
		run    runfacts.Store
		owners runfacts.Map[string, int]
	)
	branch := run.Branch().Branch()
	owners.Put(branch, "a", 1)
	if first, isNew := owners.Claim(&run, "a", 2); first != 1 || isNew {
		t.Errorf("got the owner %d, want the branch's", first)
	}
	if *runfacts.Of[int](branch) = 1; *runfacts.Of[int](&run) != 0 || *runfacts.Of[int](branch) != 1 {
		t.Error("a typed value must stay in its branch")
	}
	warnings := 0
	for _, store := range []*runfacts.Store{&run, branch, &run} {
		store.WarnOnce("topic", func() { warnings++ })
	}
	if warnings != 1 {
		t.Errorf("got %d warnings, want 1", warnings)
	}
}

func TestBlocksOfOneCommandAndClusterShareCreatedObjects(t *testing.T) {
	t.Parallel()
	directory := t.TempDir()
	block := func(command, cluster string) *runfacts.Store {
		s := new(runfacts.Store)
		s.Connect(notes.Store{TempDir: directory, Command: command}, cluster)
		return s
	}
	block("plan", "east").PlanObject("/pools", "web", map[string]string{"comment": "old"})
	block("plan", "east").PlanObject("/pools", "web", map[string]string{"comment": "new"})
	for other, want := range map[[2]string]bool{{"plan", "east"}: true, {"plan", ""}: true, {"plan", "west"}: false, {"next", "east"}: false} {
		s := block(other[0], other[1])
		if pool := s.Objects("/pools")["web"]; (pool.Values["comment"] == "new") != want || pool.IsOwn || len(s.Objects("/storage")) > 0 {
			t.Errorf("%q must expect at most the pool, and that: %t", other, want)
		}
	}
}
