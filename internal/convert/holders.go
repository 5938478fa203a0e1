package convert

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// With bpg, data outlives its VM on a disk that belongs to a holder: a second VM that never runs. As a proxmox_vm, a
// holder could not lend its disks to a new VM, so each of them becomes a proxmox_volume.

// heldDisk is a disk of a holder, with the name of its proxmox_volume.
type heldDisk struct{ slot, name string }

var (
	volumeOfVM = regexp.MustCompile(`["/]vm-([0-9]+)-[^/]+$`)
	// pathOfVolume matches what [scope.readHeldDisks] writes for path_in_datastore.
	pathOfVolume = regexp.MustCompile(`^split\(":", (.+\.volume_id)\)\[1\]$`)
	diskOrAll    = regexp.MustCompile(`\b(disk|all)\b`)
)

// ownerOf returns the VMID in a path_in_datastore, or 0.
func ownerOf(path expr.Expr) int {
	match := volumeOfVM.FindStringSubmatch(string(path))
	if match == nil {
		return 0
	}
	vmid, _ := strconv.Atoi(match[1])
	return vmid
}

// findHolders finds the stopped VMs of the state whose disks another VM has.
func (c *config) findHolders() {
	var vms []*resource
	lenders := map[int]bool{}
	for res := range c.allResources {
		if res.data || res.block.Labels[0] != mapping.Holder.From {
			continue
		}
		vms = append(vms, res)
		for _, vm := range res.stored() {
			for _, disk := range vm.blocks("disk") {
				if owner := ownerOf(disk.get("path_in_datastore")); owner != vm.number("id") {
					lenders[owner] = true
				}
			}
		}
	}
	c.holders = map[int]*resource{}
	for _, res := range vms {
		lends := slices.ContainsFunc(res.stored(), func(vm stateObject) bool { return lenders[vm.number("id")] })
		if !lends || !res.converts() || res.template || res.currentValue("started") != expr.False {
			continue
		}
		res.stays = res.asHolder()
		for _, vm := range res.stored() {
			c.holders[vm.number("id")] = res
		}
	}
}

// asHolder prepares a holder's conversion, or returns why it stays.
func (r *resource) asHolder() string {
	slots := r.heldSlots()
	hasUniqueName := r.block.Body.Attributes["name"] != nil || r.block.Body.Attributes["vm_id"] != nil || (!r.repeats() && !r.module.isRepeated())
	if len(slots) == 0 || !hasUniqueName || !r.hasPlainLifecycle() {
		return "it holds the disks of other VMs, in a form that cannot be converted: give each disk a proxmox_volume, import that as adopt:STORAGE:PATH, " +
			"take the holder's VMID out of except in vmid_range, and put a removed block with destroy = false in its place"
	}
	r.typ = &mapping.Holder
	for i, slot := range slots {
		name := r.block.Labels[1]
		if len(slots) > 1 {
			name += "_" + slot
		}
		if i == 0 {
			r.name, name = name, "" // The first volume takes the holder's place, and is named with the other resources.
		} else {
			name = r.module.freeName(r.typ.To, name)
		}
		r.held = append(r.held, heldDisk{slot, name})
	}
	return ""
}

// heldSlots returns the slots of a holder's disks, or nil unless they are constant and exist in each instance.
func (r *resource) heldSlots() []string {
	var slots []string
	for _, disk := range r.file.readBody(r.block).disks() {
		slot := disk.content.arguments["interface"]
		if disk.over != nil || slot == nil || disk.content.arguments["path_in_datastore"] != nil {
			return nil
		}
		name := textOf(slot.value)
		if len(disksAt(r.stored(), expr.String(name))) != len(r.stored()) {
			return nil
		}
		slots = append(slots, name)
	}
	return slots
}

func (b *body) disks() []*item {
	return slices.DeleteFunc(slices.Clone(b.items), func(each *item) bool { return each.name != "disk" || each.content == nil })
}

