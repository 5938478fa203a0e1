package storage

import (
	"net/http"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/runfacts"
)

const zpoolsOfPVE1 = "/nodes/pve1/disks/zfs"

var tankOfPVE1 = map[string]string{"node": "pve1", "name": "tank"}

// creationOf returns the UPID of a task that creates a pool. Its start and process id have eight hexadecimal digits.
func creationOf(pool, start, pid string) string {
	return "UPID:pve1:" + pid + ":000C7B33:" + start + ":zfscreate:" + pool + ":root@pam:"
}

func TestZFSPoolIsToldFromItsNamesakes(t *testing.T) {
	t.Parallel()
	const link = "/dev/disk/by-id/ata-DISK_S1-part1"
	own, later := creationOf("tank", "6B0CD66F", "0000A2C5"), creationOf("tank", "6B0CD670", "00000100")
	earlier, rightAfter := creationOf("tank", "6B0CD660", "0000FFFF"), creationOf("tank", "6B0CD66F", "0000A2C6")
	task := func(upid, status string) clienttest.Entry { return clienttest.Entry{"upid": upid, "status": status} }
	for name, test := range map[string]struct {
		// known is the state's disk, and disk the one that the pool has now.
		known, disk string
		tasks       []clienttest.Entry
		isSame      bool
	}{
		"a later creation":                   {"S1", "S1", []clienttest.Entry{task(later, "OK"), task(own, "OK")}, false},
		"a later creation with warnings":     {"S1", "S1", []clienttest.Entry{task(later, "WARNINGS: 1")}, false},
		"a creation in the same second":      {"S1", "S1", []clienttest.Entry{task(rightAfter, "OK")}, false},
		"an earlier creation":                {"S1", "S1", []clienttest.Entry{task(earlier, "OK")}, true},
		"a later creation that failed":       {"S1", "S1", []clienttest.Entry{task(later, "pool exists")}, true},
		"the creation of another pool":       {"S1", "S1", []clienttest.Entry{task(creationOf("other", "6B0CD670", "00000100"), "OK")}, true},
		"other disks without a task":         {"S1", "S2", []clienttest.Entry{}, false},
		"the node no longer lists the disk":  {"S1", link, []clienttest.Entry{}, true},
		"the node lists the disk again":      {link, "S1", []clienttest.Entry{}, true},
		"a longer serial number in the link": {"S", link, []clienttest.Entry{}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := clienttest.NewCluster()
			c.Add(zpoolsOfPVE1, clienttest.Entry{"name": "rpool"}, clienttest.Entry{"name": "tank"})
			c[zpoolsOfPVE1+"/tank"] = clienttest.Entry{"name": "tank", "children": []clienttest.Entry{{"name": test.disk}}}
			c["/nodes/pve1/disks/list"], c["/nodes/pve1/tasks"] = []clienttest.Entry{}, test.tasks
			found, err := readZpools(t.Context(), c.Client(t), tankOfPVE1, false)
			pvetest.NoError(t, err)
			state := settings.Document{Values: map[string]attr.Value{
				creationName: types.StringValue(own), serialsName: types.ListValueMust(types.StringType, []attr.Value{types.StringValue(test.known)}),
			}}
			if len(found) != 1 || isSameZpool(state, found[0]) != test.isSame {
				t.Errorf("want the same pool: %t, got %v", test.isSame, found)
			}
		})
	}
}

// TestUnreadableZFSPoolIsGoneOnlyIfUnlisted lets the status of a listed pool fail.
func TestUnreadableZFSPoolIsGoneOnlyIfUnlisted(t *testing.T) {
	t.Parallel()
	failure := pvetest.On("").Fail(http.StatusInternalServerError, "command 'zpool' failed: exit code 1")
	for name, test := range map[string]struct {
		listAfterwards any
		want           string
	}{
		"it is no longer listed": {[]clienttest.Entry{{"name": "rpool"}}, ""},
		"it is still listed":     {[]clienttest.Entry{{"name": "tank"}}, "exit code 1"},
		"the list fails too":     {failure, "exit code 1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := clienttest.NewCluster()
			c.Add(zpoolsOfPVE1, clienttest.Entry{"name": "tank"})
			c[zpoolsOfPVE1+"/tank"] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				c[zpoolsOfPVE1] = test.listAfterwards
				pvetest.Respond(w, failure)
			})
			found, err := readZpools(t.Context(), c.Client(t), tankOfPVE1, false)
			if wantFailure(t, err, test.want); len(found) != 0 {
				t.Errorf("got %v", found)
			}
		})
	}
}

