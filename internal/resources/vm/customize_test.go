package vm_test

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

const (
	installAgent = "#cloud-config\npackages: [qemu-guest-agent]\n"
	failingData  = "#cloud-config\nruncmd: [exit 1]\n"
)

func customized(userData string) block {
	return block{
		"name": "debian", "disks": block{"scsi0": block{"import_from": image, "size_gib": 8.0}}, "network": block{"net0": block{"bridge": "vmbr0"}},
		"cloud_init": block{}, "serial": block{"serial0": block{}}, "customize": block{"user_data": userData, "storage": "seeds"},
	}
}

// inTemplateRange returns the configurations of the guests in the template range, by VMID.
func (d *device) inTemplateRange(t *testing.T) map[int]map[string]string {
	t.Helper()
	guests, err := d.lab.Hand.LiveGuests(t.Context())
	protocol.Must(t, err)
	found := map[int]map[string]string{}
	for _, guest := range guests {
		if guest.VMID >= 9100 && guest.VMID < 9200 {
			found[guest.VMID], err = d.lab.Hand.Config(t.Context(), guest.VMID)
			protocol.Must(t, err)
		}
	}
	return found
}

func (d *device) wantSeeds(t *testing.T, want int) {
	t.Helper()
	var seeds []struct{ VolID string }
	protocol.Must(t, d.lab.Hand.List(t.Context(), "/nodes/pve1/storage/seeds/content", nil, &seeds))
	if len(seeds) != want {
		t.Errorf("the storage has the seeds %v, want %d", seeds, want)
	}
}

// wantOnlyTemplate checks that the state's template is finished, and is all that is left.
func (d *device) wantOnlyTemplate(t *testing.T, config block) {
	t.Helper()
	found := d.inTemplateRange(t)
	real := found[int(d.State["vmid"].(float64))]
	if len(found) != 1 || real["template"] != "1" || strings.Contains(real["description"], "creating") || !strings.Contains(real["description"], d.State["uid"].(string)) {
		t.Fatalf("the range has %v, want only the finished template of %v", found, d.State)
	}
	d.wantSeeds(t, 0)
	d.WantSettled(t, protocol.Step{Config: config})
}

func (d *device) boots() (count int) {
	for _, change := range d.lab.PowerChanges() {
		if change.Running {
			count++
		}
	}
	return count
}

// TestCustomize checks that a customized template is configured exactly like a plain one.
func TestCustomize(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		for name, more := range map[string]block{
			"cloud-init drive": {"cloud_init": block{"user": "admin"}, "protection": true, "description": "words", "tpm": block{}},
			"no drive":         {"cloud_init": nil},
			"drive elsewhere":  {"cloud_init": block{"drive_slot": "scsi1", "drive_storage": "local-lvm"}, "boot_order": []any{"scsi0"}},
			"ISO image":        {"cloud_init": nil, "cdrom": block{"ide2": block{"volume_id": "none"}}},
		} {
			var results []map[string]string
			for _, customize := range []any{nil, block{"user_data": installAgent, "storage": "seeds", "interfaces": block{"net0": block{"ipv4": block{"address": "10.0.0.9/24"}}}}} {
				d, config := newTemplate(t, version), customized("")
				maps.Copy(config, more)
				config["customize"] = customize
				before := d.boots()
				d.run(t, protocol.Step{Config: config})
				d.wantOnlyTemplate(t, config)
				if booted := d.boots() - before; booted != len(results) {
					t.Errorf("%s: the VM booted %d times, want %d", name, booted, len(results))
				}
				real := d.configOf(t)
				for _, random := range []string{"digest", "smbios1", "vmgenid", "meta", "net0"} {
					delete(real, random)
				}
				real["description"], _, _ = strings.Cut(real["description"], "terraform-proxmox-uid")
				results = append(results, real)
			}
			if !maps.Equal(results[0], results[1]) {
				t.Errorf("%s: the customized template is\n%v, the plain one\n%v", name, results[1], results[0])
			}
		}
	})
}

