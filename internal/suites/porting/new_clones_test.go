package porting_test

import (
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/convert"
)

const templateKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJmQ3w5nVb0c1m0Yx8n1m2m3n4o5p6q7r8s9t0u1v2w3 admin"

// settingsOf parses a guest's configuration from words of the form key=value.
func settingsOf(text string) map[string]string {
	all := map[string]string{}
	for word := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(word, "=")
		all[key] = value
	}
	return all
}

const (
	unusualVM = `scsi0=local-lvm:1,cache=unsafe,backup=0,replicate=0,aio=threads,discard=on,ssd=1,iothread=1,serial=base,iops_rd=500
		net0=e1000,bridge=vmbr0,firewall=1,mtu=1400,rate=10,queues=2,tag=50,link_down=1,trunks=10;20 net1=virtio,bridge=vmbr0
		cpu=host,flags=+aes,hidden=1 cores=3 sockets=2 numa=1 cpulimit=2 memory=2048 balloon=1024 shares=500 agent=1,fstrim_cloned_disks=1,type=isa
		scsihw=virtio-scsi-single ostype=l24 serial0=socket serial1=socket startup=order=3,up=10 tags=base protection=1 tablet=0 hotplug=disk
		ide2=local-lvm:cloudinit ciuser=admin nameserver=10.9.9.9 ipconfig0=ip=dhcp,ip6=auto`
	unusualContainer = `rootfs=local-lvm:1 net0=name=eth0,bridge=vmbr0,firewall=1,mtu=1400,rate=10,tag=50 net1=name=eth1,bridge=vmbr0
		cores=3 cpulimit=2 memory=2048 swap=256 protection=1 onboot=1 tty=4 tags=base`
)

// oldClone is a clone of an unusual template. No old provider runs here: written follows from reading its source.
type oldClone struct {
	typ, body string
	// written is the clone's configuration after the old provider has created it.
	written string
	// reported has the attributes of the report by the settings in which a new clone differs from that.
	reported map[string]string
}

// In bpg/proxmox 0.111.1, vmCreateClone writes the VM, with GetNetworkDeviceObjects and vmGetCloudInitConfig. UpdateClone
// merges the disks of GetDiskDeviceObjects into the template's with MergeWith.
const (
	bpgBody = `name = "web"; node_name = "pve1"; started = false; clone { vm_id = 9060 }; cpu { cores = 2 }; memory { dedicated = 1024 }; ` +
		`agent { enabled = true }; operating_system {}; serial_device {}; startup { order = 1 }; initialization {; ip_config {; ipv4 { address = "dhcp" }; }; }; `
	bpgWritten = `scsi0=local-lvm:2,cache=none,backup=1,replicate=1,aio=io_uring,discard=ignore,ssd=0,iothread=0,iops_rd=500
		net0=virtio,bridge=vmbr0,firewall=0 cpu=qemu64 cores=2 sockets=1 numa=0 cpulimit=2 memory=1024 balloon=0 shares=500
		agent=1,fstrim_cloned_disks=0,type=virtio scsihw=virtio-scsi-single ostype=other serial0=socket startup=order=1 tags=base protection=1
		tablet=0 hotplug=disk ide2=local-lvm:cloudinit ciuser=admin nameserver=10.9.9.9 ipconfig0=ip=dhcp onboot=1`
)

var bpgReported = settingsOf(`scsi0.aio=disks.aio scsi0.serial=disks.serial net0.mtu=network.mtu net0.rate=network.rate_mbps net0.queues=network.queues
	net0.trunks=network.trunks cpu.flags=cpu.flags cpu.hidden=cpu.hidden agent.type=agent.type startup.up=startup.up_seconds ipconfig0.ip6=cloud_init.interfaces.ipv6`)

