package history

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// feature is a part of the provider, with the edits and the operators' acts that concern it.
type feature struct {
	edit func(*editor) []edit
	acts []string
	// storages are those that it needs one of.
	storages []string
	// needsTwo asks for a second guest, and later keeps it out of the first configuration.
	onlyVM, needsTwo, later bool
}

var (
	diskActs = []string{"detach", "swap", "add a disk", "move", "delete unused", "replace a disk"}

	features = []feature{
		{edit: disks, acts: diskActs},
		{edit: disks, acts: diskActs},
		{edit: disks},
		{edit: diskOptions, acts: []string{"set an option"}, onlyVM: true},
		{edit: firmwareDisks, onlyVM: true},
		{edit: systemDisk, acts: []string{"move"}},
		{edit: reinstall, acts: []string{"stop", "delete unused"}},
		{edit: reinstall},
		{edit: heldVolume, acts: []string{"delete", "snapshot"}, onlyVM: true},
		{edit: snapshot, acts: []string{"snapshot", "roll back"}, storages: snapshotStorages},
		{edit: seed, onlyVM: true},
		{edit: command, onlyVM: true},
		{edit: replicas, acts: []string{"migrate", "replicate"}, storages: []string{"local-zfs"}},
		{edit: rollingGroup, acts: []string{"stop"}, needsTwo: true},
		{edit: highAvailability, acts: []string{"migrate"}, storages: []string{"shared-nfs", "ceph"}},
		{edit: placement, acts: []string{"migrate"}},
		{edit: power, acts: []string{"stop", "start"}},
		{edit: protection, acts: []string{"protect"}},
		{edit: ownTemplate},
		{edit: restoreFrom, acts: []string{"back up", "restore"}, later: true},
		{edit: existence, acts: []string{"delete"}, later: true},
	}

	// everyday features change a setting in place.
	everyday = []feature{{edit: notes}, {edit: tags}, {edit: sizing}, {edit: nics}, {edit: power}, {edit: onBoot}}
)

// editor draws edits for a guest.
type editor struct {
	*generator
	address string
	block   object
}

func (e *editor) isVM() bool { return typeOf(e.address) == vmType }

func (e *editor) has(path string) bool { return get(e.block, path) != nil }

func (e *editor) set(path string, value any) []edit { return []edit{set(e.address, path, value)} }

// toggle removes an attribute, or sets it.
func (e *editor) toggle(path string, value any) []edit {
	if e.has(path) {
		return e.set(path, nil)
	}
	return e.set(path, value)
}

// change sets an attribute to another of some values.
func (e *editor) change(path string, values ...any) []edit {
	others := slices.DeleteFunc(values, func(v any) bool { return same(v, get(e.block, path)) })
	return e.set(path, pick(e.generator, others...))
}

// fresh returns a text that no earlier step had.
func (e *editor) fresh() string { return "v" + strconv.Itoa(len(e.history.Steps)) }

// beside returns the address of the guest's resource of another type.
func (e *editor) beside(resourceType string) string {
	return resourceType + strings.TrimPrefix(e.address, typeOf(e.address))
}

func (e *editor) name() string { return strings.TrimPrefix(e.address, typeOf(e.address)+".") }

var (
	slotInPath    = regexp.MustCompile(`(scsi|mp)\d`)
	snapshotNames = []string{"before", "before", "other"}
	archives      = []any{"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"}
)

func dataSlots(address string) []string {
	if typeOf(address) == vmType {
		return []string{"scsi1", "scsi2"}
	}
	return []string{"mp0", "mp1"}
}

