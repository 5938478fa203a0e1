package contract

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

var (
	// allocated are the kinds whose create makes a new thing for the same configuration.
	allocated = []string{"vm", "container", "template", "volume", "seed_iso"}
	// recreatable are the kinds whose thing may be destroyed at one address and created at another.
	recreatable = []string{"acl", "image", "snapshot", "user_token"}
	// overwritten are the kinds whose create succeeds although their thing exists.
	overwritten = []string{"firewall", "fence_action", "cluster_options", "node_settings", "apt_repository", "realm_sync"}
)

// TestAddresses gives the thing of each resource type a second address in each way, and runs its state
// against another cluster. The cases of a subject follow each other, and each ends with an empty plan.
func TestAddresses(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	subjects, _ := generate(t) // It fails for a resource type without a subject.
	for _, in := range subjects {
		if in.variant == "" && slices.Contains([]string{"vm", "container"}, in.kind) {
			subjects = append(subjects, in.as("vmid", o{"vmid": 20005}))
		}
	}
	for _, in := range subjects {
		if !slices.Contains([]string{"", "vmid", "cluster", "node", "group", "vnet"}, in.variant) {
			continue
		}
		t.Run(in.name(), func(t *testing.T) {
			t.Parallel()
			w := stand{drive: overProtocol, server: protocol.New(t, provider.New("test")())}.newWorld(t, in)
			w.lab.CheckClaims(t)
			create(t, w)
			w.look(t)
			run := func(name string, do func(*testing.T)) {
				t.Run(name, func(t *testing.T) {
					do(t)
					w.harness().WantSettled(t, protocol.Step{Config: in.config})
					w.look(t)
				})
			}
			run("another cluster", w.useAnotherCluster)
			run("rebuilt cluster", w.useRebuiltCluster)
			run("renamed, destroy first", func(t *testing.T) { w.rename(t, true) })
			run("renamed, create first", func(t *testing.T) { w.rename(t, false) })
			run("create_before_destroy", w.replaceCreatingFirst)
			if in.factsPerSetting == 0 && !in.storesNothing {
				run("imported, destroy first", func(t *testing.T) { w.importAndDestroy(t, true) })
				run("imported, import first", func(t *testing.T) { w.importAndDestroy(t, false) })
				run("imported and removed", w.importAndForget)
			}
		})
	}
}

// createsAnother reports whether two resources with the subject's configuration have a thing each.
func (s *subject) createsAnother() bool {
	return s.storesNothing || slices.Contains(allocated, s.kind) && s.variant != "vmid"
}

func inOrder(firstIsFirst bool, first, second func()) {
	if !firstIsFirst {
		first, second = second, first
	}
	first()
	second()
}

func wantNoError(t *testing.T, diagnostics protocol.Diagnostics) {
	t.Helper()
	if failed := diagnostics.Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
}

func (w *world) wantUnchanged(t *testing.T) {
	t.Helper()
	if changed := w.look(t); len(changed) != 0 {
		t.Errorf("PVE has changed: %v", changed)
	}
}

// rename plans a destroy and a create. After a refusal the state stays, as it does with a moved block.
func (w *world) rename(t *testing.T, destroysFirst bool) {
	h, renamed := w.harness(), w.lab.Manage(t, w.subject.resource())
	var gone, made *protocol.Saved
	w.lab.Restart(t)
	recreates := slices.Contains(recreatable, w.subject.kind)
	inOrder(destroysFirst, func() { gone = h.Save(t, protocol.Step{}) }, func() { made = renamed.Save(t, protocol.Step{Config: w.subject.config}) })
	planning := slices.Concat(gone.Planning, made.Planning)
	if w.subject.kind == "volume" { // It would be another volume, but without the data.
		planning.Errors().WantContains(t, "moved {")
		w.wantUnchanged(t)
		return
	}
	if !w.subject.createsAnother() && !recreates {
		planning.Errors().WantContains(t, "another resource creates it again", "moved {")
		w.wantUnchanged(t)
		return
	}
	wantNoError(t, planning)
	if recreates && !destroysFirst {
		w.lab.Restart(t) // The create needs the plan's note.
	} else {
		w.lab.Elsewhere(t)
	}
	inOrder(destroysFirst, func() { wantNoError(t, gone.Apply(t)) }, func() { wantNoError(t, made.Apply(t)) })
	h.Resource = renamed
}

