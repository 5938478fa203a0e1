package convert

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// A clone keeps what its configuration omits, whereas the old providers wrote whole devices. So the converter
// writes out their defaults where that changes no guest that exists, and reports the other settings.

// dropInherited makes a new clone lose the devices of its template that the old provider removed.
func (t translation) dropInherited(res *resource, tree *node) {
	condition, list := expr.True, expr.Expr(`["network"]`)
	switch {
	case res.provider == mapping.BPG:
		condition, list = t.droppedByBPG()
	case res.typ.From == "lxc":
		return
	case res.typ.From == "lxc_guest":
	case t.isEarly(): // Older versions of Telmate/proxmox remove no device.
		t.report.add(t.at, Differs, "a new clone keeps its template's display, boot order and storage of the cloud-init drive, which Telmate 2.9 reset: "+
			"set vga, boot_order or cloud_init.drive_storage for other values")
		return
	default:
		list = t.droppedByTelmate(tree)
	}
	if condition = expr.If(t.cloned, condition, expr.False); condition != expr.False {
		tree.at(last, "drop_inherited").set(expr.If(condition, list, expr.Null), true)
	}
}

// droppedByBPG returns when bpg removed devices, and their kinds. It removed only those of a kind that has a block.
func (t translation) droppedByBPG() (condition, list expr.Expr) {
	network, serial := t.has("network_device", "network_interface"), t.has("serial_device")
	switch {
	case serial == expr.False:
		return network, `["network"]`
	case network == expr.False:
		return serial, `["serial"]`
	case network == serial:
		return network, `["network", "serial"]`
	}
	return expr.True, expr.Call("compact", "["+expr.If(network, `"network"`, `""`)+", "+expr.If(serial, `"serial"`, `""`)+"]")
}

// droppedByTelmate returns the kinds of devices that Telmate/proxmox 3 removed from a VM.
func (t translation) droppedByTelmate(tree *node) expr.Expr {
	devices := expr.Expr(`"network", "cdrom", "serial", "usb", "pci"`)
	if t.keepsClonedNetwork() {
		devices = `"cdrom", "serial"`
	}
	switch keepsDrive := tree.find("cloud_init").isPresent(); keepsDrive {
	case expr.True:
		return "[" + devices + "]"
	case expr.False:
		return "[" + devices + `, "cloud_init"]`
	default:
		return expr.Call("concat", "["+devices+"]", expr.If(keepsDrive, "[]", `["cloud_init"]`))
	}
}

// clearsSnippet reports whether an empty text for the argument at hand took a snippet from a clone. A VM that an
// older release created still has its template's, and must keep it.
func (t translation) clearsSnippet() bool {
	if t.cloned == expr.False || t.run.bpg.isBefore(bpgClearsSnippets) {
		return false
	}
	if !slices.ContainsFunc(t.stored, func(stored stateObject) bool { return stored.get(t.own.name) != "" }) {
		return true
	}
	if t.facts().Chance(t.Get("").Parse(), cty.StringVal("")) == expr.Seen {
		t.Differs(`an empty text has become null, because a VM in the state has a snippet. So a new clone keeps its template's: write "" to remove it`)
	}
	return false
}

// mayBe returns the blocks of a name in the state that may be the one in the slot at hand.
func (t translation) mayBe(row mapping.Row, guests []stateObject, name string) []stateObject {
	if len(t.atPosition) > 0 {
		return t.atPosition
	}
	slot, isConstant := t.slot.Text()
	var all []stateObject
	for _, guest := range guests {
		for i, block := range guest.blocks(name) {
			if isConstant && row.Form != "" {
				stored, isKnown := row.Form.Fill(expr.Facts{}, func(argument string) expr.Expr {
					if argument == "position" {
						return expr.Expr(strconv.Itoa(i))
					}
					return scalar(block[argument])
				}).Text()
				if isKnown && stored != slot {
					continue
				}
			}
			all = append(all, block)
		}
	}
	return all
}

// witnesses returns the objects in the state that can contradict a row's default.
func (t translation) witnesses(row mapping.Row) []stateObject {
	if row.Scope != mapping.Cloned {
		return t.stored
	}
	all := slices.Concat(t.stored, t.alike)
	// Telmate has each CPU setting both as an argument and in a block, whose value replaces the default.
	if t.path == "" && strings.HasPrefix(row.To, "cpu.") {
		if cpu := nthBlock(t.body, "cpu", 0).content; cpu == nil || cpu.arguments[row.From] == nil {
			all = append(all, blocksAt(t.stored, "cpu", 0)...)
		}
	}
	return all
}

var slotIndex = regexp.MustCompile(`\[[^]]*\]|\.\*`)

// collectInherited records the paths of [mapping.Row.Resets] at which a converted block may have no value.
func (t translation) collectInherited(resets string, tree *node) {
	if t.cloned == expr.False {
		return
	}
	for path := range strings.FieldsSeq(resets) {
		keys := strings.Split(path, ".")
		if len(keys) > 1 && tree.find(keys[0]) == nil || !t.mayLack(tree, keys) || !t.isOnBus(path) {
			continue
		}
		name := strings.TrimPrefix(slotIndex.ReplaceAllString(t.target+"."+path, ""), ".")
		if !slices.Contains(t.fromTemplate, name) {
			t.fromTemplate = append(t.fromTemplate, name)
		}
	}
}

