package server_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/pvelab"
)

// firewallBlocks is the cluster's firewall, and a dependent resource whose creation runs a command.
func firewallBlocks(name, command string) string {
	return fmt.Sprintf(`
resource "proxmox_firewall" %[1]q {
  scope   = { cluster = true }
  foreign = true
  options = { enabled = true }
  rules   = [{ direction = "in", action = "ACCEPT", protocol = "tcp", destination_port = "8006,22" }]
  lifecycle { create_before_destroy = true }
}
resource "terraform_data" %[1]q {
  depends_on       = [proxmox_firewall.%[1]s]
  triggers_replace = %[2]q
  provisioner "local-exec" { command = %[2]q }
  lifecycle { create_before_destroy = true }
}
`, name, command)
}

func wantFailure(t *testing.T, workspace *cli.Workspace, words string, args ...string) {
	t.Helper()
	output, err := workspace.Run(t.Context(), args...)
	if err == nil {
		t.Fatalf("%v succeeds:\n%s", args, output)
	}
	acctest.OutputContains(t, output, words)
}

func TestAccRenamedFirewall(t *testing.T) {
	target := acctest.WithFirewall(t)
	workspace := target.Workspace(t)
	write := func(blocks string) { acctest.Must(t, workspace.Write(target.Provider()+blocks)) }
	settle := func(flags ...string) {
		t.Helper()
		acctest.MustRun(t, workspace, append([]string{"plan", "-out=saved"}, flags...)...)
		acctest.MustRun(t, workspace, "apply", "saved")
		acctest.EmptyPlan(t, workspace)
		var options struct{ Enable json.Number }
		acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, "/cluster/firewall/options", nil, &options))
		if options.Enable != "1" {
			t.Errorf("enable of the cluster's firewall is %q, want 1", options.Enable)
		}
	}
	write(firewallBlocks("old", "exit 0"))
	settle()

	write(firewallBlocks("new", "exit 0"))
	wantFailure(t, workspace, "add a moved block", "plan")
	wantFailure(t, workspace, "add a moved block", "plan", "-refresh=false")
	acctest.MustRun(t, workspace, "plan", "-destroy", "-refresh=false")
	write(firewallBlocks("new", "exit 0") + "moved {\n from = proxmox_firewall.old\n to = proxmox_firewall.new\n}")
	settle()
	settle("-replace=proxmox_firewall.new")

	// The dependent resource fails, so the old firewall stays in the state as a deposed object.
	write(firewallBlocks("new", "exit 1"))
	wantFailure(t, workspace, "exit 1", "apply", "-auto-approve", "-replace=proxmox_firewall.new")
	write(firewallBlocks("new", "exit 0"))
	wantFailure(t, workspace, "terraform taint", "plan")
	acctest.MustRun(t, workspace, "taint", "proxmox_firewall.new")
	settle()

	write(firewallBlocks("newer", "exit 0"))
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-target=proxmox_firewall.new")
	settle()
}

func TestAccImportedAndDestroyed(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace, pool := target.Workspace(t), target.Own("acc-web")
	write := func(name, more string) {
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf("resource \"proxmox_pool\" %q { name = %q }\n", name, pool)+more))
	}
	forget := func(name string) string {
		return "removed {\n from = proxmox_pool." + name + "\n lifecycle { destroy = false }\n}\n"
	}
	importing := fmt.Sprintf("import {\n to = proxmox_pool.second\n id = %q\n}\n", pool)
	write("first", "")
	acctest.MustRun(t, workspace, "apply", "-auto-approve")

	write("second", importing)
	wantFailure(t, workspace, "another resource imports it", "plan")
	write("second", importing+forget("first"))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.EmptyPlan(t, workspace)

	write("third", "")
	acctest.MustRun(t, workspace, "import", "proxmox_pool.third", pool)
	wantFailure(t, workspace, "another resource still manages it", "plan")
	write("third", forget("second"))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.EmptyPlan(t, workspace)
}

