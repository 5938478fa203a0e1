package resources_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

type (
	object = protocol.Object
	step   = protocol.Step
)

const (
	commandKind = "proxmox_guest_command"
	execStatus  = "GET /nodes/{node}/qemu/{vmid}/agent/exec-status"
)

var (
	web = object{"name": "web", "vmid": 20000, "template": 9000, "storage": "shared-nfs", "reinstall": object{"trigger": "a"}}
	// counted leaves one character in a file for each run.
	counted = object{"vmid": 20000, "command": []any{"tee", "-a", "/runs"}, "input": "x"}
)

// fixture is a lab with the running VM 20000, and a command that has not been applied.
type fixture struct {
	*protocol.Lab

	vm, command *protocol.Resource
}

func newFixture(t *testing.T, version string) *fixture {
	t.Helper()

	lab := protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 400}, provider.New("test")(), "full", object{
		"vmid_range": object{"first": 20000, "last": 20099}, "defaults": object{"node": "pve1"},
	})
	f := &fixture{lab, lab.Manage(t, "proxmox_vm"), lab.Manage(t, commandKind)}
	succeeds(t, f.vm.Run(t, step{Config: web}), protocol.Create)
	return f
}

func succeeds(t *testing.T, saved *protocol.Saved, verb protocol.Verb) {
	t.Helper()

	if failed := saved.Diagnostics().Errors(); len(failed) != 0 || saved.Verb != verb {
		t.Fatalf("got %s, want %s: %s", saved.Verb, verb, failed)
	}
}

// wantRuns checks how often the counted command has run in the VM's present system.
func (f *fixture) wantRuns(t *testing.T, want int) {
	t.Helper()

	file, said := f.ReadDataSource(t, "proxmox_guest_file", object{"vmid": f.vm.State["vmid"], "path": "/runs", "optional": true})
	if content, _ := file["content"].(string); len(content) != want || len(said.Errors()) != 0 {
		t.Errorf("the command ran %d times, want %d: %s", len(content), want, said)
	}
}

