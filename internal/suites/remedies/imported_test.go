package remedies

import "testing"

var reimported = do(later, loseState, imports("20000"))

// The CLI rejects a plan that has null for a configured attribute.
func TestAnImportRecordsWhatCountsOnlyAtCreation(t *testing.T) {
	t.Parallel()
	const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEGhmjZRhwJ4XvXtEJ4HZmBHsyr6gvz6Yx4xYtK7sEzk me"
	for _, test := range []struct {
		subject
		name, want string
		value      any
	}{
		{container, "ssh_keys", key, list{key}},
		{vm, "linked_clone", "true", true},
		{vm, "bandwidth_kib", "90000", 90000},
		{vm, "drop_inherited", "serial0", list{"serial0"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			story(t, test.subject, applied(test.name, test.value), reimported, isNotTold(test.name), updates, has(test.name, test.want), isSettled)
		})
	}
}

func TestAdviceWorksRightAfterAnImport(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, stopped, applied(g.disk, g.data), configured(params{"delete": g.slot}), omit(g.disk), reimported,
			set("on_destroy.unknown_disks", "refuse", "stop.force", true), isSettled,
			replace, planSays("unknown_disks"), applied("on_destroy.unknown_disks", "destroy"), destroy)
		story(t, g.subject, apply, reimported, applied("stop.force", false), has("stop.force", "false"), isSettled)
		story(t, g.subject, apply, reimported, refreshOnly, unmarked, planSays("restore_marker"), applied("restore_marker", true), has("marked", "true"), isSettled)
	})
}

func TestTheCloudInitDriveOfAnImportedVMMoves(t *testing.T) {
	t.Parallel()
	edited := do(applied("cloud_init.user", "ops"), reimported, set("cloud_init.drive_storage", "local-zfs"))
	moves := do(ends, has("devices.ide2", "local-zfs:"))
	story(t, vm, stopped, edited, moves)
	story(t, vm, edited, planSays("drive of a running VM is not moved"), isSettled, stopped, moves)
}
