package remedies

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

const (
	looksUp     = "Removed settings get today's values of the "
	cannotRead  = "Cannot revert removed settings"
	containerCT = "/nodes/pve1/lxc/8000"
)

// withoutRecord leaves the state as an earlier release has written it.
func withoutRecord(u *user) { u.managed.SetPrivate(u.t, "inherited", nil) }

// killed applies the plan, and leaves the state as the CLI does if the provider dies at the end of the update.
func killed(u *user) {
	copied := *u.managed
	u.must(copied.Run(u.t, protocol.Step{Config: u.config}).Diagnostics())
	u.managed.LosePrivate()
}

func node(name string, isOnline bool) action {
	return func(u *user) {
		change := u.lab.Faults().NodeOffline
		if isOnline {
			change = u.lab.Faults().NodeOnline
		}
		protocol.Must(u.t, change(name))
		later(u)
	}
}

func templateIs(with params) action {
	with["vmid"] = 9000
	return do(templateDeleted, unmanagedVM(with), post("/nodes/pve1/qemu/9000/template", nil), later)
}

func TestARevertReadsTheSourceOnlyWithoutARecord(t *testing.T) {
	t.Parallel()
	reads := func(want int) action {
		return func(u *user) {
			count := func() int { return strings.Count(fmt.Sprint(u.lab.Requests()), "/qemu/9000/") }
			before := count()
			if u.plan(); count()-before != want {
				u.t.Errorf("the plan reads the template %d times, want %d", count()-before, want)
			}
		}
	}
	story(t, vm, stopped, applied("memory.mib", 4096), omit("memory"), reads(0), withoutRecord, reads(1), set("memory.mib", 1024), reads(0))
}

func TestAnOperatorsValueReturnsUnlessTheLineRepeatsIt(t *testing.T) {
	t.Parallel()
	byHand := do(stopped, apply, configured(params{"memory": 3072, "description": "notes"}), set("restore_marker", true), apply)
	story(t, vm, byHand, reverts(set("memory.mib", 4096, "description", "other"), announces()), reverts(set("memory.mib", 3072), announces()))
	story(t, vm, byHand, applied("memory.mib", 3072), omit("memory"), ends, stores("memory", "2048"))
	story(t, vm, stopped, applied("memory.mib", 4096), configured(params{"memory": 3072}), apply, omit("memory"), ends, stores("memory", "2048"))
	story(t, vm, stopped, applied("network.net1.bridge", "vmbr1"), configured(params{"net1": "virtio=BC:24:11:AA:00:01,bridge=vmbr1,rate=10"}),
		applied("network.net1.rate_mbps", 20), omit("network.net1.rate_mbps"), ends, stores("net1", ".*rate=10.*"))
	story(t, vm, byHand, reverts(set("memory.mib", 4096)), configured(params{"memory": 2048}), reverts(set("memory.mib", 2048), announces()))
	story(t, vm, stopped, templateHas(params{"delete": "net0"}), apply, configured(params{"net0": "virtio,bridge=vmbr0"}), reverts(set("network.net0.rate_mbps", 5), announces()),
		applied("network.net0", object{}), omit("network"), set("drop_inherited", list{"net0"}), announces(), ends, stores("net0", ""))
	story(t, template, apply, configured(params{"memory": 3072}), reverts(set("memory.mib", 4096), announces()))
	story(t, container, apply, configured(params{"memory": 3072}), reverts(set("memory.mib", 4096), announces()))
}

func TestARevertAfterTheRecordIsLost(t *testing.T) {
	t.Parallel()
	loses := func(u *user) { u.managed.LosePrivate() }
	for name, test := range map[string]struct {
		subject
		first action
		want  string
	}{"VM": {vm, stopped, "2048"}, "template": {template, do(), ""}, "container": {container, clonedContainer, "2048"}} {
		t.Run(name, func(t *testing.T) {
			reverted := do(omit("memory"), ends, stores("memory", "2048")) // A guest without a source is created with that.
			if test.want != "" {
				reverted = do(omit("memory"), planSays(looksUp), ends, stores("memory", test.want))
			}
			story(t, test.subject, test.first, apply, set("memory.mib", 8192), killed, apply, omit("memory"), isNotTold(looksUp), ends, stores("memory", "2048"))
			story(t, test.subject, test.first, applied("memory.mib", 8192), loses, reverted)
			story(t, test.subject, test.first, applied("memory.mib", 8192), loses, applied("tags", list{"web"}), reverted)
		})
	}
}

