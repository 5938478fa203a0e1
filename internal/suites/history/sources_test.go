package history

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// sourceVMID is that of the template that a history's [source] describes.
const sourceVMID = 9002

// source is a template with unusual values, and a backup of it.
type source struct {
	// Type is that of the resources that can be copied from it.
	Type string
	// Values are written one by one, each as key=value.
	Values []string
}

// has reports whether the source has a value in a slot.
func (s source) has(slot string) bool {
	return slices.ContainsFunc(s.Values, func(each string) bool { return strings.HasPrefix(each, slot+"=") })
}

// oddities returns the unusual values of a source. It has at most one entry of each list, which may be several values.
func oddities(resourceType, storage string) [][]string {
	if resourceType == containerType {
		mount := "mp0=" + storage + ":1,mp=/mp0"
		return [][]string{
			{mount, mount + ",backup=1", mount + ",backup=1,replicate=0", mount + ",backup=1,ro=1"},
			{"mp2=" + storage + ":2,mp=/srv,backup=1", "mp2=" + storage + ":2,mp=/srv"},
			{"net1=name=lan,bridge=vmbr1,ip=192.0.2.7/24,mtu=1400", "net1=name=eth1,bridge=vmbr0,ip=dhcp,tag=30,rate=2"},
			{"cores=2 swap=0", "tty=0 memory=300"},
			{"onboot=1", "nameserver=192.0.2.53"},
		}
	}
	disk := "scsi1=" + storage + ":1"
	return [][]string{
		{"hotplug=network,usb", "hotplug=disk,usb", "hotplug=0", "numa=1 hotplug=disk,network,memory,cpu"},
		{"cpu=host", "cpu=kvm64,flags=+aes", "delete=cpu"},
		{"ipconfig0=ip=192.0.2.7/24,gw=192.0.2.1", "ciuser=admin ipconfig0=ip=dhcp"},
		{"delete=ide2 sata1=" + storage + ":cloudinit", "delete=ide2 scsi5=" + storage + ":cloudinit", "delete=ide2"},
		{disk + ",backup=0", disk + ",replicate=0", disk + ",discard=on,cache=writeback", "virtio1=" + storage + ":2,backup=0"},
		{"net1=e1000,bridge=vmbr1,tag=30", "net1=virtio,bridge=vmbr0,mtu=1400,link_down=1"},
		{"balloon=0", "balloon=256", "ide0=none,media=cdrom"},
	}
}

// inherit makes the generator draw a source, and changes of what a guest inherits from it.
func (g *generator) inherit(h *history) {
	g.guests = []string{pick(g, "proxmox_vm.a", "proxmox_vm.a", "proxmox_container.c")}
	h.Source.Type = typeOf(g.guests[0])
	for _, choices := range oddities(h.Source.Type, h.Storage) {
		if g.chance(0.7) {
			h.Source.Values = append(h.Source.Values, strings.Fields(pick(g, choices...))...)
		}
	}
	choices := edits(disks, disks, nics, rewiring, sizing, systemDisk, placement, power, reinstall)
	if h.Source.Type == vmType {
		choices = append(choices, diskOptions, cpuType, hotplug, cloudInit, seed)
	}
	for range 6 {
		g.features = append(g.features, feature{edit: pick(g, choices...), later: g.chance(0.6)})
	}
	g.replace = 0.1
}

// copyOfSource returns the first block of a guest that is cloned or restored from the history's source.
func copyOfSource(e *editor) object {
	block := object{"name": e.name(), "template": sourceVMID}
	if !e.isVM() {
		block = object{"hostname": e.name(), "clone_from": sourceVMID}
	}
	omitsDisk := slices.ContainsFunc(e.history.Source.Values, func(each string) bool { return strings.Contains(each, "backup=0") })
	if e.chance(0.6) && !omitsDisk { // Only a restore tells that disk from others.
		return block
	}
	backup := e.now.lastBackup(&guest{vmid: sourceVMID, kind: kindOf(typeOf(e.address))})
	return with(with(with(block, "template", nil), "clone_from", nil), "restore_from", backup)
}

func kindOf(resourceType string) string {
	return map[string]string{vmType: "qemu", containerType: "lxc"}[resourceType]
}

var savedSlot = regexp.MustCompile(`(?m)^#qmdump#map:(\w+):|^(rootfs): |^(mp\d+): .*backup=1`)

// slotsInBackup returns the slots for which a backup has data, or nil if there is no such backup.
func (w *world) slotsInBackup(volid string) (slots []string) {
	if volid == "" {
		return nil
	}
	config, _ := w.lab.Do("GET", "/nodes/pve1/vzdump/extractconfig", params{"volume": volid})
	lines, _ := config.(string)
	for _, m := range savedSlot.FindAllStringSubmatch(lines, -1) {
		slots = append(slots, m[1]+m[2]+m[3])
	}
	return slots
}

// addSource creates the history's template and its backup.
func (w *world) addSource() {
	vmid, guests := strconv.Itoa(sourceVMID), "/nodes/pve1/"+kindOf(w.history.Source.Type)
	do := func(method, path string, with params) {
		_, err := w.lab.Do(method, path, with)
		protocol.Must(w.t, err)
		w.settle()
	}
	if w.history.Source.Type == vmType {
		do("POST", guests+"/9000/clone", params{"newid": vmid, "name": "source", "full": "1", "storage": w.history.Storage})
	} else {
		do("POST", guests, params{
			"vmid": vmid, "hostname": "source", "ostemplate": archives[0].(string), "rootfs": w.history.Storage + ":1", "unprivileged": "1", "net0": "name=eth0,bridge=vmbr0",
		})
	}
	for _, each := range w.history.Source.Values {
		key, value, _ := strings.Cut(each, "=")
		if strings.HasSuffix(value, ":cloudinit") && !slices.Contains(w.history.Source.Values, "delete=ide2") {
			continue // Shrinking has put the first drive back.
		}
		do("PUT", guests+"/"+vmid+"/config", params{key: value})
	}
	do("POST", "/nodes/pve1/vzdump", params{"vmid": vmid, "storage": "shared-nfs"})
	do("POST", guests+"/"+vmid+"/template", nil)
}

func cpuType(e *editor) []edit {
	return e.toggle("cpu.type", pick(e.generator, "host", "x86-64-v2-AES"))
}

func hotplug(e *editor) []edit {
	features := []any{"disk", "network", "usb"}
	return e.toggle("hotplug", slices.DeleteFunc(features, func(any) bool { return e.chance(0.4) }))
}

func cloudInit(e *editor) []edit {
	if e.has("cloud_init") && e.chance(0.6) {
		return e.set("cloud_init.user", e.fresh())
	}
	return e.toggle("cloud_init", object{"user": e.fresh()})
}