// existence adds a guest, or removes it with what depends on it.
func existence(e *editor) (edits []edit) {
	if e.block != nil {
		for _, address := range keys(e.draft) {
			if address == e.address || slices.Contains(e.draft.dependencies(address), e.address) || e.chance(0.5) && typeOf(address) == volumeType {
				edits = append(edits, set(address, "", nil))
			}
		}
		return edits
	}
	edits = e.set("", object{"name": e.name(), "template": 9000})
	if !e.isVM() {
		edits = e.set("", object{"hostname": e.name(), "template": archives[0], "root_volume": object{"size_gib": 1}})
	}
	if e.history.Source.Type == typeOf(e.address) {
		edits = e.set("", copyOfSource(e))
	}
	maybe := func(p float64, path string, value any) {
		if e.chance(p) {
			edits = append(edits, e.set(path, value)...)
		}
	}
	maybe(0.6, "power", pick(e.generator, "running", "stopped"))
	maybe(0.5, "reboot", "auto")
	maybe(0.4, "node", "pve1")
	maybe(0.3, "on_destroy.unknown_disks", "destroy")
	maybe(0.2, "vmid", 20100+10*slices.Index(e.guests, e.address))
	maybe(0.3, "tags", []any{"one"})
	switch {
	case !e.isVM():
		maybe(0.2, "password_wo", password)
	case e.history.Storage == "local-dir" || e.history.Storage == "shared-nfs":
		maybe(0.8, "disks.scsi0.format", "qcow2")
	}
	if e.isVM() {
		maybe(0.5, "wait_for", "agent")
	}
	return edits
}

func disks(e *editor) (edits []edit) {
	group := "mount_points."
	if e.isVM() {
		group = "disks."
	}
	slots := dataSlots(e.address)
	if !e.has(group+slots[0]) && !e.has(group+slots[1]) && e.chance(0.6) {
		return slices.Concat(e.newDisk(group, slots[0]), e.newDisk(group, slots[1]))
	}
	slot := pick(e.generator, slots...)
	path := group + slot
	if !e.has(path) {
		return e.newDisk(group, slot)
	}
	switch e.IntN(8) {
	case 0, 1:
		return e.set(path+".size_gib", number(e.block, path+".size_gib")+3)
	case 2:
		return e.change(path+".storage", e.history.Storage, e.second)
	case 3:
		return pick(e.generator, e.toggle(path+".on_removal", "destroy"), e.change(path+".backup", true, false))
	}
	return e.set(path, nil)
}

func (e *editor) newDisk(group, slot string) []edit {
	disk := object{"size_gib": 1 + slices.Index(dataSlots(e.address), slot)}
	if e.chance(0.6) {
		disk["on_removal"] = "destroy"
	}
	if format := text(e.block, "disks.scsi0.format"); format != "" {
		disk["format"] = format
	}
	if !e.isVM() {
		disk["path"], disk["backup"] = "/"+slot, true
	}
	if unused := text(e.state.values(e.address), "devices.unused0"); unused != "" && e.isVM() && e.chance(0.3) {
		disk = object{"attach": unused}
	}
	return e.set(group+slot, disk)
}

// pendingOptions are options of a disk that a running VM gets only at its next start.
var pendingOptions = object{"discard": true, "cache": "writeback", "ssd": true}

func diskOptions(e *editor) []edit {
	slot, option := pick(e.generator, "scsi0", "scsi1"), pick(e.generator, keys(pendingOptions)...)
	if !e.has("disks." + slot) {
		slot = "scsi0"
	}
	return e.toggle("disks."+slot+"."+option, pendingOptions[option])
}

func firmwareDisks(e *editor) []edit {
	return e.toggle(pick(e.generator, "efi_disk", "tpm"), object{"on_removal": pick(e.generator, "destroy", "destroy", "detach")})
}

func systemDisk(e *editor) []edit {
	path := "root_volume"
	if e.isVM() {
		path = "disks.scsi0"
	}
	if e.chance(0.3) {
		return e.set(path+".size_gib", max(number(e.block, path+".size_gib"), 3)+1)
	}
	return e.change(path+".storage", e.history.Storage, e.second)
}

func reinstall(e *editor) []edit {
	configured := slices.DeleteFunc(dataSlots(e.address), func(slot string) bool { return !e.has("disks."+slot) && !e.has("mount_points."+slot) })
	switch {
	case !e.has("reinstall"):
		block := object{"trigger": "first"}
		if e.isVM() && e.chance(0.25) {
			block["rollback"] = true
		}
		return e.set("reinstall", block)
	case e.has("wait_for") && e.chance(0.15):
		return slices.Concat(e.toggle("reinstall.rollback", true), e.set("reinstall.trigger", e.fresh()))
	case len(configured) > 0 && e.chance(0.25):
		return slices.Concat(e.toggle(pick(e.generator, "reinstall.keep", "reinstall.erase"), []any{pick(e.generator, configured...)}), e.set("reinstall.trigger", e.fresh()))
	case !e.isVM() && e.has("template") && e.chance(0.3):
		return e.change("template", slices.Clone(archives)...)
	}
	return e.set("reinstall.trigger", e.fresh())
}

