package vm_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

const (
	seedUser    = "#cloud-config\nhostname: from-user-data\n"
	seedAddress = `interfaces = { net0 = { ipv4 = { address = "10.99.0.50/24", gateway = "10.99.0.1" } } }`
)

// seedLine returns the seed attribute with user data and additional lines.
func seedLine(storage, user string, lines ...string) string {
	return fmt.Sprintf("seed = {\n  storage = %q\n  user_data = %q\n  %s\n}", storage, user, strings.Join(lines, "\n  "))
}

// applyVMLines applies a VM with the given lines, and expects an empty plan afterwards.
func applyVMLines(t *testing.T, target *acctest.Target, workspace *cli.Workspace, name string, lines ...string) cli.Resource {
	t.Helper()
	acctest.Must(t, workspace.Write(target.Provider()+vmBlock("test", target, name, strings.Join(lines, "\n  "))))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	if changes, output, err := workspace.Plan(context.Background()); err != nil || changes {
		t.Fatalf("the plan after the apply is not empty: %v\n%s", err, output)
	}
	return acctest.Resource(t, workspace, address)
}

func seedValue(vm cli.Resource, name string) string {
	seed, _ := vm.Values["seed"].(map[string]any)
	value, _ := seed[name].(string)
	return value
}

// anySeed matches the uid of any seed. A real node may also have other users' seeds.
const anySeed = "iso/"

// wantSeeds checks that a VM has exactly these images.
func wantSeeds(t *testing.T, target *acctest.Target, storage string, uid string, want ...string) {
	t.Helper()
	if uid == anySeed && target.Lab == nil {
		return
	}
	var found []string
	for _, image := range target.Images(t, storage) {
		if strings.Contains(image.VolID, uid) {
			found = append(found, image.VolID)
		}
	}
	if strings.Join(found, " ") != strings.Join(want, " ") {
		t.Errorf("the seeds are %v, want %v", found, want)
	}
}

func wantDrive(t *testing.T, target *acctest.Target, vm cli.Resource, slot, want string) {
	t.Helper()
	config, err := target.Hand.Config(context.Background(), vmidOf(vm))
	acctest.Must(t, err)
	if volume, _, _ := strings.Cut(config[slot], ","); volume != want {
		t.Errorf("%s is %q, want %s", slot, config[slot], want)
	}
	for key, value := range config {
		if strings.Contains(value, "cloudinit") && want != "" && strings.Contains(want, "iso/") {
			t.Errorf("the VM has a cloud-init drive in addition to the seed: %s=%s", key, value)
		}
	}
}

func hostName(t *testing.T, target *acctest.Target, vm cli.Resource) string {
	t.Helper()
	var response struct {
		Result struct {
			Name string `json:"host-name"`
		} `json:"result"`
	}
	path := fmt.Sprintf("/nodes/%s/qemu/%d/agent/get-host-name", text(vm, "node"), vmidOf(vm))
	acctest.Must(t, target.Hand.Call(context.Background(), http.MethodGet, path, nil, &response))
	return response.Result.Name
}

func text(r cli.Resource, name string) string {
	value, _ := r.Values[name].(string)
	return value
}

// TestAccVM_seed covers the whole lifecycle of a VM's own seed.
func TestAccVM_seed(t *testing.T) {
	t.Parallel()
	acctest.EachVersion(t, seedLifecycle)
}

