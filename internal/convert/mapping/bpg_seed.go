package mapping

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
)

// SeedData has the attributes of a seed by the arguments that name their snippets.
var SeedData = map[string]string{
	"user_data_file_id": "user_data", "vendor_data_file_id": "vendor_data", "meta_data_file_id": "meta_data", "network_data_file_id": "network_config",
}

// SnippetText maps bpg's file if it is cloud-init data for VMs. It becomes a local
// with its text, and its id stands for that text.
var SnippetText = Type{From: "file", To: "local", Role: Snippet, Reads: []Read{read("id", `$`)}}

// bpgBootstrap has removed its ISO image after the first boot. A seed would give the VM another instance id.
var bpgBootstrap = Type{
	From: "proxmox_cloudinit_bootstrap",
	Stays: "to switch it, give the VM `seed = { storage = <datastore_id>, user_data = <user_data> }`, with any `vendor_data`, `meta_data` and `network_config`. " +
		"Add `seed` to the VM's `ignore_changes`, or an existing VM runs its user data again at its next boot. " +
		"Replace the VM's `power` with `wait_for = \"cloud-init\"`, and this resource with a `removed` block that has `destroy = false`. " +
		"If it had `wait_for = \"poweroff\"`, omit `wait_for`, and delete the power-off from the user data. What reads its `ipv4_addresses` must read the VM's `addresses`, by slot",
}

var bpgSeed = block("initialization", "seed",
	optional(empty, "user_data_file_id:user_data vendor_data_file_id:vendor_data meta_data_file_id:meta_data network_data_file_id:network_config"),
	each(
		dropped("datastore_id|interface|file_format|type", "a seed is a NoCloud image, which takes the place of the cloud-init drive"),
		dropped("upgrade", "write `package_upgrade` into the user data or vendor data"),
		bpgDNS, bpgAccount(to("keys", "ssh_keys")), bpgAddresses, fixed("replace_on_change", expr.True),
	))

// Seeded returns the mapping of bpg's VM whose snippets become its seed. Unless hasAddresses is set,
// its addresses cannot be read from that. If isOptional is set, an instance without snippets has
// cloud_init instead.
func Seeded(hasAddresses, isOptional bool) *Type {
	seeded := bpgVM
	i := slices.IndexFunc(bpgVM.Rows, func(row Row) bool { return row.From == bpgSeed.From })
	blocks := bpgSeedEdits.rows(each(bpgSeed))
	if isOptional {
		drive := bpgVM.Rows[i]
		drive.Rows = slices.DeleteFunc(slices.Clone(drive.Rows), func(row Row) bool { return SeedData[row.From] != "" })
		blocks = each(drive.only(WithoutSnippet), blocks[0].only(WithSnippet))
	}
	seeded.Rows, seeded.Reads = rows(bpgVM.Rows[:i], blocks, bpgVM.Rows[i+1:]), nil
	for _, read := range bpgVM.Reads {
		switch ofSeed := expr.Form(strings.ReplaceAll(string(read.To), ".cloud_init.", ".seed.")); {
		case ofSeed == read.To:
		case !hasAddresses:
			continue
		case isOptional:
			read.To = "try(" + ofSeed + ", " + read.To + ")"
		default:
			read.To = ofSeed
		}
		seeded.Reads = append(seeded.Reads, read)
	}
	return &seeded
}
