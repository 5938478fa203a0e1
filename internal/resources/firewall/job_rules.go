package firewall

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/firewall/plan"
)

// shortList is the maximum length of a list that is reread in full before each change. For longer
// lists that cost would be quadratic.
const shortList = 20

// execute executes the steps of a plan. A call that names a position carries the list's digest,
// which is read right before the call, along with a check that nobody else changed the list. At the
// end the whole list must match the expected result.
func (j *job) execute(ctx context.Context, steps []plan.Step, turn []work) error {
	expected, digest, stale := plan.NewList(j.cur.rules.Rules), j.cur.rules.Digest, false
	for _, step := range steps {
		var err error
		if step.Kind == plan.Turn {
			if err = sequence(ctx, turn...); err != nil {
				return err
			}
			continue
		}
		if stale && step.Kind != plan.Insert {
			if digest, err = j.verify(ctx, expected, step); err != nil {
				return err
			}
		}
		if err = j.step(ctx, step, expected, digest); err != nil {
			return err
		}
		expected.Apply(step)
		stale = true
	}
	if stale {
		return j.reread(ctx, expected)
	}
	return nil
}

// verify checks the list before a step and returns its digest. For a long list it reads only the
// rules at the step's positions, since PVE returns the digest of the whole list with each rule.
func (j *job) verify(ctx context.Context, expected *plan.List, step plan.Step) (digest string, err error) {
	if max(expected.Len(), len(j.cur.rules.Rules), len(j.want.rules)) > shortList {
		if digest, ok := j.probe(ctx, expected, step); ok {
			return digest, nil
		}
	}
	err = j.reread(ctx, expected) // This also reports why a probe failed.
	return j.cur.rules.Digest, err
}

// probe reports whether the rules at a step's positions are the expected ones. It returns the
// digest of the first read, so that PVE rejects the step after any later change.
func (j *job) probe(ctx context.Context, expected *plan.List, step plan.Step) (digest string, ok bool) {
	positions := []int{step.At}
	if step.Kind == plan.Move {
		positions = append(positions, min(step.Before, expected.Len()-1))
	}
	for i, position := range positions {
		rule, read, err := j.client.Firewall.Rule(ctx, j.scope, position)
		if err != nil || normalizeRule(rule) != expected.At(position) {
			return "", false
		}
		if i == 0 {
			digest = read
		}
	}
	return digest, digest != ""
}

func (j *job) reread(ctx context.Context, expected *plan.List) error {
	rules, err := readNormalizedRules(ctx, j.client, j.scope)
	if err != nil {
		return err
	}
	j.cur.rules = rules
	if !slices.Equal(rules.Rules, expected.Rules()) {
		return errRulesChanged
	}
	return nil
}

func (j *job) step(ctx context.Context, step plan.Step, list *plan.List, digest string) error {
	firewall := j.client.Firewall
	return j.change(ctx, func(p proxmox.FirewallPermission) error {
		switch step.Kind {
		case plan.Insert:
			return firewall.Insert(ctx, p, j.scope, step.Rule)
		case plan.Move:
			return firewall.Move(ctx, p, j.scope, step.At, step.Before, digest)
		case plan.Replace:
			return firewall.Replace(ctx, p, j.scope, step.At, list.At(step.At), step.Rule, digest)
		case plan.Remove:
			return firewall.Remove(ctx, p, j.scope, step.At, digest)
		case plan.Turn:
		}
		return nil
	})
}

// digestOf rereads a list of named entries before one of them is changed, and returns its digest.
// For a long list it reads nothing and returns "": unlike a position, a name stays valid whatever
// else changes.
func digestOf(length int, read func() (string, error)) (string, error) {
	if length > shortList {
		return "", nil
	}
	return read()
}
