package remedies

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// configInPVE returns the guest's configuration, with its pending changes.
func configInPVE(u *user) map[string]string {
	var values map[string]any
	protocol.Must(u.t, u.lab.Hand.Call(u.t.Context(), http.MethodGet, u.path+"/config", nil, &values))
	config := map[string]string{}
	for key, value := range values {
		config[key] = fmt.Sprint(value)
	}
	delete(config, "digest")
	config["description"] = byhand.WithoutRecord(config["description"])
	return config
}

// stores checks that a key in PVE matches a pattern as a whole.
func stores(key, pattern string) action {
	return func(u *user) {
		if got := configInPVE(u)[key]; !regexp.MustCompile("^(" + pattern + ")$").MatchString(got) {
			u.t.Errorf("%s is %q, want %q", key, got, pattern)
		}
	}
}

// showsReverted checks the plan's result for a removed setting.
func showsReverted(at, want string) action {
	return func(u *user) {
		if all, _ := u.plan().After["reverted"].(object); all[at] != want {
			u.t.Errorf("the plan shows %v, want %s = %s", all, at, want)
		}
	}
}

// reverts applies a commit and takes it back, after which PVE must have the same texts as before.
func reverts(commit action, inPlan ...action) action {
	return func(u *user) {
		apply(u)
		config, before := u.config, configInPVE(u)
		do(later, commit, apply)(u)
		u.config = config
		do(do(inPlan...), appliesQuietly)(u)
		if after := configInPVE(u); !maps.Equal(before, after) {
			u.t.Errorf("the guest had\n%v\nand has\n%v", before, after)
		}
	}
}

func waitsFor(keys ...string) action { return has("reboot_required", fmt.Sprint(keys)) }

func templateHas(with params) action {
	return inPVE(http.MethodPut, "/nodes/pve1/qemu/9000/config", with)
}

var (
	clonedContainer = do(post("/nodes/pve1/lxc", params{
		"vmid": 8000, "ostemplate": osTemplate, "rootfs": "local-zfs:1", "memory": 2048, "unprivileged": 1, "net0": "name=eth0,bridge=vmbr0,ip=dhcp,ip6=auto",
		"mp0": "local-zfs:1,mp=/data", "env": "A=1\x00B=2",
	}), later, omit("template"), omit("network"), set("clone_from", 8000))
	templateDeleted = do(inPVE(http.MethodDelete, "/nodes/pve1/qemu/9000", nil), later)
)

func TestARevertUndoesACommit(t *testing.T) {
	t.Parallel()
	const address = "cloud_init.interfaces.net0.ipv4"
	auto, static := set("reboot", "auto"), object{"address": "10.0.0.11/24", "gateway": "10.0.0.1"}
	defaults := set("cpu.numa", false, "cloud_init.upgrade", true)
	for name, steps := range map[string]action{
		"settings":       do(auto, reverts(set("memory.mib", 4096, "cpu.type", "host"), showsReverted("memory.mib", "2048"), announces(restarted, cutsOff+`cpu.type = "x86-64-v2-AES"`))),
		"pending":        do(reverts(set("memory.mib", 4096, "bios", "ovmf"), announces()), waitsFor()),
		"spelled":        do(apply, defaults, apply, applied("cpu.numa", true, "cloud_init.upgrade", false), defaults, announces(), appliesQuietly, waitsFor()),
		"only device":    do(stopped, reverts(set("network.net0", object{"mtu": 1400, "bridge": "vmbr0"}), showsReverted("network.net0", "(the device stays)"), announces())),
		"second device":  do(stopped, reverts(set("network.net0.mtu", 1400, "network.net1.bridge", "vmbr1"), announces())),
		"boot disk":      do(stopped, reverts(set("disks.scsi0", object{"cache": "unsafe", "on_removal": "destroy"}), announces()), destroy),
		"DHCP":           do(templateHas(params{"ipconfig0": "ip=dhcp"}), reverts(set(address, static), showsReverted(address+".method", "dhcp"))),
		"static address": do(templateHas(params{"ipconfig0": "ip=10.0.0.7/24,gw=10.0.0.1"}), set(address, object{}), reverts(set(address+".method", "dhcp"))),
		"protection":     do(templateHas(params{"protection": 1, "tags": "backup"}), reverts(set("protection", false, "tags", list{"trial"}), announces())),
		"backup":         do(stopped, set("vmid", 20000), backedUp, reverts(set("memory.mib", 4096), announces())),
		"no refresh":     do(stopped, reverts(set("memory.mib", 4096), noRefresh)),
	} {
		t.Run(name, func(t *testing.T) { story(t, vm, steps) })
	}
	story(t, template, reverts(set("scsi_controller", "pvscsi"), showsReverted("scsi_controller", "virtio-scsi-single"), announces(cutsOff+`scsi_controller = "virtio-scsi-single"`)))
	story(t, container, clonedContainer, auto, reverts(set("memory.mib", 1024, "network.net0.ipv4", static, "environment", list{"A=3", "C=4"}), announces(restarted)))
}

