package manual_test

import (
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
)

// TestAccReadmePlanIsShort limits the number of plan lines for the README's first VM.
func TestAccReadmePlanIsShort(t *testing.T) {
	t.Parallel()
	const most = 30

	target := acctest.New(t)
	target.NeedSmallSCSIDisk(t)
	workspace := target.Workspace(t)
	vm := regexp.MustCompile(`(?ms)^resource "proxmox_vm" "first" .*?^}`).FindString(string(checkout.Read(t, "README.md")))
	acctest.Must(t, workspace.Write(target.Provider()+vm))
	output := acctest.MustRun(t, workspace, "plan")

	planned := regexp.MustCompile(`(?ms)^  \+ resource "proxmox_vm" "first" .*?^    }`).FindString(output)
	if lines := strings.Count(planned, "\n") + 1; planned == "" || lines > most {
		t.Errorf("the VM takes %d lines of the plan, want at most %d:\n%s", lines, most, output)
	}
}

// TestAccReadmeShowsARealPlan makes the three edits that the README describes.
func TestAccReadmeShowsARealPlan(t *testing.T) {
	t.Parallel()

	target := acctest.OnlyLab(t, "the README shows the lab's names")
	workspace := target.Workspace(t)
	configure := func(settings string) {
		acctest.Must(t, workspace.Write(target.Provider()+`resource "proxmox_vm" "database" {`+"\nname = \"database\"\n"+settings+"\n}\n"))
	}
	configure("template = 9000\nstorage = \"local-lvm\"\ncpu = { cores = 2 }\ndisks = { scsi1 = { size_gib = 100 } }")
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	configure("template = 9001\nstorage = \"local-lvm\"\ncpu = { cores = 4 }")
	showsOutput(t, string(checkout.Read(t, "README.md")), acctest.MustRun(t, workspace, "plan"))
}
