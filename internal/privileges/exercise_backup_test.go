package privileges_test

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Exercises for backups and snapshots.

// backedUp has the administrator create and back up an unmanaged guest, for a subject to restore.
func (s *subject) backedUp(t *testing.T, capability string) int {
	t.Helper()

	vmid := 2000 + s.vmid%1000
	kind, params := "lxc", byhand.Params{"ostemplate": pvetest.OldTemplate, "rootfs": "local-lvm:1", "net0": "name=eth0,bridge=vmbr0"}
	if strings.HasPrefix(capability, "vm.") {
		kind, params = "qemu", byhand.Params{"scsi0": "shared-nfs:1", "net0": "virtio,bridge=vmbr0"}
	}
	params["vmid"] = vmid
	pvetest.NoError(t, s.bench.admin.Task(t.Context(), http.MethodPost, "/nodes/pve1/"+kind, params))
	pvetest.NoError(t, s.bench.admin.Task(t.Context(), http.MethodPost, "/nodes/pve1/vzdump", byhand.Params{"vmid": vmid, "storage": "local"}))
	return vmid
}

func exerciseRestore(ctx context.Context, s *subject) error {
	var backups []struct{ VolID string }
	err := s.bench.admin.List(ctx, "/nodes/pve1/storage/local/content", byhand.Params{"content": "backup", "vmid": s.scope["source"][0]}, &backups)
	if err != nil {
		return err
	}
	spec := lifecycle.RestoreSpec{
		Kind: proxmox.BackupKind(backups[0].VolID), Node: "pve1", Archive: backups[0].VolID, Storage: "shared-nfs", Name: "copy", UID: records.NewUID(), VMID: s.vmid,
	}
	if spec.Kind == guestconfig.KindContainer {
		spec.Storage, spec.Pool = "local-lvm", "terraform"
	}
	_, err = lifecycle.Restore(ctx, s.Client, spec)
	return err
}

func exerciseSnapshot(ctx context.Context, s *subject) error {
	guest, err := s.createVM(ctx, byhand.Params{"scsi0": "shared-nfs:1,format=qcow2"})
	if err != nil {
		return err
	}
	if _, err := volumes.Snapshot(ctx, s.Client, guest, nil, proxmox.SnapshotRequest{Name: "before"}, nil); err != nil {
		return err
	}
	if err := volumes.SetSnapshotDescription(ctx, s.Client, guest, nil, "before", "the upgrade", func(proxmox.Snapshot) bool { return true }); err != nil {
		return err
	}
	_, err = volumes.DeleteSnapshot(ctx, s.Client, guest, nil, "before", func(proxmox.Snapshot) bool { return true })
	return err
}

func exerciseRollback(ctx context.Context, s *subject) error {
	guest, err := s.createVM(ctx, byhand.Params{"scsi0": "shared-nfs:1,format=qcow2"})
	if err != nil {
		return err
	}
	path := "/nodes/pve1/qemu/" + strconv.Itoa(s.vmid) + "/snapshot"
	if err := s.bench.admin.Task(ctx, http.MethodPost, path, byhand.Params{"snapname": "before"}); err != nil {
		return err
	}
	if err := s.bench.admin.Power(ctx, s.vmid, "start"); err != nil {
		return err
	}
	return volumes.Rollback(ctx, s.Client, guest, "before", func(proxmox.Snapshot) bool { return true }, nil)
}

func exerciseBackup(keep string) func(context.Context, *subject) error {
	return func(ctx context.Context, s *subject) error {
		guest, err := s.createVM(ctx, byhand.Params{"scsi0": "shared-nfs:1"})
		if err != nil {
			return err
		}
		_, err = lifecycle.BackUp(ctx, s.Client, guest, proxmox.BackupRequest{Storage: "local", Keep: proxmox.Retention(keep)}, nil)
		return err
	}
}
