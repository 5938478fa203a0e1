package objects_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// TestEmptyValuesCauseNoDiff expects no diff for empty values, and for values that PVE normalizes.
func TestEmptyValuesCauseNoDiff(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	job := protocol.Object{"id": "nightly", "schedule": "02:30", "storage": "local", "all": true}
	for _, each := range []struct {
		kind   string
		config protocol.Object
	}{
		{"proxmox_backup_job", objecttest.With(job, protocol.Object{"retention": protocol.Object{}})},
		{"proxmox_backup_job", objecttest.With(job, protocol.Object{"fleecing": protocol.Object{}, "exclude": []any{}})},
		{"proxmox_storage", protocol.Object{"name": "files", "dir": protocol.Object{"path": "/srv/files/"}}},
		{"proxmox_cluster_options", protocol.Object{"description": ""}},
		{"proxmox_cluster_options", protocol.Object{"tag_style": protocol.Object{"color_map": []any{}}}},
	} {
		object := lab.Manage(t, each.kind)
		objecttest.Settle(t, lab, object, each.config)
		objecttest.Settle(t, lab, object, nil)
	}
}

// TestInvalidValuesFailThePlan expects the plan to reject values that PVE would reject at apply, or replace
// with its default.
func TestInvalidValuesFailThePlan(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	for want, devices := range map[string][]any{
		"at least 1": {}, "four hexadecimal digits": {protocol.Object{"node": "pve1", "id": "0x1a86:0x7523"}},
	} {
		_, diagnostics := lab.Manage(t, "proxmox_usb_mapping").Plan(t, protocol.Object{"name": "modem", "devices": devices})
		diagnostics.Single(t, want)
	}
	_, diagnostics := lab.Manage(t, "proxmox_storage").Plan(t, protocol.Object{"name": "files", "content": []any{}, "dir": protocol.Object{"path": "/srv/files"}})
	diagnostics.Single(t, "at least 1")
}
