package vm_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestReinstallOnAnotherNodeNeedsCloneOnThePool(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "least", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 20099}, "defaults": protocol.Object{"pool": "terraform"},
	})
	send := func(method, path string, params map[string]string) {
		t.Helper()
		_, err := lab.Do(method, path, params)
		protocol.Must(t, err)
	}
	token, _ := lab.Token("least")
	send("POST", "/nodes/pve1/qemu/9000/clone", map[string]string{"newid": "9002", "full": "1"})
	send("POST", "/nodes/pve1/qemu/9002/template", nil)
	send("PUT", "/access/acl", map[string]string{"path": "/vms/9002", "roles": "PVETemplateUser", "users": "terraform@pve", "tokens": token})
	vm, config := lab.Manage(t, "proxmox_vm"), protocol.Object{"name": "elsewhere", "template": 9000, "node": "pve2", "reinstall": protocol.Object{}}
	for _, template := range []int{9000, 9002} {
		if errs := vm.Run(t, protocol.Step{Config: config.With(t, "template", template)}).Diagnostics().Errors(); len(errs) != 0 {
			t.Fatalf("with the bootstrap script's token and template %d: %s", template, errs)
		}
	}

	send("PUT", "/access/roles/TerraformGuests", map[string]string{"privs": "Pool.Allocate,Pool.Audit,VM.Allocate,VM.Audit,VM.Config.CDROM,VM.Config.CPU," +
		"VM.Config.Cloudinit,VM.Config.Disk,VM.Config.HWType,VM.Config.Memory,VM.Config.Network,VM.Config.Options,VM.PowerMgmt"})
	vm.Run(t, protocol.Step{Config: config}).Planning.Errors().Single(t, "VM.Clone on /pool/terraform", "temporary clone")
}
