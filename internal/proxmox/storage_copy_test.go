package proxmox_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestCopyIsProvenOnlyByAPoolWithRoom(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		storage, plugin string
		total, avail    int
		kind            proxmox.CopyKind
		want            string
	}{
		"the pool has room":             {"tank", "lvmthin", 8, 1, proxmox.CopyOfVolume, "<nil>"},
		"a full directory":              {"tank", "dir", 1 << 30, 1 << 20, proxmox.CopyOfVolume, "has run full"},
		"a directory with room":         {"tank", "dir", 1 << 30, 64 << 20, proxmox.CopyOfVolume, "<nil>"},
		"an image on a full directory":  {"tank", "dir", 1 << 30, 0, proxmox.CopyOfImage, "<nil>"},
		"a rebuild on a full directory": {"tank", "dir", 1 << 30, 0, proxmox.CopyForRebuild, "has run full"},
		"an image on full SMB":          {"tank", "cifs", 1 << 30, 0, proxmox.CopyOfImage, "has run full"},
		"a migration beside full NFS":   {"tank", "nfs", 1 << 30, 0, proxmox.CopyByMigration, "<nil>"},
		"a migration to a full pool":    {"tank", "lvmthin", 8, 0, proxmox.CopyByMigration, "has run full"},
		"the pool is full":              {"tank", "lvmthin", 8, 0, proxmox.CopyOfVolume, "has run full"},
		"the pool is not active":        {"tank", "lvmthin", 0, 0, proxmox.CopyOfVolume, "did not report whether storage tank is full"},
		"a full storage of ZFS":         {"tank", "zfspool", 8, 0, proxmox.CopyOfVolume, "<nil>"},
		"a rebuild on full ZFS":         {"tank", "zfspool", 8, 0, proxmox.CopyForRebuild, "has run full"},
		"a rebuild on full thick LVM":   {"tank", "lvm", 8, 0, proxmox.CopyForRebuild, "<nil>"},
		"a disk that is on no pool":     {"", "lvmthin", 8, 0, proxmox.CopyOfVolume, "<nil>"},
	} {
		cluster := clienttest.NewCluster()
		cluster["/storage"] = pvetest.On("").Fail(http.StatusBadRequest, "injected failure") // Any storage may be LVM-thin.
		cluster["/nodes/pve1/storage"] = []clienttest.Entry{{"storage": "tank", "type": test.plugin, "total": test.total, "avail": test.avail}}
		err := cluster.Client(t).ProveCopy(t.Context(), proxmox.Copy{Node: "pve1", Storages: []string{test.storage}, Kind: test.kind})
		if !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%s: got %v, want %s", name, err, test.want)
		}
	}
}

func TestOtherPluginDropsWritesIfItHasAPath(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]bool{"/mnt/tank": true, "": false} {
		cluster := clienttest.NewCluster()
		storage := cluster.Find("/storage", "tank")
		storage["type"], storage["path"] = "moosefs", path
		if got := cluster.Client(t).View.MayDropWrites(t.Context(), "tank"); got != want {
			t.Errorf("path %q: got %v, want %v", path, got, want)
		}
	}
}

func TestHungStorageBlocksOneCheckOfACopy(t *testing.T) {
	t.Parallel()
	var probes atomic.Int32
	cluster := clienttest.NewCluster()
	cluster.Find("/storage", "tank")["type"] = "lvmthin"
	cluster["/nodes/pve1/storage"] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if probes.Add(1); r.FormValue("content") != "images" {
			t.Errorf("the node probes storages for backups too: %s", r.URL)
		}
		pvetest.Respond(w, pvetest.On("").Fail(596, "Connection timed out"))
	})
	client := cluster.Client(t)
	ctx, log := proxmox.WithFailureLog(t.Context())
	for range 3 {
		pvetest.NoError(t, client.CheckCopy(ctx, proxmox.Copy{Node: "pve1", Storages: []string{"tank"}}))
	}
	if probes.Load() != 1 || len(log.All()) != 1 {
		t.Errorf("got %d probes and the warnings %v, want one of each", probes.Load(), log.All())
	}
}
