package container_test

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// configOf reads a container's configuration directly from the API, with numbers as strings.
func configOf(t *testing.T, lab *protocol.Lab, vmid int) map[string]string {
	t.Helper()
	var values map[string]any
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, fmt.Sprintf("/nodes/pve1/lxc/%d/config", vmid), nil, &values))
	text := map[string]string{}
	for key, value := range values {
		text[key] = fmt.Sprint(value)
	}
	return text
}

// vmids returns the VMIDs of the containers on pve1.
func vmids(t *testing.T, lab *protocol.Lab) string {
	t.Helper()
	var listed []struct {
		VMID int `json:"vmid"`
	}
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/lxc", nil, &listed))
	return fmt.Sprint(listed)
}

// wantEmpty refreshes in a new run, and expects an empty plan.
func wantEmpty(t *testing.T, lab *protocol.Lab, guest *protocol.Resource, config object) {
	t.Helper()
	lab.NextRun(t)
	guest.WantEmpty(t, config)
}

// Volumes are grown, added and removed, interfaces are added, and settings revert to PVE's
// defaults. A volume is destroyed only if on_removal says so.
func TestChangesInPlace(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"storage": "local-lvm", "bridge": "vmbr0", "node": "pve1"})
	guest := lab.Manage(t, "proxmox_container")
	config := object{
		"hostname": "db", "template": oldTemplate, "power": "stopped", "timezone": "host", "cpu": object{"cores": 2}, "memory": object{"mib": 256.0},
		"mount_points": object{
			"mp0": object{"size_gib": 1.0, "path": "/data", "backup": true},
			"mp1": object{"size_gib": 1.0, "path": "/cache", "backup": false, "on_removal": "destroy"},
			"mp2": object{"size_gib": 1.0, "path": "/old", "backup": false},
		},
	}
	apply(t, guest, config)
	values := configOf(t, lab, 20000)
	if !strings.HasSuffix(values["rootfs"], ",size=4G") || !strings.HasPrefix(values["mp0"], "local-lvm:") || values["timezone"] != "host" {
		t.Errorf("configuration is %v, want a 4G rootfs, mp0 on local-lvm and the host's timezone", values)
	}
	wantEmpty(t, lab, guest, config)
	old, _, _ := strings.Cut(values["mp2"], ",")

	apply(t, guest, object{
		"hostname": "db", "template": oldTemplate, "power": "stopped", "root_volume": object{"size_gib": 5.0},
		"network": object{"net1": object{"vlan": 7}},
		"mount_points": object{
			"mp0": object{"size_gib": 2.0, "path": "/data", "backup": true},
			"mp3": object{"size_gib": 1.5, "path": "/new", "backup": true},
		},
	})
	values = configOf(t, lab, 20000)
	for key, part := range map[string]string{"rootfs": "size=5G", "mp0": "size=2G", "mp3": "mp=/new,backup=1,size=1536M", "net1": "name=eth1,bridge=vmbr0"} {
		if !strings.Contains(values[key], part) {
			t.Errorf("%s is %q, want it to contain %q", key, values[key], part)
		}
	}
	if values["memory"] != "512" {
		t.Errorf("memory is %s, want PVE's default of 512", values["memory"])
	}
	if values["cores"] != "" || values["timezone"] != "" || values["mp1"] != "" || values["mp2"] != "" {
		t.Errorf("settings that were removed from the configuration still exist: %v", values)
	}
	var unused []string
	for key, value := range values {
		if strings.HasPrefix(key, "unused") {
			unused = append(unused, value)
		}
	}
	if len(unused) != 1 || unused[0] != old {
		t.Errorf("detached volumes are %v, want only %s", unused, old)
	}
}

// reinstalled creates a stopped container that keeps mp0 in a reinstall, and returns it with a
// configuration that has another template.
func reinstalled(t *testing.T, lab *protocol.Lab) (guest *protocol.Resource, changed object) {
	t.Helper()
	guest = lab.Manage(t, "proxmox_container")
	apply(t, guest, keeping(nil))
	lab.NextRun(t)
	return guest, keeping(object{"template": newTemplate})
}

// wantRebuilt checks that the kept volume, and no other, is unchanged.
func wantRebuilt(t *testing.T, lab *protocol.Lab, before map[string]string) {
	t.Helper()
	after := lab.Contents(20000)
	if after["mp0"] != before["mp0"] || after["rootfs"] == before["rootfs"] || after["mp1"] == before["mp1"] {
		t.Errorf("volumes contain %v, before %v; want only mp0 unchanged", after, before)
	}
	if ids := vmids(t, lab); ids != "[{20000}]" {
		t.Errorf("got containers %s, want only 20000", ids)
	}
	if description := configOf(t, lab, 20000)["description"]; strings.Contains(description, "creating") {
		t.Errorf("the marker is still unfinished: %s", description)
	}
}

