package sweep

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab"
)

// fields are the values of an object of the API, as text.
type fields map[string]string

func fieldsOf(data any) fields {
	object, _ := data.(map[string]any)
	all := fields{}
	for name, value := range object {
		if all[name] = fmt.Sprint(value); value == nil {
			delete(all, name)
		} else if number, isNumber := value.(float64); isNumber {
			all[name] = strconv.FormatFloat(number, 'f', -1, 64)
		}
	}
	return all
}

func (w *world) list(path string, with params) (all []fields) {
	entries, _ := w.do("GET", path, with).([]any)
	for _, each := range entries {
		all = append(all, fieldsOf(each))
	}
	return all
}

// truth is the lab at one moment. It is read without the provider's client.
type truth struct {
	volumes []pvelab.Volume
	// others has all that belongs to other people.
	others fields
	// guest has the guest in words that do not depend on how it came about, and is empty if there is none. It also has the
	// guests and volumes that should not exist.
	guest fields
	// path is the guest's in the API.
	path string
	// disks has the guest's attached volumes by slot, and unused the detached ones.
	disks  map[string]pvelab.Volume
	unused []pvelab.Volume
}

func (t truth) isRunning() bool { return t.guest["status"] == "running" }

// hasNewUnused reports whether an unused volume has contents that did not exist earlier.
func (t truth) hasNewUnused(earlier truth) bool {
	return slices.ContainsFunc(t.unused, func(v pvelab.Volume) bool {
		return !slices.ContainsFunc(earlier.volumes, func(old pvelab.Volume) bool { return old.Contents == v.Contents })
	})
}

func (w *world) look() truth {
	now := truth{volumes: w.Volumes(), others: fields{}, guest: fields{}, disks: map[string]pvelab.Volume{}}
	unclaimed := slices.Clone(now.volumes)
	for _, listed := range w.list("/cluster/resources", params{"type": "vm"}) {
		path := "/nodes/" + listed["node"] + "/" + listed["id"]
		switch id, _ := strconv.Atoi(listed["vmid"]); {
		case id == vmid:
			now.path = path
			unclaimed = w.portray(&now, path, listed)
		case id == neighbor, id < vmid:
			now.others[path] = fieldsOf(w.do("GET", path+"/config", nil))["digest"]
		default:
			now.guest["another guest"] = listed["id"]
		}
	}
	for _, v := range unclaimed {
		isOurs := v.VMID == vmid || v.VMID > neighbor || strings.HasPrefix(v.ID, "seeds:")
		if isOurs && v.Content != "backup" {
			now.guest["stray volumes"] += storageOf(v) + " "
		} else {
			now.others[v.Node+" "+v.ID] = fmt.Sprint(v.Size, v.Contents)
		}
	}
	changes := slices.DeleteFunc(w.PowerChanges(), func(change pvelab.PowerChange) bool { return change.VMID != neighbor })
	now.others["starts and stops"] = strconv.Itoa(len(changes))
	for _, resource := range w.list("/cluster/ha/resources", nil) {
		now.guest["HA"] = resource["state"] + ", restarts: " + resource["max_restart"]
	}
	for _, job := range w.list("/cluster/replication", nil) {
		now.guest["replication to "+job["target"]] = "schedule: " + job["schedule"] + ", removal: " + job["remove_job"]
	}
	return now
}

var (
	// random matches the values that each new guest draws.
	random = regexp.MustCompile(`([0-9A-F]{2}:){5}[0-9A-F]{2}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|ctime=\d+`)
	// record matches a line that the provider keeps in the notes.
	record = regexp.MustCompile(`(?m)^terraform-proxmox-.*$`)
	// spelledDefaults removes the options of a disk that only spell out a default.
	spelledDefaults = strings.NewReplacer("format=raw,", "", "shared=0,", "")
	hostInSeed      = regexp.MustCompile(`#cloud-config\nhostname: (\w+)`)
)

// seedless describes both a cloud-init drive and the empty drive that a removed seed leaves in its place.
const seedless = "a drive without a seed"

// portray describes the guest, and returns the volumes to which it does not refer.
func (w *world) portray(now *truth, path string, listed fields) (unclaimed []pvelab.Volume) {
	unclaimed = slices.Clone(now.volumes)
	describe := func(key, value string) string {
		volid, options, _ := strings.Cut(value, ",")
		isIt := func(v pvelab.Volume) bool { return v.ID == volid && (v.Node == "" || v.Node == listed["node"]) }
		i := slices.IndexFunc(now.volumes, isIt)
		switch {
		case volid == "none":
			return seedless
		case i < 0:
			return random.ReplaceAllString(strings.TrimSpace(record.ReplaceAllString(value, "")), "…")
		}
		v := now.volumes[i]
		switch unclaimed = slices.DeleteFunc(unclaimed, isIt); {
		case strings.HasPrefix(key, "unused"):
			now.unused = append(now.unused, v)
			return ""
		case v.Content == "iso":
			seed, _ := w.ReadVolume(listed["node"], v.ID)
			return fmt.Sprintf("a seed with %q", hostInSeed.Find(seed))
		case !strings.Contains(options, "media=cdrom"):
			now.disks[key] = v
			return fmt.Sprintf("%s %d %s", storageOf(v), v.Size, spelledDefaults.Replace(options))
		}
		return seedless
	}
	for _, option := range w.list(path+"/pending", nil) {
		key := option["key"]
		now.guest[key] = describe(key, option["value"])
		if option["pending"] != "" || option["delete"] != "" {
			now.guest["pending "+key] = describe("pending "+key, option["pending"]) + option["delete"]
		}
	}
	status := fieldsOf(w.do("GET", path+"/status/current", nil))
	maps.Copy(now.guest, fields{
		"digest": "", "status": status["status"], "node": listed["node"], "pool": listed["pool"], "HA state": listed["hastate"],
		"awaiting a start": strings.Join(w.AwaitingStart(vmid), " "), "disconnected": strings.Join(w.LostNICs(vmid), " "),
	})
	if w.kind == vm {
		now.guest["boot"] = strings.TrimSuffix(now.guest["boot"], ";ide2") // Only a creation adds the seed's drive.
		// The agent responds only in a VM that has booted, and tells from which seed.
		answer, _ := w.Do("GET", path+"/agent/get-host-name", nil)
		if now.guest["booted as"] = fieldsOf(answer)["result"]; answer != nil && now.guest["ide2"] == seedless {
			now.guest["booted as"] = "anything" // A system keeps what an earlier seed has done.
		}
		for _, option := range w.list(path+"/cloudinit", nil) {
			now.guest["pending for cloud-init: "+option["key"]] = option["pending"] + option["delete"]
		}
	}
	if now.guest["protection"] == "0" { // A container's restore spells out that default.
		now.guest["protection"] = ""
	}
	if w.rebuilds() {
		now.guest["system"], now.guest["firewall"] = w.systemOf(*now), w.firewallAt(path)
	}
	maps.DeleteFunc(now.guest, func(_, value string) bool { return value == "" })
	return unclaimed
}

func storageOf(v pvelab.Volume) string {
	storage, _, _ := strings.Cut(v.ID, ":")
	return storage
}

// differences lists the keys in which two descriptions differ, and their values.
func differences(got, want fields) (keys, values []string) {
	all := maps.Clone(want)
	maps.Copy(all, got)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if got[key] != want[key] {
			keys, values = append(keys, key), append(values, fmt.Sprintf("%s is %q, want %q", key, got[key], want[key]))
		}
	}
	return keys, values
}
