package provider

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral"
	"github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/actions/fence"
	"terraform-provider-proxmox/internal/actions/guest"
	"terraform-provider-proxmox/internal/actions/power"
	"terraform-provider-proxmox/internal/datasources/backups"
	"terraform-provider-proxmox/internal/datasources/failover"
	"terraform-provider-proxmox/internal/datasources/firewalllog"
	"terraform-provider-proxmox/internal/datasources/guestfile"
	"terraform-provider-proxmox/internal/datasources/guestprobe"
	"terraform-provider-proxmox/internal/datasources/guests"
	"terraform-provider-proxmox/internal/datasources/ha"
	"terraform-provider-proxmox/internal/datasources/node"
	"terraform-provider-proxmox/internal/datasources/pcidevices"
	"terraform-provider-proxmox/internal/datasources/replication"
	"terraform-provider-proxmox/internal/datasources/storage"
	"terraform-provider-proxmox/internal/datasources/template"
	"terraform-provider-proxmox/internal/resources/connection"
	"terraform-provider-proxmox/internal/resources/container"
	"terraform-provider-proxmox/internal/resources/fenceaction"
	"terraform-provider-proxmox/internal/resources/firewall"
	"terraform-provider-proxmox/internal/resources/guestcommand"
	"terraform-provider-proxmox/internal/resources/image"
	"terraform-provider-proxmox/internal/resources/network"
	"terraform-provider-proxmox/internal/resources/sdn"
	"terraform-provider-proxmox/internal/resources/sdnapply"
	"terraform-provider-proxmox/internal/resources/seediso"
	"terraform-provider-proxmox/internal/resources/snapshot"
	"terraform-provider-proxmox/internal/resources/ticket"
	"terraform-provider-proxmox/internal/resources/vm"
	"terraform-provider-proxmox/internal/resources/volume"
	"terraform-provider-proxmox/internal/server/packed"
)

// Resources returns the resource constructors, including the packed variants of resources with many
// attributes or large sets.
func (p *proxmoxProvider) Resources(context.Context) []func() resource.Resource {
	return append(slices.Concat(objectResources(), packedObjects()),
		connection.New,
		fenceaction.New,
		func() resource.Resource { return container.New() },
		func() resource.Resource { return firewall.New() },
		guestcommand.New,
		func() resource.Resource { return image.New() },
		network.NewNodeNetwork,
		sdnapply.For(sdn.Kinds()),
		func() resource.Resource { return seediso.New() },
		snapshot.New,
		vm.NewTemplate,
		func() resource.Resource { return vm.New() },
		func() resource.Resource { return volume.New() },
		packedContainer, packedFirewall, packedNetwork, packedVM, packedTemplate,
	)
}

// The packed variants cache their schemas, so the providers of one test process share them.
var (
	packedContainer = packed.Of(func() packed.Resource { return container.New() })
	packedFirewall  = packed.Of(func() packed.Resource { return firewall.New() })
	packedNetwork   = packed.Of(func() packed.Resource { return network.NewNodeNetwork().(packed.Resource) })
	packedVM        = packed.Of(func() packed.Resource { return vm.New() })
	packedTemplate  = packed.Of(func() packed.Resource { return vm.NewTemplate().(packed.Resource) })
)

var packedDataSources = []func() datasource.DataSource{
	packed.OfDataSource(container.NewDataSource), packed.OfDataSource(guests.NewDataSource), packed.OfDataSource(vm.NewDataSource),
}

// DataSources returns the data source constructors, including the packed variants.
func (p *proxmoxProvider) DataSources(context.Context) []func() datasource.DataSource {
	return append(slices.Concat(objectDataSources(), packedObjectDataSources(), packedDataSources),
		backups.NewDataSource,
		container.NewDataSource,
		firewalllog.NewDataSource,
		guestfile.NewDataSource,
		guestprobe.NewDataSource,
		guests.NewDataSource,
		ha.NewDataSource,
		node.NewDataSource,
		node.NewListDataSource,
		pcidevices.NewDataSource,
		replication.NewDataSource,
		failover.NewDataSource,
		storage.NewDataSource,
		template.NewDataSource,
		vm.NewDataSource,
	)
}

// Actions returns the action constructors. CLIs without action support ignore them.
func (p *proxmoxProvider) Actions(context.Context) []func() action.Action {
	return []func() action.Action{
		power.NewContainer,
		fence.New,
		guest.NewBackup,
		guest.NewMigrate,
		guest.NewRollback,
		guest.NewSnapshot,
		guestcommand.NewAction,
		power.NewVM,
	}
}

// EphemeralResources returns the ephemeral resource constructors.
func (p *proxmoxProvider) EphemeralResources(context.Context) []func() ephemeral.EphemeralResource {
	return []func() ephemeral.EphemeralResource{guestfile.NewEphemeral, ticket.New}
}

// ListResources returns the list resource constructors for `terraform query`. CLIs without list
// support ignore them.
func (p *proxmoxProvider) ListResources(context.Context) []func() list.ListResource {
	return append(objectListResources(),
		container.NewList,
		firewall.NewList,
		image.NewList,
		network.NewNodeNetworkList,
		seediso.NewList,
		vm.NewList,
		volume.NewList,
	)
}
