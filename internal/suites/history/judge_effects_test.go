package history

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// setting is where PVE keeps an attribute: under a key, or in an option of the key's value.
type setting struct{ key, option string }

// settings returns the attributes that histories edit and that PVE stores as they are, by path.
func (s said) settings() map[string]setting {
	all := map[string]setting{
		"memory.mib": {key: "memory"}, "cpu.cores": {key: "cores"}, "console.tty_count": {key: "tty"},
		"on_boot": {key: "onboot"}, "protection": {key: "protection"}, "network.net1.mtu": {"net1", "mtu"},
	}
	for _, slot := range append(dataSlots(s.address), "net1", "scsi3", "efidisk0", "tpmstate0") {
		all[s.attributeOf(slot)] = setting{key: slot}
	}
	for _, slot := range []string{"scsi0", "scsi1", "scsi2"} {
		for option := range pendingOptions {
			all["disks."+slot+"."+option] = setting{slot, option}
		}
	}
	return all
}

// in returns a guest's value, with its pending changes, or "" if it has none or is off.
func (s setting) in(g *guest) string {
	value := g.config[s.key]
	if s.option != "" {
		_, rest, _ := strings.Cut(value, ","+s.option+"=")
		value, _, _ = strings.Cut(rest, ",")
	}
	if value == "0" {
		return ""
	}
	return value
}

// meaningIn is like [setting.in], with the default that PVE has for a missing value.
func (s setting) meaningIn(g *guest) string {
	defaults := map[string]string{"qemu cores": "1", "qemu memory": "512", "lxc memory": "512", "lxc tty": "2", "qemu cache": "none"}
	fallback := defaults[g.kind+" "+cmp.Or(s.option, s.key)]
	if fallback != "" && g.config[s.key] == "0" {
		return "0"
	}
	return cmp.Or(s.in(g), fallback)
}

// checkEffects checks in the lab that an apply has done what is configured. An empty next plan does
// not prove that, because a provider can be wrong in the same way twice.
func (r *run) checkEffects(s said, g *guest) {
	want := func(holds bool, path string) {
		if get(s.block, path) != nil && !holds {
			r.fail("a "+typeOf(s.address)+" is not as configured", "%s has %s = %v, but is %v on %s", s.address, path, get(s.block, path), g.config, g.node)
		}
	}
	for path, at := range s.settings() {
		switch value := get(s.block, path).(type) {
		case object:
			want(at.in(g) != "", path)
		case bool:
			want((at.in(g) != "") == value, path)
		default:
			want(at.meaningIn(g) == fmt.Sprint(value), path)
		}
	}
	for _, slot := range g.disks() {
		if v, path := r.now.in(g, slot), s.attributeOf(slot); v.VMID == g.vmid {
			want(storageOf(v) == text(s.block, path+".storage"), path+".storage")
			want(v.Size >= int64(number(s.block, path+".size_gib"))<<30, path+".size_gib")
		}
	}
	for _, tag := range list(s.block, "tags") {
		want(slices.Contains(strings.Split(g.config["tags"], ";"), fmt.Sprint(tag)), "tags")
	}
	want(strings.HasPrefix(g.config["description"], text(s.block, "description")), "description")
	want(g.node == s.block["node"] || s.Planning.Contains("A container that was moved is not migrated back"), "node")
	want(!s.changes("power") || g.running == (s.block["power"] == "running"), "power")
	onlyFinishes := s.Before["provisioned"] == false && s.Planning.Contains("is not reinstalled by this apply")
	if before := r.before.guestOf(s.Before); before != nil && s.reinstalls() && !s.restores() && !onlyFinishes && !s.isMidReinstall && len(s.inForce) == 1 {
		system := map[string]string{"qemu": "scsi0", "lxc": "rootfs"}[g.kind]
		want(r.before.in(before, system).Contents.Disk != r.now.in(g, system).Contents.Disk, "reinstall")
	}
}

// noteAdditions notes the settings that an update has added, also if it then failed.
func (r *run) noteAdditions(s said, before, after *guest) {
	for path, at := range s.settings() {
		if get(s.block, path) != nil && at.in(before) == "" && at.in(after) != "" {
			r.additions[after.uid()] = append(r.additions[after.uid()], path)
		}
	}
}

// isRecovered reports whether a guest was restored from a backup of itself.
func (r *run) isRecovered(s said, g *guest) bool {
	state := r.state.values(s.address)
	wasRestoredInPlace := state["reinstallation"] != nil
	return (state["earlier_uids"] != nil || wasRestoredInPlace) && strings.Contains(text(state, "restored_from"), fmt.Sprintf("-%d-", g.vmid))
}

