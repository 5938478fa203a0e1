package vm_test

import (
	"maps"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestInterruptedBuildCanBeCorrected changes the user data of a tainted build with create_before_destroy.
func TestInterruptedBuildCanBeCorrected(t *testing.T) {
	t.Parallel()
	d, corrected := newTemplate(t, "9.2"), customized(installAgent)
	d.cutOffWhileRunning(t, customized(failingData))
	d.run(t, protocol.Step{Config: corrected, CreateFirst: true})
	d.wantOnlyTemplate(t, corrected)
}

// TestTakenOverBuildIsInNoState checks that a build is still found if the run that took it over is killed.
func TestTakenOverBuildIsInNoState(t *testing.T) {
	t.Parallel()
	d, config := newTemplate(t, "9.2"), customized(installAgent)
	d.cutOffWhileRunning(t, config)
	d.Resource = d.lab.Manage(t, "proxmox_template")
	stops := d.lab.InjectFault(t, pvelab.Fault{Path: ".*/9100/status/current", Times: -1, Status: http.StatusBadRequest, Text: "cut off"})
	writes := d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: ".*/9100/config", Skip: 1, Times: -1, Status: http.StatusBadRequest, Text: "cut off"})
	d.Run(t, protocol.Step{Config: config}).Applying.WantContains(t, "cut off")
	stops()
	writes()
	d.Resource = d.lab.Manage(t, "proxmox_template")
	d.Run(t, protocol.Step{Config: customized(failingData)}).Applying.Single(t, "did not finish", "import", "untaint")
}

func TestTimeOutNamesWhatMayKeepAnImageFromBooting(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		for model, advice := range map[string]string{"kvm64": "CPU type kvm64", "": "set cpu.type to x86-64-v3 for them", "host": ""} {
			d, config := newTemplate(t, "9.2"), customized(installAgent).With(t, "customize.timeout", "100ms")
			if model != "" {
				config["cpu"] = block{"type": model}
			}
			d.lab.Faults().SkipCloudInit(9100, true)
			failed := d.Run(t, protocol.Step{Config: config}).Applying
			failed.Single(t, "never read the seed", "bios", "drive_slot", advice)
			if failed.Contains("Press Enter") || failed.Contains("cpu.type") != (advice != "") {
				t.Errorf("%s: got %s, want advice only where it applies", model, failed)
			}
		}
	})
}

// TestSeedIsOnABusThatCloudKernelsSee checks the drive of the build, which the clones' cloud-init drive follows.
func TestSeedIsOnABusThatCloudKernelsSee(t *testing.T) {
	t.Parallel()
	q35 := block{"type": "q35"}
	for _, c := range []struct {
		more block
		slot string
	}{
		{block{}, "ide2"},
		{block{"machine": q35}, "scsi30"},
		{block{"bios": "ovmf", "efi_disk": block{}, "cdrom": block{"scsi30": block{"volume_id": "none"}}}, "scsi29"},
		{block{"machine": q35, "scsi_controller": "lsi"}, "ide2"},
		{block{"machine": q35, "cloud_init": block{"drive_slot": "sata1"}}, "sata1"},
	} {
		d, config := newTemplate(t, "9.2"), customized(installAgent)
		maps.Copy(config, c.more)
		d.cutOffWhileRunning(t, config)
		if drive := d.configOf(t)[c.slot]; !strings.HasPrefix(drive, "seeds:iso/") {
			t.Errorf("%v: %s has %q, want the seed", c.more, c.slot, drive)
		}
		d.Tainted = false
		d.run(t, protocol.Step{Config: config})
		if drive := d.configOf(t)[c.slot]; !strings.Contains(drive, "cloudinit") {
			t.Errorf("%v: %s has %q, want the cloud-init drive", c.more, c.slot, drive)
		}
	}
}
