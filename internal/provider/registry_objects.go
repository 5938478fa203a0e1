package provider

import (
	"slices"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/resources/access"
	"terraform-provider-proxmox/internal/resources/datacenter"
	"terraform-provider-proxmox/internal/resources/ha"
	"terraform-provider-proxmox/internal/resources/mapping"
	"terraform-provider-proxmox/internal/resources/network"
	"terraform-provider-proxmox/internal/resources/node"
	"terraform-provider-proxmox/internal/resources/sdn"
	"terraform-provider-proxmox/internal/resources/storage"
	"terraform-provider-proxmox/internal/server/packed"
)

// ObjectKinds returns the kinds of cluster and node objects, which [objects] turns into resources.
func ObjectKinds() []*objects.Kind {
	return slices.Concat(
		access.Kinds(),
		datacenter.Kinds(),
		ha.Kinds(),
		mapping.Kinds(),
		network.Kinds(),
		node.Kinds(),
		sdn.Kinds(),
		storage.Kinds(),
	)
}

// objectResources returns the resource constructors for all object kinds.
func objectResources() []func() resource.Resource {
	var all []func() resource.Resource
	for _, kind := range ObjectKinds() {
		all = append(all, func() resource.Resource { return objects.NewResource(kind) })
	}
	return all
}

// objectDataSources returns the data source constructors for the kinds that have one.
func objectDataSources() []func() datasource.DataSource {
	var all []func() datasource.DataSource
	for _, kind := range ObjectKinds() {
		if kind.Plural != "" {
			all = append(all, func() datasource.DataSource { return objects.NewDataSource(kind) })
		}
		if kind.DataSourceDoc != "" {
			all = append(all, func() datasource.DataSource { return objects.NewSectionsDataSource(kind) })
		}
	}
	return all
}

// packedObjects returns the packed variants of [objectResources].
var packedObjects = sync.OnceValue(func() (all []func() resource.Resource) {
	for _, kind := range ObjectKinds() {
		all = append(all, packed.Of(func() packed.Resource { return objects.NewResource(kind) }))
	}
	return all
})

// packedObjectDataSources returns the packed variants of [objectDataSources].
var packedObjectDataSources = sync.OnceValue(func() (all []func() datasource.DataSource) {
	for _, constructor := range objectDataSources() {
		all = append(all, packed.OfDataSource(constructor))
	}
	return all
})

// objectListResources returns the list resource constructors for the object kinds.
func objectListResources() []func() list.ListResource {
	var all []func() list.ListResource
	for _, kind := range ObjectKinds() {
		if kind.AlwaysExists() {
			continue // Singletons, per cluster or per node, are not listed.
		}
		all = append(all, func() list.ListResource { return &objects.List{Resource: *objects.NewResource(kind)} })
	}
	return all
}
