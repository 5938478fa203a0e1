package convert

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
)

const hidden = "(sensitive)"

const secretWords = `(?:passw(?:or)?ds?|passphrase|_pass|_pwd|psk|secrets?|tokens?|credentials?|signature|ticket|otp|headers|environment_variables|` +
	`(?:private|client|encryption|hmac|api|access|secret|auth|license|signing|shared|master)[_-]?key|(?-i:_KEY))(?:_wo|_hash)?`

var (
	secretName = regexp.MustCompile(`(?i)` + secretWords + `$`)
	// secretLine matches a secret in a comment, a script or cloud-init data.
	secretLine = regexp.MustCompile(`(?i)(` + secretWords + `["']?\s*(?:=\s*["']|:\s+|=))([^\s"'$][^"\n]*)`)
	// userInURL matches a user with a password, which may have a slash, or a token in the user's place.
	userInURL = regexp.MustCompile(`(://[^/\s:@"]+:)[^\s"]+@|(://)[^/\s:"]+@`)
	// queryInURL matches what may be a signature, also after a host that is a variable.
	queryInURL = regexp.MustCompile(`(/[^\s"?]*\?)[\w.%-]+(?:=(?:\$\{[^}]*\}|[^\s"])*)?`)
	literal    = regexp.MustCompile(`"|(^|\s)[0-9]{2}`)
	longNumber = regexp.MustCompile(`\b[0-9]{4,}\b`)
)

// secrets returns the literal text of the arguments that hold secrets, and of the variables, locals
// and module arguments from which they get them.
func (c *config) secrets() map[string]bool {
	found := secretFinder{texts: map[string]bool{}, seen: map[hclsyntax.Expression]bool{}}
	for _, m := range c.modules {
		for f, block := range m.blocks {
			if block.Type == "variable" && len(block.Labels) == 1 && (constantText(block.Body, "sensitive") == "true" || secretName.MatchString(block.Labels[0])) {
				found.variable(m, block.Labels[0])
			}
			isPlugin := isResource(block) && strings.HasSuffix(block.Labels[0], "acme_dns_plugin")
			visitAttributes(block.Body, "", func(_ string, attribute *hclsyntax.Attribute) {
				found.search(m, f, attribute.Expr, secretName.MatchString(attribute.Name) || isPlugin && strings.HasPrefix(attribute.Name, "data"))
			})
		}
	}
	return found.texts
}

type secretFinder struct {
	texts map[string]bool
	seen  map[hclsyntax.Expression]bool
}

func (s secretFinder) search(m *module, f *file, node hclsyntax.Expression, secret bool) {
	if secret && s.seen[node] {
		return
	}
	s.seen[node] = s.seen[node] || secret
	switch n := node.(type) {
	case *hclsyntax.TemplateExpr:
		text := f.source(n.Range())
		if strings.HasPrefix(text, "<<") { // Scripts and cloud-init data have secrets under any name.
			lines := strings.Split(text, "\n")
			for _, line := range lines[1:max(len(lines)-1, 1)] {
				s.texts[bare(line)] = true
			}
		} else if secret {
			s.texts[text] = true
		}
	case *hclsyntax.LiteralValueExpr:
		if text := f.source(n.Range()); secret && longNumber.MatchString(text) {
			s.texts[text] = true
		}
	case *hclsyntax.ObjectConsExpr:
		for _, each := range n.Items {
			name, _ := keyOf(each)
			if text := f.source(each.ValueExpr.Range()); secret && strings.HasPrefix(text, `"`) {
				s.texts[`"`+name+"="+text[1:]] = true // A container's environment becomes a list.
			}
			s.search(m, f, each.ValueExpr, secret || secretName.MatchString(name))
		}
		return
	case *hclsyntax.ScopeTraversalExpr:
		steps := stepsOf(n.Traversal[1:])
		if !secret || len(steps) != 1 {
			return
		}
		if local, declared := m.locals[steps[0].name]; declared && n.Traversal.RootName() == "local" {
			s.search(m, local.file, local.node, true)
		} else if n.Traversal.RootName() == "var" {
			s.variable(m, steps[0].name)
		}
	}
	for _, child := range expr.Children(node) {
		s.search(m, f, child, secret)
	}
}

