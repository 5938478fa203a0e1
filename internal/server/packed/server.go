package packed

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/server/contexts"
	"terraform-provider-proxmox/internal/server/rawvalue"
)

type server struct {
	rawvalue.Server
	// variants contains the packed variants by resource name.
	variants map[string]*variant
	// dataVariants returns the names of the data sources that have a variant.
	dataVariants func() map[string]bool
}

// Serve returns a protocol server for a provider that hides its packed variants.
func Serve(ctx context.Context, p provider.Provider) rawvalue.Server {
	all, complete := providerserver.NewProtocol6(p)().(rawvalue.Server)
	if !complete {
		panic("the plugin framework serves no list resources or actions")
	}
	return &server{contexts.Wrap(all), variantsOf(ctx, p), sync.OnceValue(func() map[string]bool { return dataVariantsOf(ctx, p) })}
}

func variantsOf(ctx context.Context, p provider.Provider) map[string]*variant {
	var named provider.MetadataResponse
	p.Metadata(ctx, provider.MetadataRequest{}, &named)
	variants := map[string]*variant{}
	for _, constructor := range p.Resources(ctx) {
		if v, packed := constructor().(*variant); packed {
			var resp resource.MetadataResponse
			v.Resource.Metadata(ctx, resource.MetadataRequest{ProviderTypeName: named.TypeName}, &resp)
			variants[resp.TypeName] = v
		}
	}
	return variants
}

func dataVariantsOf(ctx context.Context, p provider.Provider) map[string]bool {
	var named provider.MetadataResponse
	p.Metadata(ctx, provider.MetadataRequest{}, &named)
	names := map[string]bool{}
	for _, constructor := range p.DataSources(ctx) {
		if v, packed := constructor().(*dataVariant); packed {
			var resp datasource.MetadataResponse
			v.DataSourceWithConfigure.Metadata(ctx, datasource.MetadataRequest{ProviderTypeName: named.TypeName}, &resp)
			names[resp.TypeName] = true
		}
	}
	return names
}

// GetMetadata omits the variants.
func (s *server) GetMetadata(ctx context.Context, req *tfprotov6.GetMetadataRequest) (*tfprotov6.GetMetadataResponse, error) {
	resp, err := s.Server.GetMetadata(ctx, req)
	if err == nil {
		resp.Resources = slices.DeleteFunc(resp.Resources, func(each tfprotov6.ResourceMetadata) bool { return strings.HasSuffix(each.TypeName, suffix) })
		resp.DataSources = slices.DeleteFunc(resp.DataSources, func(each tfprotov6.DataSourceMetadata) bool { return strings.HasSuffix(each.TypeName, suffix) })
	}
	return resp, err
}

// GetProviderSchema omits the variants. It also advertises configuration generation, which the
// framework supports but does not advertise.
func (s *server) GetProviderSchema(ctx context.Context, req *tfprotov6.GetProviderSchemaRequest) (*tfprotov6.GetProviderSchemaResponse, error) {
	resp, err := s.Server.GetProviderSchema(ctx, req)
	if err == nil {
		hide(resp.ResourceSchemas)
		hide(resp.DataSourceSchemas)
		resp.ServerCapabilities.GenerateResourceConfig = true
	}
	return resp, err
}

// GetResourceIdentitySchemas omits the variants.
func (s *server) GetResourceIdentitySchemas(
	ctx context.Context, req *tfprotov6.GetResourceIdentitySchemasRequest,
) (*tfprotov6.GetResourceIdentitySchemasResponse, error) {
	resp, err := s.Server.GetResourceIdentitySchemas(ctx, req)
	if err == nil {
		hide(resp.IdentitySchemas)
	}
	return resp, err
}

func hide[T any](named map[string]T) {
	maps.DeleteFunc(named, func(name string, _ T) bool { return strings.HasSuffix(name, suffix) })
}

// ValidateResourceConfig routes the request to the variant, if there is one.
func (s *server) ValidateResourceConfig(
	ctx context.Context, req *tfprotov6.ValidateResourceConfigRequest,
) (*tfprotov6.ValidateResourceConfigResponse, error) {
	if _, packed := s.variants[req.TypeName]; !packed {
		return s.Server.ValidateResourceConfig(ctx, req)
	}
	sent := *req
	sent.TypeName += suffix
	if err := packAll(&sent.Config); err != nil {
		return nil, err
	}
	return s.Server.ValidateResourceConfig(ctx, &sent)
}

// lenient ignores attributes that the schema lacks, as the framework does.
var lenient = tfprotov6.UnmarshalOpts{ValueFromJSONOpts: tftypes.ValueFromJSONOpts{IgnoreUndefinedAttributes: true}}