func seedLifecycle(t *testing.T, target *acctest.Target) {
	t.Helper()
	target.NeedCloudInit(t)
	storage := target.SeedStorage(t)
	workspace := target.Workspace(t)
	base := []string{`agent = { enabled = true }`, `wait_for = "agent"`, `network = { net0 = { bridge = "vmbr0" } }`}
	with := func(lines ...string) []string { return append(lines, base...) }

	first := applyVMLines(t, target, workspace, "acc-seed", with(seedLine(storage, seedUser, seedAddress))...)
	uid := text(first, "uid")
	wantSeeds(t, target, storage, uid, seedValue(first, "volume_id"))
	wantDrive(t, target, first, seedValue(first, "slot"), seedValue(first, "volume_id"))
	if host := hostName(t, target, first); host != "from-user-data" {
		t.Errorf("the guest's host name is %q, want from-user-data", host)
	}
	devices, _ := first.Values["addresses"].(map[string]any)
	if addresses := fmt.Sprint(devices["net0"]); !strings.Contains(addresses, "ipv4:[10.99.0.50]") {
		t.Errorf("the agent reports %s, want 10.99.0.50", addresses)
	}

	// The running VM switches to the new seed, and the old one is deleted.
	second := applyVMLines(t, target, workspace, "acc-seed", with(seedLine(storage, "#!/bin/sh\ntrue\n", seedAddress))...)
	if seedValue(second, "volume_id") == seedValue(first, "volume_id") || seedValue(second, "instance_id") == seedValue(first, "instance_id") {
		t.Errorf("after a user data change the seed is %v, want a new volume_id and instance_id", second.Values["seed"])
	}
	wantSeeds(t, target, storage, uid, seedValue(second, "volume_id"))
	wantDrive(t, target, second, seedValue(second, "slot"), seedValue(second, "volume_id"))

	// The host name is the VM's name, so a rename changes the image but not the instance ID.
	third := applyVMLines(t, target, workspace, "acc-seed-renamed", with(seedLine(storage, "#!/bin/sh\ntrue\n", seedAddress))...)
	if seedValue(third, "volume_id") == seedValue(second, "volume_id") || seedValue(third, "instance_id") != seedValue(second, "instance_id") {
		t.Errorf("after a rename the seed is %v, want a new volume_id and the same instance_id", third.Values["seed"])
	}
	wantSeeds(t, target, storage, uid, seedValue(third, "volume_id"))
	target.PowerByHand(t, "acc-seed-renamed", "stop")
	target.PowerByHand(t, "acc-seed-renamed", "start")

	// Drift: the image is deleted and ejected.
	ctx := context.Background()
	acctest.Must(t, target.Hand.DeleteImage(ctx, target.Node, seedValue(third, "volume_id")))
	target.ConfigureByHand(t, "acc-seed-renamed", byhand.Params{seedValue(third, "slot"): "none,media=cdrom"})
	fourth := applyVMLines(t, target, workspace, "acc-seed-renamed", with(seedLine(storage, "#!/bin/sh\ntrue\n", seedAddress))...)
	wantSeeds(t, target, storage, uid, seedValue(third, "volume_id"))
	wantDrive(t, target, fourth, seedValue(fourth, "slot"), seedValue(third, "volume_id"))

	// Import: the image is recognized by its name.
	acctest.MustRun(t, workspace, "state", "rm", address)
	acctest.MustRun(t, workspace, "import", address, uid)
	fifth := applyVMLines(t, target, workspace, "acc-seed-renamed", with(seedLine(storage, "#!/bin/sh\ntrue\n", seedAddress))...)
	if seedValue(fifth, "volume_id") != seedValue(third, "volume_id") {
		t.Errorf("after an import the seed is %v, want the same volume_id", fifth.Values["seed"])
	}

	// Removing the seed empties the drive and deletes the image.
	applyVMLines(t, target, workspace, "acc-seed-renamed", base...)
	wantSeeds(t, target, storage, uid)
	wantDrive(t, target, fifth, seedValue(fifth, "slot"), "none")

	applyVMLines(t, target, workspace, "acc-seed-renamed", with(seedLine(storage, seedUser))...)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	wantSeeds(t, target, storage, uid)
}

