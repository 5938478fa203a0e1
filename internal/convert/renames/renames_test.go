package renames_test

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/convert/renames"
)

func TestNewNames(t *testing.T) {
	t.Parallel()
	for old, want := range map[string][]string{
		"dedicated": {"memory", "mib"}, "ipconfig12": {"cloud_init", "interfaces"}, "ipconfig": nil, "dedicate": nil, "": nil,
	} {
		if got := renames.NewNames("proxmox_vm", old); !slices.Equal(got, want) {
			t.Errorf("%q has the new names %q, want %q", old, got, want)
		}
	}
}
