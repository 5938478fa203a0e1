package vmsettings

import (
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/engine/settings"
)

func TestInsertableVolumes(t *testing.T) {
	t.Parallel()
	for volume, want := range map[string]bool{
		"none": true, "cdrom": true, "/dev/sr1": true, "local:iso/debian.iso": true,
		"local-lvm:vm-100-disk-0": false, "local-lvm:8": false, "local-lvm:cloudinit": false,
	} {
		if got := IsInsertable(volume); got != want {
			t.Errorf("%s is insertable: %t", volume, got)
		}
	}
}

// The checks against lost data look at disks, so a drive that cannot be parsed counts as one.
func TestDisksAndDrivesAreToldApart(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]struct{ isDisk, isDrive bool }{
		"local-lvm:vm-100-disk-0,size=8G":        {isDisk: true},
		"local:iso/a.iso,media=cdrom":            {isDrive: true},
		"local-lvm:vm-100-cloudinit,media=cdrom": {},
		"local:iso/a.iso,media=cdrom,size=big":   {isDisk: true},
	} {
		if isDisk(value) != want.isDisk || IsDrive(value) != want.isDrive {
			t.Errorf("%s is a disk: %t, and a CD-ROM drive: %t, want %+v", value, isDisk(value), IsDrive(value), want)
		}
	}
}

func TestReadingASettingFromItsKey(t *testing.T) {
	t.Parallel()
	serial := smbiosText{settings.Prop{Name: "serial"}}
	const image, malformed = "local:100/vm-100-disk-0.qcow2,size=8G", "local:100/vm-100-disk-0.qcow2,size=big"
	for _, test := range []struct {
		get func(string) (string, bool)
		// want is "" if the value lacks the setting.
		value, want string
	}{
		{serial.Get, "serial=QUJD", "QUJD"},
		{serial.Get, "serial=QUJD,base64=0", "QUJD"},
		{serial.Get, "serial=QUJD,base64=1", "ABC"},
		{serial.Get, "serial=QUJD,base64=on", "ABC"},
		{serial.Get, "serial=QUJD,base64=yes", "ABC"},
		{serial.Get, "serial=QUJD,base64=true", "ABC"},
		{serial.Get, "sku=QUJD,base64=1", ""},
		{diskFormat{}.Get, image, "qcow2"},
		{diskFormat{}.Get, "/dev/sdb", ""},
		{diskFormat{}.Get, malformed, ""},
		{volumeStorage{}.Get, image, "local"},
		{volumeStorage{}.Get, "/dev/sdb", ""},
		{volumeStorage{}.Get, malformed, ""},
		{Medium{}.Get, "local:iso/a.iso,media=cdrom", "local:iso/a.iso"},
		{Medium{}.Get, "", ""},
		{Medium{}.Get, malformed, ""},
		{nicModel{}.Get, "e1000,bridge=vmbr0", "e1000"},
		{nicModel{}.Get, "", ""},
		{NICMAC{}.Get, "e1000=BC:24:11:00:00:01", "BC:24:11:00:00:01"},
		{NICMAC{}.Get, "e1000,bridge=vmbr0", ""},
	} {
		got, found := test.get(test.value)
		if found != (test.want != "") || found && got != test.want {
			t.Errorf("%q has %q (%t), want %q", test.value, got, found, test.want)
		}
	}
}

func TestWritingAnSMBIOSTextKeepsTheOthers(t *testing.T) {
	t.Parallel()
	for _, before := range []string{"sku=ABC", "sku=QUJD,base64=1"} {
		after, err := smbiosText{settings.Prop{Name: "serial"}}.Put(before, "a,b")
		got := slices.Sorted(strings.SplitSeq(after, ","))
		if want := []string{"base64=1", "serial=YSxi", "sku=QUJD"}; err != nil || !slices.Equal(got, want) {
			t.Errorf("%q became %q (%v), want %q", before, after, err, want)
		}
	}
}

func TestHotplugShorthands(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][]string{"0": nil, "1": {"network", "disk", "usb"}, "cpu,usb": {"cpu", "usb"}} {
		if got, err := hotplugList.Split(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q means %q (%v), want %q", text, got, err, want)
		}
	}
}

func TestMachineFamiliesCoverTheirVersions(t *testing.T) {
	t.Parallel()
	for configured, want := range map[string]bool{"q35": true, "pc": false, "pc-q35-8.1": false} {
		if got := coversMachine(configured, "pc-q35-9.0"); got != want {
			t.Errorf("%s covers pc-q35-9.0: %t", configured, got)
		}
	}
}
