package lifecycle

import (
	"fmt"
	"slices"
	"testing"
)

func TestMissingVolumesAreOnlyThoseProvenMissing(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		setup      func(*fakeNode)
		areMissing bool
	}{
		"the node lacks them":               {func(n *fakeNode) { n.volumes = nil }, true},
		"the storage is of other nodes":     {func(n *fakeNode) { n.storage("tank")["nodes"] = "pve2,pve3" }, true},
		"the storage is of this node":       {func(n *fakeNode) { n.storage("tank")["nodes"] = "pve1,pve2" }, false},
		"the token cannot see them":         {func(n *fakeNode) { n.hideVolumes("tank") }, false},
		"the storage no longer lists disks": {func(n *fakeNode) { n.storage("tank")["content"] = "rootdir" }, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withVM()
			for i := range 9 {
				n.addVolumes(fmt.Sprint("tank:vm-10000-disk-", i))
				n.config[fmt.Sprint("scsi", 8-i)] = n.volumes[i]
			}
			var want []string
			if test.areMissing {
				want = slices.Clone(n.volumes)
			}
			test.setup(n)
			c := n.client()
			if got, err := MissingVolumes(n.ctx, c, n.read(c), c.View.Files); err != nil || !slices.Equal(got, want) {
				t.Errorf("got %q, %v; want %q", got, err, want)
			}
		})
	}
}
