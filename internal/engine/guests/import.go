package guests

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/listing"
)

var (
	uidForm  = regexp.MustCompile(`^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$`)
	vmidForm = regexp.MustCompile(`^(?:([A-Za-z0-9-]+)/)?(\d{1,9})$`)
)

// Import takes a guest that carries this provider's marker into the state: by its uid,
// its vmid, or node/vmid; or one without a marker, by adopt:vmid. It finds the guest
// and its uid; the read that follows fills the rest.
func (r *Resource) Import(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	client := r.Client(&resp.Diagnostics)
	if client == nil || !r.Data.RequireVMIDRange(&resp.Diagnostics) {
		return
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	id := req.ID
	var uid types.String
	if id == "" && req.Identity != nil {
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
		err = fmt.Errorf("%s %d carries the marker of another guest than the one wanted: its uid is %s", r.Kind, guest.VMID, guest.UID)
	}
	if err != nil {
		explain.AddError(&resp.Diagnostics, fmt.Sprintf("import %q", id), err)
	}
	if resp.Diagnostics.HasError() {
		return
	}
	state := settings.Load(ctx, resp.State, &resp.Diagnostics)
	state.Values = state.Nulls()
	state.Values["vmid"] = types.Int64Value(int64(guest.VMID))
	if search.adopts {
		saveAdoption(ctx, resp.Private, guest, &resp.Diagnostics)
		state.Values[settings.AppliedName] = types.StringValue(adoptsMark + guest.UID)
	} else {
		state.Values["uid"] = types.StringValue(guest.UID)
	}
	state.Values["node"] = types.StringValue(guest.Node)
	state.Save(ctx, &resp.State.Raw, &resp.Diagnostics)
	tfbase.SetPrivate(ctx, resp.Private, privateImported, true, &resp.Diagnostics)
	SaveIdentity(ctx, resp.Identity, state, &resp.Diagnostics)
}

// nameUnnamed gives an imported guest without a name the host name that Proxmox VE gives it, such
// as VM104, for as long as the state has that: the attribute is required.
func (f *Refresh) nameUnnamed(state settings.Document) {
	name := "VM" + strconv.Itoa(f.Guest.VMID)
	if f.kind.Kind == guestconfig.KindContainer {
		name = "CT" + strconv.Itoa(f.Guest.VMID)
	}
	if attribute := f.kind.NameAttribute; state.Text(attribute) == "" && (f.Importing || f.State.Text(attribute) == name) {
		state.Values[attribute] = types.StringValue(name)
	}
}

// adoptsMark is before the uid for a guest that is being adopted, in the state's note
// of what was applied.
const adoptsMark = "adopts:"

// readopt finds out again what was known of a guest that is being adopted: of an apply
// whose provider is killed Terraform keeps no private state. Whether that apply wrote
// the marker, its uid tells; a guest without one is known by its network devices.
func (k *Kind) readopt(ctx context.Context, client *proxmox.Client, state settings.Document, guest proxmox.Guest, private tfbase.PrivateWriter, diags *diag.Diagnostics) proxmox.Guest {
	for _, each := range strings.Fields(state.Text(settings.AppliedName)) {
		if uid, adopts := strings.CutPrefix(each, adoptsMark); adopts {
			guest.UID = uid
		}
	}
	config, err := client.Pending(ctx, k.Kind, guest.Node, guest.VMID)
	if err != nil || guest.UID == "" {
		return guest // What is wrong with it is told by who looks next.
	}
	seen := state.Clone()
	k.reportAddresses(seen, config, Found{}, nil, false)
	if macs := MACs(state); len(macs) > 0 && maps.Equal(MACs(seen), macs) {
		guest.SMBIOSUUID, guest.CTime, guest.MACs = config.SMBIOSUUID(), config.CTime(), config.MACs()
		saveAdoption(ctx, private, guest, diags)
	}
	return guest
}

// saveAdoption notes what a guest is known by until its marker is written.
func saveAdoption(ctx context.Context, private tfbase.PrivateWriter, guest proxmox.Guest, diags *diag.Diagnostics) {
	tfbase.SetPrivate(ctx, private, privateAdopting, guest.UID, diags)
	saveBirth(ctx, private, guest, diags)
}

// search finds the guest that an import names.
type search struct {
	kind   *Kind
	client *proxmox.Client
	bounds proxmox.VMIDRange
	// adopts is set for a guest that is to be without a marker.
	adopts bool
}

const adopt = "adopt:"

func (s *search) find(ctx context.Context, id string) (proxmox.Guest, error) {
	id, s.adopts = strings.CutPrefix(id, adopt)
	if uidForm.MatchString(id) && !s.adopts {
		return s.byUID(ctx, strings.ToLower(id))
	}
	match := vmidForm.FindStringSubmatch(id)
	if match == nil {
		return proxmox.Guest{}, fmt.Errorf("%q is no import id: give the %[2]s's uid, its vmid, node/vmid such as pve1/20007, or adopt:vmid for a %[2]s that has no marker yet", id, s.kind)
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
	return proxmox.Guest{}, fmt.Errorf("%ss %d and %d both carry the uid %s: remove the marker's line from the notes of the wrong one",
		s.kind, guests[0].VMID, guests[1].VMID, uid)
}

func (s *search) byVMID(ctx context.Context, node string, vmid int) (proxmox.Guest, error) {
	if !s.bounds.Contains(vmid) {
		return proxmox.Guest{}, fmt.Errorf("guest %d is outside the provider's vmid_range, %s, where nothing is changed or destroyed", vmid, s.bounds)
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
	config, err := s.client.Pending(ctx, s.kind.Kind, listed.Node, vmid)
	if err != nil {
		return proxmox.Guest{}, err
	}
	switch {
	case config.Template() && !s.client.OfTemplates():
		return proxmox.Guest{}, fmt.Errorf("%s %d is a template, not a machine", s.kind, vmid)
	case s.adopts && s.client.OfTemplates():
		return proxmox.Guest{}, fmt.Errorf("%s %d is in the template_range, and templates are not adopted: it can be cloned as it is", s.kind, vmid)
	case !config.Template() && s.client.OfTemplates() && !isBeingMade(config):
		return proxmox.Guest{}, fmt.Errorf("%s %d is no template", s.kind, vmid)
	}
	return s.claim(config)
}

// isBeingMade reports whether a guest's creation has not come to its end.
func isBeingMade(config *guestconfig.Config) bool {
	marker, marked := config.Marker()
	return marked && marker.Creating
}

// claim decides by the marker whether the guest may be imported as is wanted.
func (s *search) claim(config *guestconfig.Config) (proxmox.Guest, error) {
	guest := proxmox.Guest{
		Kind: s.kind.Kind, VMID: config.VMID, Node: config.Node,
		SMBIOSUUID: config.SMBIOSUUID(), CTime: config.CTime(), MACs: config.MACs(),
	}
	who := fmt.Sprintf("%s %d %q", s.kind, config.VMID, config.Name())
	marker, marked := config.Marker()
	heldFor, holds := lifecycle.HoldsFor(config)
	switch {
	case lifecycle.HoldsVolumes(config):
		return guest, fmt.Errorf("%s is the holder of a volume: import its disk as a proxmox_volume, by the volume's id", who)
	case holds:
		return guest, fmt.Errorf("%s holds volumes of container %d, whose reinstallation was not finished: apply that one, which then destroys this one", who, heldFor)
	case !marked && !s.adopts:
		return guest, fmt.Errorf("%s carries no marker of this provider, so that it is somebody else's. To hand it over, import %q: "+
			"the next apply writes the marker, and until then nothing is changed", who, adopt+strconv.Itoa(config.VMID))
	case marked && s.adopts:
		return guest, fmt.Errorf("%s carries a marker already, uid %s: import it as %d", who, marker.UID, config.VMID)
	case s.adopts && !guest.Known():
		return guest, fmt.Errorf("%s lacks what it could be known by until its marker is written (its %s): give it that first", who, s.kind.Birthmark)
	case s.adopts:
		marker.UID = codec.NewUID()
	}
	guest.UID = marker.UID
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
	return fmt.Errorf("guest %d exists, but the token may not see it: the privilege VM.Audit on /vms/%d is missing", vmid, vmid)
}

// SpareConfig takes defaults out of a configuration that is generated from a state:
// most of a guest's settings hold them, and what is left out is inherited.
func (r *Resource) SpareConfig(ctx context.Context, config *tfsdk.State, diags *diag.Diagnostics) {
	d := settings.Load(ctx, *config, diags)
	if diags.HasError() || !d.Exists() {
		return
	}
	d.Put(r.Kind.Table.Spare(ctx, d.Object()))
	if hasAround(d) {
		d.Put(around.Spare(ctx, d.Object()))
	}
	if template, ok := d.Values["template"].(types.Int64); ok && template.ValueInt64() == 0 {
		d.Values["template"] = types.Int64Null() // An import does not know it.
	}
	d.Save(ctx, &config.Raw, diags)
}
