package remedies

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/pvelab"
)

const (
	uniqueVMIDs = "unique=1,enforce=1"
	notAgain    = "next-id forbids using VMID"
	noneAllowed = "next-id allows none"
)

func upgradedTo93(u *user) { protocol.Must(u.t, u.lab.Faults().UpgradeTo93()) }

func nextID(option string) action {
	return inPVE(http.MethodPut, "/cluster/options", params{"next-id": option})
}

// withOwnVMID configures the VMID that the guest would get anyway.
func withOwnVMID(u *user) { set("vmid", firstVMID(u))(u) }

func firstVMID(u *user) int {
	if u.resource == template.resource {
		return 9100
	}
	return 20000
}

func destroyedInPVE(u *user) { protocol.Must(u.t, u.lab.Hand.Destroy(u.t.Context(), firstVMID(u))) }

// failsInApply shows that an ignored forecast was true.
func failsInApply(words string) action {
	return func(u *user) {
		saved := u.plan()
		u.must(saved.Planning)
		u.finish(saved).Errors().WantContains(u.t, words)
	}
}

func TestReplacementUnderTheSameVMID(t *testing.T) {
	t.Parallel()
	for _, s := range []subject{vm, template, container} {
		created := do(upgradedTo93, withOwnVMID, apply)
		story(t, s, created, nextID("enforce=1"), replace, apply, nextID("unique=1,upper=5000"), taint, apply, isSettled)
		for _, option := range []string{uniqueVMIDs, "upper=5000,enforce=1", "lower=30000,enforce=1"} {
			story(t, s, created, nextID(option), applied("description", "An update is allowed."),
				replace, isForecast(forecast.Cluster, notAgain), taint, isForecast(forecast.Cluster, notAgain),
				ignoresChecks(forecast.Cluster), failsInApply("next-id forbids its VMID"), nextID("enforce=0"), apply, isSettled)
		}
		follow(t, s, []remedy{
			{notAgain, do(created, nextID(uniqueVMIDs), taint), either(nextID("unique=1"), omit("vmid"))},
			{"was used before", do(created, nextID(uniqueVMIDs), destroyedInPVE), either(nextID("unique=1"), omit("vmid"))},
		})
	}
}

func TestRestoreUnderUniqueVMIDs(t *testing.T) {
	t.Parallel()
	for _, s := range []subject{vm, container} {
		follow(t, s, []remedy{{notAgain, do(upgradedTo93, withOwnVMID, backedUp, nextID(uniqueVMIDs), replace), either(do(nextID("unique=1"), replace), withAnotherVMID)}})
	}
}

func TestReinstallUnderEnforcedVMIDs(t *testing.T) {
	t.Parallel()
	data := object{"storage": "local-zfs", "size_gib": 1, "path": "/data"}
	reinstalled := do(upgradedTo93, applied("mount_points.mp0", data, "reinstall", object{"trigger": "1", "keep": list{"mp0"}}), set("reinstall.trigger", "2"))
	follow(t, container, []remedy{
		{notAgain, do(reinstalled, nextID(uniqueVMIDs)), either(nextID("unique=1"), set("reinstall.trigger", "1"))},
		{"VMID for the temporary container", do(reinstalled, nextID("upper=20001,enforce=1")), either(nextID("upper=20002,enforce=1"))},
	})

	reinstalled = do(upgradedTo93, applied("reinstall.trigger", "1"), set("reinstall.trigger", "2"))
	story(t, vm, reinstalled, nextID("upper=5000,"+uniqueVMIDs), apply, isSettled)
	follow(t, vm, []remedy{
		{"VMID for the temporary clone", do(set("node", "pve2"), reinstalled, nextID("upper=5000,enforce=1")), either(nextID(uniqueVMIDs))},
	})
}

func TestEnforcedRangeWithoutAVMID(t *testing.T) {
	t.Parallel()
	for _, s := range []subject{vm, template, container} {
		for _, option := range []string{"upper=5000,enforce=1", "lower=30000,enforce=1"} {
			story(t, s, upgradedTo93, apply, nextID(option), taint, isForecast(forecast.Cluster, noneAllowed), nextID("enforce=1"), apply, isSettled)
		}
	}
	story(t, volume, upgradedTo93, nextID("upper=5000,enforce=1"), planSays(noneAllowed), nextID("enforce=1"), apply, isSettled)

	// Templates reuse their VMIDs, so unique ones run out.
	story(t, template, upgradedTo93, nextID("upper=9102,"+uniqueVMIDs), apply, replace, apply, replace, isForecast(forecast.Cluster, noneAllowed))
}

