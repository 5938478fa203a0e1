package container_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestReinstallWithUnknownKeptVolumes(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	for _, path := range []string{"reinstall", "reinstall.keep", "reinstall.keep[0]", "reinstall.erase", "reinstall.erase[0]", "mount_points"} {
		t.Run(path, func(t *testing.T) {
			next := keeping(object{"template": newTemplate}).With(t, "reinstall.trigger", path)
			before := lab.Contents(20000)
			mistyped := guest.Run(t, protocol.Step{Config: next.With(t, "reinstall.keep[0]", "mp5"), Unknown: []string{path}})
			mistyped.Diagnostics().Errors().WantContains(t, "mp5 is not in mount_points")
			wantData(t, lab, before)

			saved := guest.Run(t, protocol.Step{Config: next, Unknown: []string{path}})
			if failed := saved.Diagnostics().Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			saved.After.Want(t, object{"reinstallation": protocol.Unknown})
			wantRebuilt(t, lab, before)
		})
	}
}

func TestReinstallNamesTheSettingsThatRequireRoot(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	next := keeping(object{"template": newTemplate})
	do(t, lab, "PUT", guestPath+"/config", "features", "nesting=0", "dev0", "/dev/null", "hookscript", "local:snippets/hook.pl")
	wantPlans(t, lab, guest, planCases{"a token": {config: next, verb: protocol.Refused, says: "would lack them: dev0, hookscript. "}})
	lab.LoginAsRoot(t)
	wantPlans(t, lab, guest, planCases{"root": {config: next, verb: protocol.Update}})
}

func TestPrivilegesOfAReinstall(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	next := keeping(object{"template": newTemplate})
	lab.Restrict(t, map[string]string{"/": operatorPrivileges})
	planCase{config: next, verb: protocol.Update, omits: "may lose ACL entries"}.check(t, guest)
	lab.Restrict(t, map[string]string{"/": strings.ReplaceAll(operatorPrivileges, "VM.Allocate", "")})
	planCase{config: next, verb: protocol.Refused, says: "VM.Allocate"}.check(t, guest)
}

func TestReinstallNamesWhatItCouldNotCheck(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	next := keeping(object{"template": newTemplate})
	giveAccess(t, lab)
	lab.Reconfigure(t, object{"ignore_checks": []any{"privileges"}})
	wantPlans(t, lab, guest, planCases{
		"replication": {config: next, unreadable: "/cluster/replication", verb: protocol.Update, says: "whether the replication targets are online"},
		"permissions": {config: next, unreadable: "/access/permissions", verb: protocol.Update, says: "could not check", omits: "lacks Permissions.Modify"},
	})
	do(t, lab, "POST", "/cluster/ha/resources", "sid", "ct:20000", "state", "stopped")
	wantPlans(t, lab, guest, planCases{
		"HA": {config: next, unreadable: "/cluster/ha/.*", verb: protocol.Refused, says: "its HA resource is not configured here"},
	})
}

func TestReinstallIgnoresTheReplicationTargetOfAnotherGuest(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	foreignVolumes(t, lab, "local-zfs")
	do(t, lab, "POST", "/cluster/replication", "id", "100-0", "type", "local", "target", "pve3")
	protocol.Must(t, lab.Faults().NodeOffline("pve3"))
	refresh(t, lab, guest)
	planCase{config: keeping(object{"template": newTemplate}), verb: protocol.Update, omits: "replication target"}.check(t, guest)
}

func TestReinstallWithAPendingVolume(t *testing.T) {
	t.Parallel()
	const isPending = "Cannot keep mp0 in a reinstall: it has a pending volume change"
	old := keeping(object{"power": "running"})
	next := old.With(t, "template", newTemplate)
	lab, guest := labWithContainer(t, old)
	do(t, lab, "PUT", guestPath+"/config", "mp0", "local-lvm:1,mp=/data,backup=1")
	rebuilt := next.With(t, "reinstall.keep", []any{}).With(t, "reinstall.erase", []any{"mp0"})
	wantPlans(t, lab, guest, planCases{
		"kept":           {config: next, verb: protocol.Refused, says: isPending},
		"rebuilt larger": {config: rebuilt.With(t, "mount_points.mp0.size_gib", 2), verb: protocol.Update},
		"resized":        {config: old.With(t, "mount_points.mp0.size_gib", 2), verb: protocol.Refused, says: "mp0 cannot be resized"},
		"unknown size":   {config: old.With(t, "mount_points.mp0.size_gib", protocol.Unknown), verb: protocol.Update},
	})

	do(t, lab, "PUT", guestPath+"/config", "revert", "mp0")
	do(t, lab, "PUT", guestPath+"/config", "delete", "mp0")
	wantPlans(t, lab, guest, planCases{"only detached": {config: next, verb: protocol.Refused, says: "does not exist", omits: isPending}})
}