// after calls do once the lab has served more requests of a route.
func (f *fixture) after(t *testing.T, route string, more int, do func()) {
	before := f.Counters().Snapshot()
	go func() {
		for t.Context().Err() == nil {
			if f.Counters().Snapshot().Sub(before).Requests[route] >= more {
				do()
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
}

func TestRunsOncePerChange(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		f := newFixture(t, version)
		triggered := counted.With(t, "triggers", object{"a": "1"})
		for _, each := range []struct {
			step step
			verb protocol.Verb
			runs int
		}{
			{step{Config: counted}, protocol.Create, 1},
			{step{Config: counted.With(t, "input", "y")}, protocol.NoOp, 1},
			{step{Config: counted.With(t, "timeout", "1m").With(t, "triggers", object{"a": nil})}, protocol.Update, 1},
			{step{Config: triggered}, protocol.Update, 2},
			{step{Config: triggered, Unknown: []string{"triggers", "vmid"}}, protocol.Update, 2},
			{step{Config: triggered, Replace: true}, protocol.Replace, 3},
			{step{}, protocol.Delete, 3},
		} {
			succeeds(t, f.command.Run(t, each.step), each.verb)
			f.command.WantSettled(t, each.step)
			f.wantRuns(t, each.runs)
		}

		for _, text := range []string{"Büro – 日本\r\n", "BÃ¼ro", strings.Repeat("ü", 32<<10)} {
			succeeds(t, f.command.Run(t, step{Config: object{"vmid": 20000, "command": []any{"cat"}, "input": text}}), protocol.Create)
			f.command.State.Want(t, object{"stdout": text, "stderr": "", "exit_code": 0.0, "input": nil})
			f.command.Run(t, step{})
		}

		privilege := map[bool]string{true: "VM.Monitor", false: "VM.GuestAgent.Unrestricted"}[version == "8.4"]
		f.Restrict(t, map[string]string{"/vms": "VM.Audit"})
		for _, config := range []object{counted, counted.With(t, "vmid", protocol.Unknown), counted.With(t, "vmid", 20050)} {
			f.command.Save(t, step{Config: config}).Planning.Errors().WantContains(t, privilege)
			f.PlanAction(t, commandKind, config).Errors().WantContains(t, privilege)
		}
		f.Restrict(t, map[string]string{"/vms": "VM.Audit " + privilege})
		if failed := f.command.Apply(t, counted); len(failed) != 0 {
			t.Error(failed)
		}
	})
}

func TestFailedCommandRunsAgain(t *testing.T) {
	t.Parallel()

	f := newFixture(t, "")
	failing := object{"vmid": 20000, "command": []any{"cat", "/hidden"}}
	said := f.command.Run(t, step{Config: failing}).Applying
	if said.Single(t, "failed with exit code 1", "show_output"); said.Contains("hidden") {
		t.Errorf("the error has the output: %s", said)
	}
	f.command.State.Want(t, object{"exit_code": 1.0, "stderr": "cat: /hidden: No such file or directory\n"})
	f.command.Run(t, step{Config: failing.With(t, "show_output", true)}).Applying.Single(t, "cat: /hidden: No such file")

	// The same holds for a failed update, which is not tainted.
	succeeds(t, f.command.Run(t, step{Config: counted}), protocol.Replace)
	f.command.Run(t, step{Config: failing}).Applying.Single(t, "exit code 1")
	f.InvokeAction(t, commandKind, object{"vmid": 20000, "command": []any{"touch", "/hidden"}})
	succeeds(t, f.command.Run(t, step{Config: failing}), protocol.Update)
	f.command.WantSettled(t, step{Config: failing})
}

func TestUnknownResultIsNotRepeated(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	for name, fault := range map[string]pvelab.Fault{
		"lost response":    {Path: ".*/agent/exec", Drop: pvelab.DropAfter},
		"proxy timeout":    {Path: ".*/agent/exec", After: true, Status: 596, Text: "Connection timed out"},
		"agent timeout":    {Path: ".*/agent/exec", After: true, Status: 500, Text: "VM 20000 qga command 'guest-exec' failed - got timeout"},
		"lost exit status": {Path: ".*/agent/exec-status", Drop: pvelab.DropAfter},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, "")
			f.InjectFault(t, fault)
			f.command.Run(t, step{Config: counted}).Applying.Single(t, "the result is unknown", "terraform untaint")
			for _, next := range []step{
				{Config: counted},
				{Config: counted, NoRefresh: true},
				{Config: counted, Unknown: []string{"triggers"}},
				{Config: counted, CreateFirst: true},
				{Config: counted, CreateFirst: true, NoRefresh: true},
				{Config: counted, CreateFirst: true, Unknown: []string{"vmid"}},
			} {
				saved := f.command.Run(t, next)
				if saved.Applying.Errors().Single(t, "may have run already"); next.Unknown == nil {
					saved.Planning.Single(t, "will not be run again", "fails at that resource")
				}
				if saved.Verb != protocol.Replace || !f.command.Tainted || f.command.Deposed != nil {
					t.Errorf("%+v: the plan is %s, want a replacement that leaves only the tainted resource", next, saved.Verb)
				}
			}
			f.wantRuns(t, 1)

			// Another trigger runs it again, and an update's unknown result stays so.
			succeeds(t, f.command.Run(t, step{Config: counted.With(t, "triggers", object{"n": "1"})}), protocol.Replace)
			second := counted.With(t, "triggers", object{"n": "2"})
			f.InjectFault(t, fault)
			f.command.Run(t, step{Config: second}).Applying.Single(t, "the result is unknown", "-replace")
			next := f.command.Run(t, step{Config: second})
			succeeds(t, next, protocol.NoOp)
			next.Planning.Single(t, "result is unknown")
			f.command.State.Want(t, object{"exit_code": nil, "stdout": nil})
			f.wantRuns(t, 3)
			succeeds(t, f.command.Run(t, step{Config: second, Replace: true}), protocol.Replace)
			f.wantRuns(t, 4)

			f.InjectFault(t, fault)
			_, said := f.InvokeAction(t, commandKind, counted)
			said.Single(t, "the result is unknown")
			f.wantRuns(t, 5)
		})
	}
}

