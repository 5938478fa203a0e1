package cluster_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/provider"
)

var backupCourse = course{
	kind: "proxmox_backup_job", id: "nightly",
	scope: privileges.Scope{"storage": {"local"}, "pool": {"terraform"}, "images": {"local-lvm"}},
	config: protocol.Object{
		"id": "nightly", "schedule": "02:30", "storage": "local", "pool": "terraform", "notes_template": "{{guestname}}",
		"retention": protocol.Object{"keep_daily": 7, "keep_weekly": 4},
	},
	changes: []protocol.Object{
		{"pool": nil, "all": true, "exclude": []any{9001, 9000}, "retention": protocol.Object{"keep_last": 3}},
		{"pool": nil, "guests": []any{9000}, "retention": nil, "notes_template": nil, "enabled": false, "mode": "stop", "compress": "zstd"},
		{"schedule": "sat 03:00", "comment": "Weekly", "fleecing": protocol.Object{"enabled": true, "storage": "local-lvm"}, "protected": true},
	},
	drift: call{http.MethodPut, "/cluster/backup/nightly", byhand.Params{"prune-backups": "keep-daily=1"}}, shows: "retention",
}

// TestBackupJobs refuses jobs of no guests, and of some that are chosen in two ways.
func TestBackupJobs(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	for _, test := range []struct {
		change protocol.Object
		want   string
	}{
		{protocol.Object{"pool": nil}, "Set exactly one of guests, pool and all = true"},
		{protocol.Object{"all": true}, "Set exactly one of guests, pool and all = true"},
		{protocol.Object{"exclude": []any{100}}, "exclude requires all = true"},
	} {
		_, diagnostics := lab.Manage(t, "proxmox_backup_job").Plan(t, with(backupCourse.config, test.change))
		diagnostics.Single(t, test.want)
	}
}
