package container_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const (
	installs    = "apt-get install -y nginx\n"
	notRunAgain = "Changing setup does not run the script in an existing container"
)

// withScript returns a configuration with a setup script.
func withScript(t *testing.T, config object, script string) object {
	t.Helper()
	return config.With(t, "setup", object{"script": script})
}

// wantScripts checks which scripts have been started, each on a root volume of its own.
func wantScripts(t *testing.T, lab *protocol.Lab, want ...string) {
	t.Helper()
	var got []string
	disks := map[int]bool{}
	for _, run := range lab.SetupRuns() {
		got, disks[run.Disk] = append(got, run.Script), true
	}
	if !slices.Equal(got, want) || len(disks) != len(got) {
		t.Errorf("the scripts %q have run on %d root volumes, want %q", got, len(disks), want)
	}
}

// wantNoScript checks that a container has no entrypoint and nothing pending.
func wantNoScript(t *testing.T, lab *protocol.Lab, vmid int) {
	t.Helper()
	var items []map[string]any
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, fmt.Sprintf("/nodes/pve1/lxc/%d/pending", vmid), nil, &items))
	for _, item := range items {
		if item["key"] == "entrypoint" || item["pending"] != nil || item["delete"] != nil {
			t.Errorf("container %d still has %.200v", vmid, fmt.Sprint(item))
		}
	}
}

// runQuietly is like run, and expects no warning either.
func runQuietly(t *testing.T, guest *protocol.Resource, config object) {
	t.Helper()
	step := protocol.Step{Config: config}
	if said := guest.Run(t, step).Diagnostics(); len(said) != 0 {
		t.Fatal(said)
	}
	guest.WantSettled(t, step)
}

func TestSetupRunsOnceBeforeTheConfiguredPower(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		extra  object
		status string
	}{
		"by default": {nil, "running"},
		"stopped":    {object{"power": "stopped"}, "stopped"},
		"with HA":    {object{"ha": object{"check_failover": false}}, "running"},
		"with DHCP":  {object{"wait_for": "addresses", "network": object{"net0": object{"bridge": "vmbr0", "ipv4": object{"method": "dhcp"}}}}, "running"},
		"with init":  {object{"entrypoint": "/sbin/init", "protection": true}, "running"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := protocolLab(t, object{"node": "pve1", "storage": "local-lvm"})
			guest := lab.Manage(t, "proxmox_container")
			config := withScript(t, placed(test.extra).With(t, "mount_points", object{"mp0": data(nil)}), "\ufeffecho 'é'\r\n")
			runQuietly(t, guest, config)
			wantScripts(t, lab, "echo 'é'\n")
			if run := lab.SetupRuns()[0]; !run.Succeeded || !slices.Contains(run.Mounts, "mp0") {
				t.Errorf("the run is %+v, want a success with mp0", run)
			}
			wantNoScript(t, lab, 20000)
			guest.State.Want(t, object{"status": test.status, "provisioned": true, "entrypoint": config["entrypoint"]})
			if state := fmt.Sprint(guest.State); strings.Contains(state, "127.") {
				t.Errorf("the state has a loopback address: %s", state)
			}
		})
	}
}

func TestSetupWaitsForEachIPv4Address(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1"})
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: guestPath + "/status/shutdown", Status: http.StatusInternalServerError, Text: "not now", Times: -1})
	config := withScript(t, placed(object{"network": object{
		"net0": object{"bridge": "vmbr0", "ipv4": object{"method": "dhcp"}, "ipv6": object{"method": "dhcp"}},
		"net1": object{"bridge": "vmbr0", "ipv4": object{"address": "10.0.0.5/24"}},
		"net2": object{"bridge": "vmbr0", "ipv6": object{"address": "fd00::5/64"}},
	}}), installs)
	lab.Manage(t, "proxmox_container").Run(t, protocol.Step{Config: config}).Applying.Errors().Single(t, "not now")
	if entrypoint := configOf(t, lab, 20000)["entrypoint"]; !strings.Contains(entrypoint, " 60 2 H4sI") {
		t.Errorf("the entrypoint does not wait 60 seconds for 2 IPv4 addresses: %s", entrypoint)
	}
}

