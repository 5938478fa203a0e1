package tree_test

import (
	"go/ast"
	"path"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

// planPackages plan guests. What they decide reaches applyPackage only as a guests.Decision.
var planPackages = []string{
	"internal/engine/guestplan", "internal/engine/guestcheck", "internal/engine/startcheck",
	"internal/resources/vm/vmplan", "internal/resources/container/ctplan",
}

const applyPackage = "internal/engine/guestapply"

// gateReads are the methods of the gate that grant no permission.
var gateReads = []string{"CheckRange", "Marked", "Observe", "Refusal"}

func TestPlanAndApplyDoNotImportEachOther(t *testing.T) {
	t.Parallel()

	for _, file := range pluginFiles(t) {
		for _, imported := range imports(t, file) {
			dir, target := path.Dir(file), strings.TrimPrefix(imported, checkout.Module+"/")
			switch {
			case isWithin(dir, planPackages...) && (isWithin(target, applyPackage) || strings.HasPrefix(dir, "internal/resources/") && target == kindOf(dir)):
				t.Errorf("%s imports %s: a plan must not depend on the apply", file, target)
			case isWithin(dir, applyPackage) && isWithin(target, planPackages...):
				t.Errorf("%s imports %s: the apply gets only the plan's decision", file, target)
			}
		}
	}
}

// TestPlansGetNoPermission checks that plans use the gate only to read. It does not follow their
// calls into other packages.
func TestPlansGetNoPermission(t *testing.T) {
	t.Parallel()

	seen := 0
	for _, file := range pluginFiles(t) {
		if !isWithin(path.Dir(file), planPackages...) {
			continue
		}
		seen++
		ast.Inspect(parseGo(t, file), func(node ast.Node) bool {
			selector, ok := node.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			if selector.Sel.Name == "Gate" {
				t.Errorf("%s uses the gate for more than %v: a plan changes nothing", file, gateReads)
			}
			isRead := nameOf(selector.X) == "Gate" && slices.Contains(gateReads, selector.Sel.Name)
			return !isRead
		})
	}
	if seen == 0 {
		t.Error("found no file of a plan: this test looks in the wrong place")
	}
}

// isWithin reports whether a directory is one of the roots, or below one.
func isWithin(dir string, roots ...string) bool {
	return slices.ContainsFunc(roots, func(root string) bool { return strings.HasPrefix(dir+"/", root+"/") })
}
