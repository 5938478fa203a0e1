package pvelab

import (
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/scripts"
)

const (
	gib = 1 << 30

	// defaultPool is the pool in which the least-privilege token may create guests.
	defaultPool = "terraform"
	// templateDisk is the size of a template's boot disk.
	templateDisk = 3 * gib
)

// addFixtures populates the default lab: storages and a second bridge on every node, a few images, VM
// templates, a pool, and tokens with all, minimal and no privileges.
func (l *Lab) addFixtures() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addDefaultStorages()
	l.appliances = slices.Clone(defaultAppliances)
	if len(l.opts.ARMNodes) > 0 {
		l.appliances = append(l.appliances, armAppliance)
	}
	for _, n := range l.nodes {
		n.addBridge("vmbr1", "enlab0")
	}
	if err := l.addDefaultFiles(); err != nil {
		return err
	}
	if !l.opts.NoTemplates {
		if err := l.addDefaultTemplates(); err != nil {
			return err
		}
	}
	l.pools[defaultPool] = &pool{id: defaultPool, vms: map[int]bool{}, storages: map[string]bool{}}
	l.addDefaultTokens()
	return nil
}

func (l *Lab) addDefaultStorages() {
	l.addStorage("local", "dir", 100*gib, map[string]string{
		"path": "/var/lib/vz", "content": "iso,vztmpl,backup,snippets,import",
	})
	l.addDiskStorage(typeThin)
	l.addDiskStorage(typeZFS)
	l.addStorage("shared-nfs", "nfs", 2000*gib, map[string]string{
		"server": "10.99.0.250", "export": "/export/pve", "path": "/mnt/pve/shared-nfs", "content": "images,rootdir,iso",
	})
	l.addStorage("seeds", "dir", 100*gib, map[string]string{"path": "/var/lib/seeds", "content": "iso"})
}

// addDefaultFiles adds to the storage local an installer, a cloud image, two versions of a container
// template, and some snippets, which cannot be uploaded through the API.
func (l *Lab) addDefaultFiles() error {
	local := l.storages["local"]
	files := map[string]int64{
		"iso/debian-13.1.0-amd64-netinst.iso":            783 << 20,
		"vztmpl/debian-13-standard_13.1-1_amd64.tar.zst": 123 << 20,
		"vztmpl/debian-13-standard_13.1-2_amd64.tar.zst": 124 << 20,
		"import/debian-13-genericcloud-amd64.qcow2":      414 << 20,
		"snippets/user.yaml":                             64,
		"snippets/vendor.yaml":                           64,
		"snippets/network.yaml":                          64,
		"snippets/meta.yaml":                             64,
		"snippets/hook.pl":                               64,
	}
	if len(l.opts.ARMNodes) > 0 {
		maps.Copy(files, armFiles)
	}
	for _, n := range l.opts.Nodes {
		for name, size := range files {
			v, err := local.addFile(n, name, size)
			if err != nil {
				return err
			}
			if v.content == "import" {
				v.virtual = templateDisk
			}
			if i := slices.IndexFunc(l.appliances, func(a appliance) bool { return "vztmpl/"+a.text("template") == name }); i >= 0 {
				v.loaded.Algorithm, v.loaded.Checksum = "sha512", l.appliances[i].text("sha512sum") // It came from that list.
			}
		}
	}
	return nil
}

// defaultTemplate is a VM template of the default lab.
type defaultTemplate struct {
	vmid          int
	name, storage string
	// boot is the slot of the boot disk.
	boot string
}

// addDefaultTemplates creates template 9000, which all nodes can clone because its disks are shared, and
// 9001, whose disks are only on the first node.
func (l *Lab) addDefaultTemplates() error {
	for _, t := range []defaultTemplate{
		{vmid: 9000, name: "debian-13", storage: "shared-nfs", boot: "scsi0"},
		{vmid: 9001, name: "debian-13-virtio", storage: "local-lvm", boot: "virtio0"},
	} {
		if err := l.addDefaultTemplate(t); err != nil {
			return fmt.Errorf("template %d: %w", t.vmid, err)
		}
	}
	return nil
}

