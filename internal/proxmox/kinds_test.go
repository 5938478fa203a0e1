package proxmox

import (
	"context"
	"errors"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// TestParseDevice parses the network device fields that VMs and containers share.
func TestParseDevice(t *testing.T) {
	t.Parallel()

	for _, test := range []struct {
		kind        guestconfig.Kind
		slot, value string
		want        guestconfig.Link
		ok          bool
	}{
		{guestconfig.KindVM, "net0", "virtio=BC:24:11:00:00:01,bridge=vmbr0,link_down=1", guestconfig.Link{MAC: "BC:24:11:00:00:01", Bridge: "vmbr0", LinkDown: true}, true},
		{guestconfig.KindVM, "net1", "model=e1000,bridge=vmbr1", guestconfig.Link{Bridge: "vmbr1"}, true},
		{guestconfig.KindContainer, "net0", "name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:02,link_down=0", guestconfig.Link{MAC: "BC:24:11:00:00:02", Bridge: "vmbr0"}, true},
		{guestconfig.KindVM, "scsi0", "local:1,size=1G", guestconfig.Link{}, false},
		{guestconfig.KindVM, "network", "virtio,bridge=vmbr0", guestconfig.Link{}, false},
		{guestconfig.KindContainer, "net0", "name=eth0,name=eth1", guestconfig.Link{}, false},
		{guestconfig.KindVM, "net0", "virtio=BC:24:11:00:00:01,virtio=BC:24:11:00:00:02", guestconfig.Link{}, false},
	} {
		if got, ok := guestconfig.ParseDevice(test.kind, test.slot, test.value); got != test.want || ok != test.ok {
			t.Errorf("%s %s=%s: %+v, %v", test.kind, test.slot, test.value, got, ok)
		}
	}
}

// TestMigrationRefusal checks the reason reported for each node; obstacles in the guest itself come
// first. PVE also lists allowed nodes in not_allowed_nodes, without a reason.
func TestMigrationRefusal(t *testing.T) {
	t.Parallel()

	const check = "GET /nodes/pve1/qemu/10000/migrate?target=pve2"
	response := func(running int, bound ...string) map[string]any {
		return map[string]any{
			"running": running, "allowed_nodes": []string{"pve4"}, "not_allowed_nodes": map[string]any{
				"pve2": map[string]any{"unavailable_storages": []string{"fast", "slow"}}, "pve4": map[string]any{},
				"pve3": map[string]any{"blocking-ha-resources": []any{map[string]any{"sid": "vm:7", "cause": "resource-affinity"}}},
				"pve5": map[string]any{"unavailable-resources": []string{"hostpci0"}},
			},
			"local_disks": []any{
				map[string]any{"volid": "local:iso/a.iso", "cdrom": 1},
				map[string]any{"volid": "local-lvm:vm-10000-disk-0", "cdrom": 0},
				map[string]any{"volid": "local-lvm:vm-10000-cloudinit", "cdrom": 1},
			},
			"local_resources": bound, "mapped-resources": []string{"usb1"},
		}
	}
	ask := func(response map[string]any) Migration {
		m, err := script(t, pvetest.On(check).Data(response)).VMs.CheckMigration(t.Context(), "pve1", 10000, "pve2")
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	m := ask(response(1))
	if !slices.Equal(m.Copied(), []string{"local-lvm:vm-10000-disk-0"}) || !slices.Equal(m.Images(), []string{"local:iso/a.iso"}) {
		t.Errorf("copied %q, images %q", m.Copied(), m.Images())
	}
	for node, want := range map[string]string{
		"pve2": "no storage fast, slow", "pve3": "does not allow it on that node", "pve4": "", "pve5": "not in the resource mapping of hostpci0",
	} {
		if got := m.Refusal(node, ""); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q", node, got)
		}
	}
	if got := m.Refusal("pve2", "other"); got != "" {
		t.Errorf("with a target storage: got %q, want no refusal", got)
	}
	for _, test := range []struct {
		running int
		bound   []string
		want    string
	}{{0, []string{"hostpci0", "usb1"}, "node-local devices: hostpci0"}, {0, []string{"usb1"}, ""}, {1, []string{"usb1"}, "node-local devices: usb1"}} {
		if got := ask(response(test.running, test.bound...)).Refusal("pve4", ""); !strings.HasSuffix(got, test.want) || test.want == "" && got != "" {
			t.Errorf("running %d with %v: %q", test.running, test.bound, got)
		}
	}
}

// TestContainerReads covers the reads that are specific to containers.
func TestContainerReads(t *testing.T) {
	t.Parallel()

	const interfaces, snapshots = "GET /nodes/pve1/lxc/10000/interfaces", "GET /nodes/pve1/lxc/10000/snapshot"
	c := script(t,
		pvetest.On(interfaces).Data([]any{map[string]any{"name": "eth0", "hwaddr": "bc:24:11:00:00:01", "ip-addresses": []any{
			map[string]any{"ip-address": "10.0.0.7", "prefix": 24}, map[string]any{"ip-address": "nonsense", "prefix": 0},
		}}}),
		pvetest.On(interfaces).Fail(500, "CT 10000 not running"),
		pvetest.On(snapshots).Data([]any{map[string]any{"name": "before"}, map[string]any{"name": "current"}}),
		pvetest.On(snapshots).Fail(403, pvetest.NoAudit),
	)
	ctx := t.Context()
	found, err := c.Containers.Interfaces(ctx, "pve1", 10000)
	if err != nil || len(found) != 1 || found[0].Name != "eth0" || !reflect.DeepEqual(found[0].IPs, []netip.Prefix{netip.MustParsePrefix("10.0.0.7/24")}) {
		t.Errorf("interfaces %+v, %v", found, err)
	}
	if _, err := c.Containers.Interfaces(ctx, "pve1", 10000); !apierrors.IsStopped(err) {
		t.Errorf("interfaces of a stopped container: got %v, want a not-running error", err)
	}
	if found, err := c.Containers.Snapshots(ctx, "pve1", 10000); err != nil || !slices.Equal(SnapshotNames(found), []string{"before"}) {
		t.Errorf("snapshots %v, %v", found, err)
	}
	if _, err := c.Containers.Snapshots(ctx, "pve1", 10000); !apierrors.IsPermission(err) {
		t.Errorf("status 403: got %v, want a permission error", err)
	}
	var outside *OutOfRangeError
	if _, err := c.Containers.Create(ctx, CreateRequest{Node: "pve1", VMID: 9999}); !errors.As(err, &outside) || !strings.Contains(err.Error(), "9999") {
		t.Errorf("out of range: %v", err)
	}
}

// TestServiceState queries a unit through the agent of a guest that is managed or in the fence
// scope.
func TestServiceState(t *testing.T) {
	t.Parallel()

	const exec, status = "POST /nodes/pve1/qemu/10000/agent/exec", "GET /nodes/pve1/qemu/10000/agent/exec-status?pid=7"
	began := pvetest.On(exec).Data(map[string]any{"pid": 7})
	running := pvetest.On(status).Data(map[string]any{"exited": 0})
	for name, test := range map[string]struct {
		unit  string
		steps []pvetest.Step
		want  string
		says  string
	}{
		"active":    {"sshd.service", pvetest.Steps(began, running, running, pvetest.On(status).Data(map[string]any{"exited": 1, "out-data": "active\n"})), "active", ""},
		"no state":  {"sshd.service", pvetest.Steps(began, pvetest.On(status).Data(map[string]any{"exited": 1, "exitcode": 127, "err-data": "no systemd"})), "", "exited with code 127 without reporting a state: no systemd"},
		"an option": {"--help", nil, "", "not a valid systemd unit name"},
		"no agent":  {"sshd", pvetest.Steps(pvetest.On(exec).Fail(500, "QEMU guest agent is not running")), "", "agent is not running"},
		"VM stops":  {"sshd", pvetest.Steps(began, pvetest.On(status).Fail(500, "VM 10000 is not running")), "", "is not running"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := script(t, pvetest.Steps(pvetest.Found(pvetest.OursHere), test.steps)...)
			target, err := c.Gate.Probe(t.Context(), 10000)
			if err != nil || target.Config().Digest != "d1" {
				t.Fatal(err)
			}
			state, err := c.VMs.ServiceState(t.Context(), target, test.unit)
			if state != test.want || (err != nil) != (test.says != "") || err != nil && !strings.Contains(err.Error(), test.says) {
				t.Errorf("%q, %v", state, err)
			}
		})
	}
	c := script(t, pvetest.Steps(pvetest.Found(pvetest.OursHere), began, running, pvetest.Found(pvetest.UnmarkedHere))...)
	target, err := c.Gate.Probe(t.Context(), 10000)
	pvetest.NoError(t, err)
	if _, err := c.VMs.ServiceState(cancelOnSleep(t, c), target, "sshd"); !errors.Is(err, context.Canceled) {
		t.Errorf("when the context ends: %v", err)
	}
	if _, err := c.Gate.Probe(t.Context(), 10000); !HasOwnership(err, Unmanaged) {
		t.Errorf("unmanaged guest: got %v, want an Unmanaged ownership error", err)
	}
}

