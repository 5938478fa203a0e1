package contract

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// subject is a configuration of a resource, whose attributes are tested one at a time.
type subject struct {
	// kind is the resource type without the provider's name. variant tells its subjects apart.
	kind, variant string
	config        o
	// only lists the attributes to test, with all below them. They are then left out by the subject
	// without such a list, unless again is set.
	only  []string
	again bool
	// samples replace the common ones, by the attribute's key without the resource.
	samples map[string]sample
	// history lists changes of the configuration that were applied, in turn, before the cases start.
	history []o

	// version is PVE's, and root is set if the provider logs in as root@pam.
	version string
	root    bool
	prepare setup
	// reads are the API paths that show the object and what could be harmed with it.
	reads []string
	// storesNothing is set for a resource that has no object in PVE.
	storesNothing bool
	// factsPerSetting is set for an object that cannot be imported. It is how many values in PVE
	// one setting may change.
	factsPerSetting int
	// edits are the unrelated changes to choose from.
	edits []edit

	leftOut []string
}

func (s *subject) resource() string { return "proxmox_" + s.kind }

func (s *subject) name() string { return strings.TrimSuffix(s.kind+"+"+s.variant, "+") }

// as returns another subject of the same resource, with some paths of the configuration changed.
func (s subject) as(variant string, changed o, only ...string) *subject {
	config := o{}
	for _, from := range []o{s.config, changed} {
		maps.Copy(config, from)
	}
	s.variant, s.config, s.only = variant, config, only
	return &s
}

// onPVE93 returns the subject for the attributes that need PVE 9.3.
func (s subject) onPVE93(changed o, only ...string) *subject {
	s.version = "9.3"
	return s.as("9.3", changed, only...)
}

// complete derives what follows from the schema and the other subjects.
func (s *subject) complete(schema []*tfprotov6.SchemaAttribute, others []*subject) {
	for _, each := range edits {
		root, _, _ := strings.Cut(each.path, ".")
		if slices.ContainsFunc(schema, func(a *tfprotov6.SchemaAttribute) bool { return a.Name == root }) {
			s.edits = append(slices.Clip(s.edits), each)
		}
	}
	for _, other := range others {
		if s.only == nil && other.kind == s.kind && !other.again {
			s.leftOut = append(s.leftOut, other.only...)
		}
	}
}

// tests reports whether the subject tests the attribute with a key.
func (s *subject) tests(key string) bool {
	covers := func(each string) bool {
		exact, isExact := strings.CutSuffix(each, "$")
		return key == s.kind+"."+exact || !isExact && within(key, s.kind+"."+each)
	}
	return (s.only == nil || slices.ContainsFunc(s.only, covers)) && !slices.ContainsFunc(s.leftOut, covers)
}

// enters reports whether the attribute with a key is needed to test others.
func (s *subject) enters(key string) bool {
	return s.tests(key) || slices.ContainsFunc(s.only, func(each string) bool {
		exact, _ := strings.CutSuffix(s.kind+"."+each, "$")
		return within(exact, key) || within(key, exact)
	})
}

const (
	osTemplate = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"
	diskImage  = "local:import/debian-13-genericcloud-amd64.qcow2"
)

// guestReads shows guests, their files and volumes, and what PVE deletes with them.
var guestReads = []string{
	guests, "/cluster/ha/resources", "/cluster/replication", "/nodes/pve1/storage/local-lvm/content", "/nodes/pve1/storage/local-zfs/content",
	"/nodes/pve1/storage/shared-nfs/content", "/nodes/pve1/storage/seeds/content",
}

