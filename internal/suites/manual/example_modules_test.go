package manual_test

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/labtest"
)

// exampleModules returns the directories of the whole modules, relative to the root.
func exampleModules(t *testing.T) (modules []string) {
	t.Helper()

	for _, file := range checkout.FilesMatching(t, regexp.MustCompile(`^main\.tf$`)) {
		if dir := path.Dir(file); path.Dir(dir) == "examples" {
			modules = append(modules, dir)
		}
	}
	return modules
}

func TestExampleModulesAreListed(t *testing.T) {
	t.Parallel()

	for _, module := range exampleModules(t) {
		if !strings.Contains(string(checkout.Read(t, "examples/README.md")), "]("+path.Base(module)+")") {
			t.Errorf("examples/README.md does not list %s", module)
		}
	}
}

// extraPrivileges matches the setting of the bootstrap script that a module's comment asks for.
var extraPrivileges = regexp.MustCompile(`EXTRA_GUEST_PRIVS=("[^"]+"|\S*\w)`)

// useLeastToken gives the CLI the bootstrap script's token, as a module asks for it.
func (l printedLab) useLeastToken(t *testing.T, workspace *cli.Workspace, module string) {
	t.Helper()

	v := l.variables
	workspace.Setenv("PROXMOX_TOKEN_ID", v["PVELAB_LEAST_TOKEN_ID"])
	workspace.Setenv("PROXMOX_TOKEN_SECRET", v["PVELAB_LEAST_TOKEN_SECRET"])
	if extra := extraPrivileges.FindStringSubmatch(module); extra != nil {
		acctest.Must(t, l.hand(t).Call(t.Context(), "PUT", "/access/roles/TerraformGuests", byhand.Params{"privs": strings.Trim(extra[1], `"`), "append": "1"}, nil))
	}
}

// TestAccExampleModules runs each module as examples/README.md says, with the bootstrap script's token.
func TestAccExampleModules(t *testing.T) {
	t.Parallel()

	for _, module := range exampleModules(t) {
		t.Run(path.Base(module), func(t *testing.T) {
			t.Parallel()

			lab := startPrintedLab(t)
			workspace := lab.workspace(t)
			acctest.Must(t, os.CopyFS(workspace.Dir(), os.DirFS(filepath.Join(checkout.Root, module))))
			lab.useLeastToken(t, workspace, string(checkout.Read(t, module+"/main.tf")))
			switch path.Base(module) {
			case "demo":
				acctest.MustRun(t, workspace, "apply", "-auto-approve", "-state=fresh.tfstate")
				return
			case "two-sites":
				workspace.Setenv("TF_VAR_sites", twoSites(t, lab, workspace))
			}

			tests, err := filepath.Glob(filepath.Join(workspace.Dir(), "tests", "*.tftest.hcl"))
			acctest.Must(t, err)
			runs := 0
			for _, file := range tests {
				runs += strings.Count("\n"+string(content(t, file)), "\nrun \"")
			}
			lab.test(t, workspace, runs)
		})
	}
}

// TestAccExampleModulesChooseTheirCPUType plans the modules that build VMs from any image, on x86 and on ARM nodes.
func TestAccExampleModulesChooseTheirCPUType(t *testing.T) {
	t.Parallel()

	variables := map[string]string{
		"name": "web", "ssh_keys": "[]", "servers": "{ web = 20 }", "web_servers": `["web"]`,
		"storage": `{ images = "terraform-images", seeds = "seeds", disks = "local-lvm" }`,
		"image":   `{ url = "https://images.example.com/debian-13-1.qcow2", checksum = null, file_name = null }`,
	}
	for armNodes, wantsX86 := range map[string]bool{"": true, "pve1": false} {
		lab := startPrintedLab(t, "-arm-nodes="+armNodes)
		for module, vm := range map[string]string{"first-fleet": "web", "flatcar": "host", "from-nothing": "server", "rolling-update": "database"} {
			workspace := lab.workspace(t)
			acctest.Must(t, os.CopyFS(workspace.Dir(), os.DirFS(filepath.Join(checkout.Root, "examples", module))))
			lab.useLeastToken(t, workspace, "")
			for name, value := range variables {
				workspace.Setenv("TF_VAR_"+name, value)
			}
			acctest.MustRun(t, workspace, "plan", "-target=proxmox_vm."+vm) // It fails for a CPU type of the other architecture.
			if wantsX86 {
				acctest.OutputContains(t, acctest.MustRun(t, workspace, "plan", "-target=proxmox_vm."+vm, "-var=cpu_type=kvm64"), `"kvm64"`)
			}
		}
	}
}

