package guestplan

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Checker checks one plan against the cluster. It checks only what is configured and reads the
// shared view, so a hundred plans need few API calls.
type Checker struct {
	Client *proxmox.Client
	Bounds proxmox.VMIDRange
	// Node is the guest's current or planned node, or "" while that is unknown.
	Node string

	data  *tfbase.ProviderData
	draft *Draft
	// objects is the privilege scope that is specific to the kind.
	objects privileges.Scope
	// storages maps each storage that the plan creates volumes on to the attribute that names it.
	storages map[string]path.Path
	// checked lists the privileges already checked, so that one shared by several uses is reported
	// once.
	checked []checkedNeed
}

// newChecker returns nil if the cluster cannot be queried, or if the guest is being replaced, in
// which case it is planned again as a new guest.
func newChecker(ctx context.Context, r *guests.Resource, d *Draft, objects privileges.Scope, storages map[string]path.Path) *Checker {
	if d.Client == nil || len(d.Replaces) > 0 || !r.Data.RequireQuorum(ctx, d.Diags) {
		return nil
	}
	return &Checker{
		Client: d.Client, Bounds: r.Data.VMIDRange, Node: d.Plan.Node(), data: r.Data, draft: d, objects: objects, storages: storages,
	}
}

// MayBePlannedTemplate reports whether a guest that does not exist yet could be a template that this run
// creates.
func (c *Checker) MayBePlannedTemplate(vmid int) bool {
	return c.data.Templates != nil && c.data.Templates.VMIDRange.Contains(vmid)
}

// CheckNew checks a new guest's VMID and pool. It reports whether further checks are possible.
func (c *Checker) CheckNew(ctx context.Context) bool {
	d := c.draft
	if !c.data.RequireVMIDRange(d.Diags) || !c.CanCreate(ctx) {
		return false
	}
	if settings.IsNull(d.Config.Values["vmid"]) {
		c.data.WarnReuse(ctx, !settings.IsNull(d.Config.Values["pool"]), d.Diags)
	}
	c.checkVMID(ctx)
	c.checkPool(ctx)
	return true
}

// CheckValues rejects settings that require root@pam or a newer PVE version.
func (c *Checker) CheckValues(ctx context.Context) {
	c.checkRoot()
	c.rejectSnapshottedRemovals(ctx)
	c.rejectSnapshottedOutgoing(ctx)
	if !c.rejectMissingIncoming(ctx) {
		c.rejectChangeOfIncoming(ctx)
	}
	c.checkSince(ctx)
}

// CheckPlaced checks the privileges that the plan requires, and the storages and bridges of the
// guest's node. uses lists operations other than setting changes. It reports whether the node is
// known.
func (c *Checker) CheckPlaced(ctx context.Context, uses []tfbase.Use) bool {
	for _, use := range slices.Concat(uses, c.draft.uses(), c.draft.serviceUses(), c.draft.rollingUses()) {
		c.can(ctx, use)
	}
	c.checkInheritedAccess(ctx)
	c.checkServices(ctx)
	bridges := c.newBridges()
	if c.Node == "" {
		return false
	}
	c.checkStorages(ctx)
	maps.Copy(bridges, c.movedBridges())
	c.checkBridges(ctx, bridges)
	return true
}

// checkPool rejects a pool that does not exist. PVE would reject it only after the guest being
// replaced was destroyed. The provider's default pool is exempt, because proxmox_connection may
// create it in the same run.
func (c *Checker) checkPool(ctx context.Context) {
	d, here := c.draft, settings.At("pool")
	pool := d.Plan.Pool()
	if pool == "" || pool == d.Defaults.Pool {
		return
	}
	exists, err := c.Client.View.PoolExists(ctx, pool)
	switch {
	case err != nil:
		explain.AddAttributeError(d.Diags, here, fmt.Sprintf("look up the pool %q", pool), err)
	case !exists:
		d.Diags.AddAttributeError(here, fmt.Sprintf("There is no pool %q", pool), "Create it first, or choose another pool. If the same apply "+
			"creates it, refer to its resource, such as pool = proxmox_pool.web.name.")
	}
}

// CheckMembership checks that the guest can join the planned pool, and that the token can still see
// it there.
func (c *Checker) CheckMembership(ctx context.Context) {
	d, here := c.draft, settings.At("pool")
	pool := d.Plan.Pool()
	if pool == "" || !d.Differs("pool") {
		return
	}
	listed, ok, err := c.Client.View.Guest(ctx, d.State.VMID())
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
	granted, err := c.Client.View.Permissions(ctx)
	if err == nil && !granted.Holds("/pool/"+pool, "VM.Audit") && !granted.Below("/vms", "VM.Audit") {
		d.Diags.AddAttributeError(here, fmt.Sprintf("Cannot move the %s to that pool: the token would lose access to it", d.Kind),
			fmt.Sprintf("The token lacks VM.Audit on /pool/%s, so it could not manage the %s there. Grant it, or choose another pool.", pool, d.Kind))
	}
}

