package lifecycle

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestFingerprintTellsAVolumeFromALaterOne(t *testing.T) {
	t.Parallel()

	type seen = clienttest.Entry
	const qcow2 = "vg:vm-10000-disk-0.qcow2"
	for name, test := range map[string]struct {
		volid         string
		first, second seen
		want          string
	}{
		"LVM, another size":             {vgDisk0, seen{"size": 8, "ctime": 1}, seen{"size": 9, "ctime": 1}, "differs"},
		"qcow2 on LVM, now inactive":    {qcow2, seen{"size": 8, "ctime": 1}, seen{"ctime": 1}, "same"},
		"qcow2 on LVM, without a ctime": {qcow2, seen{}, seen{}, "none"},
		"no ctime, other data":          {vgDisk0, seen{"size": 8, "used": 2}, seen{"size": 8, "used": 3}, "differs"},
		"no ctime, overfull":            {vgDisk0, seen{"size": 8, "used": 9}, seen{"size": 8, "used": 9}, "none"},
		"ZFS, more used than the size":  {tankDisk0, seen{"size": 8, "used": 9}, seen{"size": 8, "used": 10}, "differs"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withVM()
			content := "GET /nodes/pve1/storage/" + keyOf(test.volid).storage + "/content"
			c := n.client()
			read := func(volume seen) string {
				volume["volid"], volume["vmid"] = test.volid, 10000
				n.respond(content, []seen{volume})
				n.respond(content+"/"+test.volid, volume)
				fingerprint, err := Fingerprint(n.ctx, c, n.read(c), test.volid)
				pvetest.NoError(t, err)
				return fingerprint
			}
			first, second := read(test.first), read(test.second)
			if got := map[string]bool{"none": first+second == "", "same": first != "" && first == second, "differs": first != second}; !got[test.want] {
				t.Errorf("got %q and %q, want %s", first, second, test.want)
			}
		})
	}
}

func TestFingerprintOnZFSNeedsNoList(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t).withVM()
	n.reject(callTankContent, 500, "got timeout")
	n.respond(callTankContent+"/"+tankDisk0, clienttest.Entry{"size": 8, "used": 2})
	c := n.client()
	if seen, err := NewFingerprinter(n.ctx, c, n.read(c)).Read(n.ctx, tankDisk0); err != nil || seen.Fingerprint == "" {
		t.Errorf("got %q, %v", seen.Fingerprint, err)
	}
	if proof, err := Fingerprint(n.ctx, c, n.read(c), tankDisk0); err == nil || proof != "" {
		t.Errorf("got %q, %v, although only the list shows that no other volume has that fingerprint", proof, err)
	}
}
