package cli

import (
	"errors"
	"os/exec"
	"syscall"
)

// ownGroup shields the CLI and its provider from a Ctrl-C in the tests' terminal.
func ownGroup(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

// KillProvider returns errors.ErrUnsupported.
func (p *Process) KillProvider() error {
	return errors.ErrUnsupported
}

// Kill kills the CLI. Windows has no signal for a group, so the provider keeps running.
func (p *Process) Kill() error {
	return p.cmd.Process.Kill()
}
