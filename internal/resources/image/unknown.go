package image

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/types"
)

// inputs returns the attributes that determine the file, by name.
func (m *model) inputs() map[string]*types.String {
	return map[string]*types.String{
		"node": &m.Node, "storage": &m.Storage, "content": &m.Content, "file_name": &m.FileName, "url": &m.URL, "checksum": &m.Checksum,
		"compression": &m.Compression, "download_by": &m.DownloadBy, "source_file": &m.SourceFile, "appliance": &m.Appliance,
		"oci_reference": &m.OCIReference,
	}
}

// unknownInputs returns the sorted names of the inputs that are unknown.
func (m *model) unknownInputs() []string {
	inputs := m.inputs()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(inputs)), func(name string) bool { return !inputs[name].IsUnknown() })
}

// awaitUnknown plans an existing file whose inputs are not all known. If nothing else changes, it
// plans the state, so that not even replace_triggered_by replaces a dependent on a guess; the next
// plan has the real values. Otherwise they stay unknown, and the apply plans again.
func (d *draft) awaitUnknown() {
	unknown := d.config.unknownInputs()
	if d.creates || len(d.replaces) > 0 || len(unknown) == 0 {
		return
	}
	outcome := `the apply fails with "inconsistent final plan" and keeps the file, and the next plan replaces it`
	if d.changesOnlyUnknown() {
		d.plan, outcome = d.state, "this apply does not act on that, and the next plan replaces the file"
	}
	d.diags.AddWarning("An image is kept although a value is unknown",
		fmt.Sprintf("The value of %s is not known until the apply, so the plan keeps %s. If it turns out to describe another file, %s. "+
			"To replace the file now, use -replace.", strings.Join(unknown, " and "), d.state.VolumeID.ValueString(), outcome))
}

// changesOnlyUnknown reports whether the plan equals the state if each unknown input has its value in
// the state. The CLI accepts that value in place of an unknown one, unless it is null.
func (d *draft) changesOnlyUnknown() bool {
	prior := d.state.inputs()
	for name, planned := range d.plan.inputs() {
		mayBecomeSet := planned.IsUnknown() && prior[name].IsNull()
		if differs(*prior[name], *planned) || mayBecomeSet {
			return false
		}
	}
	keepsDownloadOptions := d.plan.VerifyCertificates.Equal(d.state.VerifyCertificates) && d.plan.MaxSizeGiB.Equal(d.state.MaxSizeGiB)
	return keepsDownloadOptions && d.plan.Overwrite.Equal(d.state.Overwrite) && d.plan.Timeouts.Equal(d.state.Timeouts)
}
