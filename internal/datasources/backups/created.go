package backups

import (
	"strings"
	"time"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
)

var (
	// nameTime matches the time in a file's name.
	nameTime = lazyregexp.New(`\d{4}_\d\d_\d\d-\d\d_\d\d_\d\d`)
	// standardName matches the name that vzdump gives a file.
	standardName = lazyregexp.New(`/vzdump-[a-z]+-\d+-` + nameTime.String() + `\.(tgz|tar|vma)(\.(gz|lzo|zst|bz2))?$`)
)

// zoneStep divides the offsets of all time zones.
const zoneStep = 15 * time.Minute

// createdAt returns when a backup was made. PVE reports that only for a file with a standard name, and for any other
// the time at which it was renamed or copied. Such a name usually still has the time, in the node's time zone, whose
// offset the nearest backup with a standard name shows. For a name without a time, isKnown is false and PVE's time
// is returned.
func createdAt(v proxmox.Volume, listed []proxmox.Volume) (_ time.Time, isKnown bool) {
	reported := time.Unix(int64(v.CTime), 0)
	if strings.HasPrefix(v.Format, "pbs-") || standardName.MatchString(v.VolID) {
		return reported, true
	}
	named, hasTime := timeInName(v.VolID)
	if !hasTime {
		return reported, false
	}
	var offset time.Duration
	var nearest time.Time
	for _, other := range listed {
		at, _ := timeInName(other.VolID)
		if standardName.MatchString(other.VolID) && (nearest.IsZero() || at.Sub(named).Abs() < nearest.Sub(named).Abs()) {
			nearest, offset = at, time.Unix(int64(other.CTime), 0).Sub(at).Round(zoneStep)
		}
	}
	return named.Add(offset), true
}

// timeInName returns the time in a file's name, read as UTC.
func timeInName(volid string) (time.Time, bool) {
	at, err := time.Parse("2006_01_02-15_04_05", nameTime.FindString(volid))
	return at, err == nil
}
