package quiet

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/samples"
	"terraform-provider-proxmox/internal/acctest/tier"
)

func TestMain(m *testing.M) { acctest.Main(m) }

// step is one command of a configuration's life.
type step string

const (
	create  step = "create"
	edit    step = "edit"
	plan    step = "plan"
	destroy step = "destroy"

	replace   step = "replace"
	reinstall step = "reinstall"
	rename    step = "rename"
	remove    step = "remove"
)

var arguments = map[step][]string{
	create:  {"apply", "-json", "-auto-approve"},
	edit:    {"apply", "-json", "-auto-approve"},
	plan:    {"plan", "-json", "-detailed-exitcode"}, // A plan that is not empty exits with an error.
	destroy: {"destroy", "-json", "-auto-approve"},
}

// plainVM is added to a guide that shows only a provider block, because the CLI does not configure a
// provider that nothing uses.
const plainVM = `
resource "proxmox_vm" "plain" {
  name     = "plain"
  node     = "pve1"
  template = 9000
}
`

func TestAccQuiet(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	for _, each := range samples.All(t, samples.NewLab(t, "").Workspace(t).HasActions(t.Context())) {
		t.Run(each.Name, func(t *testing.T) {
			t.Parallel()
			if each.NotOnTheLab != "" {
				t.Skip(each.NotOnTheLab)
			}
			if len(samples.Blocks(t, each.Name, each.Text, "resource", "data")) == 0 {
				each.Text += plainVM
			}
			live(t, each)
		})
	}
}

// TestTablesNameConfigurations finds the entries that a renamed or removed configuration leaves behind.
func TestTablesNameConfigurations(t *testing.T) {
	t.Parallel()

	all := samples.All(t, true)
	for _, name := range slices.Concat(slices.Collect(maps.Keys(needed)), slices.Collect(maps.Keys(ownEdits)), slices.Collect(maps.Keys(exempt))) {
		if !slices.ContainsFunc(all, func(each samples.Configuration) bool { return each.Name == name && each.NotOnTheLab == "" }) {
			t.Errorf("%s is not applied: remove it from needed, ownEdits and exempt", name)
		}
	}
}

// live takes a configuration through all steps, and compares its warnings with the list.
func live(t *testing.T, shown samples.Configuration) {
	t.Helper()

	u, configuration := install(t, shown)
	u.run(t, create)
	// Without resources there is nothing to edit or destroy, and a plan would repeat the same reads.
	if len(samples.Blocks(t, shown.Name, shown.Text, "resource")) != 0 {
		acctest.Must(t, u.workspace.Write(edited(t, shown.Name, configuration)))
		if changes := u.run(t, edit); changes == 0 {
			t.Error("the edit changes no resource: give the configuration another in ownEdits")
		}
		u.run(t, plan)
		u.run(t, destroy)
	}

	if shown.Name == "guides/firewall.md" { // It enables the cluster's firewall, which the CLI may plan after the guest's.
		delete(u.warnings, warning{create, filtersNothing})
	}
	listed := needed[shown.Name]
	for seen, detail := range u.warnings {
		if listed[seen] == "" {
			t.Errorf("unlisted warning {%s, %q}: remove its cause, or add it to needed with the reason why the user needs it\n%s", seen.step, seen.summary, detail)
		}
	}
	for each := range listed {
		if _, appeared := u.warnings[each]; !appeared {
			t.Errorf("the warning {%s, %q} no longer appears: remove it from needed", each.step, each.summary)
		}
	}
}

// install returns the user of a lab that has a configuration's prerequisites, and the text that is in their workspace.
func install(t *testing.T, shown samples.Configuration) (*user, string) {
	t.Helper()

	fixture := samples.FixtureOf(t, shown.Name)
	target := samples.NewLab(t, fixture.Version, fixture.Nodes...)
	target.Endpoint = target.Direct // The proxy would double the TLS handshakes.
	u := newUser(t, target)
	return u, fixture.Install(t, shown, u.workspace, target)
}

// user runs the CLI, and keeps the details of the warnings that it prints.
type user struct {
	workspace *cli.Workspace
	warnings  map[warning]string
}

