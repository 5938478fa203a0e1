package generated_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tables"
)

// declaration is a parameter, or a property of its value, in PVE's API schema.
type declaration struct {
	Type, Alias, KeyAlias string
	Enum                  []string
	Minimum, Maximum      json.Number
	Format                json.RawMessage
	Optional              json.Number
	DefaultKey            json.Number `json:"default_key"`
	Items                 *declaration
}

// texts has values for the strings that the schema does not enumerate, by the name of the parameter or
// property. The lab rejects those that PVE would.
var texts = textsOf(`
	file volume: none cdrom local:iso/os.iso local:iso/OS.IMG local-lvm:1 local-lvm:0.5 local-lvm:cloudinit local:1 /dev/sdb /dev/disk/by-id/ata-x /srv/data
	size: 1G 1048577K
	affinity: 0 0-1,3
	boot legacy: cdn order=net0 order=scsi0;ide2
	order: net0 scsi0;net0 1 0
	bootdisk: scsi0
	bridge: vmbr0 vmbr1
	cputype cpu: host kvm64 x86-64-v2-AES
	flags: +aes -pcid;+pdpe1gb
	phys-bits: host 40
	hotplug: 0 1 disk network,usb,cpu cloudinit
	host: 01:00 0000:01:00.0;0000:02:00.0 spice 1234:5678 0x1234:0xabcd 1-2.3
	mapping dirid: gpu share
	vendor-id device-id sub-vendor-id sub-device-id: 0x10de
	machine type: q35 pc pc-q35-9.0 pc-i440fx-8.1+pve1 virt
	macaddr hwaddr: BC:24:11:00:00:01 bc:24:11:00:00:0a
	trunks: 10 10;20-30
	ip: dhcp manual 10.0.0.5/24 10.0.0.5/32
	gw nameserver: 10.0.0.1
	ip6: auto dhcp manual 2001:DB8::5/64
	gw6 nameserver: 2001:db8::1 10.0.0.1;10.0.0.2
	searchdomain hostname name: example.com A.Example.com eth0 a-1
	cpus hostnodes: 0 0-1;3
	serial: socket /dev/ttyS0 S%20N
	parallel: /dev/parport0
	uuid vmgenid: 5f0c1f3e-6a7b-4c8d-9e0f-000000000001 0
	wwn: 0x5000c500a1b2c3d4
	user network meta vendor hookscript: local:snippets/a.yaml
	startdate: now 2006-06-17 2006-06-17T16:01:21
	startup: 1 order=0 up=0 order=2,up=30,down=60 down=5
	tags: a A;b a.b+c _x
	sshkeys: ssh-ed25519%20AAAAC3NzaC1lZDI1NTE5AAAAIIa2Vv5rQ0XJ3kqD0Z8mVYw0m0Yk3m8t9Qe0m1u2v3w4%20ann%0A
	vmstatestorage storage fleecing: local-lvm local
	mp path: /data /dev/net/tun /data/ data
	mode: 0660 660
	mount: nfs nfs;cifs
	mountoptions: noatime nosuid;nodev
	timezone: host UTC Europe/Berlin
	env: A=b A=
	entrypoint: /sbin/init
	memory current: 16 2048
	nodes node exitnodes target: pve1 pve1,pve2
	rt-import: 65000:100 65001:2,65000:1
	schedule: daily */15 sat,sun
	content: iso images,rootdir none backup,snippets
	email mailto from-address contact: ann@example.com ann
	contact: b@example.com,A@example.com
	resources: vm:9000 9001 vm:9001,vm:9000
	nodes: pve2:1,pve1 pve1:0 pve3:1000
	issuer-url: https://id.example.com/a?b
	base_dn bind_dn group_dn: dc=example,dc=com CN=é
	sync_attributes: email=mail email=mail,firstname=givenName
	data: QT1i
	privs: VM.Audit Sys.Audit,VM.Audit
	server server1 server2 peers gateway: 192.0.2.1 a.example.com
`)

