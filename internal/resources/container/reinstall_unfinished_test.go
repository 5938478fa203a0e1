package container_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

const (
	holderPath = "/nodes/pve1/lxc/20001"
	isUndone   = "An unfinished reinstall is undone by this apply"
	isResumed  = "An unfinished reinstall goes on"
)

// failReinstall applies config with the new template, and interrupts that at a call.
func failReinstall(t *testing.T, lab *protocol.Lab, guest *protocol.Resource, config object, at pvelab.Fault) {
	t.Helper()
	guest.Apply(lab.InterruptAt(t, at), config.With(t, "template", newTemplate))
	lab.NextRun(t)
}

// The calls of a reinstall, in their order.
var (
	movingToHolder = pvelab.Fault{Method: http.MethodPost, Path: guestPath + "/move_volume"}
	destroyingOld  = pvelab.Fault{Method: http.MethodDelete, Path: guestPath}
	creatingNew    = pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/lxc", Skip: 1}
	startingNew    = pvelab.Fault{Method: http.MethodPost, Path: guestPath + "/status/start"}
)

func TestHeldVolumeMustStayConfigured(t *testing.T) {
	t.Parallel()
	old, next := keeping(nil), keeping(object{"template": newTemplate})
	lab, guest := labWithContainer(t, old)
	failReinstall(t, lab, guest, old, destroyingOld)
	without := func(config object, slot string) object { return config.With(t, "mount_points."+slot, protocol.Omitted) }
	keep := func(config object, slots ...any) object {
		return config.With(t, "reinstall", object{"keep": append([]any{}, slots...)})
	}
	wantPlans(t, lab, guest, planCases{
		"not mounted":         {config: without(next, "mp0"), verb: protocol.Refused, says: "Add mp0 to mount_points again", omits: "is not in mount_points"},
		"not listed":          {config: keep(next), verb: protocol.Update, says: isResumed},
		"erased":              {config: keep(next).With(t, "reinstall.erase", []any{"mp0"}), verb: protocol.Refused, says: "Remove mp0 from reinstall.erase"},
		"neither":             {config: keep(without(next, "mp0")), verb: protocol.Refused, says: "Add mp0 to mount_points again"},
		"undone, not mounted": {config: without(old, "mp0"), verb: protocol.Refused, says: "Add mp0 to mount_points again"},
		"undone, not kept":    {config: keep(old), verb: protocol.Update, says: isUndone},

		"another is kept":              {config: keep(next, "mp0", "mp1"), verb: protocol.Update, says: isResumed},
		"another is only kept":         {config: keep(without(next, "mp1"), "mp0", "mp1"), verb: protocol.Refused, says: "mp1 is not in mount_points"},
		"undone, another is only kept": {config: keep(without(old, "mp1"), "mp0", "mp1"), verb: protocol.Update, says: isUndone},
		"an empty slot is kept":        {config: keep(next, "mp0", "mp4"), verb: protocol.Refused, says: "mp4 in reinstall.keep does not exist"},
	})

	do(t, lab, "PUT", guestPath+"/config", "mp4", "local-lvm:1,mp=/late")
	late := next.With(t, "mount_points.mp4", data(object{"path": "/late"}))
	wantPlans(t, lab, guest, planCases{"a later volume is kept": {config: keep(late, "mp0", "mp4"), verb: protocol.Update, says: isResumed}})
}

