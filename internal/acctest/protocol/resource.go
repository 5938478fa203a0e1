package protocol

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

// Resource is a resource as the CLI manages it: planned, applied and refreshed with a stored state.
// A provider response that the CLI would reject fails the test.
type Resource struct {
	// State is the state after the last response, or nil if the resource does not exist.
	State Object
	// Tainted makes [Resource.Save] plan a replacement. A failed creation sets it.
	Tainted bool
	// Deposed is the old object of a create_before_destroy that could not be destroyed.
	Deposed *Resource

	server  *Server
	name    string
	schema  *tfprotov6.Schema
	state   tftypes.Value
	private []byte
	// validated is the last configuration that a [Step] validated, and findings the result.
	validated tftypes.Value
	findings  Diagnostics
	// identity is kept with the state.
	identity *tfprotov6.ResourceIdentityData
	// refined is [Step.Refined] while that step is planned.
	refined map[string]Refined
}

// Plan is a plan that can be applied.
type Plan struct {
	// After is the planned state, or nil for a destroy. Replace lists the attributes that force
	// replacement.
	After   Object
	Replace []string

	resource        *Resource
	config, planned tftypes.Value
	encoded         *tfprotov6.DynamicValue
	replace         []*tftypes.AttributePath
	private         []byte
	identity        *tfprotov6.ResourceIdentityData
}

// Manage returns a resource that does not exist yet.
func (s *Server) Manage(t testing.TB, name string) *Resource {
	t.Helper()

	schema := s.Schemas.ResourceSchemas[name]
	if schema == nil {
		t.Fatalf("the provider has no resource %s", name)
	}
	return &Resource{server: s, name: name, schema: schema, state: tftypes.NewValue(schema.ValueType(), nil)}
}

// HandTo moves the resource to another provider server, such as one with different credentials.
func (r *Resource) HandTo(s *Server) { r.server = s }

// Forget removes top-level attributes from the state, and has the provider read the rest as a state
// from an earlier release.
func (r *Resource) Forget(t *testing.T, names ...string) {
	t.Helper()

	earlier := maps.Clone(r.State)
	for _, name := range names {
		delete(earlier, name)
	}
	raw, err := json.Marshal(earlier)
	Must(t, err)
	upgraded, err := r.server.server.UpgradeResourceState(t.Context(), &tfprotov6.UpgradeResourceStateRequest{
		TypeName: r.name, Version: r.schema.Version, RawState: &tfprotov6.RawState{JSON: raw},
	})
	Must(t, err)
	if len(upgraded.Diagnostics) != 0 {
		t.Fatal(Diagnostics(upgraded.Diagnostics))
	}
	r.keep(t, upgraded.UpgradedState, r.private, r.identity)
}

// SetPrivate sets a key in the private state, as an earlier release would have.
func (r *Resource) SetPrivate(t *testing.T, key string, kept any) {
	t.Helper()

	all := map[string][]byte{}
	Must(t, json.Unmarshal(r.private, &all))
	raw, err := json.Marshal(kept)
	Must(t, err)
	all[key] = raw
	r.private, err = json.Marshal(all)
	Must(t, err)
}

// Private returns the JSON of a key in the private state, or "".
func (r *Resource) Private(t testing.TB, key string) string {
	t.Helper()

	all := map[string][]byte{}
	Must(t, json.Unmarshal(r.private, &all))
	return string(all[key])
}

// LosePrivate drops the private state, as the CLI does when the provider is killed during an
// update.
func (r *Resource) LosePrivate() { r.private = nil }

// Plan validates and plans a configuration. A nil config plans a destroy. The plan is nil if there
// are errors.
func (r *Resource) Plan(t testing.TB, config Object) (*Plan, Diagnostics) {
	t.Helper()

	given := value(t, r.state.Type(), config)
	if config != nil {
		if diagnostics := r.validate(t, given); len(diagnostics.Errors()) != 0 {
			return nil, diagnostics
		}
	}
	return r.request(t, given)
}

// request asks the provider for a plan, and checks it as the CLI does.
func (r *Resource) request(t testing.TB, given tftypes.Value) (*Plan, Diagnostics) {
	t.Helper()

	proposed := propose(t, r.schema.Block.Attributes, given, r.state)
	ctx, checkWrites := readOnly(t, "plan")
	defer checkWrites()
	planned, err := r.server.server.PlanResourceChange(ctx, &tfprotov6.PlanResourceChangeRequest{
		TypeName: r.name, Config: refine(t, dynamic(t, given), r.refined), PriorState: dynamic(t, r.state), ProposedNewState: dynamic(t, proposed),
		PriorPrivate: r.private, PriorIdentity: r.identity,
	})
	Must(t, err)
	if len(Diagnostics(planned.Diagnostics).Errors()) != 0 {
		return nil, planned.Diagnostics
	}
	plan := &Plan{
		resource: r, config: given, planned: r.decode(t, planned.PlannedState), private: planned.PlannedPrivate, identity: planned.PlannedIdentity,
		replace: planned.RequiresReplace, encoded: planned.PlannedState,
	}
	r.checkHidden(t, "plan", plan.planned)
	plan.After = objectOf(t, plan.planned)
	for _, each := range planned.RequiresReplace {
		plan.Replace = append(plan.Replace, each.String())
	}
	tolerated := planned.UnsafeToUseLegacyTypeSystem //nolint:staticcheck // The CLI honors it.
	if broken := invalid(t, r.schema.Block.Attributes, given, plan.planned, r.state); len(broken) != 0 && !tolerated {
		t.Errorf("invalid plan: %s", broken)
	}
	return plan, planned.Diagnostics
}

