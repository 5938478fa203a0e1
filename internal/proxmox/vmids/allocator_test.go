package vmids

import (
	"errors"
	"testing"
)

// TestAllocatorNeverReusesVMIDs checks that a VMID is not allocated twice, whether its guest was
// created, destroyed or rejected.
func TestAllocatorNeverReusesVMIDs(t *testing.T) {
	t.Parallel()

	a := New(reuseCluster{}, Options{Range: Range{First: 10000, Last: 10009}})
	var got []int
	for _, end := range []func(int){a.Release, a.Forget, func(int) {}} {
		vmid, err := a.next(t.Context(), InUse{})
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, vmid)
		end(vmid)
	}
	if err := a.reserve(10007); err != nil {
		t.Fatal(err)
	}
	vmid, err := a.next(t.Context(), InUse{})
	if err != nil {
		t.Fatal(err)
	}
	got = append(got, vmid)
	for i, want := range []int{10000, 10001, 10002, 10008} {
		if got[i] != want {
			t.Errorf("got VMIDs %v, want %d at index %d", got, want, i)
			break
		}
	}
	var taken *TakenError
	if err := a.reserve(10007); !errors.As(err, &taken) {
		t.Errorf("reserving the VMID of a guest being created: got %v, want a TakenError", err)
	}
	a.Release(10007)
	if err := a.reserve(10007); err != nil {
		t.Errorf("reserving a released VMID: got %v, want no error", err)
	}
}
