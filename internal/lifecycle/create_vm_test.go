package lifecycle

import (
	"errors"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

const newVM = "POST /nodes/pve1/qemu"

var createUPID = pvetest.UPIDOf("qmcreate", "10000")

func emptySpec() VMSpec {
	return VMSpec{
		Node: "pve1", Name: "web", Description: "hello", UID: pvetest.UIDA,
		Settings: map[string]string{"scsi0": "local-lvm:4", "ide2": "local:iso/x.iso,media=cdrom", "tags": "a"},
	}
}

func TestCreateVM(t *testing.T) {
	t.Parallel()

	made := pvetest.On(newVM).With("vmid", "10000").With("name", "web").With("description", "hello\n\n"+pvetest.Creating.String()).
		With("scsi0", "local-lvm:4").Data(createUPID)
	ends := pvetest.Steps(pvetest.TaskSteps(createUPID, "OK"), pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating)))
	lost := pvetest.On(newVM).Cut()
	stub := pvetest.On(pvetest.ReadGuest).Data(pvetest.PendingOf(map[string]string{"lock": "create", "digest": "d0"}))
	ours := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating))
	gone := pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On(pvetest.ProveAbsence).Data("10000"))
	tests := map[string]struct {
		pool  string
		steps []pvetest.Step
	}{
		"without a pool": {"", pvetest.Steps(idleCluster(), made.With("tags", "a").With("pool", ""), ends)},
		"in a pool, where PVE checks the privilege for tags before the VM joins": {
			"lab", pvetest.Steps(idleCluster(), made.With("tags", "").With("pool", "lab"), ends),
		},
		"response lost before PVE accepted": {"", pvetest.Steps(idleCluster(), lost, gone, made, ends)},
		"response lost after PVE accepted": {
			"", pvetest.Steps(idleCluster(), lost, stub, pvetest.On(listTasks).Data(tasksOf(createUPID)), ours, ours),
		},
		"the first request arrives late": {
			"", pvetest.Steps(idleCluster(), lost, gone, pvetest.On(newVM).Fail(500, "unable to create VM 10000 - VM 10000 already exists on node 'pve1'"), ours, ours),
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			spec := emptySpec()
			spec.Pool = test.pool
			created, err := CreateVM(t.Context(), clienttest.Script(t, test.steps...), spec)
			if err != nil || created.Guest != ourGuest() || created.Own == nil {
				t.Errorf("got %+v, %v", created, err)
			}
		})
	}
}

// TestCreateVMAfterAKill checks that a VM still being created by another process is recognized as
// this one.
func TestCreateVMAfterAKill(t *testing.T) {
	t.Parallel()

	killed := pvetest.UPIDOf("qmcreate", "10005")
	unfinished := pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10005, Creating: true})
	read := pvetest.On("GET /nodes/pve1/qemu/10005/pending")
	listed := []any{pvetest.VMResource(10005, "pve1", "")}
	c := clienttest.Script(t, poolOnlyPermissions(),
		pvetest.On(listTasks).Data(tasksOf(killed)), pvetest.On(pvetest.ListGuests).Data(listed),
		read.Data(pvetest.PendingOf(map[string]string{"lock": "create", "digest": "d0"})),
		pvetest.On(listTasks).Data(nil), pvetest.On(pvetest.ListGuests).Data(listed), read.Data(unfinished))
	_, err := CreateVM(t.Context(), c, emptySpec())
	found, ok := errors.AsType[*UnfinishedError](err)
	if !ok || found.VMID != 10005 || found.UID != pvetest.UIDB {
		t.Errorf("got %v", err)
	}
}

// TestCreateVMFailureLeavesNothing checks that PVE rolls back everything that a failed creation created.
func TestCreateVMFailureLeavesNothing(t *testing.T) {
	t.Parallel()

	for _, version := range labtest.Versions {
		lab := clienttest.StartLab(t, version)
		c := clienttest.OnLab(t, lab)
		spec := emptySpec()
		spec.Settings = map[string]string{"scsi0": "local-lvm:4", "scsi1": "local-lvm:0,import-from=local:import/absent.qcow2"}
		created, err := CreateVM(t.Context(), c, spec)
		if !errors.As(err, new(*apierrors.TaskError)) || !strings.Contains(err.Error(), "absent.qcow2") || created.Guest.VMID != 0 {
			t.Errorf("%s: got %+v, %v", version, created, err)
		}
		if volumes := volumesOf(t, lab); len(volumes) > 0 {
			t.Errorf("%s: got the volumes %v, want none", version, volumes)
		}
		spec.Settings["scsi1"] = "local-lvm:0,import-from=local:import/debian-13-genericcloud-amd64.qcow2"
		created, err = CreateVM(t.Context(), c, spec)
		pvetest.NoError(t, err)
		if disks := created.Own.Config().Disks(); len(disks) != 2 || disks["scsi1"].Size == nil {
			t.Errorf("%s: got %v", version, disks)
		}
	}
}

// volumesOf lists the disk images on the storage that the tests create disks on.
func volumesOf(t *testing.T, lab *pvelab.Lab) []string {
	t.Helper()

	var volumes []struct {
		VolID string `json:"volid"`
	}
	pvetest.NoError(t, clienttest.HandOf(t, lab).Call(t.Context(), "GET", "/nodes/pve1/storage/local-lvm/content", nil, &volumes))
	var names []string
	for _, volume := range volumes {
		names = append(names, volume.VolID)
	}
	return names
}

// TestConfigureImportsDisk checks that a disk is imported from an image in a task, and that a failed
// import leaves nothing behind.
func TestConfigureImportsDisk(t *testing.T) {
	t.Parallel()

	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	spec := emptySpec()
	delete(spec.Settings, "ide2")
	created, err := CreateVM(t.Context(), c, spec)
	pvetest.NoError(t, err)
	for image, fails := range map[string]bool{"absent.qcow2": true, "debian-13-genericcloud-amd64.qcow2": false} {
		_, err := Configure(t.Context(), c, created.Guest, nil, func(*guestconfig.Config) (proxmox.ConfigUpdate, error) {
			return proxmox.ConfigUpdate{Set: map[string]string{"scsi1": "local-lvm:0,import-from=local:import/" + image}}, nil
		})
		if (err != nil) != fails {
			t.Errorf("%s: %v", image, err)
		}
	}
	if volumes := volumesOf(t, lab); len(volumes) != 2 {
		t.Errorf("got the volumes %v, want 2", volumes)
	}
}
