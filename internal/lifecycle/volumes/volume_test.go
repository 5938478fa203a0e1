package volumes

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

var dataVolume = VolumeSpec{Name: "data", Node: "pve1", Storage: "local-lvm", Format: "raw", Size: 1 << 30}

func volumeIn(t *testing.T, c *proxmox.Client, s VolumeSpec) HeldVolume {
	t.Helper()
	v, _, err := CreateVolume(t.Context(), c, s)
	pvetest.NoError(t, err)
	return v
}

// userOfVolume creates a managed VM that has a volume attached.
func userOfVolume(t *testing.T, lab *pvelab.Lab, vmid int, v HeldVolume) {
	t.Helper()
	clienttest.AsRoot(t, lab, "POST", "/nodes/pve1/qemu", "vmid", fmt.Sprint(vmid), "scsi1", v.ID(), "description", records.Marker{UID: records.NewUID(), VMID: vmid}.String())
}

func wantInUse(t *testing.T, err error, words string) {
	t.Helper()
	if !errors.As(err, new(*VolumeInUseError)) || !strings.Contains(err.Error(), words) {
		t.Errorf("got %v, want a volume in use by %s", err, words)
	}
}

func TestSecondUserOfAVolumeIsRefusedAfterARace(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	v := volumeIn(t, c, dataVolume)
	pvetest.NoError(t, CheckVolumeFree(t.Context(), c, v, 0))
	userOfVolume(t, lab, 20001, v)
	userOfVolume(t, lab, 20002, v)
	pvetest.NoError(t, RecordVolumeUser(t.Context(), c, v.ID(), 20001))
	wantInUse(t, RecordVolumeUser(t.Context(), c, v.ID(), 20002), "VM 20001")

	clienttest.AsRoot(t, lab, "DELETE", "/nodes/pve1/qemu/20001")
	pvetest.NoError(t, RecordVolumeUser(t.Context(), c, v.ID(), 20002))
	clienttest.AsRoot(t, lab, "PUT", "/nodes/pve1/qemu/20000/config", "delete", "machine,usb0")
	clienttest.AsRoot(t, lab, "POST", "/nodes/pve1/qemu/20000/status/start")
	wantInUse(t, CheckVolumeFree(t.Context(), clienttest.OnLab(t, lab), v, 20002), "the helper VM that owns the volume, which must stay stopped")
	for _, volid := range []string{"local:iso/a.iso", "local-lvm:vm-100-disk-0", "local-lvm:vm-20002-disk-0", "local-lvm:vm-20007-disk-0"} {
		if _, err := LookUpVolume(t.Context(), c, volid); err == nil {
			t.Errorf("%s is treated as a managed volume, want an error", volid)
		}
	}
}

func TestVolumeGrowsThroughItsUser(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	v := volumeIn(t, c, dataVolume)
	pvetest.NoError(t, GrowVolume(t.Context(), c, v, 2<<30))
	userOfVolume(t, lab, 20001, v)
	c = clienttest.OnLab(t, lab)
	pvetest.NoError(t, GrowVolume(t.Context(), c, v, 3<<30))
	for vmid, slot := range map[int]string{20000: "scsi0", 20001: "scsi1"} {
		config, err := c.VMs.Pending(t.Context(), "pve1", vmid)
		pvetest.NoError(t, err)
		if !strings.Contains(config.Get(slot), "size=3G") {
			t.Errorf("VM %d has %s", vmid, config.Get(slot))
		}
	}

	clienttest.AsRoot(t, lab, "POST", "/nodes/pve1/qemu/20001/snapshot", "snapname", "old")
	clienttest.AsRoot(t, lab, "PUT", "/nodes/pve1/qemu/20001/config", "delete", "scsi1")
	clienttest.AsRoot(t, lab, "POST", "/nodes/pve1/lxc", "vmid", "100", "ostemplate", pvetest.OldTemplate, "rootfs", "local-lvm:1", "mp0", v.ID()+",mp=/data")
	err := DeleteVolume(t.Context(), clienttest.OnLab(t, lab), v)
	wantInUse(t, err, "snapshot old")
	wantInUse(t, err, "container 100")
}

func TestCreateVolumeTakesOverMatchingHolder(t *testing.T) {
	t.Parallel()
	larger := dataVolume
	larger.Size = 2 << 30
	for name, test := range map[string]struct {
		unfinished bool
		killed     bool
		age        time.Duration
		spec       VolumeSpec
		holders    int
		takenOver  bool
	}{
		"unfinished":               {unfinished: true, age: 48 * time.Hour, spec: dataVolume, holders: 1, takenOver: true},
		"unfinished, another size": {unfinished: true, spec: larger, holders: 1},
		"finished":                 {spec: dataVolume, holders: 2},
		"finished, but killed":     {killed: true, spec: dataVolume, holders: 1, takenOver: true},
		"finished, another size":   {spec: larger, holders: 2},
		"finished long ago":        {age: 48 * time.Hour, spec: dataVolume, holders: 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := clienttest.StartLab(t, "9.2")
			lab.Clock().Skew(-test.age)
			if test.unfinished {
				labtest.Inject(t, lab, pvelab.Fault{Method: http.MethodPut, Path: "/nodes/pve1/qemu/20000/config", Status: http.StatusInternalServerError, Text: "not now"})
			}
			first, _, err := CreateVolume(t.Context(), clienttest.OnLab(t, lab), dataVolume)
			if (err != nil) != test.unfinished {
				t.Fatalf("the first run ends with %v", err)
			}
			if test.killed {
				_ = withReceipt(clienttest.OnLab(t, lab), first.Holder.UID, func() error { return errors.New("killed") })
			}
			lab.Clock().Skew(0)
			data, c := lab.Contents(20000)["scsi0"], clienttest.OnLab(t, lab)
			v := volumeIn(t, c, test.spec)
			if same := lab.Contents(v.Holder.VMID)["scsi0"] == data; same != test.takenOver || len(clienttest.Remaining(t, c)) != test.holders {
				t.Errorf("unexpected result: taken over %t, guests %v", same, clienttest.Remaining(t, c))
			}
		})
	}
}

func TestHolderIsDestroyedWithItsLastVolume(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "8.4")
	c := clienttest.OnLab(t, lab)
	clienttest.AsRoot(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "20000", "onboot", "1", "scsi0", "local-lvm:1", "scsi1", "local-lvm:1")
	config, err := c.VMs.Pending(t.Context(), "pve1", 20000)
	pvetest.NoError(t, err)
	volumes := OwnDisks(config)
	for i := range volumes {
		v := &volumes[i]
		v.Name, v.Holder.UID = v.Slot, records.NewUID()
		v.Holder.UID, err = AdoptVolume(t.Context(), c, *v)
		pvetest.NoError(t, err)
		pvetest.NoError(t, SecureVolume(t.Context(), c, *v, v.Name))
	}
	pvetest.NoError(t, DeleteVolume(t.Context(), c, volumes[0]))
	if left, err := LookUpVolume(t.Context(), c, volumes[1].ID()); err != nil || !left.Secured || lab.Contents(20000)["scsi0"] != "" {
		t.Errorf("the holder has %v, and the other volume is %+v: %v", lab.Contents(20000), left, err)
	}
	pvetest.NoError(t, DeleteVolume(t.Context(), c, volumes[1]))
	if guests := clienttest.Remaining(t, c); len(guests) != 0 {
		t.Errorf("got the guests %v, want none", guests)
	}
}
