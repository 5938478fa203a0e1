package acctest

import (
	"context"
	"os/exec"
	"testing"
	"time"
)

// CommandLimit is how long a program other than the CLI may run. It is meant to catch hangs.
const CommandLimit = 30 * time.Minute

// Command prepares a program that is killed when the test ends, or after [CommandLimit].
func Command(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), CommandLimit)
	t.Cleanup(cancel)
	command := exec.CommandContext(ctx, name, args...) //nolint:gosec // The program that the test names.
	// Its children may keep its output open.
	command.WaitDelay = time.Minute

	return command
}
