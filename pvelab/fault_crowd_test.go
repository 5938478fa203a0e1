package pvelab

import "testing"

func TestCrowdedStorage(t *testing.T) {
	t.Parallel()
	l, c := vmLab(t, Options{})
	c.template()
	clone := func(vmid string) string {
		upid, _ := c.call("POST", "/nodes/pve1/qemu/9000/clone", form("newid="+vmid, "full=1")).data.(string)
		return c.exit(upid)
	}
	l.Faults().CrowdStorage("local", 0)
	if exit := clone("101"); exit != "clone failed: cfs-lock 'storage-local' error: got lock request timeout" {
		t.Errorf("the clone over the limit ended with %q, want a lock timeout", exit)
	}
	if refused := l.Faults().Refused("local"); refused != 1 {
		t.Errorf("%d were rejected, want 1", refused)
	}
	l.Faults().CrowdStorage("local", 1)
	for _, vmid := range []string{"101", "102"} {
		if exit := clone(vmid); exit != "OK" {
			t.Errorf("a sequential clone ended with %s, want OK", exit)
		}
	}
}
