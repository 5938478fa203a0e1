package failover

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// requests returns the lab's requests with a method whose path has a suffix.
func (c cluster) requests(method, suffix string) []pvelab.Request {
	return slices.DeleteFunc(c.Requests(), func(r pvelab.Request) bool { return r.Method != method || !strings.HasSuffix(r.Path, suffix) })
}

// withSeededVM runs a test with a running VM on pve3 whose seed is local, and the configuration that moves it to pve2.
func withSeededVM(t *testing.T, test func(t *testing.T, c cluster, guest *protocol.Resource, config, moved o)) {
	t.Helper()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		guest, config := c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"seed": localSeed("ops")})
		c.apply(guest, config)
		test(t, c, guest, config, with(config, o{"node": "pve2"}))
	})
}

func (c cluster) fail(guest *protocol.Resource, config o, texts ...string) {
	c.t.Helper()
	c.Restart(c.t)
	guest.Run(c.t, protocol.Step{Config: config}).Applying.Errors().Single(c.t, texts...)
}

func badGateway(times int) pvelab.Fault {
	return pvelab.Fault{Method: http.MethodPost, Path: "/nodes/.*/upload", Status: http.StatusBadGateway, Foreign: true, Times: times}
}

func TestSeedUploadOutlastsAProxysOutage(t *testing.T) {
	t.Parallel()
	withSeededVM(t, func(t *testing.T, c cluster, guest *protocol.Resource, _, moved o) {
		c.InjectFault(t, badGateway(12))
		c.apply(guest, moved)
		if uploads := len(c.requests("POST", "/upload")); uploads != 14 {
			t.Errorf("%d uploads, want one for each node and the 12 that failed", uploads)
		}
		c.wantSeeds("pve2", 1)
		c.wantSeeds("pve3", 0)
	})
}

func TestVMKeepsItsNodeAndSeedIfTheUploadFails(t *testing.T) {
	t.Parallel()
	withSeededVM(t, func(t *testing.T, c cluster, guest *protocol.Resource, config, moved o) {
		writes, repair := len(c.requests("PUT", "/config")), c.InjectFault(t, badGateway(-1))
		c.fail(guest, moved, "cannot upload the seed to pve2")
		if more := len(c.requests("PUT", "/config")) - writes + len(c.requests("POST", "/migrate")); more != 0 {
			t.Errorf("the failed apply has changed the VM %d times", more)
		}
		repair()
		c.wantQuiet(guest, config)
		c.apply(guest, moved)
	})
}

func TestFailedMigrationLeavesNoSeedOnItsTarget(t *testing.T) {
	t.Parallel()
	withSeededVM(t, func(t *testing.T, c cluster, guest *protocol.Resource, config, moved o) {
		labtest.InjectTask(t, c.Lab.Lab, pvelab.TaskFault{Type: "qmigrate", Exit: "migration aborted"})
		c.fail(guest, moved, "migration aborted")
		c.wantSeeds("pve2", 0)
		c.wantQuiet(guest, config)
	})
}

// A run that is killed between the upload and the migration leaves an image that no state records.
func TestDestroyDeletesASeedThatWasSentAhead(t *testing.T) {
	t.Parallel()
	withSeededVM(t, func(t *testing.T, c cluster, guest *protocol.Resource, _, _ o) {
		volid, _ := guest.State.At(t, "seed")["volume_id"].(string)
		protocol.Must(t, c.Hand.UploadImage(t.Context(), "pve2", volid, []byte("seed")))
		c.apply(guest, nil)
		c.wantSeeds("pve2", 0)
	})
}
