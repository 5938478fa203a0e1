// Package cli runs the real Terraform or OpenTofu binary on a configuration in its own directory,
// with the provider built from this tree.
package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// Workspace is a directory with a configuration and its state.
type Workspace struct {
	dir       string
	binary    string
	env       []string
	translate func(string) string
	attach    string
	deadline  time.Time
	// travels is [Options.SavedPlansTravel].
	travels bool
}

// Options configures a workspace.
type Options struct {
	// Dir is an empty or nonexistent directory.
	Dir string
	// CLI is the path of terraform or tofu.
	CLI string
	// Provider is the path of the provider's binary; its file name must be
	// terraform-provider-proxmox.
	Provider string
	// Source is the provider's address as configurations write it.
	Source string
	// Env is added to this process's environment.
	Env []string
	// Translate, if set, transforms configurations before they are written.
	Translate func(string) string
	// Attach, if set, is the TF_REATTACH_PROVIDERS value of a provider that is already running. It
	// saves [Workspace.Run] from starting provider processes, which costs more than all their work.
	// A process is still started if the provider's environment matters.
	Attach string
	// SavedPlansTravel gives the workspace its own temporary directory, and applies each saved plan as
	// another machine would: without the files that the provider has left there and in .terraform.
	SavedPlansTravel bool
	// Deadline, if set, is when a command that still runs is killed. None runs for more than an hour.
	Deadline time.Time
}

// New prepares a directory. The CLI finds the provider through dev_overrides, so nothing is
// downloaded and no init is needed.
func New(o Options) (*Workspace, error) {
	if err := os.MkdirAll(o.Dir, 0o750); err != nil {
		return nil, err
	}

	// A copy of the binary in the directory distinguishes this workspace's provider process from
	// all others on the machine.
	bin := filepath.Join(o.Dir, "bin")
	if err := os.MkdirAll(bin, 0o750); err != nil {
		return nil, err
	}
	provider := filepath.Join(bin, filepath.Base(o.Provider))
	if err := linkOrCopy(o.Provider, provider); err != nil {
		return nil, err
	}

	rc := filepath.Join(o.Dir, "cli.tfrc")
	settings := fmt.Sprintf("provider_installation {\n  dev_overrides {\n    %q = %q\n  }\n  direct {}\n}\n", o.Source, bin)
	if err := os.WriteFile(rc, []byte(settings), 0o600); err != nil {
		return nil, err
	}

	env := os.Environ()
	if o.SavedPlansTravel {
		if err := os.MkdirAll(TempDirOf(o.Dir), 0o750); err != nil {
			return nil, err
		}
		env = append(env, "TMPDIR="+TempDirOf(o.Dir), "PLUGIN_UNIX_SOCKET_DIR="+os.TempDir()) // Socket paths must be short.
	}

	return &Workspace{
		travels:   o.SavedPlansTravel,
		dir:       o.Dir,
		binary:    o.CLI,
		translate: o.Translate,
		attach:    o.Attach,
		deadline:  o.Deadline,
		env: append(append(env, o.Env...),
			"TF_CLI_CONFIG_FILE="+rc, "TF_CLI_ARGS=-no-color", "TF_IN_AUTOMATION=1", "TF_INPUT=0", "CHECKPOINT_DISABLE=1"),
	}, nil
}

// UnsetEnvPrefix removes the variables with a prefix, such as PROXMOX_, from the environment of this
// process and thus of later commands. Otherwise the user's settings for a real node would mix with
// those for the lab.
func UnsetEnvPrefix(prefix string) error {
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		if err := os.Unsetenv(name); err != nil {
			return err
		}
	}

	return nil
}

// linkOrCopy prefers a hard link: the binary is large and every workspace has one.
func linkOrCopy(from, to string) error {
	err := os.Link(from, to)
	if err == nil || errors.Is(err, os.ErrExist) {
		return nil
	}
	content, err := os.ReadFile(from) //nolint:gosec // The path of the provider that was just built.
	if err != nil {
		return err
	}

	return os.WriteFile(to, content, 0o700) //nolint:gosec // A program has to be executable.
}

// Dir returns the workspace's directory.
func (w *Workspace) Dir() string { return w.dir }

// ProviderPath returns the path of the workspace's own copy of the provider binary.
func (w *Workspace) ProviderPath() string {
	return filepath.Join(w.dir, "bin", "terraform-provider-proxmox")
}

// Write replaces the configuration.
func (w *Workspace) Write(configuration string) error {
	if w.translate != nil {
		configuration = w.translate(configuration)
	}

	return os.WriteFile(filepath.Join(w.dir, "main.tf"), []byte(configuration), 0o600)
}

// Setenv adds a variable to the environment of later commands and of the provider.
func (w *Workspace) Setenv(name, value string) {
	w.env = append(w.env, name+"="+value)
	w.RunAsPlugin()
}