// A reinstall is one in-place update that the plan announces per volume. A trigger, including the
// first one, causes another.
func TestReinstallUpdatesInPlace(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest, changed := reinstalled(t, lab)
	before, uid := lab.Contents(20000), guest.State["uid"]
	plan, diagnostics := guest.Plan(t, changed)
	if plan == nil || len(plan.Replace) != 0 {
		t.Fatalf("got plan %v, want an in-place update: %s", plan, diagnostics)
	}
	plan.After.At(t, "reinstallation").Want(t, object{"rootfs": "rebuilt", "mp0": "kept", "mp1": "rebuilt"})
	diagnostics.Warnings().WantContains(t, "is reinstalled by this apply", "mp0: kept", "mp1: rebuilt", "rootfs: rebuilt")
	// The CLI would show an unknown map as if every device were removed.
	if devices, _ := plan.After["devices"].(object); devices["mp0"] != protocol.Unknown || devices["rootfs"] != protocol.Unknown {
		t.Errorf("the planned devices are %v, want each slot with an unknown value", plan.After["devices"])
	}
	if diagnostics := plan.Apply(t); len(diagnostics.Errors()) != 0 {
		t.Fatal(diagnostics)
	}
	wantRebuilt(t, lab, before)
	if guest.State["uid"] != uid || guest.State["provisioned"] != true {
		t.Errorf("state is %v, want the same uid and provisioned = true", guest.State)
	}
	wantEmpty(t, lab, guest, changed)

	trigger := func(text string) object {
		return keeping(object{"template": newTemplate, "reinstall": object{"erase": []any{"mp1"}, "trigger": text}})
	}
	before = lab.Contents(20000)
	apply(t, guest, trigger("1"))
	wantRebuilt(t, lab, before)
	before = lab.Contents(20000)
	apply(t, guest, trigger("2"))
	wantRebuilt(t, lab, before)
}

// Wherever a reinstall fails after the destroy, the kept data survives, the state shows that it is unfinished, and
// the next apply finishes it.
func TestFailedReinstallIsResumed(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]pvelab.Fault{
		"recreating":            {Method: http.MethodPost, Path: "/nodes/pve1/lxc", Skip: 1},
		"moving back":           {Method: http.MethodPost, Path: "/nodes/pve1/lxc/20001/move_volume"},
		"destroying the holder": {Method: http.MethodDelete, Path: "/nodes/pve1/lxc/20001"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := labWithVersion(t, "9.2")
			guest, changed := reinstalled(t, lab)
			before := lab.Contents(20000)
			fault.Status, fault.Text = http.StatusInternalServerError, "not now"
			lab.InjectFault(t, fault)
			diagnostics := guest.Apply(t, changed)
			if len(diagnostics.Errors()) == 0 {
				t.Fatal("the apply succeeded, want an error")
			}
			diagnostics.WantContains(t, "not now")

			lab.NextRun(t)
			diagnostics = guest.Refresh(t)
			if len(diagnostics.Errors()) != 0 || guest.State == nil || guest.State["provisioned"] != false {
				t.Fatalf("state is %v, want provisioned = false and no error: %s", guest.State, diagnostics)
			}
			if name == "recreating" {
				diagnostics.WantContains(t, `Container 20000 "db" is being reinstalled`, "container 20001", "The next apply resumes the reinstall")
			}
			apply(t, guest, changed)
			wantRebuilt(t, lab, before)
			wantEmpty(t, lab, guest, changed)
		})
	}
}

// An abandoned reinstall is destroyed together with its holder. It stays in the state as long as
// the holder cannot be read or destroyed.
func TestAbandonedReinstallDestroysHolder(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest, changed := reinstalled(t, lab)
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/lxc", Skip: 1, Status: http.StatusInternalServerError, Text: "not now"})
	guest.Apply(t, changed).WantContains(t, "not now")
	lab.NextRun(t)
	removeFault := lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: "/nodes/pve1/lxc/20001/.*", Status: http.StatusInternalServerError, Text: "no look", Times: -1})
	diagnostics := guest.Refresh(t)
	if len(diagnostics.Errors()) != 1 || guest.State == nil {
		t.Errorf("state is %v, want it kept, and exactly one error", guest.State)
	}
	diagnostics.WantContains(t, "check whether an unfinished reinstall left volumes of", "no look")
	removeFault()

	lab.NextRun(t)
	if diagnostics := guest.Refresh(t); len(diagnostics.Errors()) != 0 {
		t.Fatal(diagnostics)
	}
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodDelete, Path: "/nodes/pve1/lxc/20001", Status: http.StatusInternalServerError, Text: "not now"})
	guest.Apply(t, nil).WantContains(t, "destroy the temporary container that holds volumes of", "not now")
	if guest.State == nil {
		t.Fatal("the container was removed from the state, want it kept")
	}
	if diagnostics := guest.Apply(t, nil); len(diagnostics.Errors()) != 0 || vmids(t, lab) != "[]" {
		t.Errorf("got containers %s, want none and no error: %s", vmids(t, lab), diagnostics)
	}
}

