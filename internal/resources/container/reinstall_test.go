package container_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

const guestPath = "/nodes/pve1/lxc/20000"

// do makes an API call as root, with parameters as alternating names and values.
func do(t *testing.T, lab *protocol.Lab, method, path string, pairs ...string) any {
	t.Helper()
	params := map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		params[pair[0]] = pair[1]
	}
	data, err := lab.Do(method, path, params)
	protocol.Must(t, err)
	return data
}

// refresh starts a new run and reads the container.
func refresh(t *testing.T, lab *protocol.Lab, guest *protocol.Resource) {
	t.Helper()
	lab.NextRun(t)
	if diagnostics := guest.Refresh(t).Errors(); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
}

// giveAccess gives container 20000 a firewall with one of each kind of entry, and an ACL entry.
func giveAccess(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	const firewall = guestPath + "/firewall"
	do(t, lab, "POST", firewall+"/aliases", "name", "office", "cidr", "192.0.2.0/24", "comment", "Büro")
	do(t, lab, "POST", firewall+"/ipset", "name", "admins", "comment", "on call")
	do(t, lab, "POST", firewall+"/ipset/admins", "cidr", "192.0.2.7", "nomatch", "1")
	do(t, lab, "POST", firewall+"/rules", "type", "in", "action", "ACCEPT", "source", "+guest/admins", "macro", "SSH", "enable", "1")
	do(t, lab, "POST", firewall+"/rules", "type", "in", "action", "DROP", "source", "guest/office", "comment", "off")
	do(t, lab, "PUT", firewall+"/options", "enable", "1", "policy_in", "DROP")
	do(t, lab, "POST", "/access/groups", "groupid", "appteam")
	do(t, lab, "PUT", "/access/acl", "path", "/vms/20000", "roles", "PVEVMUser", "groups", "appteam", "propagate", "0")
}

// attachments returns everything that is attached to container 20000, as text.
func attachments(t *testing.T, lab *protocol.Lab, more ...string) string {
	t.Helper()
	var lines []string
	for _, path := range append([]string{
		guestPath + "/firewall/options", guestPath + "/firewall/rules", guestPath + "/firewall/aliases", guestPath + "/firewall/ipset", "/access/acl",
	}, more...) {
		text, err := json.Marshal(do(t, lab, "GET", path))
		protocol.Must(t, err)
		lines = append(lines, path+": "+string(text))
	}
	return strings.Join(lines, "\n")
}

func TestReinstallHasFirewallAndACLBeforeTheStart(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	with := func(trigger string) object {
		return placed(object{"node": "pve1", "reinstall": object{"trigger": trigger}})
	}
	apply(t, guest, with("1"))
	giveAccess(t, lab)
	const members = guestPath + "/firewall/ipset/admins"
	before, root := attachments(t, lab, members), lab.Contents(20000)["rootfs"]
	refresh(t, lab, guest)

	lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: guestPath + "/status/start", Status: http.StatusInternalServerError, Text: "not now"})
	guest.Apply(t, with("2")).WantContains(t, "not now")
	if after := attachments(t, lab, members); after != before || lab.Contents(20000)["rootfs"] == root {
		t.Errorf("at the start of the new container:\n%s\nbefore:\n%s", after, before)
	}
}

