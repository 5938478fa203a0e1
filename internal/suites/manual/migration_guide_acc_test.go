package manual_test

import (
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/samples"
)

// TestAccMigrationGuide follows the import in the guide for switching providers. A running VM
// without a marker is adopted unchanged, and then released again.
func TestAccMigrationGuide(t *testing.T) {
	t.Parallel()

	target := acctest.New(t)
	vmid := target.UnmanagedVMID(0)
	acctest.Must(t, target.Hand.CreateVM(t.Context(), target.Node, vmid, byhand.Params{
		"name": "web-1", "description": "made elsewhere", "cores": 2, "memory": 2048, "scsihw": "virtio-scsi-single",
		"scsi0": target.Translate("local-lvm:20"), "net0": "virtio,bridge=vmbr0,tag=20", "boot": "order=scsi0", "tags": "web",
		"ide2": target.Translate("local-lvm:cloudinit"), "ciuser": "ops",
	}))
	acctest.Must(t, target.Hand.Power(t.Context(), vmid, "start"))
	before := target.Proxy.Count()

	shown := samples.ShownIn(t, "templates/guides/switching.md", false)
	_, recipe, found := strings.Cut(shown, "import {")
	if !found {
		t.Fatal("the guide imports nothing")
	}
	recipe = strings.Replace("import {"+recipe, "adopt:104", "adopt:"+strconv.Itoa(vmid), 1)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+recipe))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	unchanged(t, workspace)
	if vm := acctest.Resource(t, workspace, "proxmox_vm.web"); vm.Values["marked"] != true || vm.Values["description"] != "made elsewhere" {
		t.Errorf("the VM is %v, want it marked and its description kept", vm.Values)
	}
	config, err := target.Hand.Config(t.Context(), vmid)
	acctest.Must(t, err)
	if config["ciuser"] != "ops" {
		t.Errorf("the cloud-init user is %q, want ops", config["ciuser"])
	}

	acctest.Must(t, workspace.Write(target.Provider()+"removed {\n  from = proxmox_vm.web\n  lifecycle {\n    destroy = false\n  }\n}\n"))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	status, err := target.Hand.Status(t.Context(), vmid)
	acctest.Must(t, err)
	if status != "running" {
		t.Errorf("the VM is %s, want running", status)
	}
	for call, n := range target.Proxy.Count().Since(before).Requests {
		if !strings.HasPrefix(call, "GET ") && call != "PUT /nodes/{node}/qemu/{vmid}/config" && call != "POST /nodes/{node}/qemu/{vmid}/config" {
			t.Errorf("unexpected request: %d × %s", n, call)
		}
	}
}
