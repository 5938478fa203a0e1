package guestcheck

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// Privileges returns the check that rejects a plan for which the API token lacks a privilege. The function uses returns
// the operations of a VM or container that need privileges, apart from changes of its settings.
func Privileges(uses func(context.Context, *guestplan.Change) []tfbase.Use) guestplan.Check {
	return func(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
		checkPrivileges(ctx, c, f, uses(ctx, c))
		checkTags(ctx, c, f)
	}
}

// settingUses returns the operations for which the changed settings need privileges. A setting that PVE does not store,
// such as wait_for, needs its privileges only until the guest is provisioned.
func settingUses(c *guestplan.Change) []tfbase.Use {
	var uses []tfbase.Use
	visit := func(s *settings.Setting, at path.Path, planned, prior attr.Value) {
		counts := !c.State.Provisioned()
		if s.Source != settings.Local {
			counts = guestplan.IsChanged(s, planned, prior)
		}
		if !counts {
			return
		}
		wanted, device := c.Kind.Table.UsesOf(s, at, c.Plan.Values)
		for _, use := range wanted {
			if use.If == nil || use.If(device) {
				uses = addUse(uses, use, device)
			}
		}
	}
	c.Kind.Table.EachIn(path.Empty(), c.Config.Object(), c.Plan.Object(), c.Current(), visit)
	for _, r := range c.Reverts().Changed() {
		visit(r.Row, r.At, r.Result, r.Prior)
	}
	return append(uses, defaultWaitUses(c)...)
}

// defaultWaitUses is [settingUses] for a wait_for that comes from the provider's defaults.
func defaultWaitUses(c *guestplan.Change) (uses []tfbase.Use) {
	if !c.HasDefaultWait() || c.State.Provisioned() {
		return nil
	}
	rows, values := c.Kind.Table.Settings, map[string]attr.Value{guestschema.WaitForName: types.StringValue(c.Plan.WaitFor())}
	row := slices.IndexFunc(rows, func(s settings.Setting) bool { return s.Name == guestschema.WaitForName })
	for _, use := range rows[row].Uses {
		if use.If(values) {
			uses = addUse(uses, use, values)
		}
	}
	return uses
}

