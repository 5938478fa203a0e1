package objects

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/identityschema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

var _ tfbase.Importable = (*Resource)(nil)

// Resource implements the Terraform resource for one type of object.
type Resource struct {
	tfbase.ResourceBase
	Kind *Kind
}

// NewResource returns the resource for a type of object.
func NewResource(k *Kind) *Resource { return &Resource{tfbase.ResourceBase{Name: k.Name}, k} }

// Schema describes the resource.
func (r *Resource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	attributes := r.Kind.documented(&r.Kind.Settings).Attributes()
	attributes["timeouts"] = timeouts.Attributes(ctx, timeouts.Opts{Create: true, Read: true, Update: true, Delete: true})
	if r.Kind.Guests != nil || r.Kind.recordsImportedOptions() {
		attributes[tfbase.Reapply] = tfbase.ReapplyAttribute()
	}
	resp.Schema = schema.Schema{MarkdownDescription: r.Kind.Doc, Attributes: attributes}
}

// IdentitySchema describes what identifies the object.
func (r *Resource) IdentitySchema(_ context.Context, _ resource.IdentitySchemaRequest, resp *resource.IdentitySchemaResponse) {
	attributes := map[string]identityschema.Attribute{}
	for _, name := range r.Kind.IDNames() {
		s := r.Kind.setting(name)
		attributes[name] = identityschema.StringAttribute{RequiredForImport: true, Description: s.Doc}
	}
	resp.IdentitySchema = identityschema.Schema{Attributes: attributes}
}

// Create creates the object, after checking that it does not exist yet. So if the response to the request is lost, and
// an object that matches the plan exists afterwards, this request must have created it.
func (r *Resource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	plan := settings.Load(ctx, req.Plan, &resp.Diagnostics)
	writeOnly := tfbase.WriteOnlyOf(ctx, req.Config, &resp.Diagnostics)
	decided := tfbase.DecisionOf[decision](ctx, &resp.Diagnostics)
	client := r.Client(&resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, plan.Timeouts().Create, r.Data.Timeouts.Create, &resp.Diagnostics)
	defer cancel()

	a, action := applier{r.Kind, client}, "create "+r.Kind.describe(plan)
	there, err := r.Kind.isTaken(ctx, client, plan, false)
	if there && !r.Kind.AlwaysExists() {
		r.Kind.addExists(&resp.Diagnostics, plan)
		return
	}
	if err != nil {
		explain.AddError(&resp.Diagnostics, action, err)
		return
	}
	if r.Kind.appliesItself() {
		r.applyAndSave(ctx, "create", r.Kind.ChangeOf(r.Data, settings.Document{}, plan, &resp.Diagnostics), &resp.State, resp.Identity)
		return
	}
	reported, err := a.create(ctx, decided.Configured.Select(plan, writeOnly), plan)
	lost := apierrors.IsLostResponse(err) && r.Kind.KeepResponse == nil
	switch {
	case errors.As(err, new(UnfinishedError)):
		explain.AddError(&resp.Diagnostics, "finish creating "+r.Kind.describe(plan), err)
	case apierrors.IsExists(err):
		a.addConflict(ctx, plan, err, &resp.Diagnostics)
		return
	case err != nil && (!lost || !a.matchesPlan(ctx, plan)):
		explain.AddError(&resp.Diagnostics, action, err)
		return
	}
	created := a.resolveUnknown(ctx, plan, reported, &resp.Diagnostics)
	privateConfiguredKept.SetOrDrop(ctx, resp.Private, decided.Kept, &resp.Diagnostics)
	privateForeign.SetOrDrop(ctx, resp.Private, loadForeignValues(ctx, handover.PlannedPrivate(ctx), &resp.Diagnostics), &resp.Diagnostics)
	created.Save(ctx, &resp.State.Raw, &resp.Diagnostics)
	tfbase.SetIdentity(ctx, resp.Identity, r.Kind.identity(created), &resp.Diagnostics)
	if r.Kind.KeepResponse != nil {
		explain.AddError(&resp.Diagnostics, "save the secret of "+r.Kind.describe(created), r.Kind.KeepResponse(created, reported))
	}
	a.inspect(ctx, created, &resp.Diagnostics)
}

func (a applier) inspect(ctx context.Context, object settings.Document, diags *diag.Diagnostics) {
	if a.Inspect != nil && !diags.HasError() {
		a.Inspect(ctx, &Change{Client: a.client, State: object, Diags: diags, kind: a.Kind})
	}
}

