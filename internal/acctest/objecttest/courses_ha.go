package objecttest

import (
	"net/http"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/privileges"
)

// UnderHA adds two of the lab's guests to HA.
var UnderHA = []Call{
	{http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": "vm:9000", "state": "ignored"}},
	{http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": "vm:9001", "state": "ignored"}},
}

// RuleCourse is the course of an HA rule.
var RuleCourse = Course{
	Kind: "proxmox_ha_rule", ID: "near-storage", Versions: []string{"9.2", "9.3"}, Before: UnderHA,
	scope:  privileges.Scope{"vmid": {"9000", "9001"}},
	Config: protocol.Object{"name": "near-storage", "guests": []any{9000, 9001}, "nodes": protocol.Object{"pve1": 2, "pve2": 0}},
	changes: []protocol.Object{
		{"guests": []any{9000}, "nodes": protocol.Object{"pve3": 1}, "strict": true}, {"enabled": false, "comment": "For now"}, {"enabled": true},
	},
	drift: Call{http.MethodPut, "/cluster/ha/rules/near-storage", byhand.Params{"type": "node-affinity", "nodes": "pve2"}}, driftAttribute: "nodes",
}

// AffinityRuleCourse is the course of an HA affinity rule.
var AffinityRuleCourse = Course{
	Kind: "proxmox_ha_rule", ID: "apart", Versions: []string{"9.2", "9.3"}, Before: UnderHA,
	scope:   privileges.Scope{"vmid": {"9000", "9001"}},
	Config:  protocol.Object{"name": "apart", "guests": []any{9000, 9001}, "affinity": "negative"},
	changes: []protocol.Object{{"affinity": "positive"}},
	drift:   Call{http.MethodPut, "/cluster/ha/rules/apart", byhand.Params{"type": "resource-affinity", "disable": 1}}, driftAttribute: "enabled",
}

// GroupHACourse is the course of an HA group.
var GroupHACourse = Course{
	Kind: "proxmox_ha_group", ID: "near-storage", Versions: []string{"8.4"},
	Config:  protocol.Object{"name": "near-storage", "nodes": protocol.Object{"pve1": 2, "pve2": 1}},
	changes: []protocol.Object{{"nodes": protocol.Object{"pve1": 0}, "restricted": true}, {"failback": false, "comment": "Theirs"}, {"failback": true}},
	drift:   Call{http.MethodPut, "/cluster/ha/groups/near-storage", byhand.Params{"nofailback": 1}}, driftAttribute: "failback",
}
