package quiet

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/samples"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// createFirst stands in [exempt] for create_before_destroy.
const createFirst step = "create_before_destroy"

// exemption is a step that a resource cannot take.
type exemption struct {
	step     step
	resource string
}

// exempt has the reason for each exemption, by guide.
var exempt = map[string]map[exemption]string{
	"guides/backups-and-snapshots.md": {
		{reinstall, "proxmox_vm.db"}:                     "It has a snapshot.",
		{createFirst, "proxmox_snapshot.before_upgrade"}: "It would pass the setting on to a VM with a vmid.",
	},
	"guides/importing.md":               {{replace, "proxmox_vm.erp"}: hasNoSource},
	"guides/rolling-out-a-new-image.md": {{createFirst, "proxmox_vm.etcd"}: "Its members are kept apart, and no node is free for one more."},
	"guides/switching.md":               {{replace, "proxmox_vm.web"}: hasNoSource},
	"guides/volumes.md":                 {{createFirst, "proxmox_vm.database"}: sharesNoDisk, {createFirst, "proxmox_vm.files"}: sharesNoDisk},
}

const (
	hasNoSource  = "It was imported, and has no template."
	sharesNoDisk = "Two VMs cannot have its volume at once."
)

// TestAccQuietLater takes what each guide creates through the larger changes of its later life, by saved plans.
func TestAccQuietLater(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	for _, each := range samples.All(t, samples.NewLab(t, "").Workspace(t).HasActions(t.Context())) {
		if !strings.HasPrefix(each.Name, "guides/") || each.NotOnTheLab != "" || len(samples.Blocks(t, each.Name, each.Text, "resource")) == 0 {
			continue
		}
		for order, createsFirst := range map[string]bool{"destroy first": false, "create first": true} {
			t.Run(each.Name+"/"+order, func(t *testing.T) {
				t.Parallel()
				liveLater(t, each, createsFirst)
			})
		}
	}
}

func liveLater(t *testing.T, shown samples.Configuration, createsFirst bool) {
	t.Helper()

	u, text := install(t, shown)
	file, problems := hclwrite.ParseConfig([]byte(strings.ReplaceAll(text, "prevent_destroy = true", "prevent_destroy = false")), shown.Name, hcl.InitialPos)
	if problems.HasErrors() {
		t.Fatal(problems)
	}
	g := guide{shown.Name, file, u}
	g.edit(t, reinstall, withTrigger("first"))
	if createsFirst {
		g.edit(t, createFirst, withCreateBeforeDestroy)
	}
	// A rolling update group allows one replacement, so only the instance with the highest VMID is replaced.
	replaced, created := map[string]string{}, u.command(t, create, arguments[create]...).applied
	for _, id := range slices.Sorted(maps.Keys(created)) {
		for _, address := range created[id] {
			resource, _, _ := strings.Cut(address, "[")
			if kind, _, _ := strings.Cut(resource, "."); guestNames[kind] != "" && !g.isExempt(replace, resource) {
				replaced[resource] = "-replace=" + address
			}
		}
	}

	if len(replaced) > 0 {
		g.apply(t, replace, slices.Collect(maps.Values(replaced))...)
	}
	if g.edit(t, reinstall, withTrigger("second")) {
		g.apply(t, reinstall)
	}
	// Without create_before_destroy, an object cannot be renamed while it is in use.
	if g.edit(t, rename, renamed(guestNames)); createsFirst {
		g.edit(t, rename, renamed(objectNames))
	}
	g.apply(t, rename)
	for _, block := range file.Body().Blocks() {
		if !slices.Contains([]string{"terraform", "provider", "variable"}, block.Type()) {
			file.Body().RemoveBlock(block)
		}
	}
	acctest.Must(t, u.workspace.Write(string(file.Bytes())))
	g.apply(t, remove)
}

// guide is the configuration of a guide in a user's workspace.
type guide struct {
	name string
	file *hclwrite.File
	user *user
}

func (g guide) isExempt(s step, resource string) bool {
	return exempt[g.name][exemption{s, resource}] != ""
}

// blockEdit edits a resource of a type, and reports whether it applies to that.
type blockEdit func(kind string, body *hclwrite.Body) bool

// edit edits the resources that are not exempt from a step, and reports whether any has changed.
func (g guide) edit(t *testing.T, s step, edit blockEdit) (hasChanged bool) {
	t.Helper()

	for _, block := range g.file.Body().Blocks() {
		if block.Type() == "resource" && !g.isExempt(s, strings.Join(block.Labels(), ".")) {
			hasChanged = edit(block.Labels()[0], block.Body()) || hasChanged
		}
	}
	acctest.Must(t, g.user.workspace.Write(string(g.file.Bytes())))
	return hasChanged
}

