// Package inuse finds the guests, objects and ACL entries that refer to an object, for the
// checks of a plan that changes, destroys or replaces it.
package inuse

import (
	"cmp"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// GuestUse describes how guests refer to an object. PVE deletes a bridge, a VNet or a mapping even
// if guests still use it.
type GuestUse struct {
	// Refers reports whether a reference of a guest is a use of the object. If nil, only Matches decides.
	Refers func(run.Reference) bool
	// OnNode selects guests by their node. If nil, all guests are checked.
	OnNode func(node string) bool
	// OnlyRunning leaves out the guests that are stopped.
	OnlyRunning bool
	// OnlyVMs skips containers, which saves reading their configurations.
	OnlyVMs bool
	// Matches optionally selects guests by their configuration.
	Matches func(*guestconfig.Config) bool
	// IsOfNode is set if a guest stops using the object when it migrates.
	IsOfNode bool
	// MustLeaveFirst optionally selects the guests that need the object even to be changed or destroyed.
	MustLeaveFirst func(*guestconfig.Config) bool
}

// AttachedTo returns a GuestUse that finds the guests with a network device on one of the bridges or VNets.
func AttachedTo(bridges ...string) GuestUse { return Named(Network, bridges...) }

// Losing narrows the use to the guests on the nodes on which a loss takes a content type. The type is "" for an object
// without such types.
func (u GuestUse) Losing(loss objects.Loss, content string) GuestUse {
	u.OnNode = func(node string) bool { return loss.TakesOn(node, content) }
	u.IsOfNode = !loss.TakesEverywhere(content)
	return u
}

func (u GuestUse) isIn(config *guestconfig.Config) bool {
	refers := u.Refers == nil || slices.ContainsFunc(referencesOf(config), u.Refers)
	return refers && (u.Matches == nil || u.Matches(config))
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
	ctx, end := client.View.BeginScan(ctx)
	defer end()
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

// BlockerOf returns a guest that uses the object as the reason to keep it.
func (u GuestUse) BlockerOf(config *guestconfig.Config) *objects.Blocker {
	marker, _ := config.Marker()
	references := slices.DeleteFunc(referencesOf(config), func(each run.Reference) bool { return !u.Refers(each) })
	return &objects.Blocker{
		VMID: config.VMID, IsManaged: marker.VMID == config.VMID, Tie: run.Tie{References: references, IsOfNode: u.IsOfNode},
		MustLeaveFirst: u.MustLeaveFirst != nil && u.MustLeaveFirst(config),
	}
}

// users returns the guests that use the object, which block its deletion if blocks is set.
func (u GuestUse) users(ctx context.Context, c *objects.Change, object string, blocks bool) []objects.User {
	c.AwaitWrites(ctx)
	configs, err := u.Configs(ctx, c.Client)
	explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check which guests use "+object, err)
	users := make([]objects.User, len(configs))
	for i, config := range configs {
		if users[i] = UserOf(config); blocks {
			users[i].Blocker = u.BlockerOf(config)
		}
	}
	return users
}

// Blockers returns the guests for which the object is kept. The argument advice says in whole sentences what they would
// lose, and how they leave the object.
func (u GuestUse) Blockers(ctx context.Context, c *objects.Change, object, advice string) ([]objects.User, objects.Effect) {
	effect := objects.Effect{IfBlocked: advice}
	if c.Loss().Object {
		effect.IfBlocked += " A change that stays pending counts only after the guest's restart."
	}
	if u.MustLeaveFirst == nil {
		effect.HowToReplace = "Add the new one under another name, and move the guests to it in that first apply."
	}
	return u.users(ctx, c, object, true), effect
}

// Find returns the guests that use the object, and the texts for a warning about them. The argument summary is the
// warning's summary, and says what happens to these guests.
func (u GuestUse) Find(ctx context.Context, c *objects.Change, summary, object, remedy string) ([]objects.User, objects.Effect) {
	return u.users(ctx, c, object, false), objects.Effect{Summary: summary, Consequence: "These guests use " + object, Remedy: remedy}
}

// Warn adds a warning that lists the guests which use the object. It omits templates, which never run, and the guests
// that this run has planned to destroy or to take off the object.
func (u GuestUse) Warn(ctx context.Context, c *objects.Change, summary, object, remedy string) {
	affected := u
	affected.Matches = func(config *guestconfig.Config) bool {
		return !config.Template() && !u.isPlannedToEnd(c, config) && u.isIn(config)
	}
	c.WarnOfUsers(affected.Find(ctx, c, summary, object, remedy))
}

// isPlannedToEnd reports whether an earlier plan of the run ends a guest's use of the object.
func (u GuestUse) isPlannedToEnd(c *objects.Change, config *guestconfig.Config) bool {
	outlook := c.Data().Run().Guest(config.VMID).Outlook
	return u.Refers != nil && outlook != nil && outlook.Ends(u.BlockerOf(config).Tie)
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
