package contract

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

const (
	lastingVolume   = "A volume keeps its size, storage and format."
	lastingKept     = "Some values have nothing to return to, and the plan warns that they stay."
	lastingCreation = "Some values count only at creation."
	lastingByPVE    = "Proxmox VE adds some things by itself."
	lastingDevice   = "An inherited network device stays if the guest keeps no other of its present ones."
	lastingImported = "An imported guest has no earlier values."
)

// irreversible is what an edit cannot undo. Each reason begins an item of the manual's list.
var irreversible = []exception{
	{`.*\.(size_gib|storage|format)/removed`, `^(\S+\.)?(size_gib|storage|format) is `, lastingVolume},
	{`container/root_volume\.size_gib/added`, `^the plan refuses.*cannot shrink`, lastingVolume},
	{`.*\.mac_address/removed|template/(efi_disk|tpm)\.\w+/removed`, `in a new one.*keeps its value`, lastingKept},
	{`(storage|sdn_zone|sdn_fabric|ceph_pool|ceph_fs)\b.*/removed`, `in a new one.*keeps its value`, lastingKept},
	{`(vm\+inherited/network(\["net0"\])?|(vm|container)/combination \d+)/removed`, `^the plan refuses.*A deleted network device would stay`, lastingDevice},
	{`ceph_pool/erasure_coding.*`, `^the plan refuses.*Ceph fixes it at creation`, lastingCreation},
	{`node_network\+.*/changed`, `^the plan refuses.*A reload cannot change these`, lastingCreation},
	{`acme_account/terms_of_service/.*`, `^terms_of_service is .*(does not change an existing|keeps its value)`, lastingCreation},
	{`template/(cdrom[^./]*|network|cloud_init)/.*`, `^boot_order is `, lastingByPVE},
	// The samples of these rows have no value without the one that the guest inherits.
	{`(vm/(cloud_init\S+ipv4\.method|vga\.clipboard)|container/environment)/imported/removed`, `^(cloud_init\S*|vga\.clipboard|environment) is <nil>`, lastingImported},
	// A disk gets its I/O thread by the controller that the VM has when the disk is added.
	{`(vm|template)/(scsi_controller|combination \d+)(/.*)?`, `^disks\S+\.iothread is `, lastingCreation},
	{`template/intel_tdx/(added|removed)`, `^efi_disk\b`, lastingCreation},
	{`(network_interface|node_network)\+bond/\S*bond\.mode/removed`, `is <nil>, but active-backup in a new one`, lastingCreation}, // It stays balance-rr.
	{`template/os_type(/imported)?/removed`, `^machine\.type is pc-`, lastingByPVE},
}

func isLasting(name, fault string) bool {
	return slices.ContainsFunc(irreversible, func(each exception) bool {
		return regexp.MustCompile("^(?:"+each.cases+")$").MatchString(name) && regexp.MustCompile("(?s)"+each.fault).MatchString(fault)
	})
}

func TestTheManualListsWhatLasts(t *testing.T) {
	t.Parallel()
	manual := string(checkout.Read(t, "templates/guides/how-guests-change.md"))
	for _, each := range irreversible {
		if !strings.Contains(manual, "\n- "+each.reason) {
			t.Errorf("the manual does not list: %s", each.reason)
		}
	}
}
