package ctmodel

import (
	"terraform-provider-proxmox/internal/engine/guests"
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
	Awaited:           missingAddresses, AddressInputs: addressInputs,
}

// fallbackIdentity describes what identifies a container that has no marker.
const fallbackIdentity = "network interfaces' MAC addresses"
