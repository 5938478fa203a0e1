package labtest

import (
	"context"
	"maps"
	"net/http"
	"strconv"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/pvelab"
)

// Backup is a backup job, run by root, that is held in a phase.
type Backup struct {
	// Node defaults to pve1, Mode to snapshot.
	Node, Mode string
	VMID       int
	Phase      pvelab.BackupPhase
	// Params are additional vzdump parameters, such as storage, or vmid for a job with several
	// guests.
	Params map[string]string
	// Log is written before the job's own lines.
	Log []string
}

// HeldBackup is a [Backup] that has reached its phase.
type HeldBackup struct {
	lab   *pvelab.Lab
	fault int
	wait  func() error
}

// Hold starts the backup, and returns when it has reached its phase.
func (b Backup) Hold(t testing.TB, lab *pvelab.Lab) *HeldBackup {
	t.Helper()

	fault, err := lab.Faults().AddTask(pvelab.TaskFault{Type: "vzdump", Hold: true, Phase: b.Phase, Guest: b.VMID, Log: b.Log})
	if err != nil {
		t.Fatal(err)
	}
	params := map[string]string{"vmid": strconv.Itoa(b.VMID)}
	maps.Copy(params, b.Params)
	if b.Mode != "" {
		params["mode"] = b.Mode
	}
	if b.Node == "" {
		b.Node = "pve1"
	}
	running, ended := context.WithCancel(t.Context())
	result := make(chan error, 1)
	go func() {
		defer ended()
		_, err := lab.Do(http.MethodPost, "/nodes/"+b.Node+"/vzdump", params)
		result <- err
	}()
	held := &HeldBackup{lab: lab, fault: fault, wait: sync.OnceValue(func() error { return <-result })}
	if lab.Faults().Reached(running, fault) != nil {
		t.Fatalf("the backup of guest %d ended without reaching the phase %s: %v", b.VMID, b.Phase, held.wait())
	}
	return held
}

// Release lets the backup go on.
func (h *HeldBackup) Release() { h.lab.Faults().Release(h.fault) }

// Finish lets the backup complete, and fails the test if the backup fails.
func (h *HeldBackup) Finish(t testing.TB) {
	t.Helper()

	h.Release()
	if err := h.wait(); err != nil {
		t.Fatalf("the backup failed: %v", err)
	}
}

// ReleaseWhenAwaited releases the backup once a client has listed a node's tasks often enough that
// it must be waiting. If no client waits, the backup stays held until [HeldBackup.Finish].
func (h *HeldBackup) ReleaseWhenAwaited(t testing.TB) {
	const awaited = 4
	lists := func() int { return h.lab.Counters().Snapshot().Requests["GET /nodes/{node}/tasks"] }
	ctx, before := t.Context(), lists()
	go func() {
		for ctx.Err() == nil && lists() < before+awaited {
			time.Sleep(5 * time.Millisecond)
		}
		h.Release()
	}()
}