func TestUnfinishedReinstallIsNotUndoneOnAGuess(t *testing.T) {
	t.Parallel()
	old, next := keeping(nil), keeping(object{"template": newTemplate})
	lab, guest := labWithContainer(t, old)
	failReinstall(t, lab, guest, old, destroyingOld)
	wantPlans(t, lab, guest, planCases{
		"unknown template":   {config: old.With(t, "template", protocol.Unknown), verb: protocol.Update, omits: "An unfinished reinstall"},
		"unknown reinstall":  {config: old.With(t, "reinstall", protocol.Unknown), verb: protocol.Update, omits: isUndone},
		"unknown keep":       {config: next.With(t, "reinstall.keep", protocol.Unknown), verb: protocol.Update, says: isResumed},
		"unknown kept slot":  {config: next.With(t, "reinstall.keep", []any{protocol.Unknown}), verb: protocol.Update, says: isResumed},
		"reverted, replaced": {config: old.With(t, "vmid", 20005).With(t, "replace", "auto"), verb: protocol.Replace, omits: isUndone},
		"replaced":           {config: next.With(t, "vmid", 20005).With(t, "replace", "auto"), verb: protocol.Replace, omits: "is reinstalled"},
		"unreadable volumes": {config: old, unreadable: "/nodes/pve1/storage/local-lvm/content.*", verb: protocol.Refused, says: "can be undone"},
		"unreadable holder":  {config: old, unreadable: holderPath + "/.*", verb: protocol.Update, omits: "An unfinished reinstall"},
	})
}

func TestUnreadableHolderStopsTheApply(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	before := lab.Contents(20000)
	failReinstall(t, lab, guest, keeping(nil), destroyingOld)
	refresh(t, lab, guest)
	left, plan := lab.Contents(20000), savedPlan(t, guest, keeping(nil))

	accept := rejectCalls(t, lab, http.MethodGet, holderPath+"/.*")
	plan.Apply(t).Errors().WantContains(t, "cannot check whether container 20001")
	wantData(t, lab, left)
	accept()
	run(t, guest, protocol.Step{Config: keeping(nil)})
	wantData(t, lab, before)
}

func TestDestroyFindsAHolderThatTheStateLacks(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	killed := *guest // A killed apply saves no state.
	failReinstall(t, lab, &killed, keeping(nil), destroyingOld)
	plan := savedPlan(t, guest, nil)

	accept := rejectCalls(t, lab, http.MethodDelete, holderPath)
	plan.Apply(t).Errors().WantContains(t, "destroy the temporary container")
	accept()
	accept = rejectCalls(t, lab, http.MethodGet, holderPath+"/.*")
	plan.Apply(t).Errors().WantContains(t, "cannot check whether container 20001")
	accept()
	apply(t, guest, nil)
	if left := vmids(t, lab); left != "[]" {
		t.Errorf("the destroy has left %s", left)
	}
}

// editHolderNotes removes the lines that a function matches from the holder's notes.
func editHolderNotes(t *testing.T, lab *protocol.Lab, isRemoved func(line string) bool) {
	t.Helper()
	lines := slices.DeleteFunc(strings.Split(configOf(t, lab, 20001)["description"], "\n"), isRemoved)
	do(t, lab, "PUT", holderPath+"/config", "description", strings.Join(lines, "\n"))
}

func TestHolderWithoutARecordOfTheOldContainer(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	old, next := keeping(nil), keeping(object{"template": newTemplate})
	lab, guest := labWithContainer(t, old)
	before := lab.Contents(20000)
	failReinstall(t, lab, guest, old, destroyingOld)
	editHolderNotes(t, lab, func(line string) bool { return records.OldConfigIn(line) != nil || records.OldSourceIn(line) != "" })
	wantPlans(t, lab, guest, planCases{
		"reverted": {config: old, verb: protocol.Update, says: isUndone},
		"erased":   {config: next.With(t, "reinstall", object{"erase": []any{"mp0"}}), verb: protocol.Refused, says: "Remove mp0 from reinstall.erase"},
	})
	do(t, lab, "DELETE", guestPath)
	lab.NextRun(t)
	planCase{config: old, verb: protocol.Refused, says: "The old container no longer exists"}.check(t, guest)
	wantPlans(t, lab, guest, planCases{"reverted too late": {config: old, verb: protocol.Update, says: "is finished by this apply"}})
	run(t, guest, protocol.Step{Config: next})
	wantRebuilt(t, lab, before)
}

