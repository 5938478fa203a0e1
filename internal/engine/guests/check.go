package guests

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Checker checks one plan against the cluster. It reads the shared view, so that a
// hundred plans cost few calls, and only what is configured.
type Checker struct {
	Client *proxmox.Client
	Bounds proxmox.VMIDRange
	// Node is where the guest is or will be; empty while that is unknown.
	Node string

	data  *tfbase.ProviderData
	draft *Draft
	// objects names what the kind's privileges are about.
	objects privileges.Scope
	// storages are those that the plan makes volumes on, with the attribute that names
	// each.
	storages map[string]path.Path
	// told are the needs that were checked: what several uses share is told once.
	told []told
}

// NewChecker returns nil where the cluster cannot be asked, and where the guest is
// replaced: that is planned again, as a new guest. objects names what the kind's
// privileges are about, storages are those that the plan makes volumes on, with the
// attribute that names each.
func (r *Resource) NewChecker(ctx context.Context, d *Draft, objects privileges.Scope, storages map[string]path.Path) *Checker {
	if d.Client == nil || len(d.Replaces) > 0 || !r.Data.RequireQuorum(ctx, d.Diags) {
		return nil
	}
	return &Checker{
		Client: d.Client, Bounds: r.Data.VMIDRange, Node: d.Plan.Text("node"), data: r.Data, draft: d, objects: objects, storages: storages,
	}
}

// MayMake reports whether a guest that is not there yet may be a template that the same run
// makes.
func (c *Checker) MayMake(vmid int) bool {
	return c.data.Templates != nil && c.data.Templates.VMIDRange.Contains(vmid)
}

// CheckNew checks a new guest's id and pool. It reports whether anything else can be
// asked.
func (c *Checker) CheckNew(ctx context.Context) bool {
	d := c.draft
	if !c.data.RequireVMIDRange(d.Diags) || !c.CanMake(ctx) {
		return false
	}
	if settings.IsNull(d.Config.Values["vmid"]) {
		c.data.WarnReuse(ctx, !settings.IsNull(d.Config.Values["pool"]), d.Diags)
	}
	c.checkVMID(ctx)
	c.checkPool(ctx)
	return true
}

// CheckValues refuses settings that PVE takes from root alone, or does not know yet.
func (c *Checker) CheckValues(ctx context.Context) {
	c.checkRoot()
	c.checkSince(ctx)
}

// CheckPlaced checks what the plan needs the token for, uses beside changing settings,
// and the storages and bridges of the guest's node. It reports whether the node can be
// asked.
func (c *Checker) CheckPlaced(ctx context.Context, uses []tfbase.Use) bool {
	for _, use := range slices.Concat(uses, c.draft.uses(), c.draft.usesAround()) {
		c.can(ctx, use)
	}
	c.checkAround(ctx)
	bridges := c.newBridges()
	if c.Node == "" {
		return false
	}
	c.checkStorages(ctx)
	maps.Copy(bridges, c.movedBridges())
	c.checkBridges(ctx, bridges)
	return true
}

// checkPool refuses a pool that does not exist, which PVE would do when a guest that
// this one replaces is gone already. The provider's own may be made in the same run, by
// proxmox_connection.
func (c *Checker) checkPool(ctx context.Context) {
	d, here := c.draft, settings.At("pool")
	pool := d.Plan.Text("pool")
	if pool == "" || pool == d.Defaults.Pool {
		return
	}
	exists, err := c.Client.View.PoolExists(ctx, pool)
	switch {
	case err != nil:
		explain.AddAttributeError(d.Diags, here, fmt.Sprintf("look for the pool %q", pool), err)
	case !exists:
		d.Diags.AddAttributeError(here, fmt.Sprintf("There is no pool %q", pool), "Create it first, or name another. "+
			"If the same apply creates it, refer to its resource, such as pool = proxmox_pool.web.name.")
	}
}

// CheckMembership checks that the guest can join the pool that is planned, and that the
// token sees it there.
func (c *Checker) CheckMembership(ctx context.Context) {
	d, here := c.draft, settings.At("pool")
	pool := d.Plan.Text("pool")
	if pool == "" || !d.Differs("pool") {
		return
	}
	listed, ok, err := c.Client.View.Guest(ctx, d.State.Integer("vmid"))
	if err != nil || !ok || listed.Pool == pool {
		return
	}
	c.checkPool(ctx)
	pools := []string{pool}
	if listed.Pool != "" {
		pools = append(pools, listed.Pool)
	}
	if !c.can(ctx, tfbase.Use{Capability: "pool.join", Action: "move the " + d.Kind.String() + " to another pool", Scope: privileges.Scope{"pool": pools}}) {
		return
	}
	held, err := c.Client.View.Permissions(ctx)
	if err == nil && !held.Holds("/pool/"+pool, "VM.Audit") && !held.Below("/vms", "VM.Audit") {
		d.Diags.AddAttributeError(here, fmt.Sprintf("Cannot move the %s to that pool: the token would lose access to it", d.Kind),
			fmt.Sprintf("The token lacks VM.Audit on /pool/%s, so it could not manage the %s there. Grant it, or choose another pool.", pool, d.Kind))
	}
}

