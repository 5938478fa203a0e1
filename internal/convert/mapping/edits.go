package mapping

import (
	"slices"
	"strings"
)

// Edit says whether a change of an argument replaces the guest, in the old provider and in this
// one with replace = "auto", which the converter does not write. For a block, the change is to add or remove it.
type Edit int

// The edits.
const (
	// Keeps replaces the guest in neither provider.
	Keeps Edit = iota
	// Replaces replaces it in both.
	Replaces
	// ReplacedThere replaces it only in the old provider, which the converter reports.
	ReplacedThere
	// ReplacesHere replaces it only in this provider, which the converter reports.
	ReplacesHere
	// AtCreation has no effect in the old provider, and would replace the guest in this one. The
	// converter adds the attribute to ignore_changes.
	AtCreation
)

// edits has the paths of a type's arguments by their edit. All other arguments keep the guest.
type edits map[Edit]string

// These follow the schemas and the custom diffs of bpg/proxmox at [KnownBPGVersion] and of Telmate/proxmox 3.0.2-rc09.
var (
	bpgVMEdits = edits{
		Replaces: "vm_id clone.vm_id clone.full disk.file_id",
		ReplacedThere: "node_name clone.datastore_id clone.node_name amd_sev efi_disk.type tpm_state.version initialization.type " +
			snippetArguments,
		AtCreation: "disk.import_from",
	}
	bpgSeedEdits  = edits{Replaces: snippetArguments}
	bpgNewVMEdits = edits{
		Replaces:      "id clone.source_vm_id clone.id clone.full",
		ReplacedThere: "node_name clone.source_node_name clone.target_datastore clone.pool_id clone.bandwidth_limit",
		AtCreation:    "disk.scsi0.import_from",
	}
	bpgContainerEdits = edits{
		Replaces: "vm_id unprivileged template operating_system.template_file_id clone.vm_id clone.full",
		ReplacedThere: "node_name pool_id clone.datastore_id clone.node_name disk.datastore_id " +
			"initialization.user_account.keys initialization.user_account.password",
	}
	telmateVMEdits = edits{
		Replaces:      "vmid clone clone_id full_clone",
		ReplacedThere: "pxe ssh_user cicustom efidisk efidisk.efitype efidisk.pre_enrolled_keys tpm_state.storage tpm_state.version",
	}
	telmateLXCEdits = edits{
		Replaces:      "vmid ostemplate clone",
		ReplacedThere: "clone_storage password ssh_public_keys rootfs.storage",
		ReplacesHere:  "unprivileged template",
		AtCreation:    "full",
	}
	telmateLXCGuestEdits = edits{
		Replaces:      "guest_id privileged unprivileged clone.id clone.linked",
		ReplacedThere: "password ssh_public_keys",
		AtCreation:    "template.file",
	}
)

const snippetArguments = "initialization.user_data_file_id initialization.vendor_data_file_id initialization.network_data_file_id initialization.meta_data_file_id"

// IsCloneStorage reports whether a path is, or contains, the storage that a container is cloned to, and an attribute
// is the one that it shares with the storage of the root volume. The old providers compare only the latter with the container.
func IsCloneStorage(path, attribute string) bool {
	return attribute == "root_volume.storage" && strings.HasPrefix(path, "clone")
}

// rows is [rows] with the edits written into them. It panics if a path names no row.
func (e edits) rows(groups ...[]Row) []Row {
	all := rows(groups...)
	for edit, paths := range e {
		for path := range strings.FieldsSeq(paths) {
			setEdit(all, path, edit)
		}
	}
	return all
}

func setEdit(all []Row, path string, edit Edit) {
	name, rest, isNested := strings.Cut(path, ".")
	found := false
	for i, row := range all {
		if _, matches := row.Match(name); !matches {
			continue
		}
		if found = true; isNested {
			all[i].Rows = slices.Clone(row.Rows) // Types share rows.
			setEdit(all[i].Rows, rest, edit)
		} else {
			all[i].Edit = edit
		}
	}
	if !found {
		panic("no row for " + path)
	}
}
