package vm_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// breaker ends an apply at one of its writes. It rejects that write, or lets it through and then kills the run.
type breaker struct {
	nodes http.RoundTripper

	mu sync.Mutex
	// countdown is the number of the write, or 0 for none.
	countdown int
	kill      context.CancelFunc
	isDead    bool
	// hit is the write at which the apply has ended.
	hit string
}

func (b *breaker) RoundTrip(req *http.Request) (*http.Response, error) {
	b.mu.Lock()
	isWrite := req.Method != http.MethodGet && !strings.Contains(req.URL.Path, "/agent/")
	isDead, isHit, kill := b.isDead, isWrite && b.countdown == 1, b.kill
	if isWrite && b.countdown > 0 {
		b.countdown--
	}
	if isHit {
		b.hit, b.isDead = req.Method+" "+req.URL.Path, kill != nil
	}
	b.mu.Unlock()
	switch {
	case isDead:
		return nil, context.Canceled
	case isHit && kill == nil:
		return rejected(req), nil
	case isHit:
		defer kill()
	}
	return b.nodes.RoundTrip(req)
}

// applyUntil applies a configuration until a write, and returns that write, or "" if the apply has fewer. A killed run saves no state.
func (b *breaker) applyUntil(t *testing.T, d *device, config block, write int, kills bool) string {
	t.Helper()
	plan, said := d.Plan(t, config)
	if plan == nil {
		t.Fatal(said)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	b.mu.Lock()
	if b.countdown, b.kill, b.hit = write, nil, ""; kills {
		b.kill = cancel
	}
	b.mu.Unlock()
	saved := *d.Resource
	plan.Apply(protocol.WithContext(ctx, t))
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isDead {
		*d.Resource = saved
	}
	b.countdown, b.isDead = 0, false
	return b.hit
}

func newBreakable(t *testing.T, version string) (*device, *breaker) {
	t.Helper()
	d, b := newDevice(t, version), &breaker{}
	d.lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
		b.nodes = nodes
		return b
	})
	return d, b
}

// writesOfRestore counts the writes of the apply in [breakRestore].
const writesOfRestore = 12

// TestAnyStepOfARestoreCanBeTheLast ends a restore at each of its writes, and then applies it again or takes it back.
func TestAnyStepOfARestoreCanBeTheLast(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, kills := range []bool{false, true} {
		for _, finishes := range []bool{false, true} {
			t.Run(fmt.Sprintf("killed %t, finished %t", kills, finishes), func(t *testing.T) {
				t.Parallel()
				for write := 1; write <= writesOfRestore+1 && !t.Failed(); write++ {
					protocol.OnFakeClock(t, func(t *testing.T) {
						if hit := breakRestore(t, write, kills, finishes); (hit != "") != (write <= writesOfRestore) {
							t.Errorf("write %d is %q, want %d writes", write, hit, writesOfRestore)
						}
					})
				}
			})
		}
	}
}

func breakRestore(t *testing.T, write int, kills, finishes bool) (hit string) {
	t.Helper()
	d, network := newBreakable(t, "9.2")
	base := database(withFirmwareState).With(t, "disks.scsi1.format", "raw").With(t, "disks.scsi3", block{"size_gib": 1})
	b := newRecoverable(t, d, base, nil)
	b.base, b.restoring = b.base.With(t, "disks.scsi3.storage", "shared-nfs"), b.restoring.With(t, "disks.scsi3.storage", "shared-nfs")
	b.converge(t, b.base) // The moved disk is copied from the temporary VM, and the others are reassigned.
	b.before = b.real(t)
	if hit = network.applyUntil(t, d, b.restoring, write, kills); hit == "" {
		return ""
	}
	defer func() {
		if t.Failed() {
			t.Logf("the restore has ended at write %d, %s", write, hit)
		}
	}()
	next := b.base
	if finishes {
		next = b.restoring
	}
	if kills { // The next run starts at once, so a task of the killed one may end after its plan.
		b.lab.Restart(t)
		b.Refresh(t)
		if failed := b.Apply(t, next).Errors(); len(failed) > 0 {
			failed.Single(t, "it has changed since the plan")
		}
	}
	b.converge(t, next)
	// Nothing undoes a restore once Proxmox VE has got the call that deletes the old disks, and removes the record.
	if wasComplete := kills && write == writesOfRestore; finishes || wasComplete {
		b.wantRestored(t, "running")
	} else {
		b.wantAsBefore(t, "running")
	}
	return hit
}