// newUser returns a user with an SSH key and without a network. Because its workspace has an
// environment, the CLI starts the provider as a process. Only then does the provider read the
// configuration's files and drop repeated warnings.
func newUser(t *testing.T, target *acctest.Target) *user {
	t.Helper()

	workspace, home := target.Workspace(t), t.TempDir()
	acctest.Must(t, os.Mkdir(filepath.Join(home, ".ssh"), 0o700))
	acctest.Must(t, os.WriteFile(filepath.Join(home, ".ssh", "id_ed25519.pub"), []byte(samples.SSHKey+"\n"), 0o600))
	workspace.Setenv("HOME", home)
	workspace.Setenv("PROXMOX_POOL", "terraform") // Both the bootstrap script and pvelab set it.

	// Requests to the loopback interface do not use a proxy, so this one gets all others.
	outside := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("the provider contacts %s: let the fixture serve that", r.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(outside.Close)
	for name, value := range map[string]string{"HTTP_PROXY": outside.URL, "HTTPS_PROXY": outside.URL, "NO_PROXY": "localhost"} {
		workspace.Setenv(name, value)
	}
	return &user{workspace: workspace, warnings: map[warning]string{}}
}

// message is a line of the CLI's output.
type message struct {
	Text       string `json:"@message"`
	Type       string
	Diagnostic diagnostic
	Change     struct{ Action string }
	Hook       struct {
		ID       string `json:"id_value"`
		Resource struct{ Addr string }
	}
}

type diagnostic struct{ Severity, Summary, Detail, Address string }

// printed is what a command has printed: its warnings, and the number of resources that it plans to change.
type printed struct {
	warnings []diagnostic
	changes  int
	// applied has the addresses of the resources that it has applied, by their ids.
	applied map[string][]string
}

// fromTheHarness is the CLI's warning about the way in which tests install the provider.
const fromTheHarness = "Provider development overrides are in effect"

// undecidedCheck is the CLI's warning for a check block whose data source waits for a changed resource.
const undecidedCheck = "Check block assertion known after apply"

// awaitsFirstReplica matches the warning that the guide on node failures announces for a new guest. Whether it
// appears depends on how long the first replication takes.
var awaitsFirstReplica = regexp.MustCompile(`^VM \d+ "orders" on pve2: On pve3: the replica is not ready: job \d+-0 has never succeeded\.$`)

// allocatedVMID matches the VMIDs that the provider chooses, which depend on the order of creation.
var allocatedVMID = regexp.MustCompile(`\b20\d{3}\b`)

// run runs a step, which must succeed, and returns the number of resources that it plans to change.
func (u *user) run(t *testing.T, s step) (changes int) {
	t.Helper()

	p := u.command(t, s, arguments[s]...)
	for _, each := range p.warnings {
		u.warnings[warning{s, allocatedVMID.ReplaceAllString(each.Summary, "VMID")}] = each.Detail
	}
	return p.changes
}

// command runs a command of a step, which must succeed.
func (u *user) command(t *testing.T, s step, args ...string) (p printed) {
	t.Helper()

	output, err := u.workspace.Run(t.Context(), args...)
	var report []string
	p.applied = map[string][]string{}
	for line := range strings.Lines(output) {
		var m message
		if json.Unmarshal([]byte(line), &m) != nil {
			t.Fatalf("%s prints a line that is not JSON:\n%s", s, output)
		}
		switch {
		case m.Diagnostic.Summary == fromTheHarness, s != create && s != edit && m.Diagnostic.Summary == undecidedCheck:
		case (s == create || s == replace) && awaitsFirstReplica.MatchString(m.Diagnostic.Detail):
		case m.Diagnostic.Severity == "warning":
			p.warnings = append(p.warnings, m.Diagnostic)
		case m.Type == "planned_change" && m.Change.Action != "read":
			p.changes++
			report = append(report, m.Text)
		case m.Type == "apply_complete":
			p.applied[m.Hook.ID] = append(p.applied[m.Hook.ID], m.Hook.Resource.Addr)
		case m.Type == "diagnostic" || m.Type == "change_summary" || m.Type == "resource_drift":
			report = append(report, m.Text, m.Diagnostic.Detail)
		}
	}
	if err != nil && s == plan {
		t.Fatalf("the plan after the edit fails, or changes a resource or an output:\n%s", strings.Join(report, "\n"))
	}
	if err != nil {
		t.Fatalf("%s fails:\n%s", s, strings.Join(report, "\n"))
	}
	return p
}