func TestVolumeThatOnlyTheFailedReinstallHasConfigured(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	old := keeping(nil)
	lab, guest := labWithContainer(t, old)
	do(t, lab, "PUT", guestPath+"/config", "mp4", "local-lvm:1,mp=/more")
	refresh(t, lab, guest)
	before, killed := lab.Contents(20000), *guest
	both := old.With(t, "reinstall.keep", []any{"mp0", "mp4"}).With(t, "mount_points.mp4", data(object{"path": "/more"}))
	failReinstall(t, lab, &killed, both, destroyingOld)

	wantPlans(t, lab, guest, planCases{
		"resumed without it": {config: old.With(t, "template", newTemplate), verb: protocol.Update, says: isResumed},
	})
	run(t, guest, protocol.Step{Config: old})
	wantData(t, lab, before)
}

func TestEmptyHolderFollowsOnlyAResumedReinstall(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const follows = "and follows it from pve1 to pve2"
	lab, guest := labWithContainer(t, keeping(nil))
	failReinstall(t, lab, guest, keeping(nil), movingToHolder)
	do(t, lab, "POST", guestPath+"/migrate", "target", "pve2")
	wantPlans(t, lab, guest, planCases{
		"resumed": {config: keeping(object{"node": "pve2", "template": newTemplate}), verb: protocol.Update, says: follows},
		"undone":  {config: keeping(object{"node": "pve2"}), verb: protocol.Update, omits: follows},
	})
}

func TestHolderThatCannotFollowFailsThePlan(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const cannot = "migrate the temporary container 20001 from pve1 to pve2"
	lab, guest := labWithContainer(t, keeping(nil))
	failReinstall(t, lab, guest, keeping(nil), destroyingOld)
	do(t, lab, "POST", guestPath+"/migrate", "target", "pve2")
	moved := keeping(object{"node": "pve2", "template": newTemplate})
	wantPlans(t, lab, guest, planCases{
		"it can":               {config: moved, verb: protocol.Update, says: "Container 20001 holds the kept volumes of container 20000"},
		"unreadable snapshots": {config: moved, unreadable: holderPath + "/snapshot", verb: protocol.Refused, says: cannot},
		"unreadable storages":  {config: moved, unreadable: "/nodes/pve2/storage", verb: protocol.Refused, says: cannot, omits: "has no storage"},
	})
	lab.Restrict(t, map[string]string{"/": operatorPrivileges})
	planCase{config: moved, verb: protocol.Refused, says: "VM.Migrate on /vms/20001", omits: "is migrated by this apply"}.check(t, guest)

	do(t, lab, "POST", holderPath+"/snapshot", "snapname", "safe")
	wantPlans(t, lab, guest, planCases{
		"a snapshot": {config: moved, verb: protocol.Refused, says: "migrate container 20000 to pve1, or the temporary container to pve2"},
	})
	do(t, lab, "DELETE", "/nodes/pve2/lxc/20000")
	wantPlans(t, lab, guest, planCases{
		"a snapshot, and no container": {config: moved, verb: protocol.Refused, says: "In Proxmox VE, migrate the temporary container to pve2"},
	})
}

func TestResumedReinstallLeavesTheNewOwnerOfItsVMIDAlone(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	before := lab.Contents(20000)
	failReinstall(t, lab, guest, keeping(nil), creatingNew)
	do(t, lab, "POST", "/nodes/pve1/lxc", "vmid", "20000", "ostemplate", oldTemplate, "rootfs", "local-lvm:1")
	theirs, step := lab.Contents(20000), protocol.Step{Config: keeping(object{"template": newTemplate})}

	guest.Run(t, step).Planning.WantContains(t, "unless you free VMID 20000", "safe in container 20001")
	wantData(t, lab, theirs)
	do(t, lab, "DELETE", guestPath)
	run(t, guest, step)
	wantRebuilt(t, lab, before)
}