func TestUnfinishedRestoreIsUndoneBeforeAReinstall(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		d, network := newBreakable(t, "9.2")
		b := newRecoverable(t, d, database(block{"reinstall": block{"trigger": "1"}}), byhand.Params{"delete": "net0"})
		for write := 1; b.data(t)["scsi0"] != b.inBackup["scsi0"]; write++ {
			b.converge(t, b.base)
			if network.applyUntil(t, d, b.restoring, write, true) == "" {
				t.Fatal("the restore has never swapped the disks")
			}
		}
		b.lab.NextRun(t)
		b.Refresh(t)
		b.wantPlanError(t, b.base.With(t, "reinstall.trigger", "2"), "a restore is unfinished")
		b.runAsPredicted(t, protocol.Step{Config: b.base})
		b.wantAsBefore(t, "running")
	})
}

func TestLockOfAKilledRestoreTaskIsNamedAndBlocksNothing(t *testing.T) {
	t.Parallel()
	b := newRecoverable(t, newDevice(t, "9.2"), database(nil), nil)
	labtest.InjectTask(t, b.lab.Lab, pvelab.TaskFault{Type: "qmrestore", Exit: "unexpected status", Killed: true})
	b.Apply(t, b.restoring).WantContains(t, `the lock "create"`, "qm unlock 20001 && qm destroy 20001", "The VM is as it was")
	b.wantReplaced(t, b.present)
	b.converge(t, b.base.With(t, "description", "still managed"))
	b.converge(t, b.restoring.With(t, "description", "still managed"))
	b.wantReplaced(t, b.present, "scsi0", "scsi1")
}

func TestDestroyAfterAKilledRestoreLeavesNothing(t *testing.T) {
	t.Parallel()
	for _, write := range []int{2, 4, 9} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			d, network := newBreakable(t, "9.2")
			b := newRecoverable(t, d, database(withFirmwareState), nil)
			network.applyUntil(t, d, b.restoring, write, true)
			time.Sleep(time.Minute)
			b.lab.Restart(t)
			b.wantDestroyed(t)
			if i := slices.IndexFunc(b.lab.Volumes(), func(v pvelab.Volume) bool { return strings.Contains(v.ID, "vm-200") }); i >= 0 {
				t.Errorf("%s is left after write %d", b.lab.Volumes()[i].ID, write)
			}
		})
	}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

// PVE renames a reassigned volume and takes it from its VM before it writes the target, which can still fail.
func TestVolumeThatAFailedReassignmentLeavesInNeitherVMIsDeleted(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		d := newDevice(t, "9.2")
		d.lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
			return roundTripper(func(req *http.Request) (*http.Response, error) {
				if !strings.HasSuffix(req.URL.Path, "/20001/move_disk") {
					return nodes.RoundTrip(req)
				}
				_, detached := d.lab.Do(http.MethodPut, "/nodes/pve1/qemu/20001/config", map[string]string{"delete": "scsi0", "force": "1"})
				_, renamed := d.lab.Do(http.MethodPost, "/nodes/pve1/storage/local-lvm/content", map[string]string{"vmid": "20000", "filename": "vm-20000-disk-9", "size": "3G"})
				return rejected(req), errors.Join(detached, renamed)
			})
		})
		b := newRecoverable(t, d, database(nil), nil)
		b.Apply(t, b.restoring).Errors().Single(t, "injected")
		b.wantAsBefore(t, "running")
	})
}

func rejected(req *http.Request) *http.Response {
	return &http.Response{StatusCode: http.StatusBadRequest, Status: "400 injected", Body: io.NopCloser(strings.NewReader(`{"data":null}`)), Request: req}
}
