package manual_test

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/samples"
	"terraform-provider-proxmox/pvelab"
	"terraform-provider-proxmox/scripts"
)

// TestAccTokenByHand types the guide's commands, and applies its configuration with that token.
func TestAccTokenByHand(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		r := newTokenReader(t, version, blockWith(t, tokenGuide, "sh", "pveum user add"))
		r.apply(t, samples.ShownIn(t, tokenGuide, false))
		if status := acctest.Resource(t, r.workspace, "proxmox_vm.first").Values["status"]; status != "running" {
			t.Errorf("the VM is %v, want running", status)
		}
		acctest.MustRun(t, r.workspace, "destroy", "-auto-approve")
		if left := r.target.Named(t, "first"); len(left) != 0 {
			t.Errorf("the destroy leaves %v", left)
		}
	})
}

// TestAccTokenByHand_additions checks that the guide's further commands allow migrations and images.
func TestAccTokenByHand_additions(t *testing.T) {
	t.Parallel()

	r := newTokenReader(t, labtest.Version(), blockWith(t, tokenGuide, "sh", "pveum user add")+
		blockWith(t, tokenGuide, "sh", "--privs VM.Migrate")+blockWith(t, tokenGuide, "sh", "terraform-images"))
	r.apply(t, tokenGuideProvider(t)+`
resource "proxmox_connection" "node" {
  pool            = "terraform"
  capabilities    = ["vm.migrate", "image.url"]
  storage_classes = { images = { storage = "terraform-images", content = ["import", "iso", "vztmpl"] } }
}`)
}

// TestAccTokenByHand_omissions checks that the plan finds a forgotten pool or privilege, although the
// token has the privilege on another path.
func TestAccTokenByHand_omissions(t *testing.T) {
	t.Parallel()

	recipe, withVM := blockWith(t, tokenGuide, "sh", "pveum user add"), blockWith(t, tokenGuide, "terraform", "proxmox_vm")
	t.Run("defaults.pool", func(t *testing.T) {
		r := newTokenReader(t, labtest.Version(), recipe)
		r.write(t, regexp.MustCompile(`pool += .*`).ReplaceAllString(withVM, ""))
		acctest.OutputContains(t, r.fails(t, "plan"), "VM.Allocate", "defaults.pool")
	})
	t.Run("VM.Audit", func(t *testing.T) {
		r := newTokenReader(t, labtest.Version(), strings.Replace(recipe, " VM.Audit", "", 1))
		r.write(t, withVM)
		acctest.OutputContains(t, r.fails(t, "plan"), "VM.Audit", "/pool/terraform")
		r.write(t, tokenGuideProvider(t)+blockWith(t, tokenGuide, "terraform", "proxmox_connection"))
		acctest.OutputContains(t, r.fails(t, "apply", "-auto-approve"), "VM.Audit")
	})
}

// tokenReader is a user who has created a token by hand.
type tokenReader struct {
	target    *acctest.Target
	node      *node
	workspace *cli.Workspace
}

// newTokenReader runs commands that create a token, on a lab without the script's user, roles and pool.
func newTokenReader(t *testing.T, version, commands string) tokenReader {
	t.Helper()

	target := acctest.OnlyLab(t, "the commands run on a simulated node", pvelab.Options{Version: version})
	r := tokenReader{target: target, node: nodeOf(t, target.Lab, version), workspace: target.Workspace(t)}
	paths := []string{"/access/users/terraform@pve"}
	for _, grant := range scripts.Grants("token", version, recipeSettings) {
		if path := "/access/roles/" + grant.Role; grant.Privileges != nil && !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	root := r.node.hand(t)
	for _, path := range paths {
		acctest.Must(t, root.Call(t.Context(), http.MethodDelete, path, nil, nil))
	}
	acctest.Must(t, root.Call(t.Context(), http.MethodDelete, "/pools", byhand.Params{"poolid": "terraform"}, nil))

	secret := regexp.MustCompile(`"value":"(.*?)"`).FindStringSubmatch(r.onNode(t, commands))
	if secret == nil {
		t.Fatal("the commands show no secret")
	}
	r.workspace.Setenv("PROXMOX_TOKEN_SECRET", secret[1])
	write(t, r.workspace.Dir(), "proxmox-ca.pem", target.Lab.CAPEM())
	return r
}

// onNode runs shell commands, each of which must succeed, and returns their output.
func (r tokenReader) onNode(t *testing.T, commands string) string {
	t.Helper()

	shell := child.Command(t, "sh", "-euc", commands)
	shell.Env = r.node.env
	output, err := shell.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return string(output)
}

// write saves a configuration with the lab's endpoint, and changes nothing else in it.
func (r tokenReader) write(t *testing.T, configuration string) {
	t.Helper()

	endpoint := regexp.MustCompile(`endpoint += .*`)
	write(t, r.workspace.Dir(), "main.tf", []byte(endpoint.ReplaceAllString(configuration, `endpoint = "`+r.target.Lab.URL()+`"`)))
}

// apply applies a configuration, checks that the next plan is empty, and returns the apply's output.
func (r tokenReader) apply(t *testing.T, configuration string) string {
	t.Helper()

	r.write(t, configuration)
	output := acctest.MustRun(t, r.workspace, "apply", "-auto-approve")
	acctest.EmptyPlan(t, r.workspace)
	return output
}

// fails returns the output of a command of the CLI that must fail.
func (r tokenReader) fails(t *testing.T, args ...string) string {
	t.Helper()

	output, err := r.workspace.Run(t.Context(), args...)
	if err == nil {
		t.Fatalf("%v succeeds:\n%s", args, output)
	}
	return output
}

// tokenGuideProvider returns the guide's configuration up to its first resource.
func tokenGuideProvider(t *testing.T) string {
	t.Helper()

	provider, _, _ := strings.Cut(samples.ShownIn(t, tokenGuide, false), `resource "`)
	return provider
}

// blockWith returns a page's first code block of a language that contains the text.
func blockWith(t *testing.T, page, language, text string) string {
	t.Helper()

	for _, block := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(string(checkout.Read(t, page)), -1) {
		if strings.Contains(block[1], text) {
			return block[1]
		}
	}
	t.Fatalf("%s has no %s block with %s", page, language, text)
	return ""
}
