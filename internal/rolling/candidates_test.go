package rolling

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// The old guest is the VM "web". An "outsider" searches another group than its own, one that is "gone" is not listed, and
// "dropped" means that the run destroys a member of its name which is not deposed. Each member is its name and these words:
//
//   - "leaving" is being destroyed, and "container" is of the other kind.
//   - "namesake" may have the old guest's name, although the list does not show it.
var memberOutcomes = []struct{ old, members, want string }{
	{"member", "", ""},
	{"member", "db, app", "db app"},
	{"member", "db, web, web", "web web"},
	{"member", "db, web leaving", "db"},
	{"member", "db leaving, app container, cache", "cache"},
	{"member", "web container, db", "db"},
	{"member gone", "db, web", ""},
	{"member dropped", "db", ""},
	{"member dropped", "db, web", "web"},
	{"outsider", "db, app", "db app"},
	{"outsider", "db, app namesake", "app"},
	{"outsider", "db, app namesake leaving", ""},
	{"outsider dropped", "db", ""},
}

func TestSuccessorsAmongMembers(t *testing.T) {
	t.Parallel()
	for _, test := range memberOutcomes {
		d := new(Run).Depose(nil, Policy{Group: "group", Name: "web"}, proxmox.Guest{VMID: 99})
		d.isOutsider, d.group.dropped["web"] = strings.Contains(test.old, "outsider"), strings.Contains(test.old, "dropped")
		listed, names := map[int]listing{}, map[int]string{}
		if !d.isOutsider && !strings.Contains(test.old, "gone") {
			listed[99] = listing{}
		}
		for i, member := range strings.FieldsFunc(test.members, func(r rune) bool { return r == ',' }) {
			words, vmid, kind := strings.Fields(member), 100+i, "qemu"
			if slices.Contains(words, "container") {
				kind = "lxc"
			}
			if slices.Contains(words, "namesake") {
				d.namesakes = append(d.namesakes, vmid)
			}
			resource := proxmox.Resource{Type: kind, VMID: vmid}
			*(*string)(reflect.ValueOf(&resource).Elem().FieldByName("name").Addr().UnsafePointer()) = words[0] // Only the client sets it.
			listed[vmid], names[vmid], d.group.departing[vmid] = listingOf(resource, records.GroupTags{}), words[0], slices.Contains(words, "leaving")
		}
		var got []string
		for _, member := range d.candidates(listed) {
			got = append(got, names[member.guest.VMID])
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("%s beside %q: got %q, want %q", test.old, test.members, got, test.want)
		}
	}
}