func TestCustomizeChanges(t *testing.T) {
	t.Parallel()
	d, config := newTemplate(t, "9.2"), customized(installAgent)
	d.run(t, protocol.Step{Config: config})
	for path, c := range map[string]struct {
		value any
		want  protocol.Verb
	}{
		"customize.user_data": {installAgent + "package_upgrade: true\n", protocol.Replace},
		"customize.dns":       {block{"domain": "example.com"}, protocol.Replace},
		"customize":           {nil, protocol.Replace},
		"customize.timeout":   {"1h", protocol.Update},
		"customize.storage":   {"local", protocol.Update},
	} {
		if saved := d.Save(t, protocol.Step{Config: config.With(t, path, c.value)}); saved.Verb != c.want {
			t.Errorf("%s: the plan is %s, want %s: %s", path, saved.Verb, c.want, saved.Planning)
		}
	}

	imported, _ := d.lab.Import(t, "proxmox_template", "9100", nil)
	before := d.boots()
	if saved := imported.Run(t, protocol.Step{Config: config}); saved.Verb != protocol.Update || len(saved.Diagnostics().Errors()) > 0 || d.boots() != before {
		t.Errorf("the plan after an import is %s, want an update that boots nothing: %s", saved.Verb, saved.Diagnostics())
	}
	imported.WantSettled(t, protocol.Step{Config: config})
}

func TestCustomizeIsCheckedInThePlan(t *testing.T) {
	t.Parallel()
	d, config := newTemplate(t, "9.2"), customized(installAgent)
	empty := block{"volume_id": "none"}
	d.wantPlanError(t, config.With(t, "customize.storage", "local-lvm"), "iso")
	d.wantPlanError(t, config.With(t, "customize.interfaces", block{"net1": block{"ipv4": block{"method": "dhcp"}}}), "no network device net1")
	d.wantPlanError(t, config.With(t, "disks", block{"scsi0": block{"size_gib": 1.0}}), "no system to customize")
	d.wantPlanError(t, config.With(t, "cdrom", block{"ide0": empty, "ide1": empty, "ide2": empty, "ide3": empty}), "needs a drive")
	d.Validate(t, customized("#cloud-config\npower_state: {mode: poweroff}\n")).WantContains(t, "power_state")
	d.Validate(t, config.With(t, "customize.timeout", "0s")).WantContains(t, "above zero")
}

// TestCustomizeFails checks that no failure gives a template, and that the next apply clears what is
// left, whether the VM is tainted, untainted or in no state.
func TestCustomizeFails(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		config block
		fault  func(faults *pvelab.Faults, on bool)
		words  string
		next   protocol.Step
		// after is what happens to the state.
		after string
	}{
		"script":                {config: customized(failingData), words: "exited with an error"},
		"create before destroy": {config: customized(failingData), words: "exited with an error", next: protocol.Step{CreateFirst: true}},
		"untainted":             {config: customized(installAgent), fault: failCloudInit, words: "reported an error", after: "untaint"},
		"same again":            {config: customized(installAgent), fault: failCloudInit, words: "reported an error", next: protocol.Step{CreateFirst: true}},
		"state lost":            {config: customized(installAgent), fault: failCloudInit, words: "reported an error", after: "lose"},
		"cloud-init never runs": {
			config: customized(installAgent).With(t, "customize.timeout", "100ms"), words: "timed out after 100ms, and the guest never read the seed",
			fault: func(faults *pvelab.Faults, on bool) { faults.SkipCloudInit(9100, on) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				d := newTemplate(t, "9.2")
				if c.fault != nil {
					c.fault(d.lab.Faults(), true)
				}
				failed := d.Run(t, protocol.Step{Config: c.config}).Applying
				failed.Single(t, c.words, "open Console", "qm terminal 9100", "next apply destroys")
				status, err := d.lab.Hand.Status(t.Context(), 9100)
				protocol.Must(t, err)
				if status != "running" || d.configOf(t)["template"] != "" || d.State["provisioned"] != false || failed.Contains("untaint") {
					t.Errorf("the VM is %s with %v and the state %v, want a running VM that is not provisioned", status, d.configOf(t), d.State)
				}
				d.wantSeeds(t, 0)

				if c.fault != nil {
					c.fault(d.lab.Faults(), false)
				}
				if d.Tainted = c.after == ""; c.after == "lose" {
					d.Resource = d.lab.Manage(t, "proxmox_template")
				}
				c.next.Config = customized(installAgent)
				if errors := d.Run(t, c.next).Diagnostics().Errors(); len(errors) > 0 {
					t.Fatal(errors)
				}
				d.wantOnlyTemplate(t, c.next.Config)
			})
		})
	}
}

