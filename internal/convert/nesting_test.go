package convert_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/convert"
	"terraform-provider-proxmox/internal/keycheck/hclinput"
)

// nestedTrees returns configurations with some levels of each kind of nesting.
func nestedTrees(levels int) map[string]tree {
	vm := func(value string) string {
		return "variable \"x\" { default = null }\n" + block("@vm", "a", "vm_id = 100; pool_id = "+value+"; disk {; file_id = "+value+"; }")
	}
	wrap := func(before, inner, after string) string {
		return strings.Repeat(before, levels) + inner + strings.Repeat(after, levels)
	}
	all := map[string]tree{
		"blocks":     {"main.tf": block("@vm", "a", wrap("b {\n", "", "}\n"))},
		"directives": {"main.tf": vm(`"` + wrap("%{if var.b}", "x", "%{endif}") + `"`)},
		"validation": {"main.tf": vm("var.v") + "variable \"v\" {\nvalidation {\ncondition = " + wrap("try(", `var.v != ""`, ")") + "\n}\n}\n"},
		"modules":    {fmt.Sprintf("m%d/main.tf", levels): vm("var.x"), "main.tf": calling("m", "./m1", "")},
	}
	for i := 1; i < levels; i++ {
		all["modules"][fmt.Sprintf("m%d/main.tf", i)] = "variable \"x\" {}\n" + calling("m", fmt.Sprint("../m", i+1), "x = var.x")
	}
	for _, form := range []string{
		"(X)", "[X]", "{ a = X }", `"a${X}"`, `var.b ? "a" : X`, "var.b ? X : null", "X + 1", "try(X, null)", "tonumber(X).id", `a[X].ssh_host == ""`,
		"one([for a in X : coalesce(a, a, a)])", "[for a in [1, 2] : X]",
	} {
		before, after, _ := strings.Cut(form, "X")
		all[form] = tree{"main.tf": vm(wrap(before, "var.x", after))}
	}
	for _, form := range []string{"L", "[L, L]", "var.b ? L : L"} {
		var locals strings.Builder
		for i := range levels {
			fmt.Fprintf(&locals, "l%d = %s\n", i, strings.ReplaceAll(form, "L", fmt.Sprint("local.l", i+1)))
		}
		all["locals "+form] = tree{"main.tf": vm("local.l0") + "locals {\n" + locals.String() + "}\n"}
	}
	return all
}

func TestDeepNestingIsRefused(t *testing.T) {
	t.Parallel()
	refusal := regexp.MustCompile(`^(m\d+/)?main.tf:\d+: .*more than 200 `)
	for name, files := range nestedTrees(hclinput.MaxNesting + 1) {
		if _, err := convert.Convert(files.write(t), options("")); err == nil || !refusal.MatchString(err.Error()) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestCostOfNestingIsLinear(t *testing.T) {
	tier.Long(t)
	cost := func(files tree) float64 {
		dir := files.write(t)
		return testing.AllocsPerRun(1, func() {
			_, err := convert.Convert(dir, options(""))
			must(t, err)
		})
	}
	deep := nestedTrees(48)
	for name, files := range nestedTrees(24) {
		if small, large := cost(files), cost(deep[name]); large > 2.5*small {
			t.Errorf("%s: twice the levels take %.0f allocations instead of %.0f", name, large, small)
		}
	}
}