func TestALaterLineOfAGuestWithoutARecordNeedsNoSource(t *testing.T) {
	t.Parallel()
	older := do(stopped, applied("tags", list{"web"}), withoutRecord)
	story(t, vm, older, templateDeleted, reverts(set("memory.mib", 4096), announces()))
	story(t, vm, older, reverts(do(set("memory.mib", 2048), apply, templateDeleted), announces()))
	story(t, vm, stopped, applied("memory.mib", 4096), withoutRecord, omit("memory"), apply, templateDeleted, reverts(set("memory.mib", 2048), announces()))
}

func TestAnotherGuestIsNoSource(t *testing.T) {
	t.Parallel()
	const isGone = "is gone, and another guest has that VMID"
	windows := params{"vmid": 9000, "bios": "ovmf", "net0": "e1000,bridge=vmbr1,tag=99"}
	older := do(stopped, later, applied("bios", "seabios", "network.net0.vlan", 20), withoutRecord, omit("bios"), omit("network.net0.vlan"))
	story(t, vm, older, templateDeleted, unmanagedVM(windows), later, planSays(resets, isGone), ends, stores("bios", "seabios|"), stores("net0", "virtio=[^,]+,bridge=vmbr0"))
	story(t, vm, older, templateIs(windows), planSays(looksUp, keepsValues), ends, stores("bios", "seabios|"), stores("net0", "virtio=[^,]+,bridge=vmbr0,tag=99"))

	static := do(clonedContainer, applied("network.net0.ipv4.address", "10.0.0.5/24"), withoutRecord)
	unrelated := inPVE(http.MethodPut, containerCT+"/config", params{"net0": "name=eth0,bridge=vmbr0,ip=10.0.0.99/24"})
	for _, evidence := range []action{post(containerCT+"/status/start", nil), inPVE(http.MethodPut, containerCT+"/config", params{"ostype": "alpine"})} {
		story(t, container, static, unrelated, evidence, later, omit("network.net0.ipv4"), planSays(resets, isGone), ends, stores("net0", "[^/]+"))
	}
	story(t, vm, stopped, set("vmid", 20000), backedUp, loseState, applied("vmid", 20001, "name", "copy", "memory.mib", 4096), withoutRecord, prunedBackup,
		func(u *user) { u.path = "/nodes/pve1/qemu/20001" }, omit("memory"), planSays(resets, "is gone"), ends, stores("memory", ""))
}

func TestASourceThatCannotBeReachedFailsThePlan(t *testing.T) {
	t.Parallel()
	onOtherNode := do(post("/nodes/pve1/qemu/9000/migrate", params{"target": "pve3", "with-local-disks": 1}), later, node("pve3", false))
	situation := do(stopped, applied("memory.mib", 8192, "disks.scsi1", object{"size_gib": 1}), withoutRecord, onOtherNode)
	follow(t, vm, []remedy{{cannotRead, do(situation, omit("memory"), planSays("memory.mib = 8192")), either(
		set("memory.mib", 8192), set("memory.mib", 2048), do(node("pve3", true), apply, stores("memory", "2048")),
	)}})
	story(t, vm, situation, omit("disks"), isNotTold(cannotRead), ends)
}

func TestALineThatRepeatsAnImportedValueUnsetsIt(t *testing.T) {
	t.Parallel()
	imported := do(stopped, applied("startup.order", 3, "memory.mib", 4096), reimported, omit("template"), applied("tags", list{"web"}))
	story(t, vm, imported, omit("startup"), planSays(resets), ends, stores("startup", ""), reverts(set("startup.order", 5), announces()))
	story(t, vm, imported, applied("memory.mib", 8192), omit("memory"), announces(), ends, stores("memory", "4096"))
	story(t, vm, stopped, apply, reimported, omit("template"), applied("tags", list{"web"}), reverts(set("network.net0.mtu", 1400)))
}

func TestDeletingIgnoreChangesChangesNothing(t *testing.T) {
	t.Parallel()
	ignored := ignore("memory", "network")
	for _, s := range []subject{vm, container, template} {
		mayStayPending := set("reboot", "never")
		if s.resource == template.resource {
			mayStayPending = do()
		}
		story(t, s, mayStayPending, applied("memory.mib", 4096, "network.net1.bridge", "vmbr1"), later, func(u *user) {
			id := fmt.Sprint(u.managed.State["vmid"])
			do(loseState, imports(id))(u)
		}, omit("memory"), omit("network"), ignored, applied("tags", list{"web"}), configured(params{"memory": 6144}), applied("tags", list{"db"}),
			ignore(), announces(), isSettled, applied("tags", list{"web"}), stores("memory", "6144"), stores("net1", ".+"))
	}
	story(t, vm, applied("memory.mib", 4096), reimported, set("memory.mib", 1024), ignore("memory"), applied("tags", list{"web"}),
		omit("memory"), ignore(), announces(), ends, stores("memory", "4096"))
}

