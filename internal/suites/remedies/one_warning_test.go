package remedies

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestAReinstallHasOneWarning(t *testing.T) {
	t.Parallel()
	const reinstalled = `20000 "web" is reinstalled by this apply`
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, applied("reinstall.trigger", "1"), later, set("reinstall.trigger", "2"),
			announces(reinstalled), planSays("It deletes these volumes with their data", "-20000-disk-0"), appliesQuietly)
	})
	// A disk that is removed at the same time is another consequence.
	story(t, vm, applied("reinstall.trigger", "1", "disks.scsi1", object{"size_gib": 1, "on_removal": "destroy"}), later,
		set("reinstall.trigger", "2"), omit("disks"), announces(reinstalled, `deletes volumes with their data: VM 20000 "web"`))
}

func TestThePlanThatRestoresAMarkerDoesNotAdviseIt(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, apply, configured(params{"description": "notes"}), announces("A guest has lost its marker"),
			set("restore_marker", true), announces(), appliesQuietly)
	})
}

func TestARestartNamesOnlyItsCause(t *testing.T) {
	t.Parallel()
	first := applied("reboot", "auto-cloud-init", "cloud_init.user", "ops", "disks.scsi0", object{})
	story(t, vm, first, later, set("disks.scsi0.aio", "threads", "cloud_init.type", "nocloud"), planSays("has to restart for the change of disks."), isNotTold("cloud_init"))
	story(t, vm, first, later, set("disks.scsi0.aio", "threads", "cloud_init.user", "other"), planSays("has to restart for the change of cloud_init, disks."))
}

func TestAWarningNamesWhatNeedsTheRestart(t *testing.T) {
	t.Parallel()
	story(t, vm, applied("reboot", "auto"), later, set("cloud_init.drive_storage", "local-zfs"), planSays("cannot move the cloud-init drive of a running VM"))
	story(t, vm, apply, later, set("name", "other"), planSays("next start: the host name that cloud-init takes from name."))
}

func TestAReplacementMayDestroyItsGuestAndFail(t *testing.T) {
	t.Parallel()
	const mayFail = `20000 "web" and then fail to create the new one`
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, stopped, replaceable, apply, beside(g.subject, stopped, set("vmid", 20010)), later, set("vmid", 20010), planSays(mayFail), set("vmid", 20011), isNotTold(mayFail))
	})
	attached := set("disks.scsi1.volume", heldID)
	story(t, vm, stopped, replaceable, apply, beside(volume, adoptedVolume), beside(vm, stopped, set("name", "other", "vmid", 20010), attached), later,
		attached, isNotTold(mayFail), set("template", 9001), planSays(mayFail, "VM 20010 has "+heldID))
}

func TestARotatedTokenReportsTheACLEntriesThatWereLeft(t *testing.T) {
	t.Parallel()
	token := subject{resource: "proxmox_user_token", config: object{"user_id": "ci@pve", "name": "deploy"}}
	grant := inPVE(http.MethodPut, "/access/acl", params{"path": "/vms", "roles": "PVEAuditor", "tokens": "ci@pve!deploy"})
	const report = "has deleted these ACL entries with the token ci@pve!deploy"
	story(t, token, inPVE(http.MethodPost, "/access/users", params{"userid": "ci@pve"}), apply, grant,
		set("rotate_when", "2"), announces(), isTold(report), grant, replace, isTold(report))
}

func TestADriveStaysInARemovedSlot(t *testing.T) {
	t.Parallel()
	const stays = `The cloud-init drive of VM 20000 "web" stays in sata1`
	for _, path := range []string{"cloud_init", "cloud_init.drive_slot"} {
		story(t, vm, stopped, applied("cloud_init.user", "ops", "cloud_init.drive_slot", "sata1"), omit(path), planSays(stays), apply, isNotTold(stays),
			set("cloud_init.drive_slot", "ide2"), ends, stores("ide2", ".*cloudinit.*"), omit(path), isNotTold("stays in"))
	}
	story(t, vm, stopped, applied("cloud_init.drive_slot", "sata1"), omit("cloud_init"), planSays(stays), ends, isNotTold(stays))
}

func TestAFailedCloneWithoutAHostName(t *testing.T) {
	t.Parallel()
	story(t, container, omit("hostname"), failing("pve1/lxc"), func(u *user) {
		if said := u.finish(u.plan()); !said.Contains("Cannot create container") || said.Contains(`""`) {
			u.t.Errorf("want an error without an empty name: %s", said)
		}
	})
}

func TestAGeneratedMountPointCanMove(t *testing.T) {
	t.Parallel()
	generate := func(u *user) { u.config = u.managed.Generated(u.t) }
	story(t, container, stopped, applied("mount_points.mp0", object{"size_gib": 1, "storage": "local-zfs", "path": "/data"}), loseState, imports("20000"), generate,
		isSettled, set("mount_points.mp0.storage", "local-lvm"), apply, isSettled, stores("mp0", "local-lvm:.*"))
}

func TestTheErrorOfATemplateWithLinkedClones(t *testing.T) {
	t.Parallel()
	clone := beside(vm, stopped, set("template", 9100, "linked_clone", true))
	story(t, template, apply, later, clone, later, remove, announces(), isTold("has linked clones:\n  - VM 20000"),
		inPVE(http.MethodDelete, vm.path, nil), apply)
}

func TestANewKeyIsWarnedOfOnceInAnyOrder(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"create refresh destroy", "refresh create destroy", "refresh destroy create"} {
		story(t, vm, apply, later, func(u *user) {
			u.lab.Restart(u.t)
			var said protocol.Diagnostics
			for call := range strings.FieldsSeq(order) {
				var more protocol.Diagnostics
				switch call {
				case "refresh":
					more = u.managed.Refresh(u.t)
				case "create":
					_, more = u.lab.Manage(u.t, u.resource).Plan(u.t, u.config)
				default:
					_, more = u.managed.Plan(u.t, nil)
				}
				said = append(said, more...)
			}
			said.Single(u.t, "has the same name", "create_before_destroy does not keep it")
		})
	}
}
