package remedies

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const (
	isRestored     = "is restored from a backup by this apply"
	needsTrigger   = "without a new restore_trigger"
	returnsTrigger = "An earlier restore_trigger restores no guest"
	isPostponed    = "A value that is unknown until apply restores no guest"
)

func trigger(value string) action { return set("restore_trigger", value) }

func omitsRestore(u *user) { do(omit("restore_from"), omit("restore_trigger"))(u) }

// backups lists the guest's backups, the oldest first.
func (u *user) backups() (volids []string) {
	for _, each := range u.lab.Volumes() {
		if each.Content == "backup" {
			volids = append(volids, each.ID)
		}
	}
	slices.Sort(volids)
	return volids
}

// backsUp backs the guest up once more, and configures that backup.
func backsUp(u *user) {
	do(later, inPVE(http.MethodPost, "/nodes/pve1/vzdump", params{"vmid": 20000, "storage": "local", "remove": 0}))(u)
	names(len(u.backups()) - 1)(u)
}

// names configures one of the guest's backups.
func names(backup int) action { return func(u *user) { set("restore_from", u.backups()[backup])(u) } }

// withTwoBackups creates a guest whose data volume differs in its two backups, and has changed since.
func (g guest) withTwoBackups() action {
	return do(stopped, applied("vmid", 20000, g.disk, g.data), writesTo(g.slot), backsUp, writesTo(g.slot), backsUp, writesTo(g.slot), omitsRestore)
}

// dataIsKept checks that the data volume has the same contents after some actions.
func (g guest) dataIsKept(actions ...action) action {
	return func(u *user) {
		u.t.Helper()
		before := u.volumeIn(g.slot)
		if do(actions...)(u); u.volumeIn(g.slot).Contents != before.Contents {
			u.t.Fatalf("%s has lost its data", g.slot)
		}
	}
}

// isRestoredInPlace applies a restore, which must keep the guest and take back the last write to its data volume.
func (g guest) isRestoredInPlace(u *user) {
	u.t.Helper()
	writesTo(g.slot)(u)
	before, uid := u.volumeIn(g.slot).Contents, u.managed.State["uid"]
	do(planSays(isRestored), apply, isSettled, announces(), has("restored_from", fmt.Sprint(u.config["restore_from"])))(u)
	if after := u.volumeIn(g.slot).Contents; after == before || after.Write == 0 || u.managed.State["uid"] != uid {
		u.t.Fatalf("%s had %v and has %v, want the backup's data in the same guest", g.slot, before, after)
	}
}

// recovered restores the guest in place from its second backup, with the trigger "1".
func (g guest) recovered() action {
	return do(g.withTwoBackups(), names(1), trigger("1"), g.isRestoredInPlace, writesTo(g.slot))
}

func TestANewTriggerRestores(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, g.recovered(), trigger("again"), g.isRestoredInPlace, names(0), trigger("older"), replaceable, g.isRestoredInPlace)
		story(t, g.subject, g.withTwoBackups(), names(0), trigger("1"), replace, plans(protocol.Replace))
	})
}

func TestAnAddedBackupNeedsATrigger(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		isRefused := planFails(needsTrigger, "was added", `replace = "never"`, "ignore_changes")
		story(t, g.subject, g.withTwoBackups(), names(1), g.dataIsKept(
			isRefused, replace, isRefused, trigger(""), isRefused, set("reinstall", object{}), isRefused, omit("reinstall"), replaceable, isRefused,
			ignore("restore_from"), announces(), apply, ignore(),
			set("replace", "never"), announces(needsTrigger), apply, announces(needsTrigger),
			omitsRestore, announces(), apply, names(1), // A data source has found no backup for a while.
			announces(needsTrigger), plans(protocol.NoOp),
		), trigger("1"), g.isRestoredInPlace)
		story(t, g.subject, g.withTwoBackups(), names(1), inDestroy, destroy)
		story(t, g.subject, g.withTwoBackups(), names(1), replaceable, applied("vmid", 20001), has("restored_from", "vzdump"), isSettled)
	})
}