func TestOnlyTheDeletedAddressFamilyReturns(t *testing.T) {
	t.Parallel()
	const entry = "cloud_init.interfaces.net0"
	slaac := reverts(set(entry+".ipv6.method", "auto"), isNotTold(resets))
	story(t, vm, stopped, apply, configured(params{"ipconfig0": "ip=10.0.0.9/24,gw=10.0.0.1"}), reimported, omit("template"), apply, slaac)
	story(t, vm, stopped, templateHas(params{"ipconfig0": "ip=dhcp"}), applied(entry+".ipv6.method", "auto"), withoutRecord, templateDeleted,
		omit("cloud_init"), ends, stores("ipconfig0", "ip=dhcp"))
	story(t, vm, stopped, templateHas(params{"ipconfig0": "ip=dhcp"}), applied(entry+".ipv4.address", "10.0.0.9/24"),
		configured(params{"ipconfig0": "ip=10.0.0.9/24,gw=10.0.0.1,ip6=2001:db8::9/64"}), omit("cloud_init"), ends, stores("ipconfig0", "ip=dhcp,ip6=2001:db8::9/64"))
	story(t, vm, stopped, templateHas(params{"ipconfig0": "ip=10.0.0.7/24,gw=10.0.0.1"}), applied(entry+".ipv4.method", "dhcp"),
		applied(entry+".ipv4", object{"address": "10.0.1.9/24", "gateway": "10.0.1.1"}), omit("cloud_init"), ends, stores("ipconfig0", "ip=10.0.0.7/24,gw=10.0.0.1"))
}

func TestARevertLeavesAVMThatBoots(t *testing.T) {
	t.Parallel()
	ordered := applied("reboot", "auto", "wait_for", "agent", "boot_order", list{"ide2", "scsi0"})
	boots := do(omit("boot_order"), appliesQuietly, stores("boot", "order=.*scsi0.*"), post("agent/ping", nil))
	for name, situation := range map[string]action{
		"template deleted":    do(ordered, templateDeleted),
		"without a record":    do(ordered, withoutRecord, templateDeleted),
		"another bus":         do(later, ordered, withoutRecord, templateIs(params{"virtio0": "local-zfs:1", "net0": "virtio,bridge=vmbr0"})),
		"imported":            do(ordered, reimported, omit("template"), applied("tags", list{"web"})),
		"order without disks": do(templateHas(params{"boot": "order=net0"}), ordered),
	} {
		t.Run(name, func(t *testing.T) { story(t, vm, situation, boots) })
	}
	blank := object{"size_gib": 1, "storage": "local-zfs"}
	story(t, vm, omit("template"), stopped, applied("disks", object{"scsi0": blank, "scsi1": blank}, "boot_order", list{"scsi1"}),
		applied("cdrom.ide2.volume_id", installer), omit("boot_order"), ends, stores("boot", "order=scsi0;scsi1;ide2"))
	story(t, vm, asRoot, omit("template"), stopped, applied("pci.hostpci0.host", "0000:01:00.0", "network.net0.bridge", "vmbr0", "boot_order", list{"hostpci0"}),
		omit("boot_order"), ends, stores("boot", "order=hostpci0;net0"))
	story(t, vm, omit("template"), stopped, applied("disks.scsi0", blank, "bios", "ovmf", "efi_disk.storage", "local-zfs"), omit("bios"), ends, stores("bios", "ovmf"))
	story(t, vm, stopped, applied("bios", "ovmf", "efi_disk", object{}, "scsi_controller", "virtio-scsi-pci"), withoutRecord, templateDeleted,
		omit("bios"), omit("scsi_controller"), ends, stores("bios", "ovmf"), stores("scsihw", "virtio-scsi-pci"))
	follow(t, vm, []remedy{{"does not boot from its disks", do(stopped, apply, set("boot_order", list{})), either(set("boot_order", list{"scsi0"}), omit("boot_order"))}})
}

