package guestplan

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/tfbase"
)

// uses returns the capabilities that the changed settings require. Provider-side settings count
// only until the guest is provisioned.
func (d *Draft) uses() []tfbase.Use {
	var uses []tfbase.Use
	visit := func(s *settings.Setting, at path.Path, planned, prior attr.Value) {
		counts := !d.State.Provisioned()
		if s.Source != settings.Local {
			counts = changes(s, planned, prior)
		}
		if !counts {
			return
		}
		wanted, device := d.Kind.Table.UsesOf(s, at, d.Plan.Values)
		for _, use := range wanted {
			if use.If == nil || use.If(device) {
				uses = addUse(uses, use, device)
			}
		}
	}
	d.Kind.Table.EachIn(path.Empty(), d.Config.Object(), d.Plan.Object(), d.current(), visit)
	return uses
}

// addUse adds a device's requirement to uses, merging entries with the same capability.
func addUse(uses []tfbase.Use, use settings.Use, device map[string]attr.Value) []tfbase.Use {
	i := slices.IndexFunc(uses, func(known tfbase.Use) bool { return known.Capability == use.Capability })
	if i < 0 {
		i = len(uses)
		scope := privileges.Scope{}
		uses = append(uses, tfbase.Use{Capability: use.Capability, Action: use.Action, Scope: scope, Skip: func(need privileges.Need) bool {
			// An empty drive needs no image, and an unknown value could be anything.
			return use.Object != "" && need.Object() == use.Object && len(scope[use.Object]) == 0
		}})
	}
	if use.Name == nil {
		return uses
	}
	if name := use.Name(device); name != "" && !slices.Contains(uses[i].Scope[use.Object], name) {
		uses[i].Scope[use.Object] = append(uses[i].Scope[use.Object], name)
	}
	return uses
}

// CanCreate rejects the plan if the token cannot create the guest.
func (c *Checker) CanCreate(ctx context.Context) bool {
	kind := c.draft.Kind
	return c.can(ctx, tfbase.Use{Capability: kind.Capability("create"), Action: "create the " + kind.String()})
}

// can rejects the plan if the token definitely lacks a privilege for use. The scope of use is added
// to the plan's scope.
func (c *Checker) can(ctx context.Context, use tfbase.Use) bool {
	return c.scoped(ctx, use).Check(ctx, c.Client, c.draft.Diags)
}

// scoped returns a use with the guest's objects, which skips the privileges that were already checked.
func (c *Checker) scoped(ctx context.Context, use tfbase.Use) tfbase.Use {
	scope, spare := c.scope(ctx), use.Skip
	maps.Copy(scope, use.Scope)
	use.Scope = scope
	use.Skip = func(need privileges.Need) bool {
		isSpared := spare != nil && spare(need)
		return c.skipsNeed(need) || isSpared || !c.firstCheck(need, scope)
	}
	return use
}

// skipsNeed reports whether the plan does not require need. Bridges are skipped, because PVE lists
// only those that the token may use.
func (c *Checker) skipsNeed(need privileges.Need) bool {
	isForUnsetAttribute := need.OnlyFor != "" && settings.IsNull(c.draft.Config.Values[need.OnlyFor])
	return isForUnsetAttribute || need.Privilege == "SDN.Use"
}

// firstCheck records that need was checked for the objects in scope, and reports whether that was the
// first check for any of them.
func (c *Checker) firstCheck(need privileges.Need, scope privileges.Scope) bool {
	objects := scope[need.Object()]
	if len(objects) == 0 {
		objects = []string{""} // Any object of its kind.
	}
	fresh := false
	for _, object := range objects {
		this := checkedNeed{need.Path, object, need.Privilege}
		if !slices.Contains(c.checked, this) {
			c.checked, fresh = append(c.checked, this), true
		}
	}
	return fresh
}

// checkedNeed is a privilege that was checked for one object.
type checkedNeed struct{ path, object, privilege string }

// scope returns the objects that the plan touches, as far as they are known.
func (c *Checker) scope(ctx context.Context) privileges.Scope {
	d := c.draft
	scope := maps.Clone(c.objects)
	scope[d.Kind.Content] = slices.DeleteFunc(slices.Sorted(maps.Keys(c.storages)), func(name string) bool { return !c.seesStorage(ctx, name) })
	// A new guest in an unknown pool may get the privileges on any pool.
	inUnknownPool := d.Creates() && d.Config.Values["pool"].IsUnknown()
	if settings.IsKnown(d.Plan.Values["vmid"]) && !inUnknownPool {
		scope["vmid"] = []string{strconv.Itoa(d.Plan.VMID())}
	}
	if pool := guests.PoolOf(d.Plan, d.Defaults); pool != "" {
		scope["pool"] = []string{pool}
	}
	return scope
}

// seesStorage reports whether the token can see a storage on the guest's node, or true if that is
// unknown. The token has no privileges on a misspelled storage, but reporting that would mislead.
func (c *Checker) seesStorage(ctx context.Context, name string) bool {
	if c.Node == "" || c.Client.View.Offers(ctx, c.Node, name, c.draft.Kind.Content) {
		return true
	}
	storages, err := c.Client.View.Storages(ctx, c.Node)
	_, listed := storages.Lookup(name)
	return err != nil || listed
}
