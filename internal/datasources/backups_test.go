package datasources_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

func TestBackups(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", nil)
	ctx := t.Context()
	for vmid, node := range map[int]string{110: "pve1", 111: "pve2"} {
		protocol.Must(t, lab.Hand.CreateVM(ctx, node, vmid, byhand.Params{"scsi0": "shared-nfs:1"}))
	}
	backUp := func(vmid int, node string) {
		t.Helper()
		protocol.Must(t, lab.Hand.Task(ctx, http.MethodPost, "/nodes/"+node+"/vzdump", byhand.Params{"vmid": vmid, "storage": "local", "notes-template": "{{vmid}}"}))
	}
	backUp(110, "pve1")
	backUp(111, "pve2")
	lab.Clock().Skew(time.Hour)
	backUp(110, "pve1")
	protocol.Must(t, lab.Hand.Call(ctx, http.MethodPost, "/cluster/backup", byhand.Params{"vmid": 110, "schedule": "daily", "storage": "local"}, nil))

	state, d := lab.ReadDataSource(t, "proxmox_backups", protocol.Object{})
	if len(d) != 0 {
		t.Fatal(d)
	}
	all, _ := state["backups"].([]any)
	latest, _ := state["latest"].(protocol.Object)
	first, _ := all[0].(protocol.Object)
	if len(all) != 3 || first["vmid"] != 110.0 || first["kind"] != "vm" || first["notes"] != "110" || latest["110"] != first["volume_id"] {
		t.Errorf("got backups %v and latest %v, want 3 backups, beginning with the latest of VM 110", all, latest)
	}
	if volume, _ := latest["111"].(string); !strings.HasPrefix(volume, "local:backup/vzdump-qemu-111-") {
		t.Errorf("latest of VM 111 is %q, want its backup on local", volume)
	}
	if without, _ := state["without_job"].([]any); slices.Contains(without, any(110.0)) || !slices.Contains(without, any(111.0)) {
		t.Errorf("without_job is %v, want 111 but not 110", without)
	}
	state, d = lab.ReadDataSource(t, "proxmox_backups", protocol.Object{"vmid": 111, "storage": "local"})
	if all, _ := state["backups"].([]any); len(d) != 0 || len(all) != 1 {
		t.Errorf("filtered by VMID: got %v, want 1 backup: %s", all, d)
	}
}

// A token that may see neither backups nor jobs gets an empty result, with a warning.
func TestBackupsAreEmptyWithoutPrivileges(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "nothing", nil)
	state, d := lab.ReadDataSource(t, "proxmox_backups", protocol.Object{})
	d.Single(t, "cannot see")
	if all, _ := state["backups"].([]any); len(d.Errors()) != 0 || len(all) != 0 || state["without_job"] != nil {
		t.Errorf("got %v, want an empty result: %s", state, d)
	}
}

// PVE lists a renamed backup with the time of its renaming.
func TestLatestAmongRenamedBackups(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", nil)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 110, byhand.Params{"scsi0": "shared-nfs:1"}))
	latest := func() string {
		t.Helper()
		lab.NextRun(t)
		state, _ := lab.ReadDataSource(t, "proxmox_backups", protocol.Object{})
		volid, _ := state.At(t, "latest")["110"].(string)
		return volid
	}
	var backups []string
	for i := range 3 {
		lab.Clock().Skew(time.Duration(i) * time.Hour)
		protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/vzdump", byhand.Params{"vmid": 110, "storage": "local", "prune-backups": "keep-all=1"}))
		backups = append(backups, latest())
	}
	rename := func(i int, file string) {
		t.Helper()
		lab.Clock().Skew(time.Duration(24-i) * time.Hour)
		protocol.Must(t, lab.RenameBackup("pve1", backups[i], file))
		backups[i] = "local:backup/" + file
		if got := latest(); got != backups[2] {
			t.Errorf("latest is %s, want %s", got, backups[2])
		}
	}
	kept := func(i int) string {
		return strings.Replace(strings.TrimPrefix(backups[i], "local:backup/"), ".vma", "-keep.vma", 1)
	}
	rename(0, "vzdump-qemu-110-keepme.vma")
	rename(2, kept(2))
	rename(1, kept(1))
}
