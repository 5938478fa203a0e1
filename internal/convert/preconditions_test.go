package convert_test

import "testing"

// TestPassedThroughWithoutAMapping checks that what nothing sets gets a precondition, which rejects a
// value, and that it is left to do if that value is the default.
func TestPassedThroughWithoutAMapping(t *testing.T) {
	t.Parallel()
	dynamic := func(name, over, content string) string {
		return `dynamic "` + name + `" {; for_each = ` + over + `; content {; ` + content + `; }; }`
	}
	for name, c := range map[string]struct{ typ, body, unset, set string }{
		"argument":       {"@vm", "novel = var.x", "null", "false"},
		"nested":         {"@vm", "cpu { novel = var.x }", `""`, "0"},
		"in a loop":      {"@vm", dynamic("disk", "var.x", "novel = disk.value.a"), "[{ a = null }]", "[{ a = null }, { a = 1 }]"},
		"block":          {"@vm", dynamic("novel", "var.x", "a = 1"), "[]", "[1]"},
		"optional block": {"@vm", dynamic("novel", "var.x != null ? [1] : []", "a = 1"), "null", `"a"`},
		"reversed":       {"@vm", dynamic("novel", "var.x == null ? [] : [1]", "a = 1"), "null", `"a"`},
		"switched block": {"@vm", dynamic("novel", "var.x ? [1] : []", "a = 1"), "false", "true"},
		"known block":    {"@container", dynamic("idmap", "var.x", "size = 1"), "[]", "[1]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			with := func(fallback string) outcome {
				return run(t, tree{"main.tf": block(c.typ, "a", "vm_id = 100; "+c.body) + "variable \"x\" { default = " + fallback + " }\n"}, options(""))
			}
			expect(t, with(c.set).report, "to do", "!nothing sets it")
			got := with(c.unset)
			expect(t, got.report, "!to do", "nothing sets it")
			if t.Failed() {
				return
			}
			condition := bodyOf(t, got.files["main.tf"]).Blocks[0].Body.Blocks[0].Body.Blocks[0].Body.Attributes["condition"].Expr
			for x, want := range map[string]bool{c.unset: true, c.set: false} {
				if holds := valueOf(t, condition, x); holds != want {
					t.Errorf("the precondition is %v for %s", holds, x)
				}
			}
		})
	}
}

func TestNoPreconditionWhereItWouldBeWrong(t *testing.T) {
	t.Parallel()
	const variables = "variable \"x\" { default = null }\nvariable \"required\" {}\n"
	for text, want := range map[string]string{
		block("proxmox_vm_qemu", "a", "force_recreate_on_change_of = var.required"):                           "to do: force_recreate_on_change_of",
		block("proxmox_vm_qemu", "a", `disk {; slot = "ide2"; type = var.required; iso = var.x; }`):           "volume_id =",
		block("@vm", "a", "") + block("@haresource", "a", `resource_id = "vm:${@vm.a.vm_id}"; novel = var.x`): "novel has no counterpart",
	} {
		got := run(t, tree{"main.tf": variables + text}, options(""))
		expect(t, got.report+got.files["main.tf"], want, "!precondition")
	}
}

func TestRequiredVariableSetsTheArgumentOfAModule(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ variable, value, want string }{
		{"", "var.x", "to do: cpu.novel"},
		{"type = object({ a = string })", "var.x.a", "to do: cpu.novel"},
		{"default = null", "var.x", "nothing sets it"},
		{"type = object({ a = optional(object({ b = string })) })", "try(var.x.a.b, null)", "nothing sets it"},
	} {
		got := run(t, tree{
			"main.tf":   "variable \"x\" { " + c.variable + " }\n" + calling("m", "./m", "x = "+c.value),
			"m/main.tf": "variable \"x\" { default = null }\n" + block("@vm", "a", "vm_id = 100; cpu { novel = var.x }"),
		}, options(""))
		expect(t, got.report, c.want)
	}
}
