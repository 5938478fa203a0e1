// Package container implements proxmox_container, an LXC container.
package container

import (
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	tflist "github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestlookup"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

var (
	_ tfbase.Importable                 = (*Resource)(nil)
	_ resource.ResourceWithUpgradeState = (*Resource)(nil)
)

// Resource is proxmox_container.
type Resource struct{ guests.Resource }

// New returns the resource.
func New() *Resource { return &Resource{guests.NewResource("container", kind)} }

// NewList returns the list resource.
func NewList() tflist.ListResource {
	r := New()
	return guestlookup.NewList(&r.Resource, r)
}

// NewDataSource returns the data source proxmox_container.
func NewDataSource() datasource.DataSource { return guestlookup.NewDataSource(kind) }

// kind describes containers to the shared guest engine.
var kind = &guests.Kind{
	Kind:              guestconfig.KindContainer,
	NameAttribute:     "hostname",
	FallbackIdentity:  fallbackIdentity,
	Table:             table,
	Network:           networkGroup,
	MAC:               settings.Prop{Name: "hwaddr"}.Get,
	Clones:            isClone,
	Content:           "rootdir",
	TemplateAttribute: asTemplate,
	RenewClones:       "replace the containers",
	Addresses:         findAddresses,
	Awaited:           hasAddresses, AddressInputs: addressInputs,
}

// fallbackIdentity describes what identifies a container that has no marker.
const fallbackIdentity = "network interfaces' MAC addresses"
