package vm_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestFinalPlanIsConsistent checks that the plan stays consistent when the CLI plans again with the values of
// other resources known.
func TestFinalPlanIsConsistent(t *testing.T) {
	t.Parallel()
	const unknown = protocol.Unknown
	script := func(interfaces any) block {
		return block{"storage": "seeds", "user_data": script, "interfaces": interfaces}
	}
	address := block{"ipv4": block{"address": "192.0.2.9/24"}}
	d := newDevice(t, "9.2")
	d.apply(t, config(block{"network": block{"net0": block{}}, "tags": []any{"a"}}))
	for name, each := range map[string][2]block{
		"a CD-ROM":                {{"cdrom": block{"ide0": block{"volume_id": unknown}}}, {"cdrom": block{"ide0": block{"volume_id": "local:iso/debian-13.1.0-amd64-netinst.iso"}}}},
		"all CD-ROMs":             {{"cdrom": unknown}, {"cdrom": block{"ide0": block{"volume_id": "local:iso/debian-13.1.0-amd64-netinst.iso"}}}},
		"all disks":               {{"disks": unknown}, {"disks": block{"scsi1": block{"size_gib": 1, "storage": "local-lvm"}}}},
		"a disk's size":           {{"disks": block{"scsi0": block{"size_gib": unknown}}}, {"disks": block{"scsi0": block{"size_gib": 5}}}},
		"all network devices":     {{"network": unknown}, {"network": block{"net0": block{}, "net1": block{"bridge": "vmbr0"}}}},
		"a bridge":                {{"network": block{"net0": block{"bridge": unknown}}}, {"network": block{"net0": block{"bridge": "vmbr1"}}}},
		"a MAC address":           {{"network": block{"net0": block{"mac_address": unknown}}}, {"network": block{"net0": block{"mac_address": "BC:24:11:00:00:99"}}}},
		"a seed":                  {{"seed": unknown}, {"seed": script(block{"net0": address})}},
		"a seed's interfaces":     {{"seed": script(unknown)}, {"seed": script(block{"net0": address})}},
		"cloud-init":              {{"cloud_init": unknown}, {"cloud_init": block{"interfaces": block{"net0": address}}}},
		"cloud-init's interfaces": {{"cloud_init": block{"interfaces": unknown}}, {"cloud_init": block{"interfaces": block{"net0": address}}}},
		"an address":              {{"cloud_init": block{"interfaces": block{"net0": block{"ipv4": block{"address": unknown}}}}}, {"cloud_init": block{"interfaces": block{"net0": address}}}},
		"the agent":               {{"agent": unknown}, {"agent": block{"enabled": true}}},
		"the power state":         {{"power": unknown}, {"power": "running"}},
		"a name":                  {{"name": unknown}, {"name": "other"}},
		"the memory":              {{"memory": unknown}, {"memory": block{"mib": 1024}}},
		"tags that turn out null": {{"tags": unknown}, {}},
		"the boot order":          {{"boot_order": unknown}, {"boot_order": []any{"net0"}}},
	} {
		t.Run(name, func(t *testing.T) {
			with := func(given block) block {
				if given["network"] == nil {
					given["network"] = block{"net0": block{}}
				}
				return config(given)
			}
			d.WantConsistentFinalPlan(t, with(each[0]), with(each[1]))
		})
	}
}
