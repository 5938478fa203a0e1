package guests_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const uidOfNoGuest = "11111111-1111-4111-8111-111111111111"

// onEachStoppedGuest runs a test on the fake clock for a VM and a container, each with the VMID 20000.
func onEachStoppedGuest(t *testing.T, more protocol.Object, test func(*testing.T, stoppedGuest)) {
	t.Helper()
	for resource, nameKey := range map[string]string{"proxmox_vm": "name", "proxmox_container": "hostname"} {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := leftoversLab(t, resource)
				g := stoppedGuest{lab.Manage(t, resource), lab, resource, nameKey, withAll(withVolume(resource, "local-lvm"), more)}
				applyAnew(t, lab, g.Resource, g.config)
				lab.NextRun(t)
				test(t, g)
			})
		})
	}
}

type stoppedGuest struct {
	*protocol.Resource
	lab               *protocol.Lab
	resource, nameKey string
	config            protocol.Object
}

// edit changes the guest outside Terraform, before the next run.
func (g stoppedGuest) edit(t *testing.T, changes byhand.Params) {
	t.Helper()
	protocol.Must(t, g.lab.Hand.Call(t.Context(), http.MethodPut, apiPathOf(t, g.lab, 20000)+"/config", changes, nil))
	g.lab.NextRun(t)
}

// brokenRead fails every read of a path with the text "broken read".
func brokenRead(path string) pvelab.Fault {
	return pvelab.Fault{Method: http.MethodGet, Path: path, Times: -1, Status: http.StatusInternalServerError, Text: "broken read"}
}

func TestImportTakesOnlyTheRequestedGuest(t *testing.T) {
	t.Parallel()
	onEachStoppedGuest(t, nil, func(t *testing.T, g stoppedGuest) {
		uid := g.State["uid"].(string)
		for _, test := range []struct {
			id       string
			identity protocol.Object
			refusal  string
		}{
			{id: strings.ToUpper(uid)},
			{id: "pve1/20000"},
			{identity: protocol.Object{"vmid": 20000}},
			{identity: protocol.Object{"vmid": 20000, "uid": uid}},
			{identity: protocol.Object{"vmid": 20000, "uid": uidOfNoGuest}, refusal: "20000 is not the requested guest: its marker has the uid " + uid},
			{identity: protocol.Object{"vmid": 20001, "uid": uid}, refusal: "20001 in the cluster"},
			{id: uidOfNoGuest, refusal: "with the uid " + uidOfNoGuest},
			{id: "pve2/20000", refusal: "is on node pve1, not on pve2"},
			{id: "adopt:20000", refusal: "already has a marker, uid " + uid},
			{identity: protocol.Object{"vmid": 20000, "uid": "adopt"}, refusal: "already has a marker, uid " + uid},
			{id: "adopt:" + uid, refusal: "is not a valid import ID"},
			{id: "100", refusal: "outside the provider's vmid_range"},
		} {
			imported, said := g.lab.Import(t, g.resource, test.id, test.identity)
			if test.refusal != "" {
				said.Errors().Single(t, test.refusal)
			} else if imported == nil || imported.State["uid"] != uid {
				t.Errorf("%+v does not import the guest: %s", test, said)
			}
		}
	})
}

func TestImportNamesAnotherKindOfGuestAndAHiddenOne(t *testing.T) {
	t.Parallel()
	other := map[string]string{"proxmox_vm": "proxmox_container", "proxmox_container": "proxmox_vm"}
	onEachStoppedGuest(t, nil, func(t *testing.T, g stoppedGuest) {
		_, said := g.lab.Import(t, other[g.resource], "20000", nil)
		said.Errors().Single(t, "guest 20000 is a ", ", not a ")

		g.lab.Restrict(t, map[string]string{"/vms/20001": "VM.Audit"})
		_, said = g.lab.Import(t, g.resource, "20000", nil)
		said.Errors().Single(t, "the token cannot see it", "VM.Audit on /vms/20000")
	})
}

