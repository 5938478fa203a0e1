package guestplan

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
)

// countingText counts how often two of its values are compared.
type countingText struct {
	settings.Text
	comparisons *int
}

func (c countingText) Same(a, b attr.Value) bool {
	*c.comparisons++
	return c.Text.Same(a, b)
}

// draftOfCPU returns the draft of a guest whose only setting, cpu.type, is "host" in the state.
func draftOfCPU(configured string) (_ *Draft, comparisons *int) {
	comparisons = new(0)
	cpu := &settings.Group{Name: "cpu", Settings: []settings.Setting{{Name: "type", Form: countingText{comparisons: comparisons}}}}
	with := func(text string) settings.Document {
		return settings.Document{Values: map[string]attr.Value{"cpu": cpu.Object(map[string]attr.Value{"type": types.StringValue(text)})}}
	}
	kind := &guests.Kind{Table: &settings.Group{Groups: []*settings.Group{cpu}}}
	return &Draft{Change: &Change{Kind: kind, Config: with(configured), State: with("host"), Plan: with("host")}}, comparisons
}

func TestSettingsArePlannedOnceUnlessImported(t *testing.T) {
	t.Parallel()
	for isImported, want := range map[bool]int{false: 1, true: 2} {
		d, comparisons := draftOfCPU("kvm64")
		d.planTable(isImported)
		d.planTable(false)
		if *comparisons != want || !d.Plan.Equal(d.Config) {
			t.Errorf("imported %t: got %v after %d passes, want the configuration after %d", isImported, d.Plan.Values, *comparisons, want)
		}
	}
}

func TestChecksShareOneSearchForChanges(t *testing.T) {
	t.Parallel()
	d, comparisons := draftOfCPU("kvm64")
	visits := 0
	visit := func(*settings.Setting, path.Path, attr.Value, attr.Value) { visits++ }
	d.EachChange(visit) // Nothing is planned yet, which must not be remembered.
	d.planTable(false)
	*comparisons = 0
	c := d.copied()
	for range 3 {
		c.EachChange(visit)
	}
	if visits != 3 || *comparisons != 1 {
		t.Errorf("got %d visits after %d searches, want 3 after 1", visits, *comparisons)
	}
	if d.EachChange(visit); visits != 4 {
		t.Error("the draft has missed its own change")
	}
}

// countingValue counts how often it is compared.
type countingValue struct {
	attr.Value
	comparisons *int
}

func (c countingValue) Equal(attr.Value) bool {
	*c.comparisons++
	return true
}

func TestValuesKeptFromTheStateAreNotCompared(t *testing.T) {
	t.Parallel()
	d, comparisons := draftOfCPU("host")
	cpu := d.Kind.Table.Groups[0]
	d.State.Values["cpu"] = cpu.Object(map[string]attr.Value{"type": countingValue{types.StringValue("host"), comparisons}})
	d.Config.Values["cpu"] = cpu.Object(map[string]attr.Value{"type": types.StringNull()})
	d.planTable(false)
	if changes := d.Changes(); changes || *comparisons != 0 {
		t.Errorf("got changes %t after %d comparisons, want neither", changes, *comparisons)
	}
}
