package vmreinstall

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// The volumes of the VM in these tests. An operator has made otherDisk.
const (
	oldRoot   = "local-lvm:vm-20000-disk-0"
	oldData   = "local-lvm:vm-20000-disk-1"
	newRoot   = "local-lvm:vm-20000-disk-2"
	newData   = "local-lvm:vm-20000-disk-3"
	otherDisk = "local-lvm:vm-20000-disk-9"
)

var reinstalledVM = proxmox.Guest{Kind: guestconfig.KindVM, VMID: 20000, Node: "pve1", UID: pvetest.UIDA}

// bySlot has drives or volumes by slot.
type bySlot = map[string]string

// vmWith returns the configuration of a VM whose marker has a swap record, in its stored form. The record may be "". A
// drive whose slot begins with "pending " is pending.
func vmWith(record string, drives bySlot) *guestconfig.Config {
	marker := records.Marker{UID: reinstalledVM.UID, VMID: reinstalledVM.VMID}
	if record != "" {
		marker.Creating, marker.Progress = true, "reinstall:"+record
	}
	config := &guestconfig.Config{
		Kind: guestconfig.KindVM, Node: "pve1", VMID: reinstalledVM.VMID, Current: bySlot{"description": marker.String()}, Pending: bySlot{},
	}
	for slot, drive := range drives {
		if slot, isPending := strings.CutPrefix(slot, "pending "); isPending {
			config.Pending[slot] = drive
		} else {
			config.Current[slot] = drive
		}
	}
	return config
}

// stagedAs returns the drive of a new disk that waits for a slot.
func stagedAs(volid, slot string) string { return volid + ",serial=" + records.StagedSerial(slot) }

// TestOldDisksAreOnlyThoseWhereTheReinstallLeftThem checks which recorded volumes a reinstall may still delete.
func TestOldDisksAreOnlyThoseWhereTheReinstallLeftThem(t *testing.T) {
	t.Parallel()
	const original = "-from-a:scsi0=" + oldRoot
	detached := bySlot{"scsi0": newRoot, "unused0": oldRoot}
	for name, test := range map[string]struct {
		record            string
		drives            bySlot
		isOld, isOriginal bool
		reinstalls        int
	}{
		"the original awaits the swap":             {"b-staging-0" + original, bySlot{"scsi0": oldRoot}, true, true, 0},
		"an operator detached it before the swap":  {"b-staging-0" + original, detached, false, false, 0},
		"the swap detached it":                     {"b-swapped-1" + original, detached, true, true, 1},
		"an earlier swap detached it":              {"c-staging-1" + original, detached, true, true, 1},
		"an earlier release detached it":           {"b" + original, detached, true, true, 1},
		"an operator deleted it after the swap":    {"b-swapped-1" + original, bySlot{"scsi0": newRoot}, false, false, 1},
		"an operator attached it to another slot":  {"b-swapped-1" + original, bySlot{"scsi0": newRoot, "scsi5": oldRoot}, false, false, 1},
		"a disk of unknown source awaits the swap": {"b-staging-0:" + oldRoot, bySlot{"scsi0": oldRoot}, true, false, 0},
		"it awaits an earlier release's swap":      {"b:" + oldRoot, bySlot{"scsi0": oldRoot}, true, false, 0},
		"it was attached again after the swap":     {"b-swapped-0:" + oldRoot, bySlot{"scsi0": newRoot, "scsi5": oldRoot}, false, false, 0},
		"it was deleted before the swap":           {"b-staging-0:" + oldRoot, bySlot{"scsi0": otherDisk}, false, false, 0},
		"a new disk has got its name":              {"b-staging-0:" + oldRoot, bySlot{"sata5": stagedAs(oldRoot, "scsi0")}, false, false, 0},
	} {
		config := vmWith(test.record, test.drives)
		swap, inProgress := SwapOf(config)
		if !inProgress || slices.Contains(swap.Old, oldRoot) != test.isOld || swap.Outdated() == test.isOld {
			t.Errorf("%s: got the old disks %v, outdated: %t", name, swap.Old, swap.Outdated())
		}
		if (swap.Originals["scsi0"] == oldRoot) != test.isOriginal || Count(config) != test.reinstalls {
			t.Errorf("%s: got the originals %v after %d reinstalls", name, swap.Originals, Count(config))
		}
	}
}

func TestLimitToSparesVolumesThatWereRecordedLater(t *testing.T) {
	t.Parallel()
	drives := bySlot{"scsi0": newRoot, "unused0": oldRoot, "unused1": oldData}
	earlier, _ := SwapOf(vmWith("b-swapped-0:"+oldRoot, drives))
	config := vmWith("b-swapped-0:"+oldRoot+","+oldData, drives)
	swap, _ := SwapOf(config)
	swap.LimitTo(earlier, config)
	if got := swap.Detached(config); !slices.Equal(got, []string{oldRoot}) {
		t.Errorf("the reinstall would delete %v, want only %s", got, oldRoot)
	}
}