// UpgradeResourceState decodes a state, which the CLI requests for every state that it reads. All schema
// versions so far have the same form. A newer one is left to the framework, which rejects it.
func (s *server) UpgradeResourceState(ctx context.Context, req *tfprotov6.UpgradeResourceStateRequest) (*tfprotov6.UpgradeResourceStateResponse, error) {
	v, packed := s.variants[req.TypeName]
	if !packed || req.RawState == nil || req.Version > v.realSchema(ctx).schema.Version {
		return s.Server.UpgradeResourceState(ctx, req)
	}
	typ := v.realSchema(ctx).typ
	if encoded, done := transcode(typ, req.RawState.JSON); done {
		return &tfprotov6.UpgradeResourceStateResponse{UpgradedState: &tfprotov6.DynamicValue{MsgPack: encoded}}, nil
	}
	state, err := req.RawState.UnmarshalWithOpts(typ, lenient)
	if err != nil {
		return s.Server.UpgradeResourceState(ctx, req)
	}
	read, err := tfprotov6.NewDynamicValue(typ, state)
	return &tfprotov6.UpgradeResourceStateResponse{UpgradedState: &read}, err
}

// ReadResource routes the request to the variant, if there is one.
func (s *server) ReadResource(ctx context.Context, req *tfprotov6.ReadResourceRequest) (*tfprotov6.ReadResourceResponse, error) {
	if _, packed := s.variants[req.TypeName]; !packed {
		return s.Server.ReadResource(ctx, req)
	}
	sent := *req
	sent.TypeName += suffix
	if err := packAll(&sent.CurrentState); err != nil {
		return nil, err
	}
	resp, err := s.Server.ReadResource(ctx, &sent)
	if err == nil {
		err = unpack(&resp.NewState)
	}
	return resp, err
}

// PlanResourceChange routes the request to the variant, if there is one.
func (s *server) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	if _, packed := s.variants[req.TypeName]; !packed {
		return s.Server.PlanResourceChange(ctx, req)
	}
	sent := *req
	sent.TypeName += suffix
	if err := packAll(&sent.Config, &sent.PriorState, &sent.ProposedNewState); err != nil {
		return nil, err
	}
	resp, err := s.Server.PlanResourceChange(ctx, &sent)
	if err == nil {
		err = unpack(&resp.PlannedState)
	}
	return resp, err
}

// ApplyResourceChange routes the request to the variant, if there is one.
func (s *server) ApplyResourceChange(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	if _, packed := s.variants[req.TypeName]; !packed {
		return s.Server.ApplyResourceChange(ctx, req)
	}
	sent := *req
	sent.TypeName += suffix
	if err := packAll(&sent.Config, &sent.PriorState, &sent.PlannedState); err != nil {
		return nil, err
	}
	resp, err := s.Server.ApplyResourceChange(ctx, &sent)
	if err == nil {
		err = unpack(&resp.NewState)
	}
	return resp, err
}

// GenerateResourceConfig lets the resource trim the configuration that the framework generates. If
// trimming fails, the configuration is returned unchanged.
func (s *server) GenerateResourceConfig(ctx context.Context, req *tfprotov6.GenerateResourceConfigRequest) (*tfprotov6.GenerateResourceConfigResponse, error) {
	resp, err := s.Server.GenerateResourceConfig(ctx, req)
	v, packed := s.variants[req.TypeName]
	if err != nil || !packed || resp.Config == nil {
		return resp, err
	}
	own, trims := v.Resource.(trimmer)
	if !trims {
		return resp, nil
	}
	of := v.realSchema(ctx)
	config := tfsdk.State{Schema: of.schema}
	if config.Raw, err = resp.Config.Unmarshal(of.typ); err != nil || config.Raw.IsNull() {
		return resp, err
	}
	var diags diag.Diagnostics
	own.OmitDefaults(ctx, &config, &diags)
	if diags.HasError() {
		return resp, nil
	}
	spared, err := tfprotov6.NewDynamicValue(of.typ, config.Raw)
	resp.Config = &spared
	return resp, err
}

// packAll packs values in place without decoding them. Missing and null values are left unchanged.
func packAll(values ...**tfprotov6.DynamicValue) error {
	for _, value := range values {
		if *value == nil {
			continue
		}
		null, err := (*value).IsNull()
		if err != nil {
			return err
		}
		if null {
			continue
		}
		packed, err := tfprotov6.NewDynamicValue(packedType, packedValue(**value))
		if err != nil {
			return err
		}
		*value = &packed
	}
	return nil
}

// unpack unpacks a value in place.
func unpack(value **tfprotov6.DynamicValue) error {
	if *value == nil {
		return nil
	}
	packed, err := (*value).Unmarshal(packedType)
	if err != nil || packed.IsNull() {
		return err
	}
	*value, err = contentOf(packed)
	return err
}
