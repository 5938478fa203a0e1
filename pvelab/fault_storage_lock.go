package pvelab

import (
	"fmt"
	"regexp"
	"slices"
	"time"
)

// StorageLockFault makes operations time out on a storage's lock, as if another task held it.
// Activate it with [Faults.AddStorageLock].
type StorageLockFault struct {
	// Storage is the storage's ID. Empty matches all storages.
	Storage string `json:"storage,omitempty"`
	// Op is the operation to match. Empty matches all operations.
	Op StorageOp `json:"op,omitempty"`
	// Task is a regular expression that must match the whole of the task's type, such as qmdestroy.
	// Empty matches all tasks, and calls without a task.
	Task string `json:"task,omitempty"`
	// Skip is the number of matching operations to let through first.
	Skip int `json:"skip,omitempty"`
	// Times is how many operations time out. Zero means one, and a negative number means no limit.
	Times int `json:"times,omitempty"`
}

type storageLockFault struct {
	StorageLockFault
	id   int
	task *regexp.Regexp
	quota
}

// AddStorageLock activates a fault on storage locks and returns its ID. It fails if Op or Task is
// invalid. [Lab.Do] is not affected.
func (f *Faults) AddStorageLock(fault StorageLockFault) (int, error) {
	ops := []StorageOp{StorageAlloc, StorageFree, StorageRename, StorageConvert, StorageResize}
	if fault.Op != "" && !slices.Contains(ops, fault.Op) {
		return 0, fmt.Errorf("storage lock fault: op %q is not one of %v", fault.Op, ops)
	}
	task, err := regexp.Compile("^(?:" + orDefault(fault.Task, ".*") + ")$")
	if err != nil {
		return 0, fmt.Errorf("storage lock fault: %w", err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.next++
	f.locks = append(f.locks, &storageLockFault{StorageLockFault: fault, id: f.next, task: task, quota: newQuota(fault.Skip, fault.Times)})
	return f.next, nil
}

// lockFails reports whether a fault fires for an operation.
func (f *Faults) lockFails(id string, op StorageOp, taskType string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, l := range f.locks {
		if orDefault(l.Storage, id) == id && (l.Op == "" || l.Op == op) && l.task.MatchString(taskType) && l.take() {
			return true
		}
	}
	return false
}

// ContendStorage makes every operation keep a storage's lock for the simulated duration hold. Tasks
// then queue for the lock, and an operation that would wait more than ten seconds times out. Zero,
// the default, ends the contention. [Lab.Do] is not affected.
func (f *Faults) ContendStorage(id string, hold time.Duration) {
	f.lab.locked(func() { f.lab.storageLocks.hold[id] = max(hold, 0) })
}

// StorageLockTimeouts returns how many operations have timed out on a storage's lock, through
// [Faults.AddStorageLock] or [Faults.ContendStorage].
func (f *Faults) StorageLockTimeouts(id string) int {
	f.lab.mu.Lock()
	defer f.lab.mu.Unlock()
	return f.lab.storageLocks.timeouts[id]
}
