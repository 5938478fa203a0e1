package vm_test

import (
	"maps"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestWaitForCloudInit checks that a request is retried if the agent restarts during it. If the
// agent rejects the request, the wait ends, and the guest is kept and not replaced.
func TestWaitForCloudInit(t *testing.T) {
	t.Parallel()
	waiting := config(block{
		"power": nil, "agent": block{"enabled": true}, "cloud_init": block{}, "wait_for": "cloud-init",
		"timeouts": block{"create": "1m"},
	})
	for name, test := range map[string]struct {
		text  string
		times int
		warns string
	}{
		"no result file yet":      {text: "Agent error: failed to open file '/run/cloud-init/result.json' (mode: 'r'): No such file or directory", times: 3},
		"an agent restart, PVE 9": {text: "VM 20000 qga command 'guest-file-open' failed - got timeout", times: 2},
		"an agent restart, PVE 8": {text: "VM 20000 qmp command 'guest-file-read' failed - client closed connection", times: 2},
		"a disabled command":      {text: "Agent error: Command guest-file-open has been disabled", times: -1, warns: "has been disabled"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			fault, err := d.lab.Faults().Add(pvelab.Fault{Path: ".*/agent/file-read", Status: http.StatusInternalServerError, Text: test.text, Times: test.times})
			protocol.Must(t, err)
			diagnostics := d.try(t, waiting)
			if len(diagnostics.Errors()) != 0 || len(diagnostics) != 0 != (test.warns != "") || !strings.Contains(diagnostics.String(), test.warns) {
				t.Errorf("got %s, want no errors and the warning %q", diagnostics, test.warns)
			}
			if d.lab.Faults().Hits(fault) == 0 {
				t.Error("the agent was never queried")
			}
			if provisioned := d.State["provisioned"]; provisioned != (test.warns == "") || d.State["vmid"] != 20000.0 {
				t.Errorf("got vmid %v and provisioned %v, want 20000 and %t", d.State["vmid"], provisioned, test.warns == "")
			}
		})
	}
}

// TestNoAddressToWaitFor checks that the plan warns if wait_for waits for an address that is not
// configured.
func TestNoAddressToWaitFor(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.template(t, 9500, byhand.Params{"scsi0": "shared-nfs:1"})
	d.template(t, 9501, byhand.Params{"scsi0": "shared-nfs:1", "ide2": "shared-nfs:cloudinit", "ipconfig0": "ip=dhcp"})
	d.template(t, 9502, byhand.Params{"scsi0": "shared-nfs:1", "ide2": "shared-nfs:cloudinit", "ostype": "win11"})
	for name, test := range map[string]struct {
		given block
		warns bool
	}{
		"no address":                 {block{}, true},
		"only a user":                {block{"cloud_init": block{"user": "ops"}}, true},
		"no template":                {block{"template": nil, "node": "pve1", "disks": block{"scsi0": block{"import_from": image, "storage": "shared-nfs"}}, "cloud_init": block{}}, true},
		"a configured address":       {block{"cloud_init": block{"interfaces": block{"net0": block{"ipv4": block{"method": "dhcp"}}}}}, false},
		"an unknown address":         {block{"cloud_init": block{"interfaces": protocol.Unknown}}, false},
		"the template's address":     {block{"template": 9501}, false},
		"no cloud-init drive":        {block{"template": 9500}, false},
		"a Windows template":         {block{"template": 9502}, false},
		"not started":                {block{"power": "stopped"}, false},
		"waiting only for the agent": {block{"wait_for": "agent"}, false},
	} {
		given := config(block{"power": nil, "agent": block{"enabled": true}, "wait_for": "addresses"})
		maps.Copy(given, test.given)
		plan, diagnostics := d.Plan(t, given)
		if plan == nil || strings.Contains(diagnostics.String(), "wait_for waits for an address, but none is configured") != test.warns {
			t.Errorf("%s: got %s, want a warning: %t", name, diagnostics, test.warns)
		}
	}
}
