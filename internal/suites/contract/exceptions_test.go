package contract

import (
	"regexp"
	"strings"
)

// exception excuses one kind of fault in some cases. Their other checks still apply.
type exception struct {
	// cases matches the whole name of a case, and fault a part of its fault.
	cases, fault string
	reason       string
}

func exceptionFor(name, fault string) *exception {
	for i, each := range exceptions {
		if regexp.MustCompile("^(?:"+each.cases+")$").MatchString(name) && regexp.MustCompile("(?s)"+each.fault).MatchString(fault) {
			return &exceptions[i]
		}
	}
	return nil
}

// forceReplacement are the attributes of guests and images in which another value forces replacement.
const forceReplacement = `
	vm/vmid vm/template vm/linked_clone vm/disks["scsi1"].import_from

	container/vmid container/template container/clone_from container/linked_clone container/unprivileged

	template/vmid template/storage
	template/disks["scsi1"].format template/disks["scsi1"].import_from template/disks["scsi1"].size_gib template/disks["scsi1"].storage
	template/efi_disk.format template/efi_disk.pre_enrolled_keys template/efi_disk.storage template/efi_disk.type
	template/tpm.storage template/tpm.version
	template/customize template/customize.user_data template/customize.interfaces
	template/customize.dns template/customize.dns.domain template/customize.dns.servers template/customize.dns.servers[0]
	template/customize.interfaces["net0"].ipv4 template/customize.interfaces["net0"].ipv4.address template/customize.interfaces["net0"].ipv4.gateway
	template/customize.interfaces["net0"].ipv6 template/customize.interfaces["net0"].ipv6.address template/customize.interfaces["net0"].ipv6.gateway
	template/customize.interfaces["net0"].ipv6.method

	image/node image/storage image/file_name image/url image/compression image+zip/compression image+tar/compression
	image+file/source_file image+appliance/appliance image+oci/oci_reference`

// replacedLater returns an exception for each attribute, so that -all reports one that needs none.
func replacedLater(attributes string) (found []exception) {
	for name := range strings.FieldsSeq(attributes) {
		found = append(found, exception{
			regexp.QuoteMeta(name) + `/unknown, then (different|added|null)`, `^the next plan replaces, as the plan warned$`,
			"The CLI would destroy the guest or image even if the value turned out equal, so the plan keeps it and warns.",
		})
	}
	return found
}

