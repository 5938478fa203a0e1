package contract

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// withCLI selects the cases that also run with the CLI: every kind of case at least once. None has
// an unknown entry, for which OpenTofu makes the whole map unknown if the entry has no type.
var withCLI = map[string]string{
	`vm+destroying/disks["scsi1"]`: "^(removed under|changed in PVE|changed to null)",
	"vm+destroying/disks":          "^created|then null$",
	"container/memory":             "^added under|then still null$",
	"firewall/rules":               "^changed (under|in PVE)",
	"pool/name":                    "unknown, then",
	"volume/size_gib":              "^changed$|then different",
}

// TestAccContractHarness checks that the harness behaves like the CLI: both plan the same changes,
// change the same in PVE, and come to the same verdict.
func TestAccContractHarness(t *testing.T) {
	target := acctest.OnlyLab(t, "the cases need a new cluster each")
	subjects, attributes := generate(t)
	compare := func(name string, run func(*testing.T, stand) []verdict) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := protocol.New(t, provider.New("test")())
			want := run(t, stand{server: server, drive: func(t *testing.T, lab *protocol.Lab, kind string) driver {
				return &realCLI{Workspace: target.Workspace(t), kind: kind, block: lab.Block()}
			}})
			got := run(t, stand{server: server, drive: overProtocol})
			if len(got) == 0 || len(got) != len(want) {
				t.Fatalf("the harness ran %d cases, and the CLI %d", len(got), len(want))
			}
			for i := range want {
				if got, want := got[i].outcome(), want[i].outcome(); got != want {
					t.Errorf("the harness:\n%s\nthe CLI:\n%s", got, want)
				}
				t.Log(want[i].outcome())
			}
		})
	}
	for name, pattern := range withCLI {
		i := slices.IndexFunc(attributes, func(a *attribute) bool { return a.name() == name })
		if i < 0 {
			t.Fatalf("there is no attribute %s", name)
		}
		compare(name, func(t *testing.T, s stand) []verdict {
			cases := attributes[i].changes(s.isOptional(t, attributes[i]))
			return s.try(t, attributes[i], slices.DeleteFunc(cases, func(c change) bool { return !regexp.MustCompile(pattern).MatchString(c.name) }))
		})
	}
	for _, e := range endings {
		compare(subjects[0].name()+"/"+e.name, func(t *testing.T, s stand) []verdict { return []verdict{s.end(t, subjects[0], created, e)} })
	}
}

var random = regexp.MustCompile(`[0-9a-fA-F-]{8,}|^data/.*`)

// outcome describes a case without the values that differ from lab to lab.
func (v verdict) outcome() string {
	r := v.round
	if r == nil {
		return fmt.Sprint(v.name, ": ", v.faults)
	}
	var changed []string
	for _, each := range r.changed {
		changed = append(changed, random.ReplaceAllString(each.key, "…"))
	}
	slices.Sort(changed)
	if refusal, _, _ := strings.Cut(r.refusal(), ":"); refusal != "" {
		return fmt.Sprintf("%s: %s, %s, changes %v", v.name, r.Verb, refusal, changed)
	}
	return fmt.Sprintf("%s: %s, shows %v, changes %v, then %s, passes: %t", v.name, r.Verb, differing(r.before, r.planned), changed, r.next.Verb, len(v.faults) == 0)
}

// realCLI is the [driver] that runs Terraform or OpenTofu.
type realCLI struct {
	*cli.Workspace
	kind  string
	block o
	// writes makes the input of terraform_data new, and so its output unknown, in each plan.
	writes int
}

func (c *realCLI) address() string { return c.kind + ".it" }

func (c *realCLI) run(t testing.TB, step protocol.Step) *protocol.Saved {
	saved := c.plan(t, step)
	if saved.Verb != protocol.Refused {
		saved.Before, saved.After = c.show(t)
		_, saved.Applying = c.stream(t, "apply", "-json", "saved")
	}
	return saved
}

func (c *realCLI) planAgain(t testing.TB, step protocol.Step) *protocol.Saved {
	return c.plan(t, protocol.Step{Config: step.Config, Ignore: step.Ignore})
}

func (c *realCLI) elsewhere(t testing.TB, config o) *protocol.Saved {
	path := filepath.Join(c.Dir(), "terraform.tfstate")
	state, err := os.ReadFile(path)
	protocol.Must(t, err)
	defer func() { protocol.Must(t, os.WriteFile(path, state, 0o600)) }()
	return c.run(t, protocol.Step{Config: config})
}