// workable limits the parameters for which PVE also stores values that cannot work, and that the
// provider rejects on purpose.
var workable = textsOf(`
	asn: 1 4294967295
	mtu: 576 1500 65520
	pool: terraform
	port: 1 8089 65535
`)

// deviceTexts has the values of PCI and USB mappings. An id in upper case matches no device, so the
// provider reads it as missing.
var deviceTexts = textsOf(`
	id subsystem-id: 10de:2231 1234:abcd
	path: 1-2.3 0000:01:00.0 0000:01:00 0000:01:00.0;0000:02:00.0
	node: pve1 pve2
`)

func textsOf(table string) map[string][]string {
	all := map[string][]string{}
	for line := range strings.Lines(table) {
		names, values, _ := strings.Cut(line, ": ")
		for name := range strings.FieldsSeq(names) {
			all[name] = append(all[name], strings.Fields(values)...)
		}
	}
	return all
}

// anyText has values for all strings.
var anyText = []string{"a", "Text_1", "two words", "1", "é", "${a}"}

// generator draws values of a call's parameters.
type generator struct {
	*rand.Rand
	parameters map[string]declaration
	// own has values that precede all others.
	own map[string][]string
	// formats are the property strings that the schema only names.
	formats map[string]map[string]declaration
}

func newGenerator(t *testing.T, seed uint64, call string) *generator {
	t.Helper()
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), parameters: map[string]declaration{}}
	for name, raw := range tables.Declared(t, 9, call) {
		var declared declaration
		protocol.Must(t, json.Unmarshal(raw, &declared))
		if !slices.Contains(notSettings, name) && !strings.Contains(call, "{"+name+"}") {
			g.parameters[name] = declared
		}
	}
	raw, err := os.ReadFile("../../../pvelab/internal/apischema/formats.json")
	protocol.Must(t, err)
	protocol.Must(t, json.Unmarshal(raw, &g.formats))
	return g
}

// notSettings are the parameters that are not stored, or that make a guest something else.
var notSettings = strings.Fields("node vmid delete digest revert force skiplock lock template unused[n] lock-token append pos")

func (g *generator) pick(values []string) string { return values[g.IntN(len(values))] }

// required draws the parameters that each request needs.
func (g *generator) required() map[string]string {
	params := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(g.parameters)) {
		if d := g.parameters[name]; d.Optional != "1" {
			params[name] = g.value(name, d)
		}
	}
	return params
}

func (g *generator) value(name string, d declaration) string {
	switch {
	case g.own[name] != nil:
		return g.pick(g.own[name])
	case workable[name] != nil:
		return g.pick(workable[name])
	case d.Items != nil:
		return g.value(name, *d.Items)
	case len(d.Enum) > 0:
		return g.pick(d.Enum)
	case d.Type == "boolean":
		return g.pick([]string{"0", "1"})
	case d.Type == "integer" || d.Type == "number":
		return g.pick(slices.DeleteFunc([]string{string(d.Minimum), string(d.Maximum), "0", "1", "3", "1.5", "512", "100000"}, func(n string) bool { return n == "" }))
	}
	if properties := g.propertiesOf(d); properties != nil {
		return g.propertyString(properties)
	}
	if known := texts[name]; known != nil {
		return g.pick(known)
	}
	return g.pick(anyText)
}

func (g *generator) propertiesOf(d declaration) (properties map[string]declaration) {
	var name string
	if json.Unmarshal(d.Format, &name) == nil {
		return g.formats[name]
	}
	_ = json.Unmarshal(d.Format, &properties) // A plain string has no format.
	return properties
}

// propertyString has the required properties, and about two others.
func (g *generator) propertyString(properties map[string]declaration) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		d := properties[name]
		isUsual := (d.DefaultKey == "1" || name == "bridge") && g.IntN(5) > 0
		if d.Alias == "" && name != "import-from" && (d.Optional != "1" || name == "path" || isUsual || g.IntN(len(properties)+1) < 2) {
			parts = append(parts, fmt.Sprintf("%s=%s", name, g.value(name, d)))
		}
	}
	return strings.Join(parts, ",")
}
