package guests

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// uses are what the token needs for the settings that change. This provider's own matter
// while the guest is made.
func (d *Draft) uses() []tfbase.Use {
	var uses []tfbase.Use
	visit := func(s *settings.Setting, at path.Path, planned, held attr.Value) {
		if isOwn := s.Source == settings.Local; isOwn && d.State.Provisioned() || !isOwn && !changes(s, planned, held) {
			return
		}
		wanted, device := d.Kind.Table.UsesOf(s, at, d.Plan.Values)
		for _, use := range wanted {
			if use.If == nil || use.If(device) {
				uses = addUse(uses, use, device)
			}
		}
	}
	d.Kind.Table.EachIn(path.Empty(), d.Config.Object(), d.Plan.Object(), d.had(), visit)
	return uses
}

// addUse adds what a device needs, once for all that need the same.
func addUse(uses []tfbase.Use, use settings.Use, device map[string]attr.Value) []tfbase.Use {
	i := slices.IndexFunc(uses, func(known tfbase.Use) bool { return known.Capability == use.Capability })
	if i < 0 {
		i = len(uses)
		scope := privileges.Scope{}
		uses = append(uses, tfbase.Use{Capability: use.Capability, Action: use.Action, Scope: scope, Spare: func(need privileges.Need) bool {
			// An empty drive takes no image, and what is not known yet may be anything.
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

// CanMake refuses a plan whose guest the token cannot make.
func (c *Checker) CanMake(ctx context.Context) bool {
	kind := c.draft.Kind
	return c.can(ctx, tfbase.Use{Capability: kind.capability("create"), Action: "create the " + kind.String()})
}

// can refuses a plan for which the token certainly lacks what a use needs. A
// use's scope is added to what the plan is about.
func (c *Checker) can(ctx context.Context, use tfbase.Use) bool {
	scope, spare := c.scope(ctx), use.Spare
	maps.Copy(scope, use.Scope)
	use.Scope = scope
	use.Spare = func(need privileges.Need) bool {
		return c.spares(need) || spare != nil && spare(need) || !c.tells(need, scope)
	}
	return use.Check(ctx, c.Client, c.draft.Diags)
}

// spares reports whether the plan does without a need. Bridges are left out: PVE
// lists to the token those that it may use.
func (c *Checker) spares(need privileges.Need) bool {
	return need.Only != "" && settings.IsNull(c.draft.Config.Values[need.Only]) || need.Privilege == "SDN.Use"
}

// tells notes that a need is checked for a scope's objects, and reports whether it
// was not before for one of them.
func (c *Checker) tells(need privileges.Need, scope privileges.Scope) bool {
	objects := scope[need.Object()]
	if len(objects) == 0 {
		objects = []string{""} // Any of its kind.
	}
	fresh := false
	for _, object := range objects {
		this := told{need.Path, object, need.Privilege}
		if !slices.Contains(c.told, this) {
			c.told, fresh = append(c.told, this), true
		}
	}
	return fresh
}

// told is a need that was checked for one object.
type told struct{ path, object, privilege string }

// scope names what the plan is about, as far as that is known.
func (c *Checker) scope(ctx context.Context) privileges.Scope {
	d := c.draft
	scope := maps.Clone(c.objects)
	scope[d.Kind.Content] = slices.DeleteFunc(slices.Sorted(maps.Keys(c.storages)), func(name string) bool { return !c.seesStorage(ctx, name) })
	if settings.IsKnown(d.Plan.Values["vmid"]) {
		scope["vmid"] = []string{strconv.Itoa(d.Plan.Integer("vmid"))}
	}
	if pool := pool(d.Plan, d.Defaults); pool != "" {
		scope["pool"] = []string{pool}
	}
	return scope
}

// seesStorage reports whether the token sees a storage on the guest's node, if that is
// known. On one that is misspelt it holds no privilege, which is not what is wrong.
func (c *Checker) seesStorage(ctx context.Context, name string) bool {
	if c.Node == "" || c.Client.View.Offers(ctx, c.Node, name, c.draft.Kind.Content) {
		return true
	}
	storages, err := c.Client.View.Storages(ctx, c.Node)
	return err != nil || slices.ContainsFunc(storages, func(s proxmox.NodeStorage) bool { return s.Storage == name })
}