// hasPlainLifecycle reports whether prevent_destroy is all of a holder's behavior that concerns its disks.
func (r *resource) hasPlainLifecycle() bool {
	if ignored := r.lifecycleArgument("ignore_changes"); ignored != nil && diskOrAll.MatchString(r.file.source(ignored.Expr.Range())) {
		return false
	}
	return r.lifecycleArgument("replace_triggered_by") == nil && !slices.ContainsFunc(r.block.Body.Blocks, func(block *hclsyntax.Block) bool {
		return block.Type == "provisioner" || (block.Type == "lifecycle" && len(block.Body.Blocks) > 0)
	})
}

func (r *resource) volumeAddress(disk heldDisk) string {
	return r.typ.To + "." + cmp.Or(disk.name, r.name)
}

// convertHolder returns the volumes that take a holder's place.
func (s scope) convertHolder(res *resource) string {
	content := s.file.readBody(res.block)
	holder := translation{scope: s, body: content, at: res.block.DefRange(), shared: &shared{}}
	name := holder.Fill(`$name != null ? $name : $vm_id != null ? "vm-${$vm_id}" : $1`, expr.String(strings.ReplaceAll(res.block.Labels[1], "_", "-")))
	comments := s.file.commentsBetween(res.block.Range().Start.Byte, res.block.Range().End.Byte)
	var after []string
	if dependencies := s.dependencies(res, res); len(dependencies) > 0 {
		after = append(after, "depends_on = ["+string(expr.Join(dependencies, ", "))+"]")
	}
	after = append(after, lifecycle(res.destroyGuard(), nil))
	var blocks []string
	for i, block := range content.disks() {
		disk, t, tree := res.held[i], holder, &node{}
		t.body, t.at, t.path, t.atPosition = block.content, block.at, "disk.", disksAt(res.stored(), expr.String(disk.slot))
		if tree.at(0, "name").set(name, false); len(res.held) > 1 {
			tree.find("name").value = expr.Concat(name, expr.String("-"+disk.slot))
		}
		tree.at(1, "node").set(holder.Get("node_name"), false)
		t.apply(mapping.Holder.Rows, tree)
		header := fmt.Sprintf("resource %q %q", res.typ.To, cmp.Or(disk.name, res.name))
		sections := append([]string{s.repetition(res) + res.providerLine(), strings.Join(tree.lines(), "\n")}, after...)
		s.verify(res, tree, renderBlock(header, sections...))
		blocks, comments = append(blocks, s.finishText(header, sections, comments)), nil
		s.importHeld(res, disk)
	}
	s.handOver(res)
	s.report.add(holder.at, Differs, res.address()+" holds the disks of other VMs, so each disk has become a proxmox_volume, and its other settings are no longer managed. "+
		"The switch protects it, and leaves the disks out of its backups: they are backed up only with the VM that uses them, unless backup = false is set there. "+
		"One VM uses a volume at a time, and on a local storage it cannot have ha or replication")
	return expr.Format(strings.Join(blocks, "\n\n"), s.file.linesOf(res.block.Range()))
}

// destroyGuard returns the prevent_destroy of a holder's volumes, or "". It also stands for protection, which
// this provider removes from a holder to destroy its volume.
func (r *resource) destroyGuard() string {
	if slices.ContainsFunc(r.stored(), func(vm stateObject) bool { return vm.get("protection") == expr.True }) {
		return "prevent_destroy = true"
	}
	if guard := r.lifecycleArgument("prevent_destroy"); guard != nil {
		return r.file.source(guard.SrcRange)
	}
	return ""
}

// importHeld imports a disk of each instance of a holder.
func (s scope) importHeld(res *resource, disk heldDisk) {
	for _, each := range s.module.instancesOf(res.address()) {
		for _, stored := range disksAt([]stateObject{each.Attributes}, expr.String(disk.slot)) {
			s.importStored(each.address(res.volumeAddress(disk)), mapping.HeldDiskID.Fill(expr.Facts{}, stored.get))
		}
	}
}