// TestUnknownResultOnAnotherMachine starts each run without the notes of earlier ones.
func TestUnknownResultOnAnotherMachine(t *testing.T) {
	f := newFixture(t, "")
	f.InjectFault(t, pvelab.Fault{Path: ".*/agent/exec", Drop: pvelab.DropAfter})
	f.command.Run(t, step{Config: counted}).Applying.Single(t, "the result is unknown")
	move := func() {
		t.Setenv("TMPDIR", t.TempDir())
		f.Restart(t)
	}

	for _, next := range []step{{Config: counted, CreateFirst: true}, {Config: counted, NoRefresh: true}} {
		move()
		f.command.Run(t, next).Applying.Errors().Single(t, "may have run already")
	}
	saved := f.command.Save(t, step{Config: counted})
	move()
	saved.Apply(t).Errors().Single(t, "may have run already")

	// A plan that takes only the data directory along.
	t.Setenv("TF_DATA_DIR", t.TempDir())
	move()
	saved = f.command.Save(t, step{Config: counted, CreateFirst: true})
	saved.After.Want(t, object{"installation": f.command.State["installation"]})
	move()
	saved.Apply(t).Errors().Single(t, "may have run already")
	f.wantRuns(t, 1)

	// After a destroy, or in a new system, the command is a new one.
	succeeds(t, f.command.Run(t, step{}), protocol.Delete)
	f.InjectFault(t, pvelab.Fault{Path: ".*/agent/exec", Drop: pvelab.DropAfter})
	f.command.Run(t, step{Config: counted}).Applying.Single(t, "the result is unknown", "terraform untaint")
	f.wantRuns(t, 2)
	succeeds(t, f.vm.Run(t, step{Config: web.With(t, "reinstall.trigger", "b")}), protocol.Update)
	succeeds(t, f.command.Run(t, step{Config: counted}), protocol.Replace)
	f.wantRuns(t, 1)
}

// TestGuestsOfTheSamePlanAreCheckedAgainstTheirPool plans with a token that has privileges on guests
// only through empty pools.
func TestGuestsOfTheSamePlanAreCheckedAgainstTheirPool(t *testing.T) {
	t.Parallel()

	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 400}, provider.New("test")(), "full", object{
		"vmid_range": object{"first": 20000, "last": 20099}, "template_range": object{"first": 9100, "last": 9199},
		"defaults": object{"node": "pve1", "storage": "local-lvm"},
	})
	for _, pool := range []string{"all", "some"} {
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/pools", byhand.Params{"poolid": pool}, nil))
	}
	const some = "Pool.Audit Pool.Allocate VM.Allocate VM.Audit VM.PowerMgmt VM.Config.CPU VM.Config.Memory VM.Config.Disk VM.Config.CDROM " +
		"VM.Config.Network VM.Config.Options VM.Config.HWType VM.Config.Cloudinit VM.GuestAgent.Audit"
	lab.Restrict(t, map[string]string{
		"/pool/all": some + " VM.Clone VM.GuestAgent.Unrestricted", "/pool/some": some,
		"/storage": "Datastore.Audit Datastore.AllocateSpace", "/sdn": "SDN.Use", "/nodes": "Sys.Audit",
	})
	type planned struct {
		kind   string
		config object
	}
	template := object{"name": "base", "vmid": 9150, "disks": object{"scsi0": object{"size_gib": 1}}}
	clone := object{"name": "clone", "vmid": 20001, "template": 9150, "pool": "all"}
	for name, test := range map[string]struct {
		guest, user planned
		privilege   string
	}{
		"VM": {planned{"proxmox_template", template}, planned{"proxmox_vm", clone}, "VM.Clone"},
		"container": {
			planned{"proxmox_container", object{"hostname": "base", "vmid": 9150, "as_template": true, "template": "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"}},
			planned{"proxmox_container", object{"hostname": "clone", "clone_from": 9150, "pool": "all"}},
			"VM.Clone",
		},
		"command": {planned{"proxmox_vm", template.With(t, "vmid", 20000).With(t, "power", "stopped")}, planned{commandKind, counted}, "VM.GuestAgent.Unrestricted"},
	} {
		for _, pool := range []any{"all", protocol.Unknown, "some"} {
			lab.Restart(t)
			succeeds(t, lab.Manage(t, test.guest.kind).Save(t, step{Config: test.guest.config.With(t, "pool", pool)}), protocol.Create)
			switch failed := lab.Manage(t, test.user.kind).Save(t, step{Config: test.user.config}).Planning.Errors(); {
			case pool == "some":
				failed.Single(t, test.privilege+" on /pool/some")
			case len(failed) != 0:
				t.Errorf("%s in pool %v: %s", name, pool, failed)
			}
		}
	}

	lab.Restart(t)
	lab.Manage(t, "proxmox_template").Save(t, step{Config: template.With(t, "vmid", nil).With(t, "pool", "all")})
	succeeds(t, lab.Manage(t, "proxmox_vm").Save(t, step{Config: clone, Unknown: []string{"template"}}), protocol.Create)
}