func TestAccDestroyAfterARename(t *testing.T) {
	target := acctest.WithFirewall(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+firewallBlocks("old", "exit 0")))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.Must(t, workspace.Write(target.Provider()+firewallBlocks("new", "exit 0")))

	workspace.RunAsPlugin()
	wantFailure(t, workspace, "add a moved block", "plan", "-out", "destroy")
	acctest.MustRun(t, workspace, "plan", "--destroy=true")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "destroy", "-auto-approve"), "2 destroyed")
}

// TestAccNamesakesInTwoClusters destroys a pool in one cluster, and creates one of that name in another.
func TestAccNamesakesInTwoClusters(t *testing.T) {
	t.Parallel()
	east, west := acctest.OnlyLab(t, "needs two clusters"), acctest.OnlyLab(t, "needs two clusters", pvelab.Options{Standalone: true})
	_, second, _ := strings.Cut(west.Provider(`alias = "west"`), `provider "proxmox"`)
	workspace, providers := east.Workspace(t), east.Provider(`alias = "east"`)+`provider "proxmox"`+second
	workspace.RunAsPlugin() // The CLI then starts a provider for each alias.
	for _, site := range []string{"east", "west"} {
		acctest.Must(t, workspace.Write(providers+fmt.Sprintf("resource \"proxmox_pool\" %[1]q {\n provider = proxmox.%[1]s\n name = \"web\"\n}", site)))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
	}
	acctest.EmptyPlan(t, workspace)
}

func TestAccElementLeavesAList(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	write := func(repeat, id, more string) {
		acctest.Must(t, workspace.Write(target.Provider()+target.Own(fmt.Sprintf("resource \"proxmox_user\" \"all\" {\n %s\n user_id = %s\n}\n", repeat, id)+more)))
	}
	write("count = 2", `["acc-ann@pve", "acc-bob@pve"][count.index]`, "")
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	write("count = 1", `["acc-bob@pve"][count.index]`, "")
	wantFailure(t, workspace, "use for_each", "plan")
	write(`for_each = toset(["acc-bob@pve"])`, "each.key", "moved {\n from = proxmox_user.all[1]\n to = proxmox_user.all[\"acc-bob@pve\"]\n}")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "0 added, 0 changed, 1 destroyed")
	acctest.EmptyPlan(t, workspace)
}

// rotatedToken creates a user, and configures its token. That has a dependent, for which the CLI holds the old
// token's destroy back until the new one exists.
func rotatedToken(t *testing.T, target *acctest.Target) string {
	t.Helper()
	return fmt.Sprintf(`
variable "year" { default = "2030" }
resource "proxmox_user_token" "ci" {
  for_each = toset([var.year])
  user_id  = %q
  name     = "deploy"
  lifecycle { create_before_destroy = true }
}
resource "terraform_data" "vault" { input = proxmox_user_token.ci[var.year].secret }
`, target.NewUser(t))
}

func TestAccAnotherWorkspacesPlanDeletesNothing(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	workspace.StayOnOneMachine()
	workspace.RunAsPlugin()
	acctest.Must(t, workspace.Write(target.Provider()+rotatedToken(t, target)))
	for _, command := range []string{
		"apply -auto-approve", "workspace new other", "plan -out=other", "workspace select default", "plan -var=year=2031 -out=own", "workspace select other",
	} {
		acctest.MustRun(t, workspace, strings.Fields(command)...)
	}
	wantFailure(t, workspace, "already exists", "apply", "other")
	acctest.MustRun(t, workspace, "workspace", "select", "default")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "own"), "1 added, 1 changed, 1 destroyed")
}

