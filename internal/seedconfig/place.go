package seedconfig

import (
	"context"
	"regexp"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Name is what an image's volume is called: by an id of its owner's own, which
// nobody else uses, and by the digest of [Image], so that another image never
// replaces one that a guest still reads.
type Name struct{ Storage, UID, Digest string }

// String is the volume's id.
func (n Name) String() string { return n.Storage + ":iso/" + n.file() }

func (n Name) file() string { return n.UID + "-" + n.Digest + ".iso" }

var nameForm = regexp.MustCompile(`^([^:]+):iso/([0-9a-f-]{36})-([0-9a-f]{64})\.iso$`)

// ParseName reads a volume's id.
func ParseName(volid string) (Name, bool) {
	match := nameForm.FindStringSubmatch(volid)
	if match == nil {
		return Name{}, false
	}
	return Name{match[1], match[2], match[3]}, true
}

// Put uploads an image to a node and waits until the storage lists it.
func Put(ctx context.Context, client *proxmox.Client, node string, name Name, image Image) (proxmox.Volume, error) {
	checksum, err := image.SHA256()
	if err != nil {
		return proxmox.Volume{}, err
	}
	return client.Storage.Store(ctx, proxmox.Upload{
		Node: node, Storage: name.Storage, Content: "iso", Name: name.file(),
		Size: image.Size(), SHA256: checksum, Open: image.Open,
		Progress: func(line string) { tfbase.Log(ctx, line, nil) },
	})
}

// CheckStorage checks that a node can keep a seed on a storage, where the token
// may upload it and delete it again, and adds an error at the attribute if not.
func CheckStorage(ctx context.Context, client *proxmox.Client, node, storage string, at path.Path, diags *diag.Diagnostics) {
	storages, err := client.View.Storages(ctx, node)
	if err != nil {
		explain.AddAttributeError(diags, at, "list the storages of node "+node, err)
		return
	}
	if _, ok := tfbase.FindStorage(ctx, client, storages, node, storage, "iso", at, diags); !ok {
		return
	}
	use := tfbase.Use{
		Capability: "seed_iso", Action: "store seeds on " + storage, Scope: privileges.Scope{"iso": {storage}},
		Spare: func(need privileges.Need) bool { return !strings.HasPrefix(need.Path, "/storage/") },
	}
	use.Check(ctx, client, diags)
}

// Users lists the VMs that name an image. Where VMs could not be asked the error
// is one of [proxmox.IsUnasked], beside the users that were found.
func Users(ctx context.Context, client *proxmox.Client, node, volid string) ([]proxmox.VolumeUser, error) {
	storage, _, err := codec.SplitVolID(volid)
	if err != nil {
		return nil, err
	}
	shared, err := client.View.IsShared(ctx, node, storage)
	if err != nil {
		return nil, err
	}
	return client.Storage.VolumeUsers(ctx, node, shared, volid)
}

// AddInUse adds the error that an image stays for those who hold it.
func AddInUse(diags *diag.Diagnostics, volid string, users []proxmox.VolumeUser) {
	var names []string
	for _, user := range users {
		names = append(names, user.String())
	}
	diags.AddError("The seed "+volid+" is in use", "These VMs have it in a drive: "+strings.Join(names, "; ")+
		". Eject it from their CD-ROM drives, or stop them if that change is pending, and apply again.")
}

// Look finds an image as its storage lists it. One that is not there, nor its
// storage, has no size.
func Look(ctx context.Context, client *proxmox.Client, node, volid string) (proxmox.Volume, error) {
	storage, _, err := codec.SplitVolID(volid)
	if err != nil {
		return proxmox.Volume{}, err
	}
	images, err := client.View.Images(ctx, node, storage)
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

// Size is the size in bytes of an image that [Look] finds.
func Size(ctx context.Context, client *proxmox.Client, node, volid string) (int64, error) {
	image, err := Look(ctx, client, node, volid)
	return int64(image.Size), err
}