func TestALegacyBootOrderReturnsAsAList(t *testing.T) {
	t.Parallel()
	story(t, vm, templateHas(params{"boot": "c", "bootdisk": "scsi0"}), stopped, applied("boot_order", list{"net0"}), omit("boot_order"), ends, stores("boot", "order=scsi0"))
}

func TestWithoutRecordAndSourceAGuestGetsDefaults(t *testing.T) {
	t.Parallel()
	isNamed := do(omit("cpu.type"), announces(resets+`cpu.type = "kvm64"`), planSays(`cpu.type = "host"`), appliesQuietly, stores("cpu", ""))
	story(t, vm, stopped, applied("cpu.type", "host"), withoutRecord, templateDeleted, isNamed)
	story(t, vm, stopped, apply, reimported, omit("template"), applied("cpu.type", "host"), withoutRecord, isNamed)
	story(t, vm, stopped, applied("tags", list{"web"}), withoutRecord, templateDeleted, omit("tags"), announces(resets+"tags = null"))
	story(t, container, applied("memory.mib", 1024), omit("memory"), showsReverted("memory.mib", "512"), announces())
	follow(t, vm, []remedy{{"A possibly inherited device", do(stopped, applied("network.net0.vlan", 20), withoutRecord, templateDeleted, omit("network")), either(set("network.net0", object{}))}})
}

func TestTheApplyRevertsOnlyToWhatThePlanShowed(t *testing.T) {
	t.Parallel()
	for _, meanwhile := range []action{templateHas(params{"memory": 1024}), templateDeleted} {
		story(t, vm, stopped, applied("memory.mib", 4096), withoutRecord, omit("memory"), func(u *user) {
			saved := u.plan()
			meanwhile(u)
			u.finish(saved).Errors().WantContains(u.t, protocol.SourceChanged)
		}, stores("memory", "4096"), ends)
	}
}

func TestAnUnrecordedSettingMovesToTheTemplateInOneRun(t *testing.T) {
	t.Parallel()
	story(t, vm, func(u *user) {
		base := u.another(template, set("memory.mib", 1024))
		do(later, applied("template", 9100, "memory.mib", 4096, "reboot", "auto"), withoutRecord, omit("memory"))(u)
		set("memory.mib", 4096)(base)
		first, starts := base.plan(), len(u.lab.PowerChanges())
		second := u.managed.Save(u.t, protocol.Step{Config: u.config})
		u.must(base.finish(first))
		if u.must(second.Apply(u.t)); len(u.lab.PowerChanges()) != starts {
			u.t.Error("the VM was restarted")
		}
	}, stores("memory", "4096"), isSettled)
}

// Early releases planned nothing when a bridge left the configuration, and kept it among the applied settings.
func TestABridgeStaysInTheStateOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	story(t, vm, applied("network.net0.bridge", "vmbr1"), func(u *user) { u.managed.SetPrivate(u.t, "returns", false) },
		omit("network.net0.bridge"), announces("keeps its value in Proxmox VE"), ends, stores("net0", ".*vmbr1.*"))
}

func TestThePlanNamesWhatAGuestLosesOfItsSource(t *testing.T) {
	t.Parallel()
	for _, power := range []action{do(), stopped, set("reboot", "auto")} {
		follow(t, vm, []remedy{{
			"set serial0 = {} in serial", do(power, applied("serial.serial0", object{}, "vga.type", "std"), omit("serial")), either(set("serial.serial0", object{})),
		}})
	}
	follow(t, vm, []remedy{
		{"An inherited device will be removed: net0", do(applied("network.net0", object{}, "network.net1.bridge", "vmbr1"), later, omit("network.net0")), either(do())},
		{"loses the tags backup", do(templateHas(params{"tags": "backup"}), apply, set("tags", list{"web"}), planSays("loses the tags")), either(set("tags", list{"web", "backup"}))},
	})
	data := set("mount_points.mp0.path", "/data")
	follow(t, container, []remedy{{`set mp0 = { path = "/data" } in mount_points`, do(clonedContainer, data, apply, omit("mount_points")), either(data)}})
	story(t, vm, stopped, applied("network.net0", object{}), omit("network"), set("drop_inherited", list{"net0"}), announces(), ends, stores("net0", ""))
	story(t, vm, omit("template"), stopped, applied("disks", template.config["disks"]), omit("disks"), announces("stays although its entry is deleted"), ends, stores("scsi0", ".+"), destroy)
}

func TestACloneKeepsTheVersionOfItsTPM(t *testing.T) {
	t.Parallel()
	const says = "Cannot change the version of an inherited TPM"
	source := func(u *user) { u.another(template, set("tpm", object{"version": "v1.2", "storage": "local-lvm"})) }
	follow(t, vm, []remedy{{says, do(source, later, set("template", 9100, "tpm.version", "v2.0"), planSays(says)), either(omit("tpm.version"))}})
}

