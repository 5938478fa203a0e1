package vm_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

const script = "#!/bin/sh\n"

// seeded configures a VM with a seed that has the given attributes.
func seeded(seed block, attributes block) block {
	all := block{"storage": "seeds", "user_data": script}
	maps.Copy(all, seed)
	vm := config(attributes)
	vm["seed"] = all
	return vm
}

// image returns the volume ID of the VM's seed.
func (d *device) image(t *testing.T) string {
	t.Helper()
	volid, _ := d.State.At(t, "seed")["volume_id"].(string)
	return volid
}

// wantImages checks that the seed storage has exactly these images.
func wantImages(t *testing.T, lab *protocol.Lab, want ...string) {
	t.Helper()
	images, err := lab.Hand.Images(t.Context(), "pve1", "seeds")
	protocol.Must(t, err)
	var found []string
	for _, each := range images {
		found = append(found, each.VolID)
	}
	if !sameSet(found, want) {
		t.Errorf("the images are %v, want %v", found, want)
	}
}

func sameSet(a, b []string) bool {
	seen := map[string]int{}
	for _, each := range a {
		seen[each]++
	}
	for _, each := range b {
		seen[each]--
	}
	for _, n := range seen {
		if n != 0 {
			return false
		}
	}
	return true
}

// destroy plans and applies a destroy.
func destroy(t *testing.T, r *protocol.Resource) protocol.Diagnostics {
	t.Helper()
	plan, diagnostics := r.Plan(t, nil)
	if plan == nil {
		t.Fatal(diagnostics)
	}
	return append(diagnostics, plan.Apply(t)...)
}

// TestSeedOfAVMThatIsGone checks that a deleted VM stays in the state while its image exists, so
// that a destroy or a replacement deletes the image.
func TestSeedOfAVMThatIsGone(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		// after makes further manual changes.
		after func(t *testing.T, d *device, volid string)
		// kept is whether the VM stays in the state. refuses is the expected error of the destroy.
		kept    bool
		refuses string
		left    bool
	}{
		"destroyed": {kept: true},
		"destroyed, and its image deleted": {after: func(t *testing.T, d *device, volid string) {
			protocol.Must(t, d.lab.Hand.DeleteImage(t.Context(), "pve1", volid))
		}},
		"VMID reused": {kept: true, after: func(t *testing.T, d *device, _ string) {
			protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve1", 20000, byhand.Params{"memory": "64"}))
		}},
		"VMID reused by a VM that uses the image": {left: true, after: func(t *testing.T, d *device, volid string) {
			protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve1", 20000, byhand.Params{"ide2": volid + ",media=cdrom"}))
		}},
		"a copy uses the image": {kept: true, refuses: "VM 300", left: true, after: func(t *testing.T, d *device, volid string) {
			protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve1", 300, byhand.Params{"ide0": volid + ",media=cdrom"}))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			vm := seeded(nil, nil)
			d.apply(t, vm)
			volid := d.image(t)
			protocol.Must(t, d.lab.Hand.Destroy(t.Context(), 20000))
			if test.after != nil {
				test.after(t, d, volid)
			}
			if said := d.Refresh(t).String(); !strings.Contains(said, "no longer exists") || !strings.Contains(said, "restore_from") || strings.Contains(said, volid) != test.kept {
				t.Errorf("want the refresh to report the deleted VM with restore_from, and its seed only if the VM stays in the state, got %s", said)
			}
			if kept := d.State != nil; kept != test.kept {
				t.Fatalf("in the state: %t, want %t", kept, test.kept)
			}
			if test.kept {
				d.State.Want(t, block{"status": "gone"})
				plan, diagnostics := d.Plan(t, vm)
				if plan == nil || !strings.Contains(strings.Join(plan.Replace, " "), "status") {
					t.Errorf("the plan is %+v, want status to force replacement: %s", plan, diagnostics)
				}
				if said := destroy(t, d.Resource).String(); strings.Contains(said, "is in use") != (test.refuses != "") || !strings.Contains(said, test.refuses) {
					t.Errorf("want an in-use error only if another VM uses the seed, got %s", said)
				}
			}
			if !test.left {
				wantImages(t, d.lab)
				return
			}
			wantImages(t, d.lab, volid)
			if test.refuses == "" {
				return
			}
			protocol.Must(t, d.lab.Hand.Destroy(t.Context(), 300))
			if said := destroy(t, d.Resource); len(said.Errors()) != 0 {
				t.Error(said)
			}
			wantImages(t, d.lab)
		})
	}
}

