package pvelab

import "testing"

// List calls fail if a guest vanishes while they run. Calls for a single guest do not.
func TestChurn(t *testing.T) {
	t.Parallel()
	l, c := vmLab(t, Options{})
	c.create("vmid=100")
	const noVM = "Configuration file 'nodes/pve1/qemu-server/999999.conf' does not exist"
	const file = "/var/lib/vz/images/999999/vm-999999-disk-0.raw"
	const noImage = "qemu-img: Could not open '" + file + "': Could not open '" + file + "': No such file or directory"
	l.Faults().Churn(2)
	for _, tc := range []struct {
		path    string
		params  []string
		reasons [2]string
	}{
		{"/nodes/pve1/qemu", nil, [2]string{"OK", noVM}},
		{"/nodes/pve1/storage/local/content", nil, [2]string{"OK", noImage}},
		{"/nodes/pve1/storage/local/content", []string{"content=images"}, [2]string{"OK", noImage}},
		{"/nodes/pve1/storage/local/content", []string{"content=iso"}, [2]string{"OK", "OK"}},
		{"/nodes/pve1/storage/local/content", []string{"vmid=100"}, [2]string{"OK", "OK"}},
		{"/nodes/pve1/lxc", nil, [2]string{"OK", "OK"}},
		{"/nodes/pve1/qemu/100/config", nil, [2]string{"OK", "OK"}},
		{"/cluster/resources", nil, [2]string{"OK", "OK"}},
	} {
		for _, want := range tc.reasons {
			if got := c.call("GET", tc.path, form(tc.params...)); got.reason != want {
				t.Errorf("%s %v: got %d %q, want %q", tc.path, tc.params, got.status, got.reason, want)
			}
		}
	}
	l.Faults().Churn(0)
	for range 2 {
		c.must("GET", "/nodes/pve1/qemu")
	}
}
