// Package vm implements proxmox_vm, a virtual machine that is cloned from a template or created
// from images.
package vm

//go:generate go test . -run ^TestGuide$ -update

import (
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	tflist "github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestlookup"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
)

var (
	_ tfbase.Importable                 = (*Resource)(nil)
	_ resource.ResourceWithUpgradeState = (*Resource)(nil)
)

// Resource is proxmox_vm.
type Resource struct{ guests.Resource }

// New returns the resource.
func New() *Resource { return &Resource{guests.NewResource("vm", kind)} }

// NewList returns the list resource.
func NewList() tflist.ListResource {
	r := New()
	return guestlookup.NewList(&r.Resource, r)
}

// NewDataSource returns the data source proxmox_vm.
func NewDataSource() datasource.DataSource { return guestlookup.NewDataSource(kind) }

// kind describes how VMs differ from containers.
var kind = &guests.Kind{
	Kind:             guestconfig.KindVM,
	NameAttribute:    "name",
	FallbackIdentity: vmsettings.FallbackIdentity,
	Table:            vmsettings.Table,
	Network:          vmsettings.NetworkGroup,
	MAC:              vmsettings.NICMAC{}.Get,
	Clones:           func(settings.Document) bool { return true },
	Content:          "images",
	Addresses:        findAddresses,
	Awaited:          isAwaited, AddressInputs: addressInputs,
}