func TestAnOlderBackupNeedsATrigger(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		isRefused := planFails(needsTrigger, "an older backup")
		story(t, g.subject, g.recovered(), names(0), g.dataIsKept(
			isRefused, replaceable, isRefused, set("replace", "never"), announces(needsTrigger), apply, omit("replace"),
		), trigger("2"), g.isRestoredInPlace)
	})
}

func TestANewerBackupIsANewSource(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, g.recovered(), backsUp, writesTo(g.slot), g.dataIsKept(
			announces(keepsSource), plans(protocol.NoOp), replaceable, plans(protocol.Replace),
			set("reinstall", object{}), announces(needsTrigger), apply, omit("reinstall"),
			set("replace", "never"), announces(), apply,
		), trigger("2"), g.isRestoredInPlace)
	})
}

func TestRemovingALineRestoresNothing(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, g.recovered(), g.dataIsKept(
			omit("restore_from"), announces(), apply, isSettled, has("restored_from", "vzdump"), ignore("all"), announces(), plans(protocol.NoOp), ignore(),
			names(1), planFails(needsTrigger),
			omit("restore_from"), trigger("2"), planFails("without a backup", "remove restore_trigger"),
			omitsRestore, announces(), apply, isSettled,
		))
	})
}

func TestAReturningTriggerIsOnlyRecorded(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		isRecorded := g.dataIsKept(announces(returnsTrigger), apply, announces(), isSettled)
		first, second := do(names(0), trigger("1")), do(names(1), trigger("2"))
		story(t, g.subject, g.withTwoBackups(), first, g.isRestoredInPlace, second, g.isRestoredInPlace, writesTo(g.slot),
			first, noRefresh, isRecorded, omitsRestore, apply, second, isRecorded,
			names(0), omit("restore_trigger"), planFails(needsTrigger),
			omitsRestore, apply, names(1), trigger("1"), planFails(needsTrigger), // It had another backup.
			second, apply, imports("20000"), apply, first, isRecorded)
		story(t, g.subject, trigger("0"), g.withTwoBackups(), second, g.isRestoredInPlace, omitsRestore, trigger("0"), isRecorded)
		story(t, g.subject, g.withTwoBackups(), first, g.isRestoredInPlace, second, replace, apply, later, writesTo(g.slot), first, isRecorded)
	})
}

func TestAFinishedRestoreOutlivesAKill(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, g.withTwoBackups(), names(0), trigger("1"), killed, later, writesTo(g.slot),
			g.dataIsKept(announces("An interrupted apply has restored a guest"), apply, isSettled, has("restored_from", "vzdump")))
	})
}

// withUnfinishedRestore has a guest with the data of its first backup, whose restore for the trigger "1" was interrupted.
func (g guest) withUnfinishedRestore() action {
	return do(g.withTwoBackups(), applied("power", "running"), later, names(0), trigger("1"), isInterruptedAtTheStart)
}

func TestANewTriggerDoesNotOnlyFinishAnEarlierRestore(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		first := map[string]action{vm.resource: do(planFails("restore is unfinished"), trigger("1"), apply, trigger("2")), container.resource: do()}[g.resource]
		story(t, g.subject, g.withUnfinishedRestore(), trigger("2"), first, g.isRestoredInPlace, writesTo(g.slot),
			trigger("1"), g.dataIsKept(announces(returnsTrigger), apply, isSettled))
	})
}

func TestASupersededTriggerIsRemembered(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		isInterrupted := map[string]action{vm.resource: interruptedAt(http.MethodPost, ".*/status/shutdown"), container.resource: interruptedAt(http.MethodDelete, ".*/lxc/20000")}
		story(t, g.subject, g.withTwoBackups(), applied("power", "running"), later, names(0), trigger("1"), isInterrupted[g.resource],
			trigger("2"), apply, isSettled, writesTo(g.slot), trigger("1"), g.dataIsKept(announces(returnsTrigger), apply, isSettled))
	})
}

