package contract

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// facts is what PVE has, read without the provider: the values by API path and field.
type facts map[string]string

// volatile are the fields that change by themselves, or with any other.
var volatile = strings.Fields(`digest uptime cpu mem disk diskread diskwrite netin netout next-run next_sync last_sync last_try duration fail_count
	maxmem maxdisk maxswap cpus memhost freemem swap ballooninfo time localtime modified`)

// diskFile matches a guest's disk in a directory, whose ctime is that of its last write.
var diskFile = regexp.MustCompile(`-disk-\d+\.\w+$`)

// listKeys are the fields that identify an element of a list. Without one, its index does.
var listKeys = strings.Fields("volid iface sid tokenid userid groupid roleid poolid realm storage rule subnet vnet zone controller plugin group name cidr id vmid")

// readFacts reads the guests and the given paths. "/access/groups/{groupid}" stands for each
// element of the list before it.
func readFacts(t testing.TB, lab *protocol.Lab, paths []string) facts {
	f := facts{}
	for _, path := range paths {
		if path == guests {
			f.readGuests(t, lab)
		} else {
			f.read(t, lab, "", path)
		}
	}
	return f
}

// guests is the path that stands for all guests, and the data on their volumes.
const guests = "guests"

// isBystander reports whether a fact is about one of the lab's own templates.
func isBystander(key string) bool { return strings.HasPrefix(key, "guest/900") }

func (f facts) readGuests(t testing.TB, lab *protocol.Lab) {
	const lunStorage = "san:" // A LUN exists without a guest, so it is watched on its storage.
	for _, volume := range lab.Volumes() {
		if strings.HasPrefix(volume.ID, lunStorage) {
			f[fmt.Sprint("data/", volume)] = "exists"
		}
	}
	for _, node := range lab.Nodes() {
		for _, kind := range []string{"qemu", "lxc"} {
			for _, guest := range list(get(t, lab, "/nodes/"+node+"/"+kind)) {
				vmid := plain(guest["vmid"])
				path, at := "/nodes/"+node+"/"+kind+"/"+vmid, "guest/"+vmid
				f[at+"/node"], f[at+"/status"], f[at+"/process"] = node, plain(guest["status"]), plain(guest["pid"])
				config, _ := get(t, lab, path+"/config").(map[string]any)
				for key, value := range config {
					if key != "digest" {
						f[at+"/config/"+key] = byhand.WithoutRecord(plain(value))
					}
				}
				number, _ := strconv.Atoi(vmid)
				for slot, id := range lab.Contents(number) {
					isOwn := !strings.Contains(plain(config[slot]), "media=cdrom") && !strings.HasPrefix(plain(config[slot]), lunStorage)
					if isOwn && !isBystander(at) { // A clone's data has its template's id.
						f["data/"+id] = "exists"
					}
				}
				for _, snapshot := range list(get(t, lab, path+"/snapshot")) {
					if snapshot["name"] != "current" {
						f.add(at+"/snapshot/"+plain(snapshot["name"]), snapshot)
					}
				}
			}
		}
	}
}

func (f facts) read(t testing.TB, lab *protocol.Lab, done, rest string) {
	parent, rest, expands := strings.Cut(rest, "/{")
	found := get(t, lab, done+parent)
	f.add(done+parent, found)
	if field, rest, _ := strings.Cut(rest, "}"); expands {
		for _, each := range list(found) {
			f.read(t, lab, done+parent+"/"+plain(each[field]), rest)
		}
	}
}

func (f facts) add(at string, value any) {
	switch value := value.(type) {
	case nil:
	case map[string]any:
		for field, each := range value {
			isTimeOfWrite := field == "ctime" && diskFile.MatchString(at)
			if !slices.Contains(volatile, field) && !isTimeOfWrite {
				f.add(at+"/"+field, each)
			}
		}
	case []any:
		for i, each := range value {
			object, _ := each.(map[string]any)
			key := strconv.Itoa(i)
			if field := slices.IndexFunc(listKeys, func(field string) bool { return object[field] != nil }); field >= 0 && object["ugid"] == nil {
				key = plain(object[listKeys[field]])
			}
			f.add(at+"/"+key, each)
		}
	default:
		f[at] = plain(value)
		if strings.HasSuffix(at, "/content") || strings.HasSuffix(at, "/nodes") { // PVE lists these in any order.
			f[at] = strings.Join(slices.Sorted(strings.SplitSeq(f[at], ",")), ",")
		}
	}
}

func get(t testing.TB, lab *protocol.Lab, path string) any {
	path, query, _ := strings.Cut(path, "?")
	params := map[string]string{}
	if name, value, has := strings.Cut(query, "="); has {
		params[name] = value
	}
	found, err := lab.Do(http.MethodGet, path, params)
	protocol.Must(t, err)
	return found
}

func list(value any) (objects []map[string]any) {
	all, _ := value.([]any)
	for _, each := range all {
		object, _ := each.(map[string]any)
		objects = append(objects, object)
	}
	return objects
}

func plain(value any) string {
	if number, isNumber := value.(float64); isNumber {
		return strconv.FormatFloat(number, 'f', -1, 64)
	}
	return fmt.Sprint(value)
}

// difference is a fact that changed. "" means that it did not exist.
type difference struct{ key, before, after string }

func (d difference) String() string { return fmt.Sprintf("%s: %q -> %q", d.key, d.before, d.after) }

// since returns what has changed, without the unrelated change.
func (f facts) since(before facts) (found []difference) {
	both := maps.Clone(before)
	maps.Copy(both, f)
	for _, key := range slices.Sorted(maps.Keys(both)) {
		if before[key] != f[key] && !onlyUnrelated(key, before[key], f[key]) {
			found = append(found, difference{key, before[key], f[key]})
		}
	}
	return found
}

func onlyUnrelated(key, before, after string) bool {
	return strings.Contains(key, "unrelated") || strings.Contains(before, "unrelated") && strings.Contains(after, "unrelated")
}

// vmids returns the VMIDs of the guests.
func (f facts) vmids() (all []string) {
	for key := range f {
		if vmid, isGuest := strings.CutSuffix(strings.TrimPrefix(key, "guest/"), "/process"); isGuest {
			all = append(all, vmid)
		}
	}
	slices.Sort(all)
	return all
}

// call returns a setup that sends one request. Its parameters are written as name=value.
func call(method, path string, params ...string) setup {
	return func(t testing.TB, lab *protocol.Lab) {
		byName := map[string]string{}
		for _, each := range params {
			name, value, _ := strings.Cut(each, "=")
			byName[name] = value
		}
		_, err := lab.Do(method, path, byName)
		protocol.Must(t, err)
	}
}

func post(path string, params ...string) setup { return call(http.MethodPost, path, params...) }

func all(steps ...setup) setup {
	return func(t testing.TB, lab *protocol.Lab) {
		for _, each := range steps {
			each(t, lab)
		}
	}
}
