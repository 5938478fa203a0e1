package placement

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
)

func TestSpreadOverNodesOfDifferentSizes(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		// The sizes are in GiB. That of a node is 0 if the token may not read it.
		sizes, used          [3]int64
		group, offline, want string
	}{
		"the lowest share":       {sizes: [3]int64{32, 256, 64}, used: [3]int64{8, 32, 16}, want: "pve2 pve2"},
		"an empty, small node":   {sizes: [3]int64{8, 64, 64}, used: [3]int64{0, 20, 16}, want: "pve3 pve2"},
		"one size is hidden":     {sizes: [3]int64{32, 256, 0}, used: [3]int64{8, 32, 4}, want: "pve3 pve1"},
		"the largest is offline": {sizes: [3]int64{32, 256, 128}, offline: "pve2", want: "pve3 pve3"},
		"members stay apart":     {sizes: [3]int64{32, 256, 64}, group: "web", want: "pve2 pve3"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := clienttest.NewCluster()
			for i, node := range clienttest.Nodes {
				cluster.Find("/nodes", node)["maxmem"] = test.sizes[i] << 30
				cluster.Find("/cluster/resources", 101+i)["maxmem"] = test.used[i] << 30
				if node == test.offline {
					cluster.Lose(node)
				}
			}
			client, run := cluster.Client(t), &Run{}
			for i, want := range strings.Fields(test.want) {
				guest := &Guest{Group: test.group, Memory: 8 << 30}
				if err := run.Spread(t.Context(), client, guest, clienttest.Nodes); err != nil || guest.Node != want {
					t.Errorf("guest %d is placed on %s (%v), want %s", i, guest.Node, err, want)
				}
			}
		})
	}
}
