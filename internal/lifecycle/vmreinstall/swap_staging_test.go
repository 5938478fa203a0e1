package vmreinstall

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// TestStagingCreatesOnlyTheMissingDisks starts a reinstall from the source "a" to "b" on VMs that earlier runs have left
// in different states.
func TestStagingCreatesOnlyTheMissingDisks(t *testing.T) {
	t.Parallel()
	const (
		first  = "b-staging-0-from-a:scsi0=" + oldRoot
		both   = first + ",scsi1=" + oldData
		swapIn = ",new.scsi0=" + newRoot
	)
	untouched := bySlot{"scsi0": oldRoot, "scsi1": oldData}
	waiting := bySlot{"scsi0": oldRoot, "scsi1": oldData, "sata5": stagedAs(newRoot, "scsi0")}
	swapped := bySlot{"scsi0": newRoot, "unused0": oldRoot}
	root := []string{"scsi0"}
	for name, test := range map[string]struct {
		record             string
		drives             bySlot
		replaced, reserved []string
		// copies is set if this run needs a temporary clone, and hasNoOrigin if it does not know the source "a".
		copies, hasNoOrigin bool
		// creates are the spare slots that get a disk. writes is the new record, or "" if none is written.
		creates []string
		writes  string
	}{
		"a new reinstall":       {drives: untouched, replaced: root, creates: []string{"sata5"}, writes: first},
		"nothing is replaced":   {drives: untouched},
		"the origin is unknown": {drives: untouched, replaced: root, hasNoOrigin: true, creates: []string{"sata5"}, writes: "b-staging-0:" + oldRoot},
		"an empty slot":         {drives: untouched, replaced: []string{"scsi2"}, creates: []string{"sata5"}, writes: "b-staging-0-from-a:"},
		"spare slots are used, pending or reserved": {
			drives: bySlot{"scsi0": oldRoot, "sata5": oldData, "pending sata4": otherDisk}, replaced: root, reserved: []string{"sata3"},
			creates: []string{"sata2"}, writes: first,
		},
		"an operator's disk in the place of the old one is not recorded": {
			record: first, drives: bySlot{"scsi0": otherDisk, "scsi1": oldData, "sata5": stagedAs(newRoot, "scsi0")}, replaced: []string{"scsi0", "scsi1"},
			creates: []string{"sata4"}, writes: "b-staging-0-from-a:scsi1=" + oldData,
		},
		"the disk is staged":                {record: first, drives: waiting, replaced: root},
		"it is staged, but not recorded":    {drives: waiting, replaced: root, writes: first},
		"one of two disks is staged":        {record: first, drives: waiting, replaced: []string{"scsi0", "scsi1"}, creates: []string{"sata4"}, writes: both},
		"the other disk is now to be kept":  {record: both, drives: waiting, replaced: root, writes: first},
		"the disk is swapped in":            {record: "b-swapped-1-from-a:scsi0=" + oldRoot, drives: swapped, replaced: root},
		"another source was never swapped":  {record: "c-staging-0-from-a:scsi0=" + oldRoot, drives: untouched, replaced: root, creates: []string{"sata5"}, writes: first},
		"an earlier run may have a clone":   {record: "b-staging-0-copies-from-a:scsi0=" + oldRoot, drives: untouched, replaced: root, creates: []string{"sata5"}, writes: "b-staging-0-copies-from-a:scsi0=" + oldRoot},
		"only this run needs a clone":       {record: first, drives: untouched, replaced: root, copies: true, creates: []string{"sata5"}, writes: "b-staging-0-copies-from-a:scsi0=" + oldRoot},
		"another source is swapped in":      {record: "c-swapped-1-from-a:scsi0=" + oldRoot + swapIn, drives: swapped, replaced: root, creates: []string{"sata5"}, writes: "b-staging-1-again-from-a:scsi0=" + oldRoot + "," + newRoot + swapIn},
		"an earlier release swapped it in":  {record: "c-from-a:scsi0=" + oldRoot, drives: swapped, replaced: root, creates: []string{"sata5"}, writes: "b-staging-1-again-from-a:scsi0=" + oldRoot + "," + newRoot},
		"its originals are not known":       {record: "c-swapped-0:" + oldRoot, drives: swapped, replaced: root, creates: []string{"sata5"}, writes: "b-staging-0-again-from-c:" + oldRoot + ",scsi0=" + newRoot + ",stranded=" + oldRoot},
		"an operator has replaced its disk": {record: "c-swapped-1-from-a:scsi0=" + oldRoot + swapIn, drives: bySlot{"scsi0": otherDisk, "unused0": oldRoot}, replaced: root, creates: []string{"sata5"}, writes: "b-staging-1-again-from-a:scsi0=" + oldRoot + "," + otherDisk + swapIn + ",stranded=" + otherDisk},
	} {
		fresh := Swap{Source: "b", From: "a", Copies: test.copies}
		if test.hasNoOrigin {
			fresh.From = ""
		}
		disks := bySlot{}
		for _, slot := range test.replaced {
			disks[slot] = "local-lvm:1"
		}
		update, err := stagingUpdate(vmWith(test.record, test.drives), reinstalledVM, fresh, disks, test.reserved...)
		pvetest.NoError(t, err)
		marker, _ := records.ParseMarker(update.Set["description"], reinstalledVM.VMID)
		delete(update.Set, "description")
		if got := slices.Sorted(maps.Keys(update.Set)); !slices.Equal(got, test.creates) {
			t.Errorf("%s: got disks in %v, want %v", name, got, test.creates)
		}
		if got := fingerprintsEntry.ReplaceAllString(strings.TrimPrefix(marker.Progress, "reinstall:"), ""); got != test.writes {
			t.Errorf("%s: got the record\n%s\nwant\n%s", name, got, test.writes)
		}
	}
}

