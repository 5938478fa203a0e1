package container

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// configure moves the container to its node, and configures it there.
func (a *containerApply) configure(ctx context.Context) error {
	config, err := a.Relocate(ctx, "")
	if err != nil {
		return err
	}
	return a.configureOnNode(ctx, config)
}

// configureOnNode grows and moves the container's volumes, and then writes the configuration. The order matters, because
// a volume's size is part of what is written.
func (a *containerApply) configureOnNode(ctx context.Context, config *guestconfig.Config) error {
	if err := a.Volumes.Grow(ctx, config, a.changedValues("size_gib")); err != nil {
		return err
	}
	if err := a.moveVolumes(ctx, config); err != nil {
		return err
	}
	if err := a.RemoveVolumes(ctx); err != nil {
		return err
	}
	if err := a.BeforeWrite(ctx); err != nil {
		return err
	}
	if err := a.addMountPoints(ctx, config); err != nil {
		return err
	}
	return a.write(ctx, config)
}

// write writes the configuration, and records what a running container does not take of it. before is its
// configuration at the start of the update.
func (a *containerApply) write(ctx context.Context, before *guestconfig.Config) error {
	var first, after map[string]string
	var postponed predict.Gateways
	err := a.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		if first == nil { // A retry may find the changes of an earlier attempt, without the gateways that it has postponed.
			first = config.Current
		}
		update, err := a.compare(config)
		earlier := after
		after = config.WantedValues()
		maps.Copy(after, update.Set)
		maps.DeleteFunc(after, func(key, _ string) bool { return slices.Contains(update.Delete, key) })
		restored, unrestored := withGateways(after, postponed, earlier)
		maps.Copy(after, restored)
		postponed = a.postponeGateways(first, after, &update)
		return update, errors.Join(err, unrestored)
	})
	if err != nil {
		return errors.Join(err, a.writeGateways(ctx, postponed, before.Current))
	}
	if err := a.writeGateways(ctx, postponed, after); err != nil {
		return err
	}
	a.SetConfigured(true)
	a.NextBoot.RecordStale(ctx, before.Current, postponed.Omit(after), after)
	return nil
}

