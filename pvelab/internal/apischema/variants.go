package apischema

import (
	"maps"
	"slices"
)

// variants is a schema whose parameters depend on a type property. PVE uses it for HA rules, SDN
// fabrics and, since 9.3, storages.
type variants struct {
	AllOf        []*Property `json:"allOf"`
	OneOf        []*Property `json:"oneOf"`
	TypeProperty string      `json:"type-property"`
	TypeSchema   *Property   `json:"type-property-schema"`
	Instance     string      `json:"instance-type"`
	Instances    []string    `json:"instance-types"`
}

// chosen returns the schema for a call's parameters, by merging the variants that its type selects.
func (p *Property) chosen(raw map[string]any) *Property {
	if p.AllOf == nil && p.OneOf == nil {
		return p.withChosenProperties(raw)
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

// withChosenProperties replaces each parameter that has variants of its own with the one that the call's type
// selects. If there is none, the parameter is unknown.
func (p *Property) withChosenProperties(raw map[string]any) *Property {
	out := p
	for name, property := range p.Properties {
		if property.OneOf == nil || property.TypeProperty == "" {
			continue
		}
		copied := *out
		copied.Properties = maps.Clone(out.Properties)
		out = &copied
		delete(out.Properties, name)
		for _, variant := range property.OneOf {
			if instance, _ := raw[property.TypeProperty].(string); slices.Contains(variant.Instances, instance) {
				out.Properties[name] = variant
			}
		}
	}
	return out
}

// ParametersFor returns the parameters that a method has for one type of object.
func (m *Method) ParametersFor(kind string) map[string]*Property {
	return m.Parameters.chosen(map[string]any{"type": kind}).Properties
}

// variantOf returns the prefix by which errors name a property's variant, or "" for a property
// common to all variants.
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
