package vm_test

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func replicated(more block) block {
	return config(merged(block{"node": "pve1", "storage": "local-zfs", "replication": block{"pve2": block{"schedule": "daily"}}}, more))
}

type replicationRun struct {
	ID       string `json:"id"`
	LastTry  int64  `json:"last_try"`
	PID      int    `json:"pid"`
	Error    string `json:"error"`
	LastSync int64  `json:"last_sync"`
}

// replicate runs the VM's job on pve1, and returns its error.
func (d *device) replicate(t *testing.T) string {
	t.Helper()
	const job = "/nodes/pve1/replication/20000-0"
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, job+"/schedule_now", nil, nil))
	for {
		var run replicationRun
		protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodGet, job+"/status", nil, &run))
		if run.LastTry != 0 && run.PID == 0 {
			return run.Error
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func (d *device) wantJobs(t *testing.T, want int) {
	t.Helper()
	var jobs []replicationRun
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodGet, "/cluster/replication", nil, &jobs))
	if len(jobs) != want {
		t.Errorf("the jobs are %v, want %d", jobs, want)
	}
}

func TestReplicationJobIsFollowedThroughMigrations(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	for _, node := range []string{"pve1", "pve2", "pve3"} {
		d.converge(t, replicated(block{"node": node}))
	}
	d.wantJobs(t, 1)
	if saved := d.Run(t, protocol.Step{}); len(saved.Diagnostics().Errors()) != 0 {
		t.Errorf("the destroy failed: %s", saved.Diagnostics())
	}
	d.wantJobs(t, 0)
}

func TestReversedReplicationJobIsToldFromAnother(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.converge(t, replicated(nil))
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/replication", byhand.Params{"id": "20000-1", "type": "local", "target": "pve3"}, nil))
	d.converge(t, replicated(block{"node": "pve2"}))
	d.wantJobs(t, 2)
}

// PVE gives a job's ID out again.
func TestJobWithTheIDOfADeletedOneIsNotTakenOver(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.converge(t, replicated(nil))
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodDelete, "/cluster/replication/20000-0", byhand.Params{"force": 1}, nil))
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/replication", byhand.Params{"id": "20000-0", "type": "local", "target": "pve3"}, nil))
	d.converge(t, replicated(nil))
	d.wantJobs(t, 2)
	d.converge(t, replicated(block{"replication": nil}))
	d.wantJobs(t, 1)
}

func TestReplicaIsGoneBeforeItsNameIsUsedAgain(t *testing.T) {
	t.Parallel()
	trigger := func(value string) block { return block{"reinstall": block{"trigger": value}} }
	disk := block{"disks": block{"scsi1": block{"size_gib": 1, "on_removal": "destroy"}}}
	for name, steps := range map[string][]block{
		"reinstalled twice": {trigger("1"), trigger("2"), trigger("3")},
		"removed and added": {disk, nil, disk},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.converge(t, replicated(steps[0]))
			d.replicate(t)
			d.converge(t, replicated(steps[1]))
			d.converge(t, replicated(steps[2]))
			if problem := d.replicate(t); problem != "" {
				t.Errorf("the job fails: %s", problem)
			}
		})
	}
}

func TestReplicaThatMayStayIsNamed(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.converge(t, replicated(block{"reinstall": block{"trigger": "1"}}))
	d.lab.Faults().FailReplication("20000-0", "out of space")
	d.converge(t, replicated(block{"reinstall": block{"trigger": "2"}})).WantContains(t, "may still have the replica", "20000-0", "out of space")
}
