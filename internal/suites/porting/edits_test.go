package porting_test

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/convert"
	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/keycheck/hclinput"
)

const diskImage = "local:import/debian-13-genericcloud-amd64.qcow2"

// converted converts a configuration with one guest, in which "@" is bpg's prefix and ";" ends a
// line. It returns the guest's type, and its step before and after var.edited and all files change.
func converted(t *testing.T, text string, state []byte) (kind string, before, after protocol.Step) {
	t.Helper()
	c := convertGuest(t, text, state)
	return c.kind, c.before, c.after
}

type conversion struct {
	kind          string
	before, after protocol.Step
	findings      []convert.Finding
}

// convertGuest is [converted] with the report.
func convertGuest(t *testing.T, text string, state []byte) conversion {
	t.Helper()
	file := filepath.Join(t.TempDir(), "main.tf")
	protocol.Must(t, os.WriteFile(file, []byte(strings.NewReplacer("@", bpg, "; ", "\n").Replace(text)+"\n"), 0o600))
	result, err := convert.Convert(filepath.Dir(file), convert.Options{Source: "holdfast/proxmox", State: state})
	protocol.Must(t, err)
	protocol.Must(t, result.Write())
	source, err := os.ReadFile(file)
	protocol.Must(t, err)
	body, err := hclinput.Parse(file, source)
	protocol.Must(t, err)
	return conversion{body.Blocks[len(body.Blocks)-1].Labels[0], stepOf(t, source, body, false), stepOf(t, source, body, true), result.Findings}
}

func stepOf(t *testing.T, source []byte, body *hclsyntax.Body, edited bool) (step protocol.Step) {
	t.Helper()
	ctx := &hcl.EvalContext{Functions: maps.Clone(expr.Functions), Variables: map[string]cty.Value{"var": cty.ObjectVal(map[string]cty.Value{"edited": cty.BoolVal(edited)})}}
	ctx.Functions["file"] = function.New(&function.Spec{
		Params: []function.Parameter{{Type: cty.String}}, Type: function.StaticReturnType(cty.String),
		Impl: func([]cty.Value, cty.Type) (cty.Value, error) {
			return cty.StringVal("#cloud-config\ntimezone: " + map[bool]string{false: "UTC", true: "CET"}[edited]), nil
		},
	})
	for _, block := range body.Blocks {
		values := map[string]cty.Value{}
		for name, attribute := range block.Body.Attributes {
			var diags hcl.Diagnostics
			if values[name], diags = attribute.Expr.Value(ctx); diags.HasErrors() {
				t.Fatalf("%v in:\n%s", diags, source)
			}
		}
		if block.Type == "locals" {
			ctx.Variables["local"] = cty.ObjectVal(values)
			continue
		}
		step.Config = plain(cty.ObjectVal(values)).(object)
		for _, lifecycle := range block.Body.Blocks {
			for _, path := range expr.Children(lifecycle.Body.Attributes["ignore_changes"].Expr) {
				step.Ignore = append(step.Ignore, string(path.Range().SliceBytes(source)))
			}
		}
	}
	return step
}

// plain returns a value as the protocol's harness takes it.
func plain(value cty.Value) any {
	switch typ := value.Type(); {
	case value.IsNull():
		return nil
	case typ == cty.String:
		return value.AsString()
	case typ == cty.Bool:
		return value.True()
	case typ == cty.Number:
		n, _ := value.AsBigFloat().Int64()
		return int(n)
	case typ.IsObjectType():
		attributes := object{}
		for name, each := range value.AsValueMap() {
			attributes[name] = plain(each)
		}
		return attributes
	}
	elements := []any{}
	for _, each := range value.AsValueSlice() {
		elements = append(elements, plain(each))
	}
	return elements
}

func bpgVM(body string) string {
	return `resource "@vm" "a" {; name = "web"; node_name = "pve1"; started = false; ` + body + `; }`
}

func withSnippet(source, id string) string {
	return `resource "@file" "u" {; content_type = "snippets"; datastore_id = "local"; ` + source + `; }; ` +
		bpgVM(`initialization {; datastore_id = "shared-nfs"; user_data_file_id = `+id+`; user_account { username = "ops" }; }`)
}

func mustRun(t *testing.T, r *protocol.Resource, step protocol.Step) *protocol.Saved {
	t.Helper()
	saved := r.Run(t, step)
	if failed := saved.Diagnostics().Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	r.WantSettled(t, step)
	return saved
}