// checkVMID checks the configured id, or that one is left.
func (c *Checker) checkVMID(ctx context.Context) {
	d := c.draft
	vmid := d.Config.Values["vmid"]
	if settings.IsNull(vmid) {
		explain.AddError(d.Diags, fmt.Sprintf("allocate a VMID for the %s", d.Kind), c.Client.IDs.Room(ctx))
		return
	}
	if vmid.IsUnknown() {
		return
	}
	id := d.Config.Integer("vmid")
	if !c.Bounds.Contains(id) {
		d.Diags.AddAttributeError(settings.At("vmid"), fmt.Sprintf("vmid %d is outside the range", id),
			fmt.Sprintf("The provider only creates guests inside its vmid_range, and templates inside its template_range: here %s. "+
				"Choose a VMID within it, or omit vmid to get the next free one.", c.Bounds))
		return
	}
	free, err := c.Client.Cluster.VMIDFree(ctx, id)
	if err != nil {
		explain.AddAttributeError(d.Diags, settings.At("vmid"), fmt.Sprintf("check whether vmid %d is free", id), err)
		return
	}
	if !free {
		c.refuseTaken(ctx, id)
		return
	}
	if skipped, left, err := c.Client.IDs.Skipped(ctx, id); err == nil && skipped > left {
		d.Diags.AddAttributeWarning(settings.At("vmid"), fmt.Sprintf("vmid %d leaves few ids for other guests", id),
			fmt.Sprintf("A guest without vmid gets the VMID above the highest in use, so that none is reused. "+
				"This guest skips %d free ids below it, and %d are left above it. Choose a lower one, or set vmid for every guest.", skipped, left))
	}
}

// refuseTaken refuses an id that another guest has. One that carries a marker
// may be the very guest that this one replaces, which is gone by the time that
// the id is needed: if it is not, PVE refuses the id then.
func (c *Checker) refuseTaken(ctx context.Context, vmid int) {
	who := "The token lacks the privilege to see which guest it is."
	guest, listed, err := c.Client.View.Guest(ctx, vmid)
	if err == nil && listed {
		who = fmt.Sprintf("It is %s %q on %s.", guest.Type, guest.Name, guest.Node)
		if guest.Type == string(c.draft.Kind.Kind) && c.isMarked(ctx, guest) {
			c.warnTaken(guest, who)
			return
		}
	}
	c.draft.Diags.AddAttributeError(settings.At("vmid"), fmt.Sprintf("vmid %d is taken", vmid),
		"It belongs to another guest, which is not adopted. "+who+" Choose another vmid.")
}

// warnTaken tells of a guest with the id whose name says that it is hardly the one that
// is replaced.
func (c *Checker) warnTaken(guest proxmox.Resource, who string) {
	d := c.draft
	name := d.Plan.Values[d.Kind.NameAttribute]
	if !settings.IsKnown(name) || settings.TextOf(name) == guest.Name {
		return
	}
	d.Diags.AddAttributeWarning(settings.At("vmid"), fmt.Sprintf("vmid %d is still in use", guest.VMID),
		who+" Terraform created it. Unless this apply destroys it first, creating the new guest fails: choose another vmid.")
}

func (c *Checker) isMarked(ctx context.Context, guest proxmox.Resource) bool {
	_, marked := identify(ctx, c.Client, guest)
	return marked
}

// checkRoot refuses what PVE takes from root@pam alone, signed in by password.
func (c *Checker) checkRoot() {
	if c.Client.IsRoot() {
		return
	}
	refuse := func(verb string, s *settings.Setting, at path.Path, value attr.Value) {
		if s.Root == nil || !settings.IsKnown(value) || s.Form.Print(value) == "" || !s.Root(s.Form.Print(value)) {
			return
		}
		c.draft.Diags.AddAttributeError(at, fmt.Sprintf("Only root@pam can %s %s", verb, at),
			"PVE accepts this only from root@pam logged in with its password, not even from a token of root. "+
				"Log in that way, or set it on the node and omit it here, which leaves it unchanged.")
	}
	c.draft.eachWritten(func(s *settings.Setting, at path.Path, planned, _ attr.Value) { refuse("set", s, at, planned) })
	c.draft.eachRemoval(func(s *settings.Setting, at path.Path, _, held attr.Value) {
		if !s.Form.Same(s.None(), held) { // What is PVE's default most likely stands nowhere.
			refuse("remove", s, at, held)
		}
	})
}

// checkSince refuses settings that the cluster's version does not know. While a cluster is
// upgraded node by node, the guest's may be ahead of the one that answers: a minor version
// only warns.
func (c *Checker) checkSince(ctx context.Context) {
	d := c.draft
	var version proxmox.Version
	d.eachWritten(func(s *settings.Setting, at path.Path, _, _ attr.Value) {
		if s.Since == "" || d.Diags.HasError() {
			return
		}
		if version.Major == 0 {
			var err error
			if version, err = c.Client.Cluster.Version(ctx); err != nil {
				explain.AddError(d.Diags, "read the cluster's version", err)
				return
			}
		}
		if s.KnownIn(version) {
			return
		}
		report, latest := d.Diags.AddAttributeError, version
		if latest.Minor = math.MaxInt; s.KnownIn(latest) {
			report = d.Diags.AddAttributeWarning
		}
		report(at, fmt.Sprintf("PVE %s does not support %s", version.Release, at), fmt.Sprintf("It requires PVE %s. Remove it, or upgrade the cluster.", s.Since))
	})
}
