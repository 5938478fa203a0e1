package server_test

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/pvelab"
)

const (
	mayReplace = "A value is unknown until apply, and may force replacement"
	notShown   = protocol.UnplannedReplacement
)

func newInPlaceLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return protocol.NewLab(t, provider.New("test")(), "full", o{"vmid_range": o{"first": 20000, "last": 20099}})
}

func created(t *testing.T, lab *protocol.Lab, kind string, config o) *protocol.Resource {
	t.Helper()
	r := lab.Manage(t, kind)
	if saved := r.Run(t, protocol.Step{Config: config}); len(saved.Diagnostics().Errors()) != 0 {
		t.Fatal(saved.Diagnostics())
	}
	return r
}

// runUndecided applies a step whose plan has to be an update that warns of the unknown attribute.
func runUndecided(t *testing.T, r *protocol.Resource, config o, unknown string) protocol.Diagnostics {
	t.Helper()
	saved := r.Run(t, protocol.Step{Config: config, Unknown: []string{unknown}})
	if saved.Verb != protocol.Update {
		t.Fatalf("the plan is %s: %s", saved.Verb, saved.Diagnostics())
	}
	saved.Planning.Single(t, mayReplace, unknown)
	return saved.Applying
}

func exists(t *testing.T, lab *protocol.Lab, path string) bool {
	t.Helper()
	var found any
	return lab.Hand.Call(t.Context(), http.MethodGet, path, nil, &found) == nil
}

// withSnapshot returns the snapshot "before" of VM 20000.
func withSnapshot(t *testing.T, lab *protocol.Lab) *protocol.Resource {
	t.Helper()
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20000, byhand.Params{
		"description": "terraform-proxmox-uid=5f0c1f3e-6a7b-4c8d-9e0f-112233445566/20000", "scsi0": "local-lvm:1",
	}))
	return created(t, lab, "proxmox_snapshot", o{"vmid": 20000, "name": "before"})
}

func TestUserKeepsItsToken(t *testing.T) {
	t.Parallel()
	lab := newInPlaceLab(t)
	user := created(t, lab, "proxmox_user", o{"user_id": "bob@pve"})
	created(t, lab, "proxmox_user_token", o{"user_id": "bob@pve", "name": "ci"})

	edited := o{"user_id": "bob@pve", "comment": "edited"}
	if said := runUndecided(t, user, edited, "user_id"); len(said) != 0 || !exists(t, lab, "/access/users/bob@pve/token/ci") {
		t.Errorf("the token is gone, or the apply reports: %s", said)
	}
	user.WantSettled(t, protocol.Step{Config: edited})

	renamed := o{"user_id": "rob@pve"}
	if said := runUndecided(t, user, renamed, "user_id"); len(said.Errors()) != 0 || exists(t, lab, "/access/users/bob@pve") {
		t.Errorf("the old user is left, or the apply reports: %s", said)
	}
	user.WantSettled(t, protocol.Step{Config: renamed})
}

func TestSnapshotIsTakenAgainOnlyIfAValueDiffers(t *testing.T) {
	t.Parallel()
	lab := newInPlaceLab(t)
	snapshot := withSnapshot(t, lab)
	config := o{"vmid": 20000, "name": "before", "uid": snapshot.State["uid"], "include_ram": false}
	// The snapshot that takes its place would have this name.
	protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"name": "changed-since"}))
	for name := range config {
		if said := runUndecided(t, snapshot, config, name); len(said) != 0 {
			t.Error(said)
		}
		var saved map[string]any
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/qemu/20000/snapshot/before/config", nil, &saved))
		if saved["name"] != nil {
			t.Fatalf("an unknown %s has taken the snapshot again", name)
		}
	}
	config["name"] = "after"
	runUndecided(t, snapshot, config, "name").Errors().Single(t, notShown, "name has turned out to differ", "Plan again", "-replace")
	if !exists(t, lab, "/nodes/pve1/qemu/20000/snapshot/before/config") {
		t.Fatal("an update has deleted the snapshot")
	}
	wantReplaced(t, snapshot, protocol.Step{Config: config})
	// A name that is unknown in every plan needs -replace.
	wantReplaced(t, snapshot, protocol.Step{Config: config.With(t, "name", "later"), Unknown: []string{"name"}, Replace: true})
}

func wantReplaced(t *testing.T, r *protocol.Resource, step protocol.Step) {
	t.Helper()
	if saved := r.Run(t, step); saved.Verb != protocol.Replace || len(saved.Diagnostics().Errors()) != 0 {
		t.Fatalf("the plan is %s: %s", saved.Verb, saved.Diagnostics())
	}
	r.WantSettled(t, protocol.Step{Config: step.Config})
}

func TestUpdateDoesNotReplaceAStorage(t *testing.T) {
	t.Parallel()
	config := o{"name": "data", "dir": o{"path": "/srv/one"}}
	storage, renamed := created(t, newInPlaceLab(t), "proxmox_storage", config), config.With(t, "name", "other")
	runUndecided(t, storage, renamed, "name").Errors().Single(t, notShown)
	storage.WantSettled(t, protocol.Step{Config: config})
	wantReplaced(t, storage, protocol.Step{Config: renamed})
}