// TestAccVM_seedOfNewDevice assigns an address to a device that PVE has not created yet.
func TestAccVM_seedOfNewDevice(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t)
	target.NeedCloudInit(t)
	workspace := target.Workspace(t)
	vm := applyVMLines(t, target, workspace, "acc-seed-nic",
		`agent = { enabled = true }`, `wait_for = "agent"`, `network = { net0 = {}, net1 = { bridge = "vmbr1" } }`,
		seedLine("seeds", seedUser, `interfaces = { net0 = { ipv4 = { method = "dhcp" } }, net1 = { ipv4 = { address = "10.98.0.50/24" } } }`))
	devices, _ := vm.Values["addresses"].(map[string]any)
	if addresses := fmt.Sprint(devices["net1"]); !strings.Contains(addresses, "[10.98.0.50]") {
		t.Errorf("net1 is %s, want 10.98.0.50", addresses)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

// TestAccVM_seedGone runs a destroy after the seed, or the VM itself, was deleted manually.
func TestAccVM_seedGone(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	ctx := context.Background()
	vm := applyVMLines(t, target, workspace, "acc-seed-gone", seedLine("seeds", seedUser), `power = "stopped"`)
	acctest.Must(t, target.Hand.DeleteImage(ctx, target.Node, seedValue(vm, "volume_id")))
	acctest.MustRun(t, workspace, "destroy", "-auto-approve", "-refresh=false")

	vm = applyVMLines(t, target, workspace, "acc-seed-gone", seedLine("seeds", seedUser), `power = "stopped"`)
	acctest.Must(t, target.Hand.Destroy(ctx, vmidOf(vm)))
	acctest.MustRun(t, workspace, "destroy", "-auto-approve", "-refresh=false")
	wantSeeds(t, target, "seeds", anySeed)

	// A refresh that finds the VM gone reports the leftover seed, and the next command deletes it.
	vm = applyVMLines(t, target, workspace, "acc-seed-gone", seedLine("seeds", seedUser), `power = "stopped"`)
	acctest.Must(t, target.Hand.Destroy(ctx, vmidOf(vm)))
	_, output, err := workspace.Plan(ctx)
	for _, words := range []string{"its seed still exists", seedValue(vm, "volume_id"), "must be replaced", `"gone"`} {
		if said := acctest.Unwrap(output); err != nil || !strings.Contains(said, words) {
			t.Errorf("the plan does not contain %q, %v:\n%s", words, err, output)
		}
	}
	vm = applyVMLines(t, target, workspace, "acc-seed-gone", seedLine("seeds", seedUser), `power = "stopped"`)
	wantSeeds(t, target, "seeds", anySeed, seedValue(vm, "volume_id"))
	acctest.Must(t, target.Hand.Destroy(ctx, vmidOf(vm)))
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	wantSeeds(t, target, "seeds", anySeed)
}

// TestAccVM_cdromMoved checks for a warning when a VM was migrated to a node without its image.
func TestAccVM_cdromMoved(t *testing.T) {
	t.Parallel()
	tier.Long(t)
	target := acctest.NewOn(t, 2)
	other, storage := target.Nodes(t)[1], target.LocalStorage(t, true)
	workspace := target.Workspace(t)
	ctx := context.Background()
	configuration := target.Provider() + fmt.Sprintf("resource \"proxmox_seed_iso\" \"s\" {\n storage = %q\n user_data = %q\n}\n", storage, seedUser) +
		vmBlock("test", target, "acc-cdrom-moved", "cdrom = { ide2 = { volume_id = proxmox_seed_iso.s.volume_id } }\npower = \"stopped\"\nstorage = \"shared-nfs\"")
	acctest.Must(t, workspace.Write(configuration))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	vm := acctest.Resource(t, workspace, address)
	seed := acctest.Resource(t, workspace, "proxmox_seed_iso.s")
	target.ConfigureByHand(t, "acc-cdrom-moved", byhand.Params{"ide2": "none,media=cdrom"})
	acctest.Must(t, target.Hand.Task(ctx, http.MethodPost, fmt.Sprintf("/nodes/%s/qemu/%d/migrate", target.Node, vmidOf(vm)), byhand.Params{"target": other}))
	_, output, err := workspace.Plan(ctx)
	if said := acctest.Unwrap(output); err == nil || !strings.Contains(said, "There is no image "+text(seed, "volume_id")+" on node "+other) || !strings.Contains(said, "is not shared") {
		t.Errorf("want a plan error about the missing image, got %v:\n%s", err, output)
	}
	// PVE inserts only an image that exists on the node, but it can be deleted afterwards.
	acctest.Must(t, target.Hand.UploadImage(ctx, other, text(seed, "volume_id"), []byte("x")))
	acctest.Must(t, target.Hand.Call(ctx, http.MethodPut, fmt.Sprintf("/nodes/%s/qemu/%d/config", other, vmidOf(vm)), byhand.Params{"ide2": text(seed, "volume_id") + ",media=cdrom"}, nil))
	acctest.Must(t, target.Hand.DeleteImage(ctx, other, text(seed, "volume_id")))
	_, output, err = workspace.Plan(ctx)
	if said := acctest.Unwrap(output); err != nil || !strings.Contains(said, text(seed, "volume_id")+" is not on node "+other) {
		t.Errorf("want a plan warning about the missing image, got %v:\n%s", err, output)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	wantSeeds(t, target, storage, text(seed, "uid"))
}

// TestAccVM_seedMoved checks that the seed is recreated on the VM's new node.
func TestAccVM_seedMoved(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.NewOn(t, 2)
	other, storage := target.Nodes(t)[1], target.LocalStorage(t, true)
	workspace := target.Workspace(t)
	ctx := context.Background()
	lines := []string{seedLine(storage, seedUser), `power = "stopped"`, `storage = "shared-nfs"`}
	vm := applyVMLines(t, target, workspace, "acc-seed-moved", lines...)
	target.ConfigureByHand(t, "acc-seed-moved", byhand.Params{seedValue(vm, "slot"): "none,media=cdrom"})
	acctest.Must(t, target.Hand.Task(ctx, http.MethodPost, fmt.Sprintf("/nodes/%s/qemu/%d/migrate", target.Node, vmidOf(vm)), byhand.Params{"target": other}))
	_, output, err := workspace.Plan(ctx)
	if said := acctest.Unwrap(output); err != nil || !strings.Contains(said, fmt.Sprintf("moved from %s to %s, where its seed is not available", target.Node, other)) {
		t.Errorf("want a plan warning about the unavailable seed, got %v:\n%s", err, output)
	}
	applyVMLines(t, target, workspace, "acc-seed-moved", lines...)
	there := func() []byhand.Image {
		return slices.DeleteFunc(target.ImagesOn(t, other, storage), func(image byhand.Image) bool { return !strings.Contains(image.VolID, text(vm, "uid")) })
	}
	if images := there(); len(images) != 1 {
		t.Errorf("%s has the seeds %v, want 1", other, images)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	if images := there(); len(images) != 0 {
		t.Errorf("%s still has %v", other, images)
	}
}

func TestAccVM_invalidSeedFailsPlan(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	for name, test := range map[string]struct{ lines, says string }{
		"bad YAML":                    {seedLine("seeds", "#cloud-config\na: [b\n"), "not YAML"},
		"storage without ISO content": {seedLine(target.LocalStorage(t, false), seedUser), "does not allow ISO images"},
		"seed and cloud_init":         {seedLine("seeds", seedUser) + "\ncloud_init = { user = \"ops\" }", "cloud_init"},
		"seed in a disk's slot":       {seedLine("seeds", seedUser, `slot = "scsi0"`), "scsi0 is a disk"},
		"seed and CD-ROM in one slot": {seedLine("seeds", seedUser, `slot = "ide0"`) + "\ncdrom = { ide0 = { volume_id = \"none\" } }", "both"},
		"missing image":               {`cdrom = { ide0 = { volume_id = "seeds:iso/nothing.iso" } }`, target.Translate("There is no image seeds:iso/nothing.iso on node pve1")},
		"CD-ROM in a disk's slot":     {`cdrom = { scsi0 = { volume_id = "none" } }`, "scsi0 is a disk"},
		"malformed volume ID":         {`cdrom = { ide0 = { volume_id = "debian.iso" } }`, "volume id of an ISO image"},
		"interface without a device":  {seedLine("seeds", seedUser, `interfaces = { eth0 = { ipv4 = { method = "dhcp" } } }`), "eth0"},
	} {
		acctest.Must(t, workspace.Write(target.Provider()+vmBlock("test", target, "acc-seed-refused", test.lines)))
		_, output, err := workspace.Plan(context.Background())
		if err == nil || !strings.Contains(acctest.Unwrap(cliEcho.ReplaceAllString(output, "")), test.says) {
			t.Errorf("%s: the plan does not contain %q: %v\n%s", name, test.says, err, output)
		}
	}
}

// TestAccVM_cdromOfSeed switches two VMs to a new image in one apply, and removes it in another.
func TestAccVM_cdromOfSeed(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	ctx := context.Background()
	config := func(user, drive string) string {
		return target.Provider() + fmt.Sprintf("resource \"proxmox_seed_iso\" \"shared\" {\n storage = \"seeds\"\n user_data = %q\n}\n", user) +
			vmBlock("a", target, "acc-cdrom-a", drive) + vmBlock("b", target, "acc-cdrom-b", drive+"\npower = \"stopped\"")
	}
	const drive = `cdrom = { ide2 = { volume_id = proxmox_seed_iso.shared.volume_id } }`
	apply := func(configuration string) (a, b, seed cli.Resource) {
		t.Helper()
		acctest.Must(t, workspace.Write(configuration))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		if changes, output, err := workspace.Plan(context.Background()); err != nil || changes {
			t.Fatalf("the plan after the apply is not empty: %v\n%s", err, output)
		}
		state, err := workspace.State()
		acctest.Must(t, err)
		a, _ = state.Resource("proxmox_vm.a")
		b, _ = state.Resource("proxmox_vm.b")
		seed, _ = state.Resource("proxmox_seed_iso.shared")
		return a, b, seed
	}
	a, b, first := apply(config(seedUser, drive))
	wantDrive(t, target, a, "ide2", text(first, "volume_id"))
	wantDrive(t, target, b, "ide2", text(first, "volume_id"))
	a, b, second := apply(config("#!/bin/sh\n", drive))
	if text(second, "volume_id") == text(first, "volume_id") {
		t.Error("the volume_id did not change with the user data")
	}
	wantDrive(t, target, a, "ide2", text(second, "volume_id"))
	wantDrive(t, target, b, "ide2", text(second, "volume_id"))

	// A manual clone refers to the second image. The next update must not delete it, and cannot
	// eject it from the clone.
	acctest.Must(t, target.Hand.Clone(ctx, vmidOf(b), target.UnmanagedVMID(1), "by-hand", nil))
	_, _, third := apply(config("#!/bin/sh\ntrue\n", drive))
	_, _, fourth := apply(config("#!/bin/sh\nfalse\n", drive))
	kept := map[string]bool{text(second, "volume_id"): true, text(third, "volume_id"): true, text(fourth, "volume_id"): true}
	for _, image := range target.Images(t, "seeds") {
		if strings.Contains(image.VolID, text(second, "uid")) && !kept[image.VolID] {
			t.Errorf("the outdated image %s was not deleted", image.VolID)
		}
		delete(kept, image.VolID)
	}
	if len(kept) > 0 {
		t.Errorf("these images were deleted, want them kept: %v", kept)
	}
	acctest.Eventually(t, "the cluster lists the clone's name", func() bool {
		listed, err := target.Hand.Guests(ctx)
		acctest.Must(t, err)
		return slices.ContainsFunc(listed, func(g byhand.Guest) bool { return g.VMID == target.UnmanagedVMID(1) && g.Name == "by-hand" })
	})
	output, err := workspace.Destroy(ctx)
	if said := acctest.Unwrap(output); err == nil || !strings.Contains(said, "is in use") || !strings.Contains(said, `"by-hand"`) {
		t.Errorf("want a destroy error that names the clone using the seed, got %v:\n%s", err, output)
	}
	acctest.Must(t, target.Hand.Destroy(ctx, target.UnmanagedVMID(1)))
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	wantSeeds(t, target, "seeds", anySeed)

	// The seed and the drives that use it are removed in one apply. Terraform destroys the seed
	// first, so it is ejected from the drives.
	apply(config(seedUser, drive))
	acctest.Must(t, workspace.Write(target.Provider()+
		vmBlock("a", target, "acc-cdrom-a", "")+vmBlock("b", target, "acc-cdrom-b", `power = "stopped"`)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	wantSeeds(t, target, "seeds", anySeed)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

// TestAccVM_seedLeastPrivilege checks that the two documented roles are sufficient.
func TestAccVM_seedLeastPrivilege(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target, pool := acctest.New(t).WithBootstrapToken(t, nil)
	workspace := target.Workspace(t)
	lines := []string{fmt.Sprintf("pool = %q", pool), `storage = "shared-nfs"`}
	applyVMLines(t, target, workspace, "acc-seed-least", append(lines, seedLine("seeds", seedUser, seedAddress))...)
	applyVMLines(t, target, workspace, "acc-seed-least", append(lines, seedLine("seeds", "#!/bin/sh\n", seedAddress))...)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	wantSeeds(t, target, "seeds", anySeed)
}

// TestAccVM_seedSecret checks that write-only attributes stay out of state and plan.
func TestAccVM_seedSecret(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	const secret = "hunter2-in-a-vm"
	line := func(version int) string {
		return strings.ReplaceAll(fmt.Sprintf(`seed = {
			storage              = "seeds"
			user_data_wo         = "#cloud-config\npassword: %[1]s\n"
			user_data_wo_version = VERSION
			vendor_data_wo         = "#cloud-config\nvendor: %[1]s\n"
			vendor_data_wo_version = VERSION
			meta_data_wo         = "instance-id: %[1]s\n"
			meta_data_wo_version = VERSION
			network_config_wo         = { version = 2, wifis = { wl0 = { access-points = { home = { password = "%[1]s" } } } } }
			network_config_wo_version = VERSION
		}`, secret), "VERSION", fmt.Sprint(version))
	}
	first := applyVMLines(t, target, workspace, "acc-seed-secret", line(1), `power = "stopped"`)
	second := applyVMLines(t, target, workspace, "acc-seed-secret", line(2), `power = "stopped"`)
	if seedValue(first, "volume_id") != seedValue(second, "volume_id") {
		t.Error("the same user data produced a different image")
	}
	_, plan, err := workspace.Plan(context.Background())
	acctest.Must(t, err)
	state, err := os.ReadFile(filepath.Join(workspace.Dir(), "terraform.tfstate"))
	acctest.Must(t, err)
	if strings.Contains(plan, secret) || strings.Contains(string(state), secret) {
		t.Error("a secret is in the plan or the state")
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

// TestAccVM_seedFaults injects faults into the upload.
func TestAccVM_seedFaults(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const upload = "/nodes/[^/]+/storage/[^/]+/upload"
	for name, drop := range map[string]pvelab.Drop{"before": pvelab.DropBefore, "after": pvelab.DropAfter} {
		t.Run("connection dropped "+name+" the upload", func(t *testing.T) {
			t.Parallel()
			target := acctest.New(t)
			workspace := target.Workspace(t)
			target.Proxy.Inject(proxy.Fault{Method: http.MethodPost, Path: upload, Drop: drop})
			applyVMLines(t, target, workspace, "acc-seed-fault", seedLine("seeds", seedUser), `power = "stopped"`)
			acctest.MustRun(t, workspace, "destroy", "-auto-approve")
			wantSeeds(t, target, "seeds", anySeed)
		})
	}
	t.Run("upload task fails in create and update", func(t *testing.T) {
		t.Parallel()
		target := acctest.OnlyLab(t, "a task has to fail")
		workspace := target.Workspace(t)
		fail := func() {
			labtest.InjectTask(t, target.Lab, pvelab.TaskFault{Type: "imgcopy", Exit: "import failed: out of luck"})
		}
		lines := []string{seedLine("seeds", seedUser), `power = "stopped"`}
		acctest.Must(t, workspace.Write(target.Provider()+vmBlock("test", target, "acc-seed-fault", strings.Join(lines, "\n"))))
		fail()
		if output, err := workspace.Apply(context.Background()); err == nil || !strings.Contains(acctest.Unwrap(output), "out of luck") {
			t.Errorf("want the apply to fail with the task's error, got %v:\n%s", err, output)
		}
		vm := applyVMLines(t, target, workspace, "acc-seed-fault", lines...)
		other := []string{seedLine("seeds", "#!/bin/sh\n"), `power = "stopped"`}
		acctest.Must(t, workspace.Write(target.Provider()+vmBlock("test", target, "acc-seed-fault", strings.Join(other, "\n"))))
		fail()
		if output, err := workspace.Apply(context.Background()); err == nil {
			t.Errorf("the update succeeded, want an error:\n%s", output)
		}
		wantDrive(t, target, vm, seedValue(vm, "slot"), seedValue(vm, "volume_id"))
		vm = applyVMLines(t, target, workspace, "acc-seed-fault", other...)
		wantSeeds(t, target, "seeds", anySeed, seedValue(vm, "volume_id"))
		acctest.MustRun(t, workspace, "destroy", "-auto-approve")
		wantSeeds(t, target, "seeds", anySeed)
	})
}
