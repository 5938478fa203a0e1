package rolling

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Outage is what a group loses when HA migrates some of its members, which gives them no turns.
type Outage struct {
	Group string
	// Restarted names the serving members that go down, and Unavailable those that are down already.
	Restarted, Unavailable []string
}

// SuffersFromMigration reports whether a guest is a member of a group, and restarts if it is migrated.
func SuffersFromMigration(guest proxmox.Resource) bool {
	_, tags := records.SplitTags(guest.Tags)
	return tags.Group != "" && guestconfig.Kind(guest.Type) == guestconfig.KindContainer
}

// OutagesOf returns the groups, sorted by name, that lose members if HA migrates the guests. A
// container restarts for that, and a VM keeps running. It uses cached lists.
func OutagesOf(ctx context.Context, client *proxmox.Client, migrated []int) ([]Outage, error) {
	if len(migrated) == 0 {
		return nil, nil
	}
	resources, err := client.View.Guests(ctx)
	if err != nil {
		return nil, err
	}
	containers := map[string][]proxmox.Resource{}
	for _, resource := range resources {
		if SuffersFromMigration(resource) && slices.Contains(migrated, resource.VMID) {
			_, tags := records.SplitTags(resource.Tags)
			containers[tags.Group] = append(containers[tags.Group], resource)
		}
	}
	var outages []Outage
	for _, group := range slices.Sorted(maps.Keys(containers)) {
		running, unavailable, err := Members(ctx, client, group)
		if err != nil {
			return nil, err
		}
		outage := Outage{Group: group, Unavailable: unavailable}
		for _, member := range containers[group] {
			if running[member.VMID] {
				outage.Restarted = append(outage.Restarted, member.Describe())
			}
		}
		if len(outage.Restarted) > 0 {
			outages = append(outages, outage)
		}
	}
	return outages, nil
}