func (s secretFinder) variable(m *module, name string) {
	if variable, declared := m.variables[name]; declared && variable.node.Body.Attributes["default"] != nil {
		s.search(m, variable.file, variable.node.Body.Attributes["default"].Expr, true)
	}
	for _, caller := range m.callers {
		if argument := caller.block.Body.Attributes[name]; argument != nil {
			s.search(caller.parent, caller.file, argument.Expr, true)
		}
	}
}

// secretArgument matches a line up to the value of an argument that holds a secret.
var secretArgument = regexp.MustCompile(`(?i)^.*?(?:` + secretWords + `|data_wo)"?\s*=\s`)

// bare returns a line without indentation, also if it was commented out.
func bare(line string) string { return strings.TrimSpace(strings.TrimLeft(line, "# \t")) }

func isAlphanumeric(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

// hidingQuoted returns a replacer of the secrets in quotes. It also finds them within another string,
// to which a password is copied if it was read there.
func hidingQuoted(secrets map[string]bool) *strings.Replacer {
	var pairs []string
	for _, text := range slices.Backward(slices.Sorted(maps.Keys(secrets))) { // A text comes before its prefixes.
		if strings.HasPrefix(text, `"`) && strings.Trim(text, `", `) != "" {
			pairs = append(pairs, text, hidden)
		}
	}
	return strings.NewReplacer(pairs...)
}

// mask hides the secrets in a line.
func (r *Result) mask(line string) string {
	if text := bare(line); r.secrets[text] && strings.ContainsFunc(text, isAlphanumeric) {
		return hidden
	}
	if name := secretArgument.FindString(line); name != "" && literal.MatchString(strings.ReplaceAll(line[len(name):], `""`, "")) {
		return name + hidden
	}
	line = longNumber.ReplaceAllStringFunc(r.quotedSecrets.Replace(line), func(digits string) string {
		if r.secrets[digits] {
			return hidden
		}
		return digits
	})
	line = queryInURL.ReplaceAllString(line, "${1}"+hidden)
	return userInURL.ReplaceAllString(secretLine.ReplaceAllString(line, "${1}"+hidden), "${1}${2}"+hidden+"@")
}

// Diff returns the changes as a unified diff without context, in which secrets are hidden.
func (r *Result) Diff() string {
	var out strings.Builder
	for _, f := range r.changed {
		fmt.Fprintf(&out, "--- %s\n+++ %[1]s\n", f.name)
		sortEdits(f.edits)
		line, shift, counted := 1, 0, 0
		for edits := f.edits; len(edits) > 0; {
			// A hunk has whole lines, and all edits that touch them.
			start, end, n := strings.LastIndexByte(f.text[:edits[0].start], '\n')+1, 0, 0
			for ; n < len(edits) && (n == 0 || edits[n].start <= end); n++ {
				end = f.lineEnd(edits[n].end)
			}
			line += strings.Count(f.text[counted:start], "\n")
			before, after := slices.Collect(strings.Lines(f.text[start:end])), slices.Collect(strings.Lines(f.apply(start, end, edits[:n])))
			r.writeHunk(&out, line, line+shift, before, after)
			shift, counted, edits = shift+len(after)-len(before), start, edits[n:]
		}
	}
	return out.String()
}

func (r *Result) writeHunk(out *strings.Builder, oldLine, newLine int, before, after []string) {
	same := func(a, b string) bool { return strings.TrimSuffix(a, "\n") == strings.TrimSuffix(b, "\n") }
	for len(before) > 0 && len(after) > 0 && same(before[0], after[0]) {
		before, after, oldLine, newLine = before[1:], after[1:], oldLine+1, newLine+1
	}
	for len(before) > 0 && len(after) > 0 && same(before[len(before)-1], after[len(after)-1]) {
		before, after = before[:len(before)-1], after[:len(after)-1]
	}
	if len(before)+len(after) == 0 {
		return
	}
	fmt.Fprintf(out, "@@ -%d,%d +%d,%d @@\n", oldLine, len(before), newLine, len(after))
	for _, line := range before {
		out.WriteString("-" + r.mask(strings.TrimRight(line, "\r\n")) + "\n")
	}
	for _, line := range after {
		out.WriteString("+" + r.mask(strings.TrimRight(line, "\r\n")) + "\n")
	}
}
