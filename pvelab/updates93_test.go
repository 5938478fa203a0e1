package pvelab

import (
	"fmt"
	"testing"
)

func TestCPULimitIsANumberAmongResources(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"9.3", "9.2", "8.4"} {
		l := seeded(t, Options{Version: version})
		l.locked(func() {
			g := newGuest(kindLXC, 200, "pve1")
			g.conf["cpulimit"] = "1.5"
			l.guests[200] = g
			l.broadcastAll()
		})
		checkResponses(t, l, []callCase{{"GET /cluster/resources type=vm", `"maxcpu":1.5`}})
	}
}

func TestPrunePreviewMarksBackups(t *testing.T) {
	t.Parallel()
	l := seeded(t, Options{Version: "9.3"})
	l.locked(func() {
		for day := range int64(2) {
			v, err := l.storages["local"].addFile("pve1", fmt.Sprintf("backup/vzdump-qemu-100-2026_01_0%d-00_00_00.vma.zst", day+1), mib)
			if err != nil {
				t.Error(err)
				return
			}
			v.ctime = day * 86400
		}
	})
	const preview = "GET /nodes/pve1/storage/local/prunebackups "
	checkResponses(t, l, []callCase{
		{preview + "prune-backups=keep-last=1", `{"ctime":0,"mark":"remove"`},
		{preview + "prune-backups=keep-last=1", `{"ctime":86400,"mark":"keep"`},
		{preview + "prune-backups=keep-all=1", `{"ctime":0,"mark":"keep"`},
		{preview + "vmid=101", `[]`},
	})
}
