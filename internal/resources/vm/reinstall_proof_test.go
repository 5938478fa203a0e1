package vm_test

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// ZFS accounts for a VM's last writes when it stops, so the swap cannot read the used space earlier.
func TestOldDiskOnZFSIsRecognizedAfterItsLastWrites(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1}, provider.New("test")(), "full", idRange)
		d, onZFS := &device{lab.Manage(t, "proxmox_vm"), lab}, block{"storage": "local-zfs"}
		d.apply(t, awaitedVM("1", onZFS))
		powerChanges, written := len(d.lab.PowerChanges()), make(chan error)
		go func() {
			var err error
			for err == nil && len(d.lab.PowerChanges()) == powerChanges && t.Context().Err() == nil {
				err = d.lab.WriteVolume("pve1", "local-zfs:vm-20000-disk-0")
				time.Sleep(100 * time.Millisecond)
			}
			written <- err
		}()
		d.lab.Faults().MuteAgent(20000, true)
		d.Apply(t, awaitedVM("2", merged(onZFS, block{"timeouts": block{"update": "127s"}}))).WantContains(t, "old disks are kept")
		d.lab.Faults().MuteAgent(20000, false)
		protocol.Must(t, <-written)
		d.converge(t, awaitedVM("1", onZFS)).WantContains(t, "scsi0: replaced by its old disk")
	})
}

func TestFingerprintThatTheSwapMissedIsTakenLater(t *testing.T) {
	t.Parallel()
	d, onZFS := newDevice(t, "9.2"), block{"storage": "local-zfs"}
	d.apply(t, awaitedVM("1", onZFS))
	d.lab.InjectFault(t, pvelab.Fault{Path: ".*/local-zfs/content/.+", Status: http.StatusBadRequest, Text: "injected"})
	d.applyUnready(t, awaitedVM("2", onZFS))
	d.converge(t, awaitedVM("2", onZFS))
	d.wantUnused(t)
}