func heldVolume(e *editor) []edit {
	volume, attached := e.beside(volumeType), e.has("disks.scsi3")
	attachment := e.toggle("disks.scsi3", object{"volume": refer(volume, "volume_id")})
	switch {
	case e.draft[volume] == nil:
		block := object{"name": e.name(), "storage": e.history.Storage, "size_gib": 1}
		return append(attachment, set(volume, "", with(block, "format", get(e.block, "disks.scsi0.format"))))
	case e.chance(0.2):
		return []edit{set(volume, "size_gib", number(e.draft[volume], "size_gib")+1)}
	case e.chance(0.25):
		return []edit{set(volume, "storage", pick(e.generator, e.history.Storage, e.second))}
	case !attached && e.chance(0.3):
		return []edit{set(volume, "", nil)}
	}
	return attachment
}

func snapshot(e *editor) []edit {
	address := e.beside("proxmox_snapshot")
	if e.draft[address] != nil {
		return []edit{pick(e.generator, set(address, "", nil), set(address, "description", e.fresh()), set(address, "name", pick(e.generator, snapshotNames...)))}
	}
	block := object{"vmid": refer(e.address, "vmid"), "name": pick(e.generator, snapshotNames...)}
	if e.chance(0.5) {
		block["uid"] = refer(e.address, "uid")
	}
	return []edit{set(address, "", block)}
}

func seed(e *editor) []edit {
	userData := "#cloud-config\nhostname: " + e.fresh() + "\n"
	switch {
	case !e.has("seed") && e.state.values(e.address) == nil && e.chance(0.5):
		return e.set("reboot", "auto-cloud-init")
	case e.has("seed") && e.chance(0.7):
		return e.set("seed.user_data", userData)
	}
	return e.toggle("seed", object{"storage": pick(e.generator, "seeds", "shared-nfs"), "user_data": userData})
}

func command(e *editor) []edit {
	address := e.beside(commandType)
	if e.draft[address] != nil {
		return []edit{set(address, "triggers.run", e.fresh())}
	}
	block := object{"vmid": refer(e.address, "vmid"), "command": []any{"true"}, "input": password, "timeout": "1m"}
	edits := []edit{set(address, "", block)}
	if text(e.block, "power") == "stopped" {
		edits = append(edits, e.set("power", "running")...)
	}
	return edits
}

func (e *editor) node() string {
	return cmp.Or(text(e.block, "node"), text(e.state.values(e.address), "node"), "pve1")
}

func replicas(e *editor) []edit {
	if e.has("replication") && e.chance(0.7) {
		return placement(e)
	}
	return e.toggle("replication", object{e.otherNode(e.node()): object{}})
}

func placement(e *editor) []edit { return e.set("node", e.otherNode(e.node())) }

func highAvailability(e *editor) []edit { return e.toggle("ha", object{}) }

// rollingGroup puts a guest into the group, takes it out, or changes all members.
func rollingGroup(e *editor) []edit {
	if !e.has("rolling_update") || e.chance(0.3) {
		block := object{"group": "web"}
		if e.isVM() {
			block["ready_command"] = []any{"true"}
		}
		return e.toggle("rolling_update", withTurnOptions(e, block))
	}
	return rollout(e)
}

// rollout changes all guests in a way that takes them down.
func rollout(e *editor) (edits []edit) {
	for _, address := range e.guests {
		member := &editor{e.generator, address, e.draft[address]}
		switch {
		case member.has("reinstall"):
			edits = append(edits, member.set("reinstall.trigger", e.fresh())...)
		case member.isVM():
			edits = slices.Concat(edits, member.set("reboot", "auto"), member.change("cpu.cores", 1.0, 3.0))
		default:
			edits = slices.Concat(edits, member.set("reboot", "auto"), member.change("console.tty_count", 1.0, 3.0))
		}
	}
	return edits
}

