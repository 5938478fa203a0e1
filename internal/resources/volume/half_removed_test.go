package volume_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// A half-removed image fails every listing of its pool. The provider waits once for that to pass, names
// the remedy, and finishes the destroy after it. The retries run on a fake clock.
func TestHalfRemovedImageIsWaitedForOnce(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := protocol.NewLabOf(t, pvelab.Options{Speed: fast}, provider.New("test")(), "full", object{"vmid_range": object{"first": 20000, "last": 20999}})
		ceph, volume := lab.DiskStorage("rbd"), lab.Manage(t, "proxmox_volume")
		if errors := volume.Apply(t, volumeOn(ceph, nil)).Errors(); len(errors) != 0 {
			t.Fatal(errors)
		}

		protocol.Must(t, lab.Faults().StopRemovals(ceph, true))
		volume.Apply(t, nil).Errors().Single(t, ceph+":vm-20000-disk-0", "listing images failed", "rbd rm")
		retried, withHolder := 0, 0
		for _, request := range lab.Requests() {
			switch {
			case request.Method == http.MethodPost && strings.HasSuffix(request.Path, "/qemu"):
				retried, withHolder = withHolder, 0
			case strings.HasSuffix(request.Path, "/content"):
				withHolder++
			}
		}
		if retried < 2 || withHolder != 1 {
			t.Errorf("the pool was listed %d times before the temporary VM was created and %d times after, want retries and then one", retried, withHolder)
		}

		protocol.Must(t, lab.Faults().StopRemovals(ceph, false))
		lab.NextRun(t)
		if errors := append(volume.Refresh(t), volume.Apply(t, nil)...).Errors(); len(errors) != 0 || volume.State != nil {
			t.Errorf("the destroy is not finished: %s", errors)
		}
		if _, err := lab.Do(http.MethodGet, holderPath+"/config", nil); err == nil {
			t.Error("the temporary VM still exists")
		}
	})
}
