package guests_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
)

func TestErrorsBesideAChangeAreKept(t *testing.T) {
	t.Parallel()
	changed := &guests.ChangedError{Changes: []string{"scsi1 is gone"}}
	refusal := fmt.Errorf("resize: %w", changed)
	var diags diag.Diagnostics
	if changed.ReportOthers("update the VM", errors.Join(refusal, guests.NewChangedError(changed.Changes)), &diags); len(diags) > 0 {
		t.Fatalf("the change is reported twice: %v", diags)
	}
	all := fmt.Errorf("update: %w", errors.Join(errors.Join(refusal, errors.New("revert")), errors.New("restart")))
	if changed.ReportOthers("update the VM", all, &diags); len(diags) != 1 || diags[0].Detail() != "revert\nrestart" {
		t.Errorf("got %v, want the errors of the revert and the restart", diags)
	}
}

func TestSecondChangeGetsItsOwnError(t *testing.T) {
	t.Parallel()
	first, second := &guests.ChangedError{Changes: []string{"scsi1 is gone"}}, &guests.ChangedError{Changes: []string{"net0 is gone"}}
	var diags diag.Diagnostics
	first.ReportOthers("update the VM", errors.Join(first, second), &diags)
	if len(diags.Errors()) != 1 || diags[0].Detail() != second.Error() {
		t.Errorf("got %v, want an error with only the second change", diags)
	}
}
