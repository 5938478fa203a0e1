package pvelab

import "testing"

func TestHARetriesAStartThatFailedBeforeItsWork(t *testing.T) {
	t.Parallel()
	l, c := vmLab(t, Options{Speed: 1000})
	c.create("vmid=100")
	if _, err := l.Faults().AddTask(TaskFault{Type: "qmstart", Exit: "start failed"}); err != nil {
		t.Fatal(err)
	}
	c.must("POST", "/cluster/ha/resources", "sid=vm:100", "state=started")
	eventually(t, "the second start", func() bool { return placeOf(l, 100) == "pve1 true" })
}