func TestCloneOfATemplateRunsOnlyItsOwnSetup(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1"})
	lab.Reconfigure(t, object{"template_range": object{"first": 9100, "last": 9199}})
	template := lab.Manage(t, "proxmox_container")
	runQuietly(t, template, withScript(t, placed(object{"as_template": true, "hostname": "base"}), "echo template\n"))
	if configOf(t, lab, 9100)["template"] != "1" {
		t.Error("the container is no template")
	}
	runQuietly(t, lab.Manage(t, "proxmox_container"), cloned(object{"hostname": "plain"}))
	runQuietly(t, lab.Manage(t, "proxmox_container"), withScript(t, cloned(object{"linked_clone": true}), "echo clone\n"))
	wantScripts(t, lab, "echo template\n", "echo clone\n")
	for _, vmid := range []int{9100, 20000, 20001} {
		wantNoScript(t, lab, vmid)
	}
}

func TestEditedSetupRunsOnlyInAReinstall(t *testing.T) {
	t.Parallel()
	config := withScript(t, keeping(nil), installs)
	lab, guest := labWithContainer(t, config)
	edited := withScript(t, config, "echo edited\n")
	wantPlans(t, lab, guest, planCases{
		"write-only":       {config: config.With(t, "setup", object{"script_wo": "true", "script_wo_version": 1}), verb: protocol.Update, says: notRunAgain},
		"only line ends":   {config: withScript(t, config, strings.ReplaceAll(installs, "\n", "\r\n")), verb: protocol.NoOp},
		"cloud-config":     {config: withScript(t, config, "#cloud-config\n"), verb: protocol.Refused, says: "cannot run"},
		"only the timeout": {config: config.With(t, "setup.timeout", "1h"), verb: protocol.Update, omits: notRunAgain},
		"removed":          {config: keeping(nil), verb: protocol.Update, omits: notRunAgain},
		"with a trigger":   {config: edited.With(t, "reinstall.trigger", "2"), verb: protocol.Update, omits: notRunAgain},
		"in a replacement": {config: edited.With(t, "unprivileged", false).With(t, "replace", "auto"), verb: protocol.Replace, omits: notRunAgain},
	})
	before := lab.Contents(20000)
	saved := guest.Run(t, protocol.Step{Config: edited})
	saved.Planning.Single(t, notRunAgain, "reinstall.trigger")
	wantData(t, lab, before)
	runQuietly(t, guest, edited.With(t, "description", "later"))
	wantScripts(t, lab, installs)

	run(t, guest, protocol.Step{Config: edited.With(t, "reinstall.trigger", "2")})
	wantScripts(t, lab, installs, "echo edited\n")
	wantRebuilt(t, lab, before)
	wantNoScript(t, lab, 20000)
	guest.State.Want(t, object{"status": "stopped"})
}

func TestSetupDoesNotRunInARestoredOrImportedContainer(t *testing.T) {
	t.Parallel()
	config := withScript(t, placed(object{"node": "pve1"}), installs)
	lab, _ := labWithContainer(t, placed(object{"node": "pve1"}))
	imported, diagnostics := lab.Import(t, "proxmox_container", "20000", nil)
	if imported == nil {
		t.Fatal(diagnostics)
	}
	runQuietly(t, imported, config)

	// The backup has the script of a container that was being set up.
	entrypoint := "/bin/sh -c 'true' terraform-setup 7d9c1f6e-0000-4000-8000-000000000001 0 AAAA"
	original(t, lab, 20100, byhand.Params{"entrypoint": entrypoint})
	do(t, lab, http.MethodPost, "/nodes/pve1/vzdump", "vmid", "20100", "storage", "local")
	i := slices.IndexFunc(lab.Volumes(), func(v pvelab.Volume) bool { return v.Content == "backup" && v.VMID == 20100 })
	restored := lab.Manage(t, "proxmox_container")
	run(t, restored, protocol.Step{Config: withScript(t, object{"node": "pve1", "vmid": 20050, "hostname": "back", "restore_from": lab.Volumes()[i].ID}, installs)})
	wantNoScript(t, lab, 20050)
	wantScripts(t, lab)
}

