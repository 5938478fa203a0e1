package vm_test

import (
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

const firstDisk = "local-lvm:vm-20000-disk-0"

// awaitedVM configures a running VM that is ready when its agent responds.
func awaitedVM(trigger string, more block) block {
	vm := config(merged(block{
		"power": nil, "node": "pve1", "storage": "local-lvm", "agent": block{"enabled": true}, "wait_for": "agent", "reinstall": block{"trigger": trigger},
	}, more))
	if erased, isSet := vm["erase"]; isSet { // It belongs into reinstall, beside the trigger.
		vm["reinstall"] = merged(block{"erase": erased}, vm["reinstall"].(block))
		delete(vm, "erase")
	}
	return vm
}

// applyUnready applies a configuration while the wait for the agent fails, and refreshes.
func (d *device) applyUnready(t *testing.T, config block) protocol.Diagnostics {
	t.Helper()
	fix := d.lab.InjectFault(t, pvelab.Fault{Path: ".*/20000/agent/ping", Status: http.StatusForbidden, Text: "Permission check failed (/vms/20000, VM.GuestAgent.Audit)"})
	d.Refresh(t)
	diagnostics := d.Apply(t, config)
	fix()
	d.Refresh(t)
	return diagnostics
}

// newUnreadyVM returns a VM whose reinstall is unfinished, and the contents of its old disk.
func newUnreadyVM(t *testing.T) (d *device, old string) {
	t.Helper()
	d = newDevice(t, "9.2")
	d.apply(t, awaitedVM("1", nil))
	old = d.lab.Contents(20000)["scsi0"]
	d.applyUnready(t, awaitedVM("2", nil))
	d.wantUnused(t, firstDisk)
	return d, old
}

func (d *device) byHand(t *testing.T, changes ...byhand.Params) {
	t.Helper()
	for _, change := range changes {
		protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, change))
	}
}

// converge refreshes, applies without errors, and expects an empty plan.
func (d *device) converge(t *testing.T, config block) protocol.Diagnostics {
	t.Helper()
	d.lab.Restart(t)
	d.Refresh(t)
	diagnostics := d.Apply(t, config)
	if len(diagnostics.Errors()) > 0 {
		t.Fatal(diagnostics)
	}
	d.WantEmpty(t, config)
	return diagnostics
}

// unusedSlot returns the first slot with an unused disk.
func (d *device) unusedSlot(t *testing.T) string {
	t.Helper()
	for _, key := range slices.Sorted(maps.Keys(d.real(t))) {
		if strings.HasPrefix(key, "unused") {
			return key
		}
	}
	t.Fatal("the VM has no unused disk")
	return ""
}

func (d *device) wantUnused(t *testing.T, want ...string) {
	t.Helper()
	var unused []string
	for key, volid := range d.real(t) {
		if strings.HasPrefix(key, "unused") {
			unused = append(unused, volid)
		}
	}
	if slices.Sort(unused); !slices.Equal(unused, want) {
		t.Errorf("the unused disks are %v, want %v", unused, want)
	}
}

func (d *device) wantContents(t *testing.T, slot, want string) {
	t.Helper()
	if got := d.lab.Contents(20000); got[slot] != want || want == "" {
		t.Errorf("the volumes contain %v, want %q in %s", got, want, slot)
	}
}

func (d *device) wantFinished(t *testing.T, reinstalls string) {
	t.Helper()
	if notes := d.real(t)["description"]; strings.Contains(notes, "creating") || !strings.Contains(notes, "reinstalls="+reinstalls+"\n") {
		t.Errorf("the notes are %q, want %s finished reinstalls", notes, reinstalls)
	}
}

// writeReleasedRecord rewrites the record of the reinstall without the words that earlier releases lack.
func (d *device) writeReleasedRecord(t *testing.T) {
	t.Helper()
	d.byHand(t, byhand.Params{"description": regexp.MustCompile(`-(staging|swapped|kept)-\d+|,fingerprints=\S*`).ReplaceAllString(d.real(t)["description"], "")})
}

func TestNewDiskWithTheNameOfADeletedOldDiskIsKept(t *testing.T) {
	t.Parallel()
	data := block{"disks": block{"scsi1": block{"size_gib": 1}}, "on_wait_timeout": "warn"} // A failed apply would leave a disk unmanaged.
	for _, how := range []string{"configured", "by hand", "released record"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			d, _ := newUnreadyVM(t)
			if how == "released record" {
				d.writeReleasedRecord(t)
			}
			d.byHand(t, byhand.Params{"delete": d.unusedSlot(t)})
			if how != "configured" {
				d.byHand(t, byhand.Params{"scsi1": "local-lvm:1"})
			}
			d.applyUnready(t, awaitedVM("2", data))
			contents := d.lab.Contents(20000)["scsi1"]
			d.converge(t, awaitedVM("2", block{"disks": block{}}))
			d.wantUnused(t, firstDisk)
			d.wantContents(t, d.unusedSlot(t), contents)
			d.wantFinished(t, "1")
		})
	}
}

