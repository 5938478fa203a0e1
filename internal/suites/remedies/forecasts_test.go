package remedies

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/pvelab"
)

func ignoresChecks(checks ...forecast.Check) action {
	return func(u *user) {
		names := list{}
		for _, check := range checks {
			names = append(names, string(check))
		}
		u.lab.Reconfigure(u.t, object{"ignore_checks": names})
	}
}

// isForecast checks that the plan fails with words, and names the check that overrules it.
func isForecast(check forecast.Check, words string) action {
	return func(u *user) {
		u.plan().Planning.Errors().WantContains(u.t, words, fmt.Sprintf("add %q to the provider's ignore_checks", check))
	}
}

func withSourcedBridge(nodes ...string) action {
	return func(u *user) {
		for _, node := range nodes {
			protocol.Must(u.t, u.lab.Faults().AddSourcedBridge(node, "vmbr7"))
		}
	}
}

func withOfflineNode(node string) action {
	return do(func(u *user) { protocol.Must(u.t, u.lab.Faults().NodeOffline(node)) }, later)
}

// replicationErrors returns why the first job of the guest has failed, after it has had time to run.
func replicationErrors(u *user) string {
	time.Sleep(20 * time.Minute)
	var status struct {
		Error string `json:"error"`
	}
	_ = u.lab.Hand.Call(u.t.Context(), http.MethodGet, "/nodes/pve1/replication/20000-0/status", nil, &status) // Most guests have no job.
	return status.Error
}

