package datasources_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const job = "101-0"

func newReplicationLab(t *testing.T, version string) *protocol.Lab {
	t.Helper()

	lab := protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 100}, provider.New("test")(), "full", nil)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"scsi0": "local-zfs:1"}))
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/replication",
		byhand.Params{"id": job, "type": "local", "target": "pve2", "schedule": "daily", "comment": "erp"}, nil))
	return lab
}

// awaitReplication polls until the condition is met, because jobs run on the lab's clock.
func awaitReplication(t *testing.T, lab *protocol.Lab, config protocol.Object, is func(state, job protocol.Object) bool) (state, first protocol.Object) {
	t.Helper()

	for range 6000 {
		// Use a new provider each time, because a provider caches reads for 30 s.
		server := protocol.New(t, provider.New("test")())
		id, secret := lab.Token("full")
		if d := server.Configure(t, protocol.Object{
			"endpoint": lab.URL(), "ca_pem": string(lab.CAPEM()), "token_id": id, "token_secret": secret,
		}); len(d) != 0 {
			t.Fatal(d)
		}
		state, diagnostics := server.ReadDataSource(t, "proxmox_replication", config)
		if len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
		jobs, _ := state["jobs"].([]any)
		if len(jobs) != 1 {
			t.Fatalf("got jobs %v, want exactly one", jobs)
		}
		if first, _ := jobs[0].(protocol.Object); is(state, first) {
			return state, first
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatal("timed out waiting for the job to reach the wanted state")
	return nil, nil
}

func synced(_, job protocol.Object) bool { return job["last_sync"] != nil }

func TestReplicationReady(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := newReplicationLab(t, version)
		state, first := awaitReplication(t, lab, protocol.Object{"vmid": 101, "max_lag": "5m"}, synced)
		state.Want(t, protocol.Object{"ready": true})
		first.Want(t, protocol.Object{
			"id": job, "vmid": 101.0, "source": "pve1", "target": "pve2", "schedule": "daily", "comment": "erp", "enabled": true,
			"fail_count": 0.0, "error": "", "duration_seconds": 3.0, "ready": true,
		})
		protocol.Must(t, lab.Faults().AgeReplication(job, time.Hour))
		lab.Faults().FailReplication(job, "no such pool")
		state, first = awaitReplication(t, lab, protocol.Object{"job": job, "max_lag": "5m"}, func(_, job protocol.Object) bool { return job["lag_seconds"].(float64) >= 3600 })
		state.Want(t, protocol.Object{"ready": false})
		if problems := first["problems"].([]any); !strings.Contains(problems[len(problems)-1].(string), "more than 5m0s") {
			t.Errorf("got problems %v, want the lag as the last", problems)
		}
	})
}

func TestMalformedJobCausesAWarning(t *testing.T) {
	t.Parallel()

	lab := newReplicationLab(t, "9.2")
	state, diagnostics := lab.ReadDataSource(t, "proxmox_replication", protocol.Object{"job": "101"})
	diagnostics.Warnings().Single(t, `"101" is not the id of a replication job`, "set vmid")
	state.Want(t, protocol.Object{"ready": false})
	if _, diagnostics := lab.ReadDataSource(t, "proxmox_replication", protocol.Object{"job": "101-7"}); len(diagnostics) != 0 {
		t.Errorf("got %s for a job that does not exist yet, want no warning", diagnostics)
	}
}

// TestFailingReplicationIsNotReady checks that a job that failed since its last success is not ready,
// regardless of its lag.
func TestFailingReplicationIsNotReady(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := newReplicationLab(t, version)
		awaitReplication(t, lab, protocol.Object{}, synced)
		lab.Faults().FailReplication(job, "no such pool")
		_, err := lab.Do(http.MethodPost, "/nodes/pve1/replication/"+job+"/schedule_now", nil)
		protocol.Must(t, err)
		state, first := awaitReplication(t, lab, protocol.Object{}, func(_, job protocol.Object) bool { return job["fail_count"] != 0.0 })
		state.Want(t, protocol.Object{"ready": false})
		first.Want(t, protocol.Object{"ready": false, "error": "no such pool"})
	})
}

func TestReplicationOfANodeThatIsDown(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 100}, provider.New("test")(), "full", nil)
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve3", 101, byhand.Params{"scsi0": "local-zfs:1"}))
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/replication", byhand.Params{"id": job, "type": "local", "target": "pve2"}, nil))
		protocol.Must(t, lab.Faults().NodeOffline("pve3"))
		_, first := awaitReplication(t, lab, protocol.Object{}, func(_, _ protocol.Object) bool { return true })
		first.Want(t, protocol.Object{"ready": false, "lag_seconds": nil, "last_sync": nil})
		if problems := first["problems"].([]any); !strings.Contains(problems[0].(string), "cannot be reached") {
			t.Errorf("got problems %v, want the unreachable node as the first", problems)
		}
	})
}
