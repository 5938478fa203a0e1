package image

import (
	"io"
	"os"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/resources/image/imagefile"
)

// checkDisk returns an error for an incomplete disk image, and warns of a file that seems to be none, or cut.
// Any bytes are a valid raw disk, so that is no error.
func (m model) checkDisk(file io.ReaderAt, size int64, diags *diag.Diagnostics) error {
	if m.Content.ValueString() != "import" {
		return nil
	}
	doubt, err := imagefile.CheckDisk(file, size)
	if doubt != "" {
		diags.AddAttributeWarning(m.sourceAttribute(), "An image does not seem to be a whole disk",
			"The image in "+m.originName()+" "+doubt+". It is stored as it is. Check that the source is the disk image itself, and is complete.")
	}
	return err
}

// checkLocalDisk is checkDisk for a source_file that is uploaded as it is.
func (m model) checkLocalDisk(diags *diag.Diagnostics) error {
	file, err := os.Open(m.SourceFile.ValueString())
	if err != nil {
		return &imagefile.ReadError{Err: err}
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	if err != nil {
		return &imagefile.ReadError{Err: err}
	}
	return m.checkDisk(file, info.Size(), diags)
}
