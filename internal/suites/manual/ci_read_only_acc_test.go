package manual_test

import (
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/pvelab"
)

// pullRequest updates, replaces, creates and destroys resources of several kinds, beside [ciGuests].
const pullRequest = `
variable "merged" { default = false }

resource "proxmox_vm" "seeded" {
  name     = "seeded"
  template = var.merged ? 9001 : 9000
  replace  = "auto"
  power    = "stopped"
  seed     = { storage = "seeds", user_data = "#cloud-config\n" }
}
resource "proxmox_firewall" "web" {
  scope = { vm = proxmox_vm.web["a"].vmid }
  rules = [{ direction = "in", action = "ACCEPT", macro = var.merged ? "HTTPS" : "HTTP" }]
}
resource "proxmox_pool" "team" {
  name = var.merged ? "new" : "old"
}
resource "proxmox_backup_job" "nightly" {
  id       = "nightly"
  schedule = var.merged ? "03:00" : "02:00"
  storage  = "local"
  guests   = [proxmox_container.cache.vmid]
}
`

func TestAccPullRequestIsPlannedWithAReadOnlyToken(t *testing.T) {
	t.Parallel()
	needJQ(t)
	version := labtest.Version()
	target := acctest.OnlyLab(t, "the commands run on a simulated node", pvelab.Options{Version: version})
	workspace := applied(t, target, ciGuests+pullRequest)
	change := []string{"-var=merged=true", "-var=mib=2048", `-var=keys=["a","c"]`}
	summary := regexp.MustCompile(`(?m)^  # \S+ (will|must) be .*$`)
	want := summary.FindAllString(acctest.MustRun(t, workspace, append([]string{"plan"}, change...)...), -1)

	reader := tokenReader{target: target, node: nodeOf(t, target.Lab, version)}
	secret := regexp.MustCompile(`"value":"(.*?)"`).FindStringSubmatch(reader.onNode(t, blockWith(t, ciGuide, "sh", "pveum user add")))
	if secret == nil {
		t.Fatal("the commands show no secret")
	}
	withoutToken := regexp.MustCompile(`token_(id|secret) += .*`).ReplaceAllString(target.Provider(), "")
	acctest.Must(t, workspace.Write(withoutToken+ciGuests+pullRequest))
	workspace.Setenv("PROXMOX_TOKEN_SECRET", secret[1])
	for _, export := range regexp.MustCompile(`export (\w+)='?([^'\s]+)`).FindAllStringSubmatch(blockWith(t, ciGuide, "sh", "PROXMOX_IGNORE_CHECKS"), -1) {
		workspace.Setenv(export[1], export[2])
	}
	acctest.EmptyPlan(t, workspace)

	got := summary.FindAllString(acctest.MustRun(t, workspace, append([]string{"plan", "-lock=false"}, change...)...), -1)
	if len(want) != 7 || strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("the read-only token plans %q, and the other one %q", got, want)
	}
	runScript(t, workspace, checkPlanScript, nil, change...).want(t, 2, `NOT ALLOWED: downtime: proxmox_vm.web["a"]`, "NOT ALLOWED: data loss: proxmox_vm.seeded")

	if output, err := workspace.Apply(t.Context(), change...); err == nil {
		t.Errorf("the read-only token can apply:\n%s", output)
	}
	acctest.Must(t, workspace.Write(target.Provider()+ciGuests+pullRequest))
	acctest.EmptyPlan(t, workspace)
}