func TestEditAfterAConversionDoesWhatItDid(t *testing.T) {
	t.Parallel()
	const (
		image = `var.edited ? "local:import/new.qcow2" : "` + diskImage + `"`
		raw   = `source_raw { data = file("a") }`
	)
	for name, c := range map[string]struct {
		text string
		want protocol.Verb
	}{
		"import_from":       {bpgVM(`disk { import_from = ` + image + ` }`), protocol.NoOp},
		"file_id":           {bpgVM(`disk { file_id = ` + image + ` }`), protocol.Replace},
		"full clone":        {bpgVM(`clone {; vm_id = 9000; full = var.edited; }`), protocol.Replace},
		"source_raw":        {withSnippet(raw, "@file.u.id"), protocol.Replace},
		"source_file":       {withSnippet(`source_file { path = "a" }`, "@file.u.id"), protocol.NoOp},
		"checksum":          {withSnippet(`source_file {; path = "a"; checksum = filesha256("a"); }`, "@file.u.id"), protocol.Replace},
		"protected snippet": {withSnippet(raw+`; lifecycle { prevent_destroy = true }`, "@file.u.id"), protocol.NoOp},
		"ignored snippet":   {withSnippet(raw+`; lifecycle { ignore_changes = [source_raw] }`, "@file.u.id"), protocol.NoOp},
		"Telmate's template": {
			`resource "proxmox_lxc_guest" "a" {; template {; storage = "local"; file = "debian-13-standard_13.1-${var.edited ? 2 : 1}_amd64.tar.zst"; }; }`, protocol.NoOp,
		},
	} {
		t.Run(name, func(t *testing.T) {
			lab := newLab(t)
			post(t, lab, "/nodes/pve1/storage/local/download-url", byhand.Params{"content": "import", "filename": "new.qcow2", "url": "https://images.example/new.qcow2"})
			kind, before, after := converted(t, c.text, nil)
			guest := lab.Manage(t, kind)
			mustRun(t, guest, before)
			if name == "file_id" || name == "full clone" { // The converter does not write the consent that these need.
				if saved := guest.Run(t, after); saved.Verb == protocol.Replace || !saved.Planning.Contains(`replace = "auto"`) {
					t.Errorf("as converted, the edit is a %s: %s", saved.Verb, saved.Planning)
				}
				after.Config = after.Config.With(t, "replace", "auto")
			}
			if got := mustRun(t, guest, after).Verb; got != c.want {
				t.Errorf("the edit is a %s, want a %s", got, c.want)
			}
		})
	}
}

func TestConvertedVMWithoutItsSnippetMigrates(t *testing.T) {
	lab := newLab(t)
	kind, without, with := converted(t, withSnippet(`count = var.edited ? 1 : 0; source_raw { data = file("a") }`, "var.edited ? @file.u[0].id : null"), nil)
	mustRun(t, lab.Manage(t, kind), without)
	// As the report says, a first snippet reaches a VM only with -replace.
	other := lab.Manage(t, kind)
	mustRun(t, other, without)
	if mustRun(t, other, with).Verb != protocol.Update || !strings.Contains(configOf(t, lab, first+1)["ide2"], "cloudinit") {
		t.Errorf("the first snippet leaves %v", configOf(t, lab, first+1))
	}
	mustRun(t, other, protocol.Step{Config: with.Config.With(t, "vmid", first+1), Replace: true})
	if bare, seeded := configOf(t, lab, first), configOf(t, lab, first+1); bare["ciuser"] != "ops" || !strings.HasPrefix(seeded["ide2"], "local:iso/") {
		t.Errorf("the VMs are %v and %v", bare, seeded)
	}
	post(t, lab, "/nodes/pve1/qemu/20000/migrate", byhand.Params{"target": "pve2"})
	if configOf(t, lab, first) != nil {
		t.Error("the VM has not left its node")
	}
}

func TestConvertedCloneInheritsTags(t *testing.T) {
	lab := newLab(t)
	addTemplates(t, lab, byhand.Params{"tags": "nightly"})
	for i, typ := range []string{`"@vm" "a" {; name = "web"; clone { vm_id = 9060 }`, `"@container" "a" {; clone { vm_id = 9061 }`} {
		kind, none, own := converted(t, "resource "+typ+`; started = false; tags = var.edited ? ["own"] : []; }`, nil)
		guest := lab.Manage(t, kind)
		for n, step := range []protocol.Step{none, own, none} {
			mustRun(t, guest, step)
			if got, want := configOf(t, lab, first+i)["tags"], []string{"nightly", "own", "nightly"}[n]; got != want {
				t.Errorf("%s has the tags %q after step %d, want %q", kind, got, n, want)
			}
		}
	}
}

func TestImageLeavesISOAndTheVMStays(t *testing.T) {
	lab := newLab(t)
	post(t, lab, "/nodes/pve1/qemu", byhand.Params{"vmid": first, "name": "web", "scsi0": "local-lvm:8"})
	const old = `{"id": "20000", "name": "web"}`
	kind, inISO, inImport := converted(t, bpgVM(`disk { file_id = var.edited ? "`+diskImage+`" : "local:iso/base.img" }`),
		[]byte(`{"version": 4, "resources": [{"mode": "managed", "type": "`+bpg+`vm", "name": "a", "instances": [{"attributes": `+old+`}]}]}`))
	vm, _ := lab.Move(t, bpg+"vm", kind, old)
	wantRefused(t, lab.Manage(t, kind), inISO.Config, `store it with content = "import"`)
	for i, step := range []protocol.Step{inISO, inImport, {Config: inImport.Config}} {
		if mustRun(t, vm, step).Verb == protocol.Replace {
			t.Errorf("step %d replaces the VM", i)
		}
	}
	mustRun(t, lab.Manage(t, kind), inImport)
}

func TestSwitchDoesNotWarnOfUnchangedKeys(t *testing.T) {
	lab := newLab(t)
	post(t, lab, "/nodes/pve1/lxc", byhand.Params{"vmid": first, "hostname": "web", "ostemplate": osTemplate, "rootfs": "local-lvm:1", "unprivileged": 1, "net0": "name=eth0,bridge=vmbr0"})
	container, _ := lab.Move(t, "proxmox_lxc", "proxmox_container", `{"id": "pve1/lxc/20000", "hostname": "web"}`)
	for i, end := range []string{"3", "4"} {
		config := object{"hostname": "web", "template": osTemplate, "ssh_keys": []any{"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJmQ3w5nVb0c1m0Yx8n1m2m3n4o5p6q7r8s9t0u1v2w" + end}}
		if i > 0 {
			config["on_ssh_key_removal"] = "warn"
		}
		if said := settle(t, container, config, protocol.Update); said.Contains("Changing ssh_keys") != (i == 1) {
			t.Errorf("plan %d says: %s", i, said)
		}
	}
}
