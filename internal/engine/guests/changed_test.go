package guests

import (
	"errors"
	"fmt"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"
)

func TestErrorsBesideAChangeAreKept(t *testing.T) {
	t.Parallel()
	changed := &ChangedError{[]string{"scsi1 is gone"}}
	refusal := fmt.Errorf("resize: %w", changed)
	if others := changed.othersIn(errors.Join(refusal, NewChangedError(changed.Changes))); others != nil {
		t.Errorf("the change is reported twice: %v", others)
	}
	all := fmt.Errorf("update: %w", errors.Join(errors.Join(refusal, errors.New("revert")), errors.New("restart")))
	if got := fmt.Sprint(changed.othersIn(all)); got != "revert\nrestart" {
		t.Errorf("got %q, want the errors of the revert and the restart", got)
	}
}

func TestSecondChangeGetsItsOwnError(t *testing.T) {
	t.Parallel()
	first, second := &ChangedError{[]string{"scsi1 is gone"}}, &ChangedError{[]string{"net0 is gone"}}
	var diags diag.Diagnostics
	first.ReportOthers("update the VM", errors.Join(first, second), &diags)
	if len(diags.Errors()) != 1 || diags[0].Detail() != second.Error() {
		t.Errorf("got %v, want an error with only the second change", diags)
	}
}
