package convert

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
	"terraform-provider-proxmox/internal/keycheck/hclinput"
	"terraform-provider-proxmox/internal/seed"
)

// seedChecks are what the plan runs on the texts of a seed. bpg uploaded any text.
var seedChecks = map[string]struct {
	check   func(string) error
	inspect func(string) seed.Report
}{
	"user_data":      {seed.CheckUserData, seed.InspectUserData},
	"vendor_data":    {seed.CheckVendorData, seed.InspectUserData},
	"meta_data":      {seed.CheckMetaData, seed.InspectMetaData},
	"network_config": {seed.CheckNetworkConfig, seed.InspectNetworkConfig},
}

// reportRejectedTexts reports the snippets of the initialization block at hand for which the plan fails.
func (t translation) reportRejectedTexts() {
	for _, each := range t.body.items {
		t.own = each
		for _, file := range t.owner.snippetsOf[each.name] {
			t.reportRejectedText(file, mapping.SeedData[each.name])
		}
	}
}

func (t translation) reportRejectedText(file *resource, attribute string) {
	texts := file.snippetTexts()
	for _, text := range texts {
		if err := checkOutline(attribute, text); err != nil {
			t.Manual("the plan fails until you correct the text of local." + file.name + ": " + err.Error())
			return
		}
	}
	if attribute == "meta_data" && slices.ContainsFunc(texts, showsNoInstanceID) {
		t.Differs("the plan fails unless the meta data has an instance-id: add one if it has none")
	}
}

func showsNoInstanceID(text string) bool { return !strings.Contains(text, "instance-id") }

// gapForKey matches a gap that is neither a key's value nor an item of a list.
var gapForKey = regexp.MustCompile(`(?m)^ *([^-: \n][^:\n]*)?` + expr.Gap)

// checkOutline returns the error that the plan has for a text, whatever fills its gaps.
func checkOutline(attribute, text string) error {
	if strings.Contains(text, expr.Gap) {
		if attribute != "meta_data" || !showsNoInstanceID(text) || gapForKey.MatchString(text) {
			return nil
		}
		return seed.CheckMetaData("")
	}
	checks := seedChecks[attribute]
	if err := checks.check(text); err != nil {
		return err
	}
	if problem := checks.inspect(text).PrivateKey; problem != nil {
		return problem
	}
	return nil
}

// snippetTexts returns the outlines of a snippet's texts. The state decides unless the files show one whole text.
func (r *resource) snippetTexts() []string {
	written := r.writtenTexts()
	if len(written) == 1 && !strings.Contains(written[0], expr.Gap) {
		return written
	}
	var stored []string
	for _, source := range blocksAt(r.stored(), "source_raw", 0) {
		if text, isSet := source.get("data").Text(); isSet {
			stored = append(stored, text)
		}
	}
	if len(stored) > 0 {
		return stored
	}
	return slices.DeleteFunc(written, func(text string) bool { return text == "" }) // Such a default means no snippet.
}

var templateSequence = regexp.MustCompile(`[$%]\{[^}]*\}`)

// writtenTexts returns the outlines of a snippet's texts that the configuration and its files show.
func (r *resource) writtenTexts() []string {
	source, isPath := r.textSource()
	if isPath {
		return r.contentsOf(source)
	}
	if call, isCall := expr.Unwrap(source).(*hclsyntax.FunctionCallExpr); isCall && len(call.Args) > 0 {
		switch call.Name {
		case "file":
			return r.contentsOf(call.Args[0])
		case "templatefile":
			all := r.contentsOf(call.Args[0])
			for i, text := range all {
				all[i] = templateSequence.ReplaceAllString(text, expr.Gap)
			}
			return all
		case "yamlencode", "jsonencode":
			return []string{outlineOfObject(call.Args[0])}
		}
	}
	return r.outlinesOf(source)
}

// outlineOfObject returns the keys of an object as YAML.
func outlineOfObject(node hclsyntax.Expression) string {
	object, isObject := expr.Unwrap(node).(*hclsyntax.ObjectConsExpr)
	if !isObject || len(object.Items) == 0 {
		return expr.Gap
	}
	var text strings.Builder
	for _, entry := range object.Items {
		key, isLiteral := keyOf(entry)
		if !isLiteral {
			key = expr.Gap
		}
		text.WriteString(key + ": " + expr.Gap + "\n")
	}
	return text.String()
}

// contentsOf returns the files that a path may name, with a gap for each that is unknown or cannot be read.
func (r *resource) contentsOf(path hclsyntax.Expression) []string {
	dirs := cty.ObjectVal(map[string]cty.Value{"module": cty.StringVal(r.module.dir), "root": cty.StringVal(".")})
	names := r.outlinesOf(path)
	if value, isKnown := expr.Evaluate(path, &hcl.EvalContext{Variables: map[string]cty.Value{"path": dirs}}); isKnown {
		names = expr.Outlines([]expr.Origin{{Value: value}})
	}
	all := slices.Repeat([]string{expr.Gap}, len(names))
	for i, name := range names {
		if !filepath.IsAbs(name) {
			name = filepath.Join(r.module.rootDir, name)
		}
		if content, err := hclinput.Read(name); err == nil { // No file has a gap in its name.
			all[i] = string(content)
		}
	}
	return all
}
