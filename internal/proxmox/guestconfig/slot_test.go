package guestconfig

import "testing"

func TestSlots(t *testing.T) {
	t.Parallel()
	for slot, want := range map[string]struct{ has, takes bool }{
		"scsi0": {true, true}, "scsi30": {true, true}, "scsi31": {true, false}, "scsi01": {true, false}, "ide4": {true, false}, "scsi99999999999999999999": {true, false},
		"scsi": {}, "scsihw": {}, "0": {}, "": {}, "net0": {}, "scsi0,": {},
	} {
		if has, takes := DiskSlots.Has(slot), DiskSlots.Accepts(slot); has != want.has || takes != want.takes {
			t.Errorf("%q: got Has %t, Accepts %t; want %t, %t", slot, has, takes, want.has, want.takes)
		}
	}
	if got, want := DiskSlots.String(), "scsi0 to scsi30, virtio0 to virtio15, sata0 to sata5 or ide0 to ide3"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := NetworkSlots.String(), "net0 to net31"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
