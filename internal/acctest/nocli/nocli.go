// Package nocli runs a workspace's plan, apply, destroy and import over the plugin protocol, for a tenth of the CLI's
// CPU time. It is for acceptance tests that repeat these commands often, and whose subject is not the CLI.
//
// The resources must not refer to each other. A command's output has its diagnostics, and no rendered plan.
package nocli

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/runfacts/notes"
)

// Runner implements [cli.Substitute].
type Runner struct {
	t         testing.TB
	dir       string
	transport http.RoundTripper

	state map[address]*protocol.Resource
	// saved has the saved plans by their files' names.
	saved map[string]*plan
}

// New returns a runner for a workspace's directory. Its providers try transport before the network.
func New(t testing.TB, dir string, transport http.RoundTripper) *Runner {
	return &Runner{t: t, dir: dir, transport: transport, state: map[address]*protocol.Resource{}, saved: map[string]*plan{}}
}

// plan has a change for each resource of the configuration or the state.
type plan struct {
	provider  protocol.Object
	resources map[address]*protocol.Resource
	changes   map[address]*protocol.Saved
}

// command is one run of the runner. As a test, it has the context that a kill ends.
type command struct {
	testing.TB
	runner *Runner
	ctx    context.Context //nolint:containedctx // It is what Context returns.
	notes  notes.Store
	said   protocol.Diagnostics
}

// Context implements [testing.TB].
func (c *command) Context() context.Context { return c.ctx }

// RoundTrip implements [http.RoundTripper]. A killed provider sends nothing.
func (c *command) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := c.ctx.Err(); err != nil {
		return nil, err
	}
	return c.runner.transport.RoundTrip(req)
}

// Start implements [cli.Substitute].
func (r *Runner) Start(ctx context.Context, args []string) (wait func() (output string, code int), killProvider func() error) {
	ctx, cancel := context.WithCancelCause(ctx)
	temporary := cli.TempDirOf(r.dir)
	c := &command{TB: r.t, runner: r, ctx: ctx, notes: notes.Store{TempDir: temporary, DataDir: filepath.Join(r.dir, ".terraform"), Command: rand.Text()}}

	// A killed provider still unwinds, and the notes that it writes or removes then must not count.
	atKill := temporary + ".killed"
	killProvider = func() error {
		defer cancel(protocol.ErrKilled)
		return os.Rename(temporary, atKill)
	}
	return func() (string, int) {
		defer cancel(nil)
		code := c.run(args) //nolint:contextcheck // The protocol takes the context from the command.
		if ctx.Err() != nil {
			protocol.Must(r.t, os.RemoveAll(temporary))
			protocol.Must(r.t, os.Rename(atKill, temporary))
		}
		if c.hasFailed() {
			code = 1
		}
		return c.output(), code
	}, killProvider
}

