package ctreinstall

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

// onZFS creates a stopped container on ZFS.
func onZFS(t *testing.T, c *proxmox.Client, vmid int) proxmox.Guest {
	t.Helper()
	created, err := lifecycle.CreateContainer(t.Context(), c, lifecycle.ContainerSpec{
		Node: "pve1", VMID: vmid, Template: pvetest.OldTemplate, Name: fmt.Sprint("ct", vmid), UID: records.NewUID(), Settings: map[string]string{"rootfs": "local-zfs:1"},
	})
	pvetest.NoError(t, err)
	_, err = c.Complete(t.Context(), created.Guest, nil)
	pvetest.NoError(t, err)
	return created.Guest
}

// accessNamed returns a firewall and an ACL whose entries all use the given name or number.
func accessNamed(name string, n int, role string) guestAccess {
	address := fmt.Sprintf("192.0.2.%d", n)
	rule := proxmox.FirewallRule{Type: "in", Action: "ACCEPT", Enabled: true, Source: address}
	return guestAccess{
		options: map[string]string{"enable": "1", []string{"dhcp", "ndp"}[n%2]: "1"},
		aliases: []proxmox.FirewallAlias{{Name: name, CIDR: address}},
		sets:    map[string]ipSet{name: {}, "both": {comment: name, members: []proxmox.FirewallMember{{CIDR: address}}}},
		rules:   []proxmox.FirewallRule{rule, rule, {Type: "out", Action: "DROP"}},
		acl:     []proxmox.ACLEntry{{Type: "group", Principal: "ops", Role: role}},
	}
}