func guestSubjects() []*subject {
	vm := subject{kind: "vm", root: true, reads: guestReads, config: o{
		"name": "web", "template": 9000, "storage": "local-zfs", "reboot": "auto", "replace": "auto",
	}}
	container := subject{kind: "container", root: true, reads: guestReads, config: o{
		"hostname": "web", "template": osTemplate, "root_volume": o{"storage": "local-zfs", "size_gib": 1}, "reboot": "auto", "replace": "auto",
	}}
	template := subject{kind: "template", root: true, reads: guestReads, config: o{
		"name": "golden", "storage": "local-zfs", "disks": o{"scsi0": o{"import_from": diskImage}, "scsi9": o{"size_gib": 1}}, "network": o{"net0": o{}},
	}}
	again := func(s *subject, samples map[string]sample, history ...o) *subject {
		s.again, s.samples, s.history = true, samples, history
		return s
	}
	onPVE8 := func(s *subject) *subject {
		s.version = "8.4"
		return s
	}
	onIDE := func(s *subject) *subject {
		s.samples = map[string]sample{"disks": {keys: []string{"ide1"}, content: o{"size_gib": 1}}}
		return s
	}
	detached := vm.as("detached", nil, "disks.attach")
	detached.history = []o{{"disks": o{"scsi3": o{"size_gib": 1}}}, {"disks": o{}}}
	destroyed := o{"size_gib": 1, "storage": "local-zfs", "on_removal": "destroy"}
	return []*subject{
		&vm, &container, &template, detached, onIDE(vm.as("ide", nil, "disks.model")), onIDE(template.as("ide", nil, "disks.model")),
		vm.onPVE93(nil, "agent.sync_time_on_resume", "replication.freeze_fs"), template.onPVE93(nil, "agent.sync_time_on_resume"),
		container.onPVE93(nil, "replication.freeze_fs"),
		onPVE8(vm.as("8.4", nil, "ha.group")), onPVE8(container.as("8.4", nil, "ha.group")),
		again(vm.as("pending", o{"reboot": "never"}, "cpu$", "memory$", "bios", "disks$", "serial$", "efi_disk$", "cloud_init$"), nil),
		again(container.as("pending", o{"reboot": "never"}, "features$", "mount_points$", "dns$", "hostname"), nil),
		again(vm.as("kept", o{"replace": nil}, "template", "disks.import_from"), nil),
		again(container.as("kept", o{"replace": nil}, "template", "clone_from"), nil),
		again(vm.as("inherited", nil, "disks$", "disks.size_gib", "disks.storage", "network$", "network.vlan", "network.bridge"), map[string]sample{
			"disks": {keys: []string{"scsi0"}, vary: "cache"}, "disks.size_gib": of(4, 5, 6, 7), "network": {keys: []string{"net0"}, vary: "vlan"},
		}),
		again(vm.as("destroying", nil, "disks$", "efi_disk$", "tpm$"), map[string]sample{
			"disks":    {keys: []string{"scsi1", "scsi2"}, content: destroyed, vary: "backup"},
			"efi_disk": {content: o{"on_removal": "destroy"}, vary: "storage"}, "tpm": {content: o{"on_removal": "destroy"}, vary: "storage", with: stopped},
		}),
		again(container.as("destroying", nil, "mount_points$"), map[string]sample{"mount_points": {keys: []string{"mp0", "mp1"}, content: destroyed, vary: "path"}}),
		again(vm.as("reinstalled", o{"reinstall": o{"trigger": "b"}}, "template", "reinstall.trigger"), nil, o{"reinstall.trigger": "a"}),
		again(container.as("setup", o{"reinstall": o{"trigger": "b"}, "setup": o{"script": "true"}}, "template", "reinstall.trigger"), nil, o{"reinstall.trigger": "a"}),
		again(container.as("reinstalled", o{"reinstall": o{"trigger": "b"}}, "template", "reinstall.trigger"), nil, o{"reinstall.trigger": "a"}),
	}
}

// files has a directory, and a server on the loopback interface that has a file at every URL.
type files struct{ dir, url string }

const fileContent = "an image"

func newFiles(t *testing.T) files {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body io.Writer = w
		switch r.URL.Path { // With an extension, the plan would reject these URLs without compression.
		case "/gz":
			packed := gzip.NewWriter(w)
			defer packed.Close()
			body = packed
		case "/zip":
			packed := zip.NewWriter(w)
			defer packed.Close()
			body, _ = packed.Create("one.iso")
		case "/tar":
			packed := tar.NewWriter(w)
			defer packed.Close()
			_ = packed.WriteHeader(&tar.Header{Name: "one.iso", Size: int64(len(fileContent))})
			body = packed
		}
		_, _ = io.WriteString(body, fileContent)
	}))
	t.Cleanup(server.Close)
	f := files{dir: t.TempDir(), url: server.URL}
	for _, name := range []string{"one.iso", "two.iso"} {
		protocol.Must(t, os.WriteFile(filepath.Join(f.dir, name), []byte(name), 0o600))
	}
	return f
}

// managed returns a setup that applies another resource.
func managed(kind string, config o) setup {
	return func(t testing.TB, lab *protocol.Lab) {
		if failed := lab.Manage(t, "proxmox_"+kind).Run(t, protocol.Step{Config: config}).Diagnostics().Errors(); len(failed) != 0 {
			t.Fatal(failed)
		}
	}
}

func managedVM(vmid int) setup {
	return managed("vm", o{"name": "host", "vmid": vmid, "storage": "local-lvm", "disks": o{"scsi0": o{"size_gib": 1}}, "network": o{"net0": o{}, "net1": o{}}})
}

// agentVM is a running managed VM with a guest agent.
func agentVM(vmid int) setup {
	return managed("vm", o{"name": "host", "vmid": vmid, "template": 9000, "storage": "local-lvm"})
}

// unmanagedVMs are two running VMs outside the provider's range.
var unmanagedVMs = all(
	post("/nodes/pve1/qemu", "vmid=110", "scsi0=local-zfs:1", "net0=virtio,bridge=vmbr0", "net1=virtio,bridge=vmbr0"), post("/nodes/pve1/qemu/110/status/start"),
	post("/nodes/pve1/qemu", "vmid=111", "scsi0=local-zfs:1", "net0=virtio,bridge=vmbr0", "net1=virtio,bridge=vmbr0"), post("/nodes/pve1/qemu/111/status/start"),
)