var oldClones = map[string]oldClone{
	"bpg": {bpg + "vm", bpgBody + `disk {; interface = "scsi0"; size = 2; }; network_device {}`, bpgWritten, bpgReported},
	"bpg with computed slots": {
		bpg + "vm", bpgBody + `dynamic "disk" {; for_each = { scsi0 = 2 }; content {; interface = disk.key; size = disk.value; }; }; ` +
			`dynamic "network_device" {; for_each = ["vmbr0"]; content { bridge = network_device.value }; }`,
		bpgWritten, bpgReported,
	},
	// containerCreateClone writes it.
	"bpg's container": {
		bpg + "container", `node_name = "pve1"; started = false; clone { vm_id = 9061 }; cpu { cores = 2 }; memory { swap = 128 }; network_interface { name = "eth0" }`,
		`rootfs=local-lvm:1 net0=name=eth0,bridge=vmbr0,firewall=0 cores=2 memory=512 swap=128 protection=0 onboot=1 tty=4 tags=base`,
		settingsOf(`net0.mtu=network.mtu net0.rate=network.rate_mbps cpulimit=cpu.limit protection=protection`),
	},
	// In Telmate/proxmox 3.0.2, resourceVmQemuCreate passes all arguments to ConfigQemu.mapToApiUpdate of proxmox-api-go. That
	// calls qemuDisk.mapToApiValues, QemuNetworkInterface.mapToApi, QemuCPU.mapToApiUpdate, QemuMemory.mapToAPI and CloudInit.mapToAPI.
	"Telmate": {
		"proxmox_vm_qemu", `name = "web"; target_node = "pve1"; power_state = "stopped"; clone_id = 9060; agent = 1; cpu { cores = 2 }; ipconfig0 = "ip=dhcp"; ` +
			`disks {; scsi {; scsi0 {; disk {; storage = "local-lvm"; size = "2G"; }; }; }; ide {; ide2 {; cloudinit { storage = "local-lvm" }; }; }; }; ` +
			`network {; id = 0; model = "virtio"; bridge = "vmbr0"; }`,
		`scsi0=local-lvm:2,replicate=0 net0=virtio,bridge=vmbr0,trunks=10;20 cpu=host cores=2 sockets=1 numa=0 memory=512 balloon=0
			agent=1,fstrim_cloned_disks=1,type=isa scsihw=lsi ostype=l24 bios=seabios protection=0 tablet=1 kvm=1 hotplug=network,disk,usb
			ide2=local-lvm:cloudinit ipconfig0=ip=dhcp ciupgrade=0`,
		settingsOf(`scsi0.aio=disks.aio scsi0.cache=disks.cache scsi0.serial=disks.serial scsi0.iops_rd=disks.limits net0.mtu=network.mtu
			net0.rate=network.rate_mbps net0.queues=network.queues cpu.flags=cpu.flags cpu.hidden=cpu.hidden cpulimit=cpu.limit shares=memory.shares
			startup.order=startup startup.up=startup tags=tags tablet=tablet hotplug=hotplug ciuser=cloud_init.user nameserver=cloud_init.dns.servers
			ipconfig0.ip6=cloud_init.interfaces.ipv6`),
	},
	// resourceLxcCreate passes all arguments to ConfigLxc.UpdateConfig.
	"Telmate's container": {
		"proxmox_lxc", `target_node = "pve1"; hostname = "web"; clone = 9061; full = true; rootfs {; storage = "local-lvm"; size = "1G"; }; ` +
			`network {; name = "eth0"; bridge = "vmbr0"; }`,
		`rootfs=local-lvm:1 net0=name=eth0,bridge=vmbr0 net1=name=eth1,bridge=vmbr0 cores=3 cpulimit=0 cpuunits=1024 memory=512 swap=0 protection=0 onboot=0 tty=2`,
		settingsOf(`net0.mtu=network.mtu net0.rate=network.rate_mbps net0.tag=network.vlan cpulimit=cpu.limit tty=console tags=tags`),
	},
}

// addGuest creates a guest from settings in PVE's syntax.
func addGuest(t *testing.T, lab *protocol.Lab, vmid int, text string, more byhand.Params) {
	t.Helper()
	kind, params := "qemu", byhand.Params{"vmid": vmid, "name": "web"}
	if strings.Contains(text, "rootfs=") {
		kind, params = "lxc", byhand.Params{"vmid": vmid, "hostname": "web", "ostemplate": osTemplate, "unprivileged": 1}
	}
	for key, value := range settingsOf(text) {
		params[key] = value
	}
	maps.Copy(params, more)
	post(t, lab, "/nodes/pve1/"+kind, params)
}

func addUnusualTemplates(t *testing.T, lab *protocol.Lab, more byhand.Params) {
	t.Helper()
	addGuest(t, lab, vmTemplate, unusualVM, more)
	post(t, lab, fmt.Sprintf("/nodes/pve1/qemu/%d/template", vmTemplate), nil)
	addGuest(t, lab, containerTemplate, unusualContainer, nil)
	protocol.Must(t, lab.Hand.MakeContainerTemplate(t.Context(), "pve1", containerTemplate))
}