// TestSeedUsedByACopyIsKept checks that an image that a copy of the VM uses is not deleted when the VM gets a
// new one.
func TestSeedUsedByACopyIsKept(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, seeded(nil, nil))
	first := d.image(t)
	protocol.Must(t, d.lab.Hand.Clone(t.Context(), 20000, 300, "copy", nil))
	d.apply(t, seeded(block{"user_data": "#!/bin/sh\ntrue\n"}, nil))
	wantImages(t, d.lab, first, d.image(t))
	protocol.Must(t, d.lab.Hand.Destroy(t.Context(), 300))
	if said := destroy(t, d.Resource); len(said.Errors()) != 0 {
		t.Error(said)
	}
	wantImages(t, d.lab)
}

// TestEjectedSeedIsReinsertedOrDeleted checks that a manually ejected image is still deleted with the VM, and is
// reinserted by an apply.
func TestEjectedSeedIsReinsertedOrDeleted(t *testing.T) {
	t.Parallel()
	for name, back := range map[string]bool{"destroyed": false, "reinserted, then destroyed": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.apply(t, seeded(nil, nil))
			first := d.image(t)
			protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"ide2": "none,media=cdrom"}))
			if told := d.Refresh(t).Warnings(); len(told) != 1 || !strings.Contains(told[0].Detail, "is no longer in its drive") {
				t.Errorf("want one warning about the ejected seed, got %v", told)
			}
			if back {
				d.apply(t, seeded(nil, nil))
				wantImages(t, d.lab, first)
				d.has(t, map[string]string{"ide2": first + ",media=cdrom,size=56K"})
			}
			if said := destroy(t, d.Resource); len(said.Errors()) != 0 {
				t.Error(said)
			}
			wantImages(t, d.lab)
		})
	}
}

// TestManuallyReplacedSeedIsDetected checks that a manually replaced image is detected, even if it has the same
// size.
func TestManuallyReplacedSeedIsDetected(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, seeded(nil, nil))
	volid, size := d.image(t), int(d.State.At(t, "seed")["size"].(float64))
	d.lab.Clock().Skew(time.Minute) // PVE reports whole seconds.
	protocol.Must(t, d.lab.Hand.UploadImage(t.Context(), "pve1", volid, make([]byte, size)))
	d.lab.NextRun(t) // The list of images is cached for a while within a run.
	if told := d.Refresh(t).Warnings(); len(told) != 1 || !strings.Contains(told[0].Detail, "was changed outside Terraform") {
		t.Fatalf("want one warning about the changed seed, got %v", told)
	}
	d.apply(t, seeded(nil, nil))
	wantImages(t, d.lab, volid)
}

// TestSeedOfAKilledRun checks that an image of the VM that no state records is deleted with it, and
// that another VM's image is not.
func TestSeedOfAKilledRun(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, seeded(nil, nil))
	uid, _ := d.State.At(t)["uid"].(string)
	digest := strings.Repeat("0", 64)
	theirs := "seeds:iso/11111111-2222-4333-8444-555555555555-" + digest + ".iso"
	for _, volid := range []string{"seeds:iso/" + uid + "-" + digest + ".iso", theirs} {
		protocol.Must(t, d.lab.Hand.UploadImage(t.Context(), "pve1", volid, []byte("left")))
	}
	if said := destroy(t, d.Resource); len(said.Errors()) != 0 {
		t.Error(said)
	}
	wantImages(t, d.lab, theirs)
}

// TestSeedOfALostVM checks that a VM deleted outside Terraform stays in the state while one of its
// images remains, even one that no state records.
func TestSeedOfALostVM(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, seeded(nil, nil))
	uid, _ := d.State.At(t)["uid"].(string)
	stray := "seeds:iso/" + uid + "-" + strings.Repeat("0", 64) + ".iso"
	protocol.Must(t, d.lab.Hand.UploadImage(t.Context(), "pve1", stray, []byte("left")))
	protocol.Must(t, d.lab.Hand.Destroy(t.Context(), 20000))
	protocol.Must(t, d.lab.Hand.DeleteImage(t.Context(), "pve1", d.image(t)))
	if said := d.Refresh(t); !strings.Contains(said.String(), stray) {
		t.Errorf("want the refresh to report the orphaned seed, got %s", said)
	}
	d.State.Want(t, block{"status": "gone"})
	if said := destroy(t, d.Resource); len(said.Errors()) != 0 {
		t.Error(said)
	}
	wantImages(t, d.lab)
}

