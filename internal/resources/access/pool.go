package access

import (
	"context"
	"slices"
	"strings"
	"unicode"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var pool = objects.Kind{
	Name: "pool", Noun: "pool", Plural: "pools", ID: "{name}",
	Doc: "Manages a resource pool, which groups guests and storages.\n\nPermissions on a pool apply to all its members. " +
		"A guest joins with its `pool` attribute, and a storage with `proxmox_pool_storage`. Only an empty pool can be destroyed.",
	List: "/pools", Item: poolPath, Lookup: objects.ItemOnChange, Updates: objects.UnsetByEmpty,
	Scopes:      map[string]string{"pool": "name"},
	HideInQuery: func(pool proxmox.Object) bool { return records.IsReservation(pool["poolid"]) },
	Settings: settings.Group{Settings: []settings.Setting{
		{
			Name: "name", Key: "poolid", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: settings.Text{Validators: []validator.String{validators.PoolName()}},
			Doc:  "The pool's name. A nested pool is named with its parents, such as `prod/web`, up to three levels deep.",
		},
		{Name: "comment", Key: "comment", Place: settings.Whole{}, Form: userText, Doc: "What the pool is for."},
	}},
	Planned: objects.PlannedKeys(), Check: checkPool, Deletion: objects.Deletion{Affects: warnOfPoolACL, UsedBy: membersOfPool},
}

// checkPool rejects a new name that PVE 9 does not accept.
func checkPool(ctx context.Context, c *objects.Change) {
	name := c.Plan.Text("name")
	leaf := name[strings.LastIndex(name, "/")+1:]
	if leaf == "" || name == c.State.Text("name") || unicode.IsLetter(rune(leaf[0])) {
		return
	}
	if version, err := c.Client.Cluster.Version(ctx); err == nil && version.AtLeast(9, 0) {
		c.Diags.AddAttributeError(path.Root("name"), "Invalid pool name", "In Proxmox VE 9 and later, the name of a new pool must start with a letter.")
	}
}

// warnOfPoolACL warns of the ACL entries that are deleted with a pool. PVE keeps those of a nested pool
// until the top-level pool is deleted.
func warnOfPoolACL(ctx context.Context, c *objects.Change) {
	if name := c.State.Text("name"); !strings.Contains(name, "/") {
		inuse.WarnOfACLEntries(ctx, c, "pool "+name, func(line proxmox.Object) bool { return strings.HasPrefix(line["path"]+"/", "/pool/"+name+"/") })
	}
}

// membersOfPool returns the guests, storages and nested pools of a pool that the token can see.
func membersOfPool(ctx context.Context, c *objects.Change) ([]string, error) {
	name := c.State.Text("name")
	found, err := c.Client.Objects.Read(ctx, poolPath, map[string]string{"poolid": name}, nil)
	if err != nil || len(found) != 1 {
		return nil, err
	}
	var members []string
	for _, member := range proxmox.NestedObjects(found[0]["members"]) {
		if member["type"] == "storage" {
			members = append(members, "storage "+member["storage"])
		} else {
			members = append(members, "guest "+member["vmid"])
		}
	}
	all, err := c.Client.View.List(ctx, "/pools", nil, nil)
	for _, each := range all {
		if strings.HasPrefix(each["poolid"], name+"/") {
			members = append(members, "pool "+each["poolid"])
		}
	}
	slices.Sort(members)
	return slices.Compact(members), err
}
