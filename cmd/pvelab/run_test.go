package main

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestRunHidesRealClusters(t *testing.T) {
	t.Parallel()
	kept := []string{"PROXMOX_TIMEOUT_READ=1m", "TF_VAR_names=a", "PMD_HOME=b"}
	hidden := strings.Fields("PROXMOX_ENDPOINT PROXMOX_FALLBACK_ENDPOINTS PROXMOX_TOKEN PROXMOX_VE_ENDPOINT PM_API_URL TF_VAR_proxmox TF_VAR_pve_host")
	environment := append([]string{}, kept...)
	for _, name := range hidden {
		environment = append(environment, name+"=production")
	}
	var out, messages strings.Builder
	if err := run(t.Context(), []string{"--nodes", "1", "--", "env"}, environment, &out, &messages); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(out.String()+messages.String(), "production") || !strings.Contains(messages.String(), strings.Join(hidden, ", ")) {
		t.Errorf("a variable reached the command, or is not named without its value: %s", &messages)
	}
	for _, want := range append(kept, "PROXMOX_ENDPOINT=https://127.0.0.1:") {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the command does not get %s", want)
		}
	}
	ca := regexp.MustCompile(`PROXMOX_CA_FILE=(.*)`).FindStringSubmatch(out.String())[1]
	if _, err := os.Stat(ca); !os.IsNotExist(err) {
		t.Errorf("the CA file was not removed: %v", err)
	}
}

func TestRunReturnsTheStatusDespiteAnInterrupt(t *testing.T) {
	t.Parallel()
	interrupted, interrupt := context.WithCancel(t.Context())
	interrupt()
	for script, want := range map[string]int{`test -s "$PROXMOX_CA_FILE" && exit 7`: 7, "kill -9 $$": 137} {
		var exited *exec.ExitError
		err := run(interrupted, []string{"--", "sh", "-c", script}, nil, io.Discard, io.Discard)
		if !errors.As(err, &exited) || exitStatus(exited) != want {
			t.Errorf("%s: got %v, want the status %d", script, err, want)
		}
	}
}

// asCommand makes the test binary run main, with the variable's lines as its arguments.
const asCommand = "TEST_AS_PVELAB"

func TestMain(m *testing.M) {
	if arguments, ok := os.LookupEnv(asCommand); ok {
		os.Args = append(os.Args[:1], strings.Split(arguments, "\n")...)
		main()
		return
	}
	m.Run()
}

// timeLimit is how long a test waits for pvelab to end.
const timeLimit = time.Minute

// pvelabRun prepares pvelab run, which a shell starts after the commands of setup.
func pvelabRun(t *testing.T, setup string, words ...string) *exec.Cmd {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeLimit)
	t.Cleanup(cancel)
	process := exec.CommandContext(ctx, "sh", "-c", setup+"\n"+`exec "$0"`, os.Args[0])
	process.WaitDelay = timeLimit // Its child may keep the output open.
	process.Env = append(os.Environ(), "SHELL=/bin/sh", asCommand+"="+strings.Join(append([]string{"run", "--nodes=1", "--"}, words...), "\n"))
	return process
}

func TestRunReportsACommandThatCannotStartLikeAShell(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]int{"no-such-command": 127, "./no-such-command": 127, "./run.go": 126, t.TempDir(): 126} {
		process := pvelabRun(t, "", name)
		if out, err := process.CombinedOutput(); process.ProcessState.ExitCode() != want || !strings.Contains(string(out), name) {
			t.Errorf("%s: got %v, want the status %d and the command's name: %s", name, err, want, out)
		}
	}
}

// ignoreSIGHUP does what nohup does.
const ignoreSIGHUP = "trap '' HUP"

func TestSIGTERMHangsUpTheShellAndIsPassedToACommand(t *testing.T) {
	t.Parallel()
	const script = "trap 'exit 11' HUP; trap 'exit 12' TERM; kill -TERM $PPID; while kill -0 $PPID; do sleep 0.1; done\n"
	for want, words := range map[int][]string{11: nil, 12: {"sh"}} {
		for _, setup := range []string{"", ignoreSIGHUP} {
			process := pvelabRun(t, setup, words...)
			process.Stdin = strings.NewReader(script)
			if out, err := process.CombinedOutput(); process.ProcessState.ExitCode() != want {
				t.Errorf("%q after %q: got %v, want the status %d: %s", words, setup, err, want, out)
			}
		}
	}
}

func TestIgnoredSIGHUPEndsNeitherTheLabNorACommand(t *testing.T) {
	t.Parallel()
	for script, words := range map[string][]string{"kill -HUP $PPID; exit 7": nil, "kill -HUP $PPID $$; exit 7": {"sh"}} {
		process := pvelabRun(t, ignoreSIGHUP, words...)
		process.Stdin = strings.NewReader(script)
		if out, err := process.CombinedOutput(); process.ProcessState.ExitCode() != 7 {
			t.Errorf("%q: got %v, want the status 7: %s", words, err, out)
		}
	}
}

func TestShellSkipsItsStartupFiles(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("bash is not installed")
	}
	home := t.TempDir()
	if err := os.WriteFile(filepath.Join(home, ".bashrc"), []byte("export PROXMOX_ENDPOINT=production\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	words := append(shell("bash"), "+m", "-i", "-c", "echo $PROXMOX_ENDPOINT")
	var out strings.Builder
	if err := run(t.Context(), words, []string{"HOME=" + home}, &out, io.Discard); err != nil || !strings.HasPrefix(out.String(), "https://127.0.0.1:") {
		t.Errorf("the shell's endpoint is %q: %v", &out, err)
	}
}

func TestRunAllowsOnlyItsLabAndTheEnclosingOnes(t *testing.T) {
	t.Parallel()
	for outer, rest := range map[string]string{"": "", "https://127.0.0.1:1": ",https://127.0.0.1:1"} {
		var out strings.Builder
		script := `echo "$PVELAB_ALLOWED_ENDPOINTS"; printf %s "$PROXMOX_ENDPOINT,$PVELAB_OTHER_ENDPOINTS"`
		if err := run(t.Context(), []string{"--", "sh", "-c", script}, []string{allowedVariable + "=" + outer}, &out, io.Discard); err != nil {
			t.Fatal(err)
		}
		if allowed, own, _ := strings.Cut(out.String(), "\n"); allowed != own+rest {
			t.Errorf("the allowed endpoints are %q, want %q", allowed, own+rest)
		}
	}
}
