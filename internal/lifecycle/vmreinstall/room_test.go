package vmreinstall

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestGrowthCountsOnlyReservedSpace(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		storage clienttest.Entry
		size    string
		wantGiB codec.Size
	}{
		"LVM":                    {clienttest.Entry{"type": "lvm"}, ",size=2G", 6},
		"ZFS":                    {clienttest.Entry{"type": "zfspool"}, ",size=2G", 6},
		"sparse ZFS":             {clienttest.Entry{"type": "zfspool", "sparse": 1}, ",size=2G", 0},
		"LVM-thin":               {clienttest.Entry{"type": "lvmthin"}, ",size=2G", 0},
		"a disk that is larger":  {clienttest.Entry{"type": "lvm"}, ",size=9G", 0},
		"a disk of unknown size": {clienttest.Entry{"type": "lvm"}, "", 0},
	} {
		cluster := clienttest.NewCluster()
		maps.Copy(cluster.Find("/storage", "tank"), test.storage)
		config := vmWith("", bySlot{"sata5": stagedAs(provenDisk, "scsi0") + test.size})
		var got codec.Size
		for _, each := range GrowthOf(t.Context(), cluster.Client(t), config, func(string) codec.Size { return 8 << 30 }) {
			got += each.Size
		}
		if got != test.wantGiB<<30 {
			t.Errorf("%s: got %v, want %d GiB", name, got, test.wantGiB)
		}
	}
}

// TestReservationsShareAStorage lets a reinstall on pve1 reserve 6 of 10 free GiB, before a second one asks for room.
// If the second one waits, the first one ends.
func TestReservationsShareAStorage(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		node                string
		size                codec.Size
		isShared, isUnsized bool
		// The first one resizes its disks before the second one reads the storage, or while it does.
		growsBefore, growsMeanwhile bool
		waits, isRefused            bool
	}{
		"both fit":                              {node: "pve1", size: 4},
		"it fits after the first":               {node: "pve1", size: 6, waits: true},
		"it does not even fit after the first":  {node: "pve1", size: 11, waits: true, isRefused: true},
		"another node has its own room":         {node: "pve2", size: 6},
		"the first frees nothing on that node":  {node: "pve2", size: 11, isRefused: true},
		"another node shares the storage":       {node: "pve2", size: 6, isShared: true, waits: true},
		"grown disks are not counted twice":     {node: "pve1", size: 4, growsBefore: true},
		"the list is older than the first grow": {node: "pve1", size: 6, growsMeanwhile: true, waits: true},
		"the storage reports no size":           {node: "pve1", size: 11, isUnsized: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var first atomic.Pointer[proxmox.RoomClaim]
			var taken atomic.Int64
			grow := sync.OnceFunc(func() {
				taken.Store(6)
				first.Load().RecordTaken()
			})
			list := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				tank := clienttest.Entry{"storage": "tank", "type": "lvm", "content": "images", "enabled": 1, "active": 1, "shared": test.isShared}
				if !test.isUnsized {
					tank["total"], tank["avail"] = 100<<30, (10-taken.Load())<<30
				}
				if test.growsMeanwhile && first.Load() != nil {
					grow()
				}
				pvetest.Respond(w, pvetest.On("").Data([]clienttest.Entry{tank}))
			})
			cluster := clienttest.NewCluster()
			cluster["/nodes/pve1/storage"], cluster["/nodes/pve2/storage"] = list, list
			c := cluster.Client(t)
			own, err := ClaimGrowth(t.Context(), c, "pve1", []proxmox.Arrival{{Storage: "tank", Size: 6 << 30}}, nil)
			pvetest.NoError(t, err)
			first.Store(own)
			if test.growsBefore {
				grow()
			}

			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			waits := 0
			_, err = ClaimGrowth(ctx, c, test.node, []proxmox.Arrival{{Storage: "tank", Size: test.size << 30}}, func() func() {
				if waits++; waits > 1 {
					cancel() // No reinstall is left to wait for.
				}
				taken.Store(0)
				own.Release()
				return func() {}
			})
			if errors.Is(err, ErrNoRoom) != test.isRefused || (waits > 0) != test.waits || ctx.Err() != nil {
				t.Errorf("got %v after %d waits", err, waits)
			}
		})
	}
}

func TestHasRoomCountsTheClaimsOfTheRun(t *testing.T) {
	t.Parallel()
	cluster := clienttest.NewCluster()
	maps.Copy(cluster.Find("/nodes/pve1/storage", "tank"), clienttest.Entry{"type": "lvm", "total": 100 << 30, "avail": 10 << 30})
	c := cluster.Client(t)
	want := func(storage string, gib codec.Size, fits bool) {
		t.Helper()
		if c.HasRoom(t.Context(), "pve1", storage, gib<<30) != fits {
			t.Errorf("%d GiB fit on %s: want %t", gib, storage, fits)
		}
	}
	want("tank", 11, false)
	want("unlisted", 1, false)
	claim, err := ClaimGrowth(t.Context(), c, "pve1", []proxmox.Arrival{{Storage: "tank", Size: 6 << 30}}, nil)
	pvetest.NoError(t, err)
	want("tank", 3, true)
	want("tank", 5, false)
	claim.Release()
	want("tank", 5, true)
}
