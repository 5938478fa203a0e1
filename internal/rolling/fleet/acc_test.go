package fleet_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// rollout is one version of a group's configuration.
type rollout struct {
	group              string
	first, size, most  int
	memory, generation int
	isHighlyAvailable  bool
}

func (r rollout) block(template int) string {
	ha := "null"
	if r.isHighlyAvailable {
		ha = "{}"
	}
	return fmt.Sprintf(`
resource "proxmox_vm" %[1]q {
  count     = %[3]d
  name      = "acc-%[1]s-${count.index}"
  vmid      = %[2]d + count.index
  template  = %[8]d
  storage   = "shared-nfs"
  memory    = { mib = %[5]d }
  agent     = { enabled = true }
  wait_for  = "agent"
  reboot    = "auto"
  reinstall = { trigger = "%[6]d" }
  ha        = %[7]s

  rolling_update = { group = %[1]q, max_unavailable = %[4]d }
}
`, r.group, r.first, r.size, r.most, 256+16*r.memory, r.generation, ha, template)
}

func write(t *testing.T, target *acctest.Target, workspace *cli.Workspace, groups ...rollout) {
	t.Helper()
	text := target.Provider()
	for _, group := range groups {
		text += group.block(target.Template)
	}
	acctest.Must(t, workspace.Write(text))
}

// TestAccRolling reboots a group and then reinstalls it, each from a saved plan.
func TestAccRolling(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: speed})
	workspace, group := target.Workspace(t), rollout{group: "web", first: target.First, size: 3, most: 1}
	write(t, target, workspace, group)
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	for _, next := range []func(){func() { group.memory++ }, func() { group.generation++ }} {
		next()
		write(t, target, workspace, group)
		output := acctest.MustRun(t, workspace, "plan", "-out", "rollout.plan")
		if strings.Count(output, `Members of the group "web" go down 1 at a time`) != group.size {
			t.Errorf("want the warning of each member to mention the group:\n%s", output)
		}
		since := watchTarget(t, target)
		acctest.MustRun(t, workspace, "apply", "rollout.plan")
		since(target.First, target.Last).want(t, group.size, 1)
		acctest.EmptyPlan(t, workspace)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

// TestAccFleet rolls 25 members out, or ten on a real node, beside a second group under HA.
func TestAccFleet(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, parallelism := range []int{1, 10} {
		t.Run(fmt.Sprint("parallelism=", parallelism), func(t *testing.T) {
			t.Parallel()
			target := acctest.New(t, pvelab.Options{Speed: speed})
			workspace := target.Workspace(t)
			many, ha := rollout{group: "many", first: target.First, size: target.UpTo(25), most: 1}, rollout{group: "ha", first: target.First + 25, size: 4, most: 1, isHighlyAvailable: true}
			if !target.AllowsHA() {
				t.Log("the second group is not under HA: allow that with PROXMOX_TEST_HA=1")
				ha.isHighlyAvailable = false
			}
			write(t, target, workspace, many, ha)
			acctest.MustRun(t, workspace, "apply", "-auto-approve")
			for _, round := range []struct{ most, reboots, reinstalls int }{{1, 1, 0}, {3, 1, 0}, {1, 0, 1}, {3, 0, 1}} {
				for _, group := range []*rollout{&many, &ha} {
					group.most, group.memory, group.generation = round.most, group.memory+round.reboots, group.generation+round.reinstalls
				}
				write(t, target, workspace, many, ha)
				since := watchTarget(t, target)
				acctest.MustRun(t, workspace, "apply", "-auto-approve", fmt.Sprint("-parallelism=", parallelism))
				for _, group := range []rollout{many, ha} {
					since(group.first, group.first+group.size-1).want(t, group.size, group.most)
				}
			}
			acctest.EmptyPlan(t, workspace)
			acctest.MustRun(t, workspace, "destroy", "-auto-approve")
		})
	}
}

// TestAccFleet_killed kills the provider after each changing call of a rollout. The next apply
// finishes it, and at no time are two members down.
func TestAccFleet_killed(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, next := range map[string]func(*rollout){"reboot": func(r *rollout) { r.memory++ }, "reinstall": func(r *rollout) { r.generation++ }} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := acctest.New(t, pvelab.Options{Speed: speed})
			workspace, group := target.Workspace(t), rollout{group: "web", first: target.First, size: 2, most: 1}
			write(t, target, workspace, group)
			acctest.MustRun(t, workspace, "apply", "-auto-approve")
			kills := 0
			for killed := true; killed; kills++ {
				next(&group)
				write(t, target, workspace, group)
				since := watchTarget(t, target)
				_, killed = target.StopAt(t, workspace, proxy.Fault{Changes: true, Skip: kills}, (*cli.Process).KillProvider, "apply", "-auto-approve")
				target.Settle(t)
				acctest.MustRun(t, workspace, "apply", "-auto-approve")
				since(target.First, target.Last).want(t, group.size, 1)
				for i := range group.size {
					config, err := target.Hand.Config(t.Context(), group.first+i)
					if acctest.Must(t, err); strings.Contains(config["tags"], "not-ready") || strings.Contains(config["description"], "creating") || config["unused0"] != "" {
						t.Fatalf("after a kill at change %d the next apply left %v", kills+1, config)
					}
				}
			}
			t.Logf("killed at each of %d changing calls", kills-1)
			acctest.EmptyPlan(t, workspace)
		})
	}
}

