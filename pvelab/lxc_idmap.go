package pvelab

import (
	"cmp"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// checkIDMap rejects a mount point whose idmap has an id twice, on either side. PVE checks that in an update, and when it mounts the volume.
func checkIDMap(mount string) error {
	var entries [][]string // Each has u or g, the first id on each side, and a count.
	for entry := range strings.SplitSeq(guestconf.ParseProps(mount, "volume")["idmap"], ";") {
		if fields := strings.Split(entry, ":"); len(fields) == 4 {
			entries = append(entries, fields)
		}
	}
	for i, side := range []string{"container", "host"} {
		first := func(entry []string) int64 { return parseCount(entry[1+i]) }
		slices.SortFunc(entries, func(a, b []string) int { return cmp.Or(cmp.Compare(b[0], a[0]), cmp.Compare(first(a), first(b))) })
		for n := 1; n < len(entries); n++ {
			if a, b := entries[n-1], entries[n]; a[0] == b[0] && first(b) < first(a)+parseCount(a[3]) {
				return fail("invalid map entry '%s': %s %sid %d is also mapped by entry '%s'", strings.Join(b, " "), side, b[0], first(b), strings.Join(a, " "))
			}
		}
	}
	return nil
}
