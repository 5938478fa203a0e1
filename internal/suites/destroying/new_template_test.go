package destroying

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const olderTemplate = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"

var (
	rejectsTemplate = pvelab.TaskFault{Type: "vzcreate", Exit: "unsupported debian version"}
	// keepsNothing needs no holder for its volumes.
	keepsNothing  = with(container.config, object{"template": olderTemplate, "power": "running", "reinstall": object{"trigger": "a"}})
	onNewTemplate = with(keepsNothing, object{"template": containerTemplate})
)

func withEachToken(t *testing.T, test func(s scene, r *protocol.Resource)) {
	t.Helper()
	for _, token := range []string{"full", "least"} {
		inScene(t, token, token, func(s scene) { test(s, applied(s.t, s.Lab, container.resource, keepsNothing)) })
	}
}

// wantOnlyTheContainer checks that the container runs, and has no holder.
func (s scene) wantOnlyTheContainer() {
	s.t.Helper()
	var all []struct{ Status string }
	protocol.Must(s.t, s.Hand.List(s.t.Context(), "/nodes/pve1/lxc", nil, &all))
	if len(all) != 1 || all[0].Status != "running" {
		s.t.Errorf("got the containers %v, want one that runs", all)
	}
}

func TestRejectedTemplateLeavesTheContainerRunning(t *testing.T) {
	t.Parallel()
	withEachToken(t, func(s scene, r *protocol.Resource) {
		root, stops := s.Contents(20000)["rootfs"], len(s.PowerChanges())
		labtest.InjectTask(s.t, s.Lab.Lab, rejectsTemplate)
		r.Run(s.t, step{Config: onNewTemplate}).Applying.Errors().Single(s.t, "was not stopped", "unsupported debian version")
		s.wantOnlyTheContainer()
		if s.Contents(20000)["rootfs"] != root || len(s.PowerChanges()) != stops {
			s.t.Error("the container was stopped or rebuilt")
		}
		r.WantSettled(s.t, step{Config: keepsNothing})

		run(s.t, r, step{Config: onNewTemplate})
		s.wantOnlyTheContainer()
		r.WantSettled(s.t, step{Config: onNewTemplate})
	})
}

func TestContainerThatIsGoneIsNotCalledStopped(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		config  object
		holders int
	}{
		"without a holder": {with(keepsNothing, object{"reinstall": object{"trigger": "b"}}), 0},
		"with a holder":    {onNewTemplate, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withEachToken(t, func(s scene, r *protocol.Resource) {
				fault := rejectsTemplate
				fault.Skip = test.holders
				labtest.InjectTask(s.t, s.Lab.Lab, fault)
				said := r.Run(s.t, step{Config: test.config}).Applying.Without("is reinstalled by this apply")
				said.Warnings().Single(s.t, "The guest is gone")
				s.Restart(s.t)
				if said = append(said, r.Refresh(s.t)...); said.Contains("stopped") || r.State["status"] != nil {
					s.t.Errorf("the status is %v, and the provider has reported: %s", r.State["status"], said)
				}

				run(s.t, r, step{Config: test.config})
				s.wantOnlyTheContainer()
				r.WantSettled(s.t, step{Config: test.config})
			})
		})
	}
}

func TestReinstallWithoutASpareVMIDWarns(t *testing.T) {
	t.Parallel()
	withEachToken(t, func(s scene, r *protocol.Resource) {
		s.Reconfigure(s.t, object{"vmid_range": object{"first": 20000, "last": 20000}})
		saved := run(s.t, r, step{Config: onNewTemplate})
		saved.Planning.WantContains(s.t, "cannot try the new template first", "raise the upper end")
		saved.Applying.WantContains(s.t, "was not tried")
		s.wantOnlyTheContainer()
		r.WantSettled(s.t, step{Config: onNewTemplate})
	})
}

func TestHolderThatIsNeededAnywayNeedsNoSpareVMID(t *testing.T) {
	t.Parallel()
	inScene(t, "firewall", "full", func(s scene) {
		r := applied(s.t, s.Lab, container.resource, keepsNothing)
		rule := byhand.Params{"type": "in", "action": "ACCEPT"}
		protocol.Must(s.t, s.Hand.Call(s.t.Context(), http.MethodPost, "/nodes/pve1/lxc/20000/firewall/rules", rule, nil))
		s.Reconfigure(s.t, object{"vmid_range": object{"first": 20000, "last": 20001}})
		if said := run(s.t, r, step{Config: onNewTemplate}).Diagnostics(); said.Contains("cannot try") || said.Contains("was not tried") {
			s.t.Errorf("the provider reports: %s", said)
		}
	})
}

// A pool keeps the VMID of a holder reserved for good, so no later guest could get it.
func TestTrialOfATemplateLeavesAVMIDForEachGuest(t *testing.T) {
	t.Parallel()
	withEachToken(t, func(s scene, r *protocol.Resource) {
		s.Reconfigure(s.t, object{"vmid_range": object{"first": 20000, "last": 20001}})
		saved := run(s.t, r, step{Config: onNewTemplate})
		run(s.t, s.Manage(s.t, container.resource), step{Config: with(onNewTemplate, object{"hostname": "other"})})
		saved.Planning.WantContains(s.t, "cannot try the new template first", "no VMID to spare")
		r.WantSettled(s.t, step{Config: onNewTemplate})
	})
}