func TestSetupThatCannotWorkIsRejected(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1"})
	original(t, lab, 9100, byhand.Params{"entrypoint": "/usr/bin/app"})
	config := withScript(t, placed(nil), installs)
	largest := strings.Repeat("x", 64<<10)
	wantPlans(t, lab, lab.Manage(t, "proxmox_container"), planCases{
		"an OCI image":            {config: config.With(t, "template", "local:vztmpl/app_1.tar"), verb: protocol.Refused, says: "in an OCI image"},
		"an entrypoint":           {config: config.With(t, "entrypoint", "/bin/app"), verb: protocol.Refused, says: "Cannot use setup with entrypoint"},
		"an inherited entrypoint": {config: withScript(t, cloned(nil), installs), verb: protocol.Refused, says: "inherits an entrypoint"},
		"the largest script":      {config: withScript(t, config, "\ufeff"+largest), verb: protocol.Create},
		"a larger one":            {config: withScript(t, config, largest+"x"), verb: protocol.Refused, says: "setup.script has 65537 bytes"},
		"a larger write-only one": {config: config.With(t, "setup", object{"script_wo": largest + "x"}), verb: protocol.Refused, says: "larger than 64 KiB", omits: "xxx"},
		"no script":               {config: config.With(t, "setup", object{}), verb: protocol.Refused, says: "script_wo"},
		"two scripts":             {config: config.With(t, "setup.script_wo", "true"), verb: protocol.Refused, says: "script_wo"},
		"an unknown script":       {config: config.With(t, "setup.script", protocol.Unknown), verb: protocol.Create},
		"cloud-config":            {config: withScript(t, config, "#cloud-config\n"), verb: protocol.Refused, says: "setup.script is user data"},
		"write-only with CR":      {config: config.With(t, "setup", object{"script_wo": "xxx\ry\r"}), verb: protocol.Refused, says: "carriage return", omits: "xxx"},
		"a stray CR":              {config: withScript(t, config, "cd /\nls\rid\n"), verb: protocol.Create, says: "stray carriage return"},
		"an empty script":         {config: withScript(t, config, " \r\n"), verb: protocol.Create, says: "The setup script is empty"},
		"keys for a clone":        {config: cloned(object{"ssh_keys": []any{"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEGhmjZRhwJ4XvXtEJ4HZmBHsyr6gvz6Yx4xYtK7sEzk"}}), verb: protocol.Refused, says: "a script in setup"},
	})
	runQuietly(t, lab.Manage(t, "proxmox_container"), withScript(t, cloned(object{"entrypoint": "/sbin/init"}), installs))
	wantScripts(t, lab, installs)

	old := labWithVersion(t, "8.4")
	planCase{config: config.With(t, "node", "pve1"), verb: protocol.Refused, says: "requires PVE 9.1"}.check(t, old.Manage(t, "proxmox_container"))
}

func TestReinstallWithSetupRejectsAnEntrypointThatItWouldKeep(t *testing.T) {
	t.Parallel()
	config := withScript(t, keeping(nil), installs)
	lab, guest := labWithContainer(t, config)
	do(t, lab, http.MethodPut, guestPath+"/config", "entrypoint", "/usr/bin/app")
	wantPlans(t, lab, guest, planCases{
		"a reinstall":  {config: config.With(t, "reinstall.trigger", "2"), verb: protocol.Refused, says: "inherits an entrypoint"},
		"another edit": {config: config.With(t, "description", "new"), verb: protocol.Update},
	})
	run(t, guest, protocol.Step{Config: config.With(t, "reinstall.trigger", "2").With(t, "entrypoint", "/sbin/init")})
	wantScripts(t, lab, installs, installs)
}

