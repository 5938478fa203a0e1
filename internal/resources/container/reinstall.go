package container

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// describeReinstall describes the rebuild from a template. It takes the container out of service, so that only the members
// of a rolling update group that have their turn need a holder.
func (a *containerApply) describeReinstall(ctx context.Context) (spec ctreinstall.ReinstallSpec, _ error) {
	had, err := a.previousConfig(ctx)
	if err != nil {
		return spec, err
	}
	made, err := a.newContainer(ctx, had)
	if err != nil {
		return spec, err
	}
	if made.Pool, err = a.currentPool(ctx); err != nil {
		return spec, err
	}
	if err := a.takeOutOfService(ctx, had); err != nil {
		return spec, err
	}
	return ctreinstall.ReinstallSpec{
		Guest: a.Guest, Keep: a.Decided.Keeps, New: made, Power: a.Power.DiscardOptions(ctx), OldConfig: had, OldSource: ctmodel.SourceDigest(a.State),
		WasRunning:      a.Power.RunsAfterReinstall(),
		ForceHolder:     ctmodel.ForcesHolder(a.Plan),
		ChangesTemplate: ctmodel.ChangesTemplate(a.Plan, a.State),
		Variables:       settings.ItemsOf(a.Managed.Values["environment"]),
		Tag:             a.Turn.TagHolderOrNewContainer,
		Renew: func(config *guestconfig.Config, made *lifecycle.ContainerSpec) error {
			return a.renew(ctx, had, config, made)
		},
		Check: a.Volumes.CheckDeletions,
	}, nil
}

// takeOutOfService prepares the destroy of the old container, whose configuration is had.
func (a *containerApply) takeOutOfService(ctx context.Context, had map[string]string) error {
	if err := a.Turn.Take(ctx); err != nil {
		return err
	}
	if had["protection"] == "1" {
		if err := a.Config.Unprotect(ctx); err != nil {
			return err
		}
	}
	return a.Services.Release(ctx)
}

// newContainer returns the container that replaces one with the configuration had.
func (a *containerApply) newContainer(ctx context.Context, had map[string]string) (lifecycle.ContainerSpec, error) {
	made, err := a.containerSpec(ctx, had)
	if err != nil {
		return made, err
	}
	if err := a.keepLateChanges(&made, had); err != nil {
		return made, err
	}
	// The API would reject a variable of the old image. The write after the creation adds the configured ones.
	if guestconfig.CheckEnvironment(made.Settings[guestconfig.EnvironmentKey]) != nil {
		delete(made.Settings, guestconfig.EnvironmentKey)
	}
	for _, slot := range a.Decided.Keeps {
		delete(made.Settings, slot)
	}
	values := maps.Clone(made.Settings)
	values["hostname"], values["description"] = made.Name, made.Description
	made.Changes = a.Notes.ChangesOfNewContainer(had, values)
	return made, nil
}

// currentPool returns the pool of the container. If an interrupted run has already destroyed the container,
// only its holder shows a pool that is not configured.
func (a *containerApply) currentPool(ctx context.Context) (string, error) {
	listed, exists, err := a.Client.View.Guest(ctx, a.Guest.VMID)
	if err != nil || exists {
		return listed.Pool, err
	}
	planned := a.Pool()
	if !settings.IsNull(a.Plan.Values[guests.PoolName]) {
		return planned, nil
	}
	holders, err := ctreinstall.Holders(ctx, a.Client, a.Guest)
	if len(holders) == 0 {
		return planned, err
	}
	listed, _, err = a.Client.View.Guest(ctx, holders[0].Guest.VMID)
	return listed.Pool, err
}

// renew gives the new container the settings that somebody has changed while the container waited for its turn
// or shut down. config is its last configuration, which lacks the kept volumes.
func (a *containerApply) renew(ctx context.Context, had map[string]string, config *guestconfig.Config, made *lifecycle.ContainerSpec) error {
	now := guests.EffectiveValues(config)
	maps.DeleteFunc(now, func(key, _ string) bool { return guestconfig.IsMount(key) })
	for key, value := range had {
		if guestconfig.IsMount(key) {
			now[key] = value
		}
	}
	if maps.Equal(now, had) {
		return nil
	}
	renewed, err := a.newContainer(ctx, now)
	made.Name, made.Description, made.Settings, made.Changes = renewed.Name, renewed.Description, renewed.Settings, renewed.Changes
	return err
}

// keepLateChanges gives the new container the old one's values for the configured settings that the
// plan does not change. They differ if someone has changed them since the plan.
func (a *containerApply) keepLateChanges(made *lifecycle.ContainerSpec, had map[string]string) error {
	if had == nil || a.Unprovisioned {
		return nil
	}
	w, err := a.Writer(&guestconfig.Config{Kind: guestconfig.KindContainer, VMID: a.Guest.VMID, Current: had}, a.newDevice)
	if err != nil {
		return err
	}
	for key := range made.Settings {
		switch isVolume := key == ctmodel.RootSlot || ctmodel.OtherVolumes.Has(key); {
		case isVolume, w.Desired[key] != w.Actual[key]:
		case had[key] == "" && key != "unprivileged":
			delete(made.Settings, key)
		case had[key] != "":
			made.Settings[key] = had[key]
		}
	}
	if tags := w.Desired["tags"]; tags != "" {
		made.Settings["tags"] = tags
	}
	made.Name, made.Description = cmp.Or(w.Desired["hostname"], made.Name), w.Desired["description"]
	return nil
}

// previousConfig returns the configuration of the container before the reinstall, by key. If an interrupted
// run has already destroyed it, the configuration comes from its holder.
func (a *containerApply) previousConfig(ctx context.Context) (map[string]string, error) {
	inspection, err := a.Client.Inspect(ctx, a.Guest)
	if err != nil {
		return nil, err
	}
	if inspection.Ownership.Owned() {
		return guests.EffectiveValues(inspection.Config), a.checkRawLines(ctx, inspection.Config)
	}
	holders, err := ctreinstall.Holders(ctx, a.Client, a.Guest)
	for _, holder := range holders {
		if holder.OldConfig != nil {
			return holder.OldConfig, nil
		}
	}
	return nil, err
}

// checkRawLines refuses to destroy a container with raw lxc.* lines.
func (a *containerApply) checkRawLines(ctx context.Context, config *guestconfig.Config) error {
	verb, source := "reinstall", ctmodel.SourceDigest(a.Plan)
	if a.Decided.Rebuild.Backup != "" {
		verb, source = "restore", a.Decided.Rebuild.Digest
	}
	getsLinesOfBackup := a.Decided.Rebuild.Backup != "" && a.Client.IsRoot()
	if isNew := ctmodel.IsUnfinishedFrom(config, source); isNew || getsLinesOfBackup {
		return nil
	}
	keys, err := a.Client.Containers.RawKeys(ctx, config.Node, config.VMID)
	if lost := slices.DeleteFunc(keys, ctmodel.IsFromImage); err == nil && len(lost) > 0 {
		return fmt.Errorf("it was not changed, since its raw lxc.* lines would be lost: %s. %s", strings.Join(lost, ", "), ctmodel.RawRemedy(verb, config.VMID))
	}
	return err
}

// errNoNode reports that no node is configured for a new container.
var errNoNode = errors.New("no node is configured: set node, or the provider's defaults.node")
