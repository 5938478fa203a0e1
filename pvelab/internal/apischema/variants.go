package apischema

import "maps"

// variants is a schema whose parameters depend on a type: PVE writes the rules of
// HA that way.
type variants struct {
	AllOf        []*Property `json:"allOf"`
	OneOf        []*Property `json:"oneOf"`
	TypeProperty string      `json:"type-property"`
	TypeSchema   *Property   `json:"type-property-schema"`
	Instance     string      `json:"instance-type"`
}

// chosen is the schema of a call's parameters: the variants that its type names,
// joined.
func (p *Property) chosen(raw map[string]any) *Property {
	if p.AllOf == nil && p.OneOf == nil {
		return p
	}
	out := &Property{Type: "object", Additional: []byte("0"), Properties: map[string]*Property{}}
	for _, part := range p.AllOf {
		maps.Copy(out.Properties, part.chosen(raw).Properties)
	}
	if p.TypeProperty != "" {
		out.Properties[p.TypeProperty] = p.TypeSchema
	}
	for _, variant := range p.OneOf {
		if raw[p.TypeProperty] == variant.Instance {
			maps.Copy(out.Properties, variant.Properties)
		}
	}
	return out
}

// variantOf is how errors name the variant that has a property, "" for one that all have.
func (p *Property) variantOf(name string, raw map[string]any) string {
	for _, part := range p.AllOf {
		if variant := part.variantOf(name, raw); variant != "" {
			return variant
		}
	}
	for _, variant := range p.OneOf {
		if raw[p.TypeProperty] == variant.Instance && variant.Properties[name] != nil {
			return "oneOf[" + variant.Instance + "]."
		}
	}
	return ""
}
