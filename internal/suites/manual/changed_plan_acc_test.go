package manual_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// The two keys differ in one byte.
const (
	firstKey  = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f first"
	secondKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4g second"
)

// everydayGuests has a running guest of each kind, and a VM with a seed.
const everydayGuests = `
resource "proxmox_vm" "app" {
  name     = "app"
  template = %[1]d
  tags     = ["prod"]
  memory   = { mib = 1024 }
  disks    = { scsi0 = { size_gib = 20 } }
  network  = { net0 = { bridge = "vmbr0" } }
  cloud_init = {
    user       = "ops"
    ssh_keys   = [%[2]q]
    interfaces = { net0 = { ipv4 = { address = "192.0.2.7/24" } } }
  }
  on_ssh_key_removal = "warn"
}
resource "proxmox_vm" "seeded" {
  name     = "seeded"
  template = %[1]d
  seed     = { storage = "local", user = "ops", ssh_keys = [%[2]q] }
}
resource "proxmox_container" "app" {
  hostname    = "ct"
  template    = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"
  tags        = ["prod"]
  memory      = { mib = 1024 }
  root_volume = { storage = "local-lvm", size_gib = 20 }
  network     = { net0 = { bridge = "vmbr0", ipv4 = { address = "192.0.2.8/24" } } }
}
`

// TestAccPlanShowsLittleBesideTheChange checks what the CLI prints for everyday changes.
func TestAccPlanShowsLittleBesideTheChange(t *testing.T) {
	t.Parallel()
	const mostLines, widestApplied = 24, 100 + len("configured settings, encoded; safe to ignore: ")
	target := acctest.New(t)
	acctest.NeedContainerTemplate(t)
	target.NeedSmallSCSIDisk(t)
	target.NeedContent(t, "local", "iso")
	workspace := target.Workspace(t)
	target.DestroyAfterwards(t, workspace)
	config := target.Provider() + fmt.Sprintf(everydayGuests, target.Template, firstKey)
	acctest.Must(t, workspace.Write(config))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")

	resources := regexp.MustCompile(`(?ms)^  ~ resource .*?^    }`)
	for name, change := range map[string]struct{ from, to, removes string }{
		"memory":      {from: "mib = 1024", to: "mib = 2048"},
		"disk size":   {from: "size_gib = 20", to: "size_gib = 30"},
		"tags":        {from: `["prod"]`, to: `["prod", "web"]`},
		"VLAN":        {from: `bridge = "vmbr0"`, to: `bridge = "vmbr0", vlan = 20`},
		"user":        {from: `"ops"`, to: `"admin"`},
		"added key":   {from: firstKey, to: firstKey + `", "` + secondKey},
		"another key": {from: firstKey, to: secondKey, removes: firstKey},
	} {
		acctest.Must(t, workspace.Write(strings.ReplaceAll(config, change.from, change.to)))
		planned := resources.FindAllString(acctest.WithoutWriteOnly(acctest.MustRun(t, workspace, "plan", "-no-color")), -1)
		if len(planned) != 2 {
			t.Errorf("%s: %d guests are updated, want 2", name, len(planned))
		}
		for _, shown := range planned {
			t.Logf("%s:\n%s", name, shown)
			if lines := strings.Count(shown, "\n") + 1; lines > mostLines {
				t.Errorf("%s: a guest takes %d lines, want at most %d", name, lines, mostLines)
			}
			for line := range strings.Lines(shown) {
				words := strings.Fields(line)
				isIntended := change.removes != "" && strings.Contains(line, change.removes)
				switch {
				case len(words) < 2:
				case words[0] == "-" && !isIntended, strings.Contains(line, "-> null"):
					t.Errorf("%s: the plan shows a removal: %s", name, line)
				case words[1] == "applied" && len(line) > widestApplied:
					t.Errorf("%s: the line has more than %d characters: %s", name, widestApplied, line)
				}
			}
		}
	}
}
