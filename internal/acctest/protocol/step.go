package protocol

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// Step is what a user asks of the CLI for one resource. Paths are written as in ignore_changes,
// such as `disks["scsi0"].size_gib` or `rules[0]`.
type Step struct {
	// Config is the configuration during the apply. nil destroys the resource.
	Config Object
	// Early is the configuration during the plan, if it is not Config. It may contain [Unknown].
	Early Object
	// Unknown lists the paths whose values are unknown during the plan.
	Unknown []string
	// Refined has the top-level attributes that refer to an unknown value of another resource.
	Refined map[string]Refined
	// Ignore is ignore_changes. The single element "all" ignores everything.
	Ignore []string
	// Replace is -replace or replace_triggered_by, and CreateFirst is create_before_destroy.
	Replace, CreateFirst bool
	// NoRefresh is -refresh=false.
	NoRefresh bool
}

// Verb is what a plan does with a resource.
type Verb string

// The verbs of a plan. A plan that has errors is [Refused].
const (
	Refused Verb = "refused"
	NoOp    Verb = "no-op"
	Create  Verb = "create"
	Update  Verb = "update"
	Replace Verb = "replace"
	Delete  Verb = "delete"
)

// Saved is a saved plan of one resource.
type Saved struct {
	Verb Verb
	// Before is the refreshed state and After the planned one. Each is nil if there is no resource.
	Before, After Object
	// Refreshed lists what the refresh has changed: paths of attributes, and keys of private state as "private.key".
	Refreshed []string
	// Forcing lists the attributes that force replacement.
	Forcing []string
	// Planning has the diagnostics of the refresh, the validation and the plan. Applying has those
	// of the apply and of the plan that the CLI repeats in it.
	Planning, Applying Diagnostics

	step Step
	plan *Plan
	// hadUnknown is set if the configuration had an unknown value during the plan.
	hadUnknown bool
}

// UnplannedReplacement is the provider's own error in place of [BecameReplacement].
const UnplannedReplacement = "Cannot replace the resource: the plan showed an update"

// BecameReplacement is the CLI's error for an update that a formerly unknown value turns into a replacement. The
// provider does not replace on a guess, so this inconsistent final plan does not fail a test.
const BecameReplacement = "Provider produced inconsistent final plan"

// SourceChanged stands for the same error if a removed setting would return to another value than the plan showed.
const SourceChanged = "The final plan has another value for reverted"

// Diagnostics returns the diagnostics of the plan and of the apply.
func (s *Saved) Diagnostics() Diagnostics {
	return append(append(Diagnostics{}, s.Planning...), s.Applying...)
}

// Restart configures the provider as before, so that it forgets all that a new process would not
// know.
func (s *Server) Restart(t testing.TB) {
	t.Helper()

	if diagnostics := s.configure(t); len(diagnostics.Errors()) != 0 {
		t.Fatalf("the provider is not configured: %s", diagnostics)
	}
}

// Elsewhere is [Server.Restart] on another machine, which has none of the notes of earlier runs.
func (s *Server) Elsewhere(t testing.TB) {
	t.Helper()

	s.useNewNotes(t)
	s.Restart(t)
}

func (s *Server) useNewNotes(t testing.TB) {
	s.Notes.TempDir = t.TempDir()
	s.Notes.DataDir = s.Notes.TempDir + "/none"
}

// Run does what `terraform plan -out` and `terraform apply` do, each in a fresh provider. What the
// CLI would call an invalid or inconsistent plan or result fails the test.
func (r *Resource) Run(t testing.TB, step Step) *Saved {
	t.Helper()

	r.server.Restart(t)
	saved := r.Save(t, step)
	if saved.Verb != Refused && saved.Verb != NoOp {
		r.server.Restart(t)
		saved.Apply(t)
	}
	return saved
}

// WantSettled checks that a fresh provider plans nothing for the step's configuration.
func (r *Resource) WantSettled(t testing.TB, step Step) {
	t.Helper()

	r.server.Restart(t)
	if next := r.Save(t, Step{Config: step.Config, Ignore: step.Ignore}); next.Verb != NoOp {
		t.Errorf("the next plan is not empty: %s %v %s", next.Verb, Differences(next.Before, next.After), next.Planning)
	}
}

