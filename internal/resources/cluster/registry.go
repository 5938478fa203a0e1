// Package cluster has the resources of what stands around guests: a file of settings for
// each kind. What they do is internal/engine/objects.
package cluster

import (
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/objects"
)

// kinds are all there are, a line for each.
var kinds = []*objects.Kind{
	&acl,
	&acmeAccount,
	&acmePlugin,
	&aptRepository,
	&backupJob,
	&certificate,
	&clusterOptions,
	&directoryMapping,
	&group,
	&haGroup,
	&haRule,
	&metricServer,
	&nodeSettings,
	&notificationMatcher,
	&notificationTarget,
	&pciMapping,
	&networkInterface,
	&pool,
	&realm,
	&replicationJob,
	&role,
	&sdnController,
	&sdnSubnet,
	&sdnVNet,
	&sdnZone,
	&storage,
	&usbMapping,
	&user,
	&userToken,
}

// Kinds are all kinds of such objects.
func Kinds() []*objects.Kind { return kinds }

// Resources lists the constructors of the resources.
func Resources() []func() resource.Resource {
	var all []func() resource.Resource
	for _, kind := range kinds {
		all = append(all, func() resource.Resource { return objects.NewResource(kind) })
	}
	return all
}

// DataSources lists the constructors of the data sources.
func DataSources() []func() datasource.DataSource {
	var all []func() datasource.DataSource
	for _, kind := range kinds {
		if kind.Plural != "" {
			all = append(all, func() datasource.DataSource { return objects.NewDataSource(kind) })
		}
	}
	return all
}

// ListResources lists the constructors of the list resources.
func ListResources() []func() list.ListResource {
	var all []func() list.ListResource
	for _, kind := range kinds {
		if kind.IsAlways() {
			continue // There is one, or one on each node.
		}
		all = append(all, func() list.ListResource { return &objects.List{Resource: *objects.NewResource(kind)} })
	}
	return all
}
