package storage_test

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestReplicationJobIsKeptAfterItsDestroyTimedOut(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, course := objecttest.NewLab(t), objecttest.ReplicationCourse
		course.Before[0].Send(t, lab)
		kept := protocol.Step{Config: objecttest.With(course.Config, protocol.Object{"timeouts": protocol.Object{"delete": "7ms"}})}
		job := objecttest.Created(t, lab, course.Kind, kept.Config)
		job.Run(t, protocol.Step{}).Applying.Errors().Single(t, "timed out")
		job.Run(t, kept).Planning.Single(t, "is being removed", "apply again")
		time.Sleep(10 * time.Second) // The lab's clock is faster.
		if next := job.Run(t, kept); next.Verb != protocol.Create {
			t.Errorf("the plan is %s: %s", next.Verb, next.Diagnostics())
		}
		objecttest.WantSettled(t, lab, job, kept.Config)
	})
}