func TestADefaultIsWrittenWhereItDoesNotApply(t *testing.T) {
	t.Parallel()
	story(t, vm, templateHas(params{"delete": "cpu"}), applied("reboot", "auto"), later,
		applied("cpu.type", "kvm64", "local_time", false, "tablet", true), stores("cpu", ""), stores("localtime", ""), stores("tablet", "1"),
		set("kvm", false, "os_type", "win11"), ends, stores("cpu", "kvm64"), stores("localtime", "0"), waitsFor(),
		omit("cpu"), ends, stores("cpu", ""))
}

func TestAContainerWaitsForARestart(t *testing.T) {
	t.Parallel()
	const ipv4, pending = "network.net0.ipv4", "Changes are pending until the container is rebooted"
	static, dhcp := set(ipv4, object{"address": "10.0.0.53/24"}), set(ipv4, object{"method": "dhcp"})
	awaits := func(keys ...string) action {
		return do(waitsFor(keys...), func(u *user) {
			if got := u.lab.AwaitingStart(20000); !slices.Equal(got, keys) {
				u.t.Errorf("%v wait in the lab, want %v", got, keys)
			}
		})
	}
	for name, test := range map[string]struct {
		first, edit action
		key         string
	}{
		"host name":     {static, set("hostname", "resolver"), "hostname"},
		"to DHCP":       {static, dhcp, "net0"},
		"from DHCP":     {dhcp, static, "net0"},
		"SLAAC":         {static, set("network.net0.ipv6.method", "auto"), "net0"},
		"renamed":       {dhcp, set("network.net0.name", "lan"), "net0"},
		"new interface": {static, set("network.net1", object{"bridge": "vmbr0", "ipv4": object{"method": "dhcp"}}), "net1"},
		"trunks":        {do(vlanAware, static), set("network.net0.trunks", list{"10"}), "net0"},
		"MTU":           {static, set("network.net0.mtu", 1400), "net0"},
		"MTU removed":   {set("network.net0.mtu", 1400), omit("network.net0.mtu"), "net0"},
		"new with MTU":  {static, set("network.net1", object{"bridge": "vmbr0", "mtu": 1400}), "net1"},
		"host-managed":  {dhcp, set("network.net0.host_managed", true), "net0"},
	} {
		t.Run(name, func(t *testing.T) {
			edited, restarts := do(set("reboot", "never"), test.first, apply, later, test.edit), do(set("reboot", "auto"), planSays("restarted"), appliesQuietly, awaits())
			story(t, container, edited, restarts)
			warning := pending
			if name == "to DHCP" || name == "renamed" {
				warning = awaitsDHCP
			}
			story(t, container, edited, planSays(warning), appliesQuietly, awaits(test.key), announces(), restarts)
		})
	}
	story(t, container, static, set("reboot", "auto"), reverts(do(set("network.net0.mtu", 1500), announces()), announces()), awaits())
	story(t, container, static, reverts(set("network.net0.mtu", 1400), announces()), awaits())
	toDHCP := do(set("reboot", "never"), static, apply, later, dhcp, planSays("no address from DHCP until"), apply, has("ipv4_address", "<nil>"))
	story(t, container, toDHCP, static, isNotTold(pending), ends, awaits())
	story(t, container, toDHCP, post("status/reboot", nil), later, awaits(), has("ipv4_address", "."))
	story(t, container, toDHCP, set("node", "pve2"), ends, awaits())
	story(t, container, static, applied("network.net0.host_managed", true), dhcp, isNotTold(pending), ends, awaits())
}

func TestAPendingBootOrderIsAnnounced(t *testing.T) {
	t.Parallel()
	follow(t, vm, []remedy{{
		"at its next start: boot_order", do(apply, later, set("boot_order", list{"net0", "scsi0"}), planSays("Changes are pending")), either(set("reboot", "auto")),
	}})
}

func TestEnvironmentAddsToAnImage(t *testing.T) {
	t.Parallel()
	fromImage := func(u *user) {
		pulled := u.another(image, set("content", "vztmpl", "oci_reference", "localhost/app:1"))
		set("template", pulled.managed.State["volume_id"], "reboot", "auto")(u)
	}
	const inherited = "PATH=[^\x00]+\x00"
	story(t, container, fromImage, set("environment", list{"TZ=UTC"}), ends, stores("env", inherited+"TZ=UTC\x00VERSION=[^\x00]+"),
		set("environment", list{"VERSION=9"}), announces(restarted), ends, stores("env", inherited+"VERSION=9"))
	story(t, container, fromImage, reverts(set("environment", list{"TZ=UTC"}), announces(restarted)))
	story(t, container, fromImage, applied("environment", list{"PATH=/bin"}), omit("environment"), planSays("has no PATH"))
}

func TestABootDiskOfAnotherResourceNeedsItsEntry(t *testing.T) {
	t.Parallel()
	var entry action
	bootsFromVolume := func(u *user) {
		entry = set("disks.scsi1.volume", u.another(volume).managed.State["volume_id"])
		do(entry, stopped, applied("boot_order", list{"scsi1"}), omit("disks"))(u)
	}
	kept := func(u *user) { entry(u) }
	follow(t, vm, []remedy{{"it is the boot disk", bootsFromVolume, either(kept, do(kept, applied("boot_order", list{"scsi0"}), omit("disks")))}})
}
