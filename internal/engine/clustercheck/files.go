package clustercheck

import (
	"fmt"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
)

// ExistingFile is a file on a storage that already has the name which a new proxmox_image is to get.
type ExistingFile struct {
	Exists *proxmox.FileExistsError
	// MayBeDeleted reports whether a resource that this run has already planned may delete the file before the new
	// image is created. That happens when an image moves to another resource address.
	MayBeDeleted func() bool
}

// ExistingFiles lists, by volume ID, the existing files that prevent a new proxmox_image from being created. The key
// does not include the node, because if the image fails on one node, the guests that need it fail on all nodes.
var ExistingFiles runfacts.Map[string, ExistingFile]

// MovedImageAdvice follows [ExplainExistingFile] in a plan.
const MovedImageAdvice = " If the proxmox_image only has a new address, add a moved block."

// ExplainExistingFile returns the error of a new proxmox_image whose file exists.
func ExplainExistingFile(exists *proxmox.FileExistsError) (summary, detail string) {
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
