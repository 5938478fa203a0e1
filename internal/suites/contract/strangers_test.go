package contract

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// The names of other people's objects use all that their formats allow.
const (
	oddID      = "Odd_ID-9-"
	oddStorage = "Odd.Store_-cloudinit9"
	oddUser    = `Ö.d+d%41#?&=\'"!x@y@Odd.Realm_-9`
	oddPool    = "Odd.Pool_-9/A../B-"
	oddText    = `Ödd: 100% "a,b;c=d" #1 \n <&> ${x}`
	oddVM      = "/nodes/pve1/qemu/999999999"
	oddCT      = "/nodes/pve1/lxc/100"
)

func put(path string, params ...string) setup { return call(http.MethodPut, path, params...) }

// strangers adds an odd but valid object of somebody else to each list that the provider reads.
func strangers(t testing.TB, lab *protocol.Lab) {
	all(strangeAccess, strangeStorages, strangeGuests, strangeFiles, strangeFirewall, strangeNetworks, strangeServices, strangeHA)(t, lab)
}

var strangeAccess = all(
	post("/access/domains", "realm=Odd.Realm_-9", "type=openid", "issuer-url=https://sso.example.com", "client-id=0", "comment="+oddText),
	post("/access/groups", "groupid=.Odd..-", "comment="+oddText), post("/access/groups", "groupid=0"),
	post("/access/roles", "roleid=-Odd..Role.", "privs=VM.Audit"), post("/access/roles", "roleid=007"),
	post("/access/users", "userid="+oddUser, "groups=.Odd..-,0", "comment="+oddText, "firstname=0", "expire=99999999999"),
	post("/access/users", "userid=1@pve", "enable=0"), post("/access/users/1@pve/token/Odd..Token-", "comment="+oddText, "expire=1"),
	post("/pools", "poolid=Odd.Pool_-9"), post("/pools", "poolid=Odd.Pool_-9/A.."), post("/pools", "poolid="+oddPool, "comment="+oddText),
	put("/access/acl", "path=/pool/"+oddPool, "roles=-Odd..Role.,007", "users="+oddUser, "groups=.Odd..-,0", "tokens=1@pve!Odd..Token-"),
	put("/access/acl", "path=/vms/999999999", "roles=NoAccess", "groups=0", "propagate=0"),
)

var strangeStorages = all(
	post("/storage", "storage="+oddStorage, "type=dir", "path=/mnt/Odd@1.x", "content=images,rootdir,iso,vztmpl,backup,snippets,import", "prune-backups=keep-all=1"),
	post("/storage", "storage=qemu", "type=dir", "path=/mnt/off", "disable=1", "nodes=pve3"),
	put("/pools", "poolid="+oddPool, "storage="+oddStorage),
	post("/nodes/pve1/ceph/pool", "name=Odd+pool@1"),
	post("/nodes/pve3/ceph/mds/Odd--MDS-9"), post("/nodes/pve3/ceph/fs/Odd.FS", "pg_num=8"),
	func(t testing.TB, lab *protocol.Lab) {
		protocol.Must(t, lab.Faults().SetDisk("pve1", pvelab.Disk{Device: "/dev/nvme10n1"}))
	},
	post("/nodes/pve1/disks/zfs", "name=Odd.Pool_-9", "raidlevel=single", "devices=/dev/nvme10n1"),
)