func TestRevertDoesNotReturnToANamesakeOfTheOldDisk(t *testing.T) {
	t.Parallel()
	d, _ := newUnreadyVM(t)
	d.byHand(t, byhand.Params{"delete": d.unusedSlot(t)}, byhand.Params{"scsi1": "local-lvm:1"})
	d.applyUnready(t, awaitedVM("2", nil))
	contents := d.lab.Contents(20000)["scsi1"]
	d.byHand(t, byhand.Params{"delete": "scsi1"})
	d.converge(t, awaitedVM("1", nil)).WantContains(t, "scsi0: replaced by a copy of")
	d.wantContents(t, d.unusedSlot(t), contents)
}

func TestEachNewSystemIsCounted(t *testing.T) {
	t.Parallel()
	for _, old := range []string{"deleted", "unused"} {
		t.Run(old, func(t *testing.T) {
			t.Parallel()
			d, _ := newUnreadyVM(t)
			if old == "deleted" {
				d.byHand(t, byhand.Params{"delete": d.unusedSlot(t)})
			}
			d.converge(t, awaitedVM("3", nil))
			d.wantFinished(t, "2")
			d.wantUnused(t)
		})
	}
}

func TestRecordOfAnEarlierReleaseIsTheWayBack(t *testing.T) {
	t.Parallel()
	d, old := newUnreadyVM(t)
	d.writeReleasedRecord(t)
	d.converge(t, awaitedVM("1", nil)).WantContains(t, "scsi0: replaced by its old disk")
	d.wantContents(t, "scsi0", old)
}

func TestOldDisksStayUntilTheVMWasSeenReady(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	member := block{"rolling_update": block{"group": "one"}}
	for name, unseen := range map[string]block{
		"stopped":        merged(member, block{"power": "stopped"}),
		"without checks": {"wait_for": nil},
	} {
		for _, then := range []string{"reverted", "ready", "given up"} {
			t.Run(name+" then "+then, func(t *testing.T) {
				t.Parallel()
				d := newDevice(t, "9.2")
				d.apply(t, awaitedVM("1", member))
				old := d.lab.Contents(20000)["scsi0"]
				d.failReinstall(t, awaitedVM("2", member), http.MethodPost, "/status/start")
				protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, "start"))
				d.converge(t, awaitedVM("2", unseen)).WantContains(t, "The old disks of an unfinished reinstall are kept", firstDisk)
				d.converge(t, awaitedVM("2", merged(unseen, block{"description": "later"})))
				d.wantContents(t, d.unusedSlot(t), old)

				running := merged(member, block{"power": "running"})
				switch then {
				case "reverted":
					d.converge(t, awaitedVM("1", running))
					d.wantContents(t, "scsi0", old)
				case "ready":
					d.applyUnready(t, awaitedVM("2", block{"power": "running"})).WantContains(t, "deletes "+firstDisk+" once the VM is ready")
					d.wantContents(t, d.unusedSlot(t), old)
					d.converge(t, awaitedVM("2", running))
					d.wantFinished(t, "1")
				default:
					d.byHand(t, byhand.Params{"delete": d.unusedSlot(t)})
					d.converge(t, awaitedVM("2", unseen)).WantContains(t, "deletes no disk")
					d.wantFinished(t, "1")
				}
				d.wantUnused(t)
			})
		}
	}
}

// A stopped member loses its tags, so only the reinstall knows that it was never ready.
func TestRestartedMemberIsCheckedBeforeItsOldDisksAreDeleted(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		d, old := newUnreadyVM(t)
		d.converge(t, awaitedVM("2", block{"power": "stopped"}))
		inactive := block{"group": "one", "ready_command": []any{"systemctl", "is-active", "etcd"}}
		d.Refresh(t)
		failed := d.Apply(t, awaitedVM("2", block{"power": "running", "wait_for": nil, "rolling_update": inactive, "timeouts": block{"update": protocol.ShortTimeout}})).Errors()
		failed.WantContains(t, "to be ready")
		d.wantContents(t, d.unusedSlot(t), old)
	})
}

func TestLossOfTheWayBackIsNamedIfNothingChecksTheVM(t *testing.T) {
	t.Parallel()
	d, unchecked := newDevice(t, "9.2"), block{"wait_for": nil}
	d.apply(t, awaitedVM("1", unchecked))
	d.failReinstall(t, awaitedVM("2", unchecked), http.MethodPost, "/status/start")
	d.converge(t, awaitedVM("2", unchecked)).WantContains(t, "The way back from a reinstall is lost", firstDisk)
	d.wantFinished(t, "1")
}

func TestReinstallKeepsWhatChangedAfterThePlan(t *testing.T) {
	t.Parallel()
	d, sized := newDevice(t, "9.2"), block{"memory": block{"mib": 256}}
	d.apply(t, reinstallable(9000, "1", sized))
	plan, _ := d.Plan(t, reinstallable(9000, "2", sized))
	d.byHand(t, byhand.Params{"memory": 999})
	if failed := plan.Apply(t).Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
	d.has(t, map[string]string{"memory": "999"})
}
