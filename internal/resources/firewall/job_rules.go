package firewall

import (
	"context"
	"errors"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/resources/firewall/plan"
)

// shortList is the maximum length of a list that is reread in full before each change. For longer
// lists that cost would be quadratic.
const shortList = 20

// ruleWriter changes a job's list of rules step by step.
type ruleWriter struct {
	*job
	// expected is the list after the steps so far.
	expected *plan.List
}

// execute executes the steps of a plan. A call that names a position carries the list's digest,
// which is read right before the call, along with a check that nobody else changed the list. At the
// end the whole list must match the expected result.
func (w ruleWriter) execute(ctx context.Context, steps []plan.Step, turn []work) error {
	digest, stale := w.cur.rules.Digest, false
	for _, step := range steps {
		var err error
		if step.Kind == plan.Turn {
			if err = sequence(ctx, turn...); err != nil {
				return err
			}
			continue
		}
		if stale && step.Kind != plan.Insert {
			if digest, err = w.verify(ctx, step); err != nil {
				return err
			}
		}
		if err = w.step(ctx, step, digest, stale); err != nil {
			return err
		}
		w.expected.Apply(step)
		stale = true
	}
	if stale {
		return w.reread(ctx)
	}
	return nil
}

func (w ruleWriter) isLong() bool {
	return max(w.expected.Len(), len(w.cur.rules.Rules), len(w.want.rules)) > shortList
}

// verify checks the list before a step and returns its digest. For a long list it reads only the
// rules at the step's positions, since PVE returns the digest of the whole list with each rule.
func (w ruleWriter) verify(ctx context.Context, step plan.Step) (digest string, err error) {
	if w.isLong() {
		if digest, ok := w.probe(ctx, step); ok {
			return digest, nil
		}
	}
	err = w.reread(ctx) // This also reports why a probe failed.
	return w.cur.rules.Digest, err
}

// probe reports whether the rules at a step's positions are the expected ones. It returns the
// digest of the first read, so that PVE rejects the step after any later change.
func (w ruleWriter) probe(ctx context.Context, step plan.Step) (digest string, ok bool) {
	positions := []int{step.At}
	if step.Kind == plan.Move {
		positions = append(positions, min(step.Before, w.expected.Len()-1))
	}
	for i, position := range positions {
		rule, read, err := w.client.Firewall.Rule(ctx, w.scope, position)
		if err != nil || normalizeRule(rule) != w.expected.At(position) {
			return "", false
		}
		if i == 0 {
			digest = read
		}
	}
	return digest, digest != ""
}

func (w ruleWriter) reread(ctx context.Context) error {
	rules, err := readNormalizedRules(ctx, w.client, w.scope)
	if err != nil {
		return err
	}
	w.cur.rules = rules
	if !slices.Equal(rules.Rules, w.expected.Rules()) {
		return errRulesChanged
	}
	return nil
}

// step sends one step. After an earlier one, a list that [ruleWriter.verify] has read whole shows that the guest is still the same.
func (w ruleWriter) step(ctx context.Context, step plan.Step, digest string, isLater bool) error {
	firewall := w.client.Firewall
	send := func(p proxmox.FirewallPermission) error {
		switch step.Kind {
		case plan.Insert:
			return firewall.Insert(ctx, p, w.scope, step.Rule)
		case plan.Move:
			return firewall.Move(ctx, p, w.scope, step.At, step.Before, digest)
		case plan.Replace:
			return firewall.Replace(ctx, p, w.scope, step.At, w.expected.At(step.At), step.Rule, digest)
		case plan.Remove:
			return firewall.Remove(ctx, p, w.scope, step.At, digest)
		case plan.Turn:
		}
		return nil
	}
	showsGuest := isLater && step.Kind != plan.Insert && !w.isLong()
	if shared := w.granted.ForRule(); shared != nil && showsGuest && digest != "" {
		if err := w.changeWith(ctx, shared, send); !errors.As(err, new(*apierrors.PermissionExpiredError)) {
			return err
		}
	}
	return w.change(ctx, send)
}

// digestOf rereads a list of named entries before one of them is changed, and returns its digest.
// For a long list it reads nothing and returns "": unlike a position, a name stays valid whatever
// else changes.
func (j *job) digestOf(length int, read func() (string, error)) (string, error) {
	if length > shortList {
		return "", nil
	}
	j.granted = nil // Only a later read of the guest proves whose digest this is.
	return read()
}