func TestARevertLeavesTheDisplayItsPort(t *testing.T) {
	t.Parallel()
	port, hasConsole := set("serial.serial0", object{}), do(stores("vga", "serial0"), stores("serial0", "socket"))
	story(t, vm, set("reboot", "auto"), reverts(port, announces()), hasConsole)
	story(t, vm, stopped, reverts(do(port, set("vga.type", "std")), announces()), hasConsole)
	story(t, vm, stopped, port, apply, withoutRecord, templateDeleted, omit("serial"), ends, hasConsole)
	story(t, vm, stopped, port, applied("vga.type", "std"), omit("serial"), apply, omit("vga"), showsReverted("vga.type", "std"), ends, stores("vga", "std|"))
	story(t, template, reverts(do(port, set("vga.type", "serial0")), announces()))
	for _, s := range []subject{vm, template} {
		plain := templateHas(params{"delete": "serial0,vga"})
		follow(t, s, []remedy{
			{"The display uses a serial port that the VM lacks", do(plain, port, applied("vga.type", "serial0"), omit("serial")), either(port, set("vga.type", "std"))},
			{"The display's serial port stays", do(plain, port, apply, configured(params{"vga": "serial0"}), omit("serial")), either(set("vga.type", "std"))},
		})
	}
}

func TestADeletedDeviceJoinsNoOtherNetwork(t *testing.T) {
	t.Parallel()
	const refusal = "A deleted network device would stay"
	entry := set("network.net0", object{"bridge": "vmbr1", "vlan": 66, "firewall": true, "link_down": true})
	situation := do(vlanAware, entry, apply, later, omit("network"), plans(protocol.Refused),
		planSays("join vmbr0 without a VLAN tag: net0 of", "leaves vmbr1", "VLAN tag 66", "firewall no longer", "link comes up"))
	ways := either(
		entry,
		do(set("drop_inherited", list{"net0"}), apply, stores("net0", "")),
		do(set("network.net0", object{}), apply, stores("net0", `(name=eth0,|virtio=[\w:]+,)bridge=vmbr0(,(hwaddr|ip6?|type)=[\w:]+)*`)),
	)
	follow(t, vm, []remedy{{refusal, situation, ways}})
	follow(t, container, []remedy{{refusal, do(clonedContainer, set("reboot", "never"), situation), ways}})
	story(t, vm, situation, inDestroy, destroy)
	renamed := do(vlanAware, applied("network.net0.vlan", 30), later, omit("network.net0"), set("network.net1", object{"bridge": "vmbr0", "vlan": 30}),
		planFails(refusal, "keeps no other of its present network devices", `list "net0" in drop_inherited`),
		set("drop_inherited", list{"net0"}), apply, isSettled, stores("net0", ""), stores("net1", ".*tag=30.*"))
	story(t, vm, renamed)
	story(t, container, clonedContainer, stopped, renamed)
	for option, value := range (object{"bridge": "vmbr1", "vlan": 66, "trunks": list{"10"}, "firewall": true, "link_down": true}) {
		story(t, vm, vlanAware, applied("network.net0."+option, value), set("network.net0", nil), plans(protocol.Refused), planSays(refusal))
	}
	story(t, vm, stopped, reverts(set("network.net0.bridge", "vmbr0"), announces()))
	story(t, vm, stopped, reverts(set("network.net0.rate_mbps", 10), announces()))
}

func TestADeletedPoolLineWarnsOnce(t *testing.T) {
	t.Parallel()
	const stays = "Removing pool does not move the guest"
	isIn := func(want string) action {
		return func(u *user) {
			var all []struct {
				VMID int
				Pool string
			}
			protocol.Must(u.t, u.lab.Hand.List(u.t.Context(), "/cluster/resources", params{"type": "vm"}, &all))
			if got := fmt.Sprint(all); !strings.Contains(got, fmt.Sprintf("{%v %s}", u.managed.State["vmid"], want)) {
				u.t.Errorf("the guest is not in the pool %q: %s", want, got)
			}
		}
	}
	pools := do(post("/pools", params{"poolid": "interns"}), post("/pools", params{"poolid": "staff"}))
	for _, s := range []subject{vm, container, template} {
		lent := do(pools, apply, later, applied("pool", "interns"), omit("pool"))
		follow(t, s, []remedy{{stays, lent, either(do(apply, isIn("interns")), do(applied("pool", ""), isIn(""), omit("pool")))}})
		withDefault := do(pools, provide("defaults.pool", "staff"))
		story(t, s, withDefault, applied("pool", ""), isIn(""), isSettled, later, inPVE(http.MethodPut, "/pools", params{"poolid": "interns", "vms": s.path[strings.LastIndex(s.path, "/")+1:]}), ends, isIn(""))
		story(t, s, withDefault, applied("pool", "staff"), omit("pool"), announces(), ends)
	}
}

