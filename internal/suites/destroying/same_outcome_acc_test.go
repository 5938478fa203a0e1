package destroying

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
)

// A new release replaces one VM, gives two others and a token new keys, and renames a pool. Of those two, only the one
// with a namesake and a dependent is guarded.
const releaseHCL = `
resource "proxmox_vm" "replaced" {
  name     = "acc-replaced"
  COMMON
  lifecycle {
    create_before_destroy = true
    replace_triggered_by  = [proxmox_pool.renamed]
  }
}
resource "proxmox_vm" "guarded" {
  for_each = toset([var.release])
  name     = "acc-guarded"
  COMMON
  lifecycle { create_before_destroy = true }
}
resource "proxmox_vm" "unguarded" {
  for_each = toset([var.release])
  name     = "acc-unguarded-${each.key}"
  COMMON
  lifecycle { create_before_destroy = true }
}
resource "proxmox_pool" "renamed" { name = "acc-pool-${var.pool}" }
resource "proxmox_user_token" "rotated" {
  for_each = toset([var.release])
  user_id  = "USER"
  name     = "deploy"
  comment  = "token-${each.key}"
  lifecycle { create_before_destroy = true }
}
resource "terraform_data" "record" { input = [proxmox_vm.guarded[var.release].vmid, proxmox_user_token.rotated[var.release].secret] }
`

const commonHCL = `template = var.release == "broken" ? BROKEN : WORKING
  replace  = "auto"
  tags     = [var.release]
  agent    = { enabled = true }
  wait_for = "agent"
  timeouts = { create = var.release == "broken" ? "TIMEOUT" : "5m" }`

const releaseJSON = `{"resource": {
  "proxmox_vm": {
    "replaced": {"name": "acc-replaced", COMMON, "lifecycle": {"create_before_destroy": true, "replace_triggered_by": ["proxmox_pool.renamed"]}},
    "guarded": {"for_each": "${toset([var.release])}", "name": "acc-guarded", COMMON, "lifecycle": {"create_before_destroy": true}},
    "unguarded": {"for_each": "${toset([var.release])}", "name": "acc-unguarded-${each.key}", COMMON, "lifecycle": {"create_before_destroy": true}}
  },
  "proxmox_pool": {"renamed": {"name": "acc-pool-${var.pool}"}},
  "proxmox_user_token": {"rotated": {
    "for_each": "${toset([var.release])}", "user_id": "USER", "name": "deploy", "comment": "token-${each.key}", "lifecycle": {"create_before_destroy": true}
  }},
  "terraform_data": {"record": {"input": ["${proxmox_vm.guarded[var.release].vmid}", "${proxmox_user_token.rotated[var.release].secret}"]}}
}}`

const commonJSON = `"template": "${var.release == \"broken\" ? BROKEN : WORKING}", "tags": ["${var.release}"], "agent": {"enabled": true}, "wait_for": "agent",
  "replace": "auto", "timeouts": {"create": "${var.release == \"broken\" ? \"TIMEOUT\" : \"5m\"}"}`

// circumstances are what must not change the outcome of an apply.
type circumstances struct {
	inModule, asJSON, withoutKeys, besideWorkspace bool
	parallelism                                    int
}

func TestAccOutcomeIsTheSameInAllCircumstances(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]circumstances{
		"root": {}, "module": {inModule: true}, "json": {asJSON: true}, "serial": {parallelism: 1},
		"without check_keys": {withoutKeys: true}, "second workspace": {besideWorkspace: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target, broken := withBrokenTemplate(t)
			user := target.NewUser(t)
			workspace := c.prepare(t, target, broken, user)
			for _, step := range []struct {
				flags    string
				refusals int
				want     string
			}{
				{"-var=release=a -var=pool=a", 0, "guarded:a replaced:a unguarded-a:a pool-a token-a"},
				{"-var=release=b -var=pool=b", 0, "guarded:b replaced:b unguarded-b:b pool-b token-b"},
				{"-var=release=broken -var=pool=b", 2, "guarded:b guarded:broken replaced:b replaced:broken unguarded-broken:broken pool-b token-broken"},
				{"-var=release=broken -var=pool=b -destroy", 0, ""},
			} {
				output, _ := c.apply(t, workspace, step.flags)
				got := strings.Join(append(guestsOf(t, target), objectsOf(t, target, user)...), " ")
				if got != step.want || strings.Count(output, "Error: ") != step.refusals {
					t.Fatalf("%s: got %q, want %q and %d refusals:\n%s", step.flags, got, step.want, step.refusals, output)
				}
			}
		})
	}
}

