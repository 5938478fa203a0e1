package convert

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// All workspaces apply the same import blocks, but the state is that of one. So an import computes its id as the
// configuration does. An id that only the state shows is valid in that workspace alone.

// selectedWorkspace returns the workspace whose state `terraform state pull` prints in a directory.
func selectedWorkspace(dir string) string {
	data := cmp.Or(os.Getenv("TF_DATA_DIR"), ".terraform")
	if !filepath.IsAbs(data) {
		data = filepath.Join(dir, data)
	}
	selected, _ := os.ReadFile(filepath.Join(data, "environment")) //nolint:gosec // The user names the directory.
	return cmp.Or(os.Getenv("TF_WORKSPACE"), strings.TrimSpace(string(selected)), "default")
}

// importStored imports an id of the state. In another workspace the plan fails, and its error shows the line with its comment.
// Skipping the import there would create a second guest.
func (s scope) importStored(to string, id expr.Expr) {
	workspace := expr.String(s.module.state.workspace)
	s.report.note(hcl.Range{Filename: HandoverFile, Start: hcl.InitialPos},
		"some import ids are those of this state, in the workspace "+string(workspace)+": any other state needs its own, also for the instances that this one lacks")
	ids := "toset({ " + workspace + " = [" + id + "] }[terraform.workspace])"
	s.writeImport("for_each = "+string(ids)+" # Add each workspace's own id, or [] for none.\n", to, "each.value")
}

// importChoice is how a resource gets its import blocks.
type importChoice int

const (
	noImport importChoice = iota
	// computedImport computes the ids as the configuration does, and storedImport takes them from the state.
	computedImport
	storedImport
	// unknownImport means that there is no state to show what exists.
	unknownImport
)

// chooseImport decides whether a resource is imported, and notes one that has no instance in this state but may
// have some in another workspace. hasPlainID is set if its arguments suit an import id.
func (s scope) chooseImport(res *resource, address string, instances []instance, hasPlainID bool) importChoice {
	canCompute := hasPlainID && s.module.isRoot()
	switch {
	case s.module.state == nil:
		return unknownImport
	case len(instances) > 0 && canCompute:
		return computedImport
	case len(instances) > 0:
		return storedImport
	case canCompute && s.repetition(res) != "":
		s.report.note(res.block.DefRange(), address+" has no instance in this state: unless another workspace has one, delete its import block, which fails for a new instance")
		return computedImport
	case res.repeats() || !s.module.isRoot():
		s.report.note(res.block.DefRange(), address+" has no instance in this state: a workspace that has one needs an import block for it")
	}
	return noImport
}

// plainCount prepares a value that follows only from the resource's count for use in a for_each.
// The CLI accepts a sensitive count, but no sensitive for_each.
func (r *resource) plainCount(value expr.Expr) expr.Expr {
	for _, each := range append([]*resource{r}, r.parts...) {
		if kind, count := repetitionOf(each.block.Body); kind == "count" && r.module.mayBeSensitive(count.Expr, nil) {
			return expr.Call("nonsensitive", value)
		}
	}
	return value
}

// importComputed imports each instance of a root module's resource that is repeated like res.
func (s scope) importComputed(res *resource, to string, id expr.Expr) {
	repetition := s.repetition(res)
	if count, isCounted := strings.CutPrefix(repetition, "count = "); isCounted {
		indexes := expr.Call("range", res.plainCount(expr.Expr(strings.TrimSpace(count))))
		repetition = "for_each = { for i in " + string(indexes) + " : i => i }\n"
		to, id = to+"[each.value]", expr.Expr(strings.ReplaceAll(string(id), "count.index", "each.value"))
	} else if repetition != "" {
		to += "[each.key]"
	}
	s.writeImport(repetition, to, id)
}

// configuredID returns a resource's import id as its arguments compute it, or "" if an import block cannot.
func (s scope) configuredID(res *resource) expr.Expr {
	arguments := res.block.Body.Attributes
	for _, name := range res.typ.ImportID.Names() {
		if arguments[name] == nil && slices.ContainsFunc(res.stored(), func(stored stateObject) bool { return stored.get(name) != "" }) {
			return ""
		}
	}
	if !res.suitsImport(res.typ.ImportID.Names()...) {
		return ""
	}
	inner := s.run.scopeOf(res.module, res.file, res.block, s.report)
	id := res.typ.ImportID.Fill(inner.frame.facts(), func(name string) expr.Expr {
		if arguments[name] == nil {
			return ""
		}
		return inner.text(arguments[name].Expr)
	})
	// A computed VMID may be null, for the next free one, and a computed scope may be a guest's, which has no import.
	mayBeNull := res.role() == mapping.Guest || arguments["vm_id"] != nil || arguments["container_id"] != nil
	if _, constant := id.Text(); mayBeNull && !constant {
		return ""
	}
	return id
}

// suitsImport reports whether some arguments of a resource and its blocks are known in the plan and not
// sensitive, as the CLI requires of an import id.
func (r *resource) suitsImport(names ...string) bool {
	isUnsuitable := func(reference hcl.Traversal) bool {
		return !r.module.resourceOf(reference).hasPlainName() && r.module.mayReadSensitive(reference, r.block.Body)
	}
	suits := true
	visitAttributes(r.block.Body, "", func(_ string, argument *hclsyntax.Attribute) {
		if slices.Contains(names, argument.Name) && (callsSensitive(argument.Expr) || slices.ContainsFunc(argument.Expr.Variables(), isUnsuitable)) {
			suits = false
		}
	})
	return suits
}

// hasPlainName reports whether a resource, which may be nil, is a user, group, role or pool whose name suits an import id.
func (r *resource) hasPlainName() bool {
	if r == nil || r.data || !r.converts() {
		return false
	}
	name := r.block.Body.Attributes[r.typ.From+"_id"]
	return r.role() == mapping.Moved && name != nil && !r.module.mayBeSensitive(name.Expr, r.block.Body)
}
