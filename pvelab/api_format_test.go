package pvelab

import (
	"net/http"
	"strings"
	"testing"
)

// TestErrorOfAMissingProgram checks both formats against what PVE 9.2 returns.
func TestErrorOfAMissingProgram(t *testing.T) {
	t.Parallel()
	l, c := agentLab(t)
	l.Faults().RemovePrograms(100, "nosuch")
	if status, reason := c.fails("POST", agent100+"exec", "command=nosuch"); status != 596 || reason != "Broken pipe" {
		t.Errorf("got %d %s, want 596 Broken pipe", status, reason)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, c.base+extJSPrefix+agent100+"exec?command=nosuch", nil)
	if err != nil {
		t.Fatal(err)
	}
	const message = "Agent error: Failed to execute child process “nosuch” (No such file or directory)\n"
	a, err := c.do(req)
	if err != nil || a.status != http.StatusOK || a.message != message || !strings.Contains(a.raw, `"status":500`) || !strings.Contains(a.raw, `"success":0`) {
		t.Errorf("got %d %s, %v; want 200 with the error in the body", a.status, a.raw, err)
	}
}