// Save refreshes and plans the resource in the provider as it is, so that several resources can
// share a run. The resource keeps the refreshed state unless the plan is refused.
func (r *Resource) Save(t testing.TB, step Step) *Saved {
	t.Helper()

	stored := *r
	saved := &Saved{step: step}
	if r.Tainted && !r.state.IsNull() {
		r.showState(t)
	}
	if !step.NoRefresh && !r.state.IsNull() {
		saved.Planning = r.Refresh(t)
		saved.Refreshed = Differences(stored.withPrivate(t), r.withPrivate(t))
		if r.state.IsNull() && !stored.Tainted {
			stored.showState(t)
		}
	}
	if len(saved.Planning.Errors()) == 0 {
		saved.Before, r.Tainted = r.State, r.Tainted && !r.state.IsNull()
		r.refined = step.Refined
		saved.Planning = append(saved.Planning, saved.decide(t, r, r.early(t, step))...)
		r.refined = nil
	}
	if saved.plan == nil {
		saved.Verb, *r = Refused, stored
		return saved
	}
	saved.After = saved.plan.After
	return saved
}

// withPrivate returns the state with the private state as one more attribute.
func (r *Resource) withPrivate(t testing.TB) Object {
	t.Helper()

	keys, private := map[string][]byte{}, Object{}
	if len(r.private) > 0 {
		Must(t, json.Unmarshal(r.private, &keys))
	}
	for key, value := range keys {
		private[key] = string(value)
	}
	all := Object{"private": private}
	maps.Copy(all, r.State)
	return all
}

// showState has the provider decode the stored state, as the CLI does before each plan. Only for a
// tainted resource, or one that is gone, is that more than the plan shows.
func (r *Resource) showState(t testing.TB) {
	t.Helper()

	raw, err := json.Marshal(r.State)
	Must(t, err)
	_, err = r.server.server.UpgradeResourceState(t.Context(), &tfprotov6.UpgradeResourceStateRequest{
		TypeName: r.name, Version: r.schema.Version, RawState: &tfprotov6.RawState{JSON: raw},
	})
	Must(t, err)
}

// early returns the configuration during the plan.
func (r *Resource) early(t testing.TB, step Step) tftypes.Value {
	t.Helper()

	config := step.Early
	if config == nil {
		config = step.Config
	}
	for _, path := range step.Unknown {
		config = config.With(t, path, Unknown)
	}
	return value(t, r.state.Type(), config)
}

// decide plans a configuration, and sets the verb and the plan unless there are errors.
func (s *Saved) decide(t testing.TB, r *Resource, config tftypes.Value) Diagnostics {
	t.Helper()

	if config.IsNull() {
		if r.state.IsNull() {
			s.Verb, s.plan = NoOp, &Plan{}
			return nil
		}
		var diagnostics Diagnostics
		s.Verb = Delete
		s.plan, diagnostics = r.request(t, config)
		return diagnostics
	}
	s.hadUnknown = !config.IsFullyKnown()
	if !same(t, config, r.validated) { // Validation is slow, and depends only on the configuration.
		r.validated, r.findings = config, r.validate(t, config)
	}
	diagnostics := slices.Clone(r.findings)
	if len(diagnostics.Errors()) != 0 {
		return diagnostics
	}
	prior := r
	if r.Tainted {
		prior = r.absent(nil, nil)
	}
	plan, planning := prior.request(t, ignoreChanges(t, r.schema.Block.Attributes, prior.state, config, s.step.Ignore))
	diagnostics = append(diagnostics, planning...)
	if plan == nil {
		return diagnostics
	}
	s.Forcing = plan.forcing(t)
	switch {
	case r.state.IsNull():
		s.Verb = Create
	case r.Tainted:
		s.Verb = Replace
	case s.step.Replace || len(s.Forcing) != 0:
		// The CLI plans the successor without ignore_changes, and shows only this plan's errors.
		s.Verb = Replace
		if plan, planning = r.absent(plan.private, plan.identity).request(t, config); plan == nil {
			diagnostics = append(diagnostics, planning...)
		}
	case same(t, plan.planned, r.state):
		s.Verb = NoOp
	default:
		s.Verb = Update
	}
	if plan != nil {
		plan.resource = r
	}
	s.plan = plan
	return diagnostics
}

// absent returns a resource of the same type that does not exist.
func (r *Resource) absent(private []byte, identity *tfprotov6.ResourceIdentityData) *Resource {
	none := tftypes.NewValue(r.state.Type(), nil)
	return &Resource{server: r.server, name: r.name, schema: r.schema, state: none, private: private, identity: identity, refined: r.refined}
}

// Apply applies the saved plan in the resource's provider as it is, and returns [Saved.Applying].
func (s *Saved) Apply(t testing.TB) Diagnostics {
	t.Helper()

	r := s.plan.resource
	switch {
	case s.Verb == NoOp:
	case s.Verb == Delete:
		s.carryOut(t, s.plan)
	case s.Verb != Replace:
		s.repeat(t, r, s.Verb)
	case s.step.CreateFirst:
		s.createThenDelete(t, r)
	default:
		// The deletion gets the private state that was planned for the successor.
		none := tftypes.NewValue(r.state.Type(), nil)
		if s.carryOut(t, &Plan{resource: r, config: none, planned: none, private: s.plan.private}) {
			s.repeat(t, r, Create)
		}
	}
	return s.Applying
}

