package guests

import (
	"errors"
	"fmt"
	"testing"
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