// checkVMID checks the configured VMID or, without one, that a VMID is available.
func (c *Checker) checkVMID(ctx context.Context) {
	d := c.draft
	vmid := d.Config.Values["vmid"]
	if settings.IsNull(vmid) {
		explain.AddError(d.Diags, fmt.Sprintf("allocate a VMID for the %s", d.Kind), c.Client.IDs.CheckAvailable(ctx))
		return
	}
	if vmid.IsUnknown() {
		return
	}
	id := d.Config.VMID()
	if !c.Bounds.Contains(id) {
		d.Diags.AddAttributeError(settings.At("vmid"), fmt.Sprintf("vmid %d is outside the provider's VMID range", id),
			fmt.Sprintf("The provider only creates guests inside its vmid_range, and templates inside its template_range. The range for this resource is %s. "+
				"Choose a VMID within it, or omit vmid to get the next free one.", c.Bounds))
		return
	}
	free, err := c.Client.Cluster.VMIDFree(ctx, id)
	if err != nil {
		explain.AddAttributeError(d.Diags, settings.At("vmid"), fmt.Sprintf("check whether vmid %d is free", id), err)
		return
	}
	c.warnOfStrandedVMID(id)
	if !free && id != d.Predecessor {
		c.rejectTakenVMID(ctx, id)
	}
}

// rejectTakenVMID rejects a VMID that another guest has. A guest with a marker is tolerated: it may be
// the one being replaced, which is destroyed before the VMID is needed. If not, PVE rejects the
// VMID during the apply.
func (c *Checker) rejectTakenVMID(ctx context.Context, vmid int) {
	who := "The token lacks the privilege to see which guest it is."
	guest, listed, err := c.Client.View.Guest(ctx, vmid)
	if err == nil && listed {
		if holdsLeftovers(ctx, c.Client, guest) {
			return // The apply deletes that VM first.
		}
		var marked bool
		guest.Name, marked = identify(ctx, c.Client, guest)
		who = fmt.Sprintf("It is %s %q on %s.", guest.Type, guest.Name, guest.Node)
		if guest.Type == string(c.draft.Kind.Kind) && marked {
			c.warnTaken(guest, who)
			return
		}
	}
	var afterFailure string
	if volid := c.draft.Config.Text(guestschema.RestoreFromName); volid != "" && c.draft.Kind.Kind == guestconfig.KindVM {
		afterFailure = "\n\n" + guests.FailedRestoreRemedy(vmid, volid)
	}
	c.draft.Diags.AddAttributeError(settings.At("vmid"), fmt.Sprintf("vmid %d is taken", vmid),
		"Another guest has this VMID, and the provider does not take that guest over. "+who+" Choose another vmid."+afterFailure+
			fmt.Sprintf("\n\nTo manage that guest instead, for example because it was restored from a backup, import it with the id adopt:%d. "+
				"Terraform ignores an import block whose address is already in the state: in that case, rename the resource without a moved block, and import to the new address.", vmid))
}

// warnTaken warns if the guest that has the VMID has a different name, and so is unlikely to be the
// one being replaced.
func (c *Checker) warnTaken(guest proxmox.Resource, who string) {
	d := c.draft
	name := d.Plan.Values[d.Kind.NameAttribute]
	if !settings.IsKnown(name) || settings.TextOf(name) == guest.Name {
		return
	}
	d.Diags.AddAttributeWarning(settings.At("vmid"), "The configured vmid is still in use",
		fmt.Sprintf("Another guest has VMID %d. %s Terraform created that guest. Unless this apply destroys it first, creating the new guest fails: choose another vmid.", guest.VMID, who))
}

// checkRoot rejects settings that PVE accepts only from root@pam logged in with a password.
func (c *Checker) checkRoot() {
	if c.Client.IsRoot() {
		return
	}
	refuse := func(verb string, s *settings.Setting, at path.Path, value attr.Value) {
		if s.Root == nil || !settings.IsKnown(value) || s.Form.Print(value) == "" || !s.Root(s.Form.Print(value)) {
			return
		}
		detail := "PVE accepts this only from root@pam logged in with its password, not even from a token of root. " +
			"Log in that way, or set it on the node and omit it from the Terraform configuration; the provider then leaves the setting unchanged."
		if isHostDevice := s.Name == "host"; isHostDevice && verb == "set" {
			detail += " To keep the token, set mapping in place of host, to a proxmox_pci_mapping or proxmox_usb_mapping."
		}
		c.draft.Diags.AddAttributeError(at, fmt.Sprintf("Only root@pam can %s %s", verb, at), detail)
	}
	c.draft.eachWritten(func(s *settings.Setting, at path.Path, planned, _ attr.Value) { refuse("set", s, at, planned) })
	c.draft.eachRemoval(func(s *settings.Setting, at path.Path, _, prior attr.Value) {
		if !s.Form.Same(s.None(), prior) { // A value equal to PVE's default is most likely not stored.
			refuse("remove", s, at, prior)
		}
	})
}

// checkSince rejects settings that the cluster's version does not support. A difference in the
// minor version is only a warning: during a rolling upgrade, the guest's node may be newer than the
// node that responds.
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
		if s.SupportedIn(version) {
			return
		}
		report, latest := d.Diags.AddAttributeError, version
		latest.Minor = math.MaxInt
		if s.SupportedIn(latest) {
			report = d.Diags.AddAttributeWarning
		}
		report(at, fmt.Sprintf("PVE %s does not support %s", version.Release, at), fmt.Sprintf("It requires PVE %s. Remove it, or upgrade the cluster.", s.Since))
	})
}
