package releases

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/pvelab"
)

// These scenarios have restores that a release has run without a trigger.

const needsTrigger = "without a new restore_trigger"

// setTrigger takes the upgrade step of a configuration that restores an existing guest.
func (s *stage) setTrigger(t *testing.T) {
	t.Helper()
	s.example.Configuration = guestBlock.ReplaceAllString(s.example.Configuration, "$0\n  restore_trigger = \"1\"")
	s.example.write(t, s.workspace, s.Target)
}

// prepareRestore configures the backup of a new guest. Only the guest itself has a startup order.
func prepareRestore(t *testing.T, s *stage, kind string) {
	s.apply(t)
	s.byHand(t, http.MethodPost, "/nodes/pve1/vzdump", "vmid=20000&storage=local")
	s.byHand(t, http.MethodPut, "/nodes/pve1/"+kind+"/20000/config", "startup=order%3D7")
	s.set(t, "backup", onlyVolume(t, s, "local:backup/").ID)
}

// killVMRestore kills a restore while it waits for the VM that it has started with the backup's disks.
func killVMRestore(t *testing.T, s *stage) {
	prepareRestore(t, s, "qemu")
	killWhileWaiting(t, s)
	acctest.OutputContains(t, configOf(t, s)["description"], "creating reinstall:")
}

// failContainerRestore lets a restore and its undoing fail once the holder has the kept volume.
func failContainerRestore(t *testing.T, s *stage) {
	prepareRestore(t, s, "lxc")
	for _, fault := range []pvelab.Fault{
		{Method: http.MethodDelete, Path: "/nodes/pve1/lxc/20000"}, {Method: http.MethodPost, Path: "/nodes/pve1/lxc/20001/move_volume"},
	} {
		fault.Status, fault.Text = http.StatusBadRequest, "not now"
		_, err := s.Lab.Faults().Add(fault)
		acctest.Must(t, err)
	}
	s.applyFails(t, "not now")
	if guests := guestsOf(t, s.Target); !strings.Contains(fmt.Sprint(guests), "20001") {
		t.Fatalf("there is no holder among %v", guests)
	}
}

func finishRestore(t *testing.T, s *stage) {
	s.applyFails(t, needsTrigger)
	s.setTrigger(t)
	wantEndOfRestore(t, s, "")
}

func undoRestore(t *testing.T, s *stage) {
	s.set(t, "backup", "")
	wantEndOfRestore(t, s, "order=7")
}

// wantEndOfRestore checks that one apply leaves only the running guest, with the startup order of its backup or its own.
func wantEndOfRestore(t *testing.T, s *stage, startup string) {
	t.Helper()
	acctest.OutputContains(t, s.apply(t), "0 added, 1 changed, 0 destroyed")
	kind := "qemu"
	if strings.Contains(s.example.Configuration, "proxmox_container") {
		kind = "lxc"
	}
	config := read[map[string]any](t, s.Target, "/nodes/pve1/"+kind+"/20000/config")
	got, _ := config["startup"].(string)
	if got != startup || config["unused0"] != nil || (kind == "lxc" && config["mp0"] == nil) || strings.Contains(fmt.Sprint(config["description"]), "creating") {
		t.Errorf("the guest has %v, want it finished with startup = %q", config, startup)
	}
	wantGuests(t, s, map[int]string{oldVM: running})
}

// askForRestoreAgain checks that a removed restore_from is null, and that its return needs a trigger.
func askForRestoreAgain(t *testing.T, s *stage) {
	keepRestoredDisks(t, s)
	backup, values := onlyVolume(t, s, "local:backup/").ID, acctest.Resource(t, s.workspace, "proxmox_vm.db").Values
	if values["restore_from"] != nil || values["restored_from"] != backup {
		t.Errorf("the state has restore_from = %v and restored_from = %v, want null and %s", values["restore_from"], values["restored_from"], backup)
	}
	s.set(t, "backup", backup)
	s.applyFails(t, needsTrigger)
	s.setTrigger(t)
	acctest.OutputContains(t, s.apply(t), "is restored from a backup")
}

// TestAccNextRestoreOfARecoveredVM has a state that does not show whether restore_from is still configured.
func TestAccNextRestoreOfARecoveredVM(t *testing.T) {
	t.Parallel()

	recordings := load[[]example](t, "de96b4b3", scenariosFile)
	s := &stage{example: &recordings[slices.IndexFunc(recordings, func(e example) bool { return e.Name == "recovered VM" })]}
	s.Target, s.workspace = s.example.open(t)
	recovered := s.example.Configuration
	s.example.Configuration = regexp.MustCompile(`(?m)^  restore_from = .*`).ReplaceAllString(recovered, "")
	s.example.write(t, s.workspace, s.Target)
	acctest.OutputContains(t, s.apply(t), "0 added, 1 changed, 0 destroyed")

	s.byHand(t, http.MethodDelete, "/nodes/pve1/storage/local/content/"+onlyVolume(t, s, "local:backup/").ID, "")
	s.byHand(t, http.MethodPost, "/nodes/pve1/vzdump", "vmid=20000&storage=local")
	s.example.Configuration = recovered
	s.set(t, "backup", onlyVolume(t, s, "local:backup/").ID)
	s.applyFails(t, needsTrigger)
	s.setTrigger(t)
	acctest.OutputContains(t, s.apply(t), "is restored from a backup", "0 added, 1 changed, 0 destroyed")
	acctest.EmptyPlan(t, s.workspace)
}
