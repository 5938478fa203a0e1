package fleet_test

import (
	"cmp"
	"slices"
	"strconv"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

// watchTarget is [watch] for the lab or a real node.
func watchTarget(t *testing.T, target *acctest.Target) func(first, last int) downtime {
	t.Helper()
	if target.Lab != nil {
		return watch(target.Lab)
	}
	return watchTasks(t, target.Hand, target.Node)
}

// task is an entry of a node's task list. PStart is in clock ticks since the node's boot.
type task struct {
	Type, ID               string
	StartTime, PStart, PID int64
}

func (a task) compare(b task) int {
	return cmp.Or(cmp.Compare(a.StartTime, b.StartTime), cmp.Compare(a.PStart, b.PStart), cmp.Compare(a.PID, b.PID))
}

// watchTasks is [watch] by a node's task list. A VM is down from the task that stops it to the one
// that starts it; the list does not show how long it boots.
func watchTasks(t *testing.T, hand *byhand.Hand, node string) func(first, last int) downtime {
	t.Helper()
	list := func(params byhand.Params) (tasks []task) {
		acctest.Must(t, hand.List(t.Context(), "/nodes/"+node+"/tasks", params, &tasks))
		slices.SortFunc(tasks, task.compare)
		return tasks
	}
	latest := slices.MaxFunc(append(list(byhand.Params{"source": "all"}), task{}), task.compare)
	return func(first, last int) downtime {
		var found downtime
		down := map[int]bool{}
		for _, each := range list(byhand.Params{"source": "all", "since": latest.StartTime, "limit": 100000}) {
			vmid, err := strconv.Atoi(each.ID)
			if err != nil || vmid < first || vmid > last || each.compare(latest) <= 0 {
				continue
			}
			switch each.Type {
			case "qmstart":
				delete(down, vmid)
			case "qmstop", "qmshutdown", "qmreboot":
				down[vmid] = true
				found.stopped, found.most = append(found.stopped, vmid), max(found.most, len(down))
			}
		}
		found.stopped = slices.Compact(slices.Sorted(slices.Values(found.stopped)))
		return found
	}
}

func TestTaskListShowsDowntime(t *testing.T) {
	t.Parallel()
	hand := newVMs(t, 4, nil).lab.Hand
	power := func(member int, command string) { acctest.Must(t, hand.Power(t.Context(), firstVMID+member, command)) }
	power(3, "stop")
	since := watchTasks(t, hand, "pve1")
	power(0, "stop")
	power(0, "start")
	power(1, "shutdown")
	power(2, "stop")
	if got := since(firstVMID, firstVMID+3); len(got.stopped) != 3 || got.most != 2 {
		t.Errorf("%v were stopped, %d at a time; want 3 guests, 2 at a time", got.stopped, got.most)
	}
}
