package seediso

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// compose builds the configured image and fills in the plan's computed values.
func (k *imageStore) compose(ctx context.Context, from seedconfig.Model, plan *model) (seedconfig.Image, records.Seed, error) {
	if plan.UID.IsUnknown() {
		plan.UID = types.StringValue(records.NewUID())
	}
	resolver, err := from.NodeResolver(ctx, k.client, k.through, path.Empty(), k.diags)
	if err != nil {
		return seedconfig.Image{}, records.Seed{}, err
	}
	made, err := from.Image(seedconfig.Context{Owner: plan.UID.ValueString(), NodeResolver: resolver, Former: k.former})
	if err != nil {
		return seedconfig.Image{}, records.Seed{}, err
	}
	if k.isRelocated && k.former.IsOpaque() && plan.seed().Repeats(k.former.Model) {
		made.Digest = k.former.Digest // The VMs would restart for another digest.
	}
	name := records.Seed{Storage: plan.Storage.ValueString(), UID: plan.UID.ValueString(), Digest: made.Digest, OtherLabel: from.HasOtherLabel()}
	plan.SetImage(name, made.InstanceID, made.Size())
	return made, name, nil
}

// imageStore uploads and deletes images.
type imageStore struct {
	client *proxmox.Client
	diags  *diag.Diagnostics
	// through is the node that receives an upload.
	through string
	// ctime is the creation time of the uploaded image, or 0 if none was uploaded.
	ctime int64
	// former is the seed that an update replaces.
	former seedconfig.Former
	// isRelocated is set if that seed's image is lost, or on another node or storage.
	isRelocated bool
	// awaited is an offline node that keeps an outdated image from being deleted, or "".
	awaited string
}

// replace uploads the configured image and returns the images that are now outdated.
func (k *imageStore) replace(ctx context.Context, from seedconfig.Model, state model, plan *model, outdated []image) []image {
	made, name, err := k.compose(ctx, from, plan)
	if err != nil {
		k.diags.AddError("Cannot build the seed image", err.Error())
		return outdated
	}
	fresh := image{plan.Node.ValueString(), name.String()}
	stored, err := seedconfig.Put(ctx, k.client, k.through, name, made)
	if err != nil {
		explain.AddError(k.diags, "upload the seed "+fresh.VolID, err)
		if !proxmox.IsStoreRefused(err) {
			outdated = append(outdated, fresh)
		}
		return outdated
	}
	k.ctime = int64(stored.CTime)
	if former, there := state.current(); there {
		outdated = append(outdated, former)
		if former.Node != fresh.Node && k.isOutOfReach(ctx, former) {
			k.awaited = former.Node
			seedconfig.WarnDeferred(k.diags, former.Node, former.VolID)
		}
	}
	return slices.DeleteFunc(outdated, func(each image) bool { return each == fresh })
}

// deleteUnused deletes the outdated images that no VM or snapshot refers to, and returns the rest.
func (k *imageStore) deleteUnused(ctx context.Context, state model, outdated []image) []image {
	return slices.DeleteFunc(outdated, func(each image) bool {
		if k.mayBeCurrent(ctx, state, each) {
			return false
		}
		users, err := k.users(ctx, each)
		unused := err == nil && len(users) == 0
		if unused {
			var snapshots string
			snapshots, err = seedconfig.InSnapshots(ctx, k.client, each.Node, each.VolID)
			unused = err == nil && snapshots == ""
		}
		if unused {
			err = k.client.Storage.Delete(ctx, each.Node, each.VolID)
		}
		if node := apierrors.OfflineNode(err); node != "" {
			k.awaited = node
			seedconfig.WarnDeferred(k.diags, node, each.VolID)
			return false
		}
		explain.AddWarningAs(k.diags, "Cannot delete an outdated seed", "delete the outdated seed "+each.VolID, err)
		return unused && err == nil
	})
}

// mayBeCurrent reports whether an outdated image may be the same file as the one in the state. On a shared
// storage, it is after a change of only the node.
func (k imageStore) mayBeCurrent(ctx context.Context, state model, outdated image) bool {
	current, _ := state.current()
	if outdated.VolID != current.VolID {
		return false
	}
	shared, err := k.client.View.IsShared(ctx, current.Node, state.Storage.ValueString())
	return shared || err != nil
}

// isOutOfReach reports whether an image is on a local storage of an offline node.
func (k imageStore) isOutOfReach(ctx context.Context, former image) bool {
	if !seedconfig.IsOffline(ctx, k.client, former.Node) {
		return false
	}
	_, err := seedconfig.Lookup(ctx, k.client, former.Node, former.VolID)
	return apierrors.OfflineNode(err) != ""
}

// remove deletes an image, after ejecting it from the VMs that the run takes off it. Any other VM
// or a snapshot that refers to it prevents the deletion.
func (k imageStore) remove(ctx context.Context, data *tfbase.ProviderData, former image) {
	action := "delete the seed " + former.VolID
	medium := inuse.Medium{Data: data, Node: former.Node, VolID: former.VolID, Noun: "seed"}
	ctx, users, err := medium.AwaitUsers(ctx)
	if err != nil {
		explain.AddError(k.diags, action, err)
		return
	}
	snapshots, err := seedconfig.InSnapshots(ctx, k.client, former.Node, former.VolID)
	if err != nil {
		explain.AddError(k.diags, action, err)
		return
	}
	if snapshots != "" {
		k.diags.AddError("Cannot "+action+": a snapshot refers to it",
			"The seed is in "+snapshots+". After a rollback, the VM could not start without the seed. Delete the snapshot, and apply again.")
		return
	}
	users, err = medium.Eject(ctx, users)
	switch {
	case err != nil:
	case len(users) > 0:
		seedconfig.AddInUse(k.diags, former.VolID, users, handover.WhyNoPromises(ctx))
		return
	default:
		err = k.client.Storage.Delete(ctx, former.Node, former.VolID)
	}
	explain.AddError(k.diags, action, err)
}

// orphans returns the resource's images that no state records, left by an update that was killed
// after its upload. Their names contain the resource's uid.
func (k imageStore) orphans(ctx context.Context, state model, known []image) []image {
	node := state.Node.ValueString()
	images, err := k.client.Storage.Files(ctx, node, state.Storage.ValueString(), "iso")
	if err != nil && !apierrors.IsNoStorage(err) {
		explain.AddWarning(k.diags, "check for images left by an interrupted run of Terraform", err)
	}
	var strays []image
	for _, each := range images {
		found, ok := records.ParseSeed(each.VolID)
		stray := image{node, each.VolID}
		if ok && found.UID == state.UID.ValueString() && !slices.Contains(known, stray) {
			strays = append(strays, stray)
		}
	}
	return strays
}

func (k imageStore) users(ctx context.Context, former image) ([]proxmox.VolumeUser, error) {
	return seedconfig.Users(ctx, k.client, former.Node, former.VolID)
}