var strangeGuests = all(
	post("/nodes/pve1/qemu", "vmid=999999999", "name=0", "tags=_Odd+Tag.-;0", "pool="+oddPool, "description="+oddText+"\nterraform-proxmox-uid=0/0",
		"scsi30=local-zfs:0.001", "ide3=none,media=cdrom", "net31=e1000-82545em,bridge=vmbr0,trunks=2;4-9,rate=0.5,firewall=1"),
	post(oddVM+"/snapshot", "snapname=BeforeUpgrade", "description="+oddText), post(oddVM+"/snapshot", "snapname=Current"),
	post(oddVM+"/snapshot", "snapname=config"), post(oddVM+"/snapshot", "snapname=Z"+strings.Repeat("_-9", 13)),
	post("/nodes/pve1/qemu", "vmid=101"),
	post("/nodes/pve1/storage/shared-nfs/content", "vmid=101", "filename=vm-101-Odd+%41#?.raw", "size=4M"),
	put("/nodes/pve1/qemu/101/config", "sata5=shared-nfs:101/vm-101-Odd+%41#?.raw"),
	post("/nodes/pve1/lxc", "vmid=100", "hostname=1.Odd-CT", "ostemplate="+osTemplate, "rootfs=local-zfs:1", "mp255=/mnt/a:b,mp=/Odd dir", "tags=0", "description=0"),
	put(oddCT+"/config", "delete=mp255"), post(oddCT+"/snapshot", "snapname=Pending"), put(oddCT+"/config", "mp255=/mnt/a:b,mp=/Odd dir"),
)

// oddFiles are names that a file gets only in a node's shell.
var oddFiles = []string{"-Ödd+(1)%41#?.ISO", "Odd copy [2].img"}

func strangeFiles(t testing.TB, lab *protocol.Lab) {
	const content = "/nodes/pve1/storage/local/content"
	post("/nodes/pve1/vzdump", "vmid=999999999", "storage=local", "notes-template=Ödd; 100%")(t, lab)
	for _, backup := range list(get(t, lab, content+"?content=backup")) {
		protocol.Must(t, lab.RenameFile("pve1", plain(backup["volid"]), "vzdump-qemu-999999999-Ödd copy-20000-.vma"))
	}
	for _, file := range oddFiles {
		protocol.Must(t, lab.Hand.UploadImage(t.Context(), "pve1", "local:iso/odd.iso", []byte(fileContent)))
		protocol.Must(t, lab.RenameFile("pve1", "local:iso/odd.iso", file))
	}
	put("/nodes/pve1/qemu/101/config", "ide2=local:iso/"+oddFiles[1]+",media=cdrom")(t, lab)
}

var strangeFirewall = all(
	post(oddVM+"/firewall/aliases", "name="+oddID, "cidr=2001:DB8::/32", "comment="+oddText),
	post(oddVM+"/firewall/ipset", "name=rules"), post(oddVM+"/firewall/ipset/rules", "cidr=guest/"+oddID, "nomatch=1", "comment=0"),
	post(oddVM+"/firewall/rules", "type=in", "action=DROP", "source=+guest/rules", "dest="+oddID, "comment="+oddText),
	post("/cluster/firewall/aliases", "name=Odd_Alias-", "cidr=192.0.2.0/24", "comment="+oddText),
	post("/cluster/firewall/ipset", "name=Odd_Set-"), post("/cluster/firewall/ipset/odd_set-", "cidr=dc/Odd_Alias-"),
	post("/cluster/firewall/groups", "group=Odd_Group-", "comment="+oddText),
	post("/cluster/firewall/groups/odd_group-", "type=out", "action=REJECT", "dest=+dc/odd_set-", "proto=132", "dport=1:2,65535"),
)

var strangeNetworks = all(
	post(objecttest.NetworkPath, "iface=Odd_Bridge9", "type=bridge", "comments="+strings.TrimSuffix(oddText, " ${x}")), put(objecttest.NetworkPath),
	post("/cluster/sdn/controllers", "controller=Odd_Ctl-9", "type=bgp", "node=pve3", "asn=4294967295", "peers=2001:db8::1"),
	strangeFabrics,
	post("/cluster/sdn/zones", "zone=OddZone9", "type=simple"), post("/cluster/sdn/vnets", "vnet=OddVNet9", "zone=OddZone9", "alias=Odd (net) 1.0"),
	post("/cluster/sdn/vnets/OddVNet9/subnets", "subnet=2001:db8:ff::/64", "type=subnet"), put("/cluster/sdn"),
)