func TestADefaultIsWrittenBesideAPrimaryGPU(t *testing.T) {
	t.Parallel()
	gpu := set("pci.hostpci0", object{"host": "0000:01:00.0", "primary_gpu": true})
	plain, defaults := do(asRoot, stopped, templateHas(params{"delete": "vga,cpu"}), apply), set("vga.type", "std", "cpu.hidden", false)
	isWritten := do(ends, stores("vga", "std"), stores("cpu", ".*hidden=0.*"))
	story(t, vm, plain, gpu, apply, defaults, isWritten, configured(params{"delete": "vga"}), isWritten,
		omit("vga"), omit("cpu"), showsReverted("vga.type", "none"), showsReverted("cpu.hidden", "true"), ends, stores("vga", ""), stores("cpu", "kvm64|"))
	story(t, vm, plain, defaults, apply, stores("vga", ""), stores("cpu", ""), gpu, isWritten)
	story(t, vm, plain, gpu, applied("vga.memory_mib", 32), applied("vga.type", "std"), stores("vga", "memory=32"), omit("vga.memory_mib"), ends, stores("vga", "std"))
	story(t, vm, plain, gpu, apply, reimported, has("vga.type", "none"), defaults, isWritten)
	story(t, vm, plain, configured(params{"smp": 2}), set("cpu.sockets", 1), ends, stores("sockets", "1"))
}

func TestAnUnfinishedGuestHasNoImportedValues(t *testing.T) {
	t.Parallel()
	story(t, vm, set("network.net0.vlan", 20), endsBeforeStart, reimported, apply, later,
		omit("network"), planSays("It loses the VLAN tag 20"), set("network.net0", object{}), ends, stores("net0", "virtio=[^,]+,bridge=vmbr0"))
}

func TestARestoredContainerGivesUpItsProtectionFirst(t *testing.T) {
	t.Parallel()
	story(t, container, set("vmid", 20000, "protection", true, "mount_points.mp0", object{"path": "/data", "size_gib": 1, "storage": "local-zfs", "backup": true}), backedUp,
		loseState, omit("template"), set("vmid", 20001, "hostname", "copy", "protection", false, "mount_points.mp0.read_only", true), ends)
}

func TestTheRecordHasNoUnconfiguredSecrets(t *testing.T) {
	t.Parallel()
	lacks := func(secrets ...string) action {
		return func(u *user) {
			record := u.managed.Private(u.t, "inherited")
			if !strings.Contains(record, "memory") {
				u.t.Errorf("the record is %s", record)
			}
			for _, secret := range secrets {
				if strings.Contains(record, secret) {
					u.t.Errorf("the record has %s", secret)
				}
			}
		}
	}
	secrets := lacks("cipassword", "in the notes", "B=2")
	story(t, vm, stopped, templateHas(params{"cipassword": "hunter22", "description": "a password in the notes"}), apply, secrets,
		reverts(set("description", "web")), secrets, reimported, secrets)
	story(t, container, clonedContainer, stopped, applied("environment", list{"A=3"}), secrets, reverts(set("environment", list{"A=3", "B=3"})), secrets)
}

// The CLI encodes the private state with base64, and the framework each key in it.
func TestTheRecordOfAVMIsSmall(t *testing.T) {
	t.Parallel()
	const limit = 1200
	isSmall := func(u *user) {
		inState := base64.StdEncoding.EncodedLen(len(`"inherited":"",`) + base64.StdEncoding.EncodedLen(len(u.managed.Private(u.t, "inherited"))))
		if u.t.Logf("the record takes %d bytes", inState); inState > limit {
			u.t.Errorf("the record takes more than %d bytes", limit)
		}
	}
	configured := applied("cpu", object{"cores": 4, "type": "host"}, "memory.mib", 4096, "disks.scsi0.size_gib", 20, "network.net0.vlan", 20,
		"cloud_init", object{"user": "ops", "interfaces": object{"net0": object{"ipv4": object{"address": "10.0.0.9/24", "gateway": "10.0.0.1"}}}})
	story(t, vm, configured, isSmall, withoutRecord, applied("tags", list{"web"}), isSmall, reimported, applied("tags", list{"db"}), isSmall)
}
