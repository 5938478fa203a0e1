package proxies

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

type (
	o    = protocol.Object
	step = protocol.Step
)

var (
	web  = o{"name": "web", "template": 9000, "storage": "shared-nfs"}
	user = o{"user_id": "ci@pve"}
	// counted leaves one character in a file for each run.
	counted = o{"vmid": 20000, "command": []any{"tee", "-a", "/runs"}, "input": "x"}
)

func newLab(t *testing.T, options pvelab.Options) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, options, provider.New("test")(), "full", o{"vmid_range": o{"first": 20000, "last": 20099}, "defaults": o{"node": "pve1"}})
}

// apply applies a configuration, or destroys the resource if that is nil, and requires the next plan to be empty.
func apply(t *testing.T, r *protocol.Resource, config o) *protocol.Resource {
	t.Helper()
	if failed := r.Run(t, step{Config: config}).Diagnostics().Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
	if config != nil {
		r.WantSettled(t, step{Config: config})
	}
	return r
}

func eachLoss(t *testing.T, test func(*testing.T, *protocol.Lab, labtest.Loss)) {
	t.Helper()
	for _, loss := range labtest.Losses() {
		if testing.Short() && loss.Status != http.StatusNotFound {
			continue
		}
		t.Run(loss.String(), func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) { test(t, newLab(t, pvelab.Options{}), loss) })
		})
	}
}

func TestGuestsSurviveLostResponses(t *testing.T) {
	t.Parallel()
	eachLoss(t, func(t *testing.T, lab *protocol.Lab, loss labtest.Loss) {
		before := len(lab.Volumes())
		for method, paths := range map[string]string{
			http.MethodPost:   `.*/clone .*/lxc .*/upload .*/qemu/\d+/status/start .*/lxc/\d+/status/start .*/snapshot`,
			http.MethodPut:    `.*/qemu/\d+/config .*/lxc/\d+/config`,
			http.MethodDelete: `.*/qemu/\d+ .*/lxc/\d+ .*/content/.* .*/snapshot/.*`,
		} {
			for path := range strings.FieldsSeq(paths) {
				lab.InjectFault(t, loss.Of(method, path))
			}
		}
		vm := apply(t, lab.Manage(t, "proxmox_vm"), web.With(t, "seed", o{"storage": "seeds", "user": "ops"}))
		container := apply(t, lab.Manage(t, "proxmox_container"), o{
			"hostname": "db", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "root_volume": o{"size_gib": 1, "storage": "local-zfs"},
		})
		snapshot := apply(t, lab.Manage(t, "proxmox_snapshot"), o{"vmid": container.State["vmid"], "name": "before"})
		for _, each := range []*protocol.Resource{snapshot, container, vm} {
			apply(t, each, nil)
		}
		if left := lab.Volumes(); len(left) != before {
			t.Errorf("want the first %d volumes, got %v", before, left)
		}
	})
}

func TestCommandWithALostResponseIsNotRepeated(t *testing.T) {
	t.Parallel()
	eachLoss(t, func(t *testing.T, lab *protocol.Lab, loss labtest.Loss) {
		apply(t, lab.Manage(t, "proxmox_vm"), web)
		command := lab.Manage(t, "proxmox_guest_command")
		lab.InjectFault(t, loss.Of(http.MethodPost, ".*/agent/exec"))
		command.Run(t, step{Config: counted}).Applying.Single(t, "the result is unknown")
		command.Run(t, step{Config: counted}).Applying.Errors().Single(t, "may have run already")
		file, _ := lab.ReadDataSource(t, "proxmox_guest_file", o{"vmid": 20000, "path": "/runs", "optional": true})
		if runs, _ := file["content"].(string); runs != map[bool]string{true: "x"}[loss.After] {
			t.Errorf("the command ran %d times", len(runs))
		}
	})
}

// TestFilteredPathProvesNothing has a proxy that never forwards some requests. Nothing waits for it.
func TestFilteredPathProvesNothing(t *testing.T) {
	t.Parallel()
	for _, status := range []int{200, 403, 404} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := newLab(t, pvelab.Options{})
			refused := func(method, path string, r *protocol.Resource, config o) {
				t.Helper()
				id, err := lab.Faults().Add(pvelab.Fault{Method: method, Path: path, Status: status, Foreign: true, Text: "No such page", Times: -1})
				protocol.Must(t, err)
				r.Run(t, step{Config: config}).Diagnostics().WantContains(t, "a proxy responded", fmt.Sprint(status), "No such page")
				if hits := lab.Faults().Hits(id); hits > 12 {
					t.Errorf("%s %s was sent %d times", method, path, hits)
				}
				lab.Faults().Remove(id)
			}
			ci, vm := apply(t, lab.Manage(t, "proxmox_user"), user), lab.Manage(t, "proxmox_vm")
			refused("", "/access/users.*", ci, user)
			refused(http.MethodDelete, ".*", ci, nil)
			ci.WantSettled(t, step{Config: user})
			refused(http.MethodPost, ".*/clone", vm, web)
			apply(t, vm, web)
			refused(http.MethodPut, ".*", vm, web.With(t, "description", "new"))
			refused(http.MethodDelete, ".*", vm, nil)
			apply(t, vm, nil)
		})
	}
}