// readHeldDisks rewrites a reference to the disks of a holder's instance. It returns "" for what a volume lacks.
func (s scope) readHeldDisks(reference hclsyntax.Expression, res *resource, base expr.Expr, path []step) expr.Expr {
	disks := s.heldDisks(res, base)
	if len(disks) == 0 || (len(path) > 2 && disks[0].find(path[2].name) == nil) {
		return ""
	}
	if len(path) < 3 {
		s.report.note(reference.Range(), "disk: the elements have only the attributes "+strings.Join(disks[0].keys, ", "))
	}
	objects := make([]expr.Expr, len(disks))
	for i, disk := range disks {
		objects[i] = expr.Expr("{ " + strings.Join(disk.lines(), ", ") + " }")
		switch {
		case len(path) == 1 || path[1].name != strconv.Itoa(i):
		case len(path) == 2:
			return objects[i]
		default:
			return disk.find(path[2].name).value + s.stepsText(path[3:])
		}
	}
	return "[" + expr.Join(objects, ", ") + "]" + s.stepsText(path[1:])
}

// heldDisks returns the old attributes of the disks of a holder's instance, which has become its first volume.
// It returns nil if the reference does not lead to the other volumes.
func (s scope) heldDisks(res *resource, first expr.Expr) []*node {
	key, hasKey := strings.CutPrefix(string(first), res.newAddress())
	if first == "each.value" && s.owner != nil && s.owner.repetitionText() == "for_each="+res.address() {
		key, hasKey = "[each.key]", true
	}
	if !hasKey && len(res.held) > 1 {
		return nil
	}
	var disks []*node
	for i, held := range res.held {
		volume, disk := first, &node{}
		if i > 0 {
			volume = expr.Expr(res.volumeAddress(held) + key)
		}
		disk.at(0, "interface").set(expr.String(held.slot), false)
		for _, field := range mapping.HeldDiskFields {
			disk.at(0, field.Name).set(field.Form.Fill(expr.Facts{}, func(string) expr.Expr { return volume }), false)
		}
		disks = append(disks, disk)
	}
	return disks
}

// readMountedVolume rewrites a reference to the volume of a container's mount point, or returns "".
func (s scope) readMountedVolume(res *resource, base expr.Expr, path []step) expr.Expr {
	isOfAMountPoint := len(path) == 3 && path[0].name == "mount_point" && path[1].index
	if !isOfAMountPoint || path[2].name != "path_in_datastore" {
		return ""
	}
	s.report.add(res.block.DefRange(), Differs, "the container is no longer destroyed or replaced while another guest mounts one of its volumes: "+
		"remove that mount point in an earlier apply")
	if path[1].key != nil {
		return base + ".mount_points[" + expr.Concat(`"mp"`, s.text(path[1].key)) + "].volume"
	}
	return base + expr.Expr(".mount_points.mp"+path[1].name+".volume")
}

// Borrowed implements [mapping.Source].
func (t translation) Borrowed() expr.Expr {
	path := t.Get("")
	if match := pathOfVolume.FindStringSubmatch(string(path)); match != nil {
		return expr.Expr(match[1])
	}
	isHeld := func(path expr.Expr) bool {
		holder := t.run.holders[ownerOf(path)]
		return holder != nil && holder.converts()
	}
	isOther := func(path expr.Expr) bool { return !path.IsNull() && path != `""` && !isHeld(path) }
	wasHeld := slices.ContainsFunc(t.alike, func(disk stateObject) bool { return isHeld(disk.get("path_in_datastore")) })
	if !wasHeld || slices.ContainsFunc(t.Examples(), isOther) {
		return ""
	}
	id := t.Fill(`"${$1}:${$}"`, cmp.Or(t.Get("datastore_id"), `"local-lvm"`))
	if t.isSeenUnset(path) {
		return t.Fill(`$ == null || $ == "" ? null : $1`, id)
	}
	return id
}
