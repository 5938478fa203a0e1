package image

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework-validators/boolvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/identityschema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var sources = path.Expressions{path.MatchRoot("url"), path.MatchRoot("source_file"), path.MatchRoot("appliance"), path.MatchRoot("oci_reference")}

// Schema defines the resource's schema.
func (r *Resource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	ofURL := stringvalidator.AlsoRequires(path.MatchRoot("url"))
	resp.Schema = schema.Schema{
		MarkdownDescription: "Manages a disk image, ISO image or container template on a storage.\n\n" +
			"The file is downloaded from a URL (`url`) or from Proxmox VE's appliance list (`appliance`), pulled from an OCI registry (`oci_reference`), or uploaded (`source_file`). An existing file of the " +
			"same name is never overwritten or adopted: import it. A destroy deletes the file only if its size and modification time are unchanged, and no VM that the token can read " +
			"keeps it in a drive. A value that is unknown in the plan never forces replacement; if it turns out to differ, the next plan does. The [guide on images](../guides/images.md) has more, including how to replace an image.",
		Attributes: map[string]schema.Attribute{
			"node": schema.StringAttribute{
				Optional: true, Computed: true, Validators: []validator.String{validators.NodeName()},
				MarkdownDescription: "The node that stores the file. On a shared storage, one file serves all nodes. Defaults to the provider's `defaults.node`.",
			},
			"storage": schema.StringAttribute{
				Required: true, Validators: []validator.String{validators.StorageName()},
				MarkdownDescription: "The storage to put the file on. It must allow the content type in `content`.",
			},
			"content": schema.StringAttribute{
				Required: true, Validators: []validator.String{stringvalidator.OneOf("import", "iso", "vztmpl")},
				MarkdownDescription: "The content type: `import` for a disk image (`.qcow2`, `.raw`, `.vmdk`, `.ova`), `iso` for a CD-ROM (`.iso`, `.img`), `vztmpl` for a container " +
					"template (`.tar.gz`, `.tar.xz`, `.tar.zst`, `.tar.bz2`, and `.tar` from Proxmox VE 9.1 on).",
			},
			"file_name": schema.StringAttribute{
				Optional: true, Computed: true,
				Validators: []validator.String{stringvalidator.LengthAtMost(255)},
				MarkdownDescription: "The file's name on the storage. Defaults to the source's file name, without the extensions of its `compression`. The plan rejects a source whose format is not the one that the name says. " +
					"A disk image that ends in `.img` or comes from an archive gets the extension of its format. If the node downloads an `.img`, that is `.qcow2`: for a raw disk, set a name that ends in `.raw`.",
			},
			"url": schema.StringAttribute{
				Optional:   true,
				Validators: []validator.String{fileURL{}, stringvalidator.ConflictsWith(sources[1:]...)},
				MarkdownDescription: "The URL to download the file from. The node uses the proxy in the cluster's options; the provider (see `download_by`) uses `HTTPS_PROXY`. The provider's messages and logs omit the URL's " +
					"user, password and query, but the whole URL is in the state and, if the node downloads it, in Proxmox VE's task log.",
			},
			"checksum": schema.StringAttribute{
				Optional:   true,
				Validators: []validator.String{ofURL, checksumText{}},
				MarkdownDescription: "The checksum of the download before it is unpacked, such as `sha512:…` (or `md5`, `sha1`, `sha224`, `sha256`, `sha384`). A bare value, a line of " +
					"`sha256sum` or `SHA256 (file) = …`, and a whole `SHA256SUMS` file that lists the URL's file name work too. A file that does not match " +
					"is rejected. Changing the value forces replacement only if the algorithm stays the same.",
			},
			"compression": schema.StringAttribute{
				Optional: true, Validators: []validator.String{stringvalidator.OneOf("gz", "xz", "zst", "bz2", "lzo", "zip", "tar")},
				MarkdownDescription: "The compression of the disk image or ISO image at `url` or in `source_file`: `gz`, `xz`, `zst`, `bz2`, `zip` or `tar`, " +
					"and `lzo` for an ISO image that the node downloads. The file is stored unpacked. An archive must contain one image; for a `.tar.xz`, set `xz`. Proxmox VE unpacks " +
					"only ISO images from a URL, and not `xz` or archives; the provider downloads, unpacks and uploads everything else.",
			},
			"download_by": schema.StringAttribute{
				Optional: true, Validators: []validator.String{ofURL, stringvalidator.OneOf("node", "provider")},
				MarkdownDescription: "Who downloads `url`: `node` or `provider`. With `provider`, the machine that runs Terraform downloads the file and uploads it to the node, which suits nodes without internet access. " +
					"Defaults to `node`, or to `provider` if the node cannot unpack the file.",
			},
			"max_size_gib": schema.Int64Attribute{
				Optional: true, Validators: []validator.Int64{int64validator.Between(1, 1<<20)},
				MarkdownDescription: "The maximum unpacked size, in GiB, of a file that the provider downloads or unpacks. Defaults to `64`.",
			},
			"verify_certificates": schema.BoolAttribute{
				Optional:            true,
				MarkdownDescription: "Whether to verify the TLS certificate of the URL's server. Defaults to `true`.",
			},
			"source_file": schema.StringAttribute{
				Optional: true, Validators: []validator.String{stringvalidator.ConflictsWith(sources[2:]...)},
				MarkdownDescription: "The path of a local file to upload. Changing its contents forces replacement. Another resource may write the file during the same apply; add that resource to `depends_on`.",
			},
			"appliance": schema.StringAttribute{
				Optional:   true,
				Validators: []validator.String{stringvalidator.LengthAtMost(255), stringvalidator.ConflictsWith(sources[3])},
				MarkdownDescription: "A container template from Proxmox VE's appliance list, by its name, such as `debian-13-standard`, or by its file, such as `debian-13-standard_13.1-2_amd64.tar.zst`. " +
					"A name selects the newest version for the node's architecture when the image is created. A later release causes no diff: use `-replace` to get it. On a node, `pveam available` shows the list " +
					"and `pveam update` refreshes it.",
			},
			"oci_reference": schema.StringAttribute{
				Optional: true,
				Validators: []validator.String{stringvalidator.LengthAtMost(512), validators.RegexMatches(referenceForm,
					`must be an image with a tag, not a digest, such as "docker.io/library/nginx:1.29"`)},
				MarkdownDescription: "An OCI image that the node pulls as a container template, such as `docker.io/library/nginx:1.29`. Requires Proxmox VE 9.1, and `content = \"vztmpl\"`. " +
					"Changing this forces replacement; a tag that moves in the registry does not.",
			},
			"overwrite": schema.BoolAttribute{
				Optional: true, Validators: []validator.Bool{boolvalidator.AlsoRequires(path.MatchRoot("url"))},
				MarkdownDescription: "Whether each refresh asks the server for the size of the file at `url`, and a new size forces replacement. It has no effect with a `checksum`, " +
					"and never overwrites a file that the resource does not manage. Defaults to `false`.",
			},
			"volume_id": computed.String("The file's volume id, such as `local:iso/debian.iso`, for a VM's `cdrom` and `import_from` and a container's `template`. For an OVA, `import_from` is this id, a slash and the disk's name. It is known in the plan when " +
				"`storage`, `content` and the file name are known."),
			"size_bytes": computed.Int64("The file's size in bytes."),
			"sha256":     computed.String("The file's SHA-256. Known only if the file was uploaded, or `checksum` is a SHA-256."),
			"created_at": computed.String("When the file was written, such as `2026-12-21T10:30:00Z`."),
			"timeouts":   timeouts.Attributes(ctx, timeouts.Opts{Create: true, Read: true, Update: true, Delete: true}),
		},
	}
}

// IdentitySchema defines the file's identity.
func (r *Resource) IdentitySchema(_ context.Context, _ resource.IdentitySchemaRequest, resp *resource.IdentitySchemaResponse) {
	resp.IdentitySchema = identityschema.Schema{Attributes: map[string]identityschema.Attribute{
		"volume_id": identityschema.StringAttribute{RequiredForImport: true, Description: "The file's volume id, such as local:iso/debian.iso."},
		"node":      identityschema.StringAttribute{OptionalForImport: true, Description: "The node that has the file, if the storage is not shared."},
	}}
}
