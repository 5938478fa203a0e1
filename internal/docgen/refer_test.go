package main

import (
	"maps"
	"slices"
	"testing"

	tfjson "github.com/hashicorp/terraform-json"
)

func described(description string, nested attributes) *tfjson.SchemaAttribute {
	attribute := &tfjson.SchemaAttribute{Description: description}
	if nested != nil {
		attribute.AttributeNestedType = &tfjson.SchemaNestedAttributeType{Attributes: nested}
	}
	return attribute
}

func TestOnlyWhatTheResourceDescribesLeavesAPage(t *testing.T) {
	t.Parallel()

	originals := attributes{
		"acpi": described("ACPI. Needs a restart.", nil),
		"name": described("The name.", nil),
		"node": described("The node.", nil),
		"cpu":  described("CPUs.", attributes{"cores": described("Cores.", nil), "limit": described("Limit.", nil)}),
		"disk": described("Disk.", attributes{"size": described("Size.", nil), "cache": described("Cache.", nil)}),
		"rng":  described("RNG.", attributes{"source": described("Source.", nil)}),
	}
	own := attributes{
		"acpi":  described("ACPI.", nil),
		"name":  {Description: "The name.", Required: true},
		"node":  described("The node. Moves the template.", nil),
		"build": described("Builds.", nil),
		"cpu":   described("CPUs.", attributes{"cores": described("Cores.", nil)}),
		"disk":  described("Disk.", attributes{"size": described("Size. Replaces.", nil), "cache": described("Cache.", nil)}),
		"rng":   described("Another RNG.", attributes{"source": described("Source.", nil)}),
	}
	if got, want := takeShared(own, originals, "#a"), "`acpi`, [`cpu`](#a--cpu) (without `limit`)"; got != want {
		t.Errorf("the page lists %s, want %s", got, want)
	}
	var left []string
	eachAttribute("", own, func(path string, _ *tfjson.SchemaAttribute) { left = append(left, path) })
	slices.Sort(left)
	if want := []string{".build", ".disk", ".disk.size", ".name", ".node", ".rng", ".rng.source"}; !slices.Equal(left, want) {
		t.Errorf("the page describes %q, want %q", left, want)
	}
	if got, want := own["disk"].Description, "Disk. It also has [these attributes of the resource](#a--disk): `cache`."; got != want {
		t.Errorf("the disk has %q, want %q", got, want)
	}
}

func TestReferralsBelongToPages(t *testing.T) {
	t.Parallel()

	for _, name := range slices.Sorted(maps.Keys(referrals)) {
		if _, exists := pages[name]; !exists {
			t.Errorf("there is no page %s", name)
		}
	}
}
