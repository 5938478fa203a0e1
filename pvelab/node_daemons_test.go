package pvelab

import (
	"net/http"
	"testing"
	"time"
)

// While a node's daemons restart, its connections are dropped and other nodes return 595 for it.
func TestRestartDaemons(t *testing.T) {
	t.Parallel()
	l, c := vmLab(t, Options{Speed: 50})
	l.clock.Freeze()
	if err := l.Faults().RestartDaemons("pve2"); err != nil {
		t.Fatal(err)
	}
	if a := c.call("GET", "/nodes/pve2/qemu", nil); a.status != statusNoRoute || a.reason != "Connection refused" {
		t.Errorf("through another node: %d %q", a.status, a.reason)
	}
	if got, err := c.through(l, "pve2").try("GET", "/version", nil); err == nil {
		t.Errorf("the node returns %d, want a connection error", got.status)
	}
	if got := status(c.must("GET", "/nodes"), "node/pve2"); got != "online" {
		t.Errorf("the node is %v, want online", got)
	}
	l.clock.Thaw()
	eventually(t, "the end of the restart", func() bool {
		a, err := c.through(l, "pve2").try("GET", "/nodes/pve2/qemu", nil)
		return err == nil && a.status == http.StatusOK
	})
}

// A frozen node accepts requests and responds once it resumes.
func TestNodeFreeze(t *testing.T) {
	t.Parallel()
	l, c := vmLab(t, Options{})
	if err := l.Faults().NodeFreeze("pve2"); err != nil {
		t.Fatal(err)
	}
	if a := c.call("GET", "/nodes/pve2/qemu", nil); a.status != statusTimeout || a.reason != "Connection timed out" {
		t.Errorf("through another node: %d %q", a.status, a.reason)
	}
	responded := make(chan error, 1)
	go func() {
		_, err := c.through(l, "pve2").try("GET", "/version", nil)
		responded <- err
	}()
	select {
	case err := <-responded:
		t.Fatalf("a frozen node responds: %v", err)
	case <-time.After(50 * time.Millisecond):
	}
	if err := l.Faults().NodeThaw("pve2"); err != nil {
		t.Fatal(err)
	}
	if err := <-responded; err != nil {
		t.Errorf("after the thaw: %v", err)
	}
}
