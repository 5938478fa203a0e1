package image

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/image/imagefile"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// ModifyPlan decides whether the file is created or replaced, and checks that this is possible. An
// empty plan makes no API call.
func (r *Resource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if req.Plan.Raw.IsNull() {
		r.MayChange(ctx, req, resp)
		return
	}
	d := draft{diags: &resp.Diagnostics, creates: req.State.Raw.IsNull()}
	d.config, d.plan = tfbase.Get[model](ctx, req.Config, d.diags), tfbase.Get[model](ctx, req.Plan, d.diags)
	if d.creates {
		d.replacedVolume = plannedCurrentVolume.Get(ctx, req.Private, &resp.Diagnostics)
	} else {
		d.state = tfbase.Get[model](ctx, req.State, d.diags)
		d.local = privateLocal.Get(ctx, req.Private, &resp.Diagnostics)
		d.urlSizes = privateURLSizes.Get(ctx, req.Private, &resp.Diagnostics)
		d.format = privateFormat.Get(ctx, req.Private, &resp.Diagnostics)
		if tfbase.PrivateMoved.Get(ctx, req.Private, &resp.Diagnostics) {
			d.forgetSource()
		}
		plannedCurrentVolume.Set(ctx, resp.Private, d.state.VolumeID.ValueString(), &resp.Diagnostics)
	}
	if resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	d.planNode(ctx, r)
	d.planName(ctx, r)
	d.planFile(ctx)
	d.awaitUnknown()
	if !d.creates && len(d.replaces) == 0 && r.Ready() {
		keptImages.Add(r.Data.Client.Facts, thingOf(d.state.Node.ValueString(), d.state.VolumeID.ValueString()).Name)
	}
	needsCheck := d.creates && !resp.Diagnostics.HasError()
	if needsCheck && r.Ready() && r.Data.RequireQuorum(ctx, d.diags) {
		d.through = r.nodeToUse(ctx, d.plan)
		r.check(ctx, &d)
		if d.through != "" && !r.Data.Command.Destroys {
			d.rejectMissingURL(ctx, r.Data.Client)
		}
		d.recordFile(ctx, r.Data.Client.Planned())
	}
	resp.Diagnostics.Append(resp.Plan.Set(ctx, &d.plan)...)
	resp.RequiresReplace = append(resp.RequiresReplace, d.replaces...)
}

// draft is a plan under construction.
type draft struct {
	config, state, plan model
	creates             bool
	replaces            path.Paths
	// through is the node that stores a new file: see [Resource.nodeToUse].
	through string
	// replacedVolume is the volume of the resource that this one replaces.
	replacedVolume string
	// local describes the local file that the volume was uploaded from.
	local    localFile
	urlSizes urlSizes
	// format is that of the first bytes of the stored file, or of a new file's source, if they were read.
	format imagefile.Format
	diags  *diag.Diagnostics
}

// differs reports whether a planned value is known to differ from the state's.
func differs(prior, planned types.String) bool { return !planned.IsUnknown() && !planned.Equal(prior) }

// replace marks an attribute as forcing replacement.
func (d *draft) replace(attribute string) { d.replaces.Append(path.Root(attribute)) }

// planNode plans the node. Changing it forces replacement, unless the storage is shared.
func (d *draft) planNode(ctx context.Context, r *Resource) {
	switch {
	case !d.config.Node.IsNull():
		d.plan.Node = d.config.Node
	case !d.creates:
		d.plan.Node = d.state.Node
	case r.Data == nil:
		d.plan.Node = types.StringUnknown()
	default:
		d.plan.Node = types.StringValue(r.Data.RequireNode("", path.Root("node"), d.diags))
	}
	if d.creates || !differs(d.state.Node, d.plan.Node) {
		return
	}
	if !r.Ready() {
		d.replace("node")
		return
	}
	shared, err := r.Data.Client.View.Planned().IsShared(ctx, d.plan.Node.ValueString(), d.state.Storage.ValueString())
	explain.AddAttributeError(d.diags, path.Root("node"), "list the storages of node "+d.plan.Node.ValueString(), err)
	if !shared {
		d.replace("node")
	}
}