func TestImportDoesNotTakeAFailedReadForAMissingGuest(t *testing.T) {
	t.Parallel()
	onEachStoppedGuest(t, nil, func(t *testing.T, g stoppedGuest) {
		for _, test := range []struct{ id, path string }{
			{uidOfNoGuest, "/cluster/resources"},
			{"20000", "/cluster/resources"},
			{"20000", ".*/20000/pending"},
			{"20001", "/cluster/nextid"},
		} {
			g.lab.NextRun(t)
			removeFault := g.lab.InjectFault(t, brokenRead(test.path))
			_, said := g.lab.Import(t, g.resource, test.id, nil)
			said.Errors().Single(t, "Cannot import", "broken read")
			removeFault()
		}
	})
}

func TestTemplateImportNeedsATemplateInItsRange(t *testing.T) {
	t.Parallel()
	lab := leftoversLab(t, "proxmox_template")
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20000, byhand.Params{"name": "plain"}))
	_, said := lab.Import(t, "proxmox_template", "adopt:20000", nil)
	said.Errors().Single(t, "20000 is not a template")
	_, said = lab.Import(t, "proxmox_template", "adopt:9000", nil)
	said.Errors().Single(t, "9000 is outside the provider's template_range")

	lab.Reconfigure(t, protocol.Object{"template_range": nil})
	_, said = lab.Import(t, "proxmox_template", "adopt:9000", nil)
	said.Errors().Single(t, "No VMID range for templates is configured")
}

func TestTemplateThatAwaitsItsAdoptionOutlastsAnOfflineNode(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := leftoversLab(t, "proxmox_template")
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve2", 20000, byhand.Params{"name": "base", "template": 1}))
		template, said := lab.Import(t, "proxmox_template", "adopt:20000", nil)
		if template == nil {
			t.Fatal(said)
		}
		protocol.Must(t, lab.Faults().NodeOffline("pve2"))
		lab.NextRun(t)
		template.Refresh(t).Warnings().Single(t, "pve2")
		template.State.Want(t, protocol.Object{"name": "base", "node": "pve2", "uid": nil})
	})
}

func TestOnlyAnImportNamesAnUnnamedVM(t *testing.T) {
	t.Parallel()
	lab := leftoversLab(t, "proxmox_vm")
	vm := lab.Manage(t, "proxmox_vm")
	applyAnew(t, lab, vm, withVolume("proxmox_vm", "local-lvm"))
	protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"delete": "name"}))
	lab.NextRun(t)
	vm.Refresh(t)
	vm.State.Want(t, protocol.Object{"name": nil})

	imported, said := lab.Import(t, "proxmox_vm", "20000", nil)
	if imported == nil {
		t.Fatal(said)
	}
	imported.Refresh(t)
	imported.State.Want(t, protocol.Object{"name": "VM20000"})
}

// A VM in a reinstall has data, so it must not be treated as one that was never finished.
func TestImportOfAVMInAnUnfinishedReinstall(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := leftoversLab(t, "proxmox_vm")
		vm := lab.Manage(t, "proxmox_vm")
		config := protocol.Object{"name": "one", "node": "pve1", "template": 9000, "reinstall": protocol.Object{"trigger": "1"}}
		applyAnew(t, lab, vm, config)
		lab.InjectFault(t, pvelab.Fault{Path: ".*/status/start", Times: -1, Status: http.StatusInternalServerError, Text: "no start"})
		vm.Run(t, protocol.Step{Config: config.With(t, "reinstall.trigger", "2")}).Applying.Errors().WantContains(t, "no start")

		lab.NextRun(t)
		imported, said := lab.Import(t, "proxmox_vm", "20000", nil)
		if imported == nil {
			t.Fatal(said)
		}
		imported.State.Want(t, protocol.Object{"provisioned": true})
		imported.Generated(t).Want(t, protocol.Object{"template": nil})
		vm.Generated(t).Want(t, protocol.Object{"template": 9000.0})
	})
}
