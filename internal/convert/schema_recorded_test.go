package convert_test

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// recordedType is a resource, a data source or the provider block in bpg's recorded schema.
type recordedType struct {
	kind string
	// names are the type names that share the schema.
	names []string
	items []*recordedItem
}

// recordedItem is an argument, an attribute or a block.
type recordedItem struct {
	name, typ, flags string
	items            []*recordedItem
}

func (i *recordedItem) isBlock() bool    { return strings.HasPrefix(i.typ, "block") }
func (i *recordedItem) isRequired() bool { return strings.Contains(i.flags, "r") }

// isArgument leaves out the id that the plugin SDK declares as optional, and results that bpg declares so.
func (i *recordedItem) isArgument() bool {
	isResult := i.name == "id" && i.typ == "string" && i.flags == "oc" || i.name == "datastores" || i.name == "mac_addresses"
	return strings.ContainsAny(i.flags, "ro") && !isResult
}

// title is the type's name in the tables of the tests, such as "vm" or "data.vm". A newer type with the name of an older
// one keeps its prefix, as in "proxmox_vm".
func (r *recordedType) title() string {
	name := strings.TrimPrefix(r.names[0], "proxmox_virtual_environment_")
	if name != "proxmox_vm" && name != "proxmox_cluster_firewall_security_group" {
		name = strings.TrimPrefix(name, "proxmox_")
	}
	return strings.TrimPrefix(r.kind+"."+name, "resource.")
}

func recordedSchema(t *testing.T) []*recordedType {
	t.Helper()
	text, err := os.ReadFile("testdata/bpg_schema.txt")
	must(t, err)
	var all []*recordedType
	var blocks map[string]*[]*recordedItem
	for line := range strings.Lines(string(text)) {
		switch words := strings.Fields(line); line[0] {
		case '#':
		case ' ':
			for _, word := range words[1:] {
				parts := strings.Split(word, ":")
				item := &recordedItem{name: parts[0], typ: parts[1], flags: parts[2]}
				if item.name == "network_device" {
					item.asBlock()
				}
				*blocks[words[0]], blocks[words[0]+item.name+"."] = append(*blocks[words[0]], item), &item.items
			}
		default:
			typ := &recordedType{kind: words[0], names: words[1:]}
			all, blocks = append(all, typ), map[string]*[]*recordedItem{".": &typ.items}
		}
	}
	return all
}

// asBlock turns a list of objects into the blocks as which configurations write it.
func (i *recordedItem) asBlock() {
	for field := range strings.SplitSeq(strings.TrimSuffix(strings.TrimPrefix(i.typ, "list(object({"), "}))"), ",") {
		name, typ, _ := strings.Cut(field, "=")
		i.items = append(i.items, &recordedItem{name: name, typ: typ, flags: "o"})
	}
	i.typ = "block"
}

// itemPath leads from a type to one of its items.
type itemPath []*recordedItem

func (p itemPath) last() *recordedItem { return p[len(p)-1] }

func (p itemPath) String() string {
	names := make([]string, len(p))
	for i, item := range p {
		names[i] = item.name
	}
	return strings.Join(names, ".")
}

// reference returns the path as ignore_changes and references write it.
func (p itemPath) reference() string {
	var text strings.Builder
	for _, item := range p[:len(p)-1] {
		text.WriteString(item.name)
		switch {
		case item.typ == "nested-map":
			text.WriteString(`["` + mapKeys[item.name] + `"]`)
		case item.typ != "nested-single":
			text.WriteString("[0]")
		}
		text.WriteString(".")
	}
	return text.String() + p.last().name
}

// pathsOf returns the paths of all arguments and blocks.
func pathsOf(items []*recordedItem, above itemPath) []itemPath {
	var all []itemPath
	for _, item := range items {
		if path := append(slices.Clone(above), item); item.isArgument() {
			all = append(append(all, path), pathsOf(item.items, path)...)
		}
	}
	return all
}

var mapKeys = map[string]string{"cdrom": "ide2", "color_map": "a", "disk": "scsi0", "network": "net0"}