// nodeToUse returns the node that stores a new file. Another node stands in for the default one without a change of
// the attribute, so that a plan still holds if the default node fails or returns.
func (r *Resource) nodeToUse(ctx context.Context, plan model) string {
	node := plan.Node.ValueString()
	if node != r.Data.Defaults.Node {
		return node
	}
	return r.Data.NodeFor(ctx, node, plan.Storage.ValueString())
}

// planFile plans the computed attributes, and whether the file is replaced.
func (d *draft) planFile(ctx context.Context) {
	if d.creates {
		d.checkNewFormat(ctx)
	} else {
		d.keepChecksum()
		d.compare()
	}
	if d.creates || len(d.replaces) > 0 {
		d.plan.VolumeID, d.plan.SHA256 = d.plan.plannedVolumeID(), d.plan.plannedDigest()
		d.plan.SizeBytes, d.plan.CreatedAt = types.Int64Unknown(), types.StringUnknown()
		return
	}
	d.plan.VolumeID, d.plan.SizeBytes, d.plan.CreatedAt = d.state.VolumeID, d.state.SizeBytes, d.state.CreatedAt
	if d.config.FileName.IsNull() && d.plan.FileName.IsUnknown() {
		d.plan.FileName = d.state.FileName
	}
	d.warnOfKeptFormat(ctx)
	d.warnOfUncheckedChecksum()
	d.plan.SHA256 = d.state.SHA256
	switch {
	case !d.state.SHA256.IsNull():
	case !d.plan.Checksum.IsNull() && len(d.config.unknownInputs()) > 0:
		d.plan.SHA256 = types.StringUnknown()
	case d.verifies():
		d.plan.SHA256 = d.plan.digest(localFile{})
	}
}

func (d *draft) warnMissing() {
	detail := d.config.SourceFile.ValueString() + " must exist by the time of the upload, or the apply fails. If another resource " +
		"writes it, add that resource to depends_on; otherwise correct the path before you apply."
	if !d.creates {
		detail += " Without create_before_destroy, the old image and the guests that this plan replaces are destroyed before the upload."
	}
	d.diags.AddAttributeWarning(path.Root("source_file"), "The source file does not exist yet", detail)
}

// compare forces replacement if the configuration is known to describe a different file than the
// existing one. An unknown value never does: guests are replaced along with their image.
func (d *draft) compare() {
	for attribute, values := range map[string][2]types.String{
		"storage": {d.state.Storage, d.plan.Storage}, "content": {d.state.Content, d.plan.Content}, "file_name": {d.state.FileName, d.plan.FileName},
	} {
		if differs(values[0], values[1]) {
			d.replace(attribute)
		}
	}
	if d.plan.FileName.IsUnknown() && len(d.config.unknownInputs()) == 0 {
		d.replace("file_name") // The name of another source, which depends on its format.
	}
	switch was := d.state.download(); {
	case d.config.SourceFile.IsUnknown():
	case !d.config.SourceFile.IsNull():
		d.compareLocal()
	case !d.config.OCIReference.IsNull():
		if d.state.hasSource() && differs(d.state.OCIReference, d.config.OCIReference) {
			d.replace("oci_reference")
		}
	case !d.state.OCIReference.IsNull() && d.config.URL.ValueString() != "":
		d.replace("url")
	case d.config.followsURL() && d.state.followsURL() && d.urlSizes.changed():
		d.replace("size_bytes")
	case d.config.URL.IsNull():
		// An appliance is identified by its name. Without a source, the imported file is kept.
	case differs(d.state.Compression, d.config.Compression) && was.URL != "":
		d.replace("compression")
	default:
		d.compareURL(was)
	}
}

// compareURL compares a URL source. If both checksums use the same algorithm, they decide whether
// the file is the same. Otherwise the URL decides, and PVE verifies the file if it can.
func (d *draft) compareURL(was proxmox.Download) {
	is := d.config.download()
	switch {
	case d.config.Checksum.IsUnknown() && (was.Algorithm != "" || was.URL == ""):
	case is.Algorithm != "" && is.Algorithm == was.Algorithm:
		if is.Checksum != was.Checksum {
			d.replace("checksum")
		}
	case d.config.URL.IsUnknown():
	case was.URL != "" && is.URL != was.URL:
		d.replace("url")
	case !d.state.SourceFile.IsNull() && is.Checksum == "":
		d.replace("url")
	}
}

