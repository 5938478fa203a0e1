package acctest

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
)

// NeedNodes skips the test in a cluster with fewer nodes. number is at most three.
func (target *Target) NeedNodes(t *testing.T, number int) {
	t.Helper()
	if nodes := target.Nodes(t); len(nodes) < number {
		t.Skipf("needs a cluster of %d nodes, but found only %s", number, strings.Join(nodes, " and "))
	}
}

// NeedStorageType skips the test unless the storage that stands for one of the lab's has one of the
// types.
func (target *Target) NeedStorageType(t *testing.T, storage string, types ...string) {
	t.Helper()
	if found := target.StorageType(t, storage); !slices.Contains(types, found) {
		t.Skipf("needs a storage of type %s, but %s is of type %s", strings.Join(types, " or "), target.Translate(storage), found)
	}
}

// NeedSharedStorage skips the test unless the storage that stands for shared-nfs is shared.
func (target *Target) NeedSharedStorage(t *testing.T) {
	t.Helper()
	var status struct{ Shared int }
	storage := target.Translate("shared-nfs")
	Must(t, target.Hand.Call(t.Context(), http.MethodGet, "/nodes/"+target.Node+"/storage/"+storage+"/status", nil, &status))
	if status.Shared == 0 {
		t.Skipf("needs a shared storage, which %s is not: set PROXMOX_SHARED_STORAGE", storage)
	}
}

// NeedContent skips the test unless the storage that stands for one of the lab's accepts a type of
// content, such as "backup".
func (target *Target) NeedContent(t *testing.T, storage, content string) {
	t.Helper()
	var config struct{ Content string }
	storage = target.Translate(storage)
	Must(t, target.Hand.Call(t.Context(), http.MethodGet, "/storage/"+storage, nil, &config))
	if !slices.Contains(strings.Split(config.Content, ","), content) {
		t.Skipf("needs the content type %s on the storage %s", content, storage)
	}
}

// NeedSmallSCSIDisk skips the test unless the template boots from scsi0, and that disk can grow to 10 GiB.
func (target *Target) NeedSmallSCSIDisk(t *testing.T) {
	t.Helper()
	if facts := target.Facts(t); facts.BootDisk != "scsi0" || facts.SizeGiB > 10 {
		t.Skipf("needs a template that boots from at most 10 GiB in scsi0, not from %d GiB in %s", facts.SizeGiB, facts.BootDisk)
	}
}

// NeedContainerTemplate skips the test on a real node without a container template.
func NeedContainerTemplate(t *testing.T) {
	t.Helper()
	if onRealNode() && os.Getenv("PROXMOX_CONTAINER_TEMPLATE") == "" {
		t.Skip("PROXMOX_CONTAINER_TEMPLATE must name a container template by its volume id")
	}
}

// AllowsHA reports whether tests may put guests under HA. That arms the watchdog of a real node.
func (target *Target) AllowsHA() bool {
	return target.Lab != nil || os.Getenv("PROXMOX_TEST_HA") == "1"
}

// NeedHAAndReplication skips the test unless a guest on local-zfs may be under HA, and can be
// replicated to two other nodes.
func (target *Target) NeedHAAndReplication(t *testing.T) {
	t.Helper()
	target.NeedNodes(t, 3)
	target.NeedStorageType(t, "local-zfs", "zfspool")
	target.NeedHA(t)
}

// NeedHA skips the test unless it may put guests under HA.
func (target *Target) NeedHA(t *testing.T) {
	t.Helper()
	if !target.AllowsHA() {
		t.Skip("needs HA, which arms the nodes' watchdogs: allow it with PROXMOX_TEST_HA=1")
	}
}

// NeedCloudInit skips the test unless the template has cloud-init itself, and not a script that
// imitates it.
func (target *Target) NeedCloudInit(t *testing.T) {
	t.Helper()
	target.NeedInGuest(t, "real cloud-init", "python3 -c 'import cloudinit'")
}

// NeedInGuest skips the test on a real node unless a shell command succeeds in a clone of the
// template. The clone has the test's last VMID, and is gone on return.
func (target *Target) NeedInGuest(t *testing.T, what, command string) {
	t.Helper()
	if target.Lab != nil {
		return
	}
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()

	vmid := target.Last
	Must(t, target.Hand.Clone(ctx, target.Template, vmid, "acc-probe", nil))
	Must(t, target.Hand.Configure(ctx, vmid, byhand.Params{"agent": 1}))
	Must(t, target.Hand.Power(ctx, vmid, "start"))
	failure := target.runInGuest(ctx, t, vmid, command)
	Must(t, target.Hand.Destroy(ctx, vmid))
	if failure != "" {
		t.Skipf("needs a guest with %s, but %q fails in a clone of template %d: %s", what, command, target.Template, failure)
	}
}

// runInGuest waits for a VM's agent, and returns why a command fails there, or "".
func (target *Target) runInGuest(ctx context.Context, t *testing.T, vmid int, command string) string {
	t.Helper()
	node, err := target.Hand.Node(ctx, vmid)
	Must(t, err)
	agent := fmt.Sprintf("/nodes/%s/qemu/%d/agent/", node, vmid)
	for begun := time.Now(); target.Hand.Call(ctx, http.MethodPost, agent+"ping", nil, nil) != nil; time.Sleep(byhand.Pause(begun)) {
		if ctx.Err() != nil {
			t.Fatalf("timed out waiting for the agent in a clone of template %d", target.Template)
		}
	}

	var process struct{ PID int }
	err = target.Hand.Call(ctx, http.MethodPost, agent+"exec", byhand.Params{"command": []string{"sh", "-c", command}}, &process)
	if err != nil && strings.Contains(err.Error(), "Agent error") { // The agent may run no commands.
		return err.Error()
	}
	Must(t, err)
	var status struct{ Exited, ExitCode int }
	for begun := time.Now(); status.Exited == 0; time.Sleep(byhand.Pause(begun)) {
		Must(t, target.Hand.Call(ctx, http.MethodGet, agent+"exec-status", byhand.Params{"pid": process.PID}, &status))
	}
	if status.ExitCode != 0 {
		return fmt.Sprint("exit code ", status.ExitCode)
	}

	return ""
}
