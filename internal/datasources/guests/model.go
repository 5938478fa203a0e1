package guests

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// model is what is asked for and what was found.
type model struct {
	Kind    types.String `tfsdk:"kind"`
	Node    types.String `tfsdk:"node"`
	Pool    types.String `tfsdk:"pool"`
	Tags    []string     `tfsdk:"tags"`
	Marked  types.Bool   `tfsdk:"marked"`
	Details types.Bool   `tfsdk:"details"`
	Guests  []guest      `tfsdk:"guests"`
	// Templates is set where templates are listed, and not guests.
	Templates types.Bool `tfsdk:"templates"`
}

// guest is a guest in PVE's list. A nil is what was not read.
type guest struct {
	VMID    int64          `tfsdk:"vmid"`
	Kind    string         `tfsdk:"kind"`
	Node    string         `tfsdk:"node"`
	Name    string         `tfsdk:"name"`
	Status  string         `tfsdk:"status"`
	Pool    string         `tfsdk:"pool"`
	Tags    []string       `tfsdk:"tags"`
	HAState string         `tfsdk:"ha_state"`
	HAWants *string        `tfsdk:"ha_requested"`
	Marked  *bool          `tfsdk:"marked"`
	UID     *string        `tfsdk:"uid"`
	HeldFor *int64         `tfsdk:"holds_volumes_of"`
	OnBoot  *bool          `tfsdk:"onboot"`
	NICs    map[string]nic `tfsdk:"nics"`
}

type nic struct {
	MAC    string `tfsdk:"mac"`
	Bridge string `tfsdk:"bridge"`
	LinkUp bool   `tfsdk:"link_up"`
}

// kindContainer is the word for a container.
const kindContainer = "container"

func kindWord(r proxmox.Resource) string { return strings.ToLower(guestconfig.Kind(r.Type).String()) }

func newGuest(r proxmox.Resource) *guest {
	return &guest{
		VMID: int64(r.VMID), Kind: kindWord(r), Node: r.Node, Name: r.Name, Status: r.Status, Pool: r.Pool,
		Tags: append([]string{}, codec.SplitList(r.Tags)...), HAState: r.HAState,
	}
}

// wanted takes in what HA is asked for, "" for a guest that it does not know.
func (g *guest) wanted(ha map[string]proxmox.HAResource) {
	kind := guestconfig.KindVM
	if g.Kind == kindContainer {
		kind = guestconfig.KindContainer
	}
	g.HAWants = new(ha[proxmox.HASID(kind, int(g.VMID))].Requested)
}

// details takes in a guest's configuration. A container that holds the volumes of
// another, and the holder of a proxmox_volume, carry a marker and are no managed guests.
func (g *guest) details(config *guestconfig.Config) {
	marker, marked := config.Marker()
	onBoot := config.Wanted("onboot") == "1"
	g.Marked, g.OnBoot, g.NICs = &marked, &onBoot, map[string]nic{}
	if vmid, holds := lifecycle.HoldsFor(config); holds {
		marked, g.HeldFor = false, new(int64(vmid))
	}
	if marked = marked && !lifecycle.HoldsVolumes(config); marked {
		g.UID = &marker.UID
	}
	for _, slot := range slices.Sorted(maps.Keys(config.Current)) {
		if device, ok := guestconfig.ParseDevice(config.Kind, slot, config.Current[slot]); ok {
			g.NICs[slot] = nic{MAC: device.MAC, Bridge: device.Bridge, LinkUp: !device.LinkDown}
		}
	}
}