// during calls act once the first script has started.
func during(lab *protocol.Lab, act func()) {
	go func() {
		for len(lab.SetupRuns()) == 0 {
			time.Sleep(10 * time.Millisecond)
		}
		act()
	}()
}

func TestFailedSetupIsAnErrorAndGetsANewRootVolume(t *testing.T) {
	t.Parallel()
	operate := func(path string) func(*testing.T, *protocol.Lab) {
		return func(t *testing.T, lab *protocol.Lab) {
			lab.Faults().SlowSetup(20000, 1000*time.Hour)
			during(lab, func() { _ = lab.Hand.Task(t.Context(), http.MethodPost, guestPath+path, nil) })
		}
	}
	for says, cause := range map[string]func(*testing.T, *protocol.Lab){
		"exited with status 7":  func(_ *testing.T, lab *protocol.Lab) { lab.Faults().FailSetup(20000, 7) },
		"timed out after 10.0":  func(_ *testing.T, lab *protocol.Lab) { lab.Faults().SlowSetup(20000, 1000*time.Hour) },
		"needs base64 and gzip": func(_ *testing.T, lab *protocol.Lab) { lab.Faults().RemovePrograms(20000, "gzip") },
		"was stopped or":        operate("/status/stop"),
		"or rebooted":           operate("/status/reboot"),
	} {
		t.Run(says, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := protocolLab(t, object{"node": "pve1"})
				guest := lab.Manage(t, "proxmox_container")
				config := withScript(t, placed(object{"protection": true, "vmid": 20000}), installs).With(t, "setup.timeout", protocol.ShortTimeout)
				cause(t, lab)
				guest.Run(t, protocol.Step{Config: config}).Diagnostics().Single(t, says, "pct exec 20000 -- cat /var/log/terraform-setup.log", "new root volume")
				guest.State.Want(t, object{"provisioned": false, "status": "stopped"})
				wantNoScript(t, lab, 20000)

				lab.Faults().FailSetup(20000, 0)
				lab.Faults().SlowSetup(20000, 0)
				lab.Faults().RemovePrograms(20000)
				failed := len(lab.SetupRuns())
				guest.Tainted = false
				saved := guest.Run(t, protocol.Step{Config: config})
				if saved.Verb != protocol.Replace || len(saved.Diagnostics().Errors()) != 0 {
					t.Fatalf("the next plan is %s: %s", saved.Verb, saved.Diagnostics())
				}
				saved.Planning.WantContains(t, "because its setup script has failed")
				wantScripts(t, lab, slices.Repeat([]string{installs}, failed+1)...)
				wantEmpty(t, lab, guest, config)
			})
		})
	}
}

func TestRebootingSetupLeavesAStoppedContainerWithoutTheScript(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := protocolLab(t, object{"node": "pve1"})
		guest := lab.Manage(t, "proxmox_container")
		said := guest.Run(t, protocol.Step{Config: withScript(t, placed(nil), "true\nreboot\n")}).Diagnostics()
		said.Single(t, "must not reboot", "restarts the container")
		if strings.Contains(said.String(), "/sbin/init") {
			t.Errorf("the error blames a missing program: %s", said)
		}
		time.Sleep(time.Minute)
		refresh(t, lab, guest)
		guest.State.Want(t, object{"status": "stopped"})
		wantNoScript(t, lab, 20000)
		runQuietly(t, guest, withScript(t, placed(nil), installs))
	})
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

