package storage

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// changeOfTank returns a change of the cluster's storage, whose state has some further values.
func changeOfTank(t *testing.T, c clienttest.Cluster, values map[string]attr.Value) *objects.Change {
	t.Helper()
	state := settings.Document{Values: map[string]attr.Value{"name": types.StringValue("tank")}}
	maps.Copy(state.Values, values)
	return &objects.Change{Client: c.Client(t), State: state, Diags: new(diag.Diagnostics)}
}

// TestNodesWhoseVolumesNoListShows matters to the destroy of a ZFS pool, which takes every other node's list as complete.
func TestNodesWhoseVolumesNoListShows(t *testing.T) {
	t.Parallel()
	inactive := func(c clienttest.Cluster) { c.Find("/nodes/pve1/storage", "tank")["active"] = 0 }
	failing := func(c clienttest.Cluster) {
		c["/nodes/pve1/storage/tank/content"] = pvetest.On("").Fail(http.StatusInternalServerError, "broken")
	}
	onlyOn := func(node string) map[string]attr.Value {
		return map[string]attr.Value{"nodes": types.SetValueMust(types.StringType, []attr.Value{types.StringValue(node)})}
	}
	for name, test := range map[string]struct {
		// edit changes pve1.
		edit              func(clienttest.Cluster)
		state             map[string]attr.Value
		isShared          bool
		volumes           int
		unlisted, failure string
	}{
		"it is active":                 {edit: func(clienttest.Cluster) {}, volumes: 9, unlisted: "[]"},
		"it is not active":             {edit: inactive, volumes: 6, unlisted: "[pve1]"},
		"its list fails":               {edit: failing, volumes: 6, unlisted: "[pve1]", failure: "broken"},
		"a node is offline":            {edit: func(c clienttest.Cluster) { c.Lose("pve2") }, volumes: 6, unlisted: "[pve2]"},
		"it is limited to that node":   {edit: inactive, state: onlyOn("pve1"), volumes: 6, unlisted: "[pve1]"},
		"it is limited to other nodes": {edit: inactive, state: onlyOn("pve2"), volumes: 6, unlisted: "[]"},
		"it is disabled":               {edit: inactive, state: map[string]attr.Value{"enabled": types.BoolValue(false)}, volumes: 6, unlisted: "[]"},
		"another node sees the same":   {edit: inactive, isShared: true, volumes: 3, unlisted: "[]"},
		"the shared list fails":        {edit: failing, isShared: true, unlisted: "[pve1]", failure: "broken"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := clienttest.NewCluster()
			for _, node := range clienttest.Nodes {
				c.Find("/nodes/"+node+"/storage", "tank")["shared"] = test.isShared
				c.Add("/nodes/"+node+"/storage/tank/content",
					clienttest.Entry{"volid": "tank:iso/a.iso", "content": "iso"}, clienttest.Entry{"volid": "tank:backup/a.vma", "content": "backup", "vmid": 101})
			}
			test.edit(c)
			content, err := contentOf(t.Context(), changeOfTank(t, c, test.state))
			wantFailure(t, err, test.failure)
			if volumes := content.ofGuests(); len(volumes) != test.volumes || fmt.Sprint(content.unlistedOn) != test.unlisted {
				t.Errorf("got %d volumes and no list of %v, want %d and %s", len(volumes), content.unlistedOn, test.volumes, test.unlisted)
			}
		})
	}
}

// TestOwnerOfAVolumeIsLeftOutOnlyIfATwinExplainsIt has one volume, which its owner does not name by this storage.
func TestOwnerOfAVolumeIsLeftOutOnlyIfATwinExplainsIt(t *testing.T) {
	t.Parallel()
	own := clienttest.Entry{"storage": "tank", "type": "dir", "path": "/a", "vgname": "a", "pool": "a"}
	for name, test := range map[string]struct {
		// differs is the key in which the other storage differs.
		differs           string
		owner             int
		rechecks, isNamed bool
	}{
		"a twin":                              {owner: 101},
		"a twin, and an owner that is gone":   {owner: 150, isNamed: true},
		"another type":                        {differs: "type", owner: 101, isNamed: true},
		"another directory":                   {differs: "path", owner: 101, isNamed: true},
		"another volume group":                {differs: "vgname", owner: 101, isNamed: true},
		"another pool":                        {differs: "pool", owner: 101, isNamed: true},
		"the apply may have deleted the twin": {differs: "pool", owner: 101, rechecks: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, other := clienttest.NewCluster(), maps.Clone(own)
			other["storage"], other[test.differs] = "other", "b"
			c["/storage"] = []clienttest.Entry{own, other}
			c.Find("/nodes/pve1/storage", "tank")["shared"] = 1
			c["/nodes/pve1/storage/tank/content"] = []clienttest.Entry{{"volid": fmt.Sprintf("tank:vm-%d-disk-9", test.owner), "vmid": test.owner, "content": "images"}}
			change := changeOfTank(t, c, nil)
			change.Rechecks = test.rechecks
			owners := ownersOf(t.Context(), change)
			isStranded := slices.ContainsFunc(owners, func(owner objects.User) bool { return owner.Blocker != nil })
			if (len(owners) == 1) != test.isNamed || isStranded || len(*change.Diags) != 0 {
				t.Errorf("want the owner named: %t, got %v and %v", test.isNamed, owners, *change.Diags)
			}
		})
	}
}