// strangeFabrics puts one node into two fabrics.
func strangeFabrics(t testing.TB, lab *protocol.Lab) {
	if version, _ := get(t, lab, "/version").(map[string]any); strings.HasPrefix(plain(version["version"]), "8") {
		return
	}
	all(
		post(objecttest.FabricsPath, "id=0-Odd--F", "protocol=ospf", "area=255.255.255.255", "ip_prefix=198.51.100.7/32"),
		post(objecttest.FabricsPath, "id=00", "protocol=openfabric", "ip6_prefix=2001:DB8:FE:0::/64", "hello_interval=600"),
		post("/cluster/sdn/fabrics/node/0-Odd--F", "node_id=pve3", "protocol=ospf", "ip=198.51.100.7"),
		post("/cluster/sdn/fabrics/node/00", "node_id=pve3", "protocol=openfabric", "ip6=2001:db8:fe::", "interfaces=ip6=2001:db8:fd::1/127,name=Odd_Nic9.4094"),
	)(t, lab)
}

var strangeServices = all(
	post("/cluster/backup", "id="+oddID, "schedule=sat *-1..7 15:00", "vmid=999999999,100", "storage="+oddStorage, "comment="+oddText),
	jobWithUUID,
	func(t testing.TB, lab *protocol.Lab) {
		protocol.Must(t, lab.Faults().AddPCIDevice("pve3", pvelab.PCIDevice{Path: "0000:0a:00.0", ID: "10de:2204", IOMMUGroup: -1}))
	},
	post("/cluster/replication", "id=999999999-999999999", "type=local", "target=pve2", "rate=1.5", "disable=1", "comment="+oddText),
	post("/cluster/mapping/pci", "id="+oddID, "map=node=pve3,path=0000:0a:00,id=10de:2204", "description="+oddText),
	post("/cluster/mapping/usb", "id="+oddID, "map=node=pve3,id=1a86:7523", "description=0"),
	post("/cluster/mapping/dir", "id="+oddID, "map=node=pve3,path=/Odd dir"),
	func(t testing.TB, lab *protocol.Lab) {
		if version, _ := get(t, lab, "/version").(map[string]any); !strings.HasPrefix(plain(version["version"]), "8") {
			post("/cluster/qemu/custom-cpu-models", "cputype=custom-"+oddID, "reported-model=486", "flags=-sse4.1;+lahf_lm", "level=0", "hidden=0")(t, lab)
		}
	},
	post("/cluster/metrics/server/"+oddID, "type=graphite", "server=2001:db8::1", "port=65535", "disable=1"),
	post("/cluster/acme/plugins", "id=Odd_Plugin-9", "type=dns", "api=1984hosting", "nodes=pve3", "disable=1", "validation-delay=0"),
	post("/cluster/acme/account", "name="+oddID, "contact=Odd+1@example.com", "directory=https://Odd.example.com:8443/acme/0/directory"),
	post("/cluster/notifications/endpoints/sendmail", "name="+oddID, "mailto=Odd+1@example.com", "comment="+oddText),
	post("/cluster/notifications/matchers", "name=Odd_Matcher-", "target="+oddID, "match-field=regex:hostname=^(a|b)$", "comment="+oddText),
)

// jobWithUUID adds backup jobs until PVE generates an id that it would not accept for a new one.
func jobWithUUID(t testing.TB, lab *protocol.Lab) {
	beginsWithDigit := func(job map[string]any) bool { return plain(job["id"])[0] <= '9' }
	for !slices.ContainsFunc(list(get(t, lab, "/cluster/backup")), beginsWithDigit) {
		post("/cluster/backup", "schedule=yearly", "pool="+oddPool, "storage="+oddStorage, "enabled=0")(t, lab)
	}
}

func strangeHA(t testing.TB, lab *protocol.Lab) {
	post("/cluster/ha/resources", "sid=999999999", "state=ignored", "comment="+oddText)(t, lab)
	if version, _ := get(t, lab, "/version").(map[string]any); strings.HasPrefix(plain(version["version"]), "8") {
		post("/cluster/ha/groups", "group="+oddID, "nodes=pve1:1000,pve2", "comment="+oddText)(t, lab)
		return
	}
	post("/cluster/ha/rules", "rule="+oddID, "type=node-affinity", "resources=vm:999999999", "nodes=pve1:1000,pve2", "comment="+oddText)(t, lab)
}
