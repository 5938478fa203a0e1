package fenceaction_test

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/pvelab"
)

const standIn = 20001

// TestAccFence_twoSites moves a service between two clusters with examples/two-sites. One lab is
// 8.4, the other 9.2.
func TestAccFence_twoSites(t *testing.T) {
	t.Parallel()

	dc1, dc2 := labSite(t, "it takes two clusters", "8.4").Target, acctest.New(t, pvelab.Options{Speed: 200})
	example, err := os.ReadFile("../../../examples/two-sites/main.tf")
	acctest.Must(t, err)
	workspace := dc1.Workspace(t)
	acctest.Must(t, workspace.Write(string(example)))
	apply := func(active string, more ...string) (string, error) {
		sites := acctest.Sites(map[string]*acctest.Target{"dc1": dc1, "dc2": dc2})
		return workspace.Run(context.Background(), append([]string{"apply", "-auto-approve", "-var=active=" + active, "-var=sites=" + sites}, more...)...)
	}
	mustApply := func(active string) {
		t.Helper()
		if output, err := apply(active); err != nil {
			t.Fatal(err, output)
		}
	}
	want := func(when, atDC1, atDC2 string) {
		t.Helper()
		for _, site := range []struct {
			target *acctest.Target
			vmid   int
			want   string
		}{{dc1, unmanagedVMID, atDC1}, {dc2, standIn, atDC2}} {
			status, err := site.target.Hand.Status(context.Background(), site.vmid)
			acctest.Must(t, err)
			if status != site.want {
				t.Errorf("%s: VM %d is %s, want %s", when, site.vmid, status, site.want)
			}
		}
	}

	dc2.Lab.Faults().FailReplication("20001-0", "no space left on device")
	mustApply("dc1")
	want("at first", "running", "stopped")

	acctest.Must(t, dc1.Hand.Configure(context.Background(), unmanagedVMID, byhand.Params{"onboot": 1}))
	output, err := apply("dc2")
	if err == nil || !strings.Contains(acctest.Unwrap(output), "onboot-off") {
		t.Fatalf("failover without a durable fence: got %v, want the check onboot-off to fail\n%s", err, output)
	}
	want("with onboot", "running", "stopped")

	acctest.Must(t, dc1.Hand.Configure(context.Background(), unmanagedVMID, byhand.Params{"onboot": 0}))
	output, err = apply("dc2")
	if err != nil || !strings.Contains(acctest.Unwrap(output), "The replica at dc2 is not ready") {
		t.Fatalf("failover without a replica: got %v, want only a warning\n%s", err, output)
	}
	want("after failover", "stopped", "running")
	dc2.Lab.Faults().FailReplication("20001-0", "")

	// On failback, dc1 waits for dc2 however long that takes to stop.
	held, err := dc2.Lab.Faults().AddTask(pvelab.TaskFault{Type: "qmshutdown", Hold: true})
	acctest.Must(t, err)
	done := make(chan error, 1)
	go func() {
		_, err := apply("dc1")
		done <- err
	}()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	acctest.Must(t, dc2.Lab.Faults().Reached(ctx, held))
	select {
	case err := <-done:
		t.Errorf("the failback ended while the VM at dc2 was still running: %v", err)
	case <-time.After(2 * time.Second):
	}
	want("while dc2 stops", "stopped", "running")
	dc2.Lab.Faults().Release(held)
	acctest.Must(t, <-done)
	want("after failback", "running", "stopped")

	acctest.Must(t, dc1.Hand.Configure(t.Context(), unmanagedVMID, byhand.Params{"onboot": 1}))
	acctest.Must(t, dc1.Lab.Faults().NodeOffline("pve2"))
	if output, err = apply("dc2"); err == nil || !strings.Contains(acctest.Unwrap(output), "set the fence's attestation") {
		t.Fatalf("failover from a lost node: got %v, want an error that names the attestation\n%s", err, output)
	}
	if output, err = apply("dc2", "-var=attestation=the power is off"); err != nil || !strings.Contains(output, `fence = "attested"`) {
		t.Fatalf("failover with an attestation: %v\n%s", err, output)
	}
	if status, err := dc2.Hand.Status(t.Context(), standIn); status != "running" {
		t.Errorf("after the attestation, the standby is %s: %v", status, err)
	}

	// The node returns, and starts the VM. The next apply stops it, and then fails until onboot is off.
	acctest.Must(t, dc1.Lab.Faults().NodeOnline("pve2"))
	acctest.Eventually(t, "the VM at dc1 to start with its node", func() bool {
		status, _ := dc1.Hand.Status(t.Context(), unmanagedVMID)
		return status == "running"
	})
	if output, err = apply("dc2"); err == nil || !strings.Contains(acctest.Unwrap(output), "qm set <vmid> --onboot 0") {
		t.Fatalf("the apply after the return: got %v, want an error with a remedy\n%s", err, output)
	}
	want("after the return", "stopped", "running")
	acctest.Must(t, dc1.Hand.Configure(t.Context(), unmanagedVMID, byhand.Params{"onboot": 0}))
	if output, err = apply("dc2"); err != nil || !strings.Contains(output, `fence = "fenced"`) || strings.Contains(output, "The fence") {
		t.Fatalf("the apply after the remedy: %v\n%s", err, output)
	}
	mustApply("dc1")
	want("after the failback to the returned site", "running", "stopped")
	mustApply("dc2")

	// The standby's own node dies too. The provider's endpoint is on that node, so the lab is asked directly.
	acctest.Eventually(t, "a replica of the standby", func() bool { return len(dc2.Lab.Replicas()) > 0 })
	data := dc2.Lab.Contents(standIn)["scsi0"]
	acctest.Must(t, dc2.Lab.Faults().NodeOffline("pve1"))
	acctest.Eventually(t, "the standby to run on pve2", func() bool {
		response, _ := dc2.Lab.Do("GET", "/nodes/pve2/qemu/20001/status/current", nil) // It fails until HA has moved the VM.
		current, _ := response.(map[string]any)
		return current["status"] == "running"
	})
	if got := dc2.Lab.Contents(standIn)["scsi0"]; got == "" || got != data {
		t.Errorf("the recovered standby contains %v, want %v", got, data)
	}
}