// RunAsPlugin lets the CLI start the provider for later commands. Only such a provider knows the command's arguments.
func (w *Workspace) RunAsPlugin() { w.attach = "" }

// ExitError reports a command that exited with a nonzero status.
type ExitError struct {
	Command string
	Code    int
	Output  string
}

// Error implements error.
func (e *ExitError) Error() string {
	return fmt.Sprintf("%s exited with status %d:\n%s", e.Command, e.Code, e.Output)
}

// Run runs a command to completion and returns its combined output.
func (w *Workspace) Run(ctx context.Context, args ...string) (string, error) {
	env := w.env
	if w.attach != "" {
		env = append(slices.Clip(env), "TF_REATTACH_PROVIDERS="+w.attach)
	}
	process, err := w.start(ctx, env, args...)
	if err != nil {
		return "", err
	}

	return process.Wait()
}

// Apply runs apply with -auto-approve.
func (w *Workspace) Apply(ctx context.Context, extra ...string) (string, error) {
	return w.Run(ctx, append([]string{"apply", "-auto-approve"}, extra...)...)
}

// Destroy runs destroy with -auto-approve.
func (w *Workspace) Destroy(ctx context.Context, extra ...string) (string, error) {
	return w.Run(ctx, append([]string{"destroy", "-auto-approve"}, extra...)...)
}

// Plan runs plan and reports whether there are changes.
func (w *Workspace) Plan(ctx context.Context, extra ...string) (changes bool, output string, err error) {
	output, err = w.Run(ctx, append([]string{"plan", "-detailed-exitcode"}, extra...)...)
	if exit, ok := errors.AsType[*ExitError](err); ok && exit.Code == 2 {
		return true, output, nil
	}

	return false, output, err
}

// HasActions reports whether the CLI supports action blocks, and list blocks with `query`.
// Terraform does since 1.14; OpenTofu does not.
func (w *Workspace) HasActions(ctx context.Context) bool {
	output, err := w.Run(ctx, "version")
	var major, minor int
	if err != nil {
		return false
	}
	if _, err := fmt.Sscanf(output, "Terraform v%d.%d", &major, &minor); err != nil {
		return false
	}

	return major > 1 || major == 1 && minor >= 14
}

// timeLimit is how long the CLI may run. It is meant to catch hangs, also on a slow real node.
const timeLimit = time.Hour

// Process is a started command.
type Process struct {
	name     string
	provider string // the path of its binary.
	cmd      *exec.Cmd
	output   *recorder
	limit    *time.Timer
}

// Start starts a command. The CLI always runs its provider as a separate process.
func (w *Workspace) Start(ctx context.Context, args ...string) (*Process, error) {
	return w.start(ctx, w.env, args...)
}

func (w *Workspace) start(ctx context.Context, env []string, args ...string) (*Process, error) {
	if err := w.travel(args); err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, w.binary, args...) //nolint:gosec // The CLI that was chosen for the tests.
	cmd.Dir = w.dir
	cmd.Env = env
	cmd.WaitDelay = 10 * time.Second
	output := &recorder{}
	cmd.Stdout, cmd.Stderr = output, output
	ownGroup(cmd)

	if err := cmd.Start(); err != nil {
		return nil, err
	}

	process := &Process{name: filepath.Base(w.binary) + " " + args[0], provider: w.ProviderPath(), cmd: cmd, output: output}
	limit := timeLimit
	if !w.deadline.IsZero() {
		limit = min(limit, time.Until(w.deadline))
	}
	process.limit = time.AfterFunc(limit, func() {
		_, _ = fmt.Fprintf(output, "\nThe command is killed, because it has not ended within %s.\n", limit.Round(time.Second))
		_ = process.Kill() // It may just have ended.
	})

	return process, nil
}

// Interrupt sends the CLI the same signal as Ctrl-C.
func (p *Process) Interrupt() error {
	return p.cmd.Process.Signal(os.Interrupt)
}

// Output returns the output so far.
func (p *Process) Output() string { return p.output.String() }

// Wait waits for the command to exit and returns its output.
func (p *Process) Wait() (string, error) {
	err := p.cmd.Wait()
	p.limit.Stop()
	output := p.output.String()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return output, &ExitError{Command: p.name, Code: exit.ExitCode(), Output: output}
	}

	return output, err
}

// CPU returns the CPU time of the finished command, including the provider processes that it
// started and waited for.
func (p *Process) CPU() time.Duration {
	return p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime()
}

// recorder collects output and can be read while the command runs.
type recorder struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

// Write implements io.Writer.
func (r *recorder) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.buf.Write(p)
}

// String returns all that was written so far.
func (r *recorder) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.buf.String()
}
