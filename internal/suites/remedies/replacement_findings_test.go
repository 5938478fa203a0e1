package remedies

import (
	"fmt"
	"maps"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// creationFinding is something that the plan of a creation says.
type creationFinding struct {
	subject
	says string
	// before is what the old guest is created with, and mistake what leads to the finding.
	before, mistake action
	// stops is the check that fails a replacement, or "" if the new guest may run.
	stops forecast.Check
	// onlyWarns is set if a plain creation passes its plan despite that.
	onlyWarns bool
}

func containerSourceHas(with params) action {
	return inPVE(http.MethodPut, "/nodes/pve1/lxc/8000/config", with)
}

func creationFindings() []creationFinding {
	clone := do(clonedContainer, containerSourceHas(params{"delete": "mp0"}), containerSourceHas(params{"delete": "unused0"}))
	login := object{"user": "admin", "password_wo": "secret", "password_wo_version": 1}
	return []creationFinding{
		{subject: vm, says: "an inherited bridge is missing", mistake: templateHas(params{"net0": "virtio,bridge=vmbr9"})},
		{
			subject: container, says: "an inherited bridge is missing", before: clone,
			mistake: containerSourceHas(params{"net0": "name=eth0,bridge=vmbr9"}),
		},
		{subject: vm, says: "an inherited snippet is missing", mistake: templateHas(params{"cicustom": "vendor=local:snippets/none.yaml"})},
		{subject: vm, says: "cannot carry its VLANs", mistake: templateHas(params{"net0": "virtio,bridge=vmbr0,trunks=10;20"})},
		{
			subject: container, says: "cannot carry its VLANs", before: clone,
			mistake: do(withPortlessBridge, containerSourceHas(params{"net0": "name=eth0,bridge=vmbr3,tag=20"})),
		},
		{subject: vm, says: "an inherited ISO image is missing", mistake: do(templateHas(params{"ide0": installer + ",media=cdrom"}), freed(installer)), stops: forecast.File},
		{subject: vm, says: "its node lacks a resource mapping", mistake: do(gpuOn("pve2"), templateHas(params{"hostpci0": "mapping=gpu"}))},
		{subject: vm, says: "an inherited hook script is missing", mistake: withLostHookScript},
		{subject: vm, says: "has no boot device", mistake: set("boot_order", list{"virtio0"}), stops: forecast.Settings},
		{subject: vm, says: "Too many vCPUs", mistake: templateHas(params{"cores": "500"}), stops: forecast.Settings},
		{subject: vm, says: "more memory than its node", mistake: set("memory.mib", 81920)},
		{subject: template, says: "does not allow the CPU flag", mistake: set("cpu.flags", list{"+avx2"}), stops: forecast.Settings},
		{subject: container, says: "is too small for", before: do(withThick, thickRoot(8)), mistake: thickRoot(1000), stops: forecast.Storage},
		{subject: container, says: "have the same name", mistake: set("network.net1", object{"bridge": "vmbr0", "name": "eth0"}), stops: forecast.Settings},
		{subject: container, says: "storage is full", mistake: filled("local-zfs", true)},
		{subject: template, says: "its bridge cannot carry its VLANs", mistake: set("network.net0", object{"bridge": "vmbr0", "trunks": list{"10"}})},
		{subject: template, says: "would not start a clone", mistake: set("cpu", object{"cores": 1, "vcpus": 2})},
		{subject: template, says: "There is no storage", mistake: set("disks.scsi0.storage", "none"), stops: forecast.Storage},
		{subject: vm, says: "has a login, but no address", mistake: do(templateHas(params{"delete": "ipconfig0"}), set("cloud_init", login))},
		{subject: vm, says: "iothread has no effect", mistake: set("scsi_controller", "virtio-scsi-pci", "disks.scsi0.iothread", true)},
		{subject: container, says: "Cannot wait for an address", mistake: set("wait_for", "addresses")},
		{subject: container, says: "does not choose a node without placement", mistake: set("anti_affinity", "web")},
		{subject: vm, says: "has a stale lock", mistake: lockedTemplate, stops: forecast.Cluster, onlyWarns: true},
		{subject: container, says: "has a stale lock", before: cloneOfContainer, mistake: lockedContainer, stops: forecast.Cluster, onlyWarns: true},
		{subject: vm, says: "shared-nfs is not active", before: set("storage", "local-lvm"), mistake: storageAway("shared-nfs"), stops: forecast.Storage},
		{subject: vm, says: "passed-through host disk", mistake: inTemplateByRoot("scsi1", "/dev/sdb"), stops: forecast.Storage},
		{subject: vm, says: "may not set its tags", mistake: withRegisteredTag, stops: forecast.Privileges, onlyWarns: true},
		{subject: container, says: "may not set its tags", mistake: withRegisteredTag, stops: forecast.Privileges, onlyWarns: true},
		{subject: template, says: "may not set its tags", mistake: withRegisteredTag},
		{subject: container, says: "mount point is missing", mistake: withGoneVolume, stops: forecast.Storage, onlyWarns: true},
		{subject: vm, says: "cannot run the CPU type", mistake: do(withoutFeature("rtm"), templateHas(params{"cpu": "Skylake-Server"})), stops: forecast.Settings},
		{subject: vm, says: "affinity has no processor", mistake: inTemplateByRoot("affinity", "8"), stops: forecast.Settings, onlyWarns: true},
		{subject: vm, says: "PCI mapping are in use", mistake: do(withGPUInUse, set("pci.hostpci0.mapping", "gpu"))},
		{subject: vm, says: `The ignored check "bridge"`, mistake: do(ignoresChecks(forecast.Bridge), set("network.net0.bridge", "vmbr9"))},
		{subject: template, says: `The ignored check "bridge"`, mistake: do(ignoresChecks(forecast.Bridge), set("network.net0.bridge", "vmbr9"))},
		{subject: container, says: `The ignored check "bridge"`, mistake: do(ignoresChecks(forecast.Bridge), set("network.net0.bridge", "vmbr9"))},
	}
}

// summaries counts diagnostics by their summary.
func summaries(diagnostics protocol.Diagnostics) map[string]int {
	counts := map[string]int{}
	for _, each := range diagnostics {
		counts[each.Summary]++
	}
	return counts
}

// withAnotherVMID makes an edit that replaces the guest.
func withAnotherVMID(u *user) { do(replaceable, set("vmid", firstVMID(u)+5))(u) }

// Each finding of a creation appears once for a replacement by an attribute. If the new guest would not run, it fails
// that plan, and also that of -replace.
func TestReplacementSaysWhatItsCreationSays(t *testing.T) {
	t.Parallel()
	for _, finding := range creationFindings() {
		t.Run(finding.resource+"/"+finding.says, func(t *testing.T) {
			t.Parallel()
			before := do()
			if finding.before != nil {
				before = finding.before
			}
			var ofCreation map[string]int
			story(t, finding.subject, before, finding.mistake, withAnotherVMID, func(u *user) {
				said := u.plan().Planning
				said.WantContains(u.t, finding.says)
				if fails := len(said.Errors()) > 0; fails != (finding.stops != "" && !finding.onlyWarns) {
					u.t.Errorf("the creation has the wrong severity: %s", said)
				}
				ofCreation = summaries(said)
			})
			story(t, finding.subject, before, apply, finding.mistake, withAnotherVMID, func(u *user) {
				said := u.plan().Planning
				if !maps.Equal(summaries(said), ofCreation) {
					u.t.Errorf("the replacement says %s, but the creation %v", said, ofCreation)
				}
				if fails := len(said.Errors()) > 0; fails != (finding.stops != "") {
					u.t.Errorf("the replacement has the wrong severity: %s", said)
				}
			})
			if finding.stops == "" {
				return
			}
			story(t, finding.subject, before, apply, finding.mistake,
				replace, isForecast(finding.stops, finding.says), taint, isForecast(finding.stops, finding.says), untaint,
				ignoresChecks(finding.stops), replace, verbIs(protocol.Replace))
		})
	}
}

func TestReplacementThatCostsNoRunningGuestOnlyWarns(t *testing.T) {
	t.Parallel()
	const says = "affinity has no processor"
	cannotStart := inTemplateByRoot("affinity", "8")
	story(t, vm, apply, inPVE(http.MethodPost, "status/stop", nil), cannotStart, replace, verbIs(protocol.Replace), withAnotherVMID, planSays(says), verbIs(protocol.Replace))
	story(t, vm, apply, cannotStart, withAnotherVMID, stopped, isNotTold(says), apply, isSettled)
	story(t, vm, apply, cannotStart, withAnotherVMID, inDestroy, destroy)
	story(t, vm, apply, cannotStart, withAnotherVMID, isForecast(forecast.Settings, says), asRoot, applied("cpu.affinity", "0"), has("status", "running"), isSettled)
}

// The first plan of a replacement has the ignored values of the old guest, with which no new one is created.
func TestReplacementIsNotJudgedByIgnoredValues(t *testing.T) {
	t.Parallel()
	story(t, vm, apply, templateDeleted, set("template", 9001), ignore("template"), withAnotherVMID, apply, has("template", "9001"), isSettled)
}

// A later resource shows the warnings of -replace, but none that the first plan has shown.
func TestWarningsOfReplacementAreShownOnce(t *testing.T) {
	t.Parallel()
	const says = "Cannot wait for an address"
	for edit, deferred := range map[string]int{"vmid": 0, "-replace": 1} {
		story(t, vm, func(u *user) {
			first := u.another(container, omit("hostname"), set("network.net0.ipv4.address", "10.0.0.5/24"))
			apply(u)
			do(omit("network.net0.ipv4"), set("wait_for", "addresses", "network.net1", object{"bridge": "vmbr0"}), replace)(first)
			if edit == "vmid" {
				withAnotherVMID(first)
			}
			said := u.planAfter(first).Planning
			namesTheReplacement := said.Contains(says) && said.Contains("the replacement of container 20000")
			if len(said) != deferred || deferred == 1 && !namesTheReplacement {
				u.t.Errorf("%s: want %d warnings with the later resource, got %s", edit, deferred, said)
			}
		})
	}
}

// A guest without name and vmid does not share its address with its own preview.
func TestReplacementClaimsItsAddressOnce(t *testing.T) {
	t.Parallel()
	story(t, vm, func(u *user) {
		first := u.another(container, omit("hostname"), set("network.net0.ipv4.address", "10.0.0.5/24"))
		apply(u)
		set("template", "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst")(first)
		if said := u.planAfter(first).Planning; len(said) != 0 {
			u.t.Error(said)
		}
	})
}

// planTogether plans resources in one run, and returns what all of them say.
func planTogether(users ...*user) (said protocol.Diagnostics) {
	users[0].lab.Restart(users[0].t)
	for _, u := range users {
		said = append(said, u.managed.Save(u.t, protocol.Step{Config: u.config}).Planning...)
	}
	return said
}

func TestVMIDRangeIsCountedAsItIsAllocated(t *testing.T) {
	t.Parallel()
	const tooFew = "vmid_range has too few VMIDs left"
	threeReplacements := func(u *user) (all []*user) {
		for i := range 3 {
			all = append(all, u.another(vm, set("name", fmt.Sprint("web-", i))))
			do(replaceable, set("template", 9001))(all[i])
		}
		return all
	}
	for highest, fits := range map[int]bool{20096: true, 20097: false} {
		check := func(u *user, said protocol.Diagnostics) {
			if failed := said.Errors(); fits != (len(failed) == 0) || !fits && !failed.Contains(tooFew) {
				u.t.Errorf("with a guest at %d: %s", highest, said)
			}
		}
		story(t, vm, provide("defaults.pool", "terraform"), func(u *user) {
			replaced := threeReplacements(u)
			do(unmanagedVM(params{"vmid": highest}), later)(u)
			check(u, planTogether(replaced...))
			if !fits {
				provide("vmid_range.last", 20199)(u)
			}
			for _, each := range replaced {
				ends(each)
			}
		})
		story(t, vm, provide("defaults.pool", "terraform"), set("name", "dns", "vmid", highest), func(u *user) {
			replaced := threeReplacements(u)
			check(u, planTogether(append(replaced, u)...))
			check(u, planTogether(append([]*user{u}, replaced...)...))
			apply(u)
			check(u, planTogether(replaced...))
		})
	}
}
