package lifecycle

import (
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// endsWithLog returns the steps of a task that succeeds, and whose log is read nonetheless.
func endsWithLog(upid string) []pvetest.Step {
	return append(pvetest.TaskSteps(upid, "OK"), pvetest.On("GET /nodes/pve1/tasks/"+upid+"/log?limit=10000&start=0").Data(nil))
}

func TestMoveDisk(t *testing.T) {
	t.Parallel()

	upid := pvetest.UPIDOf("qmmove", "10000")
	ours := records.Marker{UID: pvetest.UIDA, VMID: 10000}
	here := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours, "scsi0", "local:10000/vm-10000-disk-0.qcow2,size=4G"))
	there := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours, "scsi0", "fast:10000/vm-10000-disk-0.raw,size=4G"))
	call := pvetest.On("POST /nodes/pve1/qemu/10000/move_disk").With("disk", "scsi0").With("delete", "1").With("digest", "d1")
	moved := pvetest.Steps(here, call.With("storage", "fast").Data(upid), endsWithLog(upid))
	tests := map[string]struct {
		slot, storage, format string
		steps                 []pvetest.Step
		want                  string
	}{
		"moves":                 {"scsi0", "fast", "", moved, ""},
		"already moved":         {"scsi0", "fast", "", pvetest.Steps(there), ""},
		"already moved and raw": {"scsi0", "fast", "raw", pvetest.Steps(there), ""},
		"another format":        {"scsi0", "", "raw", pvetest.Steps(here, call.With("storage", "local").With("format", "raw").Data(upid), endsWithLog(upid)), ""},
		"response lost":         {"scsi0", "fast", "", pvetest.Steps(here, call.Cut(), there), ""},
		"concurrent change":     {"scsi0", "fast", "", pvetest.Steps(here, call.Fail(500, "detected modified configuration - file changed by other user? Try again."), there), ""},
		"no such disk":          {"scsi1", "fast", "", pvetest.Steps(here), "no disk in slot scsi1"},
		"used by a snapshot":    {"scsi0", "fast", "", pvetest.Steps(here, call.Fail(500, "you can't move a disk with snapshots and delete the source")), "snapshots"},
		"the copy fails":        {"scsi0", "fast", "", pvetest.Steps(here, call.Data(upid), pvetest.TaskSteps(upid, "storage migration failed: no space")), "no space"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := Move(t.Context(), clienttest.Script(t, test.steps...), ourGuest(), nil, test.slot, test.storage, test.format, nil)
			if test.want == "" && err != nil || test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)) {
				t.Errorf("got %v, want %q", err, test.want)
			}
		})
	}
}

// TestConfigureDeletesVolumesOfRejectedChange covers a new disk that cannot be hot-plugged: PVE has
// already created its volume, and keeps it as an unused one.
func TestConfigureDeletesVolumesOfRejectedChange(t *testing.T) {
	t.Parallel()

	ours := records.Marker{UID: pvetest.UIDA, VMID: 10000}
	before := pvetest.ConfigOf(ours, "unused0", "local:10000/vm-10000-disk-7.raw")
	after := append(slices.Clone(before), map[string]any{"key": "scsi1", "pending": "local:10000/vm-10000-disk-8.raw,size=1G"})
	reverted := pvetest.ConfigOf(ours, "unused0", "local:10000/vm-10000-disk-7.raw", "unused1", "local:10000/vm-10000-disk-8.raw")
	const writeInTask = "POST /nodes/pve1/qemu/10000/config"
	upid := pvetest.UPIDOf("qmconfig", "10000")
	refused := pvetest.Steps(pvetest.On(writeInTask).With("scsi1", "local:1").Data(upid), pvetest.TaskSteps(upid, "hotplug problem - no"))
	update := proxmox.ConfigUpdate{Set: map[string]string{"scsi1": "local:1"}}
	list := pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(before), refused, pvetest.On(pvetest.ReadGuest).Data(after), pvetest.On(pvetest.WriteGuest).With("revert", "scsi1"),
		pvetest.On(pvetest.ReadGuest).Data(reverted))
	removed := pvetest.On(writeInTask).With("delete", "unused1")

	_, err := Configure(t.Context(), clienttest.Script(t, pvetest.Steps(list, removed.Data(upid), endsWithLog(upid))...), ourGuest(), nil, fixed(update))
	if err == nil || !strings.Contains(err.Error(), "hotplug problem") || strings.Contains(err.Error(), "unused") {
		t.Errorf("got %v", err)
	}
	_, err = Configure(t.Context(), clienttest.Script(t, pvetest.Steps(list, removed.Fail(403, "no"), pvetest.On(pvetest.ReadGuest).Data(reverted))...), ourGuest(), nil, fixed(update))
	if err == nil || !strings.Contains(err.Error(), "unused disks ([local:10000/vm-10000-disk-8.raw])") {
		t.Errorf("a removal that fails: %v", err)
	}
}