var (
	// identifies matches the settings in which any two guests differ.
	identifies = regexp.MustCompile(`^(digest|description|meta|name|hostname|smbios1|vmgenid|boot|scsi0|ide2|rootfs|.*\.(hwaddr|size))$`)
	macAddress = regexp.MustCompile(`=(\w\w:){5}\w\w`)
	// pveDefaults are the values that mean the same as none.
	pveDefaults = settingsOf(`cache=none backup=1 replicate=1 aio=io_uring discard=ignore ssd=0 iothread=0 firewall=0 link_down=0 sockets=1 numa=0 cpulimit=0
		fstrim_cloned_disks=0 type=virtio protection=0 onboot=0 tablet=1 kvm=1 bios=seabios hotplug=network,disk,usb tty=2`)
)

// meaningOf returns the settings of a guest, with the properties of a key as "key.property", and without defaults.
func meaningOf(config map[string]string) map[string]string {
	all := map[string]string{}
	for key, value := range config {
		parts := strings.Split(value, ",")
		if key == "hotplug" || identifies.MatchString(key) && !strings.Contains(value, "local-lvm:") {
			parts = []string{strings.ReplaceAll(value, "=", "")}
		}
		for _, part := range parts {
			if !strings.HasPrefix(part, "hwaddr=") {
				part = macAddress.ReplaceAllString(part, "")
			}
			path := key
			name, text, isNamed := strings.Cut(part, "=")
			if !isNamed || name == "enabled" || name == "cputype" {
				name, text = key, part[strings.Index(part, "=")+1:]
			} else {
				path += "." + name
			}
			if !identifies.MatchString(path) && pveDefaults[name] != text {
				all[path] = text
			}
		}
	}
	return all
}

// reportedIn returns the attributes that a report names as coming from the template.
func reportedIn(findings []convert.Finding) (attributes []string) {
	for _, finding := range findings {
		_, list, _ := strings.Cut(finding.Message, " reset them: ")
		list, _, _ = strings.Cut(list, ". ")
		for _, group := range regexp.MustCompile(`(\w+)(?: \((.*?)\))?`).FindAllStringSubmatch(list, -1) {
			for name := range strings.SplitSeq(group[2], ", ") {
				attributes = append(attributes, strings.TrimSuffix(group[1]+"."+name, "."))
			}
		}
	}
	return attributes
}

// TestNewCloneIsAsWithTheOldProvider checks that a converted clone differs from the old provider's only where the
// report says so, and that the switch leaves the old provider's clone as it is.
func TestNewCloneIsAsWithTheOldProvider(t *testing.T) {
	t.Parallel()
	for name, c := range oldClones {
		t.Run(name, func(t *testing.T) {
			const existing = first + 50
			lab := newLab(t)
			addUnusualTemplates(t, lab, nil)
			result := convertGuest(t, `resource "`+c.typ+`" "a" {; `+c.body+`; }`, nil)
			mustRun(t, lab.Manage(t, result.kind), result.before)
			addGuest(t, lab, existing, c.written, nil)
			old := configOf(t, lab, existing)

			got, want, reported := meaningOf(configOf(t, lab, first)), meaningOf(old), reportedIn(result.findings)
			for setting, attribute := range c.reported {
				if got[setting] == want[setting] || !slices.Contains(reported, attribute) {
					t.Errorf("%s is %q, and was %q. Want a difference, and %s among %q", setting, got[setting], want[setting], attribute, reported)
				}
				delete(got, setting)
				delete(want, setting)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("the new clone differs in settings that the report does not name:\n%s", diff)
			}

			guest, _ := lab.Move(t, c.typ, result.kind, fmt.Sprintf(`{"id": "%d", "name": "web", "hostname": "web", "initialization": [{"hostname": "web"}]}`, existing))
			if said := mustRun(t, guest, result.before).Planning; said.Contains("drop_inherited") || said.Contains("pending") {
				t.Errorf("the plan of the switch says: %s", said)
			}
			after := configOf(t, lab, existing)
			old["digest"], old["description"] = after["digest"], after["description"]
			if diff := cmp.Diff(old, after); diff != "" {
				t.Errorf("the switch has changed the guest:\n%s", diff)
			}
		})
	}
}

