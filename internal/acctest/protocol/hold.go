package protocol

import (
	"testing"

	"terraform-provider-proxmox/pvelab"
)

// Hold pauses a task halfway and returns the fault's ID. The test fails if no such task ever
// starts.
func (l *Lab) Hold(t testing.TB, task pvelab.TaskFault) int {
	t.Helper()

	task.Hold = true
	id, err := l.Faults().AddTask(task)
	Must(t, err)

	// Faults.Clear resets the hit counts, so the hold is watched from the start.
	reached := make(chan bool, 1)
	go func() { reached <- l.Faults().Reached(t.Context(), id) == nil }()
	t.Cleanup(func() {
		if fired := <-reached || l.Faults().Hits(id) > 0; !fired && !t.Failed() && !t.Skipped() {
			t.Errorf("an injected fault never fired: %+v", task)
		}
	})
	return id
}
