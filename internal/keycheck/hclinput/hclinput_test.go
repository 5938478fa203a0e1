package hclinput_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"

	"terraform-provider-proxmox/internal/keycheck/hclinput"
)

func TestEachKindOfNestingIsLimited(t *testing.T) {
	t.Parallel()
	for _, parts := range [][5]string{
		{"", "(", "1", ")", ""},
		{"", "[", "1", "]", ""},
		{"", "{a=", "1", "}", ""},
		{"", "f(1,", "1", ")", ""},
		{"", `"${`, "1", `}"`, ""},
		{"", "!", "b", "", ""},
		{"", "-", "1", "", ""},
		{"", "b ? 1 : ", "1", "", ""},
		{"", "", "1", " + 1", ""},
		{"", "", "b", "[c]", ""},
		{"", "", "b", "[*].c", ""},
		{"", "", "b", ".*.c[0]", ""},
		{`"`, "%{if b}", "x", "%{endif}", `"`},
		{"(", "!\n", "b", "", ")"},
		{"{\nfor b in c : b => ", "! # Why.\n", "b", "", "}"},
	} {
		for levels, valid := range map[int]bool{40: true, hclinput.MaxNesting + 1: false} {
			text := "a = " + parts[0] + strings.Repeat(parts[1], levels) + parts[2] + strings.Repeat(parts[3], levels) + parts[4] + "\n"
			_, err := hclinput.Parse("main.tf", []byte(text))
			if valid != (err == nil) || !valid && !strings.Contains(err.Error(), "levels of brackets") {
				t.Errorf("%d levels of %q: %v", levels, parts, err)
			}
		}
	}
}

func TestNestingInJSONIsLimited(t *testing.T) {
	t.Parallel()
	wrap := func(before, after string) string {
		return strings.Repeat(before, hclinput.MaxNesting+1) + "1" + strings.Repeat(after, hclinput.MaxNesting+1)
	}
	for text, valid := range map[string]bool{wrap("[", "]"): false, wrap(`{"a":`, "}"): false, `"\"` + wrap("[", "") + `"`: true} {
		if _, err := hclinput.ParseJSON("a.json", []byte("\n"+text)); valid != (err == nil) || !valid && !strings.HasPrefix(err.Error(), "a.json:2: more than") {
			t.Errorf("%.20q: %v", text, err)
		}
	}
	for text, valid := range map[string]bool{"${" + wrap("(", ")") + "}": false, wrap("${a[0]}(", "-"): true} {
		if _, err := hclinput.ParseTemplate(text, hcl.Range{}); valid != (err == nil) {
			t.Errorf("%.20q: %v", text, err)
		}
	}
}

func TestLengthIsNotNesting(t *testing.T) {
	t.Parallel()
	many := func(text string) string { return strings.Repeat(text, hclinput.MaxNesting+1) }
	for _, text := range []string{
		many("b { a = -c[0] + 1 }\n"),
		"a = [" + many("-1, ") + "]",
		"a = {\n" + many("a = !b # Why.\n") + "}",
		"a = <<T\n" + many("(-%{if b}${c}%{endif}\n") + "T\n",
		"# " + many("(") + "\n",
	} {
		if _, err := hclinput.Parse("main.tf", []byte(text)); err != nil {
			t.Errorf("%.30q: %v", text, err)
		}
	}
}

func TestReadTakesOnlySmallRegularFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if _, err := hclinput.Read(dir); err == nil || !strings.Contains(err.Error(), "not a regular file") {
		t.Errorf("a directory: %v", err)
	}
	for size, valid := range map[int]bool{hclinput.MaxBytes: true, hclinput.MaxBytes + 1: false} {
		path := filepath.Join(dir, "main.tf")
		if err := os.WriteFile(path, make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
		if content, err := hclinput.Read(path); valid != (err == nil) || valid && len(content) != size {
			t.Errorf("%d bytes: read %d, %v", size, len(content), err)
		}
	}
}
