package server_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// The CLI does not repeat a plan without changes, so its apply cannot fail.
func TestUnknownTemplateAlonePlansNothing(t *testing.T) {
	t.Parallel()
	lab := newReplanLab(t)
	config := vm.With(t, "replace", "auto")
	r := createWithoutErrors(t, lab, "proxmox_vm", config)
	lab.Restart(t)
	saved := r.Save(t, step{Config: config.With(t, "template", 9001), Unknown: []string{"template"}})
	if saved.Planning.WantContains(t, "only if this plan also updates the guest"); saved.Verb != protocol.NoOp {
		t.Errorf("got %s, want no change: %s", saved.Verb, saved.Planning)
	}
}

// The repeated plan looks like one with -refresh=false, whose template another alias may create.
func TestReinstallWithoutRefreshNamesItsMissingTemplate(t *testing.T) {
	t.Parallel()
	lab := newReplanLab(t)
	config := vm.With(t, "reinstall", object{})
	r := createWithoutErrors(t, lab, "proxmox_vm", config)
	lab.Restart(t)
	saved := r.Save(t, step{Config: config.With(t, "template", 9100), NoRefresh: true})
	if saved.Planning.WantContains(t, "no template 9100", "inconsistent final plan"); saved.Verb != protocol.Update {
		t.Errorf("got %s, want an update: %s", saved.Verb, saved.Planning)
	}
}
