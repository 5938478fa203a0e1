package container_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/pvelab"
)

// database has a kept and a rebuilt mount point.
const database = `
  mount_points = {
    mp0 = { storage = "local-lvm", size_gib = 10, path = "/data", backup = true }
    mp1 = { storage = "local-lvm", size_gib = 2, path = "/cache", backup = false }
  }
  network   = { net0 = { bridge = "vmbr0", ipv4 = { method = "dhcp" } } }
  reinstall = { erase = ["mp1"]%s }
`

func databaseConfig(target *acctest.Target, template, trigger string) string {
	if trigger != "" {
		trigger = fmt.Sprintf(", trigger = %q", trigger)
	}
	return block(target, template, fmt.Sprintf(database, trigger))
}

// installed is the initial configuration, and renewed has another template and another trigger,
// because a real node may have only one template.
func installed(target *acctest.Target) string { return databaseConfig(target, oldTemplate, "1") }
func renewed(target *acctest.Target) string   { return databaseConfig(target, newTemplate, "2") }

// only returns the VMID of the only existing container.
func only(t *testing.T, target *acctest.Target) int {
	t.Helper()
	ids := containers(t, target)
	if len(ids) != 1 {
		t.Fatalf("got containers %v, want exactly one", ids)
	}
	return ids[0]
}

// TestAccContainer_reinstall changes the template, then the trigger. Each is one in-place update
// that the plan announces and that keeps the data of mp0.
func TestAccContainer_reinstall(t *testing.T) {
	t.Parallel()
	for _, version := range versions() {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			target := newTarget(t, pvelab.Options{Version: version})
			workspace := target.Workspace(t)
			acctest.Must(t, workspace.Write(databaseConfig(target, oldTemplate, "1")))
			acctest.MustRun(t, workspace, "apply", "-auto-approve")
			vmid := only(t, target)
			before := contents(target, vmid)
			uid := acctest.Resource(t, workspace, address).Values["uid"]

			// The last one also enables protection, and still gets its data back.
			protected := block(target, newTemplate, fmt.Sprintf(database, `, trigger = "2"`)+"  protection = true\n")
			for _, next := range []string{databaseConfig(target, newTemplate, "1"), protected} {
				if next == databaseConfig(target, oldTemplate, "1") {
					continue // A real node may have only one template.
				}
				acctest.Must(t, workspace.Write(next))
				plan := acctest.Unwrap(acctest.MustRun(t, workspace, "plan"))
				for _, part := range []string{"0 to add, 1 to change, 0 to destroy", "mp0: kept", "mp1: rebuilt", "rootfs: rebuilt", "is reinstalled by this apply"} {
					if !strings.Contains(plan, part) {
						t.Errorf("the plan does not contain %q:\n%s", part, plan)
					}
				}
				acctest.MustRun(t, workspace, "apply", "-auto-approve")
				checkReinstalled(t, target, vmid, before)
				before = contents(target, vmid)
				if got := acctest.Resource(t, workspace, address).Values; got["uid"] != uid || got["status"] != "running" {
					t.Errorf("uid is %v, want %v; status is %v, want running", got["uid"], uid, got["status"])
				}
			}
			acctest.EmptyPlan(t, workspace)
			if got := acctest.Resource(t, workspace, address).Values["protection"]; got != true {
				t.Errorf("protection is %v, want true", got)
			}
			acctest.Must(t, workspace.Write(databaseConfig(target, newTemplate, "2")))
			acctest.MustRun(t, workspace, "apply", "-auto-approve")
			acctest.MustRun(t, workspace, "destroy", "-auto-approve")
			if left := containers(t, target); len(left) > 0 {
				t.Errorf("containers are left: %v", left)
			}
		})
	}
}

// versions returns the PVE versions to test. A real node has only its own.
func versions() []string {
	if os.Getenv("PROXMOX_ENDPOINT") != "" {
		return []string{"here"}
	}
	return []string{labtest.Version(), "8.4"}
}

// contents returns the contents of a container's volumes, by slot. It is nil on a real node, which
// has no API for that.
func contents(target *acctest.Target, vmid int) map[string]string {
	if target.Lab == nil {
		return nil
	}
	return target.Lab.Contents(vmid)
}

