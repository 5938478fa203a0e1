package guestcheck

import (
	"testing"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/privileges"
)

// A missing privilege is reported once per object.
func TestMissingPrivilegeIsReportedOnce(t *testing.T) {
	t.Parallel()

	image := privileges.Need{Path: "/storage/{iso}", Privilege: "Datastore.Audit"}
	f := &guestplan.Findings{}
	for i, test := range []struct {
		need  privileges.Need
		isos  []string
		fresh bool
	}{
		{image, []string{"seeds"}, true},
		{image, []string{"seeds"}, false},
		{image, []string{"seeds", "tools"}, true},
		{image, []string{"tools"}, false},
		{image, nil, true},
		{image, nil, false},
		{privileges.Need{Path: "/storage/{iso}", Privilege: "Datastore.Allocate"}, []string{"seeds"}, true},
		{privileges.Need{Path: "/", Privilege: "Sys.Audit"}, nil, true},
		{privileges.Need{Path: "/", Privilege: "Sys.Audit"}, []string{"seeds"}, false},
	} {
		if got := firstCheck(f, test.need, privileges.Scope{"iso": test.isos}); got != test.fresh {
			t.Errorf("%d: %v is reported: %v, want %v", i, test.need, got, test.fresh)
		}
	}
}