// The container is destroyed outside Terraform during a reinstall, before its volume was moved. The
// user has to give up the data explicitly.
func TestMissingKeptVolumeStopsReinstall(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest, changed := reinstalled(t, lab)
	failReinstall(t, lab, guest, changed, movingToHolder)
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/lxc/20000", nil))

	lab.NextRun(t)
	guest.Refresh(t)
	guest.Apply(t, changed).WantContains(t, "a volume that is to be kept is missing", "take mp0 out of reinstall.keep")
	if guest.State == nil || vmids(t, lab) != "[{20001}]" {
		t.Fatalf("got containers %s and state %v, want only the holder, and the state kept", vmids(t, lab), guest.State)
	}

	lab.NextRun(t)
	changed["reinstall"] = object{"keep": []any{}}
	apply(t, guest, changed)
	if vmids(t, lab) != "[{20000}]" || lab.Contents(20000)["mp0"] == "" {
		t.Errorf("got containers %s with volumes %v, want only 20000, with an mp0", vmids(t, lab), lab.Contents(20000))
	}
	wantEmpty(t, lab, guest, changed)
}

// A deleted container is removed from the state with a warning.
func TestDeletedContainerLeavesState(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	apply(t, guest, placed(object{"node": "pve1", "power": "stopped"}))
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/lxc/20000", nil))
	lab.NextRun(t)
	guest.Refresh(t).Warnings().WantContains(t, "is gone", "unless restore_from names a backup")
	if guest.State != nil {
		t.Errorf("state is %v, want the container removed from it", guest.State)
	}
}

// DHCP addresses are read from the running container. If it does not report them, the last known
// ones are kept and the plan is empty.
func TestLeasedAddresses(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	config := placed(object{"node": "pve1", "network": object{
		"net0": object{"bridge": "vmbr0", "ipv4": object{"method": "dhcp"}},
		"net1": object{"bridge": "vmbr1", "ipv4": object{"address": "10.0.0.5/24"}},
	}})
	apply(t, guest, config)
	lab.NextRun(t)
	if diagnostics := guest.Refresh(t); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	addresses := func(slot string) string { return fmt.Sprint(guest.State.At(t, "addresses", slot)["ipv4"]) }
	leased := addresses("net0")
	if addresses("net1") != "[10.0.0.5]" || !strings.Contains(leased, ".") {
		t.Fatalf("addresses are %s and %s, want a lease and 10.0.0.5", leased, addresses("net1"))
	}
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: "/nodes/pve1/lxc/20000/interfaces", Status: http.StatusInternalServerError, Text: "no answer", Times: -1})
	wantEmpty(t, lab, guest, config)
	if addresses("net0") != leased {
		t.Errorf("net0 has %s, want the last known %s", addresses("net0"), leased)
	}
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc/20000/status/stop", byhand.Params{}))
	wantEmpty(t, lab, guest, config)
	if addresses("net1") != "[10.0.0.5]" {
		t.Errorf("net1 of the stopped container has %s, want 10.0.0.5", addresses("net1"))
	}
}

// With wait_for, a late lease is in the state after the apply, and so is a changed static address.
func TestAddressesAreAwaited(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	lab.Faults().LateLeases(fast * 3 * time.Second / 2)
	guest := lab.Manage(t, "proxmox_container")
	given := func(static string) object {
		return placed(object{"node": "pve1", "wait_for": "addresses", "network": object{
			"net0": object{"bridge": "vmbr0", "ipv4": object{"method": "dhcp"}},
			"net1": object{"bridge": "vmbr1", "ipv4": object{"address": static + "/24"}},
		}})
	}
	for _, static := range []string{"10.0.0.5", "10.0.0.6"} {
		apply(t, guest, given(static))
		leased, configured := guest.State.At(t, "addresses", "net0")["ipv4"], guest.State.At(t, "addresses", "net1")["ipv4"]
		if text := fmt.Sprint(leased); !strings.Contains(text, ".") || fmt.Sprint(configured) != "["+static+"]" || guest.State["addresses_stale"] != false {
			t.Errorf("addresses after the apply are %v and %v, want a lease and the configured one, not stale", leased, configured)
		}
	}
}

// A trigger that is added together with reinstall is only recorded, and the plan warns about that.
func TestFirstTriggerDoesNotReinstall(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	apply(t, guest, placed(object{"node": "pve1", "power": "stopped"}))
	before := lab.Contents(20000)
	guest.Apply(t, placed(object{"node": "pve1", "power": "stopped", "reinstall": object{"trigger": "1"}})).Warnings().WantContains(t, "is not reinstalled by this apply")
	if after := lab.Contents(20000); !maps.Equal(after, before) {
		t.Errorf("the container was reinstalled: %v, before %v", after, before)
	}
}