// backupOf reads the backup that a guest was restored from. It has no values if that is gone.
func (r *run) backupOf(s said, g *guest) *guest {
	backup := &guest{kind: g.kind, config: map[string]string{}}
	lines, _ := r.lab.Do(http.MethodGet, "/nodes/"+g.node+"/vzdump/extractconfig", params{"volume": text(r.state.values(s.address), "restored_from")})
	for line := range strings.Lines(fmt.Sprint(lines)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		backup.config[key] = value
	}
	return backup
}

// sourceOf reads the template of a guest from the lab, or the backup of a copy. It has no values if there is none.
func (r *run) sourceOf(s said, g *guest) *guest {
	source := &guest{kind: g.kind, config: map[string]string{}}
	state := r.state.values(s.address)
	vmid, isClone := state[map[string]string{"qemu": "template", "lxc": "clone_from"}[g.kind]].(float64)
	if text(state, "restored_from") != "" && (s.block["restore_from"] != nil || !isClone) && !r.isRecovered(s, g) {
		return r.backupOf(s, g)
	}
	for _, each := range r.readList("/cluster/resources", params{"type": "vm"}) { // The truth omits the lab's own templates.
		if source.vmid, source.node = int(vmid), each["node"]; each["vmid"] == strconv.Itoa(source.vmid) {
			source.config = r.read(source.path()+"/config", nil)
			break
		}
	}
	return source
}

// noteReplaced notes what the lines that an update adds have replaced. A line also counts as added if a failed update
// has removed it, and the state still shows the setting.
func (r *run) noteReplaced(s said, before *guest) {
	for path := range s.settings() {
		wasRemoved := s.changes(path) && len(s.inForce) > 1 && get(s.inForce[len(s.inForce)-1], path) == nil
		if (get(s.Before, path) == nil || wasRemoved) && get(s.block, path) != nil {
			r.replaced[[2]string{before.uid(), path}] = before
		}
	}
}

// returnsToReplaced reports whether a deleted line has given way to the value that it had replaced, such as an
// operator's, and the plan has shown that in reverted.
func (r *run) returnsToReplaced(s said, path string, g *guest) bool {
	at, before := s.settings()[path], r.replaced[[2]string{g.uid(), path}]
	return before != nil && at.meaningIn(g) == at.meaningIn(before) && (s.Verb != protocol.Update || s.After["reverted"] != nil || at.in(g) == "")
}

// followsRecovery reports whether the deleted line of a recovered guest has given way to another value of its backup,
// or has kept its value with a warning because there is no template.
func (r *run) followsRecovery(s said, path string, g *guest) bool {
	at, before := s.settings()[path], r.before.guestOf(s.Before)
	switch {
	case before == nil || !r.isRecovered(s, g):
		return false
	case at.meaningIn(g) == at.meaningIn(before):
		return len(r.sourceOf(s, g).config) == 0 && s.Planning.Contains("Removed settings keep their present values")
	}
	return at.meaningIn(g) == at.meaningIn(r.backupOf(s, g))
}

// checkOmitted checks that a setting has the value that its line has replaced, or else its source's, once it is no
// longer configured, and that an added device is gone. That holds for what this update removes, and for what an earlier
// one has added, even if it failed.
func (r *run) checkOmitted(s said, g *guest) {
	for path, at := range s.settings() {
		isDevice, isAdded := at.option == "" && (diskSlot.MatchString(at.key) || netSlot.MatchString(at.key)), slices.Contains(r.additions[g.uid()], path)
		isRemovedNow := s.Verb == protocol.Update && len(s.inForce) == 1 && s.had(path, nil) && get(s.Before, path) != nil && get(s.After, path) == nil
		if get(s.block, path) != nil || !isAdded && (isDevice || !isRemovedNow) {
			continue
		}
		source := &guest{kind: g.kind}
		if !isDevice && (at.option == "" || g.config[at.key] != "") {
			source = r.sourceOf(s, g)
		}
		if at.meaningIn(g) != at.meaningIn(source) && (isDevice || !r.returnsToReplaced(s, path, g) && !r.followsRecovery(s, path, g)) {
			r.fail("a "+typeOf(s.address)+" keeps a setting that is no longer configured", "%s %s is %q, and not %q", s.address, path, at.in(g), at.in(source))
		}
		if !isDevice { // The source may change later.
			r.additions[g.uid()] = slices.DeleteFunc(r.additions[g.uid()], func(each string) bool { return each == path })
		}
	}
}