// Read refreshes the object.
func (r *Resource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	state := settings.Load(ctx, req.State, &resp.Diagnostics)
	client := r.Client(&resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	tfbase.SetIdentity(ctx, resp.Identity, r.Kind.identity(state), &resp.Diagnostics)
	plannedObjects.Delete(r.Data.Facts, r.Kind.describe(state))
	r.Kind.recordStagedRefresh(client, state)
	if r.Data.KeepsState(ctx, &resp.Diagnostics) {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts().Read, r.Data.Timeouts.Read, &resp.Diagnostics)
	defer cancel()
	if r.Kind.AlwaysExists() && r.Data.DropIfRebuilt(ctx, resp, tfbase.ChangesCluster) {
		return
	}

	imported := privateImported.Get(ctx, req.Private, &resp.Diagnostics)
	var found proxmox.Object
	there, err := client.FindWithQuorum(ctx, func(ctx context.Context) (there bool, err error) {
		found, there, err = r.Kind.find(ctx, client, state, true)
		return there, err
	})
	isFoundOnlyInLists := r.Kind.Updates == PutOnly || r.Kind.Calls != nil
	switch {
	case r.Kind.isGoneWithNode(ctx, client, state, err) && !imported:
		resp.Diagnostics.AddWarning("The node of a resource was removed from the cluster",
			"Node "+state.Text("node")+" has left the cluster, and with it the "+r.Kind.describe(state)+". Remove the resource from the configuration, or choose another node.")
		resp.State.RemoveResource(ctx)
	case apierrors.IsUnavailable(err) && !imported:
		r.Data.WarnNotRefreshed(&resp.Diagnostics, r.Kind.describe(state), err)
	case err != nil:
		explain.AddError(&resp.Diagnostics, "read "+r.Kind.describe(state), err)
	// PVE omits from a list what the token may not see, and some types of objects can only be read from lists.
	case !there && isFoundOnlyInLists && !r.Kind.requiredPrivileges(state).IsGranted(ctx, client):
		resp.Diagnostics.AddWarning("Cannot tell whether "+r.Kind.withArticle()+" still exists: the token lacks privileges",
			"Grant the token the privileges to manage "+r.Kind.describe(state)+" again, without which Proxmox VE does not list it. The last known state is kept.")
	case !there:
		r.Kind.warnOfNamesake(ctx, client, state, &resp.Diagnostics)
		resp.State.RemoveResource(ctx)
	case !imported && r.Kind.hidesValues(ctx, client, state, found):
		resp.Diagnostics.AddWarning("Cannot refresh a resource: the token lacks a privilege",
			"Grant the token Sys.Audit on /, without which Proxmox VE hides most "+r.Kind.describe(state)+". The last known state is kept.")
	default:
		r.recordShownSecrets(state, found)
		privateImported.Drop(ctx, resp.Private, &resp.Diagnostics)
		found = r.Kind.withoutProgress(ctx, resp.Private, state, found, &resp.Diagnostics)
		known := state
		state = r.Kind.read(state, found, imported, &resp.Diagnostics)
		if imported {
			privateUnmanaged.SetOrDrop(ctx, resp.Private, r.Kind.pathsWhere(state, keepsImported), &resp.Diagnostics)
		}
		privateDisplaced.SetOrDrop(ctx, resp.Private, r.Kind.displacedValue(state, found), &resp.Diagnostics)
		r.Kind.checkForeignChanges(ctx, r.Data.Facts, known, state, resp.Private, &resp.Diagnostics)
		state.Save(ctx, &resp.State.Raw, &resp.Diagnostics)
		if r.Kind.Inspect != nil {
			r.Kind.Inspect(ctx, &Change{Client: client, State: state, Diags: &resp.Diagnostics, kind: r.Kind, found: found})
		}
	}
}

// Update reads the object and sends the planned changes.
func (r *Resource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	plan := settings.Load(ctx, req.Plan, &resp.Diagnostics)
	state := settings.Load(ctx, req.State, &resp.Diagnostics)
	writeOnly := tfbase.WriteOnlyOf(ctx, req.Config, &resp.Diagnostics)
	decided := tfbase.DecisionOf[decision](ctx, &resp.Diagnostics)
	client := r.Client(&resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, plan.Timeouts().Update, r.Data.Timeouts.Update, &resp.Diagnostics)
	defer cancel()
	defer r.recordApplied(state)

	if !r.mayUpdate(ctx, state, plan, &resp.Diagnostics) {
		return
	}
	if r.Kind.appliesItself() {
		r.applyAndSave(ctx, "update", r.Kind.ChangeOf(r.Data, state, plan, &resp.Diagnostics), &resp.State, resp.Identity)
		return
	}
	if decided.OnlyRecords {
		plan.SetNullAt(tfbase.Reapply)
	}
	keepsRemoved := r.Kind.Settings.RestoreKept(plan, state)
	managed := decided.Configured.Select(plan, writeOnly)
	if (keepsRemoved || decided.OnlyRecords) && plan.Equal(state) { // There is nothing to send.
		privateConfiguredKept.SetOrDrop(ctx, resp.Private, decided.Kept, &resp.Diagnostics)
		r.Kind.recordManaged(ctx, resp.Private, managed, &resp.Diagnostics)
		plan.Save(ctx, &resp.State.Raw, &resp.Diagnostics)
		tfbase.SetIdentity(ctx, resp.Identity, r.Kind.identity(plan), &resp.Diagnostics)
		return
	}
	a, e := applier{r.Kind, client}, edit{managed: managed, plan: plan, state: state, sent: map[string]bool{}}
	e.displaced = privateDisplaced.Get(ctx, req.Private, &resp.Diagnostics)
	err := r.updateOrRestore(ctx, a, e)
	switch {
	case !apierrors.IsLostResponse(err):
	case r.Kind.sendsSecrets(e):
		err = r.updateOrRestore(ctx, a, e) // Send again, because no read shows whether the secrets have arrived.
	case a.matchesPlan(ctx, plan):
		err = nil
	}
	if err != nil {
		explain.AddError(&resp.Diagnostics, "update "+r.Kind.describe(plan), err, r.Kind.updateRemedy(err)...)
		r.Kind.withSentSecrets(e).Save(ctx, &resp.State.Raw, &resp.Diagnostics)
		return
	}
	changed := a.resolveUnknown(ctx, plan, nil, &resp.Diagnostics)
	privateConfiguredKept.SetOrDrop(ctx, resp.Private, decided.Kept, &resp.Diagnostics)
	r.Kind.recordManaged(ctx, resp.Private, managed, &resp.Diagnostics)
	changed.Save(ctx, &resp.State.Raw, &resp.Diagnostics)
	tfbase.SetIdentity(ctx, resp.Identity, r.Kind.identity(changed), &resp.Diagnostics)
	r.Kind.saveProgress(ctx, client, resp.Private, state, changed, &resp.Diagnostics)
	a.inspect(ctx, changed, &resp.Diagnostics)
}

// Delete deletes the object, unless it has changed since it was last read: it may be a different
// object with the same name.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	state := settings.Load(ctx, req.State, &resp.Diagnostics)
	client := r.Client(&resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts().Delete, r.Data.Timeouts.Delete, &resp.Diagnostics)
	defer cancel()
	defer r.recordApplied(state)

	a, action := applier{r.Kind, client}, "delete "+r.Kind.describe(state)
	found, there, err := r.Kind.findToDelete(ctx, client, state)
	if r.Kind.isGoneWithNode(ctx, client, state, err) {
		return
	}
	if err == nil && !there {
		err = a.afterDelete(ctx, state)
	}
	if err != nil || !there {
		explain.AddError(&resp.Diagnostics, action, err)
		return
	}
	found = r.Kind.withoutProgress(ctx, resp.Private, state, found, &resp.Diagnostics)
	if changed := r.Kind.changedSince(state, r.Kind.read(state, found, false, &resp.Diagnostics)); len(changed) > 0 {
		resp.Diagnostics.AddError("Cannot "+action+": it was changed since it was last read",
			"It was changed or recreated outside Terraform. These attributes differ: "+strings.Join(changed, ", ")+". Nothing was deleted. Run Terraform again, so that the plan uses the object's current settings.")
		return
	}
	check := deletionCheck{&Change{Client: client, State: state, Diags: &resp.Diagnostics, Deletes: true, Rechecks: true, kind: r.Kind, data: r.Data, found: found}}
	if !check.mayDelete(ctx, req.Private) {
		return
	}
	// Record the object as destroyed, so that it no longer counts as a dependent when the objects that it uses are
	// deleted.
	r.RecordDestroyed(r.Kind.Name, r.Kind.id(state))
	if r.Kind.appliesItself() {
		a.addDeleteError(ctx, check.Change, r.Kind.Calls.Apply(ctx, check.Change), &resp.Diagnostics)
		return
	}
	err = a.remove(ctx, state, found)
	if release := r.Kind.Deletion.Release; err != nil && release != nil && !apierrors.IsPermission(err) {
		if isReleased, failure := release(ctx, check.Change); failure != nil {
			explain.AddError(&resp.Diagnostics, "empty "+r.Kind.describe(state), failure)
			return
		} else if isReleased {
			err = a.remove(ctx, state, found)
		}
	}
	if errors.As(err, new(UnfinishedError)) {
		explain.AddError(&resp.Diagnostics, "finish deleting "+r.Kind.describe(state), err)
		return
	}
	mayBeGoneWithOwner := err != nil && r.Kind.Updates == PutOnly // PVE deletes an ACL entry along with its user or guest.
	if apierrors.IsLostResponse(err) || mayBeGoneWithOwner {
		unfinished := a.awaitTasks(ctx)
		if unfinished == nil {
			unfinished = a.afterDelete(ctx, state)
		}
		if unfinished == nil && r.Kind.confirmGone(ctx, client, state, err) == nil {
			err = nil
		}
	}
	switch {
	case !apierrors.IsNotFound(err):
	case r.Kind.AlwaysExists():
		return
	default:
		err = r.Kind.confirmGone(ctx, client, state, err)
	}
	a.addDeleteError(ctx, check.Change, err, &resp.Diagnostics)
	if err == nil {
		resp.Diagnostics.Append(check.afterwards...)
	}
}

