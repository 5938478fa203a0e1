package settings

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// place is where a setting is stored within the value of a PVE configuration key: it is the whole value, or one
// property of a property string.
type place interface {
	// Get returns the setting's text, and whether value contains it.
	Get(value string) (text string, ok bool)
	// Put returns value with the setting changed and everything else kept.
	Put(value, text string) (string, error)
	// Drop returns value without the setting, or "" if nothing is left.
	Drop(value string) (string, error)
	// Properties returns the names that PVE accepts for the setting in a property string, the primary name first. The
	// result is nil for a setting that is the key's whole value, and empty for a setting that is only derived from
	// the value.
	Properties() []string
}

// Whole is the [place] of a setting that takes up the whole value of its PVE key. A blank value counts as unset,
// because PVE returns an empty value as one space.
type Whole struct{}

// Get returns the setting's text.
func (Whole) Get(value string) (string, bool) { return value, strings.TrimSpace(value) != "" }

// Put returns value with the setting changed.
func (Whole) Put(_, text string) (string, error) { return text, nil }

// Drop returns value without the setting.
func (Whole) Drop(string) (string, error) { return "", nil }

// Properties returns nil, because the setting is the whole value.
func (Whole) Properties() []string { return nil }

// Prop is the place of a setting that is one property of a property string.
type Prop struct {
	Name string
	// Aliases are other names that PVE accepts for the property.
	Aliases []string
	// Bare is set if the property may be written first, without its name.
	Bare bool
	// Named is set for a bare property that PVE's web interface only understands with its name. A value that is already
	// there without the name stays as it is.
	Named bool
	// Off is set for a property that PVE requires whenever the string has any other property. It is the value to write
	// instead of dropping the property in that case.
	Off string
	// Head is another property, written first and without its name, that PVE requires whenever this property is
	// present. If the string lacks that property, Put adds it with its [Prop.Off] value.
	Head *Prop
	// Essential is set if the key cannot exist without this property, so that dropping it drops the
	// key.
	Essential bool
}

// Get returns the setting's text.
func (p Prop) Get(value string) (string, bool) {
	props, err := codec.ParseProps(value)
	if err != nil {
		return "", false
	}
	return props.Get(p.keyIn(props))
}

// Put returns value with the setting changed.
func (p Prop) Put(value, text string) (string, error) {
	if p.Head != nil {
		if _, said := p.Head.Get(value); !said {
			var err error
			if value, err = p.Head.Put(value, p.Head.Off); err != nil {
				return "", err
			}
		}
	}
	props, err := codec.ParseProps(value)
	if err != nil {
		return "", err
	}
	key := p.keyIn(props)
	if had, _ := props.Get(key); p.Named && key == "" && had != text {
		props.Delete(key)
		key = p.Name
	}
	if err := props.Set(key, text); err != nil {
		return "", err
	}
	return Render(props), nil
}

// Drop returns value without the setting.
func (p Prop) Drop(value string) (string, error) {
	if p.Essential {
		return "", nil
	}
	props, err := codec.ParseProps(value)
	if err != nil {
		return "", err
	}
	props.Delete(p.keyIn(props))
	if rest := Render(props); rest == "" || p.Off == "" {
		return rest, nil
	}
	return p.Put(value, p.Off)
}

// Properties returns the name and its aliases.
func (p Prop) Properties() []string { return append([]string{p.Name}, p.Aliases...) }

// keyIn returns the name under which the property is stored in a parsed property string. That is the primary name or an
// alias, whichever is present. If none is present, it is "" for a property that may be written without its name, and
// otherwise the primary name.
func (p Prop) keyIn(props codec.Props) string {
	for _, name := range p.Properties() {
		if _, named := props.Get(name); named {
			return name
		}
	}
	if p.Bare {
		return ""
	}
	return p.Name
}

// Render formats a property string.
func Render(props codec.Props) string {
	var parts []string
	for _, each := range props.All() {
		parts = append(parts, each.String())
	}
	return strings.Join(parts, ",")
}

// IPAddress and IPMethod are the places of two settings that share a property of ipconfigN. The property contains
// either a CIDR address or the name of a method, such as dhcp.
type (
	// IPAddress is the place of the static address.
	IPAddress struct {
		Prop
		// Gateway names the gateway property if PVE rejects a gateway without a static address, and is "" otherwise.
		Gateway string
	}
	// IPMethod is the place of the method by which the address is assigned.
	IPMethod struct {
		Prop
		// Gateway names the gateway property, which is allowed only with a static address.
		Gateway string
		// Others lists the methods besides static. PVE also stores "manual" for a VM, but does not use it there.
		Others []string
	}
)

// MethodStatic is the IP method of a device that has a static address.
const MethodStatic = "static"

// Get returns the address, if the property contains one.
func (p IPAddress) Get(value string) (string, bool) {
	text, ok := p.Prop.Get(value)
	return text, ok && strings.Contains(text, "/")
}

// Get returns the method, which is static if the property contains an address.
func (p IPMethod) Get(value string) (string, bool) {
	text, ok := p.Prop.Get(value)
	if strings.Contains(text, "/") {
		return MethodStatic, true
	}
	return text, ok && slices.Contains(p.Others, text)
}

// Put returns value with the method changed.
func (p IPMethod) Put(value, text string) (string, error) {
	if text != MethodStatic {
		value, err := Prop{Name: p.Gateway}.Drop(value)
		if err != nil {
			return "", err
		}
		return p.Prop.Put(value, text)
	}
	if current, ok := p.Prop.Get(value); !ok || !strings.Contains(current, "/") {
		return "", fmt.Errorf("%s: the method %q needs an address", p.Name, MethodStatic)
	}
	return value, nil
}

// Drop removes the method. It keeps a static address, which belongs to the [IPAddress] setting.
func (p IPMethod) Drop(value string) (string, error) {
	if current, ok := p.Prop.Get(value); ok && strings.Contains(current, "/") {
		return value, nil
	}
	return p.Prop.Drop(value)
}

// Revert copies the IP address or method, such as dhcp, from the property string baseline into value. If the result has
// no static address, it also drops a gateway that PVE would reject.
func (p IPAddress) Revert(value, baseline string) (string, error) {
	value, err := p.copyFrom(value, baseline)
	if _, isStatic := p.Get(value); isStatic || p.Gateway == "" || err != nil {
		return value, err
	}
	return Prop{Name: p.Gateway}.Drop(value)
}

// Revert copies the IP address or method, such as dhcp, from the property string baseline into value. If value has no
// gateway, it copies that too, because writing a method other than static removes the gateway.
func (p IPMethod) Revert(value, baseline string) (string, error) {
	gateway := Prop{Name: p.Gateway}
	value, err := p.copyFrom(value, baseline)
	if _, hasGateway := gateway.Get(value); hasGateway || err != nil {
		return value, err
	}
	return gateway.copyFrom(value, baseline)
}

// copyFrom copies this property from the second property string into the first, and returns the result. If the second
// string lacks the property, it is dropped from the first.
func (p Prop) copyFrom(value, other string) (string, error) {
	if text, isSet := p.Get(other); isSet {
		return p.Put(value, text)
	}
	return p.Drop(value)
}