func TestReinstallRebuildsAVolumeThatAnOperatorHasDeleted(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	do(t, lab, "PUT", guestPath+"/config", "delete", "mp1")
	do(t, lab, "PUT", guestPath+"/config", "delete", "unused0")
	wantPlans(t, lab, guest, planCases{
		"an update":   {config: keeping(nil), verb: protocol.Refused, says: "mp1 was removed from the container outside Terraform"},
		"a reinstall": {config: keeping(object{"template": newTemplate}), verb: protocol.Update},
		"not erased":  {config: keeping(object{"template": newTemplate, "reinstall": object{}}), verb: protocol.Refused, says: "mp1 was removed from the container outside Terraform"},
	})
}

func TestReinstallSparesAVolumeThatIsAddedMeanwhile(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	plan := savedPlan(t, guest, keeping(object{"template": newTemplate}))
	creatingHolder := lab.Hold(t, pvelab.TaskFault{Type: "vzcreate"})
	applied := make(chan protocol.Diagnostics, 1)
	go func() { applied <- plan.Apply(t) }()
	protocol.Must(t, lab.Faults().Reached(t.Context(), creatingHolder))
	do(t, lab, "PUT", guestPath+"/config", "mp7", "local-zfs:1,mp=/late")
	before := lab.Contents(20000)
	lab.Faults().Release(creatingHolder)

	(<-applied).Errors().WantContains(t, "mp7 contained nothing")
	run(t, guest, protocol.Step{Config: keeping(nil)})
	wantData(t, lab, before)
}

func TestReinstallOmitsASettingThatIsDeletedAfterThePlan(t *testing.T) {
	t.Parallel()
	old := keeping(object{"timezone": "host", "cpu": object{"cores": 2}})
	lab, guest := labWithContainer(t, old)
	plan := savedPlan(t, guest, old.With(t, "template", newTemplate))
	do(t, lab, "PUT", guestPath+"/config", "delete", "timezone")
	if failed := plan.Apply(t).Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	if real := configOf(t, lab, 20000); real["timezone"] != "" || real["cores"] != "2" {
		t.Errorf("the configuration is %v, want two cores and no timezone", real)
	}
}

func TestReinstallThatCannotBeginChangesNothing(t *testing.T) {
	t.Parallel()
	old := keeping(object{"protection": true, "power": "running"})
	lab, guest := labWithContainer(t, old)
	before := lab.Contents(20000)
	for _, call := range []struct{ method, path string }{{http.MethodGet, "/pending"}, {http.MethodGet, "/config"}, {http.MethodPut, "/config"}} {
		refresh(t, lab, guest)
		plan := savedPlan(t, guest, old.With(t, "template", newTemplate).With(t, "protection", false))
		accept := rejectCalls(t, lab, call.method, guestPath+call.path)
		plan.Apply(t).Errors().WantContains(t, "not now")
		accept()
		wantData(t, lab, before)
		if statusOf(t, lab) != "running" || vmids(t, lab) != "[{20000}]" {
			t.Errorf("%v: got containers %s, and the status %s; want only 20000, running", call, vmids(t, lab), statusOf(t, lab))
		}
	}
}

func TestReinstallOfAContainerWithAnotherGuestsVolume(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	theirs := foreignVolumes(t, lab, "local-lvm")[0]
	guest, given := lab.Manage(t, "proxmox_container"), keeping(nil).With(t, "mount_points.mp1", object{"volume": theirs, "path": "/a"})
	apply(t, guest, given)
	kept := given.With(t, "template", newTemplate).With(t, "reinstall.erase", nil)
	detached := kept.With(t, "mount_points.mp1", protocol.Omitted)
	wantPlans(t, lab, guest, planCases{
		"kept":                  {config: kept, verb: protocol.Update, says: "mp1: kept\n", omits: "if the container is reinstalled"},
		"detached":              {config: detached, verb: protocol.Update, says: "mp1: detached (" + theirs + " does not belong to the container"},
		"rebuilt elsewhere":     {config: kept.With(t, "reinstall.erase", []any{"mp1"}).With(t, "mount_points.mp1", data(object{"storage": "local-zfs", "path": "/a"})), verb: protocol.Update, says: "mp1: rebuilt"},
		"kept and migrated":     {config: kept.With(t, "node", "pve2"), verb: protocol.Refused, says: "belongs to VMID 100 and is on a local storage"},
		"detached and migrated": {config: detached.With(t, "node", "pve2"), verb: protocol.Update},
	})

	lab.Restrict(t, map[string]string{"/": operatorPrivileges, "/vms/100": "VM.Audit"})
	planCase{config: kept, verb: protocol.Refused, says: "/vms/100"}.check(t, guest)
	planCase{config: detached, verb: protocol.Update}.check(t, guest)
}