func TestAccExamplesPlanWhileANodeIsDown(t *testing.T) {
	t.Parallel()
	for example, variables := range map[string]string{
		"kubernetes-nodes": `{"cluster": "k8s", "template": 9000, "storage": "shared-nfs", "seed_storage": "seeds", "join_token": "x", "workers": 1}`,
		"rolling-update": `{"storage": {"images": "local", "disks": "local-lvm"}, "web_servers": ["a", "b"], "image": {"url": "https://images.example.com/a.qcow2", "file_name": "a.qcow2",
			"checksum": "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"}}`,
	} {
		t.Run(example, func(t *testing.T) {
			t.Parallel()
			target := acctest.OnlyLab(t, "takes a node offline", pvelab.Options{Speed: speed})
			module, err := filepath.Abs("../../../examples/" + example + "/main.tf")
			acctest.Must(t, err)
			text, err := os.ReadFile(module)
			acctest.Must(t, err)
			workspace := target.Workspace(t)
			_, body, _ := strings.Cut(string(text), "\n}\n") // The workspace has its own terraform block.
			acctest.Must(t, workspace.Write(strings.Replace(target.Provider(), "defaults     = {", `defaults = { bridge = "vmbr0",`, 1)+body))
			acctest.Must(t, os.WriteFile(filepath.Join(workspace.Dir(), "terraform.tfvars.json"), []byte(variables), 0o600))
			acctest.MustRun(t, workspace, "apply", "-auto-approve")
			acctest.Must(t, target.Lab.Faults().NodeOffline("pve2"))
			acctest.EmptyPlan(t, workspace)
		})
	}
}

// TestAccCanary runs the canary of the guide.
func TestAccCanary(t *testing.T) {
	t.Parallel()
	target, next := acctest.New(t, pvelab.Options{Speed: speed}), 9001
	if target.Lab == nil {
		target, next = target.Narrowed()
		acctest.Must(t, target.Hand.Clone(t.Context(), target.Template, next, "acc-next", nil))
		node, err := target.Hand.Node(t.Context(), next)
		acctest.Must(t, err)
		acctest.Must(t, target.Hand.Task(t.Context(), http.MethodPost, fmt.Sprintf("/nodes/%s/qemu/%d/template", node, next), nil))
	}
	guide, err := os.ReadFile("../../../templates/guides/rolling-out-a-new-image.md")
	acctest.Must(t, err)
	_, shown, _ := strings.Cut(string(guide), "## A canary\n\n```terraform\n")
	shown, _, _ = strings.Cut(shown, "```")
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+strings.Replace(shown, "9000", fmt.Sprint(target.Template), 1)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	for _, step := range []struct {
		variable string
		want     []string
	}{{fmt.Sprint("canary=", next), []string{"web-0"}}, {fmt.Sprint("stable=", next), []string{"web-1", "web-2"}}} {
		since := watchTarget(t, target)
		acctest.MustRun(t, workspace, "apply", "-auto-approve", "-var", step.variable)
		found := since(target.First, target.Last)
		found.want(t, len(step.want), 1)
		for _, vmid := range found.stopped {
			config, err := target.Hand.Config(t.Context(), vmid)
			if acctest.Must(t, err); !slices.Contains(step.want, config["name"]) {
				t.Errorf("%s stopped %s, want %v", step.variable, config["name"], step.want)
			}
		}
	}
}
