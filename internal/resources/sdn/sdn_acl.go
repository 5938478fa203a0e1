package sdn

import (
	"context"
	"strings"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
)

// aclOfZone leaves out the entries of the zone's VNets, which are deleted or moved with those.
func aclOfZone(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	return lostACLEntries(ctx, c, "SDN zone", func(entry proxmox.Object) bool { return entry["path"] == "/sdn/zones/"+c.State.Text("name") })
}

func aclOfVNet(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	return lostACLEntries(ctx, c, "VNet", entriesWithin("/sdn/zones/"+c.State.Text("zone")+"/"+c.State.Text("name")))
}

func aclOfController(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	return lostACLEntries(ctx, c, "SDN controller", entriesWithin("/sdn/controllers/"+c.State.Text("name")))
}

func aclOfFabric(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	return lostACLEntries(ctx, c, "SDN fabric", entriesWithin("/sdn/fabrics/"+c.State.Text("name")))
}

// entriesWithin selects the ACL entries on a path and below it.
func entriesWithin(path string) func(proxmox.Object) bool {
	return func(entry proxmox.Object) bool { return strings.HasPrefix(entry["path"]+"/", path+"/") }
}

// lostACLEntries returns the ACL entries that PVE deletes, since 9.3, when the SDN is applied without an object.
func lostACLEntries(ctx context.Context, c *objects.Change, noun string, selects func(proxmox.Object) bool) ([]objects.User, objects.Effect) {
	if c.IsRecreated() {
		return nil, objects.Effect{}
	}
	if version, err := c.Client.Cluster.Version(ctx); err != nil || !version.AtLeast(9, 3) {
		return nil, objects.Effect{}
	}
	entries, effect := inuse.ACLEntriesOf(ctx, c, noun+" "+c.State.Text("name")+" when the SDN is applied", selects)
	if effect.Afterwards != "" {
		effect.Afterwards = effect.Consequence // The deletion is still pending then.
	}
	return entries, effect
}
