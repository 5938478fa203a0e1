package seedconfig

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/seed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// fileValidator validates the content of a seed file.
type fileValidator struct {
	what  string
	check func(content string) error
	// inspect finds the parts of the content that cloud-init would ignore. It runs only if the function check has
	// accepted the content.
	inspect func(content string) seed.Report
}

func (v fileValidator) Description(context.Context) string {
	return "must be valid " + v.what
}

func (v fileValidator) MarkdownDescription(ctx context.Context) string { return v.Description(ctx) }

func (v fileValidator) ValidateString(_ context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	if req.ConfigValue.IsNull() || req.ConfigValue.IsUnknown() {
		return
	}
	content := req.ConfigValue.ValueString()
	if len(content) > seed.MaxContent {
		resp.Diagnostics.AddAttributeError(req.Path, "The "+v.what+" is too large",
			fmt.Sprintf("It has %d bytes; the files of a seed may total at most %d.", len(content), seed.MaxContent))
		return
	}
	err := v.check(content)
	v.reject(req.Path, err, &resp.Diagnostics)
	if err == nil {
		v.warn(req.Path, v.inspect(content), &resp.Diagnostics)
	}
}

// warn adds one warning for all problems in a report. They are not errors, because such a seed can be applied, and a
// guest may already be running with it.
func (v fileValidator) warn(at path.Path, report seed.Report, diags *diag.Diagnostics) {
	if report.PrivateKey != nil {
		validators.AddPrivateKeyError(diags, at, fmt.Sprintf("%s: %v.", at, report.PrivateKey))
		return
	}
	if len(report.Warnings) == 0 {
		return
	}
	var detail strings.Builder
	for _, each := range report.Warnings {
		fmt.Fprintf(&detail, "%s: %v.\n", at, each)
	}
	diags.AddAttributeWarning(at, "cloud-init would ignore all or part of the "+v.what, detail.String()+"\nThe data is written to the seed unchanged.")
}

func (v fileValidator) reject(at path.Path, err error, diags *diag.Diagnostics) {
	if err != nil {
		diags.AddAttributeError(at, "cloud-init would not accept the "+v.what, fmt.Sprintf("%s: %v.", at, err))
	}
}

// encoded validates base64-encoded file content.
type encoded struct{ fileValidator }

func (v encoded) ValidateString(ctx context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	content, err := base64.StdEncoding.DecodeString(req.ConfigValue.ValueString())
	if err != nil {
		resp.Diagnostics.AddAttributeError(req.Path, "The "+v.what+" is not in base64", "Encode it with filebase64() or base64encode().")
		return
	}
	if !req.ConfigValue.IsNull() && !req.ConfigValue.IsUnknown() {
		req.ConfigValue = types.StringValue(string(content))
	}
	v.fileValidator.ValidateString(ctx, req, resp)
}

// login validates that the user data does not override a login attribute.
type login struct{ part seed.Login }

func (login) Description(context.Context) string { return "must not conflict with the user data" }

func (l login) MarkdownDescription(ctx context.Context) string { return l.Description(ctx) }

func (l login) ValidateString(ctx context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	l.check(ctx, req.Config, req.Path, req.ConfigValue, &resp.Diagnostics)
}

func (l login) ValidateList(ctx context.Context, req validator.ListRequest, resp *validator.ListResponse) {
	l.check(ctx, req.Config, req.Path, req.ConfigValue, &resp.Diagnostics)
}

func (l login) check(ctx context.Context, config tfsdk.Config, at path.Path, value attr.Value, diags *diag.Diagnostics) {
	if value.IsNull() {
		return
	}
	given := func(name string) types.String {
		var text types.String
		diags.Append(config.GetAttribute(ctx, at.ParentPath().AtName(name), &text)...)
		return text
	}
	m := Model{UserData: given("user_data"), UserDataWO: given("user_data_wo"), UserDataBase64: given("user_data_base64")}
	userData, err := m.userData()
	if err != nil {
		return // The attribute's own validator reports this.
	}
	if err := seed.CheckLogin(userData, l.part, !given("user").IsNull()); err != nil {
		diags.AddAttributeError(at, "The user data conflicts with "+at.String(), fmt.Sprintf("%v.", err))
	} else if conflict := seed.InspectLogin(userData, l.part, !given("user").IsNull()); conflict != nil {
		diags.AddAttributeWarning(at, "The user data conflicts with "+at.String(), fmt.Sprintf("%v.", conflict))
	}
}