// TestForecastsAreTrue overrules each forecast. The lab must then fail for the reason that the plan gave.
func TestForecastsAreTrue(t *testing.T) {
	t.Parallel()
	onlyReads := func(u *user) {
		u.lab.Restrict(u.t, map[string]string{"/": "VM.Audit Sys.Audit Datastore.Audit Pool.Audit SDN.Use"})
	}
	untested := slices.Clone(forecast.Checks)
	for _, test := range []struct {
		check forecast.Check
		subject
		situation     action
		says, labSays string
	}{
		{forecast.Bridge, vm, set("network.net0.bridge", "vmbr7"), "There is no bridge", "bridge 'vmbr7' does not exist"},
		{forecast.Bridge, container, do(apply, set("network.net0.bridge", "vmbr7")), "There is no bridge", "bridge 'vmbr7' does not exist"},
		{forecast.Cluster, vm, set("pool", "none"), "There is no pool", "pool 'none' does not exist"},
		{forecast.Cluster, template, set("pool", "none"), "There is no pool", "pool 'none' does not exist"},
		{forecast.Cluster, container, set("pool", "none"), "There is no pool", "pool 'none' does not exist"},
		{forecast.File, vm, set("cdrom.ide0.volume_id", "local:iso/none.iso"), "There is no image", "does not exist"},
		{forecast.File, template, set("disks.scsi0.import_from", "local:import/none.qcow2"), "There is no image", "none.qcow2"},
		{forecast.File, container, set("template", "local:vztmpl/none.tar.zst"), "There is no template", "does not exist"},
		{forecast.Migration, vm, do(applied("cdrom.ide0.volume_id", installer), set("node", "pve2")), "have to be ejected first", "cdrom"},
		{forecast.Migration, vm, do(applied("storage", "local-lvm"), inPVE(http.MethodPost, "snapshot", params{"snapname": "before"}), set("node", "pve2")), "snapshots", "snapshot"},
		{
			forecast.Migration, container,
			do(applied("root_volume.storage", "local-lvm"), inPVE(http.MethodPost, "snapshot", params{"snapname": "before"}), set("node", "pve2")), "cannot migrate snapshots", "snapshot",
		},
		{forecast.Privileges, vm, onlyReads, "the API token lacks", "Permission check failed"},
		{forecast.Privileges, template, onlyReads, "the API token lacks", "Permission check failed"},
		{forecast.Privileges, container, set("features.keyctl", true), "Only root@pam", "root@pam"},
		{forecast.Replication, vm, set("storage", "local-lvm", "replication.pve2", object{}), "cannot be replicated", "missing replicate feature"},
		{forecast.Replication, container, set("root_volume.storage", "local-lvm", "replication.pve2", object{}), "cannot be replicated", "missing replicate feature"},
		{forecast.Settings, vm, set("cpu.type", "pentium9"), "has no CPU type", "pentium9"},
		{forecast.Settings, vm, set("cpu.cores", 500), "Too many vCPUs", "vcpus allowed"},
		{forecast.Settings, template, set("disks.virtio0", object{"size_gib": 1, "storage": "local-zfs", "ssd": true}), "not supported on virtio", "ssd"},
		{forecast.Settings, container, set("network.net0.mtu", 9000), "exceeds its bridge's", "MTU"},
		{forecast.Settings, container, set("timezone", "US/Eastern"), "unknown time zone", "invalid time zone"},
		{forecast.Settings, container, do(apply, taint, set("timezone", "Europe/Munich")), "Europe/Munich is not among", "invalid time zone"},
		{forecast.Settings, container, secondEth0, "have the same name", "startup for container"},
		{forecast.Settings, container, do(apply, secondEth0), "both named eth0", "lxc-device"},
		{forecast.Settings, container, set("hostname", strings.Repeat("a", 65)), "host name is too long", "startup for container"},
		{forecast.Settings, container, set("root_volume.mount_options", list{"noexec"}), "Remove noexec", "startup for container"},
		{forecast.Settings, container, do(asRoot, set("passthrough.dev0.path", "/dev/fuse", "passthrough.dev1.path", "/dev/fuse")), "passed through twice", "startup for container"},
		{
			forecast.Settings, container, set("network.net0.host_managed", true, "network.net0.ipv4", object{"method": "dhcp", "gateway": "10.0.0.1"}),
			"needs a static address", "startup for container",
		},
		{forecast.Settings, container, do(apply, taint, fromOCIImage, set("unprivileged", false)), "cannot be created from an OCI image", "Invalid argument"},
		{forecast.Settings, container, do(apply, taint, fromOCIImage, set("network.net0.ipv6.method", "auto")), "cannot start with SLAAC", "SLAAC is not supported"},
		{forecast.Storage, container, do(apply, taint, set("root_volume.size_gib", 0.0625)), "smaller than its template", "tar xpf"},
		{forecast.Settings, vm, set("template", 9001, "boot_order", list{"scsi0"}), "has no boot device scsi0", "invalid bootorder"},
		{forecast.Settings, vm, set("drop_inherited", list{"net0"}, "boot_order", list{"scsi0", "net0"}), "has no boot device net0", "invalid bootorder"},
		{forecast.Settings, vm, do(apply, set("boot_order", list{"scsi0", "scsi1"})), "has no boot device scsi1", "invalid bootorder"},
		{forecast.Settings, template, do(apply, set("boot_order", list{"virtio0"})), "has no boot device virtio0", "invalid bootorder"},
		{forecast.Settings, vm, set("cpu.flags", list{"+avx2"}), "does not allow the CPU flag avx2", "must be a subset of"},
		{forecast.Settings, template, set("cpu.flags", list{"-vmx"}), "does not allow the CPU flag vmx", "must be a subset of"},
		{forecast.Settings, template, set("cpu.type", "pentium9"), "has no CPU type", "pentium9"},
		{forecast.Settings, vm, templateHas(params{"cores": "500"}), "configured or inherited", "vcpus allowed"},
		{forecast.Settings, vm, set("cpu.phys_bits", "30"), "a number from 32 to 52", "QEMU exited"},
		{forecast.Settings, vm, do(withoutFeature("avx2"), templateHas(params{"cpu": "x86-64-v3"})), "lacks avx2", "QEMU exited"},
		{forecast.Settings, vm, do(withoutFeature("sse4a"), apply, set("cpu.type", "EPYC-Rome", "reboot", "auto")), "lacks sse4a", "QEMU exited"},
		{forecast.Storage, vm, do(withThick, thickDisk(1000)), "too small for scsi1", "insufficient free space"},
		{forecast.Storage, vm, do(withThick, set("storage", "thick", "disks.scsi0.size_gib", 1000)), "too small for scsi0", "Insufficient free space"},
		{forecast.Storage, vm, do(withThick, thickDisk(1), apply, thickDisk(1000)), "is 1000 GiB in all", "Insufficient free space"},
		{forecast.Storage, template, do(withThickZFS, thickDisk(9000)), "too small for scsi1", "out of space"},
		{forecast.Storage, container, do(withThick, thickRoot(1000)), "too small for rootfs", "insufficient free space"},
		{forecast.Storage, vm, set("storage", "none"), "There is no storage", "storage 'none' does not exist"},
		{forecast.Storage, template, set("disks.scsi0.storage", "local"), "does not allow disk images", "does not support"},
		{forecast.Storage, container, set("root_volume", object{"storage": "local-lvm", "size_gib": 0}), "without a size", "size"},
	} {
		untested = slices.DeleteFunc(untested, func(check forecast.Check) bool { return check == test.check })
		t.Run(test.resource+"/"+test.says, func(t *testing.T) {
			t.Parallel()
			story(t, test.subject, test.situation, isForecast(test.check, test.says))
			story(t, test.subject, ignoresChecks(test.check), test.situation, func(u *user) {
				saved := u.plan()
				u.must(saved.Planning)
				saved.Planning.WantContains(u.t, test.says, "The ignored check")
				if failure := u.finish(saved).Errors().String() + replicationErrors(u); !strings.Contains(failure, test.labSays) {
					u.t.Errorf("the lab does not fail with %q: %s", test.labSays, failure)
				}
			})
		})
	}
	if len(untested) > 0 {
		t.Errorf("no case shows that these checks are true: %v", untested)
	}
}