// A script can schedule a reboot, whose second half then comes between the provider's shutdown and its write.
func TestSetupIsRemovedFromAContainerThatStartsAgain(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := protocolLab(t, object{"node": "pve1"})
		hasShutDown, restarts := false, 0
		lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
			return roundTripper(func(req *http.Request) (*http.Response, error) {
				if req.Method == http.MethodPut && hasShutDown && restarts == 0 {
					restarts++
					do(t, lab, http.MethodPost, guestPath+"/status/start")
				}
				if strings.HasSuffix(req.URL.Path, "/status/shutdown") {
					hasShutDown = true
				}
				return nodes.RoundTrip(req)
			})
		})
		runQuietly(t, lab.Manage(t, "proxmox_container"), withScript(t, placed(nil), installs))
		wantNoScript(t, lab, 20000)
		if restarts != 1 {
			t.Error("the container has not started before the write")
		}
	})
}

func TestFailedSetupIsReplacedWithCreateBeforeDestroy(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1"})
	guest := lab.Manage(t, "proxmox_container")
	guest.Run(t, protocol.Step{Config: withScript(t, placed(nil), "exit 3"), CreateFirst: true}).Diagnostics().Single(t, "status 3")
	run(t, guest, protocol.Step{Config: withScript(t, placed(nil), installs), CreateFirst: true})
	if ids := vmids(t, lab); ids != "[{20001}]" {
		t.Errorf("got containers %s, want only 20001", ids)
	}
}

func TestKeptVolumesSurviveAFailedSetup(t *testing.T) {
	t.Parallel()
	config := keeping(object{"power": "running", "ha": object{"check_failover": false}})
	lab, guest := labWithContainer(t, config)
	before := lab.Contents(20000)
	broken := withScript(t, config, "exit 3").With(t, "reinstall.trigger", "2")
	guest.Run(t, protocol.Step{Config: broken}).Diagnostics().Errors().Single(t, "status 3", "reinstalls the container with its kept volumes")
	wantNoScript(t, lab, 20000)
	fixed := withScript(t, broken, installs)
	wantPlans(t, lab, guest, planCases{
		"unchanged":         {config: broken, verb: protocol.Update, says: "Its setup script has failed"},
		"fixed":             {config: fixed, verb: protocol.Update, says: "Its setup script has failed", omits: notRunAgain},
		"reverted":          {config: config, verb: protocol.Update, says: "Its setup script has failed"},
		"without reinstall": {config: config.With(t, "reinstall", nil), verb: protocol.Refused, says: "would delete the volumes"},
	})
	run(t, guest, protocol.Step{Config: fixed})
	wantScripts(t, lab, "exit 3", installs)
	wantRebuilt(t, lab, before)
	guest.State.Want(t, object{"status": "running"})
}

func TestFailedSetupHaltsARollingUpdate(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1"})
	member := func(name, trigger, script string) object {
		config := placed(object{"hostname": name, "rolling_update": object{"group": "web"}, "reinstall": object{"trigger": trigger}})
		return withScript(t, config, script)
	}
	first, second := lab.Manage(t, "proxmox_container"), lab.Manage(t, "proxmox_container")
	apply(t, first, member("a", "1", installs))
	apply(t, second, member("b", "1", installs))
	before := lab.Contents(20001)
	first.Run(t, protocol.Step{Config: member("a", "2", "exit 3")}).Diagnostics().Errors().Single(t, "status 3")
	second.Run(t, protocol.Step{Config: member("b", "2", "exit 3")}).Diagnostics().Errors().Single(t, "halted")
	if after := lab.Contents(20001); after["rootfs"] != before["rootfs"] {
		t.Error("the second member was reinstalled")
	}
	run(t, first, protocol.Step{Config: member("a", "2", installs)})
	run(t, second, protocol.Step{Config: member("b", "2", installs)})
	wantScripts(t, lab, installs, installs, "exit 3", installs, installs)
}

// Without a script, the apply would only warn, and dependent resources would go on.
func TestTimeoutBeforeSetupIsAnError(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := protocolLab(t, object{"node": "pve1"})
		lab.Hold(t, pvelab.TaskFault{Type: "vzcreate"})
		config := withScript(t, placed(object{"timeouts": object{"create": protocol.ShortTimeout}}), installs).With(t, "setup.timeout", "1s")
		lab.Manage(t, "proxmox_container").Apply(t, config).Errors().Single(t, "timed out")
	})
}