var exceptions = append(replacedLater(forceReplacement), []exception{
	{
		`vm/ha\.state/unknown, then different`, `^the apply refuses.*HA would cut the power`,
		"Only the value tells whether HA stops the VM. The apply refuses before its first change.",
	},
	{
		`vm\+inherited/network(\["net0"\])?/(removed|changed to null|unknown, then null)`, `^the (plan|apply) refuses.*A deleted network device would stay`,
		"The only network device would return to its inherited options, and so leave its VLAN.",
	},
	{
		`firewall/rules\[0\]\.direction/changed in PVE under ignore_changes`, `^the plan refuses.*Cannot tell whether a firewall rule was edited`,
		"A rule in the other direction may as well be somebody else's, so it is neither kept nor deleted on a guess.",
	},
	{
		`vm/seed\.slot/changed in PVE under ignore_changes`,
		`^the plan did not show: \[(\S+\.iso/ctime: "\d+" -> "\d+" )?guest/20000/config/ide0: "none,media=cdrom" -> "seeds:iso/[^"]+" ` +
			`guest/20000/config/ide1: "seeds:iso/[^"]+" -> "none,media=cdrom"\]$`,
		"A seed that has left its drive is written again and put back, and the other drive is emptied. The plan shows that in the seed's read-only attributes.",
	},
	{
		`seed_iso/.*`, `^the (plan did not show|value is the same, but PVE has changed): \[(\S+ "[^"]+" -> "" ?)+\]$`,
		"A superseded image is kept until VMs have switched to the new one, so the next update deletes it.",
	},
	{
		`(vm|container)/rolling_update\.ready_.*/changed in PVE under ignore_changes`, `^the plan did not show.*tf-rolling-checks`,
		"PVE has only a hash of the checks, which is the provider's own record and follows the state.",
	},
	{
		`template/storage/unknown, then null`, `^the next plan is not empty: update .* storage: \S+ -> <nil>`,
		"The plan keeps the prior value, since another would force replacement. The next only drops it from the state.",
	},
	{
		`vm\+inherited/disks\["scsi0"\]\.storage/.*`, `^the plan did not show storage:`,
		"PVE does not store a VM's storage. An import takes it from the boot disk.",
	},
	{
		`vm(\+\w+)?/(disks\S*\.storage|(efi_disk|tpm)(\.storage)?)/.*`, `^the plan did not show \S+\.format: (raw -> qcow2|qcow2 -> raw)$`,
		"A format that is not configured follows the storage to which the plan moves the volume. It is null in the plan, and an import shows it.",
	},
	{
		`template/network/.*`, `^the plan did not show boot_order`,
		"PVE itself takes a removed device out of the boot order.",
	},
	{
		`container/rolling_update\.ready_command.*`, `(plan|apply) refuses.*ready_command`,
		"A container has no guest agent.",
	},
	{
		`ceph_pool/erasure_coding.*`, `^the (plan|apply) refuses.*Ceph fixes it at creation`,
		"Ceph cannot change it, and a replacement would not keep the pool's data.",
	},
	{
		`node_network\+\w+/interfaces\S+\.(vlan(\.id|\.interface)?|ovs_(bond|port)(\.bridge)?)/(changed|unknown, then different)`,
		`^the (plan|apply) refuses.*A reload cannot change these`,
		"One reload cannot recreate a device, and replacing the resource would delete its other interfaces too.",
	},
	{
		`zfs_pool/name/.*`, `^the (plan|apply) refuses.*the API cannot rename one`,
		"A new pool needs disks that are unused in the plan, and the samples keep those of the old one.",
	},
	{
		`vm/seed\.slot/.*`, `^the plan did not show cdrom`,
		"The seed's old drive stays, empty, since a running VM cannot lose one. The plan shows it in devices.",
	},
	{
		`vm/seed/(removed|removed while .*|unknown, then null)`, `^the plan did not show cdrom\["ide2"\](: <nil> -> \{…\}|\.volume_id: <nil> -> none)$`,
		"The drive of a removed seed stays too, empty. An import takes it for a CD-ROM drive.",
	},
	{
		`template/(disks\["scsi1"\]|efi_disk|tpm)/removed while protection is turned off`, `^the plan refuses: ERROR : Cannot destroy VM 9100 "golden": it is protected`,
		"Removing a template's volume forces replacement, and a protected guest is not destroyed.",
	},
	{
		`(vm|template)/(efi_disk\.(type|pre_enrolled_keys)|tpm\.version)/.*`, `^the (plan|apply) refuses.*cannot be changed after the device is created`,
		"PVE cannot change these, and recreating the device would lose its keys.",
	},
	{
		`template/customize\..*/another is unknown, then (added|null)`, `^the next plan replaces, as the plan warned$`,
		"The same holds while an element of a list is unknown.",
	},
	{
		`template/customize/unknown, then different`, `^the next plan is not empty: update \[applied: .* customize\.(storage|timeout): [^\]]*\] $`,
		"An unknown object is kept as a whole, with a warning. The next plan records the attributes that do not force replacement.",
	},
	{
		`image/(checksum|download_by)/unknown, then (different|null)`, `^the next plan is not empty: update \[(checksum|download_by): [^\]]*\] $`,
		"Even an update would fire replace_triggered_by on a guess, so the plan keeps the state and warns. The next one records the value.",
	},
	{
		`(vm|template)/cdrom.*`, `^the plan did not show boot_order`,
		"PVE itself adds a new CD-ROM drive to the boot order, and takes a removed one out. A configured boot_order is kept.",
	},
	{
		`ha_(rule|group)/nodes\[.*(still null|as null|null removed)`, `^the value is the same`,
		"The entry is a priority. Releases listed a node with a null priority, so dropping it would move guests.",
	},
	{
		`(apt_repository|node_settings)/created/destroy`, `the destroy has left`,
		"PVE cannot remove a repository or unset a node's DNS servers and time zone.",
	},
	{
		`.*\.ipv[46](\.address)?/.*`, `^the plan did not show \S+\.method: (static -> <nil>|<nil> -> static)$`,
		"An address implies the method static. PVE stores only the address.",
	},
	{
		`(vm|template)/pci\["hostpci0"\]\.primary_gpu/.*`, `^the plan did not show (cpu\.hidden|vga\.type): (true|false|std|none) -> (true|false|std|none)$`,
		"A primary GPU changes the defaults of the display and of cpu.hidden, which an import shows. PVE stores neither.",
	},
	{
		`(vm|template)/architecture/.*`, `^the plan did not show (kvm: (true|false) -> (true|false)|cpu\.type: (kvm64|max) -> (kvm64|max)|vga\.type: (std|virtio) -> (std|virtio))$`,
		"The architecture changes the defaults of kvm, the CPU type and the display, which an import shows. PVE stores none of them.",
	},
	{
		`(vm|container)/ha\.state/.*`, `^the plan did not show power:`,
		"The requested HA state is the guest's power state, which an import shows in both attributes.",
	},
	{
		`(vm|container)/power/(removed|unknown, then null)`, `^the plan showed a removal that has not happened: \[power\]$`,
		"Without power, the provider leaves the power state alone. An import shows that state as power.",
	},
	{
		`(vm|container)/restore_from/(added|unknown, then (added|different))`, `^the (plan refuses|next plan is not empty: refused).*without a new restore_trigger`,
		"An added or older backup needs a trigger, so that no recovery succeeds without restoring.",
	},
	{
		`(vm|container)/restore_trigger/unknown, then (added|different)`, `^the next plan is not empty: replace `,
		"Nothing is restored on a guess, so the plan keeps the guest, and warns that the next one decides.",
	},
	{
		`(vm|container)/restore_(from|trigger)/unknown, then null`, `^the next plan is not empty: update \[restore_\w+: \S+ -> <nil>\] $`,
		"The plan keeps the prior value, since another may restore or replace the guest. The next only records that the line is gone.",
	},
	{
		`container/as_template/.*unknown.*`, `^the plan refuses.*must be known in the plan`,
		"It decides from which range the VMID comes, and so with which permissions the plan is checked.",
	},
}...)