func TestLongCommand(t *testing.T) {
	t.Parallel()

	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newFixture(t, "")
		endless := object{"vmid": 20000, "command": []any{"sleep", "9999999"}}
		_, said := f.InvokeAction(t, commandKind, endless.With(t, "timeout", protocol.ShortTimeout))
		said.Errors().WantContains(t, "timed out, and the result is unknown", "qm guest exec-status 20000 ")

		// It is followed through a migration, until the VM stops.
		f.after(t, execStatus, 1, func() {
			_ = f.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/migrate", byhand.Params{"target": "pve2", "online": 1})
			f.after(t, execStatus, 2, func() { _ = f.Hand.Power(t.Context(), 20000, "stop") })
		})
		f.command.Run(t, step{Config: endless}).Applying.Single(t, "the result is unknown", "/nodes/pve2/", "is not running")
	})
}

func TestWaitsForTheAgent(t *testing.T) {
	t.Parallel()

	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newFixture(t, "")
		f.InjectFault(t, pvelab.Fault{Path: ".*/agent/ping", Drop: pvelab.DropAfter})
		f.InjectFault(t, pvelab.Fault{Path: ".*/agent/exec", Status: 500, Text: "QEMU guest agent is not running"})
		f.InjectFault(t, pvelab.Fault{Path: ".*/agent/exec-status", Status: 500, Text: "Agent error: Command guest-exec-status has been disabled: the agent is in frozen state"})
		succeeds(t, f.command.Run(t, step{Config: counted}), protocol.Create)
		f.wantRuns(t, 1)

		// A command that has not started is still due.
		triggered := counted.With(t, "triggers", object{"n": "1"})
		f.Faults().BlockRPCs(20000, "guest-exec")
		f.command.Run(t, step{Config: triggered}).Applying.Single(t, "guest-exec is disabled", "/etc/sysconfig/qemu-ga", "was not started")
		f.Faults().BlockRPCs(20000)
		f.Faults().MuteAgent(20000, true)
		f.command.Run(t, step{Config: triggered.With(t, "timeout", "1s")}).Applying.Single(t, "timed out", "was not started")
		f.Faults().MuteAgent(20000, false)
		succeeds(t, f.command.Run(t, step{Config: triggered}), protocol.Update)
		f.wantRuns(t, 2)
	})
}