// ownTemplate clones the guest from a template of the configuration, or changes that template.
func ownTemplate(e *editor) []edit {
	address, attribute := templateType+".t", "template"
	block := object{
		"name": "t", "disks": object{"scsi0": object{"import_from": "local:import/debian-13-genericcloud-amd64.qcow2"}},
		"agent": object{"enabled": true}, "network": object{"net0": object{"bridge": "vmbr0"}},
	}
	grow := set(address, "disks.scsi0.size_gib", 4+len(e.history.Steps))
	if !e.isVM() {
		address, attribute = containerType+".t", "clone_from"
		block = object{"hostname": "t", "as_template": true, "template": archives[0], "root_volume": object{"size_gib": 1}}
		grow = set(address, "template", pick(e.generator, archives...))
	}
	source := refer(address, "vmid")
	switch {
	case get(e.block, attribute) != source:
		edits := slices.Concat(e.set("template", nil), e.set(attribute, source))
		if e.draft[address] == nil {
			edits = append(edits, set(address, "", block))
		}
		if e.chance(0.3) {
			edits = append(edits, e.set("linked_clone", true)...)
		}
		if e.chance(0.6) {
			edits = append(edits, e.set("replace", "auto")...)
		}
		return edits
	case e.chance(0.3):
		return e.toggle("linked_clone", true)
	}
	return []edit{grow}
}

// newSource makes an edit that only a replacement could put into effect, or changes whether the guest may be replaced.
func newSource(e *editor) []edit {
	switch {
	case e.chance(0.3):
		return e.toggle("replace", pick(e.generator, "auto", "never"))
	case e.chance(0.15):
		return e.toggle("vmid", 20105+10*slices.Index(e.guests, e.address))
	case e.isVM():
		return ownTemplate(e)
	}
	return slices.Concat(e.set("clone_from", nil), e.change("template", slices.Clone(archives)...))
}

func restoreFrom(e *editor) []edit {
	if e.has("restore_from") && e.chance(0.5) {
		return slices.Concat(e.set("restore_from", nil), e.set("restore_trigger", nil))
	}
	if g := e.now.guestOf(e.state.values(e.address)); g != nil && e.now.lastBackup(g) != "" {
		backup := e.now.lastBackup(g)
		switch {
		case e.chance(0.1): // Nothing asks for the restore.
			return e.set("restore_from", backup)
		case e.chance(0.3): // This trigger may return.
			return slices.Concat(e.set("restore_from", backup), e.set("restore_trigger", backup))
		}
		return slices.Concat(e.set("restore_from", backup), e.set("restore_trigger", strconv.Itoa(e.IntN(1000))))
	}
	return notes(e)
}

func power(e *editor) []edit {
	if text(e.block, "power") == "stopped" || e.draft[e.beside(commandType)] != nil && e.chance(0.7) {
		return e.set("power", "running")
	}
	return e.set("power", "stopped")
}

func protection(e *editor) []edit { return e.set("protection", get(e.block, "protection") != true) }

func readiness(e *editor) []edit { return e.toggle("wait_for", "agent") }

func onBoot(e *editor) []edit { return e.toggle("on_boot", true) }

func notes(e *editor) []edit { return e.set("description", e.fresh()) }

func tags(e *editor) []edit { return e.set("tags", []any{"one", e.fresh()}) }

func sizing(e *editor) []edit {
	return pick(e.generator, e.change("memory.mib", 256.0, 1024.0), e.change("cpu.cores", 1.0, 3.0))
}

func nics(e *editor) []edit {
	if e.has("network.net1") && e.chance(0.6) {
		return e.change("network.net1.mtu", 1300.0, 1400.0)
	}
	return e.toggle("network.net1", object{"bridge": "vmbr0"})
}

// rewiring changes a network device of all guests.
func rewiring(e *editor) (edits []edit) {
	options := map[string][]any{"bridge": {"vmbr0", "vmbr1"}, "vlan": {10.0, 20.0}, "mtu": {1300.0, 1400.0}, "rate_mbps": {5.0, 10.0}}
	option := pick(e.generator, keys(options)...)
	for _, address := range e.guests {
		if member := (&editor{e.generator, address, e.draft[address]}); member.has("network.net1") {
			edits = append(edits, member.change("network.net1."+option, slices.Clone(options[option])...)...)
		}
	}
	return edits
}

// successorChecks changes what a guest's successor has to pass, and what happens if it does not.
func successorChecks(e *editor) []edit {
	if e.isVM() && !e.has("wait_for") {
		return readiness(e)
	}
	return pick(e.generator, e.toggle("on_wait_timeout", "fail"), e.toggle("rolling_update", object{"group": "web", "ready_url": readyURL, "allow_replace": true}))
}
