package vm_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccVM_planAndStateStaySmall checks that plan and state contain only the configured values and those that only
// Proxmox VE knows. It uses the README's first VM.
func TestAccVM_planAndStateStaySmall(t *testing.T) {
	t.Parallel()
	const mostLines = 29
	target, mostBytes := acctest.New(t), 2850
	if target.Lab == nil {
		mostBytes = 3000 // Real names are longer: with those of one node, the state has 2,861 bytes.
	}
	facts, workspace := target.Facts(t), target.Workspace(t)
	config := func(name string, memory int) string {
		return target.Provider() + vmBlock("test", target, name, fmt.Sprintf("memory = { mib = %d }\n disks = { %s = { size_gib = %d } }\n", memory, facts.BootDisk, facts.SizeGiB+1)) +
			// Write-only attributes do not make an output sensitive.
			"output \"all\" { value = proxmox_vm.test }\n"
	}
	shown := func(config string) []string {
		acctest.Must(t, workspace.Write(config))
		plan := acctest.MustRun(t, workspace, "plan", "-no-color")
		_, block, _ := strings.Cut(plan, "# proxmox_vm.test will be ")
		block, _, found := strings.Cut(block, "\n    }")
		if !found {
			t.Fatalf("no VM is planned: %s", plan)
		}
		return strings.Split(block, "\n")[2:]
	}
	if lines := shown(config("acc-small", 1024)); len(lines) > mostLines-2 {
		t.Errorf("the plan has %d lines, more than %d:\n%s", len(lines)+2, mostLines, strings.Join(lines, "\n"))
	}
	acctest.MustRun(t, workspace, "apply", "-auto-approve")

	raw, err := os.ReadFile(filepath.Join(workspace.Dir(), "terraform.tfstate"))
	acctest.Must(t, err)
	var state struct {
		Resources []struct {
			Instances []struct {
				Attributes json.RawMessage `json:"attributes"`
			} `json:"instances"`
		} `json:"resources"`
	}
	acctest.Must(t, json.Unmarshal(raw, &state))
	var compact strings.Builder
	acctest.Must(t, json.NewEncoder(&compact).Encode(state.Resources[0].Instances[0].Attributes))
	t.Logf("the state has %d bytes", compact.Len())
	if compact.Len() > mostBytes {
		t.Errorf("the state has %d bytes, more than %d: %s", compact.Len(), mostBytes, compact.String())
	}

	// The plan shows only the change and what it leaves pending.
	for name, change := range map[string]struct {
		config string
		shows  []string
	}{
		"memory": {config("acc-small", 2048), []string{"memory", "mib", "reboot_required"}},
		// Cloud-init sets the host name at the next boot.
		"a name":        {config("acc-other", 1024), []string{"name", "reboot_required"}},
		"a description": {strings.Replace(config("acc-small", 1024), "memory =", "description = \"new\"\n memory =", 1), []string{"description", "applied"}},
	} {
		for _, line := range shown(change.config) {
			text := strings.TrimSpace(line)
			if !strings.HasPrefix(text, "~") && !strings.HasPrefix(text, "+") && !strings.HasPrefix(text, "-") {
				continue
			}
			attribute := strings.Fields(text)[1]
			if !strings.Contains(" "+strings.Join(change.shows, " ")+" ", " "+attribute+" ") {
				t.Errorf("%s: the plan shows an unexpected change: %s", name, text)
			}
		}
	}
}
