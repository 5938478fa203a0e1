package convert

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// After the switch an edit does what it did before, or the report says that it does not.

// Differs implements [mapping.Source].
func (t translation) Differs(message string) {
	at, name := t.subject()
	t.report.add(at, Differs, name+": "+message)
}

// compareEdit handles what a later change of the argument at hand does.
func (t translation) compareEdit(row mapping.Row) {
	target := t.targetOf(t.target, row.To)
	if t.own == nil || t.ignored.covers(target) {
		return
	}
	switch name := t.path + t.own.name; row.Edit {
	case mapping.ReplacedThere:
		if name != "node_name" || t.owner.wasReplacedToMove() {
			t.noLongerReplaces(name)
		}
	case mapping.ReplacesHere:
		t.Differs("a change now needs a new guest, which it did not with " + t.owner.provider.Source + `. The plan fails, unless replace = "auto" is set or ` + target + " is in ignore_changes")
	case mapping.AtCreation:
		t.Ignore(row.To, "Only new guests get a changed "+row.To+".")
		if t.slot != "" && t.body.arguments["file_id"] != nil {
			t.Differs("file_id has become the same attribute, so a new file_id does not replace the VM while its slot is in ignore_changes, whatever replace is: use -replace")
		}
	case mapping.Replaces:
		if strings.HasPrefix(target, "seed.") { // The converter writes seed.replace_on_change.
			t.watchUnknown(target)
			return
		}
		if !t.owner.template {
			t.report.add(t.at, Differs, replacesOnlyOnRequest)
		}
		if t.readsImage() {
			t.Differs(`an image that is replaced under the same file name does not replace the guest even with replace = "auto": give it a new name, or use replace_triggered_by`)
		}
	case mapping.Keeps:
	}
}

// replacesOnlyOnRequest is reported once, for the first guest that it concerns.
const replacesOnlyOnRequest = "unlike with the old provider, a new template or image no longer replaces a guest, " +
	`and another edit that would replace it, such as a new VMID, fails the plan: set replace = "auto" on the guests that are to be replaced`

// withoutRepeats keeps only the first finding that has a message.
func withoutRepeats(findings []Finding, message string) []Finding {
	seen := 0
	return slices.DeleteFunc(findings, func(each Finding) bool {
		if each.Message != message {
			return false
		}
		seen++
		return seen > 1
	})
}

// compareTemplateEdits handles a template that is looked up by its name.
func (t translation) compareTemplateEdits() {
	t.Differs("every plan fails while several templates have this name, where Telmate preferred the one on the VM's node: " +
		"set node in the data source proxmox_template")
	t.Differs("a new VM now needs a template of this name, where Telmate also cloned an ordinary VM")
}

// readsImage reports whether the argument at hand refers to an image of its module.
func (t translation) readsImage() bool {
	return t.own.value != nil && strings.Contains(string(t.text(t.own.value)), "proxmox_image.")
}

// wasReplacedToMove reports whether another node_name may have replaced a guest of bpg.
func (r *resource) wasReplacedToMove() bool {
	typ := r.block.Labels[0]
	return !r.template && typ != "proxmox_vm" && !strings.HasSuffix(typ, "_vm2") && constantText(r.block.Body, "migrate") != "true"
}

func (t translation) noLongerReplaces(name string) {
	if !slices.Contains(t.replacedThere, name) {
		t.replacedThere = append(t.replacedThere, name)
	}
}

// reportEdits reports what concerns a guest as a whole.
func (t translation) reportEdits() {
	if t.owner.template && !t.Exists() && constantText(t.owner.block.Body, "vm_id") == "" {
		t.report.add(t.at, Differs, "before you create this template, check that the provider's template_range contains its VMID")
	}
	if t.cloned != expr.False && !t.ignored.all {
		t.report.add(t.at, Differs, "a setting that you remove from a clone, or that becomes null, may now return to its template's value: write the value that you want")
	}
	switch {
	case t.ignored.all:
	case t.owner.template:
		t.report.add(t.at, Replaces, "a change of its disks may now replace the template. Its clones are replaced too only with "+
			`replace = "auto"`)
	case len(t.replacedThere) > 0:
		t.report.add(t.at, Differs, "a change of "+strings.Join(t.replacedThere, ", ")+" no longer replaces the guest: "+
			"for a new guest use -replace, or terraform taint if the plan rejects the change")
	}
}

