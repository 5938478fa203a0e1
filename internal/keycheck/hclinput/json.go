package hclinput

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	hcljson "github.com/hashicorp/hcl/v2/json"
	"github.com/zclconf/go-cty/cty"
)

// ParseJSON returns the value of a JSON file. Its error quotes nothing of the text.
func ParseJSON(name string, content []byte) (hcl.Expression, error) {
	if line := jsonTooDeepAt(content); line > 0 {
		return nil, tooDeep(name, line)
	}
	if json.Valid(content) {
		if root, diags := hcljson.ParseExpression(content, name); !diags.HasErrors() {
			return root, nil
		}
	}
	return nil, fmt.Errorf("%s is not valid JSON", name)
}

// jsonTooDeepAt returns the line at which arrays and objects exceed MaxNesting, or 0.
func jsonTooDeepAt(content []byte) int {
	line, depth, inString := 1, 0, false
	for i := 0; i < len(content); i++ {
		switch c := content[i]; {
		case c == '\n':
			line++
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case c == ']' || c == '}':
			depth--
		case c == '[' || c == '{':
			if depth++; depth > MaxNesting {
				return line
			}
		}
	}
	return 0
}

// ParseTemplate parses a string of a JSON file. One that is no valid template is taken literally: the
// CLI does so in some places, and reports it in the others.
func ParseTemplate(text string, at hcl.Range) (hclsyntax.Expression, error) {
	literal := &hclsyntax.LiteralValueExpr{Val: cty.StringVal(text), SrcRange: at}
	if !strings.Contains(text, "{") {
		return literal, nil
	}
	if tooDeepAt([]byte(text), hclsyntax.LexTemplate) > 0 {
		return literal, tooDeep(at.Filename, at.Start.Line)
	}
	if parsed, diags := hclsyntax.ParseTemplate([]byte(text), at.Filename, at.Start); !diags.HasErrors() {
		return parsed, nil
	}
	return literal, nil
}