func TestBridgeFromInterfacesD(t *testing.T) {
	t.Parallel()
	for _, s := range []subject{vm, template, container} {
		story(t, s, withSourcedBridge("pve1", "pve2"), set("network.net0.bridge", "vmbr7"),
			ignoresChecks(forecast.Storage), isForecast(forecast.Bridge, "interfaces.d"),
			ignoresChecks(forecast.Bridge), apply, isSettled, isNotTold("vmbr7"), applied("node", "pve2"), replace, apply, isSettled)
	}
}

func TestAnUnlistedBridgeIsKnownWhereTheGuestRunsWithIt(t *testing.T) {
	t.Parallel()
	for _, s := range []subject{vm, container} {
		runs := do(withSourcedBridge("pve1"), ignoresChecks(forecast.Bridge), applied("network.net0.bridge", "vmbr7"), ignoresChecks(), later)
		story(t, s, runs, set("network.net1.bridge", "vmbr7"), isNotTold("vmbr7"), apply, isSettled)
		story(t, s, runs, set("node", "pve2"), isForecast(forecast.Bridge, `no bridge "vmbr7" on node pve2`))
	}
}

func TestPlacementPrefersNodesWithoutForecasts(t *testing.T) {
	t.Parallel()
	for _, s := range []subject{vm, container} {
		story(t, s, ignoresChecks(forecast.Bridge), withListedBridge("pve2"),
			set("network.net0.bridge", "vmbr7", "placement", "spread", "allowed_nodes", list{"pve1", "pve2", "pve3"}),
			planSays("pve1: There is no bridge", "is created on pve2."), isNotTold("The ignored check"), apply, has("node", "pve2"))
	}
}

func withListedBridge(node string) action {
	return do(inPVE(http.MethodPost, "/nodes/"+node+"/network", params{"iface": "vmbr7", "type": "bridge", "autostart": "1"}), inPVE(http.MethodPut, "/nodes/"+node+"/network", nil))
}

// cannotBeIgnored checks that the plan fails with words, and does not advise ignore_checks.
func cannotBeIgnored(words string) action {
	return func(u *user) {
		if failed := u.plan().Planning.Errors(); !failed.Contains(words) || failed.Contains("ignore_checks") {
			u.t.Errorf("got %s, want an error that says %q and cannot be ignored", failed, words)
		}
	}
}