func TestRunsAgainInANewSystem(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	f := newFixture(t, "")
	command := step{Config: counted}
	succeeds(t, f.command.Run(t, command), protocol.Create)
	// together saves the plans of one run, and applies them in another process.
	together := func(vm step, want protocol.Verb) {
		t.Helper()
		f.Restart(t)
		first, second := f.vm.Save(t, vm), f.command.Save(t, command)
		if first.Verb == protocol.Refused || second.Verb == protocol.Refused {
			t.Fatal(first.Planning, second.Planning)
		}
		f.Restart(t)
		first.Apply(t)
		second.Apply(t)
		succeeds(t, second, want)
		f.command.WantSettled(t, command)
		f.wantRuns(t, 1)
	}
	moved := web
	generation := func(n int) object { return moved.With(t, "reinstall.trigger", fmt.Sprint(n)) }

	together(step{Config: web, Replace: true}, protocol.Update)
	together(step{Config: generation(1)}, protocol.Update)
	// Neither a possible reinstall that does not happen, nor other notes, nor a moved disk is a new system.
	together(step{Config: generation(1), Unknown: []string{"reinstall.trigger"}}, protocol.Update)
	moved = web.With(t, "description", "Notes").With(t, "disks", object{"scsi0": object{"storage": "local-lvm"}})
	together(step{Config: generation(1)}, protocol.NoOp)

	// Earlier runs: after two reinstalls the disk has its first name again.
	f.vm.Run(t, step{Config: generation(2)})
	f.vm.Run(t, step{Config: generation(3)})
	together(step{Config: generation(3)}, protocol.Update)
	f.command.State.Want(t, object{"installation": fmt.Sprint(f.vm.State["uid"], "/3")})

	// A new system that does not start is exchanged for the old one again. The command runs only if the reinstall is repeated.
	for next, config := range []object{generation(3), generation(5)} {
		labtest.InjectTask(t, f.Lab.Lab, pvelab.TaskFault{Type: "qmstart", Exit: "start failed"})
		f.vm.Run(t, step{Config: generation(4 + next)}).Applying.Errors().WantContains(t, "start failed")
		together(step{Config: config}, []protocol.Verb{protocol.NoOp, protocol.Update}[next])
	}

	succeeds(t, f.vm.Run(t, step{Config: moved, Replace: true}), protocol.Replace)
	together(step{Config: moved}, protocol.Update)
	f.vm.Run(t, step{})
	together(step{Config: web}, protocol.Create)
}

func TestRejectsInThePlan(t *testing.T) {
	t.Parallel()

	f := newFixture(t, "")
	protocol.Must(t, f.Hand.CreateVM(t.Context(), "pve1", 20001, byhand.Params{"agent": 1}))
	for words, config := range map[string]object{
		"unmanaged":              counted.With(t, "vmid", 20001),
		"it is a template":       counted.With(t, "vmid", 9000),
		"outside the VMID range": counted.With(t, "vmid", 100),
		"input is too large":     counted.With(t, "input", strings.Repeat("ü", 32<<10+1)),
		"command is too long":    counted.With(t, "command", []any{"echo", strings.Repeat("a", 40<<10)}),
		"outside ASCII":          counted.With(t, "command", []any{"echo", "日本"}),
		"has no program":         counted.With(t, "command", []any{"", "a"}),
	} {
		f.command.Run(t, step{Config: config}).Planning.Errors().Single(t, words)
		f.PlanAction(t, commandKind, config).Errors().Single(t, words)
	}
	// The largest command and input fit into one request.
	largest := object{"vmid": 20000, "command": []any{"true", strings.Repeat("&", 40<<10-10)}, "input": strings.Repeat("ü", 32<<10)}
	succeeds(t, f.command.Run(t, step{Config: largest}), protocol.Create)
}

func TestActionShowsOutputOnlyOnRequest(t *testing.T) {
	t.Parallel()

	f := newFixture(t, "")
	invoke := func(config object) string {
		progress, said := f.InvokeAction(t, commandKind, config.With(t, "vmid", 20000))
		return fmt.Sprint(progress, said)
	}
	for want, config := range map[string]object{
		"[the command in VM 20000 exited with code 0]": {"command": []any{"hostname"}},
		"stdout:\n  web the command":                   {"command": []any{"hostname"}, "show_output": true},
		"stdout:\n  (input) the command":               {"command": []any{"cat"}, "input": "hunter2\n", "show_output": true},
		"failed with exit code 7":                      {"command": []any{"sh", "-c", "exit 7"}},
		"not the guest":                                {"command": []any{"true"}, "uid": "5f0c1f3e-6a7b-4c8d-9e0f-112233445566"},
	} {
		if got := invoke(config); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
