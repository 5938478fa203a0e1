package seedconfig

import (
	"context"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// Put uploads an image to a node and waits until the storage lists it.
func Put(ctx context.Context, client *proxmox.Client, node string, name records.Seed, image Image) (proxmox.Volume, error) {
	checksum, err := image.SHA256()
	if err != nil {
		return proxmox.Volume{}, err
	}
	return client.Storage.Store(ctx, proxmox.Upload{
		Node: node, Storage: name.Storage, Content: "iso", Name: name.File(),
		Size: image.Size(), SHA256: checksum, Open: image.Open,
		Progress: func(line string) { tfbase.Log(ctx, line, nil) },
	})
}

// CheckStorage checks that a node can store a seed on a storage, and that the token may upload and
// delete it. Otherwise it adds an error at the attribute.
func CheckStorage(ctx context.Context, client *proxmox.Client, node, storage string, at path.Path, diags *diag.Diagnostics) {
	storages, err := client.View.Storages(ctx, node)
	if err != nil {
		forecast.In(ctx).Report(diags, forecast.Storage.CannotRead(at, "list the storages of node "+node, err))
		return
	}
	if _, ok := clustercheck.FindStorage(ctx, client, storages, node, storage, "iso", at, diags); !ok {
		return
	}
	use := tfbase.Use{
		Capability: "seed_iso", Action: "store seeds on " + storage, Scope: privileges.Scope{"iso": {storage}},
		Skip: func(need privileges.Need) bool { return !strings.HasPrefix(need.Path, "/storage/") },
	}
	use.Check(ctx, client, diags)
}

// Users lists the VMs that refer to an image. If some VMs could not be read, it returns the VMs that it has found,
// together with an error that satisfies [proxmox.IsUncheckedVMs].
func Users(ctx context.Context, client *proxmox.Client, node, volid string) ([]proxmox.VolumeUser, error) {
	storage, _, err := codec.SplitVolID(volid)
	if err != nil {
		return nil, err
	}
	shared, err := client.View.IsShared(ctx, node, storage)
	if err != nil {
		return nil, err
	}
	return client.Storage.VolumeUsers(ctx, proxmox.VolumeSearch{VolID: volid, Node: node, IsShared: shared})
}

// AddInUse adds the error that an image cannot be deleted because VMs use it. The notes end its detail.
func AddInUse(diags *diag.Diagnostics, volid string, users []proxmox.VolumeUser, notes ...string) {
	var names []string
	for _, user := range users {
		names = append(names, user.String())
	}
	diags.AddError("The seed "+volid+" is in use", "These VMs have it in a drive: "+strings.Join(names, "; ")+
		". Eject the seed from their CD-ROM drives, or stop the VMs if the ejection is still pending, and apply again. "+
		`A managed VM ejects it with volume_id = "none", in an apply that keeps the seed.`+strings.Join(notes, ""))
}

// Lookup returns an image as its storage lists it. If the image or the storage does not exist, the
// size is 0. A storage that is offline or disabled is an error.
func Lookup(ctx context.Context, client *proxmox.Client, node, volid string) (proxmox.Volume, error) {
	storage, _, err := codec.SplitVolID(volid)
	if err != nil {
		return proxmox.Volume{}, err
	}
	images, err := client.View.Files(ctx, node, storage, "iso")
	if apierrors.IsNoStorage(err) {
		return proxmox.Volume{}, nil
	}
	if err != nil {
		return proxmox.Volume{}, err
	}
	for _, image := range images {
		if image.VolID == volid {
			return image, nil
		}
	}
	return proxmox.Volume{}, nil
}

// Size returns the size in bytes of the image that [Lookup] finds.
func Size(ctx context.Context, client *proxmox.Client, node, volid string) (int64, error) {
	image, err := Lookup(ctx, client, node, volid)
	return int64(image.Size), err
}
