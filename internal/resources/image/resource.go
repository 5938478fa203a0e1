// Package image implements proxmox_image, a file on a storage that guests are created from.
package image

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/image/imagefile"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

var _ tfbase.Importable = (*Resource)(nil)

// Resource implements proxmox_image.
type Resource struct{ tfbase.ResourceBase }

// New returns the resource.
func New() *Resource {
	// On a shared storage, the node can change without replacing the file.
	return &Resource{tfbase.ResourceBase{Name: "image", MutableIdentity: true}}
}

// Create downloads or uploads the file. Nothing needs saving until it is complete: PVE removes a
// partial file when its task is stopped, and a killed run leaves either the whole file or none. The
// next plan finds such a file and explains how to import it.
func (r *Resource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	plan, client := tfbase.Begin[model](ctx, r.Data, req.Plan, &resp.Diagnostics)
	if client == nil {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, plan.Timeouts.Create, r.Data.Timeouts.Create, &resp.Diagnostics)
	defer cancel()

	file := plan.file()
	file.Node = r.nodeToUse(ctx, plan)
	defer client.View.UnplanFile(file.Node, file.VolID())
	defer r.refill(ctx, plan, &resp.Diagnostics)
	r.Data.Run().RecordApplying()
	var local localFile
	if !plan.SourceFile.IsNull() {
		var err error
		if local, err = readLocal(plan.SourceFile.ValueString(), local); err != nil {
			resp.Diagnostics.AddAttributeError(path.Root("source_file"), "The file cannot be read", err.Error())
			return
		}
		privateLocal.Set(ctx, resp.Private, local, &resp.Diagnostics)
	}
	if plan.followsURL() {
		size, _ := plan.urlSize(ctx, client) // The download or the next refresh reports an error.
		privateURLSizes.Set(ctx, resp.Private, urlSizes{Downloaded: size, Latest: size}, &resp.Diagnostics)
	} else {
		privateURLSizes.Drop(ctx, resp.Private, &resp.Diagnostics)
	}
	source, digest := plan.source(ctx, local), plan.digest(local)
	image, err := plan.prepare(ctx, &resp.Diagnostics)
	if err != nil {
		resp.Diagnostics.AddError(fmt.Sprintf("Cannot prepare %s for the upload", plan.originName()), err.Error()+".\n\nNothing was uploaded.")
		return
	}
	privateFormat.Set(ctx, resp.Private, image.format, &resp.Diagnostics)
	if staged := image.staged; staged != nil {
		defer staged.Close()
		digest = types.StringValue(staged.SHA256)
		source = proxmox.LocalFile{Size: staged.Size, SHA256: staged.SHA256, Open: func() io.Reader {
			return &upload{ctx: ctx, path: file.Name, size: staged.Size, file: io.NopCloser(staged.Open())}
		}}
	}
	by, err := client.Storage.Transfer(ctx, file, source, func(line string) { tfbase.LogInfo(ctx, line) })
	if err != nil {
		err = privileges.IdentifyMissing(ctx, client, err, plan.capability(), privileges.Scope{"storage": {file.Storage}, "node": {file.Node}})
		addTransferError(&resp.Diagnostics, file, err)
		return
	}
	plan.VolumeID, plan.SHA256 = types.StringValue(file.VolID()), digest
	found, there, err := client.Storage.Volume(ctx, file.Node, file.VolID())
	if err == nil && !there {
		err = fmt.Errorf("storage %q of node %s does not list it", file.Storage, file.Node)
	}
	if err != nil {
		explain.AddWarningAs(&resp.Diagnostics, "Cannot read the size of a new image", "read the size of "+file.VolID()+" (the next refresh reads it again)", err)
		plan.SizeBytes, plan.CreatedAt = types.Int64Null(), types.StringNull()
		privateTask.Set(ctx, resp.Private, by, &resp.Diagnostics)
	} else {
		plan.setListed(found)
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, &plan)...)
	plan.identify(ctx, resp.Identity, &resp.Diagnostics)
}

// prepared is a source after its checks. It has no format if the node fetches it, and is staged only
// if the provider downloads or unpacks it.
type prepared struct {
	format imagefile.Format
	staged *imagefile.Staged
}

