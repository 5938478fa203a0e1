package objects

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// plannedObjectID passes the id of the resource's object from the first plan of a forced replacement to the second
// plan. The second plan has no state, and recognizes the resource's own object by this id.
const plannedObjectID tfbase.PlanField[string] = "held"

// decision holds the data that the plan of an object passes to its apply.
type decision struct {
	// Configured records which attributes the Terraform configuration sets. The apply sends only those, and not the
	// values that PVE filled in itself.
	Configured settings.Shape `json:"configured"`
	// Kept lists the configured settings whose value would stay in PVE if they were later removed from the Terraform
	// configuration. The apply saves the list in private state, see [privateConfiguredKept].
	Kept settings.Applied `json:"kept,omitempty"`
	// OnlyRecords is set if the plan forces an update, by marking [tfbase.Reapply] unknown, only so that the apply
	// records that imported settings are now configured.
	OnlyRecords bool `json:"only_records,omitempty"`
}

// ModifyPlan computes the plan of an object, and checks it against the cluster. Only the attributes in the Terraform
// configuration are planned to be written. A plan without changes makes no API call, except those of [Kind.Adjust].
func (r *Resource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	change := Change{State: settings.Load(ctx, req.State, &resp.Diagnostics), Diags: &resp.Diagnostics, kind: r.Kind, data: r.Data}
	config := settings.Load(ctx, req.Config, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	defer change.recordUsers(ctx, resp.Private)
	if req.Plan.Raw.IsNull() {
		change.Deletes = true
		r.RecordDestroyed(r.Kind.Name, r.Kind.id(change.State))
		r.recordOutlook(ctx, &change)
		r.waiveInDestroy(ctx, &change, resp.Private)
		r.check(ctx, &change)
		r.Kind.checkSharedSettings(ctx, &change, resp.Private, false)
		return
	}
	r.Kind.Settings.CheckTexts(config, change.State, &resp.Diagnostics)
	config = r.Kind.withInitialValues(config, change.State)
	change.Config, change.Plan = config, config.Clone()
	change.Displaced = privateDisplaced.Get(ctx, req.Private, change.Diags)
	var mayKeep path.Paths
	planner := settings.Planner{Applied: r.Kind.managedPaths(ctx, change.State, req.Private, change.Diags), MayKeep: &mayKeep}
	change.Plan.Put(planner.Object(&r.Kind.Settings, path.Empty(), config.Object(), change.State.Object()))
	r.planDeletions(ctx, &change, req.Private)
	if r.Kind.Adjust != nil && r.Ready() {
		change.Client = r.Client(change.Diags)
		r.Kind.Adjust(ctx, &change)
		resp.RequiresReplace = append(resp.RequiresReplace, change.RequiresReplace...)
	}
	change.reapplies = r.planReapply(ctx, req, &change)
	onlyRecords := !change.reapplies && change.configuresUnmanaged(ctx, req.Private)
	shown := change.withKeptRemovals(ctx, req.Private)
	if onlyRecords {
		shown = shown.Clone()
		shown.SetUnknown(tfbase.Reapply)
	}
	shown.Save(ctx, &resp.Plan.Raw, &resp.Diagnostics)
	if change.State.Exists() {
		resp.RequiresReplace = append(resp.RequiresReplace, forcingReplacement(&r.Kind.Settings, path.Empty(), r.Kind.Types, change.Plan.Values, change.State.Values)...)
		if r.planUndecided(ctx, req, resp, change.State) {
			return
		}
		if change.Deletes = len(resp.RequiresReplace) > 0; !change.Deletes {
			handover.PlanOf(ctx).AllowPrior(&resp.Plan.Raw, req.State.Raw, mayKeep)
		}
		r.warnOfUnsentSecrets(&change)
	}
	decided := decision{Configured: settings.ShapeOf(config), Kept: r.Kind.Settings.KeptPaths(config), OnlyRecords: onlyRecords}
	tfbase.RecordDecision(ctx, resp.Private, decided, change.Diags)
	prior := plannedObjectID.Get(ctx, req.Private, &resp.Diagnostics)
	if change.State.Exists() {
		prior = r.Kind.id(change.State)
		plannedObjectID.Set(ctx, resp.Private, prior, &resp.Diagnostics)
	}
	if r.Kind.Deletion.allows(change.Plan) && !change.State.Exists() {
		plannedAllowed.Set(ctx, resp.Private, true, &resp.Diagnostics)
	}
	r.recordRenewed(&change)
	r.warnOfSecondResource(&change)
	r.recordOutlook(ctx, &change)
	if change.State.Exists() && len(differing(change.Plan, change.State))+len(differing(change.State, change.Plan)) == 0 {
		return
	}
	r.check(ctx, &change)
	r.Kind.checkSharedSettings(ctx, &change, resp.Private, !change.State.Exists() && prior == r.Kind.id(change.Plan))
	switch {
	case change.State.Exists():
	case prior == r.Kind.id(change.Plan):
		r.checkForcedReplacement(ctx, &change)
	default:
		r.checkNew(ctx, &change, prior)
	}
}

// check verifies that the cluster's version supports the object and that the token may change it. It then runs the
// checks that are specific to the type of object.
func (r *Resource) check(ctx context.Context, change *Change) {
	if !r.Ready() || !r.Data.RequireQuorum(ctx, change.Diags) {
		return
	}
	change.Client = r.Client(change.Diags)
	r.Kind.recordStagedPlan(change)
	if !r.Kind.isSupported(ctx, change) {
		return
	}
	if !r.Kind.checkMember(ctx, change) {
		return
	}
	object := change.Plan
	if !object.Exists() {
		object = change.State
	}
	if !r.Kind.mayChange(ctx, change, object) {
		return
	}
	r.Kind.checkVersions(ctx, change)
	r.Kind.recordPlanned(change)
	if r.Kind.Check != nil && !change.reapplies {
		r.Kind.Check(ctx, change)
	}
	switch {
	case change.Deletes:
		deletionCheck{change}.inPlan(ctx)
	case change.State.Exists():
		change.checkUpdate(ctx)
	}
}

// checkForcedReplacement checks the deletion of an object that is tainted, or named by -replace or
// replace_triggered_by. The CLI plans these without their state, so the object is read from PVE.
func (r *Resource) checkForcedReplacement(ctx context.Context, change *Change) {
	if !r.Kind.Deletion.hasChecks() || !change.canFindPlanned() {
		return
	}
	// An error is ignored here, because Delete checks again and reports it.
	found, there, _ := r.Kind.find(ctx, change.Client, change.Plan, true)
	if there {
		old := *change
		old.State, old.found, old.Deletes, old.isForced = r.Kind.read(change.Plan, found, false, change.Diags), found, true, true
		deletionCheck{&old}.inPlan(ctx)
		change.users = old.users
		change.promiseRecreation(ctx)
	}
}

// canFindPlanned reports whether a check can look for the planned object in PVE: the provider is configured, no
// earlier check has failed, and the object's id is known.
func (c *Change) canFindPlanned() bool {
	return c.Client != nil && !c.Diags.HasError() && c.kind.id(c.Plan) != ""
}

// requiredPrivileges returns the privileges that are needed to manage the object.
func (k *Kind) requiredPrivileges(object settings.Document) tfbase.Use {
	use := tfbase.Use{Capability: k.Name, Action: "manage " + k.describe(object), Scope: privileges.Scope{}}
	for scope, name := range k.Scopes {
		if text := object.Text(name); text != "" {
			use.Scope[scope] = []string{text}
		}
	}
	use.Skip = func(need privileges.Need) bool {
		return need.OnlyFor != "" && settings.IsNull(object.Values[need.OnlyFor])
	}
	return use
}

// checkVersions rejects attributes that the cluster's version does not support.
func (k *Kind) checkVersions(ctx context.Context, c *Change) {
	if !c.Plan.Exists() {
		return
	}
	k.Settings.EachIn(path.Empty(), c.Config.Object(), c.Plan.Object(), nil, func(s *settings.Setting, at path.Path, planned, _ attr.Value) {
		if s.Since == "" || (settings.IsKnown(planned) && s.Form.Print(planned) == "") {
			return
		}
		if version, err := c.Client.Cluster.Version(ctx); err == nil && !s.SupportedIn(version) {
			c.Diags.AddAttributeError(at, "Attribute not supported by this version of Proxmox VE",
				fmt.Sprintf("%s needs Proxmox VE %s or later, and the cluster runs %s. Remove the attribute, or upgrade the cluster.", at, s.Since, version))
		}
	})
}

// RequireVersion rejects a value of an attribute if the cluster is older than the version that introduced it.
func (c *Change) RequireVersion(ctx context.Context, name, value string, major, minor int) {
	if version, err := c.Client.Cluster.Version(ctx); err == nil && !version.AtLeast(major, minor) {
		c.Diags.AddAttributeError(path.Root(name), "Value not supported by this version of Proxmox VE",
			fmt.Sprintf("In %s, %s needs Proxmox VE %d.%d or later, and the cluster runs %s. Use another value, or upgrade the cluster.", name, value, major, minor, version))
	}
}

// plannedObjects maps each object that this run plans to create to the id of the object that it replaces, or to "".
var plannedObjects runfacts.Map[string, string]

// reserve records that this resource plans to create the object, and returns false if another resource already plans
// that. The CLI may plan the same replacement twice, which is no conflict: reserve recognizes it by the id of the
// replaced object. A tainted resource has no such id, but the refresh between its two plans clears the first
// reservation.
func (r *Resource) reserve(change *Change, replaced string) bool {
	first, isNew := plannedObjects.Claim(r.Data.Facts, r.Kind.describe(change.Plan), replaced)
	isSameReplacement := replaced != "" && replaced == first
	return isNew || isSameReplacement
}

// checkNew rejects a new object whose name already exists in PVE, unless a resource of this run manages the existing
// object. That resource may be this very one, because the CLI plans a tainted resource as a plain create. If the object
// still exists when the apply creates it, the apply fails.
func (r *Resource) checkNew(ctx context.Context, change *Change, replaced string) {
	if r.Kind.AlwaysExists() || !change.canFindPlanned() {
		return
	}
	var there bool
	var err error
	// The apply of a replacement would find a hidden namesake only after it has deleted the old object.
	if replaced != "" || !r.Kind.seemsFree(ctx, change.Client, change.Plan) {
		there, err = r.Kind.isTaken(ctx, change.Client, change.Plan, replaced == "" || r.Kind.Lookup != ItemOnChange)
	}
	thing := r.Kind.claimFor(r.Kind.id(change.Plan))
	if there && !handover.PlanOf(ctx).Recreates(thing) {
		r.Kind.addExists(change.Diags, change.Plan)
		return
	}
	// Check the deletion of the existing object only if this resource replaces no other object. Otherwise the first
	// plan of the replacement has already checked the object that is deleted.
	if there && replaced == "" && handover.PlanOf(ctx).InState(thing) {
		r.checkForcedReplacement(ctx, change)
	}
	explain.AddError(change.Diags, "check whether "+r.Kind.describe(change.Plan)+" exists", err)
	if err == nil && !r.reserve(change, replaced) {
		change.Diags.AddAttributeError(path.Root(r.Kind.IDNames()[0]), "Two resources would create the same "+r.Kind.Noun, r.Kind.id(change.Plan)+" can be managed by one resource only. Remove one of the two resources.")
	}
}
