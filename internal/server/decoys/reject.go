package decoys

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// A decoy fails the plan that creates or changes its entry, which is the object that contains it. In any other entry it
// has done its harm already, and an error would only block unrelated work.

type serverKey struct{}

// Tolerate lets the decoys pass with their warnings. The provider calls it while it is configured.
func Tolerate(ctx context.Context) {
	if s, isWrapped := ctx.Value(serverKey{}).(*server); isWrapped {
		s.tolerates.Store(true)
	}
}

// ConfigureProvider starts a plan or an apply. A destroy discards the ordinary plan with which it refreshes.
func (s *server) ConfigureProvider(ctx context.Context, req *tfprotov6.ConfigureProviderRequest) (*tfprotov6.ConfigureProviderResponse, error) {
	s.tolerates.Store(handover.CommandOf(ctx).Destroys)
	return s.Server.ConfigureProvider(context.WithValue(ctx, serverKey{}, s), req)
}

// privateRecorded is set in the private state once a state is known to have the decoys of its configuration, so that any
// other decoy is an edit. Without it, a state may lack a decoy that is years old, because a decoy alone causes no diff.
const privateRecorded tfbase.PrivateKey[bool] = "decoys_recorded"

func withRecorded(private []byte) []byte {
	return handover.EditPrivate(private, func(keys handover.PrivateKeys) { keys[string(privateRecorded)] = []byte("true") })
}

// reject returns an error for each decoy that takes the place of an attribute in an entry that is created or changed.
func (s *server) reject(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest, planned rawvalue.Value) ([]*tfprotov6.Diagnostic, error) {
	o, prior := resources[req.TypeName], rawvalue.Of(req.PriorState)
	uses := slices.DeleteFunc(o.uses(tftypes.NewAttributePath(), "", rawvalue.Of(req.Config)), func(u use) bool { return !u.losesValue() || u.condition })
	if len(uses) == 0 || s.tolerates.Load() {
		return nil, nil
	}
	if !prior.IsNull() {
		if !privateRecorded.Get(ctx, handover.Private(req.PriorPrivate), &diag.Diagnostics{}) { // The framework reports an unreadable one.
			planned, prior = o.withNullDecoys(planned), o.withNullDecoys(prior)
		}
		change, err := s.decodeChange(req.TypeName, planned, prior)
		if err != nil {
			return nil, err
		}
		uses = slices.DeleteFunc(uses, func(u use) bool { return change.mayKeep(u.at) })
	}
	var found []*tfprotov6.Diagnostic
	for _, each := range uses {
		found = append(found, each.rejection())
	}
	return found, nil
}

func (o *object) withNullDecoys(value rawvalue.Value) rawvalue.Value {
	stripped, _ := o.strip(value)
	return o.fill(stripped, nil)
}

// A change has the planned and the prior value of an existing resource.
type change struct {
	planned, prior tftypes.Value
	// listed has the text of each prior element of a list that was asked for, by the list's path.
	listed map[string]map[string]bool
}

func (s *server) decodeChange(resource string, planned, prior rawvalue.Value) (change, error) {
	all, err := s.schemas()
	if err != nil {
		return change{}, err
	}
	c, typ := change{listed: map[string]map[string]bool{}}, all.ResourceSchemas[resource].ValueType()
	if c.planned, err = (tfprotov6.DynamicValue{MsgPack: planned}).Unmarshal(typ); err != nil {
		return change{}, err
	}
	c.prior, err = tfprotov6.DynamicValue{MsgPack: prior}.Unmarshal(typ)
	return c, err
}

// mayKeep reports whether an entry may stay as it is. What is unknown is judged when the apply repeats the plan. An
// element of a list also stays if it only gets another index.
func (c change) mayKeep(at *tftypes.AttributePath) bool {
	planned, isPlanned := valueAt(c.planned, at)
	if !isPlanned {
		return true
	}
	if prior, exists := valueAt(c.prior, at); exists && mayEqual(planned, prior) {
		return true
	}
	_, isListed := at.LastStep().(tftypes.ElementKeyInt)
	return isListed && c.priorElements(at.WithoutLastStep())[planned.String()]
}

func (c change) priorElements(list *tftypes.AttributePath) map[string]bool {
	texts, isKnown := c.listed[list.String()]
	if isKnown {
		return texts
	}
	texts = map[string]bool{}
	var elements []tftypes.Value
	if prior, exists := valueAt(c.prior, list); exists && prior.As(&elements) == nil {
		for _, each := range elements {
			texts[each.String()] = true
		}
	}
	c.listed[list.String()] = texts
	return texts
}

// valueAt returns a part of a value, and whether it exists and is not null.
func valueAt(value tftypes.Value, at *tftypes.AttributePath) (tftypes.Value, bool) {
	found, _, err := tftypes.WalkAttributePath(value, at)
	part, isValue := found.(tftypes.Value)
	return part, err == nil && isValue && !part.IsNull()
}

// mayEqual reports whether the known parts of a planned value are the prior ones.
func mayEqual(planned, prior tftypes.Value) bool {
	var after, before map[string]tftypes.Value
	switch {
	case !planned.IsKnown():
		return true
	case planned.IsNull() || prior.IsNull():
		return planned.IsNull() == prior.IsNull()
	case planned.As(&after) == nil && prior.As(&before) == nil:
		return maps.EqualFunc(after, before, mayEqual)
	}
	return !planned.IsFullyKnown() || planned.Equal(prior)
}
