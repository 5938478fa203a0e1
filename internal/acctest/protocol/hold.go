package protocol

import (
	"sync"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

// heldTasks records the holds that have fired, by test and task. A test may repeat a hold on a new
// lab, as [Outlast] does when its timeout was too short for the task to start.
var heldTasks sync.Map

type heldTask struct {
	test           testing.TB
	kind, id, node string
}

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
		key := heldTask{t, task.Type, task.ID, task.Node}
		if <-reached || l.Faults().Hits(id) > 0 {
			heldTasks.Store(key, true)
		}
		if _, fired := heldTasks.Load(key); !fired && !t.Failed() && !t.Skipped() {
			t.Errorf("an injected fault never fired: %+v", task)
		}
	})
	return id
}
