package acctest

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
)

// SeedStorage returns a storage that accepts ISO images and that tests may fill: the lab's own or,
// on a real node, PROXMOX_SEED_STORAGE.
func (target *Target) SeedStorage(t *testing.T) string {
	t.Helper()
	if target.Lab != nil {
		return "seeds"
	}
	storage := os.Getenv("PROXMOX_SEED_STORAGE")
	if storage == "" {
		t.Skip("PROXMOX_SEED_STORAGE is not set")
	}

	return storage
}

// LocalStorage returns a non-shared storage that accepts ISO images or, if iso is false, one that
// does not. In a real cluster, the tests' own storages are shared and may accept any content.
func (target *Target) LocalStorage(t *testing.T, iso bool) string {
	t.Helper()
	var storages []struct {
		Storage, Content string
		Shared           int
	}
	Must(t, target.Hand.List(t.Context(), "/nodes/"+target.Node+"/storage", byhand.Params{"enabled": 1}, &storages))
	var found []string
	for _, each := range storages {
		if each.Shared == 0 && strings.Contains(each.Content, "iso") == iso {
			found = append(found, each.Storage)
		}
	}
	if len(found) == 0 {
		t.Skipf("needs a storage that is not shared (with ISO images: %t)", iso)
	}

	return slices.Min(found)
}

// Images lists the images of a storage as the target's node sees them, sorted
// by volume id.
func (target *Target) Images(t *testing.T, storage string) []byhand.Image {
	t.Helper()
	return target.ImagesOn(t, target.Node, storage)
}

// ImagesOn is [Target.Images] for another node.
func (target *Target) ImagesOn(t *testing.T, node, storage string) []byhand.Image {
	t.Helper()
	volume := target.Translate(storage + ":")
	images, err := target.Hand.Images(context.Background(), node, strings.TrimSuffix(volume, ":"))
	Must(t, err)
	slices.SortFunc(images, func(a, b byhand.Image) int {
		if a.VolID < b.VolID {
			return -1
		}
		return 1
	})

	return images
}