// twoSites starts the other site of examples/two-sites, and returns what its script prints, with the
// bootstrap script's tokens. It lets the workspace use both sites.
func twoSites(t *testing.T, dc2 printedLab, workspace *cli.Workspace) string {
	t.Helper()

	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	dc1 := startPrintedLab(t, "-version", "8.4")
	const allowed = "PVELAB_ALLOWED_ENDPOINTS"
	workspace.Setenv(allowed, dc2.variables[allowed]+","+dc1.variables[allowed])
	command := child.Command(t, checkout.Root+"/examples/two-sites/tests/sites.sh", dc1.file, dc2.file)
	command.Stderr = t.Output()
	sites, err := command.Output()
	acctest.Must(t, err)
	return dc1.withSiteToken(t, "dc1", "8.4", dc2.withSiteToken(t, "dc2", labtest.Version(), string(sites)))
}

// withSiteToken runs the bootstrap script as the comment of examples/two-sites shows it for a site,
// and replaces the lab's token in sites with the new one.
func (l printedLab) withSiteToken(t *testing.T, site, version, sites string) string {
	t.Helper()

	const credentials = `token_id = %q, token_secret = %q`
	full := fmt.Sprintf(credentials, l.variables["PROXMOX_TOKEN_ID"], l.variables["PROXMOX_TOKEN_SECRET"])
	command := regexp.MustCompile(site + `: (.*) bootstrap-proxmox-host\.sh (.*)`).FindStringSubmatch(string(checkout.Read(t, "examples/two-sites/main.tf")))
	if command == nil || !strings.Contains(sites, full) {
		t.Fatalf("the example has no command or no token for %s", site)
	}
	n := newNode(t, version)
	variables := regexp.MustCompile(`\w+=("[^"]*"|\S*)`).FindAllString(command[1], -1)
	for i, each := range variables {
		variables[i] = strings.ReplaceAll(each, `"`, "")
	}
	n.run(t, append(l.scriptEnv(), variables...), strings.Fields(command[2])...)
	secret := secretPattern.FindStringSubmatch(n.file(t, "proxmox.auto.tfvars"))[1]
	return strings.Replace(sites, full, fmt.Sprintf(credentials, "bootstrap@pve!provider", secret), 1)
}

// TestAccExampleTokenOfAnAdministrator runs examples/least-privilege with the token that its module
// admin creates.
func TestAccExampleTokenOfAnAdministrator(t *testing.T) {
	t.Parallel()

	lab := startPrintedLab(t)
	admin, user := lab.workspace(t), lab.workspace(t)
	acctest.Must(t, admin.Write(string(checkout.Read(t, "examples/least-privilege/admin/main.tf"))))
	acctest.MustRun(t, admin, "apply", "-auto-approve", "-var=template=9000")
	for line := range strings.SplitSeq(acctest.MustRun(t, admin, "output", "-raw", "environment"), "\n") {
		if match := exported.FindStringSubmatch(line); match != nil {
			user.Setenv(match[1], match[2])
		}
	}
	acctest.Must(t, os.CopyFS(user.Dir(), os.DirFS(filepath.Join(checkout.Root, "examples/least-privilege"))))
	lab.test(t, user, 2)
	acctest.Must(t, lab.hand(t).Call(t.Context(), "DELETE", "/pools", byhand.Params{"poolid": "least/id-20000"}, nil))
	acctest.MustRun(t, admin, "destroy", "-auto-approve", "-var=template=9000")
}
