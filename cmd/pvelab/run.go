package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"

	"terraform-provider-proxmox/pvelab"
)

var (
	// clusterVariable matches the variables of this provider, of bpg's and Telmate's and of another lab, and
	// input variables with such names.
	clusterVariable = regexp.MustCompile(`^(?i)(TF_VAR_)?(PROXMOX|PM|PVE|PVELAB)(_|$)`)
	// tuningVariable matches those among them that say nothing about a cluster.
	tuningVariable = regexp.MustCompile(`^PROXMOX_(TIMEOUT_|LIMIT_|CHECK_KEYS$|REPORT_INHERITED_VALUES$)`)
)

// allowedVariable lists the only endpoints that the provider may use, whatever its configuration sets.
const allowedVariable = "PVELAB_ALLOWED_ENDPOINTS"

var errCannotStart = errors.New("cannot start the command")

// run starts a lab, runs the command after the flags or else a shell, and stops the lab. If the command
// fails, the error is an [exec.ExitError].
func run(ctx context.Context, args, environment []string, out, messages io.Writer) error {
	options, words, err := parse(append([]string{"--listen=127.0.0.1:0"}, args...), messages) // The last value of a flag counts.
	if err != nil {
		return err
	}
	outerLabs := allowedIn(environment)
	environment, removed := withoutClusters(environment)
	if len(removed) > 0 {
		_, _ = fmt.Fprintln(messages, "pvelab: ignoring these variables, which may point at a real cluster:", strings.Join(removed, ", "))
	}
	return withLab(options, func(lab *pvelab.Lab, variables []variable) error {
		for _, v := range variables {
			if v.name == allowedVariable {
				v.value = strings.Join(append([]string{v.value}, outerLabs...), ",")
			}
			environment = append(environment, v.name+"="+v.value)
		}
		stop := syscall.SIGTERM
		if len(words) == 0 {
			stop = syscall.SIGHUP // An interactive shell ignores SIGTERM.
			if signal.Ignored(stop) {
				// As under nohup. The shell would inherit that, but gets the default for a signal that is caught.
				discarded := make(chan os.Signal, 1)
				signal.Notify(discarded, stop)
				defer signal.Stop(discarded)
			}
			words, environment = shell(os.Getenv("SHELL")), append(environment, prompt(), "ENV=", "BASH_ENV=")
			_, _ = fmt.Fprintf(messages, "This shell uses a simulated Proxmox VE %s until you exit it. Watch it in a browser at %s/\n", options.Version, lab.URL())
		}
		// An interrupted command still needs the lab to clean up.
		child := exec.CommandContext(context.WithoutCancel(ctx), words[0], words[1:]...) //nolint:gosec // The command that the user named.
		child.Env, child.Stdin, child.Stdout, child.Stderr = environment, os.Stdin, out, messages
		return runToEnd(child, stop)
	})
}

// allowedIn returns the endpoints of the labs in whose shell this one starts, as for a test of two clusters.
func allowedIn(environment []string) []string {
	for _, entry := range environment {
		if endpoints, found := strings.CutPrefix(entry, allowedVariable+"="); found && endpoints != "" {
			return strings.Split(endpoints, ",")
		}
	}
	return nil
}

// withoutClusters returns the environment without the variables that may point at a cluster, and their names.
func withoutClusters(environment []string) (kept, removed []string) {
	for _, entry := range environment {
		if name, _, _ := strings.Cut(entry, "="); clusterVariable.MatchString(name) && !tuningVariable.MatchString(name) {
			removed = append(removed, name)
		} else {
			kept = append(kept, entry)
		}
	}
	return kept, removed
}

// shell returns the command for a shell that skips its startup files, which may export a real cluster's variables.
func shell(preferred string) []string {
	if runtime.GOOS == "windows" {
		return []string{cmp.Or(os.Getenv("COMSPEC"), "cmd"), "/d"}
	}
	switch filepath.Base(preferred) {
	case "bash":
		return []string{preferred, "--norc"}
	case "zsh":
		return []string{preferred, "--no-rcs"}
	default:
		return []string{"/bin/sh"}
	}
}

// prompt returns the variable with which the shell shows that it uses the lab.
func prompt() string {
	if runtime.GOOS == "windows" {
		return "PROMPT=(pvelab) $P$G"
	}
	return "PS1=(pvelab) $ "
}

// runToEnd runs a command, and sends it stop after a SIGTERM. The terminal itself sends it Ctrl-C, and a second
// interrupt would make Terraform exit without saving its state.
func runToEnd(child *exec.Cmd, stop os.Signal) error {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	defer signal.Stop(signals)
	if err := child.Start(); err != nil {
		return fmt.Errorf("%w: %w", errCannotStart, err)
	}
	ended := make(chan error, 1)
	go func() { ended <- child.Wait() }()
	for {
		select {
		case <-signals:
			_ = child.Process.Signal(stop) // The command may just have ended.
		case err := <-ended:
			return err
		}
	}
}

// exitStatus returns a command's status as a shell reports it.
func exitStatus(exited *exec.ExitError) int {
	const signalBase = 128
	if status, ok := exited.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return signalBase + int(status.Signal())
	}
	return exited.ExitCode()
}

// failureStatus returns the status for an error of pvelab itself. For a command that cannot start, it is a shell's.
func failureStatus(err error) int {
	const notExecutable, notFound = 126, 127
	switch {
	case !errors.Is(err, errCannotStart):
		return 1
	case errors.Is(err, exec.ErrNotFound), errors.Is(err, os.ErrNotExist):
		return notFound
	default:
		return notExecutable
	}
}
