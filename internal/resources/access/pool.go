package access

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase/run"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var pool = objects.Kind{
	Name: "pool", Noun: "pool", Plural: "pools", ID: "{name}", IsReplacedIfUnknown: true,
	Doc: "Manages a resource pool, which groups guests and storages.\n\nPermissions on a pool apply to all its members. " +
		"A guest joins with its `pool` attribute, and leaves with `pool = \"\"`. A storage joins with `proxmox_pool_storage`, and a VNet with `proxmox_pool_vnet`. Only an empty pool can be destroyed. Its guests can leave it in the same apply if the token has `VM.Allocate` and `VM.Audit` on `/vms`.",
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
	Planned: objects.PlannedKeys(), Check: checkPool,
	Deletion: objects.Deletion{Users: []objects.Use{{Find: aclEntriesOfPool}, objects.GuardedByPVE(membersOfPool).WithAdvice(leavingAPool)}, Release: releaseGuests},
}

const leavingAPool = `A guest leaves it if you set its pool to another one, or to "" for none. A VNet leaves it with its proxmox_pool_vnet, or in Proxmox VE.`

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

// aclEntriesOfPool returns the ACL entries that are deleted with a pool. PVE keeps those of a nested pool
// until the top-level pool is deleted.
func aclEntriesOfPool(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	if name := c.State.Text("name"); !strings.Contains(name, "/") {
		return inuse.ACLEntriesOf(ctx, c, "pool "+name, func(line proxmox.Object) bool { return strings.HasPrefix(line["path"]+"/", "/pool/"+name+"/") })
	}
	return nil, objects.Effect{}
}

// membersOfPool returns the guests, storages, VNets and nested pools of a pool that the token can see.
func membersOfPool(ctx context.Context, c *objects.Change) ([]objects.User, error) {
	name := c.State.Text("name")
	found, err := c.Client.Objects.Read(ctx, poolPath, map[string]string{"poolid": name}, nil)
	if err != nil || len(found) != 1 {
		return nil, err
	}
	var members []objects.User
	for _, member := range proxmox.NestedObjects(found[0]["members"]) {
		switch member["type"] {
		case "storage":
			members = append(members, objects.User{Resource: run.ResourceID{Type: "pool_storage", ID: name + ":" + member["storage"]}, Name: "storage " + member["storage"]})
		case "network":
			members = append(members, objects.User{Resource: run.ResourceID{Type: "pool_vnet", ID: name + ":" + vnetOf(member)}, Name: "VNet " + strings.TrimPrefix(member["network"], "vnet/")})
		case "qemu", "lxc":
			vmid, _ := strconv.Atoi(member["vmid"])
			members = append(members, objects.Guest(vmid, ""))
		}
	}
	slices.SortFunc(members, func(a, b objects.User) int { return strings.Compare(a.Name, b.Name) })
	nested, err := inuse.NamesWhere(ctx, c.Client, "/pools", "poolid", func(each proxmox.Object) bool { return strings.HasPrefix(each["poolid"], name+"/") })
	return append(members, objects.Users("pool", "pool", nested)...), err
}

// releaseGuests empties a pool that has only guests whose plans take them out of it. The CLI holds their updates back
// until the pool is deleted. A token that has its privileges through the pool would lose those guests.
func releaseGuests(ctx context.Context, c *objects.Change) (bool, error) {
	leaving := leavingGuests(ctx, c)
	for _, guest := range leaving {
		if err := lifecycle.MoveToPool(ctx, c.Client, guest, ""); err != nil {
			return false, fmt.Errorf("guest %d could not leave it: %w", guest.VMID, err)
		}
	}
	return len(leaving) > 0, nil
}

// leavingGuests returns the members of a pool, or nil unless each is known to be a guest that may be released.
func leavingGuests(ctx context.Context, c *objects.Change) (leaving []proxmox.Guest) {
	granted, err := c.Client.View.Permissions(ctx)
	if err != nil || !granted.Below("/vms", "VM.Allocate") || !granted.Below("/vms", "VM.Audit") {
		return nil
	}
	members, err := membersOfPool(ctx, c)
	if err != nil {
		return nil
	}
	for _, member := range members {
		guest, isLeaving := leavingGuest(ctx, c, member)
		if !isLeaving {
			return nil
		}
		leaving = append(leaving, guest)
	}
	return leaving
}

// leavingGuest reports whether a member of a pool is the guest that the apply has yet to take out of it.
func leavingGuest(ctx context.Context, c *objects.Change, member objects.User) (proxmox.Guest, bool) {
	vmid, _ := strconv.Atoi(member.Resource.ID)
	blocker := objects.Blocker{VMID: vmid, Tie: run.Tie{References: []run.Reference{{Device: inuse.Pool, Name: c.State.Text("name")}}}}
	if member.Resource != run.GuestID(vmid) || !blocker.WillLeave(ctx, c.Data()) {
		return proxmox.Guest{}, false
	}
	listed, _, _ := c.Client.View.Guest(ctx, vmid) // The gate rejects a guest that is not listed.
	guest, err := c.Client.Gate.Marked(ctx, guestconfig.Kind(listed.Type), vmid)
	return guest, err == nil && guest.UID == blocker.PlannedUID(ctx)
}

const poolPath = "/pools?{poolid}"

// poolOfMember is the row that names the pool of a membership.
var poolOfMember = settings.Setting{
	Name: "pool", Key: "poolid", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
	Form: settings.Text{Validators: []validator.String{validators.PoolName()}}, Doc: "The pool's name.",
}

// readMembers returns the memberships of one type in one pool, or in all that the token can see.
func readMembers(ctx context.Context, client *proxmox.Client, names map[string]string, typ string, refresh bool, keysOf func(member proxmox.Object) proxmox.Object) ([]proxmox.Object, error) {
	pools := objects.Parents{List: "/pools", Key: "poolid", ChildKey: "poolid"}
	return pools.Children(ctx, client, names, refresh, func(name string) (memberships []proxmox.Object, _ error) {
		found, err := objects.Read(ctx, client, poolPath, map[string]string{"poolid": name}, nil, refresh)
		for _, pool := range found {
			for _, member := range proxmox.NestedObjects(pool["members"]) {
				if member["type"] != typ { // Not in the request, because PVE before 9.3 rejects the type network.
					continue
				}
				keys := keysOf(member)
				keys["poolid"] = name
				memberships = append(memberships, keys)
			}
		}
		return memberships, err
	})
}

// changeMembers updates the pool of a membership.
func changeMembers(ctx context.Context, client *proxmox.Client, membership settings.Document, params url.Values) error {
	_, err := client.Objects.Change(ctx, http.MethodPut, poolPath, map[string]string{"poolid": membership.Text("pool")}, params)
	return err
}
