package history

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// truth is the lab at one moment.
type truth struct {
	guests  map[int]*guest
	volumes []pvelab.Volume
	// powerChanges, nodeChanges and disconnects are the lengths of the lab's records.
	powerChanges, nodeChanges, disconnects int
	// serviceChanges is the length of [world.serviceChanges].
	serviceChanges int
	// shadowed has the volumes whose names an operator's disk has got during the apply: see [meddler.backdate].
	shadowed map[guestSlot]pvelab.Volume
}

type guestSlot struct {
	of   *guest
	slot string
}

// guest is a VM or a container in the lab.
type guest struct {
	vmid       int
	node, kind string
	running    bool
	facts      facts
	// config includes pending changes, and current does not.
	config, current map[string]string
	snapshots       map[string]map[string]string
	// instance is the result of [world.instanceOf].
	instance string
	// booted is the instance that a running guest had when it was first seen after its start.
	booted string
}

func (g *guest) path() string { return fmt.Sprintf("/nodes/%s/%s/%d", g.node, g.kind, g.vmid) }

// service returns the API path of the guest's HA resource.
func (g *guest) service() string {
	return "/cluster/ha/resources/" + map[string]string{"qemu": "vm:", "lxc": "ct:"}[g.kind] + strconv.Itoa(g.vmid)
}

func (g *guest) name() string { return g.config["name"] + g.config["hostname"] }

var marker = regexp.MustCompile(`terraform-proxmox-uid=([0-9a-f-]{36})/(\d+)`)

// uid returns the id in the guest's own marker, or "" if it has none.
func (g *guest) uid() string {
	if m := marker.FindStringSubmatch(g.config["description"]); m != nil && m[2] == strconv.Itoa(g.vmid) {
		return m[1]
	}
	return ""
}

var (
	diskSlot   = regexp.MustCompile(`^((scsi|virtio|sata|ide|mp|efidisk|tpmstate)\d+|rootfs)$`)
	unusedSlot = regexp.MustCompile(`^unused\d+$`)
	netSlot    = regexp.MustCompile(`^net\d+$`)
)

// volumeIn returns the volume id in a device's setting.
func volumeIn(setting string) string {
	volid, _, _ := strings.Cut(setting, ",")
	return volid
}

func isDisk(slot, setting string) bool {
	return diskSlot.MatchString(slot) && !strings.Contains(setting, "media=cdrom")
}

// disks returns the slots that have a disk or a mount point.
func (g *guest) disks() []string {
	return slices.DeleteFunc(keys(g.config), func(slot string) bool { return !isDisk(slot, g.config[slot]) })
}

func (g *guest) unused() []string {
	return slices.DeleteFunc(keys(g.config), func(slot string) bool { return !unusedSlot.MatchString(slot) })
}

// refersTo reports whether a volume is anywhere in the guest's configuration file.
func (g *guest) refersTo(v pvelab.Volume) bool {
	sections := []map[string]string{g.config, g.current}
	for _, snapshot := range g.snapshots {
		sections = append(sections, snapshot)
	}
	for _, section := range sections {
		for _, setting := range section {
			if volumeIn(setting) == v.ID && isOn(v, g.node) {
				return true
			}
		}
	}
	return false
}

// uses reports whether the guest, or a snapshot of it, has a volume attached.
func (g *guest) uses(v pvelab.Volume) bool {
	return g.refersTo(v) && !slices.ContainsFunc(g.unused(), func(slot string) bool { return g.config[slot] == v.ID })
}

func isOn(v pvelab.Volume, node string) bool { return v.Node == "" || v.Node == node }

// find returns the volume that an id means on a node, or the zero volume.
func find(volumes []pvelab.Volume, node, volid string) pvelab.Volume {
	if i := slices.IndexFunc(volumes, func(v pvelab.Volume) bool { return v.ID == volid && isOn(v, node) }); i >= 0 {
		return volumes[i]
	}
	return pvelab.Volume{}
}

// in returns the volume in a guest's slot, or the zero volume.
func (t *truth) in(g *guest, slot string) pvelab.Volume {
	if v, isShadowed := t.shadowed[guestSlot{g, slot}]; isShadowed {
		return v
	}
	return find(t.volumes, g.node, volumeIn(g.config[slot]))
}

func (t *truth) isAttached(v pvelab.Volume) bool {
	for _, g := range t.guests {
		for slot, setting := range g.config {
			if volumeIn(setting) == v.ID && isDisk(slot, setting) && t.in(g, slot) == v {
				return true
			}
		}
	}
	return false
}

func (t *truth) has(disk int) bool {
	return slices.ContainsFunc(t.volumes, func(v pvelab.Volume) bool { return v.Contents.Disk == disk })
}