// run returns the exit code of a command that has no errors.
func (c *command) run(args []string) int {
	flags := flag.NewFlagSet(args[0], flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Bool("auto-approve", true, "")
	flags.Bool("lock", true, "")
	detailed, destroys, out := flags.Bool("detailed-exitcode", false, ""), flags.Bool("destroy", args[0] == "destroy", ""), flags.String("out", "", "")
	if err := flags.Parse(args[1:]); err != nil {
		c.Fatalf("%v: %s", err, needsCLI)
	}
	switch name := args[0]; {
	case name == "plan":
		p := c.plan(*destroys)
		if *out != "" && !c.hasFailed() {
			c.runner.saved[*out] = p
			protocol.Must(c, os.WriteFile(filepath.Join(c.runner.dir, *out), nil, 0o600))
		}
		if *detailed && c.describe(p) {
			return 2
		}
	case name == "apply" && c.runner.saved[flags.Arg(0)] != nil:
		c.apply(c.runner.saved[flags.Arg(0)])
		delete(c.runner.saved, flags.Arg(0))
	case (name == "apply" || name == "destroy") && flags.NArg() == 0:
		if p := c.plan(*destroys); !c.hasFailed() {
			c.apply(p)
		}
	case name == "import":
		c.importResource(flags.Arg(0), flags.Arg(1))
	default:
		c.Fatalf("the command is %q: %s", args, needsCLI)
	}
	return 0
}

func (c *command) hasFailed() bool { return len(c.said.Errors()) > 0 }

// startProvider returns a new provider, as the CLI starts one for each phase of a command. It is nil after an error.
func (c *command) startProvider(block protocol.Object) *protocol.Server {
	server := protocol.New(c, provider.NewOver("test", c))
	server.Notes = c.notes
	if c.said = append(c.said, server.Configure(c, block)...); c.hasFailed() {
		return nil
	}
	return server
}

// plan leaves the state as it is.
func (c *command) plan(destroys bool) *plan {
	config := readConfiguration(c, c.runner.dir)
	p := &plan{provider: config.provider, resources: map[address]*protocol.Resource{}, changes: map[address]*protocol.Saved{}}
	server := c.startProvider(config.provider)
	if server == nil {
		return p
	}
	if destroys {
		clear(config.resources)
	}
	for at := range config.resources {
		p.resources[at] = server.Manage(c, at.kind)
	}
	for at, stored := range c.runner.state {
		p.resources[at] = new(*stored)
		p.resources[at].HandTo(server)
	}
	for _, at := range sorted(p.resources) {
		p.changes[at] = p.resources[at].Save(c, protocol.Step{Config: config.resources[at]})
		c.said = append(c.said, p.changes[at].Planning...)
	}
	return p
}

// apply changes all resources at once.
func (c *command) apply(p *plan) {
	server := c.startProvider(p.provider)
	if server == nil {
		return
	}
	var applying sync.WaitGroup
	for at, change := range p.changes {
		p.resources[at].HandTo(server)
		applying.Go(func() { change.Apply(c) })
	}
	applying.Wait()
	for _, at := range sorted(p.resources) {
		c.said = append(c.said, p.changes[at].Applying...)
	}
	c.store(p.resources)
}

func (c *command) importResource(to, id string) {
	config := readConfiguration(c, c.runner.dir)
	addresses := sorted(config.resources)
	found := slices.IndexFunc(addresses, func(at address) bool { return at.String() == to })
	if found < 0 {
		c.Fatalf("the configuration has no %s", to)
	}
	server := c.startProvider(config.provider)
	if server == nil {
		return
	}
	imported, diagnostics := server.Import(c, addresses[found].kind, id, nil)
	if c.said = append(c.said, diagnostics...); !c.hasFailed() {
		state := maps.Clone(c.runner.state)
		state[addresses[found]] = imported
		c.store(state)
	}
}

// store keeps a state, and writes the parts of its file that [cli.Workspace.State] reads.
func (c *command) store(state map[address]*protocol.Resource) {
	maps.DeleteFunc(state, func(_ address, r *protocol.Resource) bool { return r.State == nil })
	c.runner.state = state
	var file cli.StateFile
	for _, at := range sorted(state) {
		instance := cli.StoredInstance{Attributes: state[at].State}
		if at.index != noIndex {
			instance.Key = at.index
		}
		if state[at].Tainted {
			instance.Status = "tainted"
		}
		file.Resources = append(file.Resources, cli.StoredResource{Mode: "managed", Type: at.kind, Name: at.name, Instances: []cli.StoredInstance{instance}})
	}
	text, err := json.Marshal(file)
	protocol.Must(c, err)
	protocol.Must(c, os.WriteFile(filepath.Join(c.runner.dir, "terraform.tfstate"), text, 0o600))
}

// describe logs a plan's changes for the report of a test that fails, and reports whether there are any.
func (c *command) describe(p *plan) (hasChanges bool) {
	for at, change := range p.changes {
		if change.Verb != protocol.NoOp {
			hasChanges = true
			c.Logf("%s: %s %v", at, change.Verb, protocol.Differences(change.Before, change.After))
		}
	}
	return hasChanges
}

func (c *command) output() string {
	var text strings.Builder
	for _, each := range c.said {
		severity := "Warning"
		if each.Severity == tfprotov6.DiagnosticSeverityError {
			severity = "Error"
		}
		fmt.Fprintf(&text, "%s: %s\n\n%s\n\n", severity, each.Summary, each.Detail)
	}
	return text.String()
}

func sorted[V any](resources map[address]V) []address {
	return slices.SortedFunc(maps.Keys(resources), func(a, b address) int { return strings.Compare(a.String(), b.String()) })
}
