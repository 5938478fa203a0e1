package cluster

import (
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
)

// guestsIn finds the ids of guests in sets of numbers.
func guestsIn(names ...string) func(settings.Document) []int {
	return func(d settings.Document) []int {
		var vmids []int
		for _, name := range names {
			set, _ := d.Values[name].(types.Set)
			for _, element := range set.Elements() {
				if vmid, ok := element.(types.Int64); ok {
					vmids = append(vmids, int(vmid.ValueInt64()))
				}
			}
		}
		slices.Sort(vmids)
		return vmids
	}
}

// guestOfACL finds the guest that an ACL line is on.
func guestOfACL(d settings.Document) []int {
	return guestID(strings.TrimPrefix(d.Text("path"), "/vms/"))
}

// guestOfReplication finds the guest that a replication job copies.
func guestOfReplication(d settings.Document) []int {
	id, _, _ := strings.Cut(d.Text("id"), "-")
	return guestID(id)
}

func guestID(text string) []int {
	vmid, err := strconv.Atoi(text)
	if err != nil {
		return nil
	}
	return []int{vmid}
}