// TestSeedIsDeletedWhileANodeIsOffline checks that a VM's own seed, which is not meant for other VMs, is
// deleted with it even if some VMs cannot be checked.
func TestSeedIsDeletedWhileANodeIsOffline(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve2", 300, byhand.Params{"memory": "64"}))
	d.apply(t, seeded(block{"storage": "shared-nfs"}, nil))
	protocol.Must(t, d.lab.Faults().NodeOffline("pve2"))
	if said := destroy(t, d.Resource); len(said.Errors()) != 0 {
		t.Error(said)
	}
	images, err := d.lab.Hand.Images(t.Context(), "pve1", "shared-nfs")
	if err != nil || len(images) != 0 {
		t.Errorf("the images are %v (%v), want none", images, err)
	}
}

// TestSeedIsKeptIfEjectFails checks that a running VM keeps its seed if the eject fails.
func TestSeedIsKeptIfEjectFails(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newDevice(t, "9.2")
	running := block{"power": nil}
	d.apply(t, seeded(nil, running))
	first, slot := d.image(t), d.State.At(t, "seed")["slot"].(string)
	other := seeded(block{"user_data": "#!/bin/sh\ntrue\n"}, running)
	d.lab.Faults().HoldMedia(20000, true)
	if said := d.try(t, other).String(); !strings.Contains(said, "qmp command 'eject' failed") {
		t.Errorf("want the update to report the failed eject, got %s", said)
	}
	if got := d.real(t)[slot]; !strings.HasPrefix(got, first) {
		t.Errorf("%s is %s, want the original seed", slot, got)
	}
	d.lab.Faults().HoldMedia(20000, false)
	d.apply(t, other)
	wantImages(t, d.lab, d.image(t))
	if said := destroy(t, d.Resource); len(said.Errors()) != 0 {
		t.Error(said)
	}
	wantImages(t, d.lab)
}

// TestSharedSeedIsEjectedBeforeDeletion is the same for a standalone seed. It is ejected from a running VM's
// drive, and if that fails, the error names the VM.
func TestSharedSeedIsEjectedBeforeDeletion(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		// slot is the drive: either one that the template has, or one that is pending until the
		// next start.
		slot, empty string
		held        bool
	}{
		"ejected":       {slot: "ide2", empty: "none,media=cdrom"},
		"eject fails":   {slot: "ide2", empty: "none,media=cdrom", held: true},
		"pending drive": {slot: "ide0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.apply(t, config(block{"power": nil}))
			seed := d.lab.Manage(t, "proxmox_seed_iso")
			plan, diagnostics := seed.Plan(t, block{"storage": "seeds", "node": "pve1", "user_data": script})
			if plan == nil {
				t.Fatal(diagnostics)
			}
			if said := plan.Apply(t); len(said) != 0 {
				t.Fatal(said)
			}
			volid, _ := seed.State["volume_id"].(string)
			protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{test.slot: volid + ",media=cdrom"}))
			d.lab.Faults().HoldMedia(20000, test.held)
			d.Save(t, protocol.Step{}) // The run destroys the VM too, but later.
			said := destroy(t, seed)
			if test.held {
				if text := said.String(); !strings.Contains(text, "from VM 20000") || !strings.Contains(text, "(at ide2)") || !strings.Contains(text, "eject") {
					t.Errorf("want an eject error that names the VM and the slot, got %s", text)
				}
				wantImages(t, d.lab, volid)
				protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, "stop"))
				said = destroy(t, seed)
			}
			if len(said.Errors()) != 0 {
				t.Error(said)
			}
			wantImages(t, d.lab)
			if got := d.real(t)[test.slot]; got != test.empty {
				t.Errorf("%s is %q, want %q", test.slot, got, test.empty)
			}
			if status, err := d.lab.Hand.Status(t.Context(), 20000); err != nil || (status == "running") == test.held {
				t.Errorf("the VM is %s (%v), want it running unless the test stopped it", status, err)
			}
		})
	}
}

