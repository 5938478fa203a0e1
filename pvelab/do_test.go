package pvelab

import "testing"

func TestDo(t *testing.T) {
	t.Parallel()
	l, err := New(Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	l.Clock().Freeze() // A call that waited for the clock would never end.
	for _, tc := range []struct {
		method, path string
		params       map[string]string
		refusal      string
	}{
		{"POST", "/nodes/pve1/qemu/9000/clone", map[string]string{"newid": "100", "full": "1"}, ""},
		{"POST", "/nodes/pve1/lxc", map[string]string{
			"vmid": "101", "ostemplate": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "rootfs": "local-lvm:8",
		}, ""},
		{"POST", "/nodes/pve1/lxc/101/status/start", nil, ""},
		{"POST", "/nodes/pve1/qemu", map[string]string{"vmid": "x"}, "Parameter verification failed.\nvmid: type check ('integer') failed - got 'x'"},
		{"GET", "/nodes/pve1/qemu/999/config", nil, "Configuration file 'nodes/pve1/qemu-server/999.conf' does not exist"},
		// This one fails in its task.
		{"POST", "/nodes/pve1/qemu/999/status/start", nil, "Configuration file 'nodes/pve1/qemu-server/999.conf' does not exist"},
		{"GET", "/nowhere", nil, "Method 'GET /nowhere' not implemented"},
	} {
		want := ""
		if tc.refusal != "" {
			want = tc.method + " " + tc.path + ": " + tc.refusal
		}
		got := ""
		if _, err := l.Do(tc.method, tc.path, tc.params); err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s %s: got %q, want %q", tc.method, tc.path, got, want)
		}
	}
	if total := l.Counters().Snapshot().Total; total != 0 {
		t.Errorf("%d requests are counted, want 0", total)
	}
}