const lostLogin = "does not get the login of its template"

func templateLogin() byhand.Params {
	return byhand.Params{"sshkeys": strings.ReplaceAll(url.QueryEscape(templateKey), "+", "%20"), "protection": 0}
}

// TestConvertedSeedAndTheTemplatesLogin follows the to-do for a clone to which Proxmox VE passed its template's login.
func TestConvertedSeedAndTheTemplatesLogin(t *testing.T) {
	lab := newLab(t)
	addUnusualTemplates(t, lab, templateLogin())
	result := convertGuest(t, `resource "@file" "v" {; content_type = "snippets"; datastore_id = "local"; source_raw { data = file("a") }; }; `+
		bpgVM(`clone { vm_id = 9060 }; initialization {; vendor_data_file_id = @file.v.id; ip_config {; ipv4 { address = "10.0.0.5/24" }; }; }`), nil)
	if !slices.ContainsFunc(result.findings, func(finding convert.Finding) bool {
		return finding.Level == convert.ToDo && strings.HasSuffix(finding.Message, "user, ssh_keys, password_wo, dns.servers, dns.domain")
	}) {
		t.Errorf("no to-do names the login: %v", result.findings)
	}
	if said := mustRun(t, lab.Manage(t, result.kind), result.before).Planning; !said.Contains(lostLogin) {
		t.Errorf("the plan says: %s", said)
	}
	followed := result.before.Config.With(t, "name", "other").With(t, "seed.user", "admin").With(t, "seed.ssh_keys", []any{templateKey}).
		With(t, "seed.dns", object{"servers": []any{"10.9.9.9"}})
	if said := settle(t, lab.Manage(t, result.kind), followed, protocol.Create); said.Contains(lostLogin) {
		t.Errorf("the plan says: %s", said)
	}
}

func TestSeedWithoutTheTemplatesLogin(t *testing.T) {
	lab := newLab(t)
	addUnusualTemplates(t, lab, templateLogin())
	addGuest(t, lab, vmTemplate+2, "scsi0=local-lvm:1 ide2=local-lvm:cloudinit cipassword=a-secret-word", nil)
	post(t, lab, fmt.Sprintf("/nodes/pve1/qemu/%d/template", vmTemplate+2), nil)
	bare := object{"name": "web", "template": vmTemplate, "power": "stopped"}
	seeded := bare.With(t, "seed", object{"storage": "local", "vendor_data": "#cloud-config\npackages: [nginx]\n"})
	for name, c := range map[string]struct {
		config object
		warns  bool
	}{
		"keys of the template":     {seeded, true},
		"password of the template": {seeded.With(t, "template", vmTemplate+2), true},
		"only a user":              {seeded.With(t, "seed.user", "ops"), true},
		"no keys":                  {seeded.With(t, "seed.ssh_keys", []any{}), true},
		"no seed":                  {bare, false},
		"template without a login": {seeded.With(t, "template", 9000), false},
		"keys":                     {seeded.With(t, "seed.ssh_keys", []any{templateKey}), false},
		"password":                 {seeded.With(t, "seed.password_wo", "another-word").With(t, "seed.password_wo_version", 1), false},
		"user data":                {seeded.With(t, "seed.user_data", "#cloud-config\nssh_import_id: [gh:ops]\n"), false},
		"unknown user data":        {seeded.With(t, "seed.user_data", protocol.Unknown), false},
		"unknown keys":             {seeded.With(t, "seed.ssh_keys", protocol.Unknown), false},
	} {
		said := lab.Manage(t, "proxmox_vm").Save(t, protocol.Step{Config: c.config.With(t, "name", strings.ReplaceAll(name, " ", "-"))}).Planning
		if len(said.Errors()) > 0 || said.Contains(lostLogin) != c.warns {
			t.Errorf("%s: want the warning: %t, in: %s", name, c.warns, said)
		}
	}

	vm := lab.Manage(t, "proxmox_vm")
	settle(t, vm, bare, protocol.Create)
	for i, config := range []object{seeded, seeded.With(t, "seed.user_data", "#cloud-config\ntimezone: UTC\n")} {
		if said := settle(t, vm, config, protocol.Update); said.Contains(lostLogin) != (i == 0) {
			t.Errorf("plan %d says: %s", i, said)
		}
	}
}