// isOnBus reports whether the block at hand may have an option, which only a disk's bus can rule out.
func (t translation) isOnBus(option string) bool {
	return !strings.HasPrefix(t.target, "disks") || t.onBus(mapping.Row{Buses: mapping.DiskBuses[option]}) != expr.False
}

// mayLack reports whether a node may have no value at a path, in which "*" stands for each slot.
func (t translation) mayLack(n *node, path []string) bool {
	switch {
	case n == nil:
		return len(path) == 0 || path[0] != "*"
	case len(path) == 0:
		return n.isObject() && n.isPresent() != expr.True || n.value != "" && t.facts().Chance(n.value.Parse(), expr.Nothing) != expr.Never
	case !n.isLiteral() && n.find(path[0]) == nil:
		return true
	case path[0] == "*":
		return slices.ContainsFunc(n.keys, func(slot string) bool { return t.mayLack(n.children[slot], path[1:]) })
	}
	return t.mayLack(n.children[path[0]], path[1:])
}

// reportInherited reports the settings that a new clone gets from its template, and did not before.
func (t translation) reportInherited(res *resource, tree *node) {
	t.collectInherited(res.typ.Resets, tree)
	if res.typ.RecentResets != "" && !t.isEarly() {
		t.collectInherited(res.typ.RecentResets, tree)
	}
	if len(t.fromTemplate) == 0 {
		return
	}
	t.report.add(t.at, Differs, "unless you set them, a new clone now gets these settings from its template, where "+res.provider.Source+" reset them: "+
		grouped(t.fromTemplate)+". It also keeps the options of its devices for which that provider has no argument")
}

// grouped lists paths in the form "tags, cpu (flags, limit)". It omits those that another one contains.
func grouped(paths []string) string {
	paths = slices.Sorted(slices.Values(paths))
	var objects []string
	inner := map[string][]string{}
	for _, path := range paths {
		if slices.ContainsFunc(paths, func(outer string) bool { return strings.HasPrefix(path, outer+".") }) {
			continue
		}
		object, rest, _ := strings.Cut(path, ".")
		if inner[object] = append(inner[object], rest); len(inner[object]) == 1 {
			objects = append(objects, object)
		}
	}
	for i, object := range objects {
		if list := strings.Join(inner[object], ", "); list != "" {
			objects[i] += " (" + list + ")"
		}
	}
	return strings.Join(objects, ", ")
}

// inheritable is a cloud-init setting that Proxmox VE takes from the template unless bpg's argument in a block sets it.
type inheritable struct {
	block, argument string
	// attribute is its place in a seed, and snippet the data beside which it had no effect.
	attribute, snippet string
}

var inheritables = []inheritable{
	{"user_account", "username", "user", "user_data"},
	{"user_account", "keys", "ssh_keys", "user_data"},
	{"user_account", "password", "password_wo", "user_data"},
	{"dns", "servers", "dns.servers", "network_config"},
	{"dns", "domain", "dns.domain", "network_config"},
}

// reportInheritedCloudInit reports the login and the DNS settings that a clone may have had from its template.
// The converter cannot read them: bpg omits a block from a clone's state unless it is configured.
func (t translation) reportInheritedCloudInit(seed *node) {
	if t.cloned == expr.False {
		return
	}
	var missing []string
	for _, each := range inheritables {
		if t.lacks(seed, each.snippet) != expr.False && t.mayInherit(each) {
			missing = append(missing, each.attribute)
		}
	}
	if len(missing) > 0 {
		t.Manual("a seed does not inherit the login or the DNS settings of the template, so a new VM would lack them. " +
			"Before you apply, copy what the template has in its Cloud-Init tab to these attributes of seed: " + strings.Join(missing, ", "))
	}
}

// mayInherit reports whether neither the initialization block at hand nor the state rules out that a setting is inherited.
func (t translation) mayInherit(setting inheritable) bool {
	arguments := nthBlock(t.body, setting.block, 0).content.arguments
	argument := arguments[setting.argument]
	if setting.argument == "servers" {
		argument = cmp.Or(argument, arguments["server"])
	}
	if argument != nil && !t.isSeenEmpty(t.text(argument.value)) {
		return false
	}
	stored := blocksAt(t.stored, setting.block, 0)
	if len(stored) == 0 || len(stored) < len(t.stored) {
		return true
	}
	isConfigured := argument != nil || slices.ContainsFunc(t.body.items, func(each *item) bool {
		return each.name == setting.block && each.content != nil && each.content.arguments[setting.argument] != nil
	})
	return !isConfigured && slices.ContainsFunc(stored, func(block stateObject) bool { return block.has(setting.argument) })
}

// isSeenEmpty reports whether the configuration has null, "" or an empty list for a value.
func (t translation) isSeenEmpty(value expr.Expr) bool {
	return t.isSeenUnset(value) || slices.ContainsFunc(t.facts().Of(value.Parse()), func(origin expr.Origin) bool {
		list := origin.Value
		return !origin.Overridden && list.IsWhollyKnown() && !list.IsNull() && list.CanIterateElements() && list.LengthInt() == 0
	})
}
