package labtest

import (
	"sync"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

// Inject adds an API fault, which lasts until it is removed or the test ends. The test fails if the
// fault has not fired by then.
func Inject(t testing.TB, lab *pvelab.Lab, fault pvelab.Fault) (remove func()) {
	t.Helper()

	id, err := lab.Faults().Add(fault)
	if err != nil {
		t.Fatal(err)
	}
	return untilRemoved(t, lab, id, fault)
}

// InjectTask adds a task fault and returns its ID. The test fails if the fault has not fired when
// the test ends. Use Faults.Release, because Faults.Remove discards the hit count.
func InjectTask(t testing.TB, lab *pvelab.Lab, fault pvelab.TaskFault) int {
	t.Helper()

	id, err := lab.Faults().AddTask(fault)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { wantFired(t, lab, id, fault) })

	return id
}

// InjectStorageLock is like [Inject], for timeouts on a storage's lock.
func InjectStorageLock(t testing.TB, lab *pvelab.Lab, fault pvelab.StorageLockFault) (remove func()) {
	t.Helper()

	id, err := lab.Faults().AddStorageLock(fault)
	if err != nil {
		t.Fatal(err)
	}
	return untilRemoved(t, lab, id, fault)
}

// untilRemoved returns the function that removes a fault, and checks that it fired.
func untilRemoved[F anyFault](t testing.TB, lab *pvelab.Lab, id int, fault F) (remove func()) {
	t.Helper()

	check := sync.OnceFunc(func() { wantFired(t, lab, id, fault) })
	t.Cleanup(check)

	return func() {
		check()
		lab.Faults().Remove(id)
	}
}

type anyFault interface {
	pvelab.Fault | pvelab.TaskFault | pvelab.StorageLockFault
}

func wantFired[F anyFault](t testing.TB, lab *pvelab.Lab, id int, fault F) {
	t.Helper()

	if lab.Faults().Hits(id) == 0 && !t.Failed() && !t.Skipped() {
		t.Errorf("an injected fault never fired: %+v", fault)
	}
}
