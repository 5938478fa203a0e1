package fencing

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// backUp starts a backup of VM 102 that has found it in a power state.
func (s *site) backUp(found, mode string) {
	s.vm.task = "vzdump"
	s.cluster.Add(nodePath+"/tasks/"+siteTask("pve2", "vzdump", 102)+"/log",
		clienttest.Entry{"t": "INFO: Starting Backup of VM 102 (qemu)"},
		clienttest.Entry{"t": "INFO: status = " + found},
		clienttest.Entry{"t": "INFO: backup mode: " + mode})
}

// failTask lets the tasks of a type on VM 102 end with an error.
func (s *site) failTask(kind string) {
	at := nodePath + "/tasks/" + siteTask("pve2", kind, 102)
	s.faults[at+"/status"] = pvetest.On("").Data(clienttest.Entry{"status": "stopped", "exitstatus": "the task has failed"})
	s.cluster[at+"/log"] = []clienttest.Entry{}
}

// VM 102 is stopped in each case.
func TestProofHasItsChecksAndTheirRemedies(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		fence   Request
		prepare func(*site)
		state   State
		// passed is a check that the proof lists as passed.
		passed, remedy string
	}{
		"HA keeps it stopped": {fence: stopVM, prepare: func(s *site) { s.underHA("stopped", "stopped") }, state: Fenced, passed: CheckHA},
		"its links are down": {
			fence: disconnectVM, prepare: func(s *site) { s.vm.config["net0"], s.vm.config["net1"] = nicDown, nicDown },
			state: Fenced, passed: CheckLinks,
		},
		"a backup leaves it stopped": {
			fence: stopVM, prepare: func(s *site) { s.vm.lock = "backup"; s.backUp("stopped", "stop") },
			state: Fenced, passed: CheckStopped,
		},
		"a rollback unlocks it between two reads": {
			fence: stopVM, prepare: func(s *site) { s.vm.config["lock"], s.vm.task = "rollback", "qmrollback" },
			state: Transient, passed: CheckStopped, remedy: remedies[CheckLock],
		},
		"it starts at boot": {
			fence: stopVM, prepare: func(s *site) { s.vm.config["onboot"] = "1" },
			state: Transient, passed: CheckHA, remedy: remedies[CheckOnBoot],
		},
		"its node is online after a shutdown": {
			fence: shutDownNode, prepare: func(*site) {},
			state: Transient, passed: CheckStopped, remedy: "To shut the node down again, change a value in triggers.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, _, client := newSite(t, func(s *site) {
				s.vm.isRunning = false
				test.prepare(s)
			})
			proof, err := Prove(ctx, client, test.fence)
			pvetest.NoError(t, err)
			if proof.State != test.state || !proof.Checks[test.passed] {
				t.Errorf("got %+v, want %s and the passed check %s", proof, test.state, test.passed)
			}
			if test.state == Transient && proof.Remedies() != test.remedy {
				t.Errorf("got the remedies %q, want %q", proof.Remedies(), test.remedy)
			}
		})
	}
}