func (l *Lab) addDefaultTemplate(t defaultTemplate) error {
	node := l.opts.Nodes[0]
	s, err := l.storage(node, t.storage)
	if err != nil {
		return err
	}
	image, err := s.alloc(node, t.vmid, "raw", "", templateDisk)
	if err != nil {
		return err
	}
	disk, err := l.makeBase(node, image.volid)
	if err != nil {
		return err
	}
	drive, err := s.alloc(node, t.vmid, s.cloudInitFormat(), s.cloudInitName(t.vmid), cloudInitDiskSize)
	if err != nil {
		return err
	}
	g := newGuest("qemu", t.vmid, node)
	l.writeConfig(g, guestConfig{
		"name": t.name, "template": "1", "memory": "2048", "cores": "2", "cpu": "x86-64-v2-AES", "ostype": "l26",
		"scsihw": "virtio-scsi-single", "boot": "order=" + t.boot, "agent": "enabled=1", "serial0": "socket", "vga": "serial0",
		t.boot:    disk.volid + ",size=3G",
		"ide2":    drive.volid + ",media=cdrom,size=4M",
		"net0":    fmt.Sprintf("virtio=BC:24:11:00:%02X:%02X,bridge=vmbr0", t.vmid/100, t.vmid%100),
		"meta":    fmt.Sprintf("creation-qemu=10.0.13,ctime=%d", l.clock.Now().Unix()),
		"smbios1": "uuid=" + newUUID(),
		"vmgenid": newUUID(),
	})
	l.guests[t.vmid] = g
	if l.hostArch(node) == archARM {
		return l.makeARMTemplate(g, s)
	}
	return nil
}

// cloudInitFormat returns the format of a cloud-init drive. PVE prefers qcow2 if the storage
// supports it.
func (s *storage) cloudInitFormat() string {
	if s.path == "" && !s.chained() {
		return "raw"
	}
	return "qcow2"
}

// cloudInitName returns PVE's name for a cloud-init drive. On a directory storage, it has the
// format as its extension.
func (s *storage) cloudInitName(vmid int) string {
	name := fmt.Sprintf("vm-%d-cloudinit", vmid)
	if s.path != "" {
		name += "." + s.cloudInitFormat()
	}
	return name
}

// addDefaultTokens creates the tokens of the default lab. The "least" token has what
// scripts/bootstrap-proxmox-host.sh grants for the lab's storages, templates and bridges.
func (l *Lab) addDefaultTokens() {
	const owner = "terraform@pve"
	l.access.users[owner] = &user{id: owner, enabled: true, tokens: map[string]*token{}}
	l.addDefaultToken("full", rootUser, false)
	l.addDefaultToken("least", owner, true)
	l.addDefaultToken("nothing", owner, true)
	for _, g := range scripts.Grants("token", l.opts.Version, leastSettings) {
		if g.Privileges != nil {
			r := &role{privs: map[string]bool{}}
			for _, p := range g.Privileges {
				r.privs[p] = true
			}
			l.access.roles[g.Role] = r
		}
		for kind, id := range map[string]string{"user": owner, "token": l.secrets["least"].id} {
			l.access.acl = append(l.access.acl, aclEntry{
				path: g.Path, kind: kind, id: id, role: g.Role, propagate: g.Propagate,
			})
		}
	}
}

func (l *Lab) addDefaultToken(name, owner string, privsep bool) {
	secret := newUUID()
	l.access.users[owner].tokens[name] = &token{secret: secret, privsep: privsep}
	l.secrets[name] = tokenSecret{id: owner + "!" + name, secret: secret}
}

// leastSettings are the bootstrap script's settings for the "least" token.
var leastSettings = scripts.Settings{
	"POOL": defaultPool, "TEMPLATE_VMID": "9000 9001", "zone": "localnetwork", "BRIDGE": "vmbr0 vmbr1",
	"STORAGES": "local-lvm shared-nfs", "READ_STORAGES": "local", "SEED_STORAGE": "seeds",
}
