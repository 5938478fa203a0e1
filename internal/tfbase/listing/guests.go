package listing

import (
	"context"
	"fmt"
	"iter"
	"path"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework-validators/listvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/list/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Filter selects guests. Null fields match everything.
type Filter struct {
	Name types.String `tfsdk:"name"`
	Node types.String `tfsdk:"node"`
	Pool types.String `tfsdk:"pool"`
	Tags []string     `tfsdk:"tags"`
}

// namePattern matches a valid name filter.
var namePattern = lazyregexp.New(`^[A-Za-z0-9.*-]+$`)

// FilterAttributes returns the schema attributes of a [Filter].
func FilterAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"name": schema.StringAttribute{
			Optional: true, Validators: []validator.String{validators.RegexMatches(namePattern, "must be a name, optionally with * as a wildcard")},
			MarkdownDescription: "Only guests with this name. `*` matches any text, as in `web-*`.",
		},
		"node": schema.StringAttribute{
			Optional: true, Validators: []validator.String{validators.NodeName()}, MarkdownDescription: "Only guests on this node.",
		},
		"pool": schema.StringAttribute{
			Optional: true, Validators: []validator.String{validators.PoolName()}, MarkdownDescription: "Only direct members of this pool. Requires `Pool.Audit` on it.",
		},
		"tags": schema.ListAttribute{
			Optional: true, ElementType: types.StringType, Validators: []validator.List{listvalidator.ValueStringsAre(validators.Tag())},
			MarkdownDescription: "Only guests with all of these tags.",
		},
	}
}

// Guest is a guest found by a listing.
type Guest struct {
	VMID   int
	Kind   guestconfig.Kind
	Node   string
	Name   string
	Marker records.Marker
	// Volumes are the disks of a holder VM.
	Volumes []volumes.HeldVolume
	// unmanaged is set for a guest that has no marker and is not a template. identifiable is set if
	// it has the fallback identity that adoption requires.
	unmanaged, identifiable bool
	// config is nil if the guest was not read.
	config *guestconfig.Config
}

// String returns the guest's display name.
func (g Guest) String() string {
	if g.Marker.Creating {
		return fmt.Sprintf("%s (%d, unfinished)", g.Name, g.VMID)
	}
	return fmt.Sprintf("%s (%d)", g.Name, g.VMID)
}

// Guests implements the list resource for a kind of guest.
func Guests(ctx context.Context, req list.ListRequest, stream *list.ListResultsStream, base *tfbase.ResourceBase, kind guestconfig.Kind, importer Importer) {
	var filter guestFilter
	client := Open(ctx, req, stream, base, &filter, base.Data.RequireVMIDRange)
	if client == nil {
		return
	}
	search := Search{
		Kind: importer, Action: "list " + kind.String() + "s", Timeout: base.Data.Timeouts.Read,
		Candidates: func(ctx context.Context) ([]Candidate, error) {
			readers, err := GuestReaders(ctx, client, base.Data.VMIDRange, filter.Filter, kind)
			passOn := func(guest Guest) {
				if req.IncludeResource {
					client.View.PassOn(guest.config)
				}
			}
			if filter.Unmanaged.ValueBool() {
				return unmanagedCandidates(readers, passOn), err
			}
			return Candidates(readers, func(_ context.Context, guest Guest) (*Item, error) {
				passOn(guest)
				return asGuest(guest), nil
			}), err
		},
	}
	search.Stream(ctx, req, stream)
}

// asGuest converts a guest to an item of its list resource.
func asGuest(guest Guest) *Item {
	return &Item{Name: guest.String(), Identity: map[string]attr.Value{
		"vmid": types.Int64Value(int64(guest.VMID)), "uid": types.StringValue(guest.Marker.UID),
	}}
}

// GuestReader reads a guest and reports whether it has this provider's marker. Holders, whether of a
// proxmox_volume or of the volumes of a container being reinstalled, do not count as guests.
type GuestReader func(ctx context.Context) (guest Guest, ours bool, err error)

// GuestReaders returns a reader for each guest of the given kinds that is in the range and matches the
// filter, sorted by VMID. Templates are excluded.
func GuestReaders(ctx context.Context, client *proxmox.Client, bounds proxmox.VMIDRange, filter Filter, kinds ...guestconfig.Kind) ([]GuestReader, error) {
	guests, err := client.View.Guests(ctx)
	if err != nil {
		return nil, err
	}
	if err := client.View.CheckPoolFilter(ctx, filter.Pool.ValueString()); err != nil {
		return nil, err
	}
	guests = slices.DeleteFunc(slices.Clone(guests), func(r proxmox.Resource) bool {
		return !slices.Contains(kinds, guestconfig.Kind(r.Type)) || !bounds.Contains(r.VMID) || !filter.matches(r)
	})
	slices.SortFunc(guests, func(a, b proxmox.Resource) int { return a.VMID - b.VMID })
	var readers []GuestReader
	for _, r := range guests {
		if !filter.Name.IsNull() {
			current, err := client.View.Current(ctx, r)
			if err != nil {
				readers = append(readers, func(context.Context) (Guest, bool, error) { return Guest{VMID: r.VMID, Node: r.Node}, false, err })
			}
			if err != nil || !filter.hasName(current.Name) {
				continue
			}
		}
		readers = append(readers, func(ctx context.Context) (Guest, bool, error) { return readGuest(ctx, client, r) })
	}
	return readers, nil
}