func TestAnUnfinishedRestoreTakesNoOtherBackup(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		isRefused := do(g.withUnfinishedRestore(), writesTo(g.slot), names(1), planFails("Cannot restore", "unfinished"))
		story(t, g.subject, isRefused, names(0), g.dataIsKept(apply), isSettled)
		if g.resource == container.resource {
			story(t, g.subject, isRefused, trigger("2"), g.isRestoredInPlace)
		}
	})
}

func losesAnOldDisk(u *user) {
	var config params
	protocol.Must(u.t, u.lab.Hand.Call(u.t.Context(), http.MethodGet, u.path+"/config", nil, &config))
	keys := slices.Sorted(maps.Keys(config))
	configured(params{"delete": keys[slices.IndexFunc(keys, func(key string) bool { return strings.HasPrefix(key, "unused") })]})(u)
}

func TestARevertedTriggerIsRememberedUnlessItsRestoreIsUndone(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		returns := do(omitsRestore, apply, isSettled, writesTo(g.slot), names(0), trigger("1"))
		isRecorded := g.dataIsKept(announces(returnsTrigger), apply, isSettled)
		if g.resource == vm.resource {
			story(t, g.subject, g.withUnfinishedRestore(), returns, g.isRestoredInPlace)
			story(t, g.subject, g.withUnfinishedRestore(), losesAnOldDisk, returns, isRecorded)
			return
		}
		story(t, g.subject, g.withUnfinishedRestore(), returns, isRecorded)
		story(t, g.subject, g.withTwoBackups(), applied(`mount_points["mp5"]`, object{"size_gib": 1, "storage": "local-lvm", "path": "/kept"}),
			names(0), trigger("1"), interruptedAt(http.MethodPost, ".*/lxc/20001/move_volume"), returns, isRecorded)
	})
}

func TestAFailedRestoreIsPlannedAgain(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		fails := func(u *user) {
			task := map[string]string{vm.resource: "qmrestore", container.resource: "vzrestore"}[g.resource]
			labtest.InjectTask(u.t, u.lab.Lab, pvelab.TaskFault{Type: task, Exit: "checksum error"})
			u.finish(u.plan()).Errors().WantContains(u.t, "checksum error")
		}
		story(t, g.subject, g.recovered(), trigger("2"), g.dataIsKept(fails), later, g.isRestoredInPlace)
	})
}

func TestAnUnknownValueRestoresNothing(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		waits := func(name string) action {
			return do(unknown(name), announces(isPostponed), unknown(name), plans(protocol.NoOp))
		}
		story(t, g.subject, g.withTwoBackups(), names(0), waits("restore_from"), trigger("1"), waits("restore_from"), waits("restore_trigger"), g.isRestoredInPlace,
			trigger("2"), waits("restore_trigger"), g.isRestoredInPlace)
	})
}

func TestATemplateCountsAgainWithoutRestoreFrom(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		other := set("template", map[string]any{vm.resource: 9001, container.resource: olderTemplate}[g.resource])
		story(t, g.subject, g.recovered(), omitsRestore, apply, other,
			announces(keepsSource), replaceable, plans(protocol.Replace), omit("replace"),
			set("reinstall", object{}), planSays("is reinstalled"), g.dataIsKept(apply), isSettled)
		story(t, g.subject, g.withTwoBackups(), names(1), trigger("1"), other, replaceable, g.isRestoredInPlace, omitsRestore, g.dataIsKept(apply), isSettled)

		// The first template of a guest that has only ever had a backup is not a change.
		story(t, g.subject, g.withTwoBackups(), names(1), trigger("1"), omit("template"), replace, apply, later,
			omitsRestore, other, replaceable, plans(protocol.Update), g.dataIsKept(apply), isSettled)
	})
}

func TestATriggerForTheBackupOfAnotherGuest(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		ofEarlierGuest := do(stopped, applied("vmid", 20000), backsUp, omitsRestore, replace, apply, names(0), trigger("1"))
		follow(t, g.subject, []remedy{{"from the backup of another guest", ofEarlierGuest, either(replaceable, backsUp)}})
	})
}