func TestInterruptedApplyLetsTheScriptRun(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := protocolLab(t, object{"node": "pve1"})
		guest, config := lab.Manage(t, "proxmox_container"), keeping(object{"setup": object{"script": installs}})
		runQuietly(t, guest, config)

		step := protocol.Step{Config: config.With(t, "reinstall.trigger", "2")}
		saved := guest.Save(t, step)
		lab.Faults().SlowSetup(20000, 10*time.Hour)
		ctx, interrupt := context.WithCancel(t.Context())
		go func() {
			for len(lab.SetupRuns()) < 2 && ctx.Err() == nil {
				time.Sleep(time.Second)
			}
			interrupt()
		}()
		saved.Apply(protocol.WithContext(ctx, t)).Errors().Single(t, "interrupted")
		if configOf(t, lab, 20000)["entrypoint"] == "" {
			t.Fatal("the apply has ended the script")
		}

		protocol.Must(t, lab.Clock().Sleep(t.Context(), 10*time.Hour))
		run(t, guest, step)
		wantScripts(t, lab, installs, installs)
		wantNoScript(t, lab, 20000)
	})
}

// No reader of the container gets the script, not even while it runs.
func TestWriteOnlySetupIsKeptNowhere(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	lab.Reconfigure(t, object{"report_inherited_values": true})
	guest := lab.Manage(t, "proxmox_container")
	const script = "echo correct-horse-7-battery\n"
	wantSecret := func(where string, value any) {
		t.Helper()
		if text := fmt.Sprint(value); strings.Contains(text, "correct-horse") || strings.Contains(text, "H4sI") { // That starts gzip in base64.
			t.Errorf("%s has the script: %s", where, text)
		}
	}
	config := keeping(object{"setup": object{"script_wo": script}})
	runQuietly(t, guest, config)

	config = config.With(t, "reinstall.trigger", "2")
	accept := lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: guestPath + "/status/shutdown", Status: http.StatusInternalServerError, Text: "not now", Skip: 1, Times: -1})
	saved := guest.Run(t, protocol.Step{Config: config})
	saved.Applying.Errors().Single(t, "not now")
	accept()
	if configOf(t, lab, 20000)["entrypoint"] == "" {
		t.Fatal("the setup has ended")
	}
	wantSecret("the container's configuration", configOf(t, lab, 20000))
	wantSecret("the failed apply", []any{saved.After, saved.Diagnostics().String(), guest.State})
	refresh(t, lab, guest)
	wantSecret("the refresh", []any{guest.State, guest.Private(t, "inheritance")})
	imported, _ := lab.Import(t, "proxmox_container", "20000", nil)
	wantSecret("an import", []any{imported.State, imported.Private(t, "inheritance")})
	found, diagnostics := lab.ReadDataSource(t, "proxmox_container", object{"vmid": 20000})
	wantSecret("the data source", []any{found, diagnostics.String()})

	run(t, guest, protocol.Step{Config: config})
	wantScripts(t, lab, script, script)
	wantNoScript(t, lab, 20000)
}

// A killed creation is in no state. Its import goes on where it was, whether the script has started or not.
func TestImportedCreationFinishesItsSetup(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"/status/start", "/status/shutdown"} {
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			lab := protocolLab(t, object{"node": "pve1"})
			config := withScript(t, placed(nil), installs)
			accept := rejectCalls(t, lab, http.MethodPost, guestPath+path)
			lab.Manage(t, "proxmox_container").Apply(t, config).Errors().Single(t, "not now")
			accept()
			lab.NextRun(t)
			imported, diagnostics := lab.Import(t, "proxmox_container", "20000", nil)
			if imported == nil {
				t.Fatal(diagnostics)
			}
			run(t, imported, protocol.Step{Config: config})
			wantScripts(t, lab, installs)
			wantNoScript(t, lab, 20000)
			imported.State.Want(t, object{"provisioned": true, "status": "running"})
		})
	}
}
