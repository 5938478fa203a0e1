package vmids

import (
	"context"
	"errors"
	"testing"
)

// reuseCluster has the two reads that decide whether VMIDs are reused.
type reuseCluster struct {
	Cluster

	inUse      InUse
	mayReserve bool
	unread     error
}

func (c reuseCluster) InUse(context.Context) (InUse, error) { return c.inUse, nil }

func (c reuseCluster) HasBackups(context.Context, int) bool { return false }

func (c reuseCluster) MayReserve(context.Context, string) (bool, error) {
	return c.mayReserve, c.unread
}

// A guest has the last VMID of the range, so another one is available only by reuse.
func TestVMIDsAreReusedOnlyWithoutReservations(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		cluster     reuseCluster
		ofTemplates bool
		isAvailable bool
	}{
		"the token cannot reserve":        {isAvailable: true},
		"the token can reserve":           {cluster: reuseCluster{mayReserve: true}},
		"its privileges cannot be read":   {cluster: reuseCluster{unread: errors.New("no response")}},
		"another token has reserved some": {cluster: reuseCluster{inUse: InUse{Reserved: []int{102}}}},
		"the range of templates":          {cluster: reuseCluster{mayReserve: true}, ofTemplates: true, isAvailable: true},
	} {
		test.cluster.inUse.Guests = []int{102}
		a := New(test.cluster, Options{Range: Range{First: 100, Last: 102}, Pool: "terraform", Reuse: test.ofTemplates})
		if err := a.CheckAvailable(t.Context()); (err == nil) != test.isAvailable {
			t.Errorf("%s: got %v, want a VMID: %t", name, err, test.isAvailable)
		}
		if want := test.isAvailable && !test.ofTemplates; a.Reuses(t.Context(), 102) != want {
			t.Errorf("%s: want the VMID of a destroyed guest to be reused: %t", name, want)
		}
		if a.Reuses(t.Context(), 103) {
			t.Errorf("%s: a VMID outside the range is reused", name)
		}
	}
}

func TestGuestThatIsListedAndOursTakesOneVMID(t *testing.T) {
	t.Parallel()
	a := New(reuseCluster{inUse: InUse{Guests: []int{101, 102}}}, Options{Range: Range{First: 100, Last: 102}})
	a.Adopt(101)
	if err := a.CheckAvailable(t.Context()); err != nil {
		t.Errorf("got %v, although VMID 100 is free", err)
	}
}