// TestStagingRemembersThePowerBeforeTheFirstStop checks that a VM that an unfinished reinstall has stopped does not count
// as one that its operator has stopped.
func TestStagingRemembersThePowerBeforeTheFirstStop(t *testing.T) {
	t.Parallel()
	for phase, staysStopped := range map[string]bool{"swapped": false, "kept": true} {
		config := vmWith("c-"+phase+"-1-from-a:scsi0="+oldRoot, bySlot{"scsi0": newRoot, "unused0": oldRoot})
		update, err := stagingUpdate(config, reinstalledVM, Swap{Source: "b", Stopped: true}, bySlot{"scsi0": "local-lvm:1"})
		pvetest.NoError(t, err)
		if marker, _ := records.ParseMarker(update.Set["description"], reinstalledVM.VMID); marker.Stopped != staysStopped {
			t.Errorf("after the phase %s: the VM stays stopped: %t", phase, marker.Stopped)
		}
	}
}

// TestOnlyTheReinstallsSerialMarksAStagedDisk checks that no disk of the user's is taken for a staged one, which may be
// deleted without a warning.
func TestOnlyTheReinstallsSerialMarksAStagedDisk(t *testing.T) {
	t.Parallel()
	for drive, want := range map[string]string{
		stagedAs(newRoot, "scsi0"):  "scsi0",
		stagedAs(otherDisk, "data"): "",
		otherDisk + ",serial=scsi0": "",
		otherDisk:                   "",
	} {
		if got := StagedFor(drive); got != want {
			t.Errorf("%s is staged for %q, want %q", drive, got, want)
		}
	}
}

func TestSwapReplacesOnlyRecordedDisks(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		slot, drive           string
		isAddition, isRefused bool
	}{
		"the recorded disk":                   {drive: oldRoot},
		"another disk":                        {drive: otherDisk, isRefused: true},
		"a slot that an operator has emptied": {isRefused: true},
		"the empty slot of an addition":       {isAddition: true},
		"a disk in the slot of an addition":   {drive: otherDisk, isAddition: true, isRefused: true},
		"a pending disk in that slot":         {slot: "pending scsi0", drive: otherDisk, isAddition: true, isRefused: true},
	} {
		drives, additions := bySlot{"sata5": stagedAs(newRoot, "scsi0")}, Additions{}
		if test.drive != "" {
			drives[cmp.Or(test.slot, "scsi0")] = test.drive
		}
		if test.isAddition {
			additions["scsi0"] = codec.Disk{}
		}
		err := CheckOldDisks(vmWith("b-staging-0-from-a:scsi0="+oldRoot, drives), additions)
		if (err != nil) != test.isRefused || err != nil && !strings.Contains(err.Error(), "remove the new disk in slot sata5") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

var fingerprintsEntry = regexp.MustCompile(`,?fingerprints=[^,]*`)
