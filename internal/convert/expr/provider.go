package expr

import (
	"slices"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/gocty"

	"terraform-provider-proxmox/internal/functions"
)

// Provider starts the name of a function of this provider.
const Provider = "provider::proxmox::"

// withProvider adds this provider's functions to others.
func withProvider(all map[string]function.Function) map[string]function.Function {
	for name, each := range map[string]function.Function{
		"gib": parser(functions.GiB), "split_list": parser(functions.SplitList), "ipconfig": parser(functions.IPConfig),
		"cicustom": parser(functions.CICustom), "startup": parser(functions.Startup), "nullif": nullIf,
		"vm_ip":        ofTexts(2, func(texts []string) (*functions.IP, error) { return functions.VMIP(texts[0], texts[1]), nil }),
		"container_ip": ofTexts(2, func(texts []string) (*functions.IP, error) { return functions.ContainerIP(texts[0], texts[1]), nil }),
	} {
		all[Provider+name] = each
	}
	return all
}

var anything = function.Parameter{Type: cty.DynamicPseudoType, AllowNull: true, AllowDynamicType: true}

func parser[T any](parse func(string) (T, error)) function.Function {
	return ofTexts(1, func(texts []string) (T, error) { return parse(texts[0]) })
}

func ofTexts[T any](n int, compute func([]string) (T, error)) function.Function {
	return function.New(&function.Spec{
		Params: slices.Repeat([]function.Parameter{anything}, n),
		Type:   func([]cty.Value) (cty.Type, error) { return gocty.ImpliedType(new(T)) },
		Impl: func(arguments []cty.Value, typ cty.Type) (cty.Value, error) {
			texts := make([]string, n)
			for i, argument := range arguments {
				if _, err := convert.Convert(argument, cty.String); err != nil {
					return cty.NilVal, err
				}
				texts[i], _ = TextOf(argument)
			}
			result, err := compute(texts)
			if err != nil {
				return cty.NilVal, err
			}
			return gocty.ToCtyValue(result, typ)
		},
	})
}

var nullIf = function.New(&function.Spec{
	Params:   []function.Parameter{{Type: cty.String, AllowNull: true}},
	VarParam: &function.Parameter{Type: cty.String},
	Type:     function.StaticReturnType(cty.String),
	Impl: func(arguments []cty.Value, typ cty.Type) (cty.Value, error) {
		if slices.ContainsFunc(arguments[1:], arguments[0].RawEquals) {
			return cty.NullVal(typ), nil
		}
		return arguments[0], nil
	},
})
