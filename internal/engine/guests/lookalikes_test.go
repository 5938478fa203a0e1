package guests_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// One guard hides a mistake of the next, so each is first tested by itself, with volumes that differ from the
// provider's own in one property.

const (
	ownVolume, ownSize = "fast:vm-110-disk-1", ",size=2050M"
	ownDevice          = ownVolume + ownSize
	// roundedDevice is that volume after a migration to LVM, or else a new one with its name.
	roundedDevice = ownVolume + ",size=2052M"
)

var (
	// otherVolumes belong to the same guest, so its destroy would delete them.
	otherVolumes = map[string]string{
		"another storage":            "slow:vm-110-disk-1",
		"a storage with a prefix":    "breakfast:vm-110-disk-1",
		"a storage with a suffix":    "fast2:vm-110-disk-1",
		"a storage in capitals":      "FAST:vm-110-disk-1",
		"another number":             "fast:vm-110-disk-2",
		"a number with a suffix":     "fast:vm-110-disk-10",
		"another format":             "fast:vm-110-disk-1.qcow2",
		"a linked clone of the name": "fast:base-900-disk-0/vm-110-disk-1",
	}
	foreignVolumes = map[string]string{
		"another owner":          "fast:vm-111-disk-1",
		"an owner with a suffix": "fast:vm-1100-disk-1",
	}
	otherSizes = map[string]string{"a larger size": "2056M", "a smaller size": "2G"}
)

// volumeSlot is a slot of a kind of guest, with another one that takes the same volumes.
type volumeSlot struct {
	kind        *guests.Kind
	slot, other string
}

var volumeSlots = []volumeSlot{{vmmodel.Kind, "scsi1", "scsi10"}, {vmmodel.Kind, "efidisk0", "sata1"}, {ctmodel.Kind, "mp1", "mp10"}, {ctmodel.Kind, "rootfs", "mp0"}}

func (s volumeSlot) having(devices map[string]string) *guestconfig.Config {
	config := guestconfig.New(s.kind.Kind, "pve1", 110)
	config.Current = devices
	return config
}

// expecting returns what a plan has shown of a guest with one device.
func (s volumeSlot) expecting(slot, device string) *guests.Expected {
	expected := s.kind.Expect(settings.Document{Values: map[string]attr.Value{"vmid": types.Int64Value(110)}})
	expected.Devices = map[string]string{slot: device}
	return expected
}

func lookalikes(volumes ...map[string]string) map[string]string {
	devices := map[string]string{}
	for _, some := range volumes {
		for name, volid := range some {
			devices[name] = volid + ownSize
		}
	}
	for name, size := range otherSizes {
		devices[name] = ownVolume + ",size=" + size
	}
	return devices
}

func TestUpdateNoticesALookalikeInItsSlot(t *testing.T) {
	t.Parallel()
	for _, s := range volumeSlots {
		differs := func(device string, deletes ...string) bool {
			expected := s.expecting(s.slot, ownDevice)
			expected.Deletes = proxmox.AsUnused(deletes...)
			return len(expected.Differences(s.having(map[string]string{s.slot: device}), []string{s.slot})) > 0
		}
		for name, device := range lookalikes(otherVolumes, foreignVolumes) {
			if !differs(device) || !differs(device, ownVolume) {
				t.Errorf("%s: %s counts as the volume that the plan showed", s.slot, name)
			}
		}
		if differs(ownDevice+",backup=0", ownVolume) {
			t.Errorf("%s: another option makes it another volume", s.slot)
		}
		if differs(roundedDevice) || differs(roundedDevice, otherVolumes["another storage"]) || !differs(roundedDevice, ownVolume) {
			t.Errorf("%s: a rounded size has to count as another volume if, and only if, the volume is deleted", s.slot)
		}
	}
}

func TestDestroyNoticesALookalikeInAnySlot(t *testing.T) {
	t.Parallel()
	for _, s := range volumeSlots {
		differs := func(shownIn, slot, device string) bool {
			expected := s.expecting(shownIn, ownDevice)
			expected.Destroys = true
			return len(expected.Differences(s.having(map[string]string{slot: device}), nil)) > 0
		}
		devices := lookalikes(otherVolumes)
		devices["a rounded size"] = roundedDevice
		for _, slot := range []string{s.slot, s.other} {
			for name, device := range devices {
				if !differs(s.slot, slot, device) {
					t.Errorf("%s in %s counts as the volume that the plan showed in %s", name, slot, s.slot)
				}
			}
			if differs(s.slot, slot, ownDevice) {
				t.Errorf("the volume of %s counts as another one in %s", s.slot, slot)
			}
		}
		for name, volid := range otherVolumes {
			if !differs(s.slot, "unused0", volid) {
				t.Errorf("%s in unused0 counts as the volume that the plan showed in %s", name, s.slot)
			}
		}
		if differs(s.slot, "unused0", ownVolume) || !differs("unused0", s.slot, ownDevice) {
			t.Errorf("%s: a volume may be detached since the plan, but an unused one's name does not identify an attached one", s.slot)
		}
		for name, volid := range foreignVolumes {
			if differs(s.slot, s.other, volid+ownSize) {
				t.Errorf("%s: %s blocks the destroy, which does not delete it", s.other, name)
			}
		}
	}
}