// spelling writes a configuration with one item, and whatever else is required.
type spelling struct {
	typ  *recordedType
	path itemPath
	// value is that of an argument, or anything for a block. If it is "", the item is omitted.
	value string
	// over, if set, makes the blocks along the path dynamic, and is the for_each of the innermost.
	over string
}

// body returns the items of a block, which the rest of the path may continue.
func (s spelling) body(items []*recordedItem, above, rest itemPath) string {
	var text strings.Builder
	for _, item := range items {
		path := append(slices.Clone(above), item)
		switch onPath := len(rest) > 0 && rest[0] == item; {
		case onPath && len(rest) == 1 && s.value == "":
		case onPath && len(rest) == 1 && item.items == nil:
			text.WriteString(item.name + " = " + s.value + "\n")
		case onPath:
			text.WriteString(s.nested(path, rest))
		case !item.isRequired() && !s.isBeside(path):
		case item.items == nil:
			text.WriteString(item.name + " = " + s.sampleFor(path) + "\n")
		default:
			text.WriteString(s.nested(path, nil))
		}
	}
	return text.String()
}

// nested returns a block or a nested attribute. The path continues with rest, which starts with that item.
func (s spelling) nested(path, rest itemPath) string {
	item, onPath := path.last(), len(rest) > 0
	if onPath {
		rest = rest[1:]
	}
	content := "{\n" + s.body(item.items, path, rest) + "}"
	switch {
	case item.isBlock() && onPath && s.over != "":
		over := s.over
		if slices.ContainsFunc(rest, (*recordedItem).isBlock) {
			over = "var.once"
		}
		return `dynamic "` + item.name + "\" {\niterator = " + iteratorOf(item) + "\nfor_each = " + over + "\ncontent " + content + "\n}\n"
	case item.isBlock():
		return item.name + " " + content + "\n"
	case item.typ == "nested-single":
		return item.name + " = " + content + "\n"
	case item.typ == "nested-map":
		return item.name + " = { " + mapKeys[item.name] + " = " + content + " }\n"
	}
	return item.name + " = [" + content + "]\n"
}

func iteratorOf(block *recordedItem) string { return "each_" + block.name }

// lookUp returns the entry of a table for the longest end of "type.path" that it has. A key may have several, separated by blanks.
func lookUp[T any](table map[string]T, typ *recordedType, path itemPath) (entry T) {
	for name, more := typ.title()+"."+path.String(), true; more; _, name, more = strings.Cut(name, ".") {
		for keys, each := range table {
			if strings.Contains(" "+keys+" ", " "+name+" ") {
				return each
			}
		}
	}
	return entry
}

func (s spelling) isBeside(path itemPath) bool {
	for word := range strings.FieldsSeq(lookUp(beside, s.typ, s.path) + " " + beside[s.typ.title()]) {
		if name, _, _ := strings.Cut(word, "="); name == path.String() {
			return true
		}
	}
	return false
}

func (s spelling) sampleFor(path itemPath) string {
	for word := range strings.FieldsSeq(lookUp(beside, s.typ, s.path)) {
		if value, found := strings.CutPrefix(word, path.String()+"="); found {
			return value
		}
	}
	return samplesOf(s.typ, path)[0]
}

// samplesOf returns two values of an argument.
func samplesOf(typ *recordedType, path itemPath) []string {
	if own := lookUp(samples, typ, path); own != "" {
		return strings.Split(own, " | ")
	}
	switch t := path.last().typ; {
	case t == "bool":
		return []string{"true", "false"}
	case t == "number":
		return []string{"104", "105"}
	case t == "string":
		return []string{`"a"`, `"b"`}
	case strings.HasPrefix(t, "map("):
		return []string{`{ a = "1" }`, `{ a = "2" }`}
	}
	return []string{`["104"]`, `["105"]`}
}

// text returns the whole configuration, with more lines in the block.
func (s spelling) text(more string) string {
	header := s.typ.kind + ` "` + s.typ.names[0] + `" "it"`
	if s.typ.kind == "provider" {
		header = `provider "proxmox"`
	}
	return requiring("bpg/proxmox") + header + " {\n" + s.body(s.typ.items, nil, s.path) + more + "}\n" + neighbors[s.typ.title()]
}
