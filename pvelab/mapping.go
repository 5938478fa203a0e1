package pvelab

import (
	"cmp"
	"fmt"
	"net/http"

	"terraform-provider-proxmox/pvelab/internal/sectiontypes"
)

// mappingPrivileges are the privileges of which any one makes a mapping visible.
var mappingPrivileges = words("Mapping.Modify Mapping.Use Mapping.Audit")

func (l *Lab) routeMappings() {
	l.handle("GET", "/cluster/mapping", func(*call) (any, error) { return subdirs("name", "dir", "pci", "usb"), nil })
	l.handle("GET", "/nodes/{node}/hardware/pci", pciList)
	l.serve(mappingKind("pci", "pci", "hardware", words("description mdev live-migration-capable")))
	l.serve(mappingKind("usb", "usb", "hardware", words("description")))
	l.serve(mappingKind("dir", "directory", "directory", words("description")))
}

// mappingKind describes the mappings of one device type. An update must resend the whole map,
// because PVE validates it like a creation.
func mappingKind(name, file, what string, optional []string) *objectKind {
	return &objectKind{
		list: "/cluster/mapping/" + name, key: "id", file: "mapping/" + file + ".cfg",
		types:      map[string]sectiontypes.Properties{name: {Required: words("map"), Optional: optional}},
		withDigest: true,
		exists:     idError(name + " ID '%s' already defined"),
		missing: map[string]idErrorFunc{
			http.MethodGet: idError("mapping '%s' not found"),
			http.MethodPut: idError(name + " ID '%s' does not exist"),
		},
		errorPrefix: map[string]string{
			http.MethodPost: "create " + what + " mapping failed",
			http.MethodPut:  "update " + what + " mapping failed",
		},
		check: checkMap, checkFirst: true,
		visible: func(c *call, id string, _ params) bool {
			return c.canAny("/mapping/"+name+"/"+id, mappingPrivileges...)
		},
		listed: func(c *call, id string, shown map[string]any) {
			if node := c.params.str("check-node"); node != "" {
				key := "checks"
				if name == "usb" {
					key = "errors"
				}
				shown[key] = c.lab.mappingChecks(name, id, node, shown)
			}
		},
	}
}

// checkMap rejects a change without a map, and two directories on one node.
func checkMap(c *call, _ string, conf params) error {
	if !c.params.has("map") {
		return fail("missing value for required option 'map'")
	}
	if conf["type"] != "dir" {
		return nil
	}
	for _, node := range c.lab.configuredNodes() {
		if n := len(mappedTo(conf["map"], node)); n > 1 {
			return fail("Node '%s' is specified %d times.", node, n)
		}
	}
	return nil
}

// mappedTo returns a map's entries for a node.
func mappedTo(all any, node string) []map[string]string {
	var out []map[string]string
	entries, _ := all.([]string)
	for _, entry := range entries {
		if pairs := parsePairs(entry); pairs["node"] == node {
			out = append(out, pairs)
		}
	}
	return out
}

// mappingChecks returns a node's check results for its entries of a mapping. The lab's nodes have every
// directory and no USB devices.
func (l *Lab) mappingChecks(kind, id, node string, shown map[string]any) []map[string]any {
	entries := mappedTo(shown["map"], node)
	out := []map[string]any{}
	say := func(severity, format string, a ...any) {
		out = append(out, map[string]any{"severity": severity, "message": fmt.Sprintf(format, a...)})
	}
	if len(entries) == 0 {
		say("warning", "No mapping for node %s.", node)
	}
	for _, entry := range entries {
		switch kind {
		case "pci":
			if why := cmp.Or(l.nodes[node], &noNode).pciMismatch(id, entry, shown["mdev"] == 1); why != "" {
				say("error", "Invalid configuration: %s\n", why)
			}
		case "usb":
			say("error", "Invalid configuration: usb device '%s' not found\n", orDefault(entry["path"], entry["id"]))
		}
	}
	return out
}

// noNode is a placeholder for a node that is not in the cluster.
var noNode node
