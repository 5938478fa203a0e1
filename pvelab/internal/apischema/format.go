package apischema

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"strings"
	"sync"

	"terraform-provider-proxmox/pvelab/internal/formats"
)

//go:embed formats.json
var formatsJSON []byte

// PropertyFormats returns the keys of the property strings that the schema refers to only by name.
var PropertyFormats = sync.OnceValue(readPropertyFormats)

func readPropertyFormats() map[string]map[string]*Property {
	var all map[string]map[string]*Property
	if err := json.Unmarshal(formatsJSON, &all); err != nil {
		panic(fmt.Errorf("embedded formats.json: %w", err))
	}
	return all
}

// Properties returns the keys of a property string, or nil for any other format.
func (f Format) Properties() map[string]*Property {
	if f.Keys != nil {
		return f.Keys
	}
	if keys := PropertyFormats()[f.Name]; keys != nil {
		return keys
	}
	return PropertyFormats()[formats.Base(f.Name)]
}

// KnownFormat reports whether values of a named format are checked.
func KnownFormat(name string) bool {
	return formats.Known(name) || Format{Name: name}.Properties() != nil
}

// checkFormat checks a value against a format. An unknown format accepts any value.
func checkFormat(f Format, value, path string, dialect Dialect) error {
	keys := f.Properties()
	if keys == nil {
		return formats.Check(f.Name, value)
	}
	parsed, err := ParsePropertyString(keys, value, path, dialect)
	if err != nil {
		return err
	}
	return formats.CheckProperties(f.Name, parsed)
}

// setDialect points a method's formats to those of its PVE version, and resolves pve-qm-ide, the
// format of cdrom, to that of the IDE drives.
func (m *Method) setDialect(dialect Dialect) {
	m.dialect = dialect
	older := map[string]bool{"pve-vm-cpu-conf": !dialect.NestedVirtFlag, "pve-priv-list": !dialect.AgentPrivileges}
	for _, name := range []string{"pve-sdn-zone-id", "pve-sdn-vnet-id", "pve-fw-addr-spec", "pve-qm-watchdog"} {
		older[name] = !dialect.FormatsOf93
	}
	props := m.Parameters.Properties
	for _, p := range props {
		if older[p.Format.Name] {
			p.Format.Name += formats.OlderSuffix
		}
		if suffix, ok := strings.CutPrefix(p.Format.Name, formats.Content); ok && !dialect.FormatsOf93 {
			p.Format.Name = formats.Content + formats.OlderSuffix + suffix
		}
		if ide := props["ide[n]"]; p.Format.Name == "pve-qm-ide" && ide != nil {
			p.Format = ide.Format
		}
	}
}