func TestRecreatedContainerIsReinstalledOnlyForAnotherTemplate(t *testing.T) {
	t.Parallel()
	const again = "is reinstalled by this apply"
	old := keeping(object{"power": "running"})
	lab, guest := labWithContainer(t, old)
	killed := *guest
	failReinstall(t, lab, &killed, old, startingNew)
	cases := planCases{
		"resumed":  {config: old.With(t, "template", newTemplate), verb: protocol.Update, omits: again},
		"reverted": {config: old, verb: protocol.Update, says: again},
	}
	wantPlans(t, lab, guest, cases)
	planCase{config: old.With(t, "mount_points.mp0", protocol.Omitted), verb: protocol.Refused, says: "mp0 is not in mount_points"}.check(t, guest)

	namesake := keeping(object{"hostname": records.ContainerHolderName(20000), "vmid": 20007})
	apply(t, lab.Manage(t, "proxmox_container"), namesake)
	t.Run("beside a namesake of its holder", func(t *testing.T) { wantPlans(t, lab, guest, cases) })
}

func TestRawLinesStopOnlyAnotherReinstall(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	before := lab.Contents(20000)
	failReinstall(t, lab, guest, keeping(nil), pvelab.Fault{Method: http.MethodDelete, Path: holderPath})
	protocol.Must(t, lab.SetLXCLines(20000, "lxc.cgroup2.devices.allow: c 10:200 rwm"))
	guest.Run(t, protocol.Step{Config: keeping(nil)}).Diagnostics().Errors().WantContains(t, "raw lxc.* lines would be lost")
	run(t, guest, protocol.Step{Config: keeping(object{"template": newTemplate})})
	wantRebuilt(t, lab, before)
}

func TestReinstallNeedsTheVolumesInTheState(t *testing.T) {
	t.Parallel()
	const unseen = "its volumes are not in the state yet"
	lab := labWithVersion(t, "9.2")
	guest, old := lab.Manage(t, "proxmox_container"), keeping(object{"power": "running"})
	rejectCalls(t, lab, http.MethodPost, guestPath+"/status/start")
	guest.Apply(t, old).WantContains(t, "not now")
	guest.Forget(t, "devices") // An apply that could not read the container saves none.
	next := old.With(t, "template", newTemplate)
	lab.NextRun(t)
	planCase{config: next, verb: protocol.Refused, says: unseen}.check(t, guest)
	planCase{config: next.With(t, "vmid", 20005).With(t, "replace", "auto"), verb: protocol.Replace, omits: unseen}.check(t, guest)
	wantPlans(t, lab, guest, planCases{"refreshed": {config: next, verb: protocol.Update, says: "local-lvm:vm-20000-disk-0"}})
}

func TestResumedReinstallKeepsAnUnmanagedPool(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	do(t, lab, "POST", "/pools", "poolid", "nightly")
	do(t, lab, "PUT", "/pools", "poolid", "nightly", "vms", "20000")
	lab.NextRun(t)
	failReinstall(t, lab, guest, keeping(nil), creatingNew)

	step := protocol.Step{Config: keeping(object{"template": newTemplate})}
	run(t, guest, step)
	guest.WantSettled(t, step)
	pool, err := lab.Hand.Pool(t.Context(), 20000)
	protocol.Must(t, err)
	if pool != "nightly" {
		t.Errorf("the container is in pool %q, want nightly", pool)
	}
}

func TestResumedReinstallTakesAPoolThatIsConfiguredMeanwhile(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	do(t, lab, "POST", "/pools", "poolid", "nightly")
	failReinstall(t, lab, guest, keeping(nil), creatingNew)

	step := protocol.Step{Config: keeping(object{"template": newTemplate, "pool": "nightly"})}
	run(t, guest, step)
	guest.WantSettled(t, step)
	guest.State.Want(t, object{"pool": "nightly"})
}