// Candidates converts guest readers to candidates. The caller's item function builds the item for
// each managed guest.
func Candidates(readers []GuestReader, item func(context.Context, Guest) (*Item, error)) []Candidate {
	candidates := make([]Candidate, len(readers))
	for i, reader := range readers {
		candidates[i] = func(ctx context.Context) (*Item, error) {
			guest, ours, err := reader(ctx)
			if err != nil || !ours {
				return nil, err
			}
			return item(ctx, guest)
		}
	}
	return candidates
}

func readGuest(ctx context.Context, client *proxmox.Client, r proxmox.Resource) (Guest, bool, error) {
	guest := Guest{VMID: r.VMID, Kind: guestconfig.Kind(r.Type), Node: r.Node}
	if reported, isKnown := r.Reported(); isKnown {
		guest.Name = reported.Name
	}
	config, err := client.Pending(ctx, guest.Kind, r.Node, r.VMID)
	if client.HasLeft(ctx, r.VMID, err) {
		return guest, false, nil
	}
	if err != nil {
		return guest, false, fmt.Errorf("%s %d on %s: %w", guest.Kind, r.VMID, r.Node, err)
	}
	if name := config.Name(); name != "" {
		guest.Name = name // The cluster's resource list may not have the name yet.
	}
	marker, ours := config.Marker()
	_, holds := ctreinstall.HoldsFor(config)
	guest.Marker, guest.config = marker, config
	guest.unmanaged = !ours && !holds && !config.Template()
	guest.identifiable = proxmox.Guest{SMBIOSUUID: config.SMBIOSUUID(), MACs: config.MACs()}.HasFallbackIdentity()
	if volumes.HoldsVolumes(config) {
		holds, guest.Volumes = true, volumes.OwnDisks(config)
	}
	isManagedKind := !config.Template() || client.ManagesTemplates()
	return guest, ours && !holds && isManagedKind, nil
}

// Read reads guests concurrently and yields them in order, whether managed or not.
func Read(ctx context.Context, readers []GuestReader) iter.Seq2[Guest, error] {
	type seen struct {
		guest Guest
		err   error
	}
	return func(yield func(Guest, error) bool) {
		for each := range ordered(readers, concurrency, func(reader GuestReader) seen {
			guest, _, err := reader(ctx)
			return seen{guest, err}
		}) {
			if !yield(each.guest, each.err) {
				return
			}
		}
	}
}

// UnreadGuest records that a guest on a node could not be read, so its marker is unknown.
type UnreadGuest struct {
	Node string
	Err  error
}

// UIDs returns the marker UIDs of the guests of a kind in the range, and the guests whose nodes did
// not respond.
func UIDs(ctx context.Context, client *proxmox.Client, bounds proxmox.VMIDRange, kind guestconfig.Kind) (uids map[string]bool, unread []UnreadGuest, err error) {
	readers, err := GuestReaders(ctx, client, bounds, Filter{}, kind)
	if err != nil {
		return nil, nil, err
	}
	uids = map[string]bool{}
	for guest, err := range Read(ctx, readers) {
		switch {
		case apierrors.IsUnavailable(err) && ctx.Err() == nil:
			unread = append(unread, UnreadGuest{guest.Node, err})
		case err != nil:
			return nil, nil, err
		default:
			uids[guest.Marker.UID] = true
		}
	}
	return uids, unread, nil
}

func (f Filter) matches(r proxmox.Resource) bool {
	isOnNode := f.Node.IsNull() || f.Node.ValueString() == r.Node
	isInPool := f.Pool.IsNull() || f.Pool.ValueString() == r.Pool
	return isOnNode && isInPool && f.hasTags(r.Tags)
}

func (f Filter) hasName(name string) bool {
	if f.Name.IsNull() {
		return true
	}
	matches, err := path.Match(f.Name.ValueString(), name)
	return err == nil && matches
}

func (f Filter) hasTags(tags string) bool {
	actual := codec.SplitList(tags)
	return !slices.ContainsFunc(f.Tags, func(wanted string) bool { return !slices.Contains(actual, wanted) })
}
