package manual_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/tier"
)

const (
	ciGuide       = "templates/guides/ci.md"
	settingsGuide = "templates/guides/vm-settings.md"
	planFinished  = `{"type":"change_summary"}` + "\n"
)

var (
	checkPlanScript = checkout.Root + "/examples/ci/check-plan.sh"
	driftScript     = checkout.Root + "/examples/ci/drift-report.sh"
)

var finding = regexp.MustCompile(`(?m)^(allowed|NOT ALLOWED): .*`)

// scriptRun is how a script has ended.
type scriptRun struct {
	status int
	output string
}

func (r scriptRun) findings() []string { return finding.FindAllString(r.output, -1) }

func (r scriptRun) want(t *testing.T, status int, words ...string) {
	t.Helper()

	if r.status != status {
		t.Errorf("the script exits with %d, want %d:\n%s", r.status, status, r.output)
	}
	acctest.OutputContains(t, r.output, words...)
}

// needJQ skips a test on a machine without jq. The parts of .ci/full that run these tests require it.
func needJQ(t *testing.T) {
	t.Helper()

	if _, err := exec.LookPath("jq"); err != nil {
		t.Skip("jq is not installed")
	}
}

func runScript(t *testing.T, workspace *cli.Workspace, script string, env []string, args ...string) scriptRun {
	t.Helper()

	write(t, workspace.Dir(), "script.sh", content(t, script))
	output, err := workspace.RunScript(t.Context(), env, "script.sh", args...)
	if exit, ok := errors.AsType[*cli.ExitError](err); ok {
		return scriptRun{exit.Code, output}
	}
	acctest.Must(t, err)
	return scriptRun{0, output}
}

// checkMessages runs check-plan.sh with a stand-in for the CLI, which prints the messages and then runs a command.
func checkMessages(t *testing.T, messages, end string, env ...string) scriptRun {
	t.Helper()

	return checkSavedPlan(t, messages, "{}", end, env...)
}

// checkSavedPlan is [checkMessages] with what the stand-in shows as the saved plan.
func checkSavedPlan(t *testing.T, messages, diff, end string, env ...string) scriptRun {
	t.Helper()
	needJQ(t)

	dir := t.TempDir()
	write(t, dir, "messages", []byte(messages))
	write(t, dir, "plan", []byte("cat messages; "+end))
	write(t, dir, "diff", []byte(diff))
	write(t, dir, "show", []byte("cat diff"))
	write(t, dir, "script.sh", content(t, checkPlanScript))
	command := child.Command(t, "sh", "script.sh", "sh") // The script then runs "sh plan".
	command.Dir, command.Env = dir, append(os.Environ(), env...)
	output, err := command.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); !exited {
		acctest.Must(t, err)
	}
	return scriptRun{command.ProcessState.ExitCode(), string(output)}
}

func plannedChange(address, resourceType, action string) string {
	return fmt.Sprintf(`{"type":"planned_change","change":{"resource":{"addr":%q,"resource_type":%q},"action":%q}}`+"\n", address, resourceType, action)
}

func TestCheckPlanFailsUnlessThePlanIsComplete(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	checkMessages(t, planFinished, "exit 0").want(t, 0, "no downtime")
	checkMessages(t, planFinished, "kill -9 $$").want(t, 1, "The plan has failed")
	checkMessages(t, planFinished+`{"diagnostic":{"summary":"VM`, "exit 0").want(t, 1, "not JSON")
	checkMessages(t, `{"type":"version"}`, "exit 0").want(t, 1, "has not finished")
	checkMessages(t, "", "exit 0").want(t, 1, "has not finished")
}

func TestCheckPlanFindsTheOutagesInTheDiff(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	const running, linkDown = `"status":"running","devices":{"net0":"virtio"}`, `"network":{"net0":{"link_down":true}}`
	for _, test := range []struct{ before, after, want string }{
		{running, `"power":"stopped"`, "power to stopped"},
		{running, `"power":"paused"`, "power to paused"},
		{running, linkDown, "link_down of net0"},
		{running, `"power":"running","network":{"net0":{"link_down":false},"net1":{"link_down":true}}`, ""},
		{running + "," + linkDown, linkDown, ""},
		{running + `,"power":"stopped"`, `"power":"stopped"`, ""},
		{`"status":"stopped"`, `"power":"stopped"`, ""},
	} {
		for _, kind := range []string{"proxmox_vm", "proxmox_container"} {
			diff := fmt.Sprintf(`{"resource_changes":[{"address":"a","type":%q,"change":{"actions":["update"],"before":{%s},"after":{%s}}}]}`, kind, test.before, test.after)
			got := checkSavedPlan(t, plannedChange("a", kind, "update")+planFinished, diff, "exit 0")
			if test.want == "" {
				got.want(t, 0, "no downtime")
			} else {
				got.want(t, 2, "NOT ALLOWED: downtime: a: plan to set "+test.want)
			}
		}
	}
}

func TestCheckPlanAllowsOnlyTheListedAddresses(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	destroy := plannedChange(`module.app["x"].proxmox_vm.web["a"]`, "proxmox_vm", "delete") + planFinished
	for allowed, status := range map[string]int{
		"*": 0, "module.app": 0, `module.app["x"]`: 0, `module.app["x"].proxmox_vm.web`: 0, "other\r\n  " + `module.app["x"].proxmox_vm.web["a"]` + "\r\n": 0,
		"": 2, "\n \n": 2, "module.a": 2, "module.*": 2, `module.app["x"].proxmox_vm.we`: 2, "proxmox_vm.web": 2, `module.app["x"].proxmox_vm.web["b"]`: 2,
	} {
		t.Run(allowed, func(t *testing.T) {
			checkMessages(t, destroy, "exit 0", "ALLOW_DOWNTIME=*", "ALLOW_DATA_LOSS="+allowed).want(t, status)
		})
	}
}

// TestCheckPlanKnowsEachType takes the types from the examples, so it fails if the script misspells one.
func TestCheckPlanKnowsEachType(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	messages, found := planFinished, map[string][]string{}
	for _, kind := range []string{"resources", "actions"} {
		entries, err := os.ReadDir(filepath.Join(checkout.Root, "examples", kind))
		acctest.Must(t, err)
		for _, each := range entries {
			if kind == "actions" {
				messages += fmt.Sprintf(`{"invocation":{"action_addr":{"addr":"action.%s","action_type":%[1]q}}}`+"\n", each.Name())
				continue
			}
			for _, action := range []string{"create", "update", "replace", "delete", "remove", "move", "import"} {
				messages += plannedChange(each.Name(), each.Name(), action)
			}
		}
	}
	for _, line := range checkMessages(t, messages, "exit 0").findings() {
		parts := strings.Split(strings.ReplaceAll(line, "proxmox_", ""), ": ")
		found[parts[1]+", "+parts[3]] = append(found[parts[1]+", "+parts[3]], parts[2])
	}
	withData := strings.Fields("ceph_fs ceph_pool container snapshot storage template vm volume zfs_pool")
	want := map[string][]string{
		"data loss, plan to delete": withData, "data loss, plan to replace": withData, "data loss, plan to invoke": {"action.rollback"},
		"downtime, plan to create": {"fence_action"}, "downtime, plan to update": {"fence_action"}, "downtime, plan to replace": {"fence_action"},
		"downtime, plan to invoke": strings.Fields("action.backup action.container_power action.fence action.migrate action.vm_power"),
	}
	if !maps.EqualFunc(found, want, slices.Equal) {
		t.Errorf("the script lists\n%q\nwant\n%q", found, want)
	}
}
