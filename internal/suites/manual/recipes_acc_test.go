package manual_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/checkout"
)

// TestAccRevokeAKey follows the guide, and then gives the VM new instance ids.
func TestAccRevokeAKey(t *testing.T) {
	t.Parallel()

	const (
		key              = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJmQ3w5nVb0c1m0Yx8n1m2m3n4o5p6q7r8s9t0u1v2w"
		deploy, ann, bob = key + "1 deploy", key + "2 ann", key + "3 bob"
		upgrades         = "also upgrades all packages"
	)
	target := acctest.New(t)
	target.NeedCloudInit(t)
	workspace := target.Workspace(t)
	apply := func(configuration, member string) string {
		acctest.Must(t, workspace.Write(target.Provider()+configuration))
		write(t, workspace.Dir(), "terraform.tfvars", fmt.Appendf(nil, "deploy_key = %q\nteam_keys = [%q]\n", deploy, member))
		output := acctest.MustRun(t, workspace, "apply", "-auto-approve")
		var file struct{ Content string }
		acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, target.One(t, "app").Path()+"/agent/file-read", byhand.Params{"file": "/home/ops/.ssh/authorized_keys"}, &file))
		if want := deploy + "\n" + member + "\n"; file.Content != want {
			t.Errorf("the VM has the keys %q, want %q", file.Content, want)
		}
		return acctest.Unwrap(output)
	}
	recipe := blockWith(t, "templates/guides/seeds.md", "hcl", "authorized_keys")
	apply(recipe, ann)
	calls := len(target.Proxy.Calls())
	if output := apply(recipe, bob); strings.Contains(output, "stays valid") || strings.Contains(output, "next boot") {
		t.Errorf("the revocation warns:\n%s", output)
	}
	for _, call := range target.Proxy.Calls()[calls:] {
		if call.Method != http.MethodGet && !strings.Contains(call.Path, "/agent/") {
			t.Errorf("the revocation called %s", call)
		}
	}

	with := func(setting string) string {
		return strings.Replace(recipe, "cloud_init = {", "reboot = \"auto-cloud-init\"\ncloud_init = { "+setting+",", 1)
	}
	acctest.OutputContains(t, apply(with(`dns = { servers = ["10.0.0.2"] }`), bob), "is restarted by this apply", upgrades)
	if output := apply(with("upgrade = false"), bob); strings.Contains(output, upgrades) || !strings.Contains(output, "new SSH host keys") {
		t.Errorf("want new host keys without an upgrade:\n%s", output)
	}
	acctest.EmptyPlan(t, workspace)
}

func TestAccInstallerExampleTakesItsNextISO(t *testing.T) {
	t.Parallel()

	target := acctest.OnlyLab(t, "only the lab has the example's image")
	workspace := target.Workspace(t)
	_, example, _ := strings.Cut(string(checkout.Read(t, "examples/resources/proxmox_image/resource.tf")), "# Example: Attach an installer ISO")
	example, _, _ = strings.Cut(example, "# Example")
	for _, version := range []string{"talos-1.11", "talos-1.12"} {
		acctest.Must(t, workspace.Write(target.Provider()+strings.ReplaceAll(example, "talos-1.11", version)))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		config, err := target.Hand.Config(t.Context(), target.One(t, "talos-1").VMID)
		acctest.Must(t, err)
		acctest.OutputContains(t, config["ide0"]+config["cpu"]+config["memory"], version, "x86-64-v2", "4096")
	}
	acctest.EmptyPlan(t, workspace)
}
