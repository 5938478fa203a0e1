package volumes

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

// settings are keys of a guest's configuration.
type settings = map[string]string

const (
	heldDisk   = "tank:vm-101-disk-0"
	secondDisk = "tank:vm-101-disk-1"
)

var (
	dataLine     = records.Volume{Slot: "scsi0", Name: "data"}.String() + "\n"
	holderMarker = records.Marker{UID: pvetest.UIDA, VMID: 101}.String()
)

// holderWith returns the configuration of a secured and guarded holder of heldDisk, with changes. An empty value removes
// its key.
func holderWith(changes settings) *guestconfig.Config {
	current := settings{
		"description": dataLine + holderMarker, "scsi0": heldDisk + ",backup=0,size=1G", "protection": "1", "boot": bootNetwork,
		"machine": records.GuardMachine, "usb0": guardDevice,
	}
	maps.Copy(current, changes)
	maps.DeleteFunc(current, func(_, value string) bool { return value == "" })
	return &guestconfig.Config{Kind: guestconfig.KindVM, Node: "pve1", VMID: 101, Current: current}
}

func TestVolumeIsSecuredOnlyWithEverySetting(t *testing.T) {
	t.Parallel()
	if !OwnDisks(holderWith(nil))[0].Secured {
		t.Error("a volume with every setting is not secured")
	}
	for name, changes := range map[string]settings{
		"no marker":            {"description": dataLine},
		"an unfinished holder": {"description": dataLine + records.Marker{UID: pvetest.UIDA, VMID: 101, Creating: true}.String()},
		"no line in the notes": {"description": holderMarker},
		"no protection":        {"protection": ""},
		"a start at boot":      {"onboot": "1"},
		"a boot from the disk": {"boot": "order=scsi0"},
		"backups":              {"scsi0": heldDisk},
	} {
		if OwnDisks(holderWith(changes))[0].Secured {
			t.Errorf("a volume with %s is secured", name)
		}
	}
}

func TestHolderNeedsItsMarkerAndALine(t *testing.T) {
	t.Parallel()
	container := holderWith(nil)
	container.Kind = guestconfig.KindContainer
	for name, config := range map[string]*guestconfig.Config{
		"an ordinary VM":      holderWith(settings{"description": holderMarker}),
		"a copy of its notes": holderWith(settings{"description": dataLine + records.Marker{UID: pvetest.UIDA, VMID: 102}.String()}),
		"a container":         container,
	} {
		if HoldsVolumes(config) {
			t.Errorf("%s counts as a holder", name)
		}
	}
}

func TestFindVolumeFindsOnlyTheHoldersOwn(t *testing.T) {
	t.Parallel()
	config := holderWith(settings{"scsi1": secondDisk, "scsi2": "tank:vm-102-disk-0", "scsi3": "/dev/sdb"})
	for name, test := range map[string]struct{ volid, name, slot string }{
		"by its ID":              {heldDisk, "", "scsi0"},
		"by its name, if moved":  {"old:vm-101-disk-0", "data", "scsi0"},
		"the ID goes first":      {secondDisk, "data", "scsi1"},
		"not any unnamed disk":   {"old:vm-101-disk-0", "", ""},
		"not another guest's":    {"tank:vm-102-disk-0", "", ""},
		"not a disk of the node": {"/dev/sdb", "", ""},
	} {
		if v, found := FindVolume(config, test.volid, test.name); v.Slot != test.slot || found != (test.slot != "") {
			t.Errorf("%s: got the slot %q, want %q", name, v.Slot, test.slot)
		}
	}
}

