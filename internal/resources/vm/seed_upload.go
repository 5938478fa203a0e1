package vm

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// uploadedSeed is an image that an apply has put on a node.
type uploadedSeed struct {
	vmmodel.SeedImage
	ctime int64
}

// upload makes a new image the wanted seed, and puts it on the VM's node unless it was sent ahead.
func (s *seedWork) upload(ctx context.Context, config *guestconfig.Config) error {
	name, made, err := s.buildImage(ctx, config, s.Guest.Node)
	if err != nil {
		return err
	}
	fresh := vmmodel.SeedImage{Node: s.Guest.Node, VolID: name.String()}
	s.wanted.SetImage(name, made.InstanceID, made.Size())
	s.retire(ctx, fresh)
	s.saved.CTime = 0
	if s.uploaded.SeedImage != fresh {
		if err := s.put(ctx, fresh.Node, name, made); err != nil {
			return err
		}
	}
	s.saved.Node, s.saved.CTime = fresh.Node, s.uploaded.ctime
	return nil
}

// sendAhead uploads the new image of an existing VM to a node, before its migration or the shutdown of its reinstall.
// If that fails, the VM is still on its node with its seed.
func (s *seedWork) sendAhead(ctx context.Context, target string) error {
	planned, ok := vmmodel.SeedOf(ctx, s.Plan.Values["seed"], s.Diags)
	getsNewImage := ok && vmmodel.HasSeedImage(s.Plan) && planned.VolumeID.IsUnknown()
	if !getsNewImage || s.Unprovisioned || s.uploaded.Node == target {
		return nil
	}
	config, err := s.Permission.Obtain(ctx)
	if err != nil {
		return err
	}
	return s.Permission.Wait(func() error {
		name, made, err := s.buildImage(ctx, config, target)
		if err != nil {
			return err
		}
		isShared, err := s.Client.View.IsShared(ctx, target, name.Storage)
		switch {
		case err != nil:
			return err
		case (isShared || target == config.Node) && name.String() == settings.TextOf(s.State.Seed()["volume_id"]):
			s.saved.CTime = 0 // The upload replaces the VM's current image.
		default:
			s.ahead = vmmodel.SeedImage{Node: target, VolID: name.String()}
			s.saved.Defer(s.ahead)
		}
		return s.put(ctx, target, name, made)
	})
}

// deleteAhead deletes the image that was sent ahead of a failed migration or swap. If that fails too, a later apply does it.
func (s *seedWork) deleteAhead(ctx context.Context) {
	if s.ahead.Node == "" {
		return
	}
	ctx, cancel := context.WithTimeout(proxmox.Recovering(context.WithoutCancel(ctx)), restoreTimeout)
	defer cancel()
	if users, err := deleteIfUnused(ctx, s.Client, s.ahead); err == nil && len(users) == 0 {
		s.saved.Forget(s.ahead)
	}
}

// deleteRejected deletes the image that a failed update has uploaded, unless the VM has it. If that fails too, the next
// plan shows its deletion.
func (s *seedWork) deleteRejected(ctx context.Context) {
	image := s.uploaded.SeedImage
	if image.Node == "" || image == s.ahead || image.VolID == settings.TextOf(s.State.Seed()["volume_id"]) {
		return
	}
	ctx, cancel := context.WithTimeout(proxmox.Recovering(context.WithoutCancel(ctx)), restoreTimeout)
	defer cancel()
	s.Permission.Forget()
	if config, err := s.Permission.Obtain(ctx); err != nil || config.SlotOf(image.VolID) != "" {
		return
	}
	if users, err := deleteIfUnused(ctx, s.Client, image); err == nil && len(users) == 0 {
		s.saved.Forget(image)
	} else {
		s.saved.Defer(image)
	}
}

func (s *seedWork) put(ctx context.Context, node string, name records.Seed, made seedconfig.Image) error {
	if err := s.Config.RecordSeed(ctx, name.Storage); err != nil {
		return err
	}
	stored, err := seedconfig.Put(ctx, s.Client, node, name, made)
	if err != nil {
		return fmt.Errorf("cannot upload the seed to %s: %w", node, err)
	}
	s.uploaded = uploadedSeed{vmmodel.SeedImage{Node: node, VolID: name.String()}, int64(stored.CTime)}
	return nil
}

// forgetUploadTime keeps a failed update from recording the new image's time for the image that the state may keep. The
// next refresh reads it again.
func (s *seedWork) forgetUploadTime() {
	if s.uploaded.Node != "" {
		s.saved.CTime = 0
	}
}

// buildImage builds the planned image for a node and the VM's network devices, and returns it with its name.
func (s *seedWork) buildImage(ctx context.Context, config *guestconfig.Config, node string) (records.Seed, seedconfig.Image, error) {
	prior, _ := vmmodel.SeedOf(ctx, s.State.Values["seed"], s.Diags)
	planned, _ := vmmodel.SeedOf(ctx, s.Plan.Values["seed"], s.Diags)
	given, _ := vmmodel.SeedOf(ctx, s.Managed.Values["seed"], s.Diags)
	if !planned.InstanceID.IsUnknown() {
		given.InstanceID = planned.InstanceID // A write-only value may have changed without its version.
	}
	resolver, err := given.NodeResolver(ctx, s.Client, node, settings.At("seed"), s.Diags)
	if err != nil {
		return records.Seed{}, seedconfig.Image{}, fmt.Errorf("cannot build the seed: %w", err)
	}
	c := seedconfig.Context{
		Owner: s.Guest.UID, Scope: s.Guest.UID, HostName: s.Plan.Name(), MACs: s.chooseMACs(config, given), NodeResolver: resolver, Former: s.saved.Former(s.State, prior),
	}
	s.saved.FirstKeys = c.Former.FirstKeysWith(given.Model)
	repeats, builtFor := planned.Repeats(prior.Model), given.BuiltFor(c)
	repeatsSecrets := repeats && planned.UsesSecrets() && builtFor == prior.BuiltFor(seedconfig.Context{HostName: s.State.Name(), MACs: guestnet.MACs(s.State)})
	s.isRepeated = repeatsSecrets || (repeats && builtFor == s.saved.WasBuiltFor(s.State, prior))
	made, err := given.Image(c)
	if err != nil {
		return records.Seed{}, made, fmt.Errorf("cannot build the seed: %w", err)
	}
	return records.Seed{Storage: planned.Storage.ValueString(), UID: s.Guest.UID, Digest: made.Digest}, made, nil
}

// retire records that a new image replaces the one in the state. The new image is listed for
// deletion too, because a failure before the state is written would leave it behind.
func (s *seedWork) retire(ctx context.Context, fresh vmmodel.SeedImage) {
	old, exists := seedInState(ctx, s.State, s.Guest.Node, s.saved, s.Diags)
	saved := &s.saved
	saved.Forget(fresh)
	saved.Outdated = slices.DeleteFunc(saved.Outdated, func(each vmmodel.SeedImage) bool { return each == old })
	if exists && old != fresh {
		saved.Outdated = append(saved.Outdated, old)
	}
	saved.Outdated = append(saved.Outdated, fresh)
	if !exists || !s.State.Provisioned() { // Otherwise the state keeps the old image if the upload fails.
		saved.Node = fresh.Node
	}
}