// privateImported is set between an import and the first read after it.
const privateImported tfbase.PrivateKey[bool] = "imported"

// ImportState imports an existing object by id or by identity.
func (r *Resource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	if r.Kind.AlwaysExists() && (r.Kind.Calls == nil || !r.Kind.Calls.Importable) {
		resp.Diagnostics.AddError("There is nothing to import for proxmox_"+r.Kind.Name, "These settings always exist. Apply the resource instead: it takes over the configured settings, and no others.")
		return
	}
	values, ok := r.Kind.parseID(req.ID)
	if req.ID == "" {
		values, ok = map[string]string{}, true
		for _, name := range r.Kind.IDNames() {
			values[name] = tfbase.IdentityText(ctx, req.Identity, name, &resp.Diagnostics)
		}
	}
	summary := "Invalid import id for proxmox_" + r.Kind.Name
	if !ok {
		resp.Diagnostics.AddError(summary, fmt.Sprintf("%q is not of the form %s.", req.ID, r.Kind.ID))
		return
	}
	var problems diag.Diagnostics
	for _, name := range r.Kind.IDNames() {
		r.Kind.setting(name).Check(ctx, path.Root(name), values[name], &problems)
	}
	for _, problem := range problems.Errors() {
		resp.Diagnostics.AddError(summary, fmt.Sprintf("The import id has the form %s. %s", r.Kind.ID, problem.Detail()))
	}
	if resp.Diagnostics.HasError() {
		return // Stop here, because PVE would misreport an invalid id as missing privileges.
	}
	privateImported.Set(ctx, resp.Private, true, &resp.Diagnostics)
	for name, text := range values {
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root(name), text)...)
	}
}

