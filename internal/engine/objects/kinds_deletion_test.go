package objects_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
)

func TestReplacingWhatIsInUseNamesItsUsers(t *testing.T) {
	t.Parallel()
	for _, each := range []struct {
		kind, version, user string
		config              o
		use                 []objecttest.Call
	}{
		{"proxmox_pool", "9.2", "guest 110", o{}, []objecttest.Call{objecttest.Creating("/nodes/pve1/qemu", byhand.Params{"vmid": 110, "pool": "old"})}},
		{
			"proxmox_notification_target", "9.2", "notification matcher to-ops",
			o{"sendmail": o{"to": []any{"ops@example.com"}}},
			[]objecttest.Call{objecttest.Creating("/cluster/notifications/matchers", byhand.Params{"name": "to-ops", "target": "old"})},
		},
		{
			"proxmox_ha_group", "8.4", "guest 9000",
			o{"nodes": o{"pve1": 1}},
			[]objecttest.Call{objecttest.Creating("/cluster/ha/resources", byhand.Params{"sid": "vm:9000", "state": "ignored", "group": "old"})},
		},
	} {
		lab := objecttest.LabOf(t, each.version)
		object := lab.Manage(t, each.kind)
		objecttest.Settle(t, lab, object, objecttest.With(each.config, o{"name": "old"}))
		objecttest.After(each.use...)(t, lab)
		lab.NextRun(t)
		if _, diagnostics := object.Plan(t, objecttest.With(each.config, o{"name": "new"})); len(diagnostics) != 0 {
			t.Errorf("%s: got %s, want no diagnostics, because create_before_destroy may be set", each.kind, diagnostics)
		}
		object.Apply(t, nil).Single(t, "it is in use", each.user, "two applies", "create_before_destroy = true")
	}
}

func TestBackupJobIsComparedAsPVEStoresIt(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	job, base := lab.Manage(t, "proxmox_backup_job"), o{"id": "nightly", "schedule": "02:30", "storage": "local", "all": true}
	for _, change := range []o{
		{"retention": o{"keep_all": false, "keep_daily": 7, "keep_last": 0}},
		{"retention": o{"keep_all": true, "keep_daily": 0}},
		{"all": false, "guests": []any{9000}, "exclude": []any{}},
		{"guests": []any{}},
	} {
		objecttest.Settle(t, lab, job, objecttest.With(base, change))
	}
	for want, change := range map[string]o{
		"no keep_* attribute is above 0": {"retention": o{"keep_daily": 0}}, "Conflicting retention": {"retention": o{"keep_all": true, "keep_daily": 7}},
		"Missing storage for fleecing": {"fleecing": o{"enabled": true}}, "exactly one selection": {"all": nil, "guests": []any{}},
		"contains {{name}}": {"notes_template": "{{name}}"}, "calendar event": {"schedule": "every night"},
	} {
		_, diagnostics := job.Plan(t, objecttest.With(base, change))
		diagnostics.Errors().Single(t, want)
	}
}

func TestPVE9SettingsFailThePlanOnPVE8(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "8.4")
	_, diagnostics := lab.Manage(t, "proxmox_cluster_options").Plan(t, o{"replication": o{"type": "insecure"}})
	diagnostics.Single(t, "replication.type needs Proxmox VE 9.0")
	_, diagnostics = lab.Manage(t, "proxmox_metric_server").Plan(t, o{"name": "otel", "server": "192.0.2.5", "port": 4318, "opentelemetry": o{}})
	diagnostics.Single(t, "needs Proxmox VE 9")
}
