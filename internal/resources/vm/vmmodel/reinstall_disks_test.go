package vmmodel_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

const stagedDisk = disk1 + ",serial=reinstall-scsi0"

func TestWhichDataDisksAReinstallCanReplace(t *testing.T) {
	t.Parallel()
	template := templateOf(keys{"boot": "order=scsi0", "scsi0": base0, "sata1": base1})
	listed := withDisk("sata1", object{})
	for name, test := range map[string]struct {
		disk   string
		config object
		// source is "" if the disk stays.
		source string
	}{
		"inherited":     {disk1, nil, base1},
		"configured":    {disk1, listed, base1},
		"with an image": {disk1, withDisk("sata1", object{"import_from": newImage}), newImage},
		"kept":          {disk1, keeping("sata1"), ""},
		"another VM's":  {"tank:vm-200-disk-0", listed, ""},
		"a host device": {"/dev/sdb", listed, ""},
		"staged":        {stagedDisk, listed, ""},
		"attached":      {disk1, withDisk("sata1", object{"attach": disk1}), ""},
	} {
		config, vm := document(t, test.config), vmOf(keys{"boot": "order=scsi0", "scsi0": disk0, "sata1": test.disk})
		source, isErased := vmmodel.DiskSources(config, config, vm, template)["sata1"]
		if source != test.source || isErased != (test.source != "") {
			t.Errorf("%s: the disk is erased: %t, with the source %q, want %q", name, isErased, source, test.source)
		}
	}
}

func TestWhichTemplateDiskReplacesWhich(t *testing.T) {
	t.Parallel()
	vm := vmOf(keys{"boot": "order=scsi0", "scsi0": disk0, "scsi1": disk1})
	for name, test := range map[string]struct {
		template keys
		config   object
		want     keys
	}{
		"it boots from another bus":     {keys{"virtio0": base0}, nil, keys{"scsi0": base0, "scsi1": ""}},
		"it boots from the data slot":   {keys{"scsi1": base0}, nil, keys{"scsi0": base0, "scsi1": ""}},
		"it has data in the boot slot":  {keys{"boot": "order=virtio0", "virtio0": base0, "scsi0": base1}, nil, keys{"scsi0": base0, "scsi1": ""}},
		"both have both slots":          {keys{"boot": "order=scsi1", "scsi1": base0, "scsi0": base1}, nil, keys{"scsi0": base1, "scsi1": base0}},
		"the VM gets another boot disk": {keys{"virtio0": base0}, object{"boot_order": []any{"net0", "scsi1"}}, keys{"scsi0": "", "scsi1": base0}},
	} {
		config := document(t, test.config)
		if got := vmmodel.DiskSources(config, config, vm, templateOf(test.template)); !maps.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestReinstallAddsATemplatesDiskOnlyToAFreeSlot(t *testing.T) {
	t.Parallel()
	template := templateOf(keys{"boot": "order=scsi0", "scsi0": base0, "sata1": base1, "sata2": "/dev/sdc"})
	for name, test := range map[string]struct {
		config                object
		drive, added, leftOut string
	}{
		"free":                 {added: "sata1"},
		"only a size":          {config: withDisk("sata1", object{"size_gib": 9}), added: "sata1"},
		"a staged disk":        {drive: stagedDisk, added: "sata1"},
		"an operator's disk":   {drive: disk1, leftOut: "sata1"},
		"an image":             {config: withDisk("sata1", object{"import_from": newImage}), leftOut: "sata1"},
		"a proxmox_volume":     {config: withDisk("sata1", object{"volume": protocol.Unknown}), leftOut: "sata1"},
		"a CD-ROM drive":       {config: withCDROM("sata1", "none"), leftOut: "sata1"},
		"the cloud-init drive": {config: object{"cloud_init": object{"drive_slot": "sata1"}}, leftOut: "sata1"},
		"the seed":             {config: object{"seed": object{"slot": "sata1"}}, leftOut: "sata1"},
		"kept":                 {config: keeping("sata1"), drive: disk1},
		"dropped":              {config: object{"drop_inherited": []any{"sata1"}}},
	} {
		config, vm := document(t, test.config), vmOf(keys{"boot": "order=scsi0", "scsi0": disk0})
		if test.drive != "" {
			vm.Current["sata1"] = test.drive
		}
		added, leftOut := vmmodel.ExtraDisks(config, config, keys{"scsi0": base0}, vm, template)
		if strings.Join(slices.Sorted(maps.Keys(added)), " ") != test.added || strings.Join(leftOut, " ") != test.leftOut {
			t.Errorf("%s: %v is added and %q left out, want %q and %q", name, added, leftOut, test.added, test.leftOut)
		}
	}
}