// identity returns the values of an object's resource identity.
func (k *Kind) identity(d settings.Document) map[string]attr.Value {
	values := map[string]attr.Value{}
	for _, name := range k.IDNames() {
		values[name] = types.StringValue(d.Text(name))
	}
	return values
}

// describe returns the object's name in messages, such as "pool web".
func (k *Kind) describe(d settings.Document) string { return k.Noun + " " + k.id(d) }

// setting returns a top-level setting by name.
func (k *Kind) setting(name string) *settings.Setting {
	i := slices.IndexFunc(k.Settings.Settings, func(s settings.Setting) bool { return s.Name == name })
	return &k.Settings.Settings[i]
}

// owned returns the paths of the settings that the resource manages: all settings in its state that are not
// read-only.
func (k *Kind) owned(state settings.Document) settings.Applied {
	written := k.Settings.Without(func(s *settings.Setting) bool { return s.Source == settings.Reported })
	return written.ConfiguredPaths(state)
}

// addConflict reports a create that PVE rejected because something already exists. The conflict may be with something
// other than the object itself, such as a default gateway, a keyring, or a job with the same target.
func (a applier) addConflict(ctx context.Context, plan settings.Document, refusal error, diags *diag.Diagnostics) {
	if _, there, _ := a.find(ctx, a.client, plan, false); there && !a.AlwaysExists() {
		a.addExists(diags, plan)
		return
	}
	diags.AddError("Cannot create "+a.describe(plan)+": it conflicts with an existing object or setting",
		fmt.Sprintf("%v\n\nRemove what this error names, or change the configuration so that the two do not conflict.", refusal))
}

func (k *Kind) addExists(diags *diag.Diagnostics, plan settings.Document) {
	diags.AddAttributeError(path.Root(k.IDNames()[0]), fmt.Sprintf("Cannot create %s: it already exists", k.describe(plan)),
		"The provider never takes over an existing object.\n\nIf the existing object is the one you want, for example because the run that created it was killed, import it with the address of this resource:\n"+
			"  terraform import <address> '"+k.id(plan)+"'\n"+
			"If its resource was renamed, add a moved block. If it is replaced under the same name, remove create_before_destroy from it and from the resources that depend on it. Otherwise choose another name.")
}