// TestSeedParts checks that parts given as objects or as secrets produce the same image.
func TestSeedParts(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newDevice(t, "9.2")
	running := block{"power": nil, "agent": block{"enabled": true}, "wait_for": "agent", "network": block{"net0": block{"bridge": "vmbr0", "mac_address": "BC:24:11:00:00:01"}}}
	network := block{"version": 2, "ethernets": block{"id0": block{
		"match": block{"macaddress": "bc:24:11:00:00:01"}, "addresses": []any{"10.0.0.21/24"}, "gateway4": "10.0.0.1", "optional": nil,
	}}}
	const written = "ethernets:\n    id0:\n        addresses:\n            - 10.0.0.21/24\n        gateway4: 10.0.0.1\n" +
		"        match:\n            macaddress: bc:24:11:00:00:01\nversion: 2\n"
	const meta = "instance-id: i-1\n"
	d.apply(t, seeded(block{"network_config": network, "meta_data": meta}, running))
	if net0 := d.State.At(t, "addresses", "net0"); !strings.Contains(strings.Join(texts(net0["ipv4"]), " "), "10.0.0.21") {
		t.Errorf("net0 has %v, want 10.0.0.21", net0)
	}
	first := d.image(t)
	d.apply(t, seeded(block{"network_config": written, "meta_data": meta}, running))
	if d.image(t) != first {
		t.Errorf("the object and its YAML produced different images")
	}
	d.apply(t, seeded(block{"network_config_wo": network, "network_config_wo_version": 1, "meta_data_wo": meta, "meta_data_wo_version": 1}, running))
	if d.image(t) != first {
		t.Errorf("the write-only attributes produced a different image")
	}
	d.State.At(t, "seed").Want(t, block{"network_config": nil, "network_config_wo": nil, "meta_data": nil, "meta_data_wo": nil})
	d.apply(t, seeded(block{"network_config_wo": block{"version": 1}, "network_config_wo_version": 2, "meta_data_wo": meta, "meta_data_wo_version": 1}, running))
	if d.image(t) == first {
		t.Errorf("the image did not change with network_config_wo_version")
	}
	for words, seed := range map[string]block{
		"there is no version":                {"network_config": block{"ethernets": block{}}},
		"must be an object or a YAML string": {"network_config_wo": []any{"version"}, "network_config_wo_version": 1},
		"is not YAML":                        {"network_config": "a: b\n c: d\n"},
		"no instance-id":                     {"meta_data_wo": "a: b\n", "meta_data_wo_version": 1},
		"interfaces":                         {"network_config": network, "interfaces": block{"net0": block{"ipv4": block{"method": "dhcp"}}}},
		"network_config_wo_version":          {"network_config_wo": network},
	} {
		d.wantPlanError(t, seeded(seed, running), words)
	}
}

func texts(list any) []string {
	var out []string
	elements, _ := list.([]any)
	for _, each := range elements {
		word, _ := each.(string)
		out = append(out, word)
	}
	return out
}

// TestSeedLimit checks that the plan rejects files whose combined size is too large, even for a VM
// that does not exist yet.
func TestSeedLimit(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newDevice(t, "9.2")
	half := script + strings.Repeat("#", 16<<20)
	both := block{"user_data": half, "vendor_data_wo": half, "vendor_data_wo_version": 1}
	d.wantPlanError(t, seeded(both, nil), "Cannot build the seed", "total 33554452 bytes", "33554432")
	both["meta_data"] = protocol.Unknown
	d.wantPlanError(t, seeded(both, nil), "total 33554452 bytes")
}

// TestImportedSeedHidesCloudInit checks that an import does not set both, which would make a
// generated configuration invalid.
func TestImportedSeedHidesCloudInit(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, seeded(nil, nil))
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"ipconfig0": "ip=dhcp"}))
	imported, diagnostics := d.lab.Import(t, "proxmox_vm", "20000", nil)
	if len(diagnostics) != 0 || imported.State["seed"] == nil || imported.State["cloud_init"] != nil {
		t.Errorf("the imported state is %v, want seed, no cloud_init and no diagnostics: %s", imported.State, diagnostics)
	}
}