func (m model) prepare(ctx context.Context, diags *diag.Diagnostics) (prepared, error) {
	switch {
	case m.isStaged():
		staged, err := m.origin(ctx).Stage(ctx, m.checkFormat)
		if err != nil {
			return prepared{}, err
		}
		if err := m.checkDisk(staged, staged.Size, diags); err != nil {
			staged.Close()
			return prepared{}, err
		}
		return prepared{staged.Format, staged}, nil
	case m.SourceFile.IsNull():
		return prepared{}, nil
	}
	format, err := m.inspect(ctx)
	if err == nil {
		err = m.checkFormat(format)
	}
	if err == nil {
		err = m.checkLocalDisk(new(diag.Diagnostics)) // The plan has warned.
	}
	return prepared{format: format}, err
}

// Read checks that the file still exists and is unchanged.
func (r *Resource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, &resp.Diagnostics)
	if client == nil {
		return
	}
	state.identify(ctx, resp.Identity, &resp.Diagnostics)
	endMove(ctx, state, resp)
	if r.Data.KeepsState(ctx, &resp.Diagnostics) {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts.Read, r.Data.Timeouts.Read, &resp.Diagnostics)
	defer cancel()

	volid := state.VolumeID.ValueString()
	found, there, err := client.View.File(ctx, state.Node.ValueString(), volid)
	switch {
	case apierrors.IsUnavailable(err), apierrors.IsStorageInactive(err), apierrors.IsNoStorage(err) && !apierrors.IsNotFound(err):
		r.Data.WarnNotRefreshed(&resp.Diagnostics, volid, err)
	case err != nil && !apierrors.IsNotFound(err):
		explain.AddError(&resp.Diagnostics, "read "+volid, err)
	case !there:
		resp.State.RemoveResource(ctx)
	case !state.wasListed():
		by := privateTask.Get(ctx, req.Private, &resp.Diagnostics)
		if !wasCreatedBy(ctx, client, by, state.file(), found, &resp.Diagnostics) {
			return
		}
		state.setListed(found)
		resp.Diagnostics.Append(resp.State.Set(ctx, &state)...)
	case !state.written().Same(found):
		resp.Diagnostics.AddWarning("An image was changed outside Terraform",
			volid+" was changed outside Terraform: "+(&proxmox.FileChangedError{Expected: state.written(), Found: found}).Error()+". "+replacedFileRemedy)
	default:
		refreshURLSize(ctx, client, state, resp)
		refreshFormat(ctx, state, resp)
	}
}

// wasCreatedBy reports whether the existing file is the one that this resource created but could not
// list at the time. It adds a warning if that cannot be verified.
func wasCreatedBy(ctx context.Context, client *proxmox.Client, by codec.UPID, file proxmox.File, found proxmox.Volume, diags *diag.Diagnostics) bool {
	const unverified = "Cannot verify that an image is the file that this resource created"
	is, err := false, error(nil)
	if !by.IsZero() {
		is, err = client.Storage.IsCreatedBy(ctx, by, file, found)
	}
	if err != nil {
		explain.AddWarningAs(diags, unverified, "find out whether "+file.VolID()+" is the file that this resource created", err)
	} else if !is {
		diags.AddWarning(unverified,
			fmt.Sprintf("The storage did not list %s right after its creation. The current file has %d bytes and was written at %s, which could not be matched to this resource's download or upload task. ", file.VolID(), int64(found.Size), found.Written())+replacedFileRemedy)
	}
	return is
}

// replacedFileRemedy is the remedy for a file that was replaced outside Terraform.
const replacedFileRemedy = "The file is left unchanged. To keep it, remove the resource from the state (`terraform state rm`) and import it. To download or upload it again, " +
	"delete the file in Proxmox VE."

// Update has PVE verify the file against a new source. The file itself never changes.
func (r *Resource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	plan := tfbase.Get[model](ctx, req.Plan, &resp.Diagnostics)
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, &resp.Diagnostics)
	if client == nil {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, plan.Timeouts.Update, r.Data.Timeouts.Update, &resp.Diagnostics)
	defer cancel()

	if verifies(state, plan) && !plan.isDelisted(ctx, client) {
		err := client.Storage.Verify(ctx, plan.file(), plan.source(ctx, localFile{}))
		if apierrors.IsFileTaken(err) {
			resp.Diagnostics.AddError(plan.VolumeID.ValueString()+" differs from the configured source",
				err.Error()+".\n\nNothing was changed. To replace it with the configured file, run `terraform apply -replace=…` with the address of this resource.")
			return
		}
		explain.AddError(&resp.Diagnostics, "compare "+plan.VolumeID.ValueString()+" with its source", err)
	}
	// For a compressed file, the stored digest is the only way to detect a change since the upload.
	prior := privateLocal.Get(ctx, req.Private, &resp.Diagnostics)
	local, err := readLocal(plan.SourceFile.ValueString(), localFile{})
	wouldHideChange := !plan.Compression.IsNull() && prior.SHA256 != "" && prior.SHA256 != local.SHA256
	if err == nil && !wouldHideChange {
		privateLocal.Set(ctx, resp.Private, local, &resp.Diagnostics)
	}
	if resp.Diagnostics.HasError() {
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, &plan)...)
	plan.identify(ctx, resp.Identity, &resp.Diagnostics)
}

