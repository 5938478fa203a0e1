package tables

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "regenerate the keys on the resource's page from the table")

const (
	// guidesDir is the directory of the pages with the keys, relative to a resource package.
	guidesDir = "../../../templates/resources/"
	// generatedFromHere ends the part of a guide that is edited in the page itself.
	generatedFromHere = "<!-- The rest is generated: make docs -->\n"
)

// TestGuide checks that the guide's keys match the table, or updates them.
func (k Table) TestGuide(t *testing.T) {
	t.Helper()
	t.Parallel()
	file := guidesDir + k.Guide
	got, err := os.ReadFile(file) //nolint:gosec // A page of this repository.
	must(t, err)
	head, _, found := strings.Cut(string(got), generatedFromHere)
	if !found {
		t.Fatalf("%s lacks %s", file, generatedFromHere)
	}
	want := head + generatedFromHere + k.guideKeys(t) + k.guideOptions()
	if *update {
		must(t, os.WriteFile(file, []byte(want), 0o600)) //nolint:gosec // The test names the file.
		return
	}
	if diff := cmp.Diff(string(got), want); diff != "" {
		t.Errorf("the table has changed, run make docs: %s", diff)
	}
}

// guideKeys renders the attribute for each of PVE's parameters. Parameters that lead to the same
// attribute share a row.
func (k Table) guideKeys(t *testing.T) string {
	t.Helper()
	attributes := map[string][]string{}
	for _, p := range k.all() {
		for _, key := range p.keys {
			attributes[key] = append(attributes[key], p.path)
		}
	}
	var same []string
	var table rows
	for _, key := range k.parameters(t, 9) {
		name := "`" + key.name + "`"
		if cell := k.attributeCell(key.name, attributes[key.name]); cell == name {
			same = append(same, name)
		} else {
			table.add(cell, name)
		}
	}
	page := new(strings.Builder)
	fmt.Fprintf(page, "\nThese keep their names: %s.\n\n| Key | Attribute |\n|---|---|\n", strings.Join(same, ", "))
	for _, cell := range table.order {
		fmt.Fprintf(page, "| %s | %s |\n", table.items(cell), cell)
	}
	return page.String()
}

func (k Table) attributeCell(key string, paths []string) string {
	switch {
	case k.Otherwise[key] != "":
		return "`" + k.Otherwise[key] + "`"
	case len(paths) == 0:
		return "none: " + k.NotOurs[key]
	}
	groups := map[string]bool{}
	for _, each := range paths {
		group, _, nested := strings.Cut(each, ".")
		if len(paths) == 1 || !nested {
			group = each
		}
		groups["`"+group+"`"] = true
	}
	return strings.Join(slices.Sorted(maps.Keys(groups)), ", ")
}

// guideOptions renders the options inside a key's value whose attribute has another name.
func (k Table) guideOptions() string {
	var table rows
	for _, p := range k.all() {
		group, nested := strings.CutSuffix(p.path, "."+p.setting.Name)
		if options := p.properties(); nested && len(options) > 0 && strings.ReplaceAll(options[0], "-", "_") != p.setting.Name {
			table.add(group, "`"+options[0]+" → "+p.setting.Name+"`")
		}
	}
	page := new(strings.Builder)
	page.WriteString("\nThe options inside a key's value keep their names, with `_` for `-`, except:\n\n| In | Option → attribute |\n|---|---|\n")
	for _, group := range table.order {
		fmt.Fprintf(page, "| `%s` | %s |\n", group, table.items(group))
	}
	return page.String()
}

// rows collects items by row, in the order in which the rows first appear.
type rows struct {
	order []string
	byRow map[string][]string
}

func (r *rows) add(row, item string) {
	if r.byRow == nil {
		r.byRow = map[string][]string{}
	}
	if r.byRow[row] == nil {
		r.order = append(r.order, row)
	}
	r.byRow[row] = append(r.byRow[row], item)
}

func (r *rows) items(row string) string { return strings.Join(r.byRow[row], ", ") }
