package remedies

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/pvelab"
)

// plansQuietly checks that a plan has no message at all.
func plansQuietly(u *user) {
	if said := u.plan().Planning; len(said) > 0 {
		u.t.Errorf("the plan says %s", said)
	}
}

var secondEth0 = set("network.net1", object{"bridge": "vmbr0", "name": "eth0"})

func fromOCIImage(u *user) {
	pulled := u.another(image, set("content", "vztmpl", "oci_reference", "localhost/app:1"))
	set("template", pulled.managed.State["volume_id"])(u)
}

// Each mistake fails the creation on the lab. It stops a replacement and a reinstall while the container still runs.
func TestContainerMistakesCostNoGuest(t *testing.T) {
	t.Parallel()
	slaac := set("network.net0.ipv6.method", "auto")
	for _, test := range []struct {
		check              forecast.Check
		mistake, neighbour action
		says, labSays      string
		// replaces is set if a reinstall cannot make the edit.
		replaces bool
	}{
		{forecast.Settings, set("timezone", "Etc/UTC"), set("timezone", "UTC"), `Set timezone = "UTC"`, "invalid time zone", false},
		{forecast.Settings, set("timezone", "Europe/Munich"), set("timezone", "Europe/Berlin"), "unknown time zone", "invalid time zone", false},
		{forecast.Settings, set("timezone", "Europe/Kiev"), set("timezone", "Europe/Kyiv"), "unknown time zone", "invalid time zone", false},
		{forecast.Settings, secondEth0, do(secondEth0, set("network.net1.name", "lan0")), "have the same name", "startup for container", false},
		{forecast.Settings, set("hostname", strings.Repeat("a", 65)), set("hostname", strings.Repeat("a", 64)), "too long", "startup for container", false},
		{forecast.Settings, do(fromOCIImage, slaac), do(fromOCIImage, slaac, set("network.net0.host_managed", false)), "cannot start with SLAAC", "SLAAC is not supported", false},
		{forecast.Settings, do(fromOCIImage, set("unprivileged", false)), set("unprivileged", false), "cannot be created from an OCI image", "Invalid argument", true},
		{forecast.Storage, set("root_volume.size_gib", 0.0625), set("root_volume.size_gib", 0.5), "smaller than its template", "tar xpf", false},
	} {
		t.Run(test.says, func(t *testing.T) {
			t.Parallel()
			story(t, container, ignoresChecks(test.check), test.mistake, planSays(test.says), failsInApply(test.labSays))
			story(t, container, test.neighbour, plansQuietly, apply, isSettled, replace, isNotTold(test.says), replace, apply, isSettled)
			story(t, container, apply, test.mistake, taint, isForecast(test.check, test.says))
			story(t, container, apply, test.mistake, withAnotherVMID, isForecast(test.check, test.says))
			if !test.replaces {
				story(t, container, applied("reinstall.trigger", "a"), test.mistake, set("reinstall.trigger", "b"), isForecast(test.check, test.says))
			}
		})
	}
}

func TestContainerInheritsALostHookScript(t *testing.T) {
	t.Parallel()
	const missing = "hook script is missing"
	lost := inPVE(http.MethodDelete, "/nodes/pve1/storage/local/content/"+hookScript, nil)
	cloned := do(asRoot, beside(container, set("as_template", true, "hook_script", hookScript)), omit("template"), set("clone_from", 9100))
	story(t, container, cloned, plansQuietly, apply, lost, isSettled, withAnotherVMID, planSays(missing), verbIs(protocol.Replace))
	story(t, container, cloned, lost, planSays(missing), failsInApply("hookscript error"))
	story(t, container, cloned, lost, set("power", "stopped"), plansQuietly, apply, isSettled)
	story(t, container, asRoot, applied("hook_script", hookScript, "reinstall.trigger", "a"), lost, set("reinstall.trigger", "b"), planSays(missing), verbIs(protocol.Update))
}

func TestContainerEstimatesOnlyWarn(t *testing.T) {
	t.Parallel()
	const mayNotFit, tooLittle = "may not fit into its root volume", "too little memory"
	onLVM := set("root_volume.storage", "local-lvm")
	story(t, container, onLVM, set("root_volume.size_gib", 0.375), planSays(mayNotFit, "at least 1"), failsInApply("Raise root_volume.size_gib"),
		set("root_volume.size_gib", 1), plansQuietly, apply, isSettled)
	story(t, container, onLVM, set("root_volume.size_gib", 0.5, "reinstall.trigger", "a"), planSays(mayNotFit), apply, isSettled,
		set("reinstall.trigger", "b"), isNotTold(mayNotFit), apply, isSettled)

	story(t, container, set("memory.mib", 16), planSays(tooLittle, "set it to 16384"), apply, isSettled,
		set("description", "Other edits pass."), plansQuietly, replace, isNotTold(tooLittle), set("memory.mib", 64), plansQuietly)
	story(t, container, fromOCIImage, set("memory.mib", 16), plansQuietly)
}

func TestRiskyContainerSettingsWarnWithoutAStart(t *testing.T) {
	t.Parallel()
	const nextStart = "The next start of the container would fail"
	story(t, container, set("power", "stopped"), secondEth0, planSays(nextStart), apply, isSettled,
		set("power", "running"), isForecast(forecast.Settings, "both named eth0"), applied("network.net1.name", "eth1"), isSettled)
	story(t, container, set("reinstall.trigger", "a"), apply, set("hostname", strings.Repeat("a", 65)), planSays(nextStart), apply, isSettled,
		set("reinstall.trigger", "b"), isForecast(forecast.Settings, "too long"))
}

// PVE detects the distribution at each start, and mounts a relative path below the root.
func TestOddContainerSettingsWork(t *testing.T) {
	t.Parallel()
	mount := object{"storage": "local-zfs", "size_gib": 1, "backup": true, "path": "data"}
	story(t, container, set("os_type", "ubuntu", "mount_points.mp0", mount), plansQuietly, apply, has("status", "running"), isSettled)
}

func TestContainerTextsThatPVERejects(t *testing.T) {
	t.Parallel()
	mountedAt := func(path string) action {
		return set("mount_points.mp0", object{"storage": "local-zfs", "size_gib": 1, "backup": true, "path": path})
	}
	follow(t, container, []remedy{
		{"must be a list of IP addresses", set("dns.servers", list{"10.0.0.256"}), either(set("dns.servers", list{"10.0.0.255", "fe80::1%eth0"}))},
		{"must be DNS names", set("dns.domain", "lab..example"), either(set("dns.domain", "lab.example a-b.example"))},
		{"must be a path without", mountedAt("/srv/../data"), either(mountedAt("/srv/..data"), mountedAt("/srv/.data"))},
	})
}

func TestFailedStartNamesTheEntrypoint(t *testing.T) {
	t.Parallel()
	const advice = "correct entrypoint"
	fails := func(u *user) protocol.Diagnostics {
		labtest.InjectTask(u.t, u.lab.Lab, pvelab.TaskFault{Type: "vzstart", Exit: "startup for container '20000' failed", Times: 1})
		return u.finish(u.plan()).Errors()
	}
	story(t, container, set("entrypoint", "/usr/bin/app --token hunter2"), func(u *user) {
		if said := fails(u); !said.Contains(advice) || said.Contains("hunter2") {
			u.t.Error(said)
		}
	}, omit("entrypoint"), apply, isSettled)
	story(t, container, func(u *user) {
		if said := fails(u); len(said) == 0 || said.Contains(advice) {
			u.t.Error(said)
		}
	})
}
