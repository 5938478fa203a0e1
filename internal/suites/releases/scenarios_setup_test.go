package releases

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/pvelab"
)

// These scenarios leave a container at each stage of its setup script. The replay starts the release's scripts again,
// so the lab's list of runs begins with them.

const (
	setupContainer  = "proxmox_container.web"
	containerConfig = "/nodes/pve1/lxc/20000/config"
	// resultPath is where the provider looks for the result of a script.
	resultPath = ".*/20000/interfaces"

	// The lab takes the exit status from a script's last line.
	firstScript, nextScript, failingScript = "echo first\n", "echo next\n", "exit 3\n"
	// indentedScript is one that fee506d5 has passed on as it is, and that later builds unindent.
	indentedScript = "\n  #!/bin/sh\n  echo first\n"

	// endless is how long a script runs that only [endScript] ends.
	endless = 1000 * time.Hour
)

func finishSetup(t *testing.T, s *stage) {
	s.set(t, "script", indentedScript)
	s.apply(t)
}

// keepFinishedSetup checks that neither a restart nor an edit runs a script, but a reinstall does.
func keepFinishedSetup(t *testing.T, s *stage) {
	released := s.Lab.SetupRuns()[0].Script
	acctest.OutputContains(t, s.apply(t), "No changes")
	s.byHand(t, http.MethodPost, "/nodes/pve1/lxc/20000/status/reboot", "")
	s.set(t, "script", nextScript)
	acctest.OutputContains(t, s.apply(t), "does not run the script in an existing container", "0 added, 1 changed, 0 destroyed")
	wantSetUp(t, s, released)

	s.set(t, "trigger", "2")
	applyReinstall(t, s)
	wantSetUp(t, s, released, nextScript)
}

// failBeforeScript leaves a container that has never booted.
func failBeforeScript(t *testing.T, s *stage) {
	labtest.Inject(t, s.Lab, pvelab.Fault{Method: http.MethodPost, Path: ".*/20000/status/start", Times: -1, Status: http.StatusInternalServerError, Text: "cannot start"})
	s.set(t, "script", firstScript)
	s.applyFails(t, "cannot start")
	s.apply(t, "-refresh-only")
}

func runDueScript(t *testing.T, s *stage) {
	acctest.MustRun(t, s.workspace, "untaint", setupContainer)
	applyInPlace(t, s)
	wantSetUp(t, s, firstScript)
}

// stopDuringScript stops an apply while it waits for a script, which goes on.
func stopDuringScript(t *testing.T, s *stage, script string, stop func(*cli.Process) error) {
	t.Helper()

	s.set(t, "script", script)
	faults, earlier := s.Lab.Faults(), len(s.Lab.SetupRuns())
	faults.SlowSetup(oldVM, endless)
	process, err := s.workspace.Start(t.Context(), "apply", "-auto-approve", "-lock=false")
	acctest.Must(t, err)
	acctest.Eventually(t, "the script starts", func() bool { return len(s.Lab.SetupRuns()) > earlier })
	poll, err := faults.Add(pvelab.Fault{Path: resultPath, Delay: time.Second})
	acctest.Must(t, err)
	acctest.Eventually(t, "the provider waits for the script", func() bool { return faults.Hits(poll) > 0 })
	acctest.Must(t, stop(process))
	if output, _ := process.Wait(); entrypointOf(t, s) == "" {
		t.Fatalf("the apply has ended the script:\n%s", output)
	}
	s.example.RunsScript = true
}

func interruptCreation(t *testing.T, s *stage) {
	stopDuringScript(t, s, firstScript, (*cli.Process).Interrupt)
}

func interruptFailingScript(t *testing.T, s *stage) {
	stopDuringScript(t, s, failingScript, (*cli.Process).Interrupt)
}

func killCreation(t *testing.T, s *stage) {
	s.set(t, "script", firstScript)
	s.apply(t, "-target=terraform_data.earlier")
	stopDuringScript(t, s, firstScript, (*cli.Process).Kill)
}

func killReinstall(t *testing.T, s *stage) {
	s.set(t, "script", firstScript)
	s.apply(t)
	s.set(t, "trigger", "2")
	stopDuringScript(t, s, nextScript, (*cli.Process).Kill)
}

// endScript moves the lab's clock past the end of the release's script.
func endScript(s *stage) {
	s.Lab.Clock().Skew(endless/time.Duration(s.Lab.Clock().Speed()) + time.Minute)
}

// waitForScript applies, and ends the release's script only after the apply's third poll. Until then the container
// must run with the release's entrypoint.
func waitForScript(t *testing.T, s *stage) {
	t.Helper()

	entrypoint, powerChanges := entrypointOf(t, s), len(s.Lab.PowerChanges())
	acctest.MustRun(t, s.workspace, "plan", "-out=saved") // Its refresh reads the same path.
	polls := s.Proxy.Inject(proxy.Fault{Path: resultPath, Skip: 2, Then: func() {
		defer endScript(s)
		var config struct{ Entrypoint string }
		err := s.Hand.Call(t.Context(), http.MethodGet, containerConfig, nil, &config)
		if err != nil || config.Entrypoint != entrypoint || len(s.Lab.PowerChanges()) != powerChanges {
			t.Errorf("the apply has disturbed the running script: %v, %v", s.Lab.PowerChanges()[powerChanges:], err)
		}
	}})
	applyInPlace(t, s, "saved")
	if polls.Hits() == 0 {
		t.Error("the apply has not waited for the script")
	}
	if runs := s.Lab.SetupRuns(); !runs[len(runs)-1].Succeeded {
		t.Error("the script has not run to its end")
	}
}

func finishCreation(t *testing.T, s *stage) {
	waitForScript(t, s)
	wantSetUp(t, s, firstScript)
}