// checkReinstalled checks for the same data on mp0, new data elsewhere, a finished marker, and no
// second container.
func checkReinstalled(t *testing.T, target *acctest.Target, vmid int, before map[string]string) {
	t.Helper()
	if after := contents(target, vmid); after != nil {
		if after["mp0"] != before["mp0"] || after["mp0"] == "" {
			t.Errorf("mp0 contains %q, want its previous data %q", after["mp0"], before["mp0"])
		}
		for _, slot := range []string{"rootfs", "mp1"} {
			if after[slot] == before[slot] || after[slot] == "" {
				t.Errorf("%s was not rebuilt: %q", slot, after[slot])
			}
		}
	}
	if got := only(t, target); got != vmid {
		t.Errorf("the VMID is %d, want %d", got, vmid)
	}
	values := config(t, target, vmid)
	if strings.Contains(values["description"], "creating") || !strings.Contains(values["mp0"], "mp=/data,backup=1,size=10G") {
		t.Errorf("configuration is %v, want a finished marker and the same mp0 options", values)
	}
}

// broken lists the mutating calls of a reinstall. FIRST is the container, SECOND its holder.
var broken = []struct {
	name, method, path string
	skip               int
}{
	{"creating the holder", http.MethodPost, "", 0},
	{"stopping", http.MethodPost, "/FIRST/status/shutdown", 0},
	{"moving out", http.MethodPost, "/FIRST/move_volume", 0},
	{"destroying", http.MethodDelete, "/FIRST", 0},
	{"recreating", http.MethodPost, "", 1},
	{"moving back", http.MethodPost, "/SECOND/move_volume", 0},
	{"destroying the holder", http.MethodDelete, "/SECOND", 0},
	{"finishing", http.MethodPut, "/FIRST/config", 0},
	{"starting", http.MethodPost, "/FIRST/status/start", 0},
}

// ids replaces FIRST and SECOND in text with the test's VMIDs.
func ids(target *acctest.Target, text string) string {
	return strings.NewReplacer("FIRST", strconv.Itoa(target.First), "SECOND", strconv.Itoa(target.First+1)).Replace(text)
}

// TestAccContainer_reinstallBroken fails each call of a reinstall once, with an error that is not
// retried. The data is kept, and the next apply finishes the reinstall.
func TestAccContainer_reinstallBroken(t *testing.T) {
	t.Parallel()
	for _, call := range broken {
		t.Run(call.name, func(t *testing.T) {
			t.Parallel()
			target := newTarget(t)
			workspace := target.Workspace(t)
			acctest.Must(t, workspace.Write(installed(target)))
			acctest.MustRun(t, workspace, "apply", "-auto-approve")
			before := contents(target, target.First)
			fault := target.Proxy.Inject(proxy.Fault{Method: call.method, Path: "/nodes/[^/]+/lxc" + ids(target, call.path), Skip: call.skip, Status: 500, Text: "the node has a bad day"})

			acctest.Must(t, workspace.Write(renewed(target)))
			output, err := workspace.Run(context.Background(), "apply", "-auto-approve")
			// Only a failure of the last write is a warning: the container is in the state and
			// running.
			if warned := strings.Contains(acctest.Unwrap(output), "its marker could not be updated"); (err == nil) != (call.name == "finishing") || warned != (err == nil) {
				t.Fatalf("the apply ended with %v:\n%s", err, output)
			}
			if fault.Hits() == 0 {
				t.Fatal("the fault never fired")
			}
			acctest.MustRun(t, workspace, "apply", "-auto-approve")
			checkReinstalled(t, target, target.First, before)
			acctest.EmptyPlan(t, workspace)
		})
	}
}

// TestAccContainer_reinstallAbandoned destroys what a failed reinstall left behind, including the
// holder.
func TestAccContainer_reinstallAbandoned(t *testing.T) {
	t.Parallel()
	target := newTarget(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(installed(target)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	target.Proxy.Inject(proxy.Fault{Method: http.MethodPost, Path: "/nodes/[^/]+/lxc", Skip: 1, Status: 500, Text: "no"})
	acctest.Must(t, workspace.Write(renewed(target)))
	if _, err := workspace.Run(context.Background(), "apply", "-auto-approve"); err == nil {
		t.Fatal("the apply succeeded, want an error")
	}
	if got := only(t, target); got != target.First+1 {
		t.Fatalf("the remaining container is %d, want the holder", got)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	if left := containers(t, target); len(left) > 0 {
		t.Errorf("containers are left: %v", left)
	}
}
