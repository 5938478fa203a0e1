package remedies

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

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
			set("on_destroy.unknown_disks", "refuse", "stop.force", true), ends,
			replace, planSays("unknown_disks"), applied("on_destroy.unknown_disks", "destroy"), destroy)
		story(t, g.subject, apply, reimported, applied("stop.force", false), has("stop.force", "false"), isSettled)
		story(t, g.subject, applied("ha", object{}, g.disk, g.data), reimported, apply, planSays("ha.check_failover = false"),
			applied("ha.check_failover", false), isNotTold("check_failover"), isSettled)
		story(t, g.subject, apply, reimported, refreshOnly, unmarked, planSays("restore_marker"), applied("restore_marker", true), has("marked", "true"), isSettled)
	})
}

func TestTheCloudInitDriveOfAnImportedVMMoves(t *testing.T) {
	t.Parallel()
	edited := do(applied("cloud_init.user", "ops"), reimported, set("cloud_init.drive_storage", "local-zfs"))
	moves := do(ends, has("devices.ide2", "local-zfs:"))
	story(t, vm, stopped, edited, moves)
	story(t, vm, edited, planSays("drive of a running VM is not moved"), isSettled, stopped, moves)
	story(t, vm, edited, set("reboot", "auto"), announces(restarted), moves, has("status", "running"))
}

// verbIs checks what the plan would do.
func verbIs(want protocol.Verb) action {
	return func(u *user) {
		if saved := u.plan(); saved.Verb != want {
			u.t.Errorf("the plan is %s, want %s: %s", saved.Verb, want, saved.Planning)
		}
	}
}

func TestAnImportedGuestFollowsALaterChangeOfItsSource(t *testing.T) {
	t.Parallel()
	const otherImage, otherOS = "local:import/other.qcow2", "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"
	download := post("/nodes/pve1/storage/local/download-url", params{"content": "import", "filename": "other.qcow2", "url": "https://images.example.com/other.qcow2"})
	fromImage := do(download, omit("template"), set("disks.scsi0", object{"import_from": cloudImage, "storage": "local-zfs"}))
	for name, test := range map[string]struct {
		subject
		first, changed action
	}{
		"template":    {vm, do(), set("template", 9001)},
		"image":       {vm, fromImage, set("disks.scsi0.import_from", otherImage)},
		"OS template": {container, do(), set("template", otherOS)},
	} {
		t.Run(name, func(t *testing.T) {
			story(t, test.subject, replaceable, test.first, apply, reimported, announces(), verbIs(protocol.Update), apply, isSettled, test.changed, verbIs(protocol.Replace))
			// A state that was imported earlier cannot tell which source is the true one.
			story(t, test.subject, replaceable, test.first, apply, reimported, test.changed, verbIs(protocol.Update), apply, isSettled)
		})
	}
}

func TestAnImportFinishesACreation(t *testing.T) {
	t.Parallel()
	neverStarted := func(u *user) {
		uid := u.managed.State["uid"]
		configured(params{"description": fmt.Sprintf("terraform-proxmox-uid=%s/20000 creating", uid)})(u)
	}
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, stopped, apply, neverStarted, omit("power"), reimported, has("provisioned", "false"), ends, has("status", "running"), has("provisioned", "true"))
		story(t, g.subject, stopped, apply, neverStarted, reimported, ends, has("status", "stopped"), has("provisioned", "true"))
	})
	story(t, vm, stopped, apply, neverStarted, omit("power"), reimported, set("wait_for", "addresses", "cloud_init.interfaces.net0.ipv4.method", "dhcp"), apply, func(u *user) {
		if u.managed.State["ipv4_address"] == nil {
			u.t.Error("the apply has not waited for the address")
		}
	})
}