// TestReinstallKeepsFirewallAfterEachFailure fails each kind of write, to the holder and back, and
// resumes with a different template than the failed run had.
func TestReinstallKeepsFirewallAfterEachFailure(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, fault := range map[string]pvelab.Fault{
		"copying a rule to the holder": {Method: http.MethodPost, Path: "/nodes/pve1/lxc/20001/firewall/rules", Skip: 1},
		"finishing the holder":         {Method: http.MethodPut, Path: "/nodes/pve1/lxc/20001/config"},
		"creating the container":       {Method: http.MethodPost, Path: "/nodes/pve1/lxc", Skip: 1},
		"restoring an IP set member":   {Method: http.MethodPost, Path: guestPath + "/firewall/ipset/admins"},
		"restoring a rule":             {Method: http.MethodPost, Path: guestPath + "/firewall/rules", Skip: 1},
		"restoring the ACL":            {Method: http.MethodPut, Path: "/access/acl", Skip: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := labWithVersion(t, "9.2")
			guest, changed := reinstalled(t, lab)
			giveAccess(t, lab)
			const members = guestPath + "/firewall/ipset/admins"
			before, data := attachments(t, lab, members), lab.Contents(20000)
			fault.Status, fault.Text = http.StatusInternalServerError, "not now"
			lab.InjectFault(t, fault)
			guest.Apply(t, changed).Errors().WantContains(t, "not now")

			refresh(t, lab, guest)
			changed["reinstall"] = object{"erase": []any{"mp1"}, "trigger": "again"}
			apply(t, guest, changed)
			wantRebuilt(t, lab, data)
			if after := attachments(t, lab, members); after != before {
				t.Errorf("after:\n%s\nbefore:\n%s", after, before)
			}
		})
	}
}

func TestReinstallCopiesAFirewallChangedAfterAFailure(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest, changed := reinstalled(t, lab)
	giveAccess(t, lab)
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodDelete, Path: guestPath, Status: http.StatusInternalServerError, Text: "not now"})
	guest.Apply(t, changed).Errors().WantContains(t, "not now")

	do(t, lab, "DELETE", guestPath+"/firewall/rules/1")
	do(t, lab, "DELETE", guestPath+"/firewall/ipset/admins", "force", "1")
	do(t, lab, "PUT", guestPath+"/firewall/aliases/office", "cidr", "198.51.100.0/24")
	do(t, lab, "PUT", guestPath+"/firewall/options", "delete", "policy_in")
	do(t, lab, "PUT", "/access/acl", "path", "/vms/20000", "roles", "PVEVMUser", "groups", "appteam", "delete", "1")
	refresh(t, lab, guest)
	apply(t, guest, changed)
	after := attachments(t, lab)
	for _, gone := range []string{"admins", "192.0.2.0", "policy_in", "appteam"} {
		if strings.Contains(after, gone) || !strings.Contains(after, "198.51.100.0") {
			t.Errorf("want the current firewall and ACL, without %s, got:\n%s", gone, after)
		}
	}
}

func TestReinstallNamesACLEntriesThatTheTokenCannotGrant(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest, changed := reinstalled(t, lab)
	giveAccess(t, lab)
	lab.Restrict(t, map[string]string{
		"/": "VM.Allocate VM.Audit VM.PowerMgmt VM.Config.Options VM.Config.Network VM.Config.Disk VM.Config.Memory Datastore.Audit Datastore.AllocateSpace SDN.Use",
	})
	diagnostics := guest.Apply(t, changed)
	if len(diagnostics.Errors()) != 0 {
		t.Fatal(diagnostics)
	}
	diagnostics.WantContains(t, "A reinstall may lose ACL entries", "the ACL entry PVEVMUser for group appteam was lost")
}

func TestReinstallKeepsHARulesAndJobs(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	with := func(template string) object {
		return placed(object{
			"node": "pve1", "template": template, "root_volume": object{"storage": "local-zfs", "size_gib": 1.0},
			"reinstall": object{}, "ha": object{}, "replication": object{"pve2": object{}},
		})
	}
	apply(t, guest, with(oldTemplate))
	do(t, lab, "POST", "/cluster/ha/rules", "rule", "home", "type", "node-affinity", "resources", "ct:20000", "nodes", "pve1")
	do(t, lab, "POST", "/cluster/backup", "id", "nightly", "vmid", "20000", "schedule", "02:00", "storage", "local")
	do(t, lab, "POST", "/cluster/replication", "id", "20000-7", "type", "local", "target", "pve3", "schedule", "*/5", "comment", "by hand")
	jobs := func() string {
		backup, _ := do(t, lab, "GET", "/cluster/backup/nightly").(map[string]any)
		found := []string{fmt.Sprint(backup["vmid"])}
		for _, path := range []string{"/cluster/ha/rules", "/cluster/replication"} {
			list, _ := do(t, lab, "GET", path).([]any)
			for _, each := range list {
				fields, _ := each.(map[string]any)
				found = append(found, fmt.Sprint(fields["id"], fields["rule"], fields["resources"], fields["target"], fields["comment"]))
			}
		}
		slices.Sort(found)
		return strings.Join(found, "\n")
	}
	before, root := jobs(), lab.Contents(20000)["rootfs"]
	refresh(t, lab, guest)
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/lxc", Skip: 1, Status: http.StatusInternalServerError, Text: "not now"})
	guest.Apply(t, with(newTemplate)).Errors().WantContains(t, "not now")
	refresh(t, lab, guest)
	apply(t, guest, with(newTemplate))
	if after := jobs(); after != before || lab.Contents(20000)["rootfs"] == root {
		t.Errorf("after:\n%s\nbefore:\n%s", after, before)
	}
	wantEmpty(t, lab, guest, with(newTemplate))
}