func TestCopyOfAFirewallSurvivesLostResponses(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	guest := onZFS(t, c, 20000)
	clienttest.AsRoot(t, lab, "POST", "/access/groups", "groupid", "ops")
	for i, want := range []guestAccess{accessNamed("old", 1, "PVEVMUser"), accessNamed("new", 2, "PVEAuditor")} {
		lost, err := lab.Faults().Add(pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/lxc/20000/firewall/rules", Drop: pvelab.DropAfter, Times: 2})
		pvetest.NoError(t, err)
		_, err = writeAccess(t.Context(), c, guest, want)
		pvetest.NoError(t, err)
		got, err := readAccess(t.Context(), c, guest)
		pvetest.NoError(t, err)
		if fmt.Sprint(got) != fmt.Sprint(want) || !reflect.DeepEqual(got.acl, want.acl) || lab.Faults().Hits(lost) != 2 {
			t.Errorf("copy %d after %d lost responses:\n%v\nwant\n%v", i, lab.Faults().Hits(lost), got, want)
		}
	}
}

// TestResumedReinstallRestoresFromTheHolder uses PVE 8, which has no HA rules to keep.
func TestResumedReinstallRestoresFromTheHolder(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "8.4")
	c := clienttest.OnLab(t, lab)
	guest := onZFS(t, c, 20000)
	onZFS(t, c, 20100)
	const foreign = "local-zfs:subvol-20100-disk-0,mp=/data"
	clienttest.AsRoot(t, lab, "PUT", "/nodes/pve1/lxc/20000/config", "mp0", foreign)
	clienttest.AsRoot(t, lab, "POST", "/nodes/pve1/lxc/20000/firewall/rules", "type", "in", "action", "DROP")
	clienttest.AsRoot(t, lab, "POST", "/cluster/replication", "id", "20000-3", "type", "local", "target", "pve2", "rate", "5")
	clienttest.AsRoot(t, lab, "POST", "/cluster/ha/resources", "sid", "ct:20000", "state", "stopped")
	pvetest.NoError(t, lifecycle.SuspendHA(t.Context(), c, guest))

	spec := ReinstallSpec{
		Guest: guest, Keep: []string{"mp0"}, OldConfig: map[string]string{"mp0": foreign},
		New: lifecycle.ContainerSpec{Template: pvetest.NewTemplate, Name: "db", Source: "new", Settings: map[string]string{"rootfs": "local-zfs:1"}},
	}
	labtest.Inject(t, lab, pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/lxc", Skip: 1, Status: http.StatusInternalServerError, Text: "not now"})
	if _, err := reinstall(t.Context(), c, spec); err == nil || !strings.Contains(err.Error(), "not now") {
		t.Fatalf("the first run ends with %v", err)
	}
	spec.OldConfig, c = nil, clienttest.OnLab(t, lab)
	_, err := reinstall(t.Context(), c, spec)
	pvetest.NoError(t, err)

	config, err := c.Containers.Pending(t.Context(), "pve1", 20000)
	pvetest.NoError(t, err)
	access, err := readAccess(t.Context(), c, guest)
	pvetest.NoError(t, err)
	job, _, err := c.Replication.Job(t.Context(), "20000-3")
	pvetest.NoError(t, err)
	if !strings.HasPrefix(config.Get("mp0"), foreign) || len(access.rules) != 1 || job.Target != "pve2" || job.Rate != 5 {
		t.Errorf("it has mp0 %q, the rules %v and the job %+v", config.Get("mp0"), access.rules, job)
	}
}

func TestMakeContainerTemplate(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	guest, user := onZFS(t, c, 20000), onZFS(t, c, 20001)
	clienttest.AsRoot(t, lab, "PUT", "/nodes/pve1/lxc/20001/config", "mp0", "local-zfs:subvol-20000-disk-0,mp=/data")
	if err := lifecycle.MakeContainerTemplate(t.Context(), c, user, nil); err == nil || !strings.Contains(err.Error(), "belongs to VMID 20000") {
		t.Errorf("with another guest's volume: %v", err)
	}
	before := lab.Counters().Snapshot()
	for range 2 {
		pvetest.NoError(t, lifecycle.MakeContainerTemplate(t.Context(), c, guest, nil))
	}
	if calls := lab.Counters().Snapshot().Sub(before).Requests["POST /nodes/{node}/lxc/{vmid}/template"]; calls != 1 {
		t.Errorf("got %d conversions, want 1", calls)
	}
}

// TestFirewallOfAVanishingContainerIsNotCopied checks that the empty firewall of a container that PVE is destroying
// cannot replace the holder's copy.
func TestFirewallOfAVanishingContainerIsNotCopied(t *testing.T) {
	t.Parallel()
	cluster := clusterWithoutAccess()
	cluster["/nodes/pve1/lxc/150/pending"] = pvetest.PendingOf(keys{"lock": "destroyed"})
	if access, err := readAccess(t.Context(), cluster.Client(t), listedGuest); err == nil {
		t.Errorf("got %v, want an error", access)
	}
}

// clusterWithoutAccess returns a cluster in which listedGuest has neither a firewall nor ACL entries.
func clusterWithoutAccess() clienttest.Cluster {
	cluster := clienttest.NewCluster()
	addContainer(cluster, "pve1", 150, "db", keys{"description": markerLine(150)})
	for _, list := range []string{"rules", "aliases", "ipset"} {
		cluster["/nodes/pve1/lxc/150/firewall/"+list] = []clienttest.Entry{}
	}
	cluster["/nodes/pve1/lxc/150/firewall/options"], cluster["/access/acl"] = clienttest.Entry{}, []clienttest.Entry{}
	return cluster
}

// TestCopyOfAFirewallEndsAtItsFirstError checks that a firewall is not enabled without all of its rules.
func TestCopyOfAFirewallEndsAtItsFirstError(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	guest := onZFS(t, c, 20000)
	labtest.Inject(t, lab, pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/lxc/20000/firewall/rules", Status: http.StatusInternalServerError, Text: "not now"})
	if _, err := writeAccess(t.Context(), c, guest, accessNamed("old", 1, "PVEVMUser")); err == nil || !strings.Contains(err.Error(), "not now") {
		t.Errorf("got %v", err)
	}
	if got, err := readAccess(t.Context(), c, guest); err != nil || len(got.rules)+len(got.options) > 0 {
		t.Errorf("got the rules %v and the options %v, want none: %v", got.rules, got.options, err)
	}
}

// TestACLEntryIsGivenUpOnlyIfItIsDenied varies PVE's first response to an ACL entry.
func TestACLEntryIsGivenUpOnlyIfItIsDenied(t *testing.T) {
	t.Parallel()
	accepted, mayModify := pvetest.On("").Data(nil), clienttest.Entry{"/vms/150": clienttest.Entry{"Permissions.Modify": 1}}
	for name, test := range map[string]struct {
		response pvetest.Step
		// permissions replaces those of a token without Permissions.Modify.
		permissions   any
		isLost, fails bool
	}{
		"it is accepted":                 {response: accepted},
		"it is forbidden":                {response: pvetest.On("").Fail(http.StatusForbidden, "Permission check failed"), permissions: mayModify, isLost: true},
		"it is rejected":                 {response: notNow, isLost: true},
		"it is rejected, but allowed":    {response: notNow, permissions: mayModify, fails: true},
		"the permissions cannot be read": {response: notNow, permissions: notNow, fails: true},
		"the ACL is locked":              {response: pvetest.On("").Fail(http.StatusInternalServerError, "cfs-lock 'file-user_cfg' error: got lock request timeout")},
		"the node is not found":          {response: pvetest.On("").Fail(http.StatusInternalServerError, "hostname lookup 'pve1' failed"), fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := clusterWithoutAccess()
			if test.permissions != nil {
				cluster["/access/permissions"] = test.permissions
			}
			var writes atomic.Int32
			cluster["/access/acl"] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method != http.MethodGet && writes.Add(1) == 1 {
					pvetest.Respond(w, test.response)
					return
				}
				pvetest.Respond(w, accepted)
			})
			warnings, err := writeAccess(t.Context(), cluster.Client(t), listedGuest, guestAccess{acl: []proxmox.ACLEntry{{Type: "group", Principal: "ops", Role: "PVEVMUser"}}})
			if (len(warnings) > 0) != test.isLost || (err != nil) != test.fails {
				t.Errorf("got the warnings %q and the error %v", warnings, err)
			}
		})
	}
}
