package vm

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// orphanedSeeds returns the guest's images that no state records. They come from a run that was killed
// before it saved its upload, or from a tainted guest, whose private state the CLI does not pass to
// the destroy. Their names contain the guest's uid.
func orphanedSeeds(ctx context.Context, client *proxmox.Client, state settings.Document, known []vmmodel.SeedImage, diags *diag.Diagnostics) []vmmodel.SeedImage {
	var strays []vmmodel.SeedImage
	places := seedPlaces(ctx, state, known, diags)
	for _, place := range places {
		images, err := client.Storage.Content(ctx, place.Node, place.Storage, "iso")
		isReported := slices.ContainsFunc(known, func(each vmmodel.SeedImage) bool {
			name, _ := records.ParseSeed(each.VolID)
			return each.Node == apierrors.OfflineNode(err) || (name.Storage == place.Storage && apierrors.IsStorageInactive(err))
		})
		if err != nil && !apierrors.IsNoStorage(err) && !isReported {
			explain.AddWarningAs(diags, "Cannot search for seeds that an interrupted run left behind", "search for seeds of "+vmmodel.Kind.Describe(state)+" that an interrupted run left behind", err)
		}
		strays = append(strays, seedsAmong(images, place.Node, state.UID())...)
	}
	strays = append(strays, seedsSentAhead(ctx, client, state, places)...)
	return slices.DeleteFunc(strays, func(each vmmodel.SeedImage) bool { return slices.Contains(known, each) })
}

func seedsAmong(images []proxmox.Volume, node, uid string) (seeds []vmmodel.SeedImage) {
	for _, image := range images {
		if found, ok := records.ParseSeed(image.VolID); ok && found.UID == uid {
			seeds = append(seeds, vmmodel.SeedImage{Node: node, VolID: image.VolID})
		}
	}
	return seeds
}

// earlierImages has the images that a run has first found on a storage of another node than a guest's.
var earlierImages runfacts.Map[seedPlace, []proxmox.Volume]

// seedsSentAhead returns the guest's images on other nodes, where a run that was killed before a migration has left
// them. That is rare, so each storage is listed once in a run, and a node that does not respond is skipped.
func seedsSentAhead(ctx context.Context, client *proxmox.Client, state settings.Document, searched []seedPlace) (seeds []vmmodel.SeedImage) {
	storage := settings.TextOf(state.Seed()["storage"])
	if storage == "" {
		return nil
	}
	for _, node := range client.View.NodesWithLocal(ctx, storage) {
		place := seedPlace{node, storage}
		if slices.Contains(searched, place) {
			continue
		}
		images, wasListed := earlierImages.Get(client.Facts, place)
		if !wasListed {
			images, _ = client.View.Files(ctx, node, storage, "iso")
			earlierImages.Put(client.Facts, place, images)
		}
		seeds = append(seeds, seedsAmong(images, node, state.UID())...)
	}
	return slices.DeleteFunc(seeds, func(each vmmodel.SeedImage) bool { // Somebody may have copied one for a copy of the VM.
		users, _ := otherUsers(ctx, client, each)
		return len(users) > 0
	})
}

type seedPlace struct{ Node, Storage string }

// seedPlaces returns the storages that contain or used to contain a guest's seeds.
func seedPlaces(ctx context.Context, state settings.Document, known []vmmodel.SeedImage, diags *diag.Diagnostics) []seedPlace {
	var places []seedPlace
	if prior, ok := vmmodel.SeedOf(ctx, state.Values["seed"], diags); ok && prior.Storage.ValueString() != "" {
		places = append(places, seedPlace{state.Node(), prior.Storage.ValueString()})
	}
	for _, each := range known {
		name, ok := records.ParseSeed(each.VolID)
		if place := (seedPlace{each.Node, name.Storage}); ok && !slices.Contains(places, place) {
			places = append(places, place)
		}
	}
	return places
}