// reportRefusedEdits reports the edits that the old provider planned, and for which a plan now fails.
func (t translation) reportRefusedEdits(tree *node) {
	if t.owner.isMany() || t.module.isRepeated() {
		if vmid := tree.find("vmid"); vmid != nil && !strings.Contains(string(vmid.value), "count.index") {
			t.report.add(t.at, Differs, "a plan now fails if a guest gets another key and keeps its VMID: add a moved block, or remove the guest in an earlier apply")
		}
	}
	if slices.ContainsFunc(t.owner.parts, func(part *resource) bool { return part.converts() && part.typ.From == "replication" }) {
		t.report.add(t.at, Differs, "a plan now fails if a replicated volume leaves ZFS, or if a running replicated VM gets a node that is not a replication target: "+
			"set replicate = false for the volume, or first add the node to replication")
	}
	switch reboot := tree.find("reboot"); {
	case t.owner.template:
	case t.owner.typ.To == "proxmox_container":
		if t.isEditable(tree, "root_volume", "mount_points") && (reboot == nil || reboot.value != `"auto"`) {
			t.report.add(t.at, Differs, `a plan now fails if a volume of a running container gets another storage: set reboot = "auto", which stops the container for the move`)
		}
	case t.isEditable(tree, "tpm", "cloud_init", "disks"):
		t.report.add(t.at, Differs, "a plan now fails if it moves what Proxmox VE cannot move while the VM runs, which is the cloud-init drive, the TPM state, "+
			`and a disk with io_uring to some storages: set power = "stopped" for that apply`)
	}
}

// reportPendingCloudInit reports that the old provider's reboot after a change of cloud-init needs more than "auto".
func (t translation) reportPendingCloudInit(tree *node) {
	if reboot := tree.find("reboot"); !t.owner.template && t.isEditable(tree, "cloud_init", "seed") && (reboot == nil || reboot.value != `"never"`) {
		t.report.add(t.at, Differs, `a new address or another change of cloud-init stays pending, even with reboot = "auto": set reboot = "auto-cloud-init" to apply it`)
	}
}

// isEditable reports whether one of some attributes is configured, and is not in ignore_changes.
func (t translation) isEditable(tree *node, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return tree.find(name) != nil && !t.ignored.covers(name) })
}

// Ignore implements [mapping.Source]. ignore_changes takes only constant slots.
func (t translation) Ignore(attribute, why string) {
	if _, isConstant := t.slot.Text(); isConstant || t.slot == "" {
		t.ignored.add(t.targetOf(t.target, attribute), why)
		return
	}
	if t.ignored.covers(t.target) {
		return
	}
	slots, which := t.knownSlots(), "any slot"
	for _, slot := range slots {
		t.ignored.add(t.target+"["+string(slot)+"]."+attribute, why)
	}
	if len(slots) > 0 {
		which = "a slot other than " + string(expr.Join(slots, ", "))
	}
	t.Differs("the slot is computed, so a new image in " + which + ` makes each plan warn, and replaces the VM with replace = "auto". ` +
		"To prevent both, add " + t.target + `["SLOT"].` + attribute + " to ignore_changes")
}

// keepComputed keeps the value that an object has for an omitted argument, if the switch would reset it.
func (t translation) keepComputed(row mapping.Row) {
	hasOtherValue := slices.ContainsFunc(t.stored, func(stored stateObject) bool {
		return stored.has(row.From) && stored.get(row.From) != row.OurDefault
	})
	if hasOtherValue && !t.ignored.covers(row.To) {
		t.ignored.add(row.To, "It keeps its value. Delete this line when you configure it.")
		t.report.add(t.at, Differs, row.From+": it is now in ignore_changes, so that it does not return to its default: remove it there when you configure it")
	}
}

// knownSlots returns the slots of the disks that have the argument at hand in the state or, for a
// VM that does not exist, the slots that the configuration names.
func (t translation) knownSlots() []expr.Expr {
	var slots []expr.Expr
	for _, stored := range t.owner.stored() {
		for _, disk := range stored.blocks("disk") {
			if disk.get(t.own.name) != "" && disk.get("interface") != "" {
				slots = append(slots, disk.get("interface"))
			}
		}
	}
	if !t.Exists() {
		for _, origin := range t.facts().Of(t.slot.Parse()) {
			if origin.Value.IsWhollyKnown() && !isEmptyText(origin.Value) {
				slots = append(slots, expr.Literal(origin.Value))
			}
		}
	}
	slices.Sort(slots)
	return slices.Compact(slots)
}

// compareSnippetEdits keeps a VM whose data comes from snippets that bpg did not upload again.
func (t translation) compareSnippetEdits() {
	for _, each := range t.body.items {
		target, files := "seed."+mapping.SeedData[each.name], t.owner.snippetsOf[each.name]
		if len(files) == 0 || t.ignored.covers(target) {
			continue
		}
		if !slices.ContainsFunc(files, (*resource).isUploadedOnce) {
			t.noLongerReplaces("a snippet's name or storage")
			continue
		}
		t.own = each
		t.ignored.add(target, "Only new VMs get an edited text.")
		t.Differs("an edited text keeps the VM, because " + target + " is in ignore_changes. But new VMs now get that text, and another file no longer replaces the VM: use -replace")
	}
}