func firewallReads(at string) []string {
	return []string{at + "/firewall/options", at + "/firewall/rules", at + "/firewall/aliases", at + "/firewall/ipset/{name}"}
}

func otherSubjects(f files) []*subject {
	rule := o{"direction": "in", "action": "DROP", "source": "192.0.2.9"}
	firewall := subject{
		kind: "firewall", prepare: managedVM(20000), reads: firewallReads("/nodes/pve1/qemu/20000"), config: o{"scope": o{"vm": 20000}, "rules": []any{rule}},
		edits: []edit{
			{`aliases["unrelated"]`, func(n int) any { return "192.0.2." + plain(n+1) }},
			{`ip_sets["unrelated"]`, func(n int) any { return []any{"192.0.2." + plain(n+1)} }},
		},
	}
	cluster := firewall.as("cluster", o{"scope": o{"cluster": true}, "foreign": true}, "foreign", "accept_lockout_risk", "scope.cluster",
		"options.ebtables", "options.log_rate_limit", "options.policy_forward")
	cluster.prepare, cluster.reads = nil, firewallReads("/cluster")
	node := firewall.as("node", o{"scope": o{"node": "pve1"}, "foreign": true}, strings.Fields(`scope.node
		options.conntrack_allow_invalid options.conntrack_helpers options.conntrack_max options.conntrack_tcp_timeout_established_seconds
		options.conntrack_tcp_timeout_syn_recv_seconds options.log_conntrack options.log_level_forward options.nftables options.no_smurfs
		options.smurf_log_level options.synflood_burst options.synflood_protection options.synflood_rate options.tcp_flags options.tcp_flags_log_level`)...)
	node.prepare, node.reads, node.edits = nil, []string{"/nodes/{node}/firewall/options", "/nodes/{node}/firewall/rules"}, []edit{{"rules[0].comment", text}}
	group := node.as("group", o{"scope": o{"security_group": "web"}}, "scope.security_group", "comment")
	group.reads = []string{"/cluster/firewall/groups/{group}"}
	vnet := firewall.as("vnet", o{"scope": o{"vnet": "web"}, "foreign": true, "rules": []any{o{"direction": "forward", "action": "DROP"}}}, "scope.vnet")
	vnet.reads, vnet.edits = []string{"/cluster/sdn/vnets/{vnet}/firewall/options", "/cluster/sdn/vnets/{vnet}/firewall/rules"}, node.edits
	vnet.samples, vnet.prepare = map[string]sample{"scope.vnet": of("web", "db")}, all(
		post("/cluster/sdn/zones", "zone=lab", "type=simple"), post("/cluster/sdn/vnets", "vnet=web", "zone=lab"), post("/cluster/sdn/vnets", "vnet=db", "zone=lab"),
		call("PUT", "/cluster/sdn"))
	container := firewall.as("container", o{"scope": o{"container": 20000}}, "scope.container")
	container.reads, container.prepare = firewallReads("/nodes/pve1/lxc/20000"), nil

	image := subject{kind: "image", reads: []string{"/nodes/{node}/storage/local/content", "/nodes/pve1/storage/seeds/content"}, config: o{
		"storage": "local", "content": "iso", "url": f.url + "/one.iso",
	}}
	archive := func(format string) *subject {
		s := image.as(format, nil, "compression")
		s.again, s.samples = true, map[string]sample{"compression": of(format).and(o{"url": f.url + "/" + format, "file_name": "one.iso"})}
		return s
	}
	fence := subject{
		kind: "fence_action", prepare: unmanagedVMs, reads: []string{guests}, factsPerSetting: 1,
		config: o{"action": "vm.link-down", "node": "pve1", "vmid": 110, "foreign": true, "nics": []any{"net0"}, "unfence_on_destroy": true},
	}
	return []*subject{
		&firewall, cluster, node, group, vnet, container,
		&image, image.as("file", o{"url": nil}, "source_file"), image.as("appliance", o{"url": nil, "content": "vztmpl"}, "appliance"),
		image.as("oci", o{"url": nil, "content": "vztmpl"}, "oci_reference"), archive("zip"), archive("tar"),
		&fence,
		{kind: "volume", reads: guestReads, config: o{"name": "data", "storage": "shared-nfs", "size_gib": 1}},
		{kind: "seed_iso", reads: []string{"/nodes/{node}/storage/seeds/content", "/nodes/pve1/storage/local/content"}, config: o{"storage": "seeds"}},
		{kind: "snapshot", prepare: managedVM(20000), reads: []string{guests}, config: o{"name": "before", "vmid": 20000}},
		{kind: "guest_command", storesNothing: true, prepare: agentVM(20000), reads: []string{guests}, config: o{"vmid": 20000, "command": []any{"echo"}}},
		{kind: "connection", storesNothing: true, reads: []string{"/pools"}, config: o{}},
		{kind: "sdn_apply", storesNothing: true, reads: []string{"/cluster/sdn/zones"}, config: o{}},
	}
}
