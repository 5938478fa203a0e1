package functions

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/function"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

var (
	ipAttributes = map[string]attr.Type{"method": types.StringType, "address": types.StringType, "gateway": types.StringType}
	ipType       = types.ObjectType{AttrTypes: ipAttributes}
	gateway      = text("gateway", "The gateway, or null or `\"\"` for none.")
)

// All returns the constructors of the provider's functions.
func All() []func() function.Function {
	all := []function.Function{
		nullIf{},
		parser("gib", GiB, function.Definition{
			Summary:             "Converts a size with a unit to GiB.",
			MarkdownDescription: "Converts a size such as `\"512M\"` or `\"20G\"` to GiB, for `size_gib`. The units are powers of 1024, also if they are written `GB`.",
			Parameters:          []function.Parameter{text("size", "A number of GiB, or a number with the unit K, M, G or T."+emptyIsNull)},
			Return:              function.Float64Return{},
		}),
		parser("split_list", SplitList, function.Definition{
			Summary:             "Splits a list in Proxmox VE's notation.",
			MarkdownDescription: "Splits a list such as `\"web;prod\"` into its items, for `tags`, `dns.servers` and other lists. Empty items are omitted.",
			Parameters:          []function.Parameter{text("list", "Items that are separated by semicolons, commas or white space."+emptyIsNull)},
			Return:              function.ListReturn{ElementType: types.StringType},
		}),
		parser("ipconfig", IPConfig, function.Definition{
			Summary:             "Parses a VM's ipconfig string.",
			MarkdownDescription: "Parses an `ipconfig` string such as `\"ip=10.0.0.5/24,gw=10.0.0.1\"`, for an element of `interfaces` in `cloud_init` or `seed`. A gateway without a static address is omitted.",
			Parameters:          []function.Parameter{text("text", "A string with the keys `ip`, `gw`, `ip6` and `gw6`. Any other key is an error."+emptyIsNull)},
			Return:              function.ObjectReturn{AttributeTypes: map[string]attr.Type{"ipv4": ipType, "ipv6": ipType}},
		}),
		parser("cicustom", CICustom, function.Definition{
			Summary:             "Parses a VM's cicustom string.",
			MarkdownDescription: "Parses a `cicustom` string such as `\"user=local:snippets/web.yaml\"`, for `cloud_init.custom`.",
			Parameters:          []function.Parameter{text("text", "A string with the keys `user`, `vendor`, `network` and `meta`. Any other key is an error."+emptyIsNull)},
			Return: function.ObjectReturn{AttributeTypes: map[string]attr.Type{
				"user": types.StringType, "vendor": types.StringType, "network": types.StringType, "meta": types.StringType,
			}},
		}),
		parser("startup", Startup, function.Definition{
			Summary:             "Parses a guest's startup string.",
			MarkdownDescription: "Parses a `startup` string such as `\"order=2,up=30\"`, for the `startup` of a VM or container.",
			Parameters:          []function.Parameter{text("text", "A string with the keys `order`, `up` and `down`. Any other key is an error."+emptyIsNull)},
			Return:              function.ObjectReturn{AttributeTypes: map[string]attr.Type{"order": types.Int64Type, "up_seconds": types.Int64Type, "down_seconds": types.Int64Type}},
		}),
		ofTexts[*IP]{"vm_ip", func(texts []string) (*IP, error) { return VMIP(texts[0], texts[1]), nil }, function.Definition{
			Summary: "Returns a VM's ipv4 or ipv6 for an address or a method.",
			MarkdownDescription: "Returns `ipv4` or `ipv6` of a VM's `interfaces` for a value that is either an address or the name of a method. " +
				"The gateway is used only with an address.",
			Parameters: []function.Parameter{text("address", "An address in CIDR notation, `dhcp` or `auto`."+emptyIsNull), gateway},
			Return:     function.ObjectReturn{AttributeTypes: ipAttributes},
		}},
		ofTexts[*IP]{"container_ip", func(texts []string) (*IP, error) { return ContainerIP(texts[0], texts[1]), nil }, function.Definition{
			Summary: "Returns a container's ipv4 or ipv6 for an address or a method.",
			MarkdownDescription: "Returns `ipv4` or `ipv6` of a container's `network` for a value that is either an address or the name of a method. " +
				"The gateway is used only with an address or `dhcp`.",
			Parameters: []function.Parameter{text("address", "An address in CIDR notation, `dhcp`, `auto` or `manual`."+emptyIsNull), gateway},
			Return:     function.ObjectReturn{AttributeTypes: ipAttributes},
		}},
	}
	constructors := make([]func() function.Function, len(all))
	for i, each := range all {
		constructors[i] = func() function.Function { return each }
	}
	return constructors
}

const emptyIsNull = " For null or `\"\"` the result is null."

func text(name, description string) function.Parameter {
	return function.StringParameter{Name: name, MarkdownDescription: description, AllowNullValue: true}
}

// ofTexts is a function whose arguments are strings, of which null is the same as "".
type ofTexts[T any] struct {
	name       string
	compute    func(texts []string) (T, error)
	definition function.Definition
}

func parser[T any](name string, parse func(string) (T, error), definition function.Definition) function.Function {
	return ofTexts[T]{name, func(texts []string) (T, error) { return parse(texts[0]) }, definition}
}

// Metadata implements [function.Function].
func (f ofTexts[T]) Metadata(_ context.Context, _ function.MetadataRequest, resp *function.MetadataResponse) {
	resp.Name = f.name
}

// Definition implements [function.Function].
func (f ofTexts[T]) Definition(_ context.Context, _ function.DefinitionRequest, resp *function.DefinitionResponse) {
	resp.Definition = f.definition
}

// Run implements [function.Function].
func (f ofTexts[T]) Run(ctx context.Context, req function.RunRequest, resp *function.RunResponse) {
	texts := make([]string, len(f.definition.Parameters))
	for i := range texts {
		var argument types.String
		resp.Error = req.Arguments.GetArgument(ctx, i, &argument)
		if resp.Error != nil {
			return
		}
		texts[i] = argument.ValueString()
	}
	result, err := f.compute(texts)
	if err != nil {
		resp.Error = function.NewArgumentFuncError(0, err.Error())
		return
	}
	resp.Error = resp.Result.Set(ctx, result)
}
