package ctreinstall

import (
	"fmt"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

func TestOnlyTheGuestsLastingJobsAreRecorded(t *testing.T) {
	t.Parallel()
	cluster := clienttest.NewCluster()
	cluster.Find("/cluster/replication", "101-0")["remove_job"] = "full"
	r := &Reinstallation{c: cluster.Client(t), guest: proxmox.Guest{VMID: 101}}
	pvetest.NoError(t, r.findReplicas(t.Context()))
	if len(r.replicas) != 1 || r.replicas[0].Number != 1 || r.replicas[0].Target != "pve3" {
		t.Errorf("got %v, want only job 1 to pve3", r.replicas)
	}
}

// TestUndoRecreatesOnlyMissingJobs has a holder that records job 3 to pve2.
func TestUndoRecreatesOnlyMissingJobs(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		id, target string
		want       []string
	}{
		"another job has its target":   {"20000-1", "pve2", []string{"20000-1 to pve2"}},
		"it has another target":        {"20000-3", "pve3", []string{"20000-3 to pve3"}},
		"another guest has such a job": {"20001-3", "pve2", []string{"20000-3 to pve2", "20001-3 to pve2"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := clienttest.StartLab(t, "9.2")
			c := clienttest.OnLab(t, lab)
			guest := onZFS(t, c, 20000)
			onZFS(t, c, 20001)
			clienttest.AsRoot(t, lab, "POST", "/cluster/replication", "id", test.id, "type", "local", "target", test.target)
			_, err := BeginUndo(t.Context(), c, guest, Holder{replicas: []records.Replica{{Number: 3, Target: "pve2"}}}, rebuilt(guest).Power)
			pvetest.NoError(t, err)
			jobs, err := c.Replication.Jobs(t.Context())
			pvetest.NoError(t, err)
			var got []string
			for _, job := range jobs {
				got = append(got, fmt.Sprint(job.ID, " to ", job.Target))
			}
			if slices.Sort(got); !slices.Equal(got, test.want) {
				t.Errorf("got the jobs %q, want %q", got, test.want)
			}
		})
	}
}