// apply saves a plan, applies it, and judges the warnings of both. The apply may repeat a warning of its plan, and has no others.
func (g guide) apply(t *testing.T, s step, flags ...string) {
	t.Helper()

	planned := g.user.command(t, s, append([]string{"plan", "-json", "-out=saved"}, flags...)...).warnings
	for i, each := range planned {
		summary := allocatedVMID.ReplaceAllString(each.Summary, "VMID")
		if !slices.ContainsFunc(neededLater[s], func(c consequence) bool { return c.summary.MatchString(summary) }) {
			t.Errorf("%s: unlisted warning of %s: %s\n%s", s, each.Address, each.Summary, each.Detail)
		}
		isSecond := slices.ContainsFunc(planned[:i], func(other diagnostic) bool { return other.Address == each.Address })
		if s == reinstall && isSecond {
			t.Errorf("the reinstall of %s has a second warning: %s", each.Address, each.Summary)
		}
	}
	for _, each := range g.user.command(t, s, "apply", "-json", "saved").warnings {
		isRepeated := slices.ContainsFunc(planned, func(other diagnostic) bool {
			return strings.Replace(other.Summary, "may be", "is", 1) == strings.TrimSuffix(each.Summary, " by this apply") || other.Summary == each.Summary
		})
		if !isRepeated {
			t.Errorf("%s: only the apply warns of %s: %s\n%s", s, each.Address, each.Summary, each.Detail)
		}
	}
}

// guestNames and objectNames have the attribute that names a resource, by type. Two HA rules cannot have the same
// guests, so a rule cannot be renamed with create_before_destroy.
var (
	guestNames  = map[string]string{"proxmox_vm": "name", "proxmox_template": "name", "proxmox_container": "hostname"}
	objectNames = map[string]string{
		"proxmox_group": "name", "proxmox_image": "file_name", "proxmox_pool": "name", "proxmox_role": "name",
		"proxmox_snapshot": "name", "proxmox_user_token": "name", "proxmox_volume": "name",
	}
)

func expressionOf(body *hclwrite.Body, name string) string {
	if body.GetAttribute(name) == nil {
		return ""
	}
	return strings.TrimSpace(string(body.GetAttribute(name).Expr().BuildTokens(nil).Bytes()))
}

func setExpression(body *hclwrite.Body, name, expression string) {
	body.SetAttributeRaw(name, hclwrite.Tokens{{Type: hclsyntax.TokenIdent, Bytes: []byte(expression)}})
}

func renamed(names map[string]string) blockEdit {
	return func(kind string, body *hclwrite.Body) bool {
		name := expressionOf(body, names[kind])
		if name != "" {
			setExpression(body, names[kind], `"new${`+name+`}"`)
		}
		return name != ""
	}
}

func withTrigger(trigger string) blockEdit {
	return func(kind string, body *hclwrite.Body) bool {
		hasSystem := expressionOf(body, "template") != "" || strings.Contains(expressionOf(body, "disks"), "import_from")
		isReinstallable := (kind == "proxmox_vm" || kind == "proxmox_container") && hasSystem && expressionOf(body, "as_template") == ""
		if isReinstallable {
			setExpression(body, "reinstall", fmt.Sprintf("merge(%s)", strings.TrimPrefix(fmt.Sprintf("%s, { trigger = %q }", expressionOf(body, "reinstall"), trigger), ", ")))
		}
		return isReinstallable
	}
}

// withCreateBeforeDestroy leaves out the guests with a vmid, which cannot exist twice, and what does not get a new name.
func withCreateBeforeDestroy(kind string, body *hclwrite.Body) bool {
	if guestNames[kind] == "" && objectNames[kind] == "" || guestNames[kind] != "" && expressionOf(body, "vmid") != "" {
		return false
	}
	lifecycle := body.FirstMatchingBlock("lifecycle", nil)
	if lifecycle == nil {
		body.AppendNewline()
		lifecycle = body.AppendNewBlock("lifecycle", nil)
	}
	// A block on one line has room for one attribute.
	rest := regexp.MustCompile(`create_before_destroy *= *true`).ReplaceAllString(string(lifecycle.Body().BuildTokens(nil).Bytes()), "")
	lifecycle.Body().Clear()
	lifecycle.Body().AppendUnstructuredTokens(hclwrite.Tokens{{Type: hclsyntax.TokenIdent, Bytes: []byte("\n" + rest + "\ncreate_before_destroy = true\n")}})
	return true
}
