package guests

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/listing"
)

var (
	uidForm  = lazyregexp.New(`^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$`)
	vmidForm = lazyregexp.New(`^(?:([A-Za-z0-9-]+)/)?(\d{1,9})$`)
)

// Import imports a guest that has this provider's ownership marker by uid, vmid or node/vmid, or an unmarked guest by
// adopt:vmid. It only finds the guest and its uid; the read that follows fills in the rest.
func (r *Resource) Import(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	client := r.Client(&resp.Diagnostics)
	if client == nil || !r.Data.RequireVMIDRange(&resp.Diagnostics) {
		return
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	id := req.ID
	var uid types.String
	if id == "" {
		var vmid types.Int64
		resp.Diagnostics.Append(req.Identity.GetAttribute(ctx, settings.At("vmid"), &vmid)...)
		resp.Diagnostics.Append(req.Identity.GetAttribute(ctx, settings.At("uid"), &uid)...)
		id = strconv.FormatInt(vmid.ValueInt64(), 10)
		if uid.ValueString() == listing.AdoptUID {
			id, uid = adopt+id, types.StringNull()
		}
	}
	search := search{kind: r.Kind, client: client, bounds: r.Data.VMIDRange}
	guest, err := search.find(ctx, id)
	if err == nil && uid.ValueString() != "" && uid.ValueString() != guest.UID {
		err = fmt.Errorf("%s %d is not the requested guest: its marker has the uid %s", r.Kind, guest.VMID, guest.UID)
	}
	if err != nil {
		explain.AddError(&resp.Diagnostics, fmt.Sprintf("import %q", id), err)
	}
	if resp.Diagnostics.HasError() {
		return
	}
	client.View.PassOn(search.config)
	state := settings.Load(ctx, resp.State, &resp.Diagnostics)
	state.Values = state.Nulls()
	state.Values["vmid"] = types.Int64Value(int64(guest.VMID))
	if search.adopts {
		saveAdoption(ctx, resp.Private, guest, &resp.Diagnostics)
		state.Values[settings.AppliedName] = settings.Bookkeeping{AdoptedUID: guest.UID}.Value()
	} else {
		state.Values["uid"] = types.StringValue(guest.UID)
	}
	state.SetNode(guest.Node)
	state.Save(ctx, &resp.State.Raw, &resp.Diagnostics)
	PrivateImported.Set(ctx, resp.Private, true, &resp.Diagnostics)
	SaveIdentity(ctx, resp.Identity, state, &resp.Diagnostics)
}

// nameUnnamed gives an imported guest without a name Proxmox VE's default host name, such as VM104,
// because the attribute is required. Refreshes keep that name for as long as the state has it.
func (f *Refresh) nameUnnamed(state settings.Document) {
	name := "VM" + strconv.Itoa(f.Guest.VMID)
	if f.kind.Kind == guestconfig.KindContainer {
		name = "CT" + strconv.Itoa(f.Guest.VMID)
	}
	attribute := f.kind.NameAttribute
	keepsDefault := f.Importing || f.State.Text(attribute) == name
	if state.Text(attribute) == "" && keepsDefault {
		state.Values[attribute] = types.StringValue(name)
	}
}

// writtenChoices are the attributes that turn a safeguard or a default of the provider off once they are written, also
// with the value that an imported state has.
var writtenChoices = []string{
	guestschema.RebootName, guestschema.ReplaceName, guestschema.WaitForName, guestschema.OnWaitTimeoutName, guestschema.OnKeyRemovalName, "stop",
}

// leaveChoicesUnwritten keeps those attributes out of a generated configuration. OpenTofu copies it from the imported
// state, without a call of [Resource.OmitDefaults].
func (f *Refresh) leaveChoicesUnwritten(state settings.Document) {
	if !f.resource.Data.Command.GeneratesConfig {
		return
	}
	nulls := state.Nulls()
	for _, name := range writtenChoices {
		if null, exists := nulls[name]; exists {
			state.Values[name] = null
		}
	}
}

// AwaitsMarker reports whether a guest lacks its ownership marker only because the apply that adopts it has not run
// yet.
func AwaitsMarker(state settings.Document, inspection proxmox.Inspection) bool {
	return inspection.Ownership == proxmox.Damaged && IsAdopting(state)
}

// ReadImported records in the state which volumes may be destroyed together with an imported guest.
func (k *Kind) ReadImported(state settings.Document, config *guestconfig.Config) {
	b := settings.BookkeepingIn(state)
	b.Known.Slots = k.importedVolumes(state, config)
	state.Values[settings.AppliedName] = b.Value()
}

// IsAdopting reports whether a state belongs to an adopted guest whose ownership marker has not been written yet.
func IsAdopting(state settings.Document) bool {
	return settings.IsNull(state.Values["uid"]) && settings.BookkeepingIn(state).AdoptedUID != ""
}

// importedVolumes returns the slots of an imported guest's volumes that are destroyed with it. A
// guest that is being adopted keeps its data disks unless its configuration lists them.
func (k *Kind) importedVolumes(state settings.Document, config *guestconfig.Config) []string {
	slots := k.Attached(config.Current)
	if !IsAdopting(state) {
		return slots
	}
	data := losses.DataDisks(config)
	return slices.DeleteFunc(slots, func(slot string) bool { return data[slot] != "" })
}

// saveAdoption saves the identity by which a guest is recognized until its ownership marker is written.
func saveAdoption(ctx context.Context, private tfbase.PrivateWriter, guest proxmox.Guest, diags *diag.Diagnostics) {
	PrivateAdopting.Set(ctx, private, guest.UID, diags)
	SaveFallbackIdentity(ctx, private, guest, diags)
}

// search finds the guest that an import ID refers to.
type search struct {
	kind   *Kind
	client *proxmox.Client
	bounds proxmox.VMIDRange
	// adopts is set if the import ID starts with "adopt:". The guest must then have no ownership marker.
	adopts bool
	// config is the configuration of the guest that was found.
	config *guestconfig.Config
}

const adopt = "adopt:"

func (s *search) find(ctx context.Context, id string) (proxmox.Guest, error) {
	id, s.adopts = strings.CutPrefix(id, adopt)
	if uidForm.MatchString(id) && !s.adopts {
		return s.byUID(ctx, strings.ToLower(id))
	}
	match := vmidForm.FindStringSubmatch(id)
	if match == nil {
		return proxmox.Guest{}, fmt.Errorf("%q is not a valid import ID: use the %[2]s's uid, its vmid, node/vmid such as pve1/20007, "+
			"or adopt:vmid for a %[2]s that has no marker yet", id, s.kind)
	}
	vmid, err := strconv.Atoi(match[2])
	if err != nil {
		return proxmox.Guest{}, err
	}
	return s.byVMID(ctx, match[1], vmid)
}

func (s *search) byUID(ctx context.Context, uid string) (proxmox.Guest, error) {
	guests, err := s.client.FindByUID(ctx, s.kind.Kind, uid)
	if err != nil {
		return proxmox.Guest{}, err
	}
	switch len(guests) {
	case 0:
		return proxmox.Guest{}, fmt.Errorf("there is no %s with the uid %s in the range %s", s.kind, uid, s.bounds)
	case 1:
		return s.byVMID(ctx, "", guests[0].VMID)
	}
	return proxmox.Guest{}, fmt.Errorf("%ss %d and %d both have the uid %s: remove the marker line from the notes of the wrong one",
		s.kind, guests[0].VMID, guests[1].VMID, uid)
}

func (s *search) byVMID(ctx context.Context, node string, vmid int) (proxmox.Guest, error) {
	if !s.bounds.Contains(vmid) && s.client.ManagesTemplates() {
		return proxmox.Guest{}, fmt.Errorf("guest %d is outside the provider's template_range, %s: widen the range to manage it, and narrow vmid_range if that has the VMID, "+
			"because the two must not overlap. A template can also be cloned unmanaged", vmid, s.bounds)
	}
	if !s.bounds.Contains(vmid) {
		return proxmox.Guest{}, fmt.Errorf("guest %d is outside the provider's vmid_range, %s, so the provider cannot manage it: "+
			"widen the range, or import the guest with a provider alias whose range contains it", vmid, s.bounds)
	}
	listed, ok, err := s.client.View.Guest(ctx, vmid)
	switch {
	case err != nil:
		return proxmox.Guest{}, err
	case !ok:
		return proxmox.Guest{}, s.absent(ctx, vmid)
	case listed.Type != string(s.kind.Kind):
		return proxmox.Guest{}, fmt.Errorf("guest %d is a %s, not a %s", vmid, guestconfig.Kind(listed.Type), s.kind)
	case node != "" && node != listed.Node:
		return proxmox.Guest{}, fmt.Errorf("%s %d is on node %s, not on %s", s.kind, vmid, listed.Node, node)
	}
	config, err := s.client.ConfigToImport(ctx, s.kind.Kind, listed.Node, vmid)
	if err != nil {
		return proxmox.Guest{}, err
	}
	switch {
	case config.Template() && !s.client.ManagesTemplates():
		return proxmox.Guest{}, fmt.Errorf("%s %d is a template, not a regular guest: to manage it, take its VMID out of the provider's vmid_range, put it into template_range, "+
			"and use proxmox_template, or as_template for a container", s.kind, vmid)
	case !config.Template() && s.client.ManagesTemplates() && !isCreating(config):
		return proxmox.Guest{}, fmt.Errorf("%s %d is not a template", s.kind, vmid)
	}
	s.config = config
	return s.claim(config)
}

// isCreating reports whether a guest's ownership marker shows its creation as unfinished.
func isCreating(config *guestconfig.Config) bool {
	marker, marked := config.Marker()
	return marked && marker.Creating
}

// claim checks the guest's ownership marker, to decide whether the guest can be imported or adopted as requested.
func (s *search) claim(config *guestconfig.Config) (proxmox.Guest, error) {
	guest := proxmox.GuestOf(config)
	who := fmt.Sprintf("%s %d %q", s.kind, config.VMID, config.Name())
	marker, marked := config.Marker()
	heldFor, holds := ctreinstall.HoldsFor(config)
	switch {
	case volumes.HoldsVolumes(config):
		return guest, fmt.Errorf("%s is a holder VM, which exists only to own a volume: import its disk as a proxmox_volume, by the volume's id", who)
	case holds:
		return guest, fmt.Errorf("%s holds volumes of container %d, whose reinstall was not finished: apply that container's resource, "+
			"which finishes the reinstall and destroys this temporary container", who, heldFor)
	case !marked && !s.adopts:
		return guest, fmt.Errorf("%s has no marker, so this provider does not manage it. To adopt it, import %q: the next apply writes "+
			"the marker (an ownership line in the guest's notes), and until then nothing is changed", who, adopt+strconv.Itoa(config.VMID))
	case marked && s.adopts:
		return guest, fmt.Errorf("%s already has a marker, uid %s: import it as %d", who, marker.UID, config.VMID)
	case s.adopts && !guest.HasFallbackIdentity():
		missing := "an SMBIOS UUID (Options > SMBIOS settings)"
		if config.Kind == guestconfig.KindContainer {
			missing = "a network interface with a MAC address"
		}
		return guest, fmt.Errorf("%s cannot be adopted without %s, which the provider needs to recognize it until the marker is "+
			"written: set that in Proxmox VE first", who, missing)
	case s.adopts:
		guest.UID = records.NewUID()
	}
	return guest, nil
}

func (s *search) absent(ctx context.Context, vmid int) error {
	free, err := s.client.Cluster.VMIDFree(ctx, vmid)
	if err != nil {
		return err
	}
	if free {
		return fmt.Errorf("there is no %s %d in the cluster", s.kind, vmid)
	}
	return fmt.Errorf("guest %d exists, but the token cannot see it: the privilege VM.Audit on /vms/%d is missing", vmid, vmid)
}

// OmitDefaults removes defaults from a Terraform configuration that is generated from a state. Most of a guest's
// settings are at their defaults, and omitted ones are inherited.
func (r *Resource) OmitDefaults(ctx context.Context, config *tfsdk.State, diags *diag.Diagnostics) {
	d := settings.Load(ctx, *config, diags)
	if diags.HasError() || !d.Exists() {
		return
	}
	d.Put(r.Kind.Table.OmitDefaults(d.Object()))
	if HasServices(d) {
		d.Put(guestschema.Services.OmitDefaults(d.Object()))
	}
	if template, ok := d.Values["template"].(types.Int64); ok && template.ValueInt64() == 0 {
		d.Values["template"] = types.Int64Null() // An import cannot know the template.
	}
	d.Save(ctx, &config.Raw, diags)
}
