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
	if json.Valid(content) { // This limits the nesting.
		if root, diags := hcljson.ParseExpression(content, name); !diags.HasErrors() {
			return root, nil
		}
	}
	return nil, fmt.Errorf("%s is not valid JSON, or is nested too deeply", name)
}

// ParseTemplate parses a string of a JSON file. One that is no valid template is taken literally: the
// CLI does so in some places, and reports it in the others.
func ParseTemplate(text string, at hcl.Range) (hclsyntax.Expression, error) {
	literal := &hclsyntax.LiteralValueExpr{Val: cty.StringVal(text), SrcRange: at}
	if !strings.Contains(text, "{") {
		return literal, nil
	}
	if countSigns([]byte(text)) > MaxNesting {
		return literal, fmt.Errorf("%s:%d: a template has more than %d brackets and operators", at.Filename, at.Start.Line, MaxNesting)
	}
	if parsed, diags := hclsyntax.ParseTemplate([]byte(text), at.Filename, at.Start); !diags.HasErrors() {
		return parsed, nil
	}
	return literal, nil
}