func (c *realCLI) taint(t testing.TB) {
	_, err := c.Run(t.Context(), "taint", c.address())
	protocol.Must(t, err)
}

func (c *realCLI) plan(t testing.TB, step protocol.Step) *protocol.Saved {
	protocol.Must(t, c.Write(c.configuration(t, step)))
	args := []string{"plan", "-json", "-out=saved"}
	if step.Replace {
		args = append(args, "-replace="+c.address())
	}
	saved := &protocol.Saved{}
	if saved.Verb, saved.Planning = c.stream(t, args...); len(saved.Planning.Errors()) != 0 {
		saved.Verb = protocol.Refused
	}
	return saved
}

func (c *realCLI) configuration(t testing.TB, step protocol.Step) string {
	c.writes++
	text := fmt.Sprintf("terraform {\nrequired_providers {\nproxmox = { source = %q }\n}\n}\nprovider \"proxmox\" {\n%s}\n", acctest.Source, arguments(t, c.block))
	if step.Config == nil {
		return text
	}
	config := step.Config
	for _, path := range step.Unknown {
		text += fmt.Sprintf("resource \"terraform_data\" \"later\" {\n%s}\n", arguments(t, o{"input": o{"value": config.Get(t, path), "write": c.writes}}))
		config = config.With(t, path, "${terraform_data.later.output.value}")
	}
	return text + fmt.Sprintf("resource %q \"it\" {\n%slifecycle {\nignore_changes = [%s]\n}\n}\n", c.kind, arguments(t, config), strings.Join(step.Ignore, ", "))
}

// arguments writes a block's body. JSON is a valid expression.
func arguments(t testing.TB, block o) (text string) {
	for _, name := range slices.Sorted(maps.Keys(block)) {
		value, err := json.Marshal(block[name])
		protocol.Must(t, err)
		text += name + " = " + string(value) + "\n"
	}
	return text
}

// stream runs a command with JSON output, and returns the resource's action and the diagnostics.
func (c *realCLI) stream(t testing.TB, args ...string) (verb protocol.Verb, diagnostics protocol.Diagnostics) {
	output, err := c.Run(t.Context(), args...)
	verb = protocol.NoOp
	for line := range strings.Lines(output) {
		var message struct {
			Type   string
			Change struct {
				Action   protocol.Verb
				Resource struct{ Addr string }
			}
			Diagnostic struct{ Severity, Summary, Detail string }
		}
		protocol.Must(t, json.Unmarshal([]byte(line), &message))
		switch said := message.Diagnostic; {
		case message.Type == "planned_change" && message.Change.Resource.Addr == c.address():
			verb = message.Change.Action
		case said.Severity == "error":
			diagnostics = append(diagnostics, &tfprotov6.Diagnostic{Severity: tfprotov6.DiagnosticSeverityError, Summary: said.Summary, Detail: said.Detail})
		case said.Severity == "warning":
			diagnostics = append(diagnostics, &tfprotov6.Diagnostic{Severity: tfprotov6.DiagnosticSeverityWarning, Summary: said.Summary, Detail: said.Detail})
		}
	}
	if len(diagnostics.Errors()) == 0 {
		protocol.Must(t, err)
	}
	return verb, diagnostics
}

// show returns the two sides of the saved plan.
func (c *realCLI) show(t testing.TB) (before, after o) {
	output, err := c.Run(t.Context(), "show", "-json", "saved")
	protocol.Must(t, err)
	var plan struct {
		Changes []struct {
			Address string
			Change  struct {
				Before, After any
				Unknown       any `json:"after_unknown"`
			}
		} `json:"resource_changes"`
	}
	protocol.Must(t, json.Unmarshal([]byte(output), &plan))
	for _, each := range plan.Changes {
		if each.Address == c.address() {
			before, _ = fromJSON(each.Change.Before, nil).(o)
			after, _ = fromJSON(each.Change.After, each.Change.Unknown).(o)
		}
	}
	return before, after
}

// fromJSON merges a planned value with the tree that says where it is unknown.
func fromJSON(value, unknown any) any {
	if unknown == true {
		return protocol.Unknown
	}
	switch value := value.(type) {
	case map[string]any:
		marks, _ := unknown.(map[string]any)
		object := o{}
		for _, names := range []map[string]any{value, marks} {
			for name := range names {
				object[name] = fromJSON(value[name], marks[name])
			}
		}
		return object
	case []any:
		marks, _ := unknown.([]any)
		marks = append(marks, make([]any, len(value))...)
		for i := range value {
			value[i] = fromJSON(value[i], marks[i])
		}
	}
	return value
}