func TestZFSPoolsOfAllNodesAreListed(t *testing.T) {
	t.Parallel()
	c := clienttest.NewCluster()
	for _, node := range clienttest.Nodes {
		c.Add("/nodes/"+node+"/disks/zfs", clienttest.Entry{"name": "rpool"}, clienttest.Entry{"name": "tank"})
	}
	if found, err := readZpools(t.Context(), c.Client(t), nil, false); err != nil || len(found) != 6 {
		t.Errorf("got %v and %v, want two pools of each node", found, err)
	}
}

func TestUsageIsThatOfTheZFSPoolItself(t *testing.T) {
	t.Parallel()
	c := clienttest.NewCluster()
	c.Add(zpoolsOfPVE1, clienttest.Entry{"name": "empty", "size": 9000, "alloc": 1}, clienttest.Entry{"name": "tank", "size": 9000, "alloc": 5000})
	if bytes, err := allocatedIn(t.Context(), c.Client(t), tankOfPVE1); err != nil || bytes != 5000 {
		t.Errorf("got %d bytes and %v", bytes, err)
	}
}

// TestVolumesOnAZFSPool has the storage data with one volume, beside a storage whose dataset is mounted at /mnt/big.
func TestVolumesOnAZFSPool(t *testing.T) {
	t.Parallel()
	const content = "/nodes/pve1/storage/data/content"
	onTank := proxmox.Object{"type": "zfspool", "pool": "tank"}
	disabled := pvetest.On("").Fail(http.StatusInternalServerError, "storage 'data' is disabled")
	vanished := pvetest.On("").Fail(http.StatusInternalServerError, "storage 'data' does not exist")
	for name, test := range map[string]struct {
		// listed is the configuration of data, and deleted the one with which this run has deleted it. Either may be nil.
		listed, deleted proxmox.Object
		content         any
		isKept          bool
		volumes         int
		refusal         string
	}{
		"a Ceph pool of that name":            {listed: proxmox.Object{"type": "rbd", "pool": "tank"}},
		"a directory below the mount point":   {listed: proxmox.Object{"type": "dir", "path": "/mnt/big/files"}, volumes: 1},
		"a directory elsewhere":               {listed: proxmox.Object{"type": "dir", "path": "/srv/files"}},
		"a storage of this node":              {listed: proxmox.Object{"type": "zfspool", "pool": "tank", "nodes": "pve2,pve1"}, volumes: 1},
		"a storage of other nodes":            {listed: proxmox.Object{"type": "zfspool", "pool": "tank", "nodes": "pve2"}},
		"a disabled storage":                  {listed: onTank, content: disabled, refusal: "may have volumes"},
		"a disabled storage of a kept pool":   {listed: onTank, content: disabled, isKept: true},
		"a storage that has just vanished":    {listed: onTank, content: vanished},
		"a deleted storage":                   {deleted: onTank, refusal: "still had volumes"},
		"a deleted storage that was listed":   {listed: onTank, deleted: onTank, content: vanished, refusal: "still had volumes"},
		"a deleted storage of a kept pool":    {deleted: onTank, isKept: true},
		"a deleted storage of another pool":   {deleted: proxmox.Object{"type": "zfspool", "pool": "other"}},
		"a recreated storage that is emptied": {listed: onTank, deleted: onTank, content: []clienttest.Entry{}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := clienttest.NewCluster()
			c["/storage"] = []clienttest.Entry{
				{"storage": "big", "type": "zfspool", "pool": "tank/big", "mountpoint": "/mnt/big"}, {"storage": "srv", "type": "zfspool", "pool": "other", "mountpoint": "/srv"},
			}
			c["/nodes/pve1/storage/big/content"], c[content] = []clienttest.Entry{}, test.content
			if test.content == nil {
				c.Add(content, clienttest.Entry{"volid": "data:vm-110-disk-0", "vmid": 110, "content": "images"})
			}
			if s := test.listed; s != nil {
				c.Add("/storage", clienttest.Entry{"storage": "data", "type": s["type"], "pool": s["pool"], "path": s["path"], "nodes": s["nodes"]})
			}
			client := c.Client(t)
			if s := test.deleted; s != nil {
				runfacts.Of[deletedStorages](client.Facts).all = []deletedStorage{{
					config:  proxmox.Object{"storage": "data", "type": s["type"], "pool": s["pool"]},
					content: storageContent{byNode: map[string][]proxmox.Volume{"pve1": {{VolID: "data:vm-110-disk-0"}}}},
				}}
			}
			volumes, err := volumesOnZpool(t.Context(), client, tankOfPVE1, test.isKept)
			if wantFailure(t, err, test.refusal); len(volumes) != test.volumes {
				t.Errorf("got %v, want %d volumes", volumes, test.volumes)
			}
		})
	}
}