func TestVolumesThatKeepAHolder(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		changes      settings
		former, want []string
	}{
		"none":                   {},
		"an operator's disk":     {changes: settings{"scsi1": secondDisk}, want: []string{secondDisk}},
		"an unused disk":         {changes: settings{"unused0": secondDisk}, want: []string{secondDisk}},
		"not an old copy":        {changes: settings{"unused0": secondDisk}, former: []string{secondDisk}},
		"not another guest's":    {changes: settings{"scsi1": "tank:vm-102-disk-0"}},
		"another managed volume": {changes: settings{"scsi1": secondDisk, "description": records.Volume{Slot: "scsi1", Name: "logs"}.String() + "\n" + dataLine + holderMarker}},
	} {
		v := OwnDisks(holderWith(test.changes))[0]
		v.Former = test.former
		if got := v.VolumesKeepingHolder(); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

const holderPath = "/nodes/pve1/qemu/20000"

// volumeLab is a lab with a volume, whose holder is VM 20000 on pve1.
type volumeLab struct {
	*pvelab.Lab

	t *testing.T
	v HeldVolume
}

func newVolumeLab(t *testing.T, storage string) volumeLab {
	t.Helper()
	lab, spec := clienttest.StartLab(t, "9.2"), dataVolume
	spec.Storage, spec.Format = storage, ""
	switch storage {
	case "shared-nfs":
		spec.Format = "qcow2"
	case "ceph":
		lab.DiskStorage("rbd")
	}
	return volumeLab{lab, t, volumeIn(t, clienttest.OnLab(t, lab), spec)}
}

// run returns the client of a new run.
func (l volumeLab) run() *proxmox.Client { return clienttest.OnLab(l.t, l.Lab) }

func (l volumeLab) do(method, path string, pairs ...string) {
	l.t.Helper()
	clienttest.AsRoot(l.t, l.Lab, method, path, pairs...)
}

func (l volumeLab) config(vmid int) *guestconfig.Config {
	l.t.Helper()
	config, err := l.run().VMs.Pending(l.t.Context(), "pve1", vmid)
	pvetest.NoError(l.t, err)
	return config
}

func (l volumeLab) has(volid string) bool {
	return slices.ContainsFunc(l.Volumes(), func(v pvelab.Volume) bool { return v.ID == volid })
}

// wantNoWrite checks that a function changes nothing in PVE.
func (l volumeLab) wantNoWrite(do func()) {
	l.t.Helper()
	before := l.Counters().Snapshot()
	do()
	if made := pvetest.Mutations(before, l.Counters().Snapshot()); len(made) > 0 {
		l.t.Errorf("got the changes %q, want none", made)
	}
}

// wantOutcome checks that an error has some words, or that there is none if the words are "".
func wantOutcome(t *testing.T, err error, words string) {
	t.Helper()
	if (err != nil) != (words != "") || err != nil && !strings.Contains(err.Error(), words) {
		t.Errorf("got the error %v, want %q", err, words)
	}
}

func TestLookUpVolumeAcceptsOnlyRecordedVolumes(t *testing.T) {
	t.Parallel()
	l := newVolumeLab(t, "local-lvm")
	l.do("PUT", holderPath+"/config", "scsi1", "local-lvm:1")
	l.do("POST", "/nodes/pve1/qemu", "vmid", "20001", "scsi0", "local-lvm:1", "description", l.config(20000).Description())
	for name, volid := range map[string]string{
		"an operator's disk in the holder": "local-lvm:vm-20000-disk-1",
		"a volume that it does not have":   "local-lvm:vm-20000-disk-7",
		"a disk of its clone":              "local-lvm:vm-20001-disk-0",
	} {
		if _, err := LookUpVolume(t.Context(), l.run(), volid); !errors.Is(err, ErrNotHeld) {
			t.Errorf("%s: got %v, want ErrNotHeld", name, err)
		}
	}
	_, err := LookUpVolume(t.Context(), l.run(), "local:iso/a.iso")
	wantOutcome(t, err, "is not the ID of a VM volume")
}

func TestSecureVolumeRepairsTheHolder(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		edit         []string
		name, vmName string
	}{
		"every setting":                 {[]string{"delete", "protection,machine,usb0", "onboot", "1", "boot", "order=scsi0", "scsi0", "local-lvm:vm-20000-disk-0"}, "data", records.VolumeHolderName("data")},
		"only the guards":               {[]string{"delete", "machine,usb0"}, "data", records.VolumeHolderName("data")},
		"a new name":                    {[]string{"cores", "1"}, "logs", records.VolumeHolderName("logs")},
		"the VM has an operator's name": {[]string{"name", "mine"}, "logs", "mine"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newVolumeLab(t, "local-lvm")
			l.do("PUT", holderPath+"/config", test.edit...)
			secure := func() { pvetest.NoError(t, SecureVolume(t.Context(), l.run(), l.v, test.name)) }
			secure()
			config := l.config(20000)
			state, err := ReadVolume(t.Context(), l.run(), OwnDisks(config)[0])
			if err != nil || !state.Secured || state.Name != test.name || config.Name() != test.vmName {
				t.Errorf("the holder has %v: %v", config.Current, err)
			}
			l.wantNoWrite(secure)
		})
	}
}

func TestHolderWithoutItsVolumeIsNotChanged(t *testing.T) {
	t.Parallel()
	l := newVolumeLab(t, "local-lvm")
	l.do("PUT", holderPath+"/config", "protection", "0")
	l.do("PUT", holderPath+"/config", "delete", "scsi0")
	l.wantNoWrite(func() { wantOutcome(t, SecureVolume(t.Context(), l.run(), l.v, "data"), "no longer has it") })
}

// TestAdoptVolumeRefusesAnotherVM imports a volume whose VM has been destroyed or replaced since the plan.
func TestAdoptVolumeRefusesAnotherVM(t *testing.T) {
	t.Parallel()
	l := newVolumeLab(t, "local-lvm")
	replaced, gone := l.v, l.v
	replaced.Holder.UID, replaced.Holder.SMBIOSUUID = records.NewUID(), pvetest.UUID
	gone.Holder.VMID = 20007
	l.wantNoWrite(func() {
		for _, v := range []HeldVolume{replaced, gone} {
			if uid, err := AdoptVolume(t.Context(), l.run(), v); err == nil {
				t.Errorf("%s was adopted with the UID %s", v.Holder, uid)
			}
		}
	})
}

func TestRestoreHolderBringsTheVolumeBack(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(volumeLab){
		"the holder has it": func(volumeLab) {},
		"the holder is gone": func(l volumeLab) {
			l.do("PUT", holderPath+"/config", "protection", "0")
			l.do("DELETE", holderPath)
			l.do("POST", "/nodes/pve1/storage/local-lvm/content", "vmid", "20000", "filename", "vm-20000-disk-0", "size", "1G")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newVolumeLab(t, "local-lvm")
			lose(l)
			holder := proxmox.Guest{Kind: guestconfig.KindVM, VMID: 20000, Node: "pve1", UID: l.v.Holder.UID}
			pvetest.NoError(t, RestoreHolder(t.Context(), l.run(), dataVolume, holder, l.v.ID()))
			if held := OwnDisks(l.config(20000)); len(held) != 1 || held[0].ID() != l.v.ID() || !held[0].Secured {
				t.Errorf("the holder has %v", l.config(20000).Current)
			}
		})
	}
}