func importCreation(t *testing.T, s *stage) {
	acctest.OutputContains(t, acctest.MustRun(t, s.workspace, "plan"), `An earlier run left container 20000 "web" unfinished`)
	acctest.MustRun(t, s.workspace, "import", setupContainer, "20000")
	finishCreation(t, s)
}

func finishReinstall(t *testing.T, s *stage) {
	waitForScript(t, s)
	wantSetUp(t, s, firstScript, nextScript)
}

// collectSuccess checks that a script which has ended between the two applies does not run again.
func collectSuccess(t *testing.T, s *stage) {
	endScript(s)
	applyInPlace(t, s)
	wantSetUp(t, s, firstScript)
}

// collectFailure checks the report of a script that has failed between the two applies, and follows it.
func collectFailure(t *testing.T, s *stage) {
	endScript(s)
	acctest.OutputContains(t, s.applyFails(t, "its setup script exited with status 3"),
		"pct exec 20000 -- cat /var/log/terraform-setup.log", "runs the script on a new root volume")
	wantScripts(t, s, failingScript)
	wantGuests(t, s, map[int]string{oldVM: "pve1 stopped"})

	s.set(t, "script", nextScript)
	acctest.OutputContains(t, applyReinstall(t, s), "Its setup script has failed")
	wantSetUp(t, s, failingScript, nextScript)
}

func failScript(t *testing.T, s *stage) {
	s.set(t, "trigger", "")
	s.set(t, "script", failingScript)
	s.applyFails(t, "exited with status 3")
}

// timeOutScript leaves a failed setup too, because a timeout stops the container.
func timeOutScript(t *testing.T, s *stage) {
	s.Lab.Faults().SlowSetup(oldVM, endless)
	s.set(t, "trigger", "")
	s.set(t, "script", firstScript)
	s.applyFails(t, "waiting for its setup script", "-var=timeout=2s")
}

// replaceFailed returns the second half for a script that has failed in a creation. Even an untainted container is
// replaced.
func replaceFailed(failed string) func(*testing.T, *stage) {
	return func(t *testing.T, s *stage) {
		acctest.OutputContains(t, acctest.MustRun(t, s.workspace, "plan"), "is tainted", "1 to add, 0 to change, 1 to destroy")
		acctest.MustRun(t, s.workspace, "untaint", setupContainer)
		s.set(t, "script", nextScript)
		// Without a refresh, only the state tells that the script has failed.
		acctest.OutputContains(t, s.apply(t, "-refresh=false"), "is replaced, because its setup script has failed", replacedOne)
		wantSetUp(t, s, failed, nextScript)
	}
}

func failScriptOfReinstall(t *testing.T, s *stage) {
	s.set(t, "script", firstScript)
	s.apply(t)
	s.set(t, "trigger", "2")
	s.set(t, "script", failingScript)
	s.applyFails(t, "exited with status 3")
}

// reinstallFailed checks that no replacement deletes the kept volume, and that the reinstall is repeated.
func reinstallFailed(t *testing.T, s *stage) {
	s.set(t, "script", nextScript)
	s.applyFails(t, "would delete the volumes that its last reinstall has kept", "-var=trigger=")
	acctest.OutputContains(t, applyReinstall(t, s), "Its setup script has failed")
	wantSetUp(t, s, firstScript, failingScript, nextScript)
}

// applyInPlace applies an update that keeps both volumes of the container.
func applyInPlace(t *testing.T, s *stage, options ...string) {
	t.Helper()
	applyKeeping(t, s, []string{"mp0", "rootfs"}, options...)
}

// applyReinstall applies an update that keeps only the mount point.
func applyReinstall(t *testing.T, s *stage) string {
	t.Helper()
	return applyKeeping(t, s, []string{"mp0"})
}

func applyKeeping(t *testing.T, s *stage, want []string, options ...string) string {
	t.Helper()

	before := s.Lab.Contents(oldVM)
	output := s.apply(t, options...)
	acctest.OutputContains(t, output, "0 added, 1 changed, 0 destroyed")
	var kept []string
	for slot, contents := range s.Lab.Contents(oldVM) {
		if contents == before[slot] {
			kept = append(kept, slot)
		}
	}
	if slices.Sort(kept); !slices.Equal(kept, want) {
		t.Errorf("the container has kept the volumes %v, want %v", kept, want)
	}
	return output
}

func entrypointOf(t *testing.T, s *stage) string {
	t.Helper()
	return read[struct{ Entrypoint string }](t, s.Target, containerConfig).Entrypoint
}

// wantScripts checks which scripts have started, and that the container's configuration has none of them.
func wantScripts(t *testing.T, s *stage, want ...string) {
	t.Helper()

	var started []string
	for _, run := range s.Lab.SetupRuns() {
		started = append(started, run.Script)
	}
	if !slices.Equal(started, want) {
		t.Errorf("the scripts %q have started, want %q", started, want)
	}
	if entrypoint := entrypointOf(t, s); entrypoint != "" {
		t.Errorf("the container still has the entrypoint %.40q", entrypoint)
	}
}

// wantSetUp is like [wantScripts], and checks that the container is finished and runs.
func wantSetUp(t *testing.T, s *stage, scripts ...string) {
	t.Helper()

	wantScripts(t, s, scripts...)
	wantGuests(t, s, map[int]string{oldVM: running})
	wantVolumes(t, s, "local-zfs:subvol-", 2)
	records := recordsOf(t, s.state(t))
	if !strings.Contains(records, setupContainer+".provisioned=true") || strings.Contains(records, "\nsetup=") {
		t.Errorf("the state shows an unfinished container:\n%s", records)
	}
}