func TestKnownDifferenceIsAReplacement(t *testing.T) {
	t.Parallel()
	snapshot := withSnapshot(t, newInPlaceLab(t))
	for _, step := range []protocol.Step{
		{Config: o{"vmid": 20000, "name": "second"}, Unknown: []string{"vmid"}},
		{Config: o{"vmid": 20000, "name": "third"}, NoRefresh: true},
	} {
		if saved := snapshot.Run(t, step); saved.Verb != protocol.Replace || len(saved.Diagnostics()) != 0 {
			t.Errorf("the plan of %v is %s: %s", step.Config, saved.Verb, saved.Diagnostics())
		}
	}
}

// TestHowAnApplyKnowsOfItsPlan rotates a token. Without any sign of the plan, the old token stays.
func TestHowAnApplyKnowsOfItsPlan(t *testing.T) {
	t.Parallel()
	own := handover.Command{ID: "apply"}
	for name, c := range map[string]struct {
		plan, apply          handover.Command
		isElsewhere, rotates bool
	}{
		"one command":                {plan: own, apply: own, rotates: true},
		"a saved plan":               {plan: handover.Command{ID: "plan", OnlyPlans: true}, apply: handover.Command{ID: "apply", PlanFile: "encrypted"}, isElsewhere: true, rotates: true},
		"an unknown command":         {rotates: true},
		"an unknown command, remote": {isElsewhere: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newInPlaceLab(t)
			created(t, lab, "proxmox_user", o{"user_id": "bob@pve"})
			token := created(t, lab, "proxmox_user_token", o{"user_id": "bob@pve", "name": "one"})
			secret, step := token.State["secret"], protocol.Step{Config: o{"user_id": "bob@pve", "name": "two"}, Unknown: []string{"name"}}
			lab.Command = c.plan
			lab.Restart(t)
			saved := token.Save(t, step)
			lab.Command = c.apply
			if lab.Restart(t); c.isElsewhere {
				lab.Elsewhere(t)
			}
			said := saved.Apply(t)
			if exists(t, lab, "/access/users/bob@pve/token/one") == c.rotates || (token.State["secret"] != secret) != c.rotates {
				t.Fatalf("want a rotation: %v, got %v: %s", c.rotates, token.State["token_id"], said)
			}
			if c.rotates {
				token.WantSettled(t, step)
			}
		})
	}
}

func TestChecksComeBeforeTheDestroy(t *testing.T) {
	t.Parallel()
	lab := newInPlaceLab(t)
	user := created(t, lab, "proxmox_user", o{"user_id": "bob@pve"})
	created(t, lab, "proxmox_user", o{"user_id": "ann@pve"})
	runUndecided(t, user, o{"user_id": "ann@pve"}, "user_id").Errors().Single(t, "it already exists")
	user.WantSettled(t, protocol.Step{Config: o{"user_id": "bob@pve"}})
}

func TestObjectInUseIsNotReplaced(t *testing.T) {
	t.Parallel()
	lab := newInPlaceLab(t)
	config := o{"name": "data", "content": []any{"images"}, "dir": o{"path": "/srv/one"}}
	storage := created(t, lab, "proxmox_storage", config)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 500, byhand.Params{"scsi0": "data:1"}))
	if said := runUndecided(t, storage, config, "name"); len(said) != 0 {
		t.Error(said)
	}
	runUndecided(t, storage, config.With(t, "name", "other"), "name").Errors().Single(t, "it is in use", "500", "plan again first")
	storage.WantSettled(t, protocol.Step{Config: config})
}

func TestFailedStepConverges(t *testing.T) {
	t.Parallel()
	for method, next := range map[string]protocol.Verb{http.MethodDelete: protocol.Replace, http.MethodPost: protocol.Create} {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			lab := newInPlaceLab(t)
			group, step := created(t, lab, "proxmox_group", o{"name": "one"}), protocol.Step{Config: o{"name": "two"}}
			remove := lab.InjectFault(t, pvelab.Fault{Method: method, Path: "/access/groups.*", Status: http.StatusInternalServerError, Text: "broken"})
			runUndecided(t, group, step.Config, "name").Errors().Single(t, "broken")
			remove()
			if saved := group.Run(t, step); saved.Verb != next || len(saved.Diagnostics()) != 0 {
				t.Errorf("the next plan is %s, want %s: %s", saved.Verb, next, saved.Diagnostics())
			}
			group.WantSettled(t, step)
		})
	}
}

// TestUnfinishedSuccessorIsReplaced has a new token whose secret cannot be saved.
func TestUnfinishedSuccessorIsReplaced(t *testing.T) {
	t.Parallel()
	lab, file := newInPlaceLab(t), filepath.Join(t.TempDir(), "secret")
	created(t, lab, "proxmox_user", o{"user_id": "bob@pve"})
	config := o{"user_id": "bob@pve", "name": "ci", "secret_file": file, "rotate_when": "1"}
	token := created(t, lab, "proxmox_user_token", config)
	protocol.Must(t, os.WriteFile(file, []byte("something else"), 0o600))

	step := protocol.Step{Config: config.With(t, "rotate_when", "2")}
	saved := token.Run(t, protocol.Step{Config: step.Config, Unknown: []string{"rotate_when"}})
	saved.Applying.Errors().Single(t, "is not overwritten")
	protocol.Must(t, os.Remove(file))
	if saved = token.Run(t, step); saved.Verb != protocol.Replace || len(saved.Diagnostics().Errors()) != 0 {
		t.Fatalf("the next plan is %s: %s", saved.Verb, saved.Diagnostics())
	}
	if _, err := os.Stat(file); err != nil {
		t.Error(err)
	}
	token.WantSettled(t, step)
}
