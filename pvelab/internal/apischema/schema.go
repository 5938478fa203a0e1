// Package apischema reads the schema of the Proxmox VE API, and verifies parameters and
// property strings against it as PVE does.
package apischema

import (
	"bytes"
	"embed"
	"encoding/json"
	"fmt"
)

//go:embed *.jsonl
var schemaFiles embed.FS

// Dialect describes how PVE versions differ in verifying parameters.
type Dialect struct {
	// BareBooleans makes a property string's default key also accept "yes" and "on".
	BareBooleans bool
	// RequiredByText selects the newer message for a missing parameter that another one requires.
	RequiredByText bool
	// NestedVirtFlag allows the CPU flag nested-virt.
	NestedVirtFlag bool
	// AgentPrivileges allows the VM.GuestAgent privileges instead of VM.Monitor.
	AgentPrivileges bool
	// FormatsOf93 selects the named formats of PVE 9.3: more content types, one model of watchdog, and
	// other messages for the IDs of the SDN and the addresses of firewall rules.
	FormatsOf93 bool
	// PlainVariants names a variant's parameter in an error without its variant.
	PlainVariants bool
}

// Schema describes PVE's whole API, including methods that the lab does not serve.
type Schema struct {
	// Methods are keyed by HTTP method and path, such as "GET /version".
	Methods map[string]*Method
}

// Method is one method of PVE's API: its parameters and who may call it.
type Method struct {
	Method      string       `json:"method"`
	Path        string       `json:"path"`
	Name        string       `json:"name"`
	Parameters  Property     `json:"parameters"`
	Permissions *Permissions `json:"permissions"`
	Protected   int          `json:"protected"`
	ProxyTo     string       `json:"proxyto"`
	AllowToken  *int         `json:"allowtoken"`
	dialect     Dialect
}

// Permissions is a method's permission check: a kind of user, or an expression.
type Permissions struct {
	User  string `json:"user"`
	Check []any  `json:"check"`
}

// RootIndex is the only method that PVE's schema omits.
const RootIndex = "GET /"

// Read reads an embedded schema: "8" for PVE 8.4, "9" for 9.2, or "9.3".
func Read(version string, dialect Dialect) (*Schema, error) {
	name := version + ".jsonl"
	raw, err := schemaFiles.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("embedded schema: %w", err)
	}
	s := &Schema{Methods: map[string]*Method{RootIndex: {
		Method: "GET", Path: "/", Name: "index", dialect: dialect, Permissions: &Permissions{User: "all"},
		Parameters: Property{Additional: json.RawMessage("0")},
	}}}
	dec := json.NewDecoder(bytes.NewReader(raw))
	for dec.More() {
		m := &Method{}
		if err := dec.Decode(m); err != nil {
			return nil, fmt.Errorf("embedded schema %s: %w", name, err)
		}
		m.setDialect(dialect)
		s.Methods[m.Method+" "+m.Path] = m
	}
	return s, nil
}
