package proxmox

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Arrival is a volume that a migration or a clone puts on a storage.
type Arrival struct {
	Slot, Storage string
	// Size is the volume's full size. Most storages do not report how much of it is used, and a live migration may write all of it.
	Size codec.Size
	// IsWanted is set if the configuration has the volume on that storage. Any other is there by the provider's choice.
	IsWanted bool
}

// overcommittedShare is the part of an overcommitted storage's free space that is lent to other volumes, so that a
// small one, such as an EFI disk, does not prevent the migration.
const overcommittedShare = 10

// Shortage describes the first of a node's storages that has no room for the volumes that are not wanted there, or
// returns "". The wanted ones may overcommit a thin storage, which is the user's choice. A storage that reports no size is not judged.
func (l NodeStorages) Shortage(node string, arrivals []Arrival) string {
	for _, storage := range l {
		var wanted, others codec.Size
		var names []string
		for _, each := range arrivals {
			switch {
			case each.Storage != storage.Storage:
			case each.IsWanted:
				wanted += each.Size
			case each.Size > 0:
				others += each.Size
				names = append(names, fmt.Sprintf("%s (%s)", each.Slot, inGiB(each.Size)))
			}
		}
		free := codec.Size(storage.Avail)
		room := free - wanted
		if room < 0 && !storage.Features().Thick {
			room = free / overcommittedShare
		}
		if storage.Total == 0 || others == 0 || others <= room {
			continue
		}
		slices.Sort(names)
		shortage := fmt.Sprintf("storage %s on %s has no room for %s: it has %s free", storage.Storage, node, strings.Join(names, ", "), inGiB(free))
		if wanted > 0 {
			shortage += fmt.Sprintf(", and also gets %s of volumes that are configured there", inGiB(wanted))
		}
		return shortage
	}
	return ""
}

func inGiB(size codec.Size) string {
	return strings.TrimSuffix(fmt.Sprintf("%.1f", float64(size)/(1<<30)), ".0") + " GiB"
}
