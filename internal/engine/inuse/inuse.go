// Package inuse finds the guests, objects and ACL entries that refer to an object, for the
// warnings of a plan that destroys or replaces it.
package inuse

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// GuestUse describes how guests refer to an object. PVE deletes a bridge, a VNet or a mapping even
// if guests still use it.
type GuestUse struct {
	// Slot is the prefix of the PVE keys of the devices to check, such as "net".
	Slot string
	// Property is the property of such a device that refers to the object, such as "bridge".
	Property settings.Prop
	// Names are the values of Property that count as a use of the object.
	Names []string
	// OnNode selects guests by their node. If nil, all guests are checked.
	OnNode func(node string) bool
	// OnlyRunning leaves out the guests that are stopped.
	OnlyRunning bool
	// OnlyVMs skips containers, which saves reading their configurations.
	OnlyVMs bool
	// Matches optionally reports whether a guest uses the object. If it is set, Slot, Property and Names are ignored.
	Matches func(*guestconfig.Config) bool
	// Strands, if set, reports whether a guest's use of the object prevents the object's deletion.
	Strands func(*guestconfig.Config) bool
}

// AttachedTo returns a GuestUse that finds the guests with a network device on one of the bridges or VNets.
func AttachedTo(bridges ...string) GuestUse {
	return GuestUse{Slot: "net", Property: settings.Prop{Name: "bridge"}, Names: bridges}
}

func (u GuestUse) isIn(config *guestconfig.Config) bool {
	if u.Matches != nil {
		return u.Matches(config)
	}
	for _, values := range []map[string]string{config.Current, config.Pending} {
		for key, value := range values {
			if strings.TrimRight(key, "0123456789") != u.Slot {
				continue
			}
			if name, _ := u.Property.Get(value); slices.Contains(u.Names, name) {
				return true
			}
		}
	}
	return false
}

// skips reports whether OnNode, OnlyRunning or OnlyVMs excludes a guest, so that its configuration need not be read.
func (u GuestUse) skips(guest proxmox.Resource) bool {
	isOnOtherNode := u.OnNode != nil && !u.OnNode(guest.Node)
	isSkippedAsStopped := u.OnlyRunning && !guest.IsUp()
	isSkippedAsContainer := u.OnlyVMs && guestconfig.Kind(guest.Type) != guestconfig.KindVM
	return isOnOtherNode || isSkippedAsStopped || isSkippedAsContainer
}

// configReads is the number of guest configurations read concurrently.
const configReads = 8

// Configs returns the configurations of the visible guests that use the object, by ascending VMID. If a guest cannot be
// read, it returns the others along with the error.
func (u GuestUse) Configs(ctx context.Context, client *proxmox.Client) ([]*guestconfig.Config, error) {
	all, err := client.View.Guests(ctx)
	if err != nil {
		return nil, err
	}
	all = slices.SortedFunc(slices.Values(all), func(a, b proxmox.Resource) int { return a.VMID - b.VMID })
	found := make([]*guestconfig.Config, len(all))
	var reads errgroup.Group
	reads.SetLimit(configReads)
	for i, guest := range all {
		if u.skips(guest) {
			continue
		}
		reads.Go(func() error {
			config, err := client.View.GuestConfig(ctx, guestconfig.Kind(guest.Type), guest.Node, guest.VMID)
			if err == nil && u.isIn(config) {
				found[i] = config
			}
			if client.HasLeft(ctx, guest.VMID, err) {
				return nil
			}
			return err
		})
	}
	err = reads.Wait()
	return slices.DeleteFunc(found, func(config *guestconfig.Config) bool { return config == nil }), err
}

// UserOf returns a guest as an [objects.User], that is, as a dependent of an object.
func UserOf(config *guestconfig.Config) objects.User {
	return objects.Guest(config.VMID, cmp.Or(config.Current["name"], config.Current["hostname"]))
}

func (u GuestUse) guests(ctx context.Context, c *objects.Change) ([]objects.User, error) {
	configs, err := u.Configs(ctx, c.Client)
	users := make([]objects.User, len(configs))
	for i, config := range configs {
		users[i] = UserOf(config)
		users[i].IsStranded = u.Strands != nil && u.Strands(config)
	}
	return users, err
}

// Find returns the guests that use the object, and the texts for a warning about them. The argument summary is the
// warning's summary, and says what happens to these guests.
func (u GuestUse) Find(ctx context.Context, c *objects.Change, summary, object, remedy string) ([]objects.User, objects.Effect) {
	guests, err := u.guests(ctx, c)
	explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check which guests use "+object, err)
	return guests, objects.Effect{Summary: summary, Consequence: "These guests use " + object, Remedy: remedy}
}

// Warn adds a warning that lists the guests which use the object, except the guests that this run plans to destroy.
func (u GuestUse) Warn(ctx context.Context, c *objects.Change, summary, object, remedy string) {
	guests, effect := u.Find(ctx, c, summary, object, remedy)
	c.WarnOfUsers(guests, effect)
}

// UnlessChanged is appended to the summary of a warning about guests that the same apply may change so that they no
// longer use the deleted object.
const UnlessChanged = ", unless this plan changes them"

// MoveGuestsFirst returns the remedy for guests that use an object which is destroyed or replaced.
func MoveGuestsFirst(c *objects.Change) string {
	if !c.Plan.Exists() {
		return "Change them so that they no longer use it, which works in the same apply."
	}
	return "For a rename, refer to this resource in the guests' configuration and give it `lifecycle { create_before_destroy = true }`, so that the " +
		"guests move to the new object before the old one is deleted. That needs a new name."
}

// RemovedNodes returns a function that reports whether the change of the "nodes" attribute removes the object from a
// node. It returns nil if the change removes no node. An empty set of nodes means all nodes.
func RemovedNodes(c *objects.Change) func(node string) bool {
	before, after := c.State.List("nodes"), c.Plan.List("nodes")
	isUpdate := c.State.Exists() && !c.Deletes
	namesKnownNodes := len(after) > 0 && !slices.Contains(after, "")
	if !isUpdate || !namesKnownNodes || slices.Equal(before, after) {
		return nil
	}
	return func(node string) bool {
		return !slices.Contains(after, node) && (len(before) == 0 || slices.Contains(before, node))
	}
}

// NamesWhere reads a list of objects from the API, and keeps the objects that the function holds accepts. It returns
// their values of the given key, sorted.
func NamesWhere(ctx context.Context, client *proxmox.Client, list proxmox.ObjectPath, key string, holds func(proxmox.Object) bool) ([]string, error) {
	all, err := client.View.List(ctx, list, nil, nil)
	if apierrors.IsPermission(err) {
		return nil, nil // Omit what the token may not see, as PVE does in most lists.
	}
	var names []string
	for _, each := range all {
		if holds(each) {
			names = append(names, each[key])
		}
	}
	slices.Sort(names)
	return names, err
}

// ZonesPath is the API path of the SDN zones.
const ZonesPath = "/cluster/sdn/zones"