// Delete deletes the file, unless it was or may have been replaced outside Terraform, or a VM keeps
// it in a drive. It succeeds if the file is already gone.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, &resp.Diagnostics)
	if client == nil {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts.Delete, r.Data.Timeouts.Delete, &resp.Diagnostics)
	defer cancel()

	node, file := state.Node.ValueString(), state.written()
	action := "delete " + file.VolID
	if !state.wasListed() {
		_, there, err := client.Storage.Volume(ctx, node, file.VolID)
		explain.AddError(&resp.Diagnostics, action, err)
		if there {
			resp.Diagnostics.AddError("Cannot "+action+": cannot verify that this resource created the file",
				"The storage did not list the file right after its creation. `terraform apply -refresh-only` tries to verify that this resource created the file. "+replacedFileRemedy)
		}
		return
	}
	if !r.eject(ctx, state, &resp.Diagnostics) {
		return
	}
	err := client.Storage.DeleteFile(ctx, node, file)
	if other, ok := errors.AsType[*proxmox.FileChangedError](err); ok {
		resp.Diagnostics.AddError("Cannot "+action+": the file was replaced outside Terraform", other.Error()+". "+replacedFileRemedy)
		return
	}
	explain.AddError(&resp.Diagnostics, action, err)
}

// addTransferError reports why a download or upload failed.
func addTransferError(diags *diag.Diagnostics, file proxmox.File, err error) {
	exists, ok := errors.AsType[*proxmox.FileExistsError](err)
	switch {
	case ok:
		addExists(diags, exists)
	case apierrors.IsWrongChecksum(err):
		diags.AddAttributeError(path.Root("checksum"), "Cannot create the image: checksum mismatch",
			err.Error()+".\n\nThe file was discarded. Check whether the URL has a new version, and get its checksum from a source that you trust.")
	case apierrors.IsNotQCOW2(err):
		diags.AddAttributeError(path.Root("file_name"), "Cannot create the image: the download is not a qcow2 image",
			fmt.Sprintf(`The file was discarded. If it is a raw disk, set file_name = %q. With download_by = "provider", the plan reads the format from the file itself.`,
				strings.TrimSuffix(file.Name, ".qcow2")+".raw")+"\n\n"+err.Error())
	default:
		explain.AddError(diags, "create the image "+file.VolID(), err)
	}
}

// addExists reports that a file of the same name exists, with the remedy.
func addExists(diags *diag.Diagnostics, exists *proxmox.FileExistsError) {
	summary, detail := explainExisting(exists)
	diags.AddAttributeError(path.Root("file_name"), summary, detail)
}

// explainExisting returns the error of a new proxmox_image whose file exists.
func explainExisting(exists *proxmox.FileExistsError) (summary, detail string) {
	file := exists.File
	if exists.Found.VolID != "" {
		detail = fmt.Sprintf("The file has %d bytes and was written at %s. ", int64(exists.Found.Size), exists.Found.Written())
	}
	detail += fmt.Sprintf("An existing file is never overwritten or adopted.\n\n"+
		"If another workspace or resource owns the file, or it is to outlive a destroy, remove the new proxmox_image, and write %[1]q in place of its volume_id.\n\n"+
		"If it is the right file and has no owner, for instance after an interrupted apply, import it:\n\n"+
		"  import {\n    to = <address of the proxmox_image>\n    id = \"%[2]s/%[1]s\"\n  }\n\n"+
		"Otherwise choose a different file_name. With create_before_destroy, the new image needs a different name than the old one.", file.VolID(), file.Node)
	return fmt.Sprintf("%s already exists on node %s", file.VolID(), file.Node), detail
}