func (r *Resource) validate(t testing.TB, config tftypes.Value) Diagnostics {
	t.Helper()

	validated, err := r.server.server.ValidateResourceConfig(t.Context(), &tfprotov6.ValidateResourceConfigRequest{
		TypeName: r.name, Config: dynamic(t, config),
		ClientCapabilities: &tfprotov6.ValidateResourceConfigClientCapabilities{WriteOnlyAttributesAllowed: true},
	})
	Must(t, err)
	return validated.Diagnostics
}

// Empty reports whether the plan changes nothing.
func (p *Plan) Empty() bool { return p.planned.Equal(p.resource.state) }

// Changes lists the top-level attributes that the plan changes.
func (p *Plan) Changes(t testing.TB) []string {
	t.Helper()

	var names []string
	before := members(t, p.resource.state)
	for name, after := range members(t, p.planned) {
		if !after.Equal(before[name]) {
			names = append(names, name)
		}
	}
	return names
}

// ErrKilled drops the responses to applies, if a test's context ends with this cause. Like the CLI, the resource
// then keeps its state, and loses its private state.
var ErrKilled = errors.New("the provider was killed")

// Apply applies the plan, unless it is empty. The resource keeps the resulting state, even after
// errors.
func (p *Plan) Apply(t testing.TB) Diagnostics {
	t.Helper()

	if p.Empty() {
		return nil
	}
	r := p.resource
	applied, err := r.server.server.ApplyResourceChange(t.Context(), &tfprotov6.ApplyResourceChangeRequest{
		TypeName: r.name, Config: dynamic(t, p.config), PriorState: dynamic(t, r.state), PlannedState: dynamic(t, p.planned),
		PlannedPrivate: p.private, PlannedIdentity: p.identity,
	})
	Must(t, err)
	if errors.Is(context.Cause(t.Context()), ErrKilled) {
		applied = &tfprotov6.ApplyResourceChangeResponse{
			NewState: dynamic(t, r.state), NewIdentity: r.identity,
			Diagnostics: Diagnostics{{Severity: tfprotov6.DiagnosticSeverityError, Summary: "Plugin did not respond"}},
		}
	}
	r.keep(t, applied.NewState, applied.Private, applied.NewIdentity)
	if !r.state.IsFullyKnown() {
		t.Errorf("invalid result: the state has unknown values: %v", r.State)
	}
	if len(Diagnostics(applied.Diagnostics).Errors()) == 0 {
		if broken := incompatible(t, "", p.planned, r.state); len(broken) != 0 {
			t.Errorf("inconsistent result after apply: %s", broken)
		}
	}
	return applied.Diagnostics
}

// Replace does what the CLI does with a tainted resource. It plans a new resource, plans it again
// in the next run, and then destroys the old one and creates the new one, or the reverse with
// create_before_destroy.
func (r *Resource) Replace(t testing.TB, config Object, createFirst bool, next *Server) Diagnostics {
	t.Helper()

	none := tftypes.NewValue(r.state.Type(), nil)
	successor := r.absent(nil, nil)
	planned, diagnostics := successor.Plan(t, config)
	if planned == nil {
		return diagnostics
	}
	r.HandTo(next)
	successor.HandTo(next)
	if !createFirst {
		gone := &Plan{resource: r, config: none, planned: none, private: planned.private}
		diagnostics = append(diagnostics, gone.Apply(t)...)
	}
	again, _ := successor.Plan(t, config)
	if !again.planned.Equal(planned.planned) {
		t.Errorf("the second plan is %s, but the first was %s", again.planned, planned.planned)
	}
	diagnostics = append(diagnostics, again.Apply(t)...)
	if createFirst {
		deposed, _ := r.Plan(t, nil)
		diagnostics = append(diagnostics, deposed.Apply(t)...)
	}
	*r = *successor
	return diagnostics
}

// Refresh reads the resource.
func (r *Resource) Refresh(t testing.TB) Diagnostics {
	t.Helper()

	ctx, checkWrites := readOnly(t, "refresh")
	defer checkWrites()
	read, err := r.server.server.ReadResource(ctx, &tfprotov6.ReadResourceRequest{
		TypeName: r.name, CurrentState: dynamic(t, r.state), Private: r.private, CurrentIdentity: r.identity,
	})
	Must(t, err)
	r.keep(t, read.NewState, read.Private, read.NewIdentity)
	return read.Diagnostics
}

func (r *Resource) keep(t testing.TB, state *tfprotov6.DynamicValue, private []byte, identity *tfprotov6.ResourceIdentityData) {
	t.Helper()

	r.state, r.private, r.identity = r.decode(t, state), private, identity
	r.checkHidden(t, "state", r.state)
	r.State = objectOf(t, r.state)
}

func (r *Resource) decode(t testing.TB, from *tfprotov6.DynamicValue) tftypes.Value {
	t.Helper()

	if from == nil {
		return tftypes.NewValue(r.state.Type(), nil)
	}
	decoded, err := from.Unmarshal(r.state.Type())
	Must(t, err)
	return decoded
}

func dynamic(t testing.TB, from tftypes.Value) *tfprotov6.DynamicValue {
	t.Helper()

	encoded, err := rawvalue.Marshal(from)
	Must(t, err)
	return &encoded
}