// createThenDelete replaces with create_before_destroy. The CLI plans the deletion of the deposed
// object during the apply. If the successor cannot be created, the old object is restored.
func (s *Saved) createThenDelete(t testing.TB, r *Resource) {
	t.Helper()

	if !s.createFirst(t, r) {
		return
	}
	gone, diagnostics := r.Deposed.Plan(t, nil)
	s.Applying = append(s.Applying, diagnostics...)
	if gone != nil && s.carryOut(t, gone) {
		r.Deposed = nil
	}
}

// createFirst deposes the old object, and creates its successor.
func (s *Saved) createFirst(t testing.TB, r *Resource) (ok bool) {
	t.Helper()

	deposed := *r
	*r = *r.absent(nil, nil)
	if ok = s.repeat(t, r, Create); r.state.IsNull() {
		*r = deposed
	} else {
		r.Deposed = &deposed
	}
	return ok
}

// repeat plans again with the final configuration and the state's private data, checks that the
// result keeps what the saved plan knew, and applies it.
func (s *Saved) repeat(t testing.TB, r *Resource, verb Verb) (ok bool) {
	t.Helper()

	config := value(t, r.state.Type(), s.step.Config)
	final := &Saved{step: Step{Ignore: s.step.Ignore}}
	s.Applying = append(s.Applying, final.decide(t, r, config)...)
	if final.plan == nil {
		return false
	}
	if verb == Update && final.Verb == Replace && s.hadUnknown {
		s.Applying = append(s.Applying, &tfprotov6.Diagnostic{Severity: tfprotov6.DiagnosticSeverityError, Summary: BecameReplacement})
		return false
	}
	if final.Verb != verb && (final.Verb != NoOp || verb != Update) {
		t.Errorf("inconsistent final plan: the action changed from %s to %s, because of %v", verb, final.Verb, final.Forcing)
		return false
	}
	if shown := s.After["reverted"]; shown != Unknown && !s.hadUnknown && !reflect.DeepEqual(shown, final.plan.After["reverted"]) {
		s.Applying = append(s.Applying, &tfprotov6.Diagnostic{Severity: tfprotov6.DiagnosticSeverityError, Summary: SourceChanged})
		return false
	}
	if broken := incompatible(t, "", s.plan.planned, final.plan.planned); len(broken) != 0 {
		t.Errorf("inconsistent final plan: %s", broken)
		return false
	}
	if final.Verb == NoOp {
		return true
	}
	// The apply gets the configuration without ignore_changes.
	final.plan.config = config
	ok = s.carryOut(t, final.plan)
	r.Tainted = !ok && verb == Create && !r.state.IsNull()
	return ok
}

// carryOut applies a plan. After an error that returns no state, the CLI keeps the one it had.
func (s *Saved) carryOut(t testing.TB, plan *Plan) (ok bool) {
	t.Helper()

	r := plan.resource
	stored := *r
	diagnostics := plan.Apply(t)
	s.Applying = append(s.Applying, diagnostics...)
	ok = len(diagnostics.Errors()) == 0
	switch {
	case !r.state.IsNull():
	case ok:
		*r = *r.absent(nil, nil)
	default:
		*r = stored
	}
	return ok
}

// forcing returns the paths that require replacement and whose values change. The CLI ignores the
// others, except those of write-only attributes.
func (p *Plan) forcing(t testing.TB) []string {
	t.Helper()

	r := p.resource
	if r.state.IsNull() {
		return nil
	}
	var found []string
	for _, path := range p.replace {
		before, had := walk(t, r.state, path.Steps())
		after, has := walk(t, p.planned, path.Steps())
		switch {
		case !had && !has:
			t.Errorf("invalid plan: %s requires replacement, but does not exist", path)
		case !had && after.IsNull(), !has && before.IsNull():
		case !had || !has || !after.Equal(before) || isWriteOnly(r.schema.Block.Attributes, path.Steps()):
			found = append(found, pathText(path.Steps()))
		}
	}
	return found
}

func isWriteOnly(schema []*tfprotov6.SchemaAttribute, steps []tftypes.AttributePathStep) bool {
	for _, step := range steps {
		for _, attribute := range schema {
			if !step.Equal(tftypes.AttributeName(attribute.Name)) {
				continue
			}
			if attribute.NestedType == nil || attribute.WriteOnly {
				return attribute.WriteOnly
			}
			schema = attribute.NestedType.Attributes
			break
		}
	}
	return false
}
