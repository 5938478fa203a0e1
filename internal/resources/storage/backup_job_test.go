package storage_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// TestBackupJobs rejects jobs that select no guests, or select them in two ways.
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
		_, diagnostics := lab.Manage(t, "proxmox_backup_job").Plan(t, objecttest.With(objecttest.BackupCourse.Config, test.change))
		diagnostics.Single(t, test.want)
	}
}
