package apischema

import (
	"encoding/json"
	"fmt"
	"maps"
)

const optionalBoolean = `{"type":"boolean","optional":1}`

// Add93 adds the differences of PVE 9.3 to the schema of 9.2. They are written in the JSON of PVE's schema.
func (s *Schema) Add93() {
	s.addObjectsOf93()

	s.setKey("next-id", "unique", optionalBoolean, "PUT /cluster/options")
	s.setKey("next-id", "enforce", optionalBoolean, "PUT /cluster/options")

	s.setParameter("allow-identity-mismatch", `{"type":"boolean","optional":1,"requires":"archive"}`, "POST /nodes/{node}/qemu")
	s.setParameter("allow-identity-mismatch", optionalBoolean, "POST /nodes/{node}/lxc")
	s.setParameter("skip-config-check", optionalBoolean, "POST /nodes/{node}/qemu/{vmid}/migrate")

	s.setKey("watchdog", "model", `{"type":"string","default_key":1,"enum":["i6300esb"],"optional":1}`,
		"POST /nodes/{node}/qemu", "POST /nodes/{node}/qemu/{vmid}/config", "PUT /nodes/{node}/qemu/{vmid}/config")

	s.setParameter("tag", `{"type":"integer","minimum":2,"maximum":4094,"optional":1}`, "POST /cluster/sdn/zones", "PUT /cluster/sdn/zones/{zone}")
	s.setParameter("bridge", `{"type":"string","format":"pve-iface","maxLength":15,"optional":1}`, "POST /cluster/sdn/zones", "PUT /cluster/sdn/zones/{zone}")
	s.setParameter("alias", `{"type":"string","pattern":"[\\pL\\w (-@\\[\\]^]{0,256}","optional":1}`, "POST /cluster/sdn/vnets", "PUT /cluster/sdn/vnets/{vnet}")
	s.setParameter("isis-domain", `{"type":"string","pattern":"[a-zA-Z0-9][a-zA-Z0-9_.-]*","optional":1}`,
		"POST /cluster/sdn/controllers", "PUT /cluster/sdn/controllers/{controller}")

	for _, name := range []string{"protection_synflood_burst", "protection_synflood_rate"} {
		s.Methods["PUT /nodes/{node}/firewall/options"].Parameters.Properties[name].Maximum = "1000000"
	}

	s.setPermissions(`{"check":["perm","/nodes/{node}/certificates",["Sys.Modify"]]}`,
		"POST /nodes/{node}/certificates/custom", "DELETE /nodes/{node}/certificates/custom",
		"POST /nodes/{node}/certificates/acme/certificate", "PUT /nodes/{node}/certificates/acme/certificate",
		"DELETE /nodes/{node}/certificates/acme/certificate")
}

// setParameter adds a parameter to methods, or replaces it.
func (s *Schema) setParameter(name, definition string, methods ...string) {
	for _, method := range methods {
		s.Methods[method].Parameters.Properties[name] = decode[Property](definition)
	}
}

// setKey adds a key to a parameter that is a property string, or replaces it.
func (s *Schema) setKey(parameter, key, definition string, methods ...string) {
	for _, method := range methods {
		format := &s.Methods[method].Parameters.Properties[parameter].Format
		format.Keys = maps.Clone(format.Properties()) // All versions share the keys of a named format.
		format.Keys[key] = decode[Property](definition)
	}
}

// setPermissions replaces the permission check of methods.
func (s *Schema) setPermissions(definition string, methods ...string) {
	for _, method := range methods {
		s.Methods[method].Permissions = decode[Permissions](definition)
	}
}

func decode[T Property | Permissions](definition string) *T {
	var decoded T
	if err := json.Unmarshal([]byte(definition), &decoded); err != nil {
		panic(fmt.Errorf("the definition %s: %w", definition, err))
	}
	return &decoded
}