// networkValidator validates a network configuration given as a string or an object.
type networkValidator struct{ fileValidator }

func (v networkValidator) ValidateDynamic(ctx context.Context, req validator.DynamicRequest, resp *validator.DynamicResponse) {
	given, isText := req.ConfigValue.UnderlyingValue().(types.String)
	if isText {
		text := validator.StringResponse{}
		v.ValidateString(ctx, validator.StringRequest{Path: req.Path, ConfigValue: given}, &text)
		resp.Diagnostics.Append(text.Diagnostics...)
		return
	}
	if raw, err := req.ConfigValue.ToTerraformValue(ctx); err != nil || raw.IsNull() || !raw.IsFullyKnown() {
		return
	}
	written, err := networkText(req.ConfigValue)
	if err == nil {
		err = v.check(written)
	}
	if problem, ok := errors.AsType[*seed.InputError](err); ok {
		problem.Line = 0 // The value was written as an HCL object, so a line number would mean nothing.
	}
	v.reject(req.Path, err, &resp.Diagnostics)
	if err == nil {
		report := v.inspect(written)
		for _, each := range report.Warnings {
			each.Line = 0
		}
		v.warn(req.Path, report, &resp.Diagnostics)
	}
}

// method validates that the assignment method is consistent with the address.
type method struct{}

func (method) Description(context.Context) string { return "must be consistent with the address" }

func (m method) MarkdownDescription(ctx context.Context) string { return m.Description(ctx) }

func (method) ValidateString(ctx context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	if req.ConfigValue.IsNull() || req.ConfigValue.IsUnknown() {
		return
	}
	var address types.String
	resp.Diagnostics.Append(req.Config.GetAttribute(ctx, req.Path.ParentPath().AtName("address"), &address)...)
	switch static := req.ConfigValue.ValueString() == methodStatic; {
	case static && address.IsNull():
		resp.Diagnostics.AddAttributeError(req.Path, "No address is configured", "The method is static: set address, with its prefix length.")
	case !static && !address.IsNull():
		resp.Diagnostics.AddAttributeError(req.Path, "The address conflicts with the method", "An address requires method = \"static\". Remove either the address or the method attribute.")
	}
}

// distinctNames validates that no two of a VM's interfaces have the same name in the guest.
type distinctNames struct{}

func (distinctNames) Description(context.Context) string { return "must have distinct names" }

func (d distinctNames) MarkdownDescription(ctx context.Context) string { return d.Description(ctx) }

func (distinctNames) ValidateMap(_ context.Context, req validator.MapRequest, resp *validator.MapResponse) {
	devices, slots := req.ConfigValue.Elements(), map[string]string{}
	for _, slot := range slices.Sorted(maps.Keys(devices)) {
		if given := attributes(devices[slot])["name"]; given == nil || given.IsUnknown() {
			continue
		}
		name := nameInGuest(slot, devices[slot])
		if other := slots[name]; other != "" {
			resp.Diagnostics.AddAttributeError(req.Path.AtMapKey(slot), "Two interfaces have the same name",
				fmt.Sprintf("%s and %s would both be named %s in the guest. Set another name for one of them.", other, slot, name))
		}
		slots[name] = slot
	}
}

// domains validates DNS names with spaces between them.
type domains struct{}

func (domains) Description(context.Context) string {
	return "must be DNS names with spaces between them"
}

func (d domains) MarkdownDescription(ctx context.Context) string { return d.Description(ctx) }

func (domains) ValidateString(ctx context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	names := strings.Fields(req.ConfigValue.ValueString())
	if len(names) == 0 {
		validators.DNSName().ValidateString(ctx, req, resp)
	}
	for _, name := range names {
		req.ConfigValue = types.StringValue(name)
		validators.DNSName().ValidateString(ctx, req, resp)
	}
}
