package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Retention is how many backups of a guest to keep, in PVE's syntax, such as "keep-last=3,keep-weekly=4".
// Without a count above 0 it keeps all.
type Retention string

// KeepAll is the retention that prunes nothing.
const KeepAll Retention = "keep-all=1"

// RetentionPeriods are the options of a retention, without "keep-", in the order in which PVE applies them.
var RetentionPeriods = []string{"last", "hourly", "daily", "weekly", "monthly", "yearly"}

// Count returns how many backups the retention keeps for one of [RetentionPeriods].
func (r Retention) Count(period string) int {
	for option := range strings.SplitSeq(string(r), ",") {
		if text, found := strings.CutPrefix(option, "keep-"+period+"="); found {
			count, _ := strconv.Atoi(text) // PVE has validated it.
			return count
		}
	}
	return 0
}

// Limit returns the most backups that the retention keeps, or 0 if it keeps all.
func (r Retention) Limit() (limit int) {
	for _, period := range RetentionPeriods {
		limit += r.Count(period)
	}
	return limit
}

// KeepsLess reports whether the retention may prune a backup that another one keeps.
func (r Retention) KeepsLess(other Retention) bool {
	isLower := func(period string) bool { return r.Count(period) < other.Count(period) }
	return r.Limit() > 0 && (other.Limit() == 0 || slices.ContainsFunc(RetentionPeriods, isLower))
}

// standardBackupName matches the names of the backups that can be pruned. A renamed file is kept.
var standardBackupName = lazyregexp.New(`:backup/(vm/|ct/|vzdump-\w+-\d+-\d{4}_\d\d_\d\d-\d\d_\d\d_\d\d\.(tgz|tar|vma)(\.\w+)?$)`)

// IsPrunable reports whether a retention applies to a backup.
func (v Volume) IsPrunable() bool {
	return !bool(v.Protected) && standardBackupName.MatchString(v.VolID)
}

// Pruned returns the sorted IDs of a guest's backups that go when next, a new one, is complete. zone is the
// time zone of the node.
func (r Retention) Pruned(backups []Volume, next Volume, zone *time.Location) (volids []string) {
	if r.Limit() == 0 {
		return nil
	}
	undecided := slices.DeleteFunc(slices.Clone(backups), func(v Volume) bool { return !v.IsPrunable() })
	slices.SortFunc(undecided, func(a, b Volume) int { return cmp.Compare(b.CTime, a.CTime) })
	if !next.Protected {
		undecided = slices.Insert(undecided, 0, next)
	}
	var kept, pruned []Volume
	for _, period := range RetentionPeriods {
		earlier := len(kept)
		var rest []Volume
		for _, v := range undecided {
			switch i := slices.IndexFunc(kept, func(other Volume) bool { return periodOf(other, period, zone) == periodOf(v, period, zone) }); {
			case i >= earlier:
				pruned = append(pruned, v)
			case i < 0 && len(kept)-earlier < r.Count(period):
				kept = append(kept, v)
			default:
				rest = append(rest, v)
			}
		}
		undecided = rest
	}
	for _, v := range append(pruned, undecided...) {
		volids = append(volids, v.VolID)
	}
	slices.Sort(volids)
	return volids
}

var periodLayouts = map[string]string{"hourly": "2006-01-02 15", "daily": time.DateOnly, "monthly": "2006-01", "yearly": "2006"}

// periodOf identifies the hour, day or other period in which a backup was created.
func periodOf(v Volume, period string, zone *time.Location) string {
	created := time.Unix(int64(v.CTime), 0).In(zone)
	switch period {
	case "last":
		return v.VolID
	case "weekly":
		return fmt.Sprint(created.ISOWeek())
	}
	return created.Format(periodLayouts[period])
}

// BackupDefaults is what a node applies to a backup to one storage, from the storage's settings and vzdump.conf.
type BackupDefaults struct {
	Retention Retention  `json:"prune-backups"`
	Prunes    codec.Bool `json:"remove"`
	Mode      string     `json:"mode"`
}

// BackupDefaults reads a node's defaults. It needs Datastore.Audit or Datastore.AllocateSpace on the storage.
func (s *StorageService) BackupDefaults(ctx context.Context, node, storage string) (BackupDefaults, error) {
	defaults := BackupDefaults{Prunes: true}
	err := s.c.get(ctx, at("nodes", node, "vzdump", "defaults"), url.Values{"storage": {storage}}, &defaults)
	return defaults, err
}

// BackupDefaults is the cached form of [StorageService.BackupDefaults]. A change of a storage invalidates it.
func (v *View) BackupDefaults(ctx context.Context, node, storage string) (BackupDefaults, error) {
	return shared(ctx, v, viewKey[BackupDefaults]{viewID{what: "storage configs", node: node, id: storage}}, func(ctx context.Context) (BackupDefaults, error) {
		return v.c.Storage.BackupDefaults(ctx, node, storage)
	})
}
