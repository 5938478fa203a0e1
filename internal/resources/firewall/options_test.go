package firewall

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"terraform-provider-proxmox/internal/acctest/tables"
	"terraform-provider-proxmox/internal/proxmox"
)

// parameter is an option in PVE's API schema.
type parameter struct {
	Type    string   `json:"type"`
	Enum    []string `json:"enum"`
	Minimum *int64   `json:"minimum"`
	Maximum *int64   `json:"maximum"`
}

// TestOptionsMatchAPISchema compares the table with PVE's API schema: no option is missing, and limits and
// enum values match.
func TestOptionsMatchAPISchema(t *testing.T) {
	t.Parallel()
	paths := map[string]proxmox.FirewallKind{
		"/cluster/firewall/options": proxmox.FirewallCluster, "/nodes/{node}/firewall/options": proxmox.FirewallNode,
		"/nodes/{node}/qemu/{vmid}/firewall/options": proxmox.FirewallVM, "/nodes/{node}/lxc/{vmid}/firewall/options": proxmox.FirewallContainer,
	}
	for _, version := range []int{8, 9} {
		for path, kind := range paths {
			for key, property := range tables.Declared(t, version, "PUT "+path) {
				if slices.Contains([]string{"node", "vmid", "delete", "digest"}, key) {
					continue
				}
				var p parameter
				must(t, json.Unmarshal(property, &p))
				compare(t, fmt.Sprintf("PVE %d %s %s", version, path, key), optionOf(key), kind, p)
			}
		}
	}
}

func compare(t *testing.T, name string, o option, kind proxmox.FirewallKind, p parameter) {
	t.Helper()
	if !o.appliesTo(kind) {
		t.Errorf("%s is missing", name)
		return
	}
	isText := p.Type == "string"
	if isText != (o.kind == text) || p.Type == "boolean" && o.kind != boolean {
		t.Errorf("%s has type %s in the API, but another in the table", name, p.Type)
	}
	if p.Enum != nil && !slices.Equal(slices.Sorted(slices.Values(p.Enum)), slices.Sorted(slices.Values(o.values))) {
		t.Errorf("%s is one of %v in the API, but of %v in the table", name, p.Enum, o.values)
	}
	if o.kind == number && (bound(p.Minimum) != strconv.FormatInt(o.minimum, 10) || bound(p.Maximum) != strconv.FormatInt(o.maximum, 10)) {
		t.Errorf("%s is from %s to %s in the API, but from %d to %d in the table", name, bound(p.Minimum), bound(p.Maximum), o.minimum, o.maximum)
	}
}

// bound formats a limit as the table stores it: 0 means none.
func bound(n *int64) string {
	if n == nil {
		return "0"
	}
	return strconv.FormatInt(*n, 10)
}