// orphans returns the guests' volumes that no guest refers to. The lab stores no replicas.
func (t *truth) orphans() []pvelab.Volume {
	return slices.DeleteFunc(slices.Clone(t.volumes), func(v pvelab.Volume) bool {
		for _, g := range t.guests {
			if g.refersTo(v) {
				return true
			}
		}
		return v.Content != "images" || isFixture(v.VMID)
	})
}

// guestOf returns the guest that a resource's values describe, or nil.
func (t *truth) guestOf(values object) *guest {
	g := t.guests[number(values, "vmid")+number(values, "holder_vmid")]
	if g == nil || g.uid() == "" || g.uid() != text(values, "uid") {
		return nil
	}
	return g
}

// holderOf returns the guest that keeps a container's volumes during its reinstall, or nil.
func (t *truth) holderOf(values object) *guest {
	for _, g := range t.guests {
		if uid := text(values, "uid"); uid != "" && strings.HasPrefix(g.name(), "keeps-") && strings.Contains(g.config["description"], uid) {
			return g
		}
	}
	return nil
}

// isMidReinstall reports whether a guest's reinstall has begun and not ended.
func (t *truth) isMidReinstall(values object) bool {
	g := t.guestOf(values)
	return t.holderOf(values) != nil || g != nil && strings.Contains(g.config["description"], " reinstall:")
}

// describe returns a guest for the diary, with the contents of its disks.
func (t *truth) describe(g *guest) string {
	line := fmt.Sprintf("%d on %s running=%t", g.vmid, g.node, g.running)
	for _, slot := range slices.Concat(g.disks(), g.unused()) {
		line += fmt.Sprintf(" %s=%s%v", slot, volumeIn(g.config[slot]), t.in(g, slot).Contents)
	}
	return line
}

// isFixture reports whether a VMID is that of one of the lab's own templates, or of the history's.
func isFixture(vmid int) bool { return vmid == 9000 || vmid == 9001 || vmid == sourceVMID }

type params = map[string]string

// addValuesOfDeletedKeys adds the pending values that a container's configuration hides, because their keys are also
// being deleted. Its next start applies them nonetheless.
func (w *world) addValuesOfDeletedKeys(g *guest) {
	if g.kind != "lxc" {
		return
	}
	for _, item := range w.readList(g.path()+"/pending", nil) {
		if item["pending"] != "" && g.config[item["key"]] == "" {
			g.config[item["key"]] = item["pending"]
		}
	}
}

// look reads the lab.
func (w *world) look() *truth {
	powerChanges := w.lab.PowerChanges()
	t := &truth{guests: map[int]*guest{}, volumes: w.lab.Volumes(), powerChanges: len(powerChanges), nodeChanges: len(w.lab.NodeChanges())}
	t.serviceChanges, t.disconnects = len(w.serviceChanges()), len(w.lab.Disconnects())
	for _, each := range w.readList("/cluster/resources", params{"type": "vm"}) {
		g := &guest{node: each["node"], kind: each["type"], snapshots: map[string]map[string]string{}}
		if g.vmid, _ = strconv.Atoi(each["vmid"]); isFixture(g.vmid) {
			continue
		}
		g.config, g.current = w.read(g.path()+"/config", nil), w.read(g.path()+"/config", params{"current": "1"})
		w.addValuesOfDeletedKeys(g)
		for _, snapshot := range w.readList(g.path()+"/snapshot", nil) {
			if name := snapshot["name"]; name != "current" {
				g.snapshots[name] = w.read(g.path()+"/snapshot/"+name+"/config", nil)
			}
		}
		g.instance, t.guests[g.vmid] = w.instanceOf(g), g
	}
	for i, change := range powerChanges {
		if i == len(w.bootedWith) {
			w.bootedWith = append(w.bootedWith, "")
			if g := t.guests[change.VMID]; g != nil && change.Running {
				w.bootedWith[i] = g.instance
			}
		}
		if g := t.guests[change.VMID]; g != nil {
			g.running, g.booted = change.Running, w.bootedWith[i]
		}
	}
	services := slices.Concat(w.readList("/cluster/ha/resources", nil), w.readList("/cluster/replication", nil))
	for _, g := range t.guests {
		g.facts = w.factsOf(g, services)
	}
	return t
}

func (w *world) read(path string, with params) map[string]string {
	data, err := w.lab.Do(http.MethodGet, path, with)
	protocol.Must(w.t, err)
	return asText(data)
}

func (w *world) readList(path string, with params) (all []map[string]string) {
	data, err := w.lab.Do(http.MethodGet, path, with)
	protocol.Must(w.t, err)
	entries, _ := data.([]any)
	for _, each := range entries {
		all = append(all, asText(each))
	}
	return all
}

func asText(data any) map[string]string {
	fields, _ := data.(map[string]any)
	texts := make(map[string]string, len(fields))
	for name, value := range fields {
		switch v := value.(type) {
		case string:
			texts[name] = v
		case float64:
			texts[name] = strconv.FormatFloat(v, 'f', -1, 64)
		}
	}
	return texts
}
