package server_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestAdoptedVMGetsASeed covers a VM with Proxmox VE's cloud-init drive, which the seed replaces,
// and one without, whose new drive needs the restart that its configuration allows.
func TestAdoptedVMGetsASeed(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	withSeed := func(userData string) protocol.Step {
		return protocol.Step{Config: object{"name": "web", "reboot": "auto", "seed": object{"storage": "seeds", "user_data": "#cloud-config\n" + userData}}}
	}
	ids := map[any]bool{}
	for vmid, drive := range map[int]string{100: "local-lvm:cloudinit", 101: ""} {
		params := byhand.Params{"name": "web", "scsi0": "local-lvm:1", "net0": "virtio=" + macOf(vmid) + ",bridge=vmbr0", "boot": "order=scsi0"}
		if drive != "" {
			params["ide2"], params["ipconfig0"], params["cicustom"] = drive, "ip=dhcp", "user=local:snippets/user.yaml"
		}
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", vmid, params))
		protocol.Must(t, lab.Hand.Power(t.Context(), vmid, "start"))
		lab.Restart(t)
		r, _ := lab.Move(t, bpg+"vm", "proxmox_vm", bpgVM)
		if vmid == 101 {
			r, _ = lab.Import(t, "proxmox_vm", "adopt:101", nil)
		}
		before := lab.Counters().Snapshot()
		for i, step := range []protocol.Step{withSeed("runcmd: [a]\n"), withSeed("runcmd: [b]\n"), {Config: object{"name": "web", "reboot": "auto"}}} {
			saved := r.Run(t, step)
			wantNoErrors(t, saved.Diagnostics())
			if saved.Planning.Contains("seed.instance_id to the current one") != (i == 0 || i == 1 && drive != "") || saved.Planning.Contains("is restarted by this apply") != (i == 0 && drive == "") {
				t.Errorf("VM %d, step %d: %s", vmid, i, saved.Planning)
			}
			r.WantSettled(t, step)
			if config, _ := settingsOf(t, lab.Hand, vmid); config["boot"] != `"order=scsi0"` {
				t.Errorf("VM %d, step %d: the boot order is %s", vmid, i, config["boot"])
			}
			if i == 0 {
				ids[saved.After.At(t, "seed")["instance_id"]] = true
			}
		}
		restarted := false
		for request, count := range lab.Counters().Snapshot().Sub(before).Requests {
			restarted = restarted || count > 0 && strings.HasPrefix(request, "POST") && strings.Contains(request, "/status/")
		}
		if restarted != (drive == "") {
			t.Errorf("VM %d: restarted is %t", vmid, restarted)
		}
	}
	if len(ids) != 2 {
		t.Errorf("two VMs were planned with the instance ids %v", ids)
	}
}