// warnOfUncheckedChecksum warns of a new checksum for a download of which only the unpacked file is left.
func (d *draft) warnOfUncheckedChecksum() {
	isUnpacked := d.state.URL.ValueString() != "" && !d.plan.Compression.IsNull()
	if isUnpacked && d.plan.Checksum.ValueString() != "" && d.plan.checksum() != d.state.checksum() {
		d.diags.AddAttributeWarning(path.Root("checksum"), "The new checksum is not compared with the existing image",
			"The checksum is that of the compressed download, and "+d.state.VolumeID.ValueString()+" is already unpacked. To download and check it again, use -replace.")
	}
}

// compareLocal compares a local file's contents with those at the time of the upload or import.
func (d *draft) compareLocal() {
	found, err := readLocal(d.config.SourceFile.ValueString(), d.local)
	if errors.Is(err, fs.ErrNotExist) && (len(d.replaces) > 0 || d.renamesSource()) {
		d.replace("source_file")
		d.warnMissing()
		return
	}
	if err != nil {
		d.diags.AddAttributeWarning(path.Root("source_file"), "The file cannot be compared with its source", err.Error()+". It is treated as unchanged.")
		return
	}
	if !d.config.Compression.IsNull() { // The state has the digest and size of the unpacked file.
		if d.local.SHA256 != "" && d.local.SHA256 != found.SHA256 {
			d.replace("sha256")
		} else if !d.config.Compression.IsUnknown() && d.state.Compression.IsNull() && d.state.SHA256.ValueString() == found.SHA256 {
			d.replace("compression") // The file was stored as it is.
		}
		return
	}
	prior := cmp.Or(d.state.SHA256.ValueString(), d.local.SHA256)
	hasOtherDigest := prior != "" && prior != found.SHA256
	hasOtherSize := d.state.wasListed() && found.Size != d.state.SizeBytes.ValueInt64()
	if hasOtherDigest || hasOtherSize {
		d.replace("sha256")
	}
}

// renamesSource reports whether the base name of source_file changed. The directory may differ
// between machines.
func (d *draft) renamesSource() bool {
	return !d.state.SourceFile.IsNull() && !d.state.sourceName().Equal(d.config.sourceName())
}

// verifies reports whether an update has PVE compare the file with its source. It does if the
// source is new, as after an import, or has a different kind of checksum.
func (d *draft) verifies() bool { return verifies(d.state, d.plan) }

func verifies(state, plan model) bool {
	if !plan.Appliance.IsNull() {
		return state.Appliance.IsNull()
	}
	if plan.isStaged() && !state.SHA256.IsNull() && state.SHA256.Equal(plan.digest(localFile{})) {
		return false // The provider already hashed it.
	}
	return plan.Compression.IsNull() && !plan.Checksum.IsNull() && plan.checksum() != state.checksum()
}

// check checks that the file can be stored at its planned location.
func (r *Resource) check(ctx context.Context, d *draft) {
	client, node, storage, content := r.Data.Client.Planned(), d.through, d.plan.Storage.ValueString(), d.plan.Content.ValueString()
	if node == "" || !clustercheck.CheckNode(ctx, client, node, path.Root("node"), d.diags) {
		return
	}
	if storage == "" || content == "" {
		return
	}
	storages, err := client.View.Storages(ctx, node)
	if err != nil {
		explain.AddAttributeError(d.diags, path.Root("storage"), "list the storages of node "+node, err)
		return
	}
	if _, ok := clustercheck.FindStorage(ctx, client, storages, node, storage, content, path.Root("storage"), d.diags); !ok {
		return
	}
	use := tfbase.Use{Capability: d.config.capability(), Action: "store files on " + storage, Scope: privileges.Scope{"storage": {storage}, "node": {node}}}
	if !use.Check(ctx, client, d.diags) || d.plan.FileName.IsUnknown() {
		return
	}
	r.checkVersion(ctx, d)
	if !d.config.Appliance.IsNull() {
		d.checkAppliance(ctx, r.Data.Client)
	}
	file := d.plan.file()
	found, there, err := client.View.File(ctx, node, file.VolID())
	if of, listed := storages.Lookup(storage); err != nil && listed && !of.Awaits(content) {
		explain.AddAttributeError(d.diags, path.Root("storage"), "list the files of "+storage, err)
	}
	if there && d.replacedVolume != file.VolID() {
		r.checkExisting(ctx, d, &proxmox.FileExistsError{File: file, Found: found})
	}
}

