package guestplan

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// recordNeeds records the nodes, storages, template and more that a new guest needs, so that the destroy of the guest that it
// replaces can check them first. It omits what the run creates or changes, because that may happen after the destroy.
// It also omits what ignore_checks names.
func (d *Draft) recordNeeds(ctx context.Context, planner Planner, to tfbase.PrivateWriter) {
	if !d.Creates() || d.Client == nil {
		return
	}
	needs := guests.Needs{Identity: d.Kind.NewGuestOf(d.Config), Nodes: d.Decided.Nodes}
	if node := d.Plan.Node(); node != "" {
		needs.Nodes = []string{node}
	}
	if d.Source != nil && !guests.IsRestored(d.Config) && !d.Data.Run().Guest(d.Source.VMID).Template.AwaitsChange {
		needs.Source = d.Source.VMID
		if d.followsSource() {
			needs.SourceNode = d.Source.Node
		}
	}
	osTemplate := d.existingOSTemplate(needs.Nodes)
	if !slices.Contains(d.ignoredChecks, forecast.File) {
		needs.OSTemplate = osTemplate
	}
	if !slices.Contains(d.ignoredChecks, forecast.Storage) {
		needs.Storages = d.existingStorages(planner, osTemplate)
	}
	if d.OldVMID() != 0 && !d.FollowsDestroy && len(needs.Nodes) > 0 {
		needs.Images, needs.Bridges, needs.Pool = d.existingImages(ctx, needs.Nodes[0]), d.existingBridges(ctx, needs.Nodes[0]), d.existingPool(ctx)
	}
	guests.PlannedNeeds.Set(ctx, to, needs, d.Diags)
}

// existingImages returns the images that a new VM imports, except those that the run downloads.
func (d *Draft) existingImages(ctx context.Context, node string) (volids []string) {
	for _, disk := range d.Config.Disks() {
		volid := settings.TextOf(settings.Field(disk, "import_from"))
		if _, isDownloaded := d.Client.View.PlannedFile(node, volid); volid == "" || isDownloaded {
			continue
		}
		if _, exists, _ := d.Client.View.File(ctx, node, volid); exists {
			volids = append(volids, volid)
		}
	}
	return slices.Sorted(slices.Values(volids))
}

// existingBridges returns the bridges and VNets of a new guest that its node lists, except those that the run changes.
func (d *Draft) existingBridges(ctx context.Context, node string) (names []string) {
	view, devices := d.Client.View, d.After().Wanted
	for _, slot := range devices.Keys(guestconfig.NetworkSlots) {
		name, _ := devices.Get(slot).Property("bridge")
		if name == "" || view.ChangesInterface(node, name) || view.IsPlanned(proxmox.VNetsPath, name) {
			continue
		}
		bridges, _ := view.Bridges(ctx, node)
		if _, isListed := bridges.Lookup(name); isListed {
			names = append(names, name)
		}
	}
	return names
}

// existingPool returns the pool of a new guest, or "" if it has none or the run changes it.
func (d *Draft) existingPool(ctx context.Context) string {
	pool := guests.PoolOf(d.Plan, d.Defaults)
	if pool == "" || d.Client.View.IsPlanned(proxmox.PoolsPath, pool) || !d.Client.View.SeesPool(ctx, pool) {
		return ""
	}
	return pool
}

// followsSource reports whether the planned node of a clone depends on the node of its source: see [Draft.PlanClone].
func (d *Draft) followsSource() bool {
	hasDefault := d.Defaults.Node != "" && d.AllowsNode(d.Defaults.Node)
	isChosenByPlan := d.Plan.Node() != "" && settings.IsNull(d.Config.Values["node"])
	return isChosenByPlan && !hasDefault && len(d.Config.AllowedNodes()) != 1
}

// existingOSTemplate returns the volume ID of a new container's OS template. It returns "" if the run downloads the
// template, or creates or changes its storage.
func (d *Draft) existingOSTemplate(nodes []string) string {
	if d.Kind.Kind != guestconfig.KindContainer || guests.IsRestored(d.Config) {
		return ""
	}
	volid := d.Config.Text("template")
	isDownloaded := slices.ContainsFunc(nodes, func(node string) bool {
		_, isPlanned := d.Client.View.PlannedFile(node, volid)
		return isPlanned
	})
	if isDownloaded || d.Client.View.IsPlanned(proxmox.StoragesPath, codec.Disk{Volume: volid}.Storage()) {
		return ""
	}
	return volid
}

// existingStorages returns the storages for a new guest's volumes, seed image and OS template, except those that the
// run creates or changes.
func (d *Draft) existingStorages(planner Planner, osTemplate string) []guests.StorageNeed {
	all := []guests.StorageNeed{
		{Name: settings.TextOf(d.Plan.Seed()["storage"]), Content: "iso"},
		{Name: codec.Disk{Volume: osTemplate}.Storage(), Content: "vztmpl"},
	}
	_, ofVolumes := planner.Needs(d.Change)
	for _, name := range slices.Sorted(maps.Keys(ofVolumes)) {
		all = append(all, guests.StorageNeed{Name: name, Content: d.Kind.Content})
	}
	return slices.DeleteFunc(all, func(need guests.StorageNeed) bool {
		return need.Name == "" || d.Client.View.IsPlanned(proxmox.StoragesPath, need.Name)
	})
}
