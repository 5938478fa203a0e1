package convert_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/convert/mapping"
)

// isReportedIn reports whether a finding is about an argument, or about a block around it.
func (p itemPath) isReportedIn(report string) bool {
	for i := range p {
		if regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(p[:i+1].String()) + `[: ]`).MatchString(report) {
			return true
		}
	}
	return false
}

// emptied checks an argument that bpg computes if it is omitted. Only there can an empty value mean something else,
// such as to remove what a clone inherits, so the conversion must keep that difference or report it.
func (c trial) emptied(path itemPath) {
	item := path.last()
	empty := map[string]string{"string": `""`, "list(string)": "[]", "set(string)": "[]"}[item.typ]
	isOfAGuest := c.typ.kind == "resource" && c.typ.mapping(c.typ.names[0]).Role == mapping.Guest
	if empty == "" || !isOfAGuest || !strings.Contains(item.flags, "c") {
		return
	}
	clone := map[string]string{"vm": "clone { vm_id = 9000 }\n", "container": "clone { vm_id = 9000 }\n"}[c.typ.title()]
	spell := func(value string) *effect { return c.convert(spelling{c.typ, path, value, ""}.text(clone)).with("") }
	emptied, omitted := spell(empty), spell("")
	if len(emptied.differences(omitted)) == 0 && !emptied.isLeft() && !path.isReportedIn(emptied.told) {
		c.judge(path, "empty", "it converts as if it were omitted, and the report is silent", emptied.convertedFile)
	}
}

// TestTablesNameOnlyArgumentsOfBPG finds a misspelled name, whose row would never apply. Types with the same
// successor, such as the storages, share rows.
func TestTablesNameOnlyArgumentsOfBPG(t *testing.T) {
	t.Parallel()
	known := map[string][]string{}
	for _, typ := range recordedSchema(t)[1:] {
		to := typ.mapping(typ.names[0]).To
		for _, path := range pathsOf(typ.items, nil) {
			known[to] = append(known[to], path.String())
		}
	}
	for _, typ := range mapping.BPG.Types {
		isKnown := func(name string) bool { return slices.Contains(known[typ.To], name) }
		for _, row := range typ.Rows {
			if row.From != "" && row.To != "" && !slices.ContainsFunc(strings.Split(row.From, "|"), isKnown) {
				t.Errorf("%s has no argument %s", typ.From, row.From)
			}
		}
	}
}