// Otherwise a replacement would destroy its guest for a creation that the provider itself rejects.
func TestWhatTheApplyRejectsCannotBeIgnored(t *testing.T) {
	t.Parallel()
	unmanagedVM := func(vmid string) action {
		return do(inPVE(http.MethodPost, "/nodes/pve1/qemu", params{"vmid": vmid}), later)
	}
	rejects := func(words string) action {
		return do(cannotBeIgnored(words), ignoresChecks(forecast.Checks...), cannotBeIgnored(words))
	}
	story(t, template, func(u *user) {
		for _, digit := range "0123456789" { // Templates reuse every free VMID.
			unmanagedVM("910" + string(digit))(u)
		}
	}, rejects("Cannot allocate a VMID"))
	for _, s := range []subject{vm, container} {
		reservesVMIDs := func(u *user) { u.lab.Reconfigure(u.t, object{"defaults": object{"node": "pve1", "pool": "terraform"}}) }
		story(t, s, reservesVMIDs, apply, unmanagedVM("20099"), taint, rejects("Cannot allocate a VMID"))
		story(t, s, apply, unmanagedVM("500"), set("rolling_update", object{"group": "web", "after_command": list{"true"}, "hook_vmid": 500}), rejects("after_command in VM 500"))
	}
	story(t, vm, apply, inPVE(http.MethodPut, "/nodes/pve1/qemu/9001/config", params{"ide0": installer + ",media=cdrom"}), later,
		replaceable, set("template", 9001, "node", "pve2"), rejects("Cannot clone template 9001 to pve2"), applied("node", "pve1"), isSettled)
}

func TestIgnoredForecastSkipsNoGuard(t *testing.T) {
	t.Parallel()
	ignoresAll := ignoresChecks(forecast.Checks...)
	only := func(privileges string) action {
		return func(u *user) { u.lab.Restrict(u.t, map[string]string{"/": privileges}) }
	}
	for _, s := range []subject{vm, template, container} {
		story(t, s, ignoresAll, only("VM.Audit Sys.Audit Datastore.Audit"), set("vmid", 500), cannotBeIgnored("outside the provider's VMID range"))
		story(t, s, ignoresAll, only("VM.Allocate Sys.Audit Datastore.Audit"), cannotBeIgnored("VM.Audit"))
	}
	story(t, vm, ignoresAll, applied("storage", "local-lvm", "cdrom.ide0.volume_id", installer),
		inPVE(http.MethodPost, "/nodes/pve1/qemu", params{"vmid": "500", "scsi0": "local-lvm:vm-20000-disk-0"}), later, set("node", "pve2"), cannotBeIgnored("VM 500"))
}

// replacedWhile applies a replacement, with an event right after its destroy. The apply must succeed, and warn with words.
func replacedWhile(event action, words string) action {
	return func(u *user) {
		saved := u.plan()
		u.must(saved.Planning)
		u.lab.Elsewhere(u.t)
		saved.ApplyDestroy(u.t)
		event(u)
		time.Sleep(time.Minute) // What the destroy has read expires.
		saved.ApplyChange(u.t, u.config)
		u.must(saved.Applying)
		saved.Applying.WantContains(u.t, words)
		u.lab.Faults().Clear()
		isSettled(u)
	}
}

func cannotList(path string) action {
	return func(u *user) {
		_, err := u.lab.Faults().Add(pvelab.Fault{Method: http.MethodGet, Path: path, Status: http.StatusInternalServerError, Text: "cannot list", Times: -1})
		protocol.Must(u.t, err)
	}
}

func TestNoForecastStopsAReplacementAfterItsDestroy(t *testing.T) {
	t.Parallel()
	const bridges, warned = "/nodes/pve1/network", `A guest is created although the check "bridge" did not pass`
	movesToInterfacesD := do(inPVE(http.MethodDelete, bridges+"/vmbr7", nil), inPVE(http.MethodPut, bridges, nil), withSourcedBridge("pve1"))
	for _, s := range []subject{vm, template, container} {
		name := "name"
		if s.resource == container.resource {
			name = "hostname"
		}
		stoppedUnlessTemplate := applied("power", "stopped") // The bridge of a running guest is no finding.
		if s.resource == template.resource {
			stoppedUnlessTemplate = do()
		}
		hasUnknownName := func(u *user) { u.next.Unknown = []string{name} }
		t.Run(s.resource, func(t *testing.T) {
			t.Parallel()
			story(t, s, withListedBridge("pve1"), applied("network.net0.bridge", "vmbr7"),
				taint, replacedWhile(cannotList(bridges), warned),
				replace, set(name, "renamed"), replacedWhile(cannotList(bridges), warned),
				replace, hasUnknownName, set(name, "random"), replacedWhile(cannotList(bridges), warned),
				stoppedUnlessTemplate, replace, replacedWhile(do(movesToInterfacesD, func(u *user) {
					time.Sleep(time.Minute)
					_, said := u.lab.Manage(u.t, s.resource).Plan(u.t, u.config.With(u.t, name, "other"))
					said.Errors().WantContains(u.t, "There is no bridge") // That guest has no predecessor.
				}), warned),
				replace, isForecast(forecast.Bridge, "There is no bridge"))
		})
	}
}