func failCloudInit(faults *pvelab.Faults, on bool) {
	faults.FailCloudInit(9100, map[bool]string{true: "no mirror"}[on])
}

// cutOff applies a configuration, and fails every call after the first few. It reports whether the
// apply came that far.
func (d *device) cutOff(t *testing.T, config block, after int) bool {
	t.Helper()
	saved := d.Save(t, protocol.Step{Config: config})
	id, err := d.lab.Faults().Add(pvelab.Fault{Path: "/nodes/.*", Skip: after, Times: -1, Status: http.StatusBadRequest, Text: "cut off"})
	protocol.Must(t, err)
	defer d.lab.Faults().Remove(id)
	return len(saved.Apply(t).Errors()) > 0
}

// cutOffWhileRunning leaves an unfinished template that runs with its seed.
func (d *device) cutOffWhileRunning(t *testing.T, config block) {
	t.Helper()
	remove := d.lab.InjectFault(t, pvelab.Fault{Path: ".*/9100/status/current", Times: -1, Status: http.StatusBadRequest, Text: "cut off"})
	d.Run(t, protocol.Step{Config: config}).Applying.WantContains(t, "cut off")
	remove()
	d.wantSeeds(t, 1)
}

// killWhileRunning is cutOffWhileRunning for a run that writes nothing after the start.
func (d *device) killWhileRunning(t *testing.T, config block) {
	t.Helper()
	d.cutOffWhileRunning(t, config)
	description := d.configOf(t)["description"]
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 9100, byhand.Params{"description": strings.Replace(description, "+state", "", 1)}))
}

// TestCustomizeResumes ends a create at each call. Without a state that is a kill; otherwise the
// template is tainted, and either replaced or, after an untaint, finished.
func TestCustomizeResumes(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	config := customized(installAgent)
	for name, next := range map[string]protocol.Step{"killed": {}, "untainted": {}, "deposed": {CreateFirst: true}, "destroyed": {}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newTemplate(t, "9.2")
			next.Config = config
			stages := map[string]bool{}
			for after := 0; ; after++ {
				if name != "killed" && after%4 != 0 {
					continue // Several reads follow each change.
				}
				before := d.boots()
				if !d.cutOff(t, config, after) {
					break
				}
				switch name {
				case "killed":
					d.Resource = d.lab.Manage(t, "proxmox_template")
				case "untainted":
					d.Tainted = false
				}
				for _, real := range d.inTemplateRange(t) {
					_, stage, _ := strings.Cut(real["description"], "customize:")
					stages[stage[:min(len(stage), 4)]+real["template"]] = true
				}
				if errors := d.Run(t, next).Diagnostics().Errors(); len(errors) > 0 {
					t.Fatalf("after %d calls: %s", after, errors)
				}
				d.wantOnlyTemplate(t, config)
				if booted := d.boots() - before; booted != 1 && name != "destroyed" {
					t.Errorf("after %d calls: the VM booted %d times, want once", after, booted)
				}
				d.run(t, protocol.Step{})
			}
			if !stages["star"] || !stages["done"] || !stages["done1"] && name == "killed" {
				t.Errorf("the creates ended at %v, want each stage", slices.Sorted(maps.Keys(stages)))
			}
		})
	}
}

