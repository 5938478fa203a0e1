// Package datacenter has the resources for cluster options, custom CPU models, notification targets and
// matchers, and metric servers. Each is an [objects.Kind].
package datacenter

import "terraform-provider-proxmox/internal/engine/objects"

// Kinds lists the kinds of this package.
func Kinds() []*objects.Kind {
	return []*objects.Kind{
		&clusterOptions,
		&cpuModel,
		&metricServer,
		&notificationMatcher,
		&notificationTarget,
	}
}