func (c circumstances) prepare(t *testing.T, target *acctest.Target, broken int, user string) *cli.Workspace {
	t.Helper()
	const variables = "variable \"release\" {}\nvariable \"pool\" {}\n"
	root, file, text := variables, "release.tf", strings.ReplaceAll(releaseHCL, "COMMON", commonHCL)
	if c.asJSON {
		file, text = "release.tf.json", strings.ReplaceAll(releaseJSON, "COMMON", commonJSON)
	}
	text = strings.NewReplacer(
		"BROKEN", fmt.Sprint(broken), "WORKING", fmt.Sprint(target.Template), "TIMEOUT", brokenTimeout(target, "8s"), "USER", user,
	).Replace(target.Own(text))
	if c.inModule {
		requirements, _, _ := strings.Cut(target.Provider(), `provider "proxmox"`)
		root += "module \"app\" {\n source = \"./app\"\n count = 1\n release = var.release\n pool = var.pool\n}"
		file, text = filepath.Join("app", file), requirements+variables+text
	}
	workspace := asPlugin(t, target, root)
	workspace.StayOnOneMachine()
	workspace.Setenv("PROXMOX_CHECK_KEYS", fmt.Sprint(!c.withoutKeys))
	file = filepath.Join(workspace.Dir(), file)
	acctest.Must(t, os.MkdirAll(filepath.Dir(file), 0o700))
	acctest.Must(t, os.WriteFile(file, []byte(text), 0o600))
	acctest.MustRun(t, workspace, "get")
	return workspace
}

// apply applies a saved plan, after the second workspace has planned the same.
func (c circumstances) apply(t *testing.T, workspace *cli.Workspace, flags string) (string, error) {
	t.Helper()
	parallelism := fmt.Sprint("-parallelism=", cmp.Or(c.parallelism, 10))
	acctest.MustRun(t, workspace, strings.Fields("plan -out=saved "+parallelism+" "+flags)...)
	if c.besideWorkspace {
		acctest.MustRun(t, workspace, "workspace", "select", "-or-create", "second")
		acctest.MustRun(t, workspace, strings.Fields("plan "+flags+" -var=pool=second")...) // An existing pool would fail the plan.
		acctest.MustRun(t, workspace, "workspace", "select", "default")
	}
	return workspace.Run(t.Context(), "apply", parallelism, "saved")
}

// withBrokenTemplate returns a target, and a template in whose clones the guest agent does not start.
func withBrokenTemplate(t *testing.T) (target *acctest.Target, broken int) {
	t.Helper()
	target, broken = acctest.New(t).Narrowed()
	target.BlankTemplate(t, broken)
	if target.Lab != nil { // The lab boots any disk.
		target.Lab.Faults().BreakSystem(target.Lab.Contents(broken)["scsi0"], true)
	}
	return target, broken
}

// brokenTimeout returns a time in which a clone of the broken template is created and started.
func brokenTimeout(target *acctest.Target, onLab string) string {
	if target.Lab == nil {
		return "2m"
	}
	return onLab
}

// guestsOf returns the name, without the test's prefix, and tags of each guest in the VMID range, sorted.
func guestsOf(t *testing.T, target *acctest.Target) (found []string) {
	t.Helper()
	all, err := target.Hand.LiveVMs(t.Context())
	acctest.Must(t, err)
	for _, guest := range all {
		if guest.VMID >= target.First && guest.VMID <= target.Last {
			config, err := target.Hand.Config(t.Context(), guest.VMID)
			acctest.Must(t, err)
			found = append(found, strings.TrimPrefix(config["name"], target.Own("acc-"))+":"+config["tags"])
		}
	}
	slices.Sort(found)
	return found
}

// objectsOf returns the names of a release's pools, and the comments of its tokens.
func objectsOf(t *testing.T, target *acctest.Target, user string) (found []string) {
	t.Helper()
	for _, path := range []string{"/pools", "/access/users/" + user + "/token"} {
		var all []struct{ PoolID, Comment string }
		acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, path, nil, &all))
		for _, each := range all {
			if pool, isOwn := strings.CutPrefix(each.PoolID, target.Own("acc-")); isOwn || each.PoolID == "" {
				found = append(found, cmp.Or(pool, each.Comment))
			}
		}
	}
	return found
}
