package resources_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

func TestMissingProgramIsNotStarted(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		f := newFixture(t, version)
		f.Faults().RemovePrograms(20000, "nosuch")
		for program, cause := range map[string]string{"nosuch": "No such file", "mysql -phunter2": "No such file", "/etc/os-release": "Permission denied"} {
			said := f.command.Run(t, step{Config: object{"vmid": 20000, "command": []any{program}}}).Applying
			said.Single(t, cause, "was not started", "must be a program")
			if said.Contains("unknown") || said.Contains(program) || f.command.State != nil {
				t.Fatalf("%s: want no state, no doubt and no command line, got %v and %s", program, f.command.State, said)
			}
		}
		succeeds(t, f.command.Run(t, step{Config: counted}), protocol.Create)
		f.wantRuns(t, 1)
	})
}

// TestBinaryFileOfAGuest reads zeros, each of which takes six bytes in PVE's response.
func TestBinaryFileOfAGuest(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	f := newFixture(t, "8.4") // It cannot send a file in base64 or in parts.
	f.InvokeAction(t, commandKind, object{"vmid": 20000, "command": []any{"sh", "-c", "head -c 6000000 /dev/zero >/tmp/data"}})
	file, said := f.ReadDataSource(t, "proxmox_guest_file", object{"vmid": 20000, "path": "/tmp/data"})
	if encoded, _ := file["content_base64"].(string); encoded != strings.Repeat("A", 6000000/3*4) {
		t.Errorf("the file has %d characters in base64: %s", len(encoded), said)
	}
}