// addMountPoints adds each mount point in a request of its own. If one key of a request fails, PVE saves
// none, and leaves the volumes that it has created for the others on their storages. The order is that of
// a start, because a running container mounts each at once, which hides earlier ones below its path.
func (a *containerApply) addMountPoints(ctx context.Context, config *guestconfig.Config) error {
	mounts, mounted := a.Managed.MountPoints(), map[string]bool{}
	for _, mount := range config.Mounts() {
		mounted[mount.Volume] = true
	}
	for _, slot := range guestnet.SortedSlots(mounts) {
		changesSlot := mounted[settings.TextOf(settings.Fields(mounts[slot])["volume"])] // It leaves the other in the main write.
		if changesSlot || config.Get(slot)+config.Wanted(slot) != "" {
			continue
		}
		err := a.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
			update, err := a.compare(config)
			if update.Set[slot] == "" {
				return proxmox.ConfigUpdate{}, err
			}
			return proxmox.ConfigUpdate{Set: map[string]string{slot: update.Set[slot]}}, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// changedValues returns one attribute of each configured volume for which the apply sets it, by slot.
func (a *containerApply) changedValues(name string) map[string]attr.Value {
	values := ctmodel.VolumeValues(a.Managed, name)
	maps.DeleteFunc(values, func(slot string, _ attr.Value) bool { return a.Config.Leaves(ctmodel.VolumeAt(slot).AtName(name)) })
	return values
}

// initialSettings returns the configuration keys for creating a container: the configured ones and,
// in a reinstall, the others that it had, such as its interfaces' addresses.
func (a *containerApply) initialSettings(had map[string]string) (map[string]string, error) {
	w := &settings.Writer{IsNew: had == nil, Actual: map[string]string{}, Desired: map[string]string{}, Create: func(g *settings.Group, slot string, planned attr.Value) (string, error) {
		if slices.Contains(a.Decided.Keeps, slot) {
			return "", nil // The reinstall moves its volume back.
		}
		return a.newDevice(g, slot, settings.Fields(planned))
	}}
	config, planned := a.Managed.Object(), a.Plan.Object()
	if had == nil {
		w.Desired = ctmodel.NewValues(a.Plan)
	} else {
		mounts := a.Managed.MountPoints()
		had = maps.Clone(had)
		maps.DeleteFunc(had, func(key, _ string) bool {
			_, stays := mounts[key]
			isRemovedVolume := ctmodel.OtherVolumes.Has(key) && !stays
			return isRemovedVolume || slices.Contains(ctmodel.KeysFromTemplate(a.State.Text("template")), key)
		})
		removed := maps.Clone(a.Decided.Removed)
		for _, slot := range a.Decided.Baseline.Staying { // The next write reverts its options.
			removed.Forget(ctmodel.NetworkGroup.PathOf(slot))
		}
		planned = settings.Planner{Applied: removed, Whole: true}.Object(ctmodel.Table, path.Empty(), config, ctmodel.Kind.AllSettings(had))
		config = planned
	}
	w.Guest(ctmodel.Table, config, planned)
	if err := errors.Join(w.Problems...); err != nil {
		return nil, err
	}
	values := w.Update().Set
	if values[ctmodel.RootSlot] == "" {
		value, err := a.newVolume(ctmodel.RootSlot, nil)
		if err != nil {
			return nil, err
		}
		values[ctmodel.RootSlot] = value
	}
	return values, nil
}

// compare returns all changes to a container's configuration as one update. The marker is kept.
func (a *containerApply) compare(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
	w, err := a.Writer(config, a.newDevice)
	if err == nil {
		err = errors.Join(a.correctSizes(config, w.Desired), a.restoreGateways(w.Desired))
	}
	if err == nil {
		err = guestconfig.CheckEnvironment(w.Update().Set[guestconfig.EnvironmentKey])
	}
	if err != nil {
		return proxmox.ConfigUpdate{}, err
	}
	marker, _ := config.Marker()
	return a.ConfigUpdate(w, config, marker)
}

// newDevice returns the initial value of a slot that the container lacks.
func (a *containerApply) newDevice(g *settings.Group, slot string, planned map[string]attr.Value) (string, error) {
	switch g {
	case ctmodel.RootGroup, ctmodel.MountGroup:
		return a.newVolume(slot, planned)
	case ctmodel.NetworkGroup:
		return a.newInterface(slot, planned)
	}
	return "", nil
}

// newVolume returns the value that allocates a new volume, "storage:size" with the size in GiB, or
// that names an existing one.
func (a *containerApply) newVolume(slot string, planned map[string]attr.Value) (string, error) {
	given := settings.Fields(a.Managed.MountPoints()[slot])["volume"]
	if settings.IsKnown(given) {
		return settings.Prop{Name: "volume", Bare: true}.Put("", ctmodel.RawLine.Encode(settings.TextOf(given)))
	}
	storage := storageOfNew(planned, a.Defaults)
	if storage == "" {
		return "", fmt.Errorf("the new volume %s needs a storage: set it, or the provider's defaults.storage", slot)
	}
	size, known := planned["size_gib"].(types.Float64)
	switch {
	case known && settings.IsKnown(size):
		return codec.NewVolume(storage, strconv.FormatFloat(size.ValueFloat64(), 'f', -1, 64))
	case slot == ctmodel.RootSlot:
		return codec.NewVolume(storage, strconv.Itoa(ctmodel.DefaultRootGiB))
	}
	return "", fmt.Errorf("there is no volume %s, and a new one needs size_gib", slot)
}

// newInterface returns the initial value of an interface, with the default name and bridge if
// needed.
func (a *containerApply) newInterface(slot string, planned map[string]attr.Value) (string, error) {
	value := ""
	if settings.TextOf(planned["name"]) == "" {
		value = "name=eth" + strings.TrimPrefix(slot, "net")
	}
	if settings.TextOf(planned["bridge"]) != "" {
		return value, nil
	}
	if a.Defaults.Bridge == "" {
		return "", fmt.Errorf("the new interface %s needs a bridge: set it, or the provider's defaults.bridge", slot)
	}
	return settings.Prop{Name: "bridge"}.Put(value, a.Defaults.Bridge)
}
