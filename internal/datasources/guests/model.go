package guests

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// model contains the arguments and the results.
type model struct {
	Kind    types.String `tfsdk:"kind"`
	Node    types.String `tfsdk:"node"`
	Pool    types.String `tfsdk:"pool"`
	Tags    []string     `tfsdk:"tags"`
	Marked  types.Bool   `tfsdk:"marked"`
	Details types.Bool   `tfsdk:"details"`
	Guests  []guest      `tfsdk:"guests"`
	// Templates selects templates instead of guests.
	Templates        types.Bool `tfsdk:"templates"`
	IncludeTemplates types.Bool `tfsdk:"include_templates"`
}

// guest is an entry of PVE's guest list. Fields that were not read are nil.
type guest struct {
	VMID        int64          `tfsdk:"vmid"`
	Kind        string         `tfsdk:"kind"`
	Node        string         `tfsdk:"node"`
	Name        *string        `tfsdk:"name"`
	Status      string         `tfsdk:"status"`
	Template    *bool          `tfsdk:"template"`
	Pool        string         `tfsdk:"pool"`
	Tags        []string       `tfsdk:"tags"`
	HAState     string         `tfsdk:"ha_state"`
	HARequested *string        `tfsdk:"ha_requested"`
	Marked      *bool          `tfsdk:"marked"`
	UID         *string        `tfsdk:"uid"`
	HeldFor     *int64         `tfsdk:"holds_volumes_of"`
	OnBoot      *bool          `tfsdk:"onboot"`
	NICs        map[string]nic `tfsdk:"nics"`
	// silence is the error of the guest's node, if fields are nil because of it.
	silence error
}

type nic struct {
	MAC    string `tfsdk:"mac"`
	Bridge string `tfsdk:"bridge"`
	LinkUp bool   `tfsdk:"link_up"`
}

// kindContainer is the kind value of a container.
const kindContainer = "container"

func kindWord(r proxmox.Resource) string { return strings.ToLower(guestconfig.Kind(r.Type).String()) }

func newGuest(r proxmox.Resource) *guest {
	return &guest{
		VMID: int64(r.VMID), Kind: kindWord(r), Node: r.Node, Status: r.Status, Pool: r.Pool,
		Tags: append([]string{}, codec.SplitList(r.Tags)...), HAState: r.HAState,
	}
}

// setHARequested sets the requested HA state, which is "" if the guest is not an HA resource.
func (g *guest) setHARequested(ha map[string]proxmox.HAResource) {
	kind := guestconfig.KindVM
	if g.Kind == kindContainer {
		kind = guestconfig.KindContainer
	}
	g.HARequested = new(ha[proxmox.HASID(kind, int(g.VMID))].Requested)
}

// setDetails sets the fields that come from a guest's configuration. Holders, whether of another
// container's volumes or of a proxmox_volume, have a marker but do not count as managed guests.
func (g *guest) setDetails(config *guestconfig.Config) {
	marker, marked := config.Marker()
	onBoot := config.Wanted("onboot") == "1"
	g.Marked, g.OnBoot, g.NICs = &marked, &onBoot, map[string]nic{}
	if vmid, holds := ctreinstall.HoldsFor(config); holds {
		marked, g.HeldFor = false, new(int64(vmid))
	}
	marked = marked && !volumes.HoldsVolumes(config)
	if marked {
		g.UID = &marker.UID
	}
	for _, slot := range slices.Sorted(maps.Keys(config.Current)) {
		if device, ok := guestconfig.ParseDevice(config.Kind, slot, config.Current[slot]); ok {
			g.NICs[slot] = nic{MAC: device.MAC, Bridge: device.Bridge, LinkUp: !device.LinkDown}
		}
	}
}