// TestAccRotationsInTwoClusters swaps the state file, so that only the cluster tells the two plans apart.
func TestAccRotationsInTwoClusters(t *testing.T) {
	t.Parallel()
	sites := []*acctest.Target{acctest.OnlyLab(t, "needs two clusters"), acctest.OnlyLab(t, "needs two clusters", pvelab.Options{Standalone: true})}
	tokens := []string{rotatedToken(t, sites[0]), rotatedToken(t, sites[1])}
	workspace := sites[0].Workspace(t)
	workspace.StayOnOneMachine()
	state := filepath.Join(workspace.Dir(), "terraform.tfstate")
	for step, command := range []string{"apply -auto-approve", "plan -var=year=2031 -out=SITE", "apply SITE"} {
		for i, site := range sites {
			if step > 0 {
				acctest.Must(t, os.Rename(fmt.Sprint(state, i), state))
			}
			workspace.Setenv("PROXMOX_ENDPOINT", site.Endpoint)
			acctest.Must(t, workspace.Write(strings.Replace(site.Provider(), "endpoint ", "# endpoint ", 1)+tokens[i]))
			acctest.MustRun(t, workspace, strings.Fields(strings.ReplaceAll(command, "SITE", fmt.Sprint("plan", i)))...)
			acctest.Must(t, os.Rename(state, fmt.Sprint(state, i)))
		}
	}
}

func TestAccSavedPlanDeletesOnlyWhatItShowed(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	workspace.StayOnOneMachine()
	workspace.RunAsPlugin()
	acctest.Must(t, workspace.Write(target.Provider()+rotatedToken(t, target)))
	run := func(command string) string { return acctest.MustRun(t, workspace, strings.Fields(command)...) }
	const rotated = "1 added, 1 changed, 1 destroyed"
	run("apply -auto-approve")

	run("plan -var=year=2031 -out=whole")
	acctest.OutputContains(t, run(`plan -var=year=2031 -target=proxmox_user_token.ci["2031"] -out=part`), "0 to destroy")
	acctest.OutputContains(t, run("apply whole"), rotated)

	run(`plan -var=year=2032 -target=proxmox_user_token.ci["2032"] -out=part`)
	run("plan -var=year=2032 -out=whole")
	wantFailure(t, workspace, "already exists", "apply", "./part")

	run(`plan -var=year=2032 -target=proxmox_user_token.ci["2032"] -out=part`)
	run("plan -var=year=2032 -out=whole")
	rename := func(from, to string) {
		acctest.Must(t, os.Rename(filepath.Join(workspace.Dir(), from), filepath.Join(workspace.Dir(), to)))
	}
	rename("part", "moved")
	wantFailure(t, workspace, "already exists", "apply", "moved")

	run(`plan -var=year=2032 -target=proxmox_user_token.ci["2032"] -out=part`)
	run("plan -var=year=2032 -out=whole")
	rename("part", "whole") // It has the path of a later plan.
	wantFailure(t, workspace, "already exists", "apply", "whole")

	run("plan -var=year=2032 -out whole")
	run(`plan -var=year=2032 -target=proxmox_user_token.ci["2032"] -out=part`)
	rename("whole", "moved")
	acctest.OutputContains(t, run("apply moved"), rotated)
	acctest.OutputContains(t, run("apply -auto-approve -var year=2033"), rotated)
}

func TestAccSavedRotationNeedsNoLocalFiles(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	workspace.RunAsPlugin()
	acctest.Must(t, workspace.Write(target.Provider()+rotatedToken(t, target)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.MustRun(t, workspace, "plan", "-var=year=2031", "-out=tfplan")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "tfplan"), "1 added, 1 changed, 1 destroyed")
}

func TestAccEncryptedRotationNamesTheWayOut(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	if !acctest.IsOpenTofu(t, workspace) {
		t.Skip("only OpenTofu encrypts plans")
	}
	workspace.Setenv("TF_ENCRYPTION", `
key_provider "pbkdf2" "test" {
  passphrase = "sixteen characters or more"
  iterations = 200000
}
method "aes_gcm" "test" { keys = key_provider.pbkdf2.test }
plan { method = method.aes_gcm.test }
`)
	acctest.Must(t, workspace.Write(target.Provider()+rotatedToken(t, target)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-var=year=2029")
	acctest.MustRun(t, workspace, "plan", "-out=tfplan")
	wantFailure(t, workspace, "first plan and apply with `-target=<old address>`", "apply", "tfplan")
	for _, command := range []string{`plan -target=proxmox_user_token.ci["2029"] -out=tfplan`, "apply tfplan", "plan -out=tfplan", "apply tfplan"} {
		acctest.MustRun(t, workspace, strings.Fields(command)...)
	}
	acctest.EmptyPlan(t, workspace)
}