func TestPlannedDeletionCoversNoLookalike(t *testing.T) {
	t.Parallel()
	for _, s := range volumeSlots {
		planned := proxmox.Deletions{proxmox.DeletionOf(s.slot, ownDevice)}
		devices := lookalikes(otherVolumes, foreignVolumes)
		devices["a rounded size"], devices["no size"] = roundedDevice, ownVolume
		for name, device := range devices {
			volid := codec.VolumeIn(device)
			if planned.Covers(s.slot, device) || volid != ownVolume && (planned.Covers("unused0", volid) || planned.Has(volid)) {
				t.Errorf("the deletion of %s covers %s", s.slot, name)
			}
		}
		if !planned.Covers(s.slot, ownDevice) || !planned.Covers("unused0", ownVolume) || planned.Covers(s.other, ownDevice) {
			t.Errorf("the deletion has to cover the volume in %s and unused0, and not in %s", s.slot, s.other)
		}
	}
}

func TestLookalikeOfAKnownVolumeIsAnUnknownDisk(t *testing.T) {
	t.Parallel()
	for _, s := range volumeSlots {
		isUnknown := func(slot, device string) bool {
			pending := s.having(map[string]string{})
			pending.Pending = map[string]string{slot: device}
			known := run.ManagedGuest{Known: proxmox.KnownVolumes{Slots: []string{s.slot, "unused0"}}, Proven: []string{ownVolume}}
			now, later := s.kind.CheckVolumes(known, s.having(pending.Pending)), s.kind.CheckVolumes(known, pending)
			if (now == nil) != (later == nil) {
				t.Errorf("%s=%s is judged differently while it is pending: %v, %v", slot, device, now, later)
			}
			return now != nil
		}
		if isUnknown(s.slot, ownDevice) || isUnknown("unused1", ownVolume) || !isUnknown(s.other, ownDevice) {
			t.Errorf("the volume has to be known in %s and unused1, and not in %s", s.slot, s.other)
		}
		for name, volid := range otherVolumes {
			if !isUnknown("unused0", volid) {
				t.Errorf("%s: %s is a known unused disk", s.kind.Kind, name)
			}
		}
		for name, volid := range foreignVolumes {
			if isUnknown("unused0", volid) || isUnknown(s.other, volid) {
				t.Errorf("%s: %s blocks the destroy, which does not delete it", s.kind.Kind, name)
			}
		}
	}
}

// After the plan, an operator puts a volume into the slot that differs in one property from the one that the plan deletes.
func TestSavedPlanDeletesNoLookalike(t *testing.T) {
	t.Parallel()
	for resource, data := range map[string]struct{ attribute, slot, other, options string }{
		"proxmox_vm":        {"disks", "scsi1", "scsi2", ""},
		"proxmox_container": {"mount_points", "mp1", "mp2", ",mp=/data"},
	} {
		entry := disposable(nil)
		if data.options != "" {
			entry["path"] = "/data"
		}
		without := withVolume(resource, "local-lvm")
		config := without.With(t, data.attribute+"."+data.slot, entry)
		const planned = "local-lvm:vm-20000-disk-1"
		for name, lookalike := range map[string]struct{ slot, volid, size string }{
			"storage": {data.slot, "local-zfs:vm-20000-disk-1", "1G"},
			"name":    {data.slot, "local-lvm:vm-20000-disk-10", "1G"},
			"owner":   {data.slot, "local-lvm:vm-20001-disk-1", "1G"},
			"size":    {data.slot, planned, "1028M"},
			"slot":    {data.other, planned, "1G"},
		} {
			for plan, next := range map[string]protocol.Object{"removal": without, "destroy": nil} {
				operate(t, strings.Join([]string{resource, plan, name}, "/"), resource, config, func(t *testing.T, g *operated) {
					if created := codec.VolumeIn(g.next(data.slot)); created != planned {
						t.Fatalf("the volume is %s, want %s", created, planned)
					}
					g.lab.Restart(t)
					saved := g.resource.Save(t, protocol.Step{Config: next})
					g.set(changesOf("delete="+data.slot, "delete=unused0")...)
					g.set(byhand.Params{lookalike.slot: g.allocate(lookalike.volid, lookalike.size) + data.options})
					before, devices := g.lab.Volumes(), configOf(t, g.lab, 20000)

					g.lab.Restart(t)
					failed := saved.Apply(t).Errors()
					for _, lost := range g.lab.LostSince(before) {
						if lost.ID == lookalike.volid {
							t.Fatalf("the operator's volume %s is deleted: %s", lost.ID, failed)
						}
					}
					if isHarmless := plan == "destroy" && name == "owner"; isHarmless != (len(failed) == 0) {
						t.Errorf("the apply reports: %s", failed)
					} else if !isHarmless && !maps.Equal(devices, configOf(t, g.lab, 20000)) {
						t.Errorf("the rejected apply has changed the guest, which was %v", devices)
					}
				})
			}
		}
	}
}
