package pvelab

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// endedTasks returns the node, type and result of VM 100's ended tasks of these types, sorted.
func (c *client) endedTasks(types ...string) (ended []string) {
	c.t.Helper()
	for _, node := range words("pve1 pve2 pve3") {
		entries, _ := c.must("GET", "/nodes/"+node+"/tasks", "vmid=100").([]any)
		for _, entry := range entries {
			if task, _ := entry.(map[string]any); slices.Contains(types, fmt.Sprint(task["type"])) {
				ended = append(ended, fmt.Sprint(node, " ", task["type"], " ", task["status"]))
			}
		}
	}
	slices.Sort(ended)
	return ended
}

func TestHATriesAnotherNodeAfterTwoFailedStarts(t *testing.T) {
	t.Parallel()
	const here, there, move = "pve1 qmstart no", "pve2 qmstart no", "pve1 qmigrate OK"
	for policy, want := range map[string][]string{
		"state=started":  {move, here, here, there, there},
		"max_restart=0":  {move, here, there},
		"max_relocate=0": {here, here},
	} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			l, c := vmLab(t, Options{Speed: 1000})
			c.create("vmid=100")
			if _, err := l.Faults().AddTask(TaskFault{Type: "qmstart", Exit: "no", Times: -1}); err != nil {
				t.Fatal(err)
			}
			c.must("POST", "/cluster/ha/resources", "sid=vm:100", policy)
			eventually(t, "the error state", func() bool { return c.service("vm:100")["state"] == haError })
			if got := c.endedTasks("qmstart", "qmigrate"); !slices.Equal(got, want) {
				t.Errorf("the tasks are %q, want %q", got, want)
			}
		})
	}
}

func TestHAResourcesOfADeletedDirectory(t *testing.T) {
	t.Parallel()
	for state, want := range map[string]string{haDisabled: "<nil> vm:100 (---, not found) stopped", haStarted: "pve2 vm:100 (pve2, not found) recovery"} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			l, c := vmLab(t, Options{Speed: 1000})
			c.must("POST", "/nodes/pve2/qemu", "vmid=100")
			c.must("POST", "/cluster/ha/resources", "sid=vm:100", "state="+state)
			c.must("POST", "/cluster/ha/rules", "rule=home", "type=node-affinity", "resources=vm:100", "nodes=pve2", "strict=1")
			c.awaitService("vm:100", "pve2", state)
			if err := errors.Join(l.Faults().RemoveNode("pve2"), l.Faults().DeleteNodeDirectory("pve2")); err != nil {
				t.Fatal(err)
			}
			eventually(t, want, func() bool {
				s := c.service("vm:100")
				return s["state"] == "not found" && fmt.Sprintf("%v %v %v", s["node"], s["status"], s["crm_state"]) == want
			})
			if agent := element(c.must("GET", "/cluster/ha/status/current"), "lrm:pve2"); agent["timestamp"] != nil {
				t.Errorf("the removed node's agent is %v, want no timestamp", agent)
			}
			c.must("DELETE", "/cluster/ha/resources/vm:100")
		})
	}
}

func TestHAMissesAFileThatIsMovedWhileItStarts(t *testing.T) {
	t.Parallel()
	l, c := replicated(t, "9.2")
	eventually(t, "the replica", func() bool { return contentsOn(l, "pve2").Disk != 0 })
	if err := l.Faults().MoveGuestConfig(100, "pve3"); err != nil {
		t.Fatal(err)
	}
	if exit := c.task("POST", "/nodes/pve3/qemu/100/status/start"); !strings.HasSuffix(exit, "'vm-100-disk-0' found after 300 sec.") {
		t.Errorf("a start without the disk ends with %q", exit)
	}
	c.must("POST", "/cluster/ha/resources", "sid=vm:100", "max_restart=10")
	c.awaitService("vm:100", "pve3", "starting")
	if err := l.Faults().MoveGuestConfig(100, "pve2"); err != nil {
		t.Fatal(err)
	}
	c.awaitService("vm:100", "pve3", haError)
	c.must("PUT", "/cluster/ha/resources/vm:100", "state=disabled")
	c.awaitService("vm:100", "pve2", haDisabled)
}