// TestCustomizeAfterOthersActed changes an unfinished template between two runs.
func TestCustomizeAfterOthersActed(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	config := customized(installAgent)
	t.Run("stopped", func(t *testing.T) {
		t.Parallel()
		d := newTemplate(t, "9.2")
		d.cutOffWhileRunning(t, config)
		protocol.Must(t, d.lab.Hand.Power(t.Context(), 9100, "stop"))
		d.Tainted = false
		d.Run(t, protocol.Step{Config: config}).Applying.Single(t, "rebooted")
		d.run(t, protocol.Step{Config: config})
		d.wantOnlyTemplate(t, config)
	})
	t.Run("started after the customization", func(t *testing.T) {
		t.Parallel()
		d := newTemplate(t, "9.2")
		d.lab.InjectFault(t, pvelab.Fault{Path: ".*/9100/template", Status: http.StatusBadRequest, Text: "cut off"})
		d.Run(t, protocol.Step{Config: config}).Applying.WantContains(t, "cut off")
		protocol.Must(t, d.lab.Hand.Power(t.Context(), 9100, "start"))
		protocol.Must(t, d.lab.Hand.Power(t.Context(), 9100, "stop"))
		d.Tainted = false
		d.Run(t, protocol.Step{Config: config}).Applying.Single(t, "started again")
		d.run(t, protocol.Step{Config: config})
		d.wantOnlyTemplate(t, config)
	})
	t.Run("deleted", func(t *testing.T) {
		t.Parallel()
		d := newTemplate(t, "9.2")
		d.cutOffWhileRunning(t, config)
		protocol.Must(t, d.lab.Hand.Destroy(t.Context(), 9100))
		d.run(t, protocol.Step{Config: config})
		d.wantOnlyTemplate(t, config)
	})
	t.Run("imported with other user data", func(t *testing.T) {
		t.Parallel()
		d := newTemplate(t, "9.2")
		d.killWhileRunning(t, customized(failingData))
		d.Resource = d.lab.Manage(t, "proxmox_template")
		d.Run(t, protocol.Step{Config: config}).Applying.Single(t, "did not finish", "import")
		d.Resource, _ = d.lab.Import(t, "proxmox_template", "9100", nil)
		d.run(t, protocol.Step{Config: config})
		d.wantOnlyTemplate(t, config)
	})
	t.Run("same name on another node", func(t *testing.T) {
		t.Parallel()
		d := newTemplate(t, "9.2")
		d.cutOffWhileRunning(t, config)
		before := d.configOf(t)
		other := d.lab.Manage(t, "proxmox_template")
		if errors := other.Run(t, protocol.Step{Config: config.With(t, "node", "pve2")}).Diagnostics().Errors(); len(errors) > 0 || !maps.Equal(before, d.configOf(t)) {
			t.Errorf("the other node's template fails, or changes the unfinished one: %s", errors)
		}
		d.wantSeeds(t, 1)
	})
}

// TestCustomizeNeedsPrivileges checks that the plan names a missing privilege, and that those it
// asks for are enough.
func TestCustomizeNeedsPrivileges(t *testing.T) {
	t.Parallel()
	d, config := newTemplate(t, "9.2"), customized(installAgent)
	const guest = "VM.Allocate VM.Audit VM.Config.Options VM.Config.CPU VM.Config.Memory VM.Config.Disk VM.Config.Network VM.Config.HWType VM.Config.CDROM VM.Config.Cloudinit"
	rights := map[string]string{
		"/vms": guest, "/storage": "Datastore.Audit Datastore.AllocateSpace", "/sdn": "SDN.Use", "/nodes": "Sys.Audit", "/pool": "Pool.Allocate Pool.Audit",
	}
	d.lab.Restrict(t, rights)
	d.wantPlanError(t, config, "VM.PowerMgmt")
	rights["/vms"] += " VM.PowerMgmt"
	d.lab.Restrict(t, rights)
	d.wantPlanError(t, config, "Datastore.AllocateTemplate")
	rights["/storage/seeds"] = "Datastore.Audit Datastore.AllocateTemplate Datastore.Allocate"
	d.lab.Restrict(t, rights)
	d.run(t, protocol.Step{Config: config})
	d.wantOnlyTemplate(t, config)
}
