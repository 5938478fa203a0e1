package seed

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/textfile"
)

// cloud-init reads YAML with PyYAML's safe loader, which is stricter than the parser here. If the
// loader rejects a file, cloud-init logs that and continues without it.
const dropsAll = ", so cloud-init drops the whole file"

// yaml inspects a YAML document and returns its root, or nil if it is empty or invalid.
func (in *inspection) yaml(content string) *yaml.Node {
	decoder := yaml.NewDecoder(strings.NewReader(content))
	var first, second yaml.Node
	if err := decoder.Decode(&first); err != nil || len(first.Content) == 0 {
		if err != nil && !errors.Is(err, io.EOF) {
			problem := withCause(syntaxError(err), content)
			in.warn(problem.Line, problem.Problem+dropsAll, problem.Remedy)
		}
		return nil
	}
	if err := decoder.Decode(&second); !errors.Is(err, io.EOF) {
		line := second.Line
		if err != nil {
			line = syntaxError(err).Line
		}
		in.warn(line, "a second YAML document begins"+dropsAll, "Remove the --- between the documents or at the end, and merge them")
		return first.Content[0]
	}
	if line := strayTab(content); line > 0 {
		in.warn(line, "there is a tab outside of quoted or block text"+dropsAll, "Use spaces")
	}
	anchors := map[string]bool{}
	walk(first.Content[0], nil, func(node, parent *yaml.Node) { in.node(node, parent, anchors) })
	return first.Content[0]
}

// walk visits a node and its descendants, without following aliases.
func walk(node, parent *yaml.Node, visit func(node, parent *yaml.Node)) {
	visit(node, parent)
	for _, child := range node.Content {
		walk(child, node, visit)
	}
}

func isPlain(node *yaml.Node) bool {
	return node.Kind == yaml.ScalarNode && node.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle|yaml.LiteralStyle|yaml.FoldedStyle) == 0
}

// strayTab returns the line of a tab outside comments and quoted or block text, or 0. Only in those
// places can another character replace a tab without changing the structure.
func strayTab(content string) int {
	if !strings.Contains(content, "\t") {
		return 0
	}
	const substitute = "\uf8fe"
	var tabs []int
	for i, line := range strings.Split(content, "\n") {
		if strings.Contains(line, "\t") {
			tabs = append(tabs, i+1)
		}
	}
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(strings.ReplaceAll(content, "\t", substitute)), &document); err != nil {
		after, _ := slices.BinarySearch(tabs, syntaxError(err).Line+1)
		return tabs[max(after-1, 0)]
	}
	line := 0
	walk(&document, nil, func(node, _ *yaml.Node) {
		if line == 0 && isPlain(node) && strings.Contains(node.Value, substitute) {
			at, _ := slices.BinarySearch(tabs, node.Line)
			line = tabs[min(at, len(tabs)-1)]
		}
	})
	return line
}

var (
	safeTags = []string{"!", "!!null", "!!bool", "!!int", "!!float", "!!binary", "!!timestamp", "!!omap", "!!pairs", "!!set", "!!str", "!!seq", "!!map", "!!merge", "!!python/unicode"}
	date     = lazyregexp.New(`^\d{4}-\d\d-\d\d$`)
	anchor   = lazyregexp.New(`^[\w-]*$`)
)

func (in *inspection) node(node, parent *yaml.Node, anchors map[string]bool) {
	const quote = "Put the value in quotes"
	if node.Anchor != "" && (anchors[node.Anchor] || !anchor.MatchString(node.Anchor)) {
		in.warn(node.Line, "an anchor (&) is defined twice, or has characters other than letters, digits, - and _"+dropsAll, "Rename it")
	}
	anchors[node.Anchor] = true
	switch {
	case node.Style&yaml.TaggedStyle != 0 && !slices.Contains(safeTags, node.Tag):
		in.warn(node.Line, "a value begins with !, which makes it an unknown YAML tag"+dropsAll, quote)
	case node.Kind == yaml.MappingNode:
		in.mapping(node)
	case !isPlain(node) || parent == nil:
	case node.Value == "=" && parent.Kind == yaml.SequenceNode, node.Value == "<<" && parent.Kind == yaml.SequenceNode:
		in.warn(node.Line, "a bare = or << is not a string in YAML 1.1"+dropsAll, quote)
	case parent.Style&yaml.FlowStyle != 0 && strings.Contains(node.Value, "?"):
		in.warn(node.Line, "there is a ? in an unquoted value within [ ] or { }"+dropsAll, quote)
	case date.MatchString(node.Value):
		if _, err := time.Parse(time.DateOnly, node.Value); err != nil {
			in.warn(node.Line, "a value looks like a date that does not exist"+dropsAll, quote)
		}
	}
}

func (in *inspection) mapping(node *yaml.Node) {
	lines := map[string]int{}
	for i := 0; i+1 < len(node.Content); i += 2 {
		key, value := node.Content[i], node.Content[i+1]
		switch earlier, twice := lines[key.Value]; {
		case key.Kind == yaml.MappingNode || key.Kind == yaml.SequenceNode:
			in.warn(key.Line, "a key is a mapping or a list, such as an unrendered {{ … }}"+dropsAll, "Put the value in quotes, or begin a template with ## template: jinja")
		case twice && key.Value != "<<":
			in.warn(key.Line, fmt.Sprintf("a key appears twice, so its value on line %d is dropped", earlier), "Merge the two")
		case isPlain(key) && strings.IndexAny(key.Value, "\u00a0\u200b"+textfile.BOM) == 0:
			in.warn(key.Line, "a key begins with a no-break space or an invisible character, so it is not recognized", "Indent with plain spaces")
		case isPlain(value) && (value.Value == "=" || value.Value == "<<"):
			in.warn(value.Line, "a bare = or << is not a string in YAML 1.1"+dropsAll, "Put the value in quotes")
		}
		lines[key.Value] = key.Line
		if slices.Contains([]string{"ssh_authorized_keys", "ssh-authorized-keys", "public-keys"}, key.Value) {
			in.publicKeys(key.Value, value)
		}
	}
}
