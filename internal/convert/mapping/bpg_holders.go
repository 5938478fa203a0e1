package mapping

import (
	"regexp"

	"terraform-provider-proxmox/internal/convert/expr"
)

// Holder maps bpg's VM that only owns the disks of other VMs. Its rows are those of each disk.
var Holder = Type{
	From: "proxmox_virtual_environment_vm", To: "proxmox_volume", Role: Recreated,
	Rows: each(
		to("datastore_id", "storage").or(`"local-lvm"`), to("size", "size_gib").or("8"), to("file_format", "format").by(diskFormat),
		differsIf("file_id|import_from", `$ != null && $ != ""`, "the volume keeps its data, but a new one is empty"),
	),
	Reads: reads("vm_id:holder_vmid node_name:node", read("id", `tostring($.holder_vmid)`)),
}

// HeldDiskID computes the import id of a holder's disk.
const HeldDiskID expr.Form = `"adopt:${$datastore_id}:${$path_in_datastore}"`

// HeldDiskFields read the attributes of a holder's disk from its volume.
var HeldDiskFields = append(fields("$", "datastore_id:storage file_format:format size:size_gib"), Field{Name: "path_in_datastore", Form: `split(":", $.volume_id)[1]`})

// volumeOfContainer matches a reference to a mount point's volume, in either provider.
var volumeOfContainer = regexp.MustCompile(`^proxmox_[^ ]+\.mount_points?[.\[][^ ]+\.(volume|path_in_datastore)$`)

// mounted maps the volume of a mount point. In the form, `$1` is the condition that it is a volume's id or a path, and no storage.
func mounted(path string, form expr.Form) Row {
	return to("volume", path).by(func(s Source) expr.Expr {
		if volumeOfContainer.MatchString(string(s.Get(""))) {
			return s.Fill(form, expr.True)
		}
		return s.Fill(form, s.Fill(`can(regex("[/:]", $))`))
	})
}
