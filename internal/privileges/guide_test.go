package privileges

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the table of privileges into its page")

const (
	guide      = "../../templates/resources/connection.details.md"
	tableBegin = "<!-- Generated: go test ./internal/privileges -run TestPrivilegesGuide -update -->\n"
	tableEnd   = "<!-- End of what is generated. -->\n"
)

// TestPrivilegesGuide checks that the page matches the table in the code.
func TestPrivilegesGuide(t *testing.T) {
	t.Parallel()

	content, err := os.ReadFile(guide)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, begins := strings.Cut(string(content), tableBegin)
	_, after, ends := strings.Cut(rest, tableEnd)
	if !begins || !ends {
		t.Fatalf("%s lacks the comments that delimit the table", guide)
	}
	wanted := before + tableBegin + capabilityTable() + tableEnd + after
	if wanted == string(content) {
		return
	}
	if !*update {
		t.Fatalf("%s is out of date: run `go test ./internal/privileges -run TestPrivilegesGuide -update` and `make docs`", guide)
	}
	if err := os.WriteFile(guide, []byte(wanted), 0o600); err != nil {
		t.Fatal(err)
	}
}

// capabilityTable renders one row for each capability. The reference pages have the paths and purposes.
func capabilityTable() string {
	var b strings.Builder
	var objects []string
	b.WriteString("\n| Capability | To | Privileges |\n|---|---|---|\n")
	for _, c := range Capabilities() {
		if c.IsObject() && !strings.Contains(c.Name, ".") {
			objects = append(objects, "`"+c.Name+"`")
			continue
		}
		var names []string
		for _, n := range c.Needs {
			if name := "`" + n.Privilege + "`"; !slices.Contains(names, name) && (n.Privilege != "VM.Audit" || len(c.Needs) == 1) {
				names = append(names, name)
			}
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", c.Name, c.Doc, strings.Join(names, ", "))
	}
	fmt.Fprintf(&b, "\nEach cluster object has the capability of its resource's name: %s.\n\n", strings.Join(objects, ", "))
	return b.String()
}
