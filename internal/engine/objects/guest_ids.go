package objects

import (
	"slices"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
)

// GuestsIn returns a function that collects the sorted VMIDs in the named set attributes.
func GuestsIn(names ...string) func(settings.Document) []int {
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

// GuestID parses a VMID. It returns nil for any other text.
func GuestID(text string) []int {
	vmid, err := strconv.Atoi(text)
	if err != nil {
		return nil
	}
	return []int{vmid}
}