// TestCloudInitDone distinguishes finished, failed and unfinished runs.
func TestCloudInitDone(t *testing.T) {
	t.Parallel()

	const read = "GET /nodes/pve1/qemu/10000/agent/file-read?file=%2Frun%2Fcloud-init%2Fresult.json"
	content := func(text string) pvetest.Step { return pvetest.On(read).Data(map[string]any{"content": text}) }
	for name, test := range map[string]struct {
		answer pvetest.Step
		done   bool
		says   string
	}{
		"done":            {content(`{"v1":{"errors":[]}}`), true, ""},
		"failed":          {content(`{"v1":{"errors":["no such package","no disk"]}}`), true, "cloud-init failed in VM 10000\n  no such package\n  no disk"},
		"not yet":         {pvetest.On(read).Fail(500, "Agent error: failed to open file '/run/cloud-init/result.json' (mode: 'r'): No such file or directory"), false, ""},
		"half written":    {content(`{"v1":{"err`), false, ""},
		"unexpected JSON": {content(`[]`), false, "result.json of VM 10000"},
		"no agent":        {pvetest.On(read).Fail(500, "QEMU guest agent is not running"), false, "agent is not running"},
	} {
		done, err := script(t, test.answer).VMs.CloudInitDone(t.Context(), "pve1", 10000)
		if done != test.done || (err != nil) != (test.says != "") || err != nil && !strings.Contains(err.Error(), test.says) {
			t.Errorf("%s: %v, %v", name, done, err)
		}
	}
}