// addUse adds an operation for which a device needs privileges to the list uses. If the list already has that
// operation, it only adds the object that the device names, such as an image.
func addUse(uses []tfbase.Use, use settings.Use, device map[string]attr.Value) []tfbase.Use {
	i := slices.IndexFunc(uses, func(known tfbase.Use) bool { return known.Capability == use.Capability })
	if i < 0 {
		i = len(uses)
		scope := privileges.Scope{}
		uses = append(uses, tfbase.Use{Capability: use.Capability, Action: use.Action, Scope: scope, Skip: func(need privileges.Need) bool {
			// The privilege is not checked if no device names an object for it: an empty drive needs no image, and an
			// unknown value could name any object.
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
func CanCreate(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) bool {
	kind := c.Kind
	return Can(ctx, c, f, tfbase.Use{Capability: kind.Capability("create"), Action: "create the " + kind.String()})
}

// Can rejects the plan if the API token definitely lacks a privilege for an operation, and reports whether the check
// has passed. It checks the privileges on the objects that the operation names, and on the guest's VMID, pool and
// storages.
func Can(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, use tfbase.Use) bool {
	return withGuestScope(ctx, c, f, use).Check(ctx, c.Client, &f.Diagnostics)
}

// withGuestScope adds the guest's VMID, pool and storages to the objects on which an operation needs privileges. The
// returned operation skips the privileges that were already checked.
func withGuestScope(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, use tfbase.Use) tfbase.Use {
	scope, spare := scopeOf(ctx, c), use.Skip
	maps.Copy(scope, use.Scope)
	use.Scope = scope
	use.Skip = func(need privileges.Need) bool {
		isSpared := spare != nil && spare(need)
		return skipsNeed(c, need) || isSpared || !firstCheck(f, need, scope)
	}
	if c.Creates() && !c.Config.Values["pool"].IsUnknown() {
		use.NewGuestAt = func(path string, need privileges.Need) bool {
			mayBeUnused := need.Privilege == privileges.NeedPower.Privilege && c.After().Up != predict.Yes
			return mayBeUnused || canGetVMID(ctx, c, privileges.VMIDOf(path))
		}
	}
	return use
}

// canGetVMID reports whether a new guest may be created with a VMID.
func canGetVMID(ctx context.Context, c *guestplan.Change, vmid int) bool {
	if vmid == 0 || !c.Client.VMIDRange().Contains(vmid) {
		return false
	}
	_, isTaken, _ := c.Client.View.Guest(ctx, vmid) // The check of the VMID reports any error.
	return !isTaken
}

// skipsNeed reports whether a privilege need not be checked for this plan. The privilege on bridges is always skipped,
// because PVE lists only the bridges that the token may use, and the check of the bridges relies on that.
func skipsNeed(c *guestplan.Change, need privileges.Need) bool {
	isForUnsetAttribute := need.OnlyFor != "" && settings.IsNull(c.Config.Values[need.OnlyFor])
	return isForUnsetAttribute || need.Privilege == "SDN.Use"
}

// firstCheck reports whether a privilege has not been checked yet on at least one of the objects in scope, so that a
// privilege which several operations need is reported once.
func firstCheck(f *guestplan.Findings, need privileges.Need, scope privileges.Scope) bool {
	objects := scope[need.Object()]
	if len(objects) == 0 {
		objects = []string{""} // The privilege is needed on any object of its kind.
	}
	isFirst := false
	for _, object := range objects {
		isFirst = f.IsFirst(strings.Join([]string{need.Path, object, need.Privilege}, " ")) || isFirst
	}
	return isFirst
}

// scopeOf returns the storages, VMID, pool and other objects on which the plan needs privileges, as far as they are
// known.
func scopeOf(ctx context.Context, c *guestplan.Change) privileges.Scope {
	scope := maps.Clone(c.Scope)
	scope[c.Kind.Content] = slices.DeleteFunc(slices.Sorted(maps.Keys(c.Storages)), func(name string) bool { return !seesStorage(ctx, c, name) })
	// If a new guest's pool is unknown, the privileges on any pool may suffice, so its VMID is not checked.
	inUnknownPool := c.Creates() && c.Config.Values["pool"].IsUnknown()
	if settings.IsKnown(c.Plan.Values["vmid"]) && !inUnknownPool {
		scope["vmid"] = []string{strconv.Itoa(c.Plan.VMID())}
	}
	if pool := guests.PoolOf(c.Plan, c.Defaults); pool != "" {
		scope["pool"] = []string{pool}
	}
	return scope
}

// seesStorage reports whether the token can see a storage on the guest's node, or true if that is
// unknown. The token has no privileges on a misspelled storage, but reporting that would mislead.
func seesStorage(ctx context.Context, c *guestplan.Change, name string) bool {
	if c.Node == "" || c.Client.View.Offers(ctx, c.Node, name, c.Kind.Content) {
		return true
	}
	storages, err := c.Client.View.Storages(ctx, c.Node)
	_, listed := storages.Lookup(name)
	return err != nil || listed
}

// checkPrivileges checks the privileges that the plan requires. The argument uses lists the operations other than
// setting changes.
func checkPrivileges(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, uses []tfbase.Use) {
	for _, use := range slices.Concat(uses, settingUses(c), serviceUses(c), rollingUses(c)) {
		Can(ctx, c, f, use)
	}
}

// checkRemainingPrivileges checks the privileges for the settings and the bridges of a guest that the token cannot create.
func checkRemainingPrivileges(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	// The first error has reported a token without any privilege, and privileges that cannot be read.
	if granted, err := c.Client.View.Permissions(ctx); err != nil || granted.Empty() {
		return
	}
	checkPrivileges(ctx, c, f, nil)
	var ports []guestnet.Port
	for _, slot := range c.After().Wanted.Keys(guestconfig.NetworkSlots) {
		if port, isKnown := portOf(c.After().Guest, slot); isKnown {
			ports = append(ports, port)
		}
	}
	requirePrivileges(ctx, c, f, "connect the "+c.Kind.String()+" to its networks", nil, ports)
}