func TestAllocationSkipsForbiddenVMIDs(t *testing.T) {
	t.Parallel()
	for _, s := range []subject{vm, container} {
		story(t, s, upgradedTo93, nextID("lower=20050,enforce=1"), apply, has("vmid", "20050"))
		story(t, s, upgradedTo93, nextID(uniqueVMIDs), apply, destroyedInPVE, apply, has("vmid", "20001"))

		// The plans of a run check only the first VMID, so the second guest learns from its create.
		usedBefore := do(inPVE(http.MethodPost, "/nodes/pve1/qemu", params{"vmid": 20001}), inPVE(http.MethodDelete, "/nodes/pve1/qemu/20001", nil))
		inSameRun := func(u *user) {
			u.managed = u.lab.Manage(u.t, u.resource)
			u.must(u.managed.Apply(u.t, u.config))
		}
		story(t, s, upgradedTo93, usedBefore, nextID(uniqueVMIDs), apply, inSameRun, has("vmid", "20002"))
	}
}

func TestEnforcedRangeNeedsNoPrivilege(t *testing.T) {
	t.Parallel()
	story(t, vm, upgradedTo93, withVMPrivilegesAnd(""), apply, nextID("upper=5000,enforce=1"), replace, isForecast(forecast.Cluster, noneAllowed))
	story(t, vm, upgradedTo93, withVMPrivilegesAnd(""), withOwnVMID, apply, replace, apply, isSettled)
}

func TestHiddenEnforcementKeepsTheGuest(t *testing.T) {
	t.Parallel()
	const hidden = "next-id may forbid using VMID"
	for _, s := range []subject{vm, template, container} {
		created := do(upgradedTo93, withOwnVMID, apply, withAllButSysAudit(""))
		story(t, s, created, nextID("unique=1"), replace, apply, isSettled)
		follow(t, s, []remedy{
			{hidden, do(created, nextID(uniqueVMIDs), taint), either(nextID("unique=1"))},
			{hidden, do(created, nextID("enforce=1"), taint), either(withAllButSysAudit("Sys.Audit"))},
		})
	}
}

func withAllButSysAudit(more string) action {
	return withVMPrivilegesAnd("Datastore.AllocateSpace VM.Config.Cloudinit " + more)
}

func TestMoreNewGuestsThanAllowedVMIDs(t *testing.T) {
	t.Parallel()
	for s, twoLeft := range map[*subject]string{&vm: "upper=20003", &container: "upper=20003", &template: "upper=9103"} {
		plansTwoMore := func(u *user) {
			u.must(u.plan().Planning)
			_, second := u.lab.Manage(u.t, u.resource).Plan(u.t, u.config)
			u.must(second)
			_, third := u.lab.Manage(u.t, u.resource).Plan(u.t, u.config)
			third.Errors().WantContains(u.t, "other new guests", noneAllowed)
		}
		story(t, *s, upgradedTo93, apply, nextID(twoLeft+",enforce=1"), replace, plansTwoMore)
	}

	// A guest counts once, although it is checked on each node.
	story(t, vm, upgradedTo93, nextID("upper=20001,enforce=1"), applied("placement", "spread", "allowed_nodes", list{"pve1", "pve2"}), isSettled)
}

func TestReplacementUnderAnUnknownVMID(t *testing.T) {
	t.Parallel()
	for _, s := range []subject{vm, template, container} {
		story(t, s, upgradedTo93, withOwnVMID, apply, nextID(uniqueVMIDs),
			replace, unknown("vmid"), isForecast(forecast.Cluster, "vmid is unknown"),
			taint, unknown("vmid"), isForecast(forecast.Cluster, "vmid is unknown"),
			nextID("enforce=1"), unknown("vmid"), apply, isSettled)
	}
}

func TestForbiddenVMIDStopsNoDestroy(t *testing.T) {
	t.Parallel()
	for _, s := range []subject{vm, template, container} {
		for _, event := range []action{destroyedInPVE, taint} {
			story(t, s, upgradedTo93, withOwnVMID, apply, nextID(uniqueVMIDs), event, inDestroy, destroy)
		}
		story(t, s, upgradedTo93, apply, nextID("upper=5000,enforce=1"), taint, inDestroy, destroy)
	}
}

func TestLeftoversUnderUniqueVMIDsStopNoReplacement(t *testing.T) {
	t.Parallel()
	leavesAVolume := func(u *user) {
		_, err := u.lab.Faults().AddStorageLock(pvelab.StorageLockFault{Op: "free", Task: "qmdestroy"})
		protocol.Must(u.t, err)
		said := u.finish(u.plan())
		u.must(said)
		said.WantContains(u.t, "deleted by hand", "local-zfs:")
	}
	story(t, vm, upgradedTo93, nextID(uniqueVMIDs), applied("storage", "local-zfs"), replace, leavesAVolume, has("vmid", "20001"), isSettled)
	story(t, template, upgradedTo93, nextID(uniqueVMIDs), apply, replace, leavesAVolume, has("vmid", "9101"), isSettled)
}
