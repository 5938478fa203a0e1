package scans_test

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const mayInherit = "A new guest may inherit the backups of an earlier guest"

// newGuests has the configuration of each kind of guest, without a VMID.
var newGuests = map[string]object{
	"proxmox_vm":       {"name": "new", "template": 9000, "linked_clone": true, "power": "stopped"},
	"proxmox_template": {"name": "new", "disks": object{"scsi0": object{"storage": "local-lvm", "size_gib": 1}}},
	"proxmox_container": {
		"hostname": "new", "template": containerTemplate, "power": "stopped", "root_volume": object{"storage": "local-lvm", "size_gib": 1},
	},
}

// useRange gives a resource type the VMIDs from the first on.
func (c cluster) useRange(t *testing.T, resource string, size int) {
	ranges := object{"vmid_range": object{"first": firstVMID, "last": firstVMID + size - 1}}
	if resource == "proxmox_template" {
		ranges = object{"template_range": ranges["vmid_range"], "vmid_range": object{"first": 40000, "last": 40999}}
	}
	c.Reconfigure(t, ranges)
}

// addBackupServer adds a storage with the backups of some destroyed guests. Its result returns the sorted VMIDs whose
// backups were listed since its last call, and 0 for a list of all.
func (c cluster) addBackupServer(t *testing.T, vmids ...int) (listed func() []int) {
	protocol.Must(t, c.Hand.Call(t.Context(), http.MethodPost, "/storage", byhand.Params{
		"storage": "pbs", "type": "pbs", "server": "192.0.2.9", "datastore": "store", "username": "backup@pbs", "password": "secret", "content": "backup",
	}, nil))
	for _, vmid := range vmids {
		protocol.Must(t, c.Hand.CreateVM(t.Context(), "pve1", vmid, byhand.Params{"scsi0": "local-lvm:1"}))
		protocol.Must(t, c.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/vzdump", byhand.Params{"vmid": vmid, "storage": "pbs"}))
		protocol.Must(t, c.Hand.Destroy(t.Context(), vmid))
	}
	var mu sync.Mutex
	var all []int
	c.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
		return intercepted{nodes, func(req *http.Request) {
			if strings.HasSuffix(req.URL.Path, "/storage/pbs/content") {
				vmid, _ := strconv.Atoi(req.URL.Query().Get("vmid"))
				mu.Lock()
				defer mu.Unlock()
				all = append(all, vmid)
			}
		}}
	})
	return func() []int {
		mu.Lock()
		defer mu.Unlock()
		defer func() { all = nil }()
		return slices.Sorted(slices.Values(all))
	}
}

func TestOnlyTheConsideredVMIDsAreListedOnABackupServer(t *testing.T) {
	t.Parallel()
	for resource, config := range newGuests {
		for name, test := range map[string]struct {
			vmid, want, rangeSize int
			plan, apply           []int
		}{
			"allocated":        {want: 20002, rangeSize: 1000, apply: []int{20000, 20001, 20002}},
			"in a small range": {want: 20002, rangeSize: 50, plan: []int{20000, 20001, 20002}, apply: []int{20000, 20001, 20002}},
			"configured":       {vmid: 20001, want: 20001, rangeSize: 1000, plan: []int{20001}, apply: []int{20001}},
		} {
			t.Run(resource+" "+name, func(t *testing.T) {
				t.Parallel()
				protocol.OnFakeClock(t, func(t *testing.T) {
					c, step := newCluster(t, 1, 0), protocol.Step{Config: config}
					listed := c.addBackupServer(t, 20000, 20001, 20007)
					c.useRange(t, resource, test.rangeSize)
					if test.vmid != 0 {
						step.Config = config.With(t, "vmid", test.vmid)
					}
					r := c.Manage(t, resource)
					saved := r.Save(t, step)
					if plan := listed(); !slices.Equal(plan, test.plan) || saved.Planning.Contains("inherits the backups") != (test.vmid != 0) {
						t.Errorf("the plan lists %v, want %v: %s", plan, test.plan, saved.Planning)
					}
					c.NextRun(t)
					said := saved.Apply(t)
					if apply := listed(); !slices.Equal(apply, test.apply) || fmt.Sprint(r.State["vmid"]) != fmt.Sprint(test.want) {
						t.Errorf("the apply lists %v and takes %v, want %v and %d: %s", apply, r.State["vmid"], test.apply, test.want, said)
					}
				})
			})
		}
	}
}

func TestParallelCreatesListEachVMIDOnce(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t, 12, 0)
		listed := c.addBackupServer(t, 20003)
		all := c.manage(t, "proxmox_vm")
		c.run(t, all, protocol.Create, func(i int) object { return newGuests["proxmox_vm"].With(t, "name", fmt.Sprint("vm-", i)) })
		// A create that has just got its VMID may still count as waiting.
		if got := listed(); len(got) > c.size+parallelism/2 || got[0] != firstVMID || got[len(got)-1] != firstVMID+len(got)-1 {
			t.Errorf("the VMIDs %v were listed, want about the first %d, once each", got, c.size+1)
		}
		if slices.ContainsFunc(all, func(r *protocol.Resource) bool { return fmt.Sprint(r.State["vmid"]) == "20003" }) {
			t.Error("a VM has the VMID with backups")
		}
	})
}

func TestBackupsOnAServerCanExhaustARange(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t, 1, 0)
		c.addBackupServer(t, 20000, 20001)
		c.useRange(t, "proxmox_vm", 2)
		saved := c.Manage(t, "proxmox_vm").Save(t, protocol.Step{Config: newGuests["proxmox_vm"]})
		saved.Planning.Errors().WantContains(t, "backups of a former guest", "2 free ones from 20000 on")
	})
}

func TestBackupServerThatCannotBeListedIsNamed(t *testing.T) {
	t.Parallel()
	for resource, config := range newGuests {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				c := newCluster(t, 1, 0)
				listed := c.addBackupServer(t)
				c.InjectFault(t, pvelab.Fault{Path: "/nodes/.*/storage/pbs/content", Times: -1, Status: http.StatusInternalServerError, Text: "error listing snapshots"})
				c.useRange(t, resource, 1000)
				for _, vmid := range []int{20010, 20011} {
					said := c.Manage(t, resource).Save(t, protocol.Step{Config: config.With(t, "vmid", vmid)}).Planning
					said.Warnings().WantContains(t, mayInherit, fmt.Sprint("VMID ", vmid), "storage pbs", "error listing snapshots")
				}
				if got := listed(); slices.Contains(got, 20011) {
					t.Errorf("the VMIDs %v were listed, want no further one after the failure", got)
				}
				c.Elsewhere(t)
				c.Manage(t, resource).Run(t, protocol.Step{Config: config}).Diagnostics().Warnings().WantContains(t, mayInherit, "VMID 20000", "storage pbs")
			})
		})
	}
}
