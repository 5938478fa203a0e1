//go:build unix

package cli

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
)

// ownGroup shields the CLI and its provider from a Ctrl-C in the tests' terminal and from signals
// to the tests' process group.
func ownGroup(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
}

// ErrNoProvider means that the workspace has no running provider process.
var ErrNoProvider = errors.New("no provider process is running")

// KillProvider kills the provider with SIGKILL and leaves the CLI running. It finds the process in
// /proc, so it works only on Linux. Elsewhere it returns errors.ErrUnsupported.
func (p *Process) KillProvider() error {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return errors.ErrUnsupported
	}
	binary, err := filepath.EvalSymlinks(p.provider)
	if err != nil {
		return err
	}

	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		if exe, err := os.Readlink(filepath.Join("/proc", entry.Name(), "exe")); err == nil && exe == binary {
			return syscall.Kill(pid, syscall.SIGKILL)
		}
	}

	return ErrNoProvider
}

// Kill kills the CLI and its provider at once, as a power cut would.
func (p *Process) Kill() error {
	return syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL)
}
