package ctmodel

import (
	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Kind describes containers to the shared guest engine.
var Kind = &guests.Kind{
	Kind:              guestconfig.KindContainer,
	NameAttribute:     "hostname",
	SourceAttribute:   "clone_from",
	FallbackIdentity:  fallbackIdentity,
	Table:             Table,
	Network:           NetworkGroup,
	MAC:               settings.Prop{Name: "hwaddr"}.Get,
	Clones:            IsClone,
	Content:           "rootdir",
	TemplateAttribute: AsTemplate,
	RenewClones:       "replace the containers",
	Addresses:         findAddresses,
	CanAwait:          canAwait, ExpectedAtCreation: expectedAtCreation,
	Awaited: missingAddresses, AddressInputs: addressInputs,

	VolumesWithoutSource: volumesWithoutSource,
}

// volumesWithoutSource is the container's [guests.Kind.VolumesWithoutSource]. A clone or a backup has every volume, and an
// archive only the root volume.
func volumesWithoutSource(config, state settings.Document, _ attr.Value) (slots []string, hasSource bool) {
	switch {
	case IsClone(config), !settings.IsNull(config.Values[guestschema.RestoreFromName]):
		return nil, true
	case settings.IsNull(config.Values["template"]):
		return []string{"rootfs"}, false
	}
	for slot := range state.Devices() {
		if MountGroup.Has(slot) {
			slots = append(slots, slot)
		}
	}
	return slots, true
}

// fallbackIdentity describes what identifies a container that has no marker.
const fallbackIdentity = "network interfaces' MAC addresses"
