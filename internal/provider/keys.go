package provider

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/convert/renames"
	"terraform-provider-proxmox/internal/keycheck"
	"terraform-provider-proxmox/internal/server"
	"terraform-provider-proxmox/internal/server/decoys"
	"terraform-provider-proxmox/internal/server/replan"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

const (
	checkKeysAttribute = "check_keys"
	checkKeysVariable  = "PROXMOX_CHECK_KEYS"
	// maxKeysText keeps the list in a warning below the length at which a message is cut.
	maxKeysText = 10_000
)

// reportKeys reports the keys that the CLI drops, and references to decoys. It needs no other
// setting, so it also runs while those are unknown.
func (p *proxmoxProvider) reportKeys(ctx context.Context, req provider.ConfigureRequest, diags *diag.Diagnostics) {
	var configured types.Bool
	diags.Append(req.Config.GetAttribute(ctx, path.Root(checkKeysAttribute), &configured)...)
	check := root(checkKeysAttribute, checkKeysVariable, nil)
	if !configured.IsUnknown() {
		check = root(checkKeysAttribute, checkKeysVariable, boolText(configured.ValueBoolPointer()))
	}
	fill(p.env, check)
	if check.isSet() && !check.readBool(diags) {
		decoys.Tolerate(ctx)
		return
	}
	if p.moduleDir == "" {
		return
	}
	findings, err := p.checkKeys(ctx, req.TerraformVersion)
	if err != nil { // The CLI reports an invalid file, and a saved plan may be applied without any.
		tfbase.Log(ctx, "The keys of the configuration are not checked", map[string]any{"reason": err.Error()})
		return
	}
	const turnOff = "\nTo accept a line as it is, end it with the comment # " + keycheck.IgnoreComment + ". To turn this check off, set " + checkKeysAttribute + " = false in the provider block."
	var wrong, suspect, null []keycheck.Finding
	for _, finding := range findings {
		switch {
		case finding.Kind == keycheck.ReadsDecoy:
			null = append(null, finding)
		case finding.Verdict == keycheck.Wrong && handover.CommandOf(ctx).PlansChanges:
			wrong = append(wrong, finding)
		case finding.Kind == keycheck.Dropped && finding.Verdict != keycheck.Spare: // A decoy that is set has its own message.
			suspect = append(suspect, finding)
		}
	}
	if len(wrong) > 0 {
		diags.AddError("A resource has unknown keys", listOf(wrong)+"\nRename or remove each key."+turnOff)
	}
	if len(suspect) > 0 {
		diags.AddWarning("Unknown keys have no effect", listOf(suspect)+"\nRename or remove each key."+turnOff)
	}
	if len(null) > 0 {
		diags.AddWarning("References to unsupported attributes are null", listOf(null)+turnOff)
	}
}

func (p *proxmoxProvider) checkKeys(ctx context.Context, cliVersion string) ([]keycheck.Finding, error) {
	schema := func(types map[string]bool) (keycheck.Schema, error) {
		return keycheck.ReadSchema(ctx, server.Serve(ctx, narrowed{p, types}))
	}
	_, source, _ := strings.Cut(Address, "/")
	dataDir, _ := p.env("TF_DATA_DIR")
	return keycheck.Check(p.moduleDir, keycheck.Options{
		Source: source, Schema: schema, NewNames: renames.NewNames, DataDir: dataDir, WithoutTofuFiles: !replan.MayBeOpenTofu(cliVersion),
	})
}

// listOf returns a line for each finding. They share one message, because the CLI shows only
// the first of the warnings with the same summary, and it does not wrap an indented line.
func listOf(findings []keycheck.Finding) string {
	var list strings.Builder
	omitted := 0
	for _, finding := range findings {
		if list.Len() > maxKeysText {
			omitted++
		} else {
			fmt.Fprintf(&list, "  %s\n", finding)
		}
	}
	if omitted > 0 {
		fmt.Fprintf(&list, "  and %d more, which `pveconvert -check .` lists\n", omitted)
	}
	return list.String()
}
