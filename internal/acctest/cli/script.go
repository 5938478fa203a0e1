package cli

import (
	"context"
	"slices"
)

// RunScript runs a shell script in the workspace, with the CLI's path as its first argument. env is added to its
// environment.
func (w *Workspace) RunScript(ctx context.Context, env []string, script string, args ...string) (string, error) {
	shell := *w
	shell.binary, shell.env = "sh", slices.Concat(w.env, env)
	return shell.Run(ctx, append([]string{script, w.binary}, args...)...)
}