func TestReinstallRefusesUnmanagedHA(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest, changed := reinstalled(t, lab)
	do(t, lab, "POST", "/cluster/ha/resources", "sid", "ct:20000", "state", "stopped")
	refresh(t, lab, guest)
	wantRefused(t, guest, changed, "ha", "its HA resource is not configured here")
}

func TestReinstallRefusesRawLines(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest, changed := reinstalled(t, lab)
	before := lab.Contents(20000)
	lab.LoginAsRoot(t)
	plan, diagnostics := guest.Plan(t, changed)
	if plan == nil {
		t.Fatal(diagnostics)
	}
	protocol.Must(t, lab.SetLXCLines(20000, "lxc.cgroup2.devices.allow: c 10:200 rwm", "lxc.mount.entry: /dev/net dev/net none bind,create=dir", "lxc.init.cwd: /"))
	plan.Apply(t).Errors().WantContains(t, "its raw lxc.* lines would be lost: lxc.cgroup2.devices.allow, lxc.mount.entry.")
	wantRefused(t, guest, changed, "reinstall", "It has lxc.cgroup2.devices.allow, lxc.mount.entry.")
	if !maps.Equal(lab.Contents(20000), before) {
		t.Fatal("the container was changed")
	}

	protocol.Must(t, lab.SetLXCLines(20000, "lxc.init.cwd: /", "lxc.signal.halt: SIGTERM"))
	if failed := guest.Apply(t, changed).Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	wantRebuilt(t, lab, before)
}

func TestReinstallWithUnknownTemplate(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest, changed := reinstalled(t, lab)
	unknown := keeping(object{"template": protocol.Unknown})
	_, diagnostics := guest.Plan(t, unknown)
	diagnostics.WantContains(t, "may be reinstalled")
	guest.WantConsistentFinalPlan(t, unknown, changed)
	guest.WantConsistentFinalPlan(t, unknown, keeping(nil))
}

func TestReinstallRefusesOwnVolumeByID(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest, changed := reinstalled(t, lab)
	changed["mount_points"] = object{"mp0": data(nil), "mp1": object{"volume": "local-lvm:vm-20000-disk-2", "path": "/cache"}}
	wantRefused(t, guest, changed, "mount_points.mp1.volume", "names one of its own volumes")
}

func TestReinstallIgnoresTheSnapshotOfARunningBackup(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	apply(t, guest, keeping(object{"power": "running"}))
	held := lab.Hold(t, pvelab.TaskFault{Type: "vzdump"})
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/nodes/pve1/vzdump", map[string]any{"vmid": 20000, "storage": "local", "mode": "snapshot"}, nil))
	protocol.Must(t, lab.Faults().Reached(t.Context(), held))
	if snapshots := fmt.Sprint(do(t, lab, "GET", guestPath+"/snapshot")); !strings.Contains(snapshots, "vzdump") {
		t.Fatalf("the backup has no snapshot: %s", snapshots)
	}
	lab.NextRun(t)
	if plan, diagnostics := guest.Plan(t, keeping(object{"power": "running", "template": newTemplate})); plan == nil {
		t.Error(diagnostics)
	}
}