// keptImages has the images that the run neither replaces nor destroys, by the names of their claims.
var keptImages runfacts.Set[string]

// checkExisting reports a new image whose file exists, unless the run deletes that file first. The CLI may load an image's
// old address only after this plan, so that is often only a warning, and the new guests that need the image ask again.
func (r *Resource) checkExisting(ctx context.Context, d *draft, exists *proxmox.FileExistsError) {
	plan, facts, volid := handover.PlanOf(ctx), r.Data.Client.Facts, exists.File.VolID()
	thing := thingOf(exists.File.Node, volid)
	if !plan.Recreates(thing) {
		addExists(d.diags, exists)
		return
	}
	if r.Data.Command.Destroys { // It creates nothing.
		return
	}
	d.replacedVolume = volid // Otherwise the apply fails.
	mayBeDeleted := func() bool { return plan.InState(thing) && !keptImages.Has(facts, thing.Name) }
	cause, remedy := explainExisting(exists)
	remedy += " If the proxmox_image only has a new address, add a moved block."
	r.Data.Run().RecordObstacle(run.Obstacle{Summary: "Cannot create an image: " + cause, Detail: remedy, Image: volid, IsLifted: mayBeDeleted})
	if !mayBeDeleted() && !r.Data.Run().IsApplying() {
		d.diags.AddAttributeWarning(path.Root("file_name"), "The file of a new image already exists",
			"Unless this plan also destroys that file, the apply fails, because "+cause+". "+remedy)
	}
}

// recordFile lets guests that are planned after the image refer to its volume. If the node, or
// whether the storage is shared, is not known yet, the apply checks it.
func (d *draft) recordFile(ctx context.Context, client *proxmox.Client) {
	if d.plan.VolumeID.IsUnknown() {
		return
	}
	file := d.plan.file()
	planned := proxmox.PlannedFile{VolID: file.VolID(), Replaces: d.replacedVolume == file.VolID()}
	if file.Node != "" {
		storages, _ := client.View.Storages(ctx, d.through) // The check of the storage reports an error.
		if storage := storages.Named(file.Storage); storage.Type != "" && !bool(storage.Shared) {
			planned.Node = file.Node
		}
	}
	if file.Content == "import" && d.plan.Compression.IsNull() {
		planned.DiskSize = diskSize(d.plan.SourceFile.ValueString(), file.Name)
	}
	client.View.PlanFile(planned)
}

// checkVersion rejects files that the cluster's PVE version does not support.
func (r *Resource) checkVersion(ctx context.Context, d *draft) {
	if !strings.HasSuffix(d.plan.FileName.ValueString(), ".tar") {
		return
	}
	version, err := r.Data.Client.Cluster.Version(ctx)
	explain.AddError(d.diags, "read the version of Proxmox VE", err)
	switch {
	case err != nil || version.AtLeast(9, 1):
	case !d.config.OCIReference.IsNull():
		d.diags.AddAttributeError(path.Root("oci_reference"), "OCI images require Proxmox VE 9.1", "The cluster runs "+version.String()+". Upgrade it, or use a container template.")
	default:
		d.diags.AddAttributeError(path.Root("file_name"), "Uncompressed container templates require Proxmox VE 9.1",
			"The cluster runs "+version.String()+". Use a template that ends in .tar.gz, .tar.xz, .tar.zst or .tar.bz2.")
	}
}