func (w *world) replaceCreatingFirst(t *testing.T) {
	step := protocol.Step{Config: w.subject.config, Replace: true, CreateFirst: true}
	result := w.run(t, step).Diagnostics()
	switch {
	case w.subject.createsAnother():
		wantNoError(t, result)
	case slices.Contains(overwritten, w.subject.kind):
		wantNoError(t, result)
		w.wantUnchanged(t)
	default:
		result.Errors().WantContains(t, "create_before_destroy")
		w.wantUnchanged(t)
	}
	step.CreateFirst = false
	wantNoError(t, w.run(t, step).Diagnostics())
}

// planImport imports the resource's thing to a new address, and plans it.
func (w *world) planImport(t *testing.T) (*protocol.Resource, *protocol.Saved) {
	imported, diagnostics := w.lab.Import(t, w.subject.resource(), "", w.harness().Identity(t))
	wantNoError(t, diagnostics)
	return imported, imported.Save(t, protocol.Step{Config: w.subject.config, NoRefresh: true})
}

func (w *world) importAndDestroy(t *testing.T, destroysFirst bool) {
	var gone, kept *protocol.Saved
	w.lab.Restart(t)
	inOrder(destroysFirst, func() { gone = w.harness().Save(t, protocol.Step{}) }, func() { _, kept = w.planImport(t) })
	slices.Concat(gone.Planning, kept.Planning).Errors().Single(t, "another resource imports it", "moved {", "destroy = false")
	w.wantUnchanged(t)
}

// importAndForget has a removed block with destroy = false, for which OpenTofu refreshes the old state.
func (w *world) importAndForget(t *testing.T) {
	w.lab.Restart(t)
	wantNoError(t, w.harness().Refresh(t))
	imported, saved := w.planImport(t)
	wantNoError(t, saved.Planning)
	w.lab.Elsewhere(t)
	wantNoError(t, saved.Apply(t))
	w.harness().Resource = imported
}

// useRebuiltCluster checks that the resource leaves the state in an empty cluster of the same name.
func (w *world) useRebuiltCluster(t *testing.T) {
	r, block := *w.harness().Resource, w.lab.Block()
	for _, name := range []string{"endpoint", "ca_pem", "token_id", "token_secret", "username", "password"} {
		delete(block, name)
	}
	rebuilt := protocol.NewLabOf(t, pvelab.Options{Speed: labSpeed}, provider.New("test")(), "full", block)
	if w.subject.root {
		rebuilt.LoginAsRoot(t)
	}
	r.HandTo(rebuilt.Server)
	wantNoError(t, r.Refresh(t))
	if r.State != nil {
		t.Error("the resource stays in the state")
	}
}

// useAnotherCluster checks that no command gets past the cluster's name, and that the state stays.
func (w *world) useAnotherCluster(t *testing.T) {
	const refusal = "The state belongs to another cluster"
	h, config := w.harness(), w.subject.config
	other := protocol.NewLabOf(t, pvelab.Options{Speed: labSpeed, Standalone: true}, provider.New("test")(), "full", nil)
	for _, each := range []ending{
		{step: protocol.Step{NoRefresh: true}}, {destroy: true}, {step: protocol.Step{Config: config, Replace: true}}, {step: protocol.Step{Config: config}, taint: true},
	} {
		h.Tainted = each.taint
		h.HandTo(other.Server)
		h.Save(t, each.step).Planning.Single(t, refusal)

		h.HandTo(w.lab.Server)
		w.lab.Restart(t)
		saved := h.Save(t, each.step)
		wantNoError(t, saved.Planning)
		h.HandTo(other.Server)
		saved.Apply(t).Single(t, refusal)
	}
	h.Tainted = false
	h.HandTo(w.lab.Server)
}