func TestFailedReadOfACheckCostsNoGuest(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"/nodes/pve1/capabilities/qemu/cpu", "/nodes/pve1/storage/local/content"} {
		story(t, vm, applied("cpu.type", "host", "cdrom.ide0.volume_id", installer), replace, replacedWhile(cannotList(path), "cannot list"), has("status", "running"))
		timesOut := func(u *user) {
			_, err := u.lab.Faults().Add(pvelab.Fault{Method: http.MethodGet, Path: path, Delay: 300 * time.Second, Status: 596, Text: "Connection timed out", Times: -1})
			protocol.Must(u.t, err)
		}
		story(t, vm, applied("cpu.type", "host", "cdrom.ide0.volume_id", installer), replace, replacedWhile(timesOut, "timed out"), has("status", "running"))
	}
}

func TestOfflineReplicationTargetOnlyWarns(t *testing.T) {
	t.Parallel()
	for s, onZFS := range map[*subject]action{&vm: set("storage", "local-zfs"), &container: do()} {
		replicated := do(onZFS, set("replication.pve2", object{}))
		story(t, *s, replicated, withOfflineNode("pve2"), planSays("has no replica until"), apply, has("status", "running"), isSettled)
		story(t, *s, replicated, apply, replace, func(u *user) {
			saved := u.plan()
			withOfflineNode("pve2")(u)
			u.must(u.finish(saved))
		}, has("status", "running"), isSettled)
	}
}

// The destroy repeats the checks of its successor's storage and OS template, and has to leave out the ignored ones.
func TestIgnoredCheckDoesNotStopTheDestroy(t *testing.T) {
	t.Parallel()
	for check, edit := range map[forecast.Check]action{forecast.File: set("template", "local:vztmpl/none.tar.zst"), forecast.Storage: set("root_volume.storage", "none")} {
		story(t, container, applied("power", "stopped"), ignoresChecks(check), edit, replace, func(u *user) {
			u.finish(u.plan()).Errors().WantContains(u.t, "Cannot create")
		})
	}
}

func TestEmptyQcow2DiskOnBtrfsOnlyWarns(t *testing.T) {
	t.Parallel()
	disk := object{"storage": "local-btrfs", "format": "qcow2", "size_gib": 4}
	story(t, vm, func(u *user) { u.lab.DiskStorage("btrfs") }, set("disks.scsi1", disk), planSays("cannot keep its format"), apply, isSettled,
		set("disks.scsi0", disk), isForecast(forecast.Storage, "does not support the format"))
}

func TestReplacementWarnsOfIgnoredChecks(t *testing.T) {
	t.Parallel()
	const warned = `The ignored check "bridge" did not pass`
	for vmid, s := range map[int]subject{20050: vm, 9105: template, 20051: container} {
		story(t, s, replaceable, apply, set("vmid", vmid), ignoresChecks(forecast.Bridge), isNotTold("ignore"), set("network.net0.bridge", "vmbr7"), planSays(warned))
	}
}

func TestLargerRebuiltTemplateCostsNoGuest(t *testing.T) {
	t.Parallel()
	rollOut := func(source, size string) action {
		return do(applied(size, 10), set(source, 9100), replace, func(u *user) {
			u.next.Unknown = []string{source}
			said := u.finish(u.plan())
			u.must(said)
			said.WantContains(u.t, "gets a larger volume", "size_gib = 12")
		}, has("status", "running"), planSays("larger than configured"), applied(size, 12), isSettled)
	}
	story(t, vm, beside(template, set("disks.scsi0.size_gib", 12)), rollOut("template", "disks.scsi0.size_gib"))
	story(t, container, beside(container, set("as_template", true, "root_volume.size_gib", 12)), beside(container, set("as_template", true, "hostname", "small")),
		omit("template"), set("clone_from", 9101), rollOut("clone_from", "root_volume.size_gib"))
}