func TestSwappedNeedsAllNewDisksInPlace(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		record string
		drives bySlot
		want   bool
	}{
		"after the swap":                 {"b-swapped-1-from-a:scsi0=" + oldRoot, bySlot{"scsi0": newRoot, "unused0": oldRoot}, true},
		"without a reinstall":            {"", bySlot{"scsi0": oldRoot}, false},
		"before any disk is staged":      {"b-staging-0:", bySlot{"scsi0": oldRoot}, false},
		"the old disk is attached again": {"b-swapped-1-from-a:scsi0=" + oldRoot, bySlot{"scsi0": oldRoot, "unused0": newRoot}, false},
		"another new disk is waiting":    {"b:" + oldRoot, bySlot{"scsi0": newRoot, "unused0": oldRoot, "sata5": stagedAs(newData, "scsi1")}, false},
	} {
		config := vmWith(test.record, test.drives)
		if swap, _ := SwapOf(config); swap.Swapped(config) != test.want {
			t.Errorf("%s: got %t", name, !test.want)
		}
	}
}

func TestCanUndoNeedsEveryOriginalDisk(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		from   string
		drives bySlot
		want   bool
	}{
		"both are detached":           {"a", bySlot{"scsi0": newRoot, "scsi1": newData, "unused0": oldRoot, "unused1": oldData}, true},
		"only the first is detached":  {"a", bySlot{"scsi0": newRoot, "scsi1": oldData, "unused0": oldRoot}, true},
		"only the second is detached": {"a", bySlot{"scsi0": oldRoot, "scsi1": newData, "unused0": oldData}, true},
		"none is detached":            {"a", bySlot{"scsi0": oldRoot, "scsi1": oldData}, false},
		"one is gone":                 {"a", bySlot{"scsi0": newRoot, "scsi1": newData, "unused0": oldRoot}, false},
		"the slot of one is empty":    {"a", bySlot{"scsi0": newRoot, "unused0": oldRoot, "unused1": oldData}, false},
		"their source is not known":   {"", bySlot{"scsi0": newRoot, "scsi1": newData, "unused0": oldRoot, "unused1": oldData}, false},
	} {
		swap := Swap{Source: "b", From: test.from, Originals: bySlot{"scsi0": oldRoot, "scsi1": oldData}}
		for range 50 { // The originals are visited in a random order.
			if swap.CanUndo(vmWith("", test.drives)) != test.want {
				t.Errorf("%s: got %t", name, !test.want)
				break
			}
		}
	}
}

func TestIrreplaceableVolumesOfAnUndo(t *testing.T) {
	t.Parallel()
	const swapped = "b-swapped-1-from-a:scsi0=" + oldRoot + ",new.scsi0=" + newRoot
	for name, test := range map[string]struct {
		record string
		drives bySlot
		want   []string
	}{
		"the original":                     {swapped, bySlot{"scsi0": newRoot, "unused0": oldRoot}, []string{oldRoot}},
		"the new disk was removed":         {swapped, bySlot{"unused0": oldRoot}, []string{oldRoot}},
		"an operator's disk in its place":  {swapped, bySlot{"scsi0": otherDisk, "unused0": oldRoot}, []string{oldRoot, otherDisk}},
		"an operator's pending disk":       {swapped, bySlot{"scsi0": newRoot, "pending scsi0": otherDisk, "unused0": oldRoot}, []string{oldRoot, otherDisk}},
		"not the disk of a failed attempt": {swapped + "," + newData, bySlot{"scsi0": newRoot, "unused0": oldRoot, "unused1": newData}, []string{oldRoot}},
		"a stranded disk": {
			swapped + "," + otherDisk + ",stranded=" + otherDisk, bySlot{"scsi0": newRoot, "unused0": oldRoot, "unused1": otherDisk}, []string{oldRoot, otherDisk},
		},
		"every old disk if the originals are not known": {"b-swapped-0:" + oldRoot, bySlot{"scsi0": newRoot, "unused0": oldRoot}, []string{oldRoot}},
		"none once the originals are back":              {"a-swapped-0:" + newRoot + ",returned", bySlot{"scsi0": oldRoot, "unused0": newRoot}, nil},
	} {
		config := vmWith(test.record, test.drives)
		if swap, _ := SwapOf(config); !slices.Equal(swap.Irreplaceable(config), test.want) {
			t.Errorf("%s: got %v, want %v", name, swap.Irreplaceable(config), test.want)
		}
	}
}

// TestAddedDiskIsProvenByNameAndMark checks which disk an undo takes away again, and which it only reports.
func TestAddedDiskIsProvenByNameAndMark(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		drive               string
		except              []string
		isAdded, isUnproven bool
	}{
		"the added disk":                    {drive: newData + ",shared=0", isAdded: true},
		"the added disk, which stays":       {drive: newData + ",shared=0", except: []string{"scsi1"}},
		"a later disk with its name":        {drive: newData, isUnproven: true},
		"a later disk, which stays":         {drive: newData, except: []string{"scsi1"}},
		"another disk with the same option": {drive: otherDisk + ",shared=0", isUnproven: true},
		"an empty slot":                     {},
	} {
		config := vmWith("b-swapped-1:added.scsi1="+newData, bySlot{"scsi1": test.drive})
		maps.DeleteFunc(config.Current, func(_, value string) bool { return value == "" })
		swap, _ := SwapOf(config)
		added, unproven := swap.AddedSlots(config, test.except...), swap.UnprovenSlots(config, test.except...)
		if (len(added) > 0) != test.isAdded || (len(unproven) > 0) != test.isUnproven {
			t.Errorf("%s: got the added slots %v and the unproven slots %v", name, added, unproven)
		}
	}
}
