package resources_test

import (
	"reflect"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const (
	matcherPath = "/cluster/notifications/matchers/errors"
	errorsOnly  = `{"match":{"type":"severity","severities":["error"]}}`
	matcherType = "proxmox_notification_matcher"
)

var plainMatcher = o{"name": "errors", "targets": []any{"mail-to-root"}}

func TestConditionsReplaceAnExpression(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.3")
	config := plainMatcher.With(t, "match_severities", []any{"error"})
	matcher := objecttest.Created(t, lab, matcherType, config)
	byHand := byhand.Params{"expression": errorsOnly, "delete": "match-severity"}
	objecttest.Put(t, lab, matcherPath, byHand)
	lab.NextRun(t)
	matcher.Refresh(t)
	matcher.Apply(t, config).Warnings().Single(t, "removes the expression", errorsOnly)
	objecttest.WantSettled(t, lab, matcher, config)

	objecttest.Put(t, lab, matcherPath, byHand)
	objecttest.Settle(t, lab, objecttest.ImportInNextRun(t, lab, matcherType, "errors"), config)
}

func TestMatcherWithoutConditionsKeepsAnExpression(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.3")
	matcher := objecttest.Created(t, lab, matcherType, plainMatcher)
	objecttest.Put(t, lab, matcherPath, byhand.Params{"expression": errorsOnly})
	objecttest.WantSettled(t, lab, matcher, plainMatcher)
	objecttest.Settle(t, lab, matcher, plainMatcher.With(t, "comment", "Edited"))
	imported := objecttest.ImportInNextRun(t, lab, matcherType, "errors")
	objecttest.Settle(t, lab, imported, plainMatcher)
	imported.State.Want(t, o{"expression": errorsOnly})

	objecttest.Settle(t, lab, imported, plainMatcher.With(t, "expression", ""))
	if left := objecttest.StoredObject(t, lab, matcherPath)["expression"]; left != nil {
		t.Errorf("an empty expression leaves %v", left)
	}
}

func TestExpressionReplacesConditions(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.3")
	matcher := objecttest.Created(t, lab, matcherType, plainMatcher.With(t, "match_severities", []any{"error"}))
	objecttest.Put(t, lab, matcherPath, byhand.Params{"mode": "all", "invert-match": 0})
	config := plainMatcher.With(t, "expression", "\ufeff{\r\n \"match\": {\"severities\": [\"error\"], \"type\": \"severity\"}\r\n}\r\n")
	objecttest.Settle(t, lab, matcher, config)
	objecttest.Put(t, lab, matcherPath, byhand.Params{"expression": errorsOnly}) // PVE has its own order of keys.
	objecttest.WantSettled(t, lab, matcher, config)

	matcher.Validate(t, config.With(t, "mode", "any")).Single(t, "Remove either expression or mode")
	matcher.Validate(t, config.With(t, "expression", "{")).Single(t, "JSON")
	older := objecttest.LabOf(t, "9.2")
	objecttest.PlanOf(t, older, older.Manage(t, matcherType), config).Single(t, "needs Proxmox VE 9.3")
}

func TestMatcherKeepsWhatWasSetAfterThePlan(t *testing.T) {
	t.Parallel()
	const warningsOnly = `{"match":{"type":"severity","severities":["warning"]}}`
	withCondition := plainMatcher.With(t, "match_severities", []any{"error"})
	withExpression := plainMatcher.With(t, "expression", errorsOnly)
	for name, each := range map[string]struct {
		config      o
		early, late byhand.Params
		want        string
	}{
		"a new expression":   {config: withCondition, late: byhand.Params{"expression": errorsOnly}, want: "expression"},
		"another expression": {config: withCondition, early: byhand.Params{"expression": warningsOnly}, late: byhand.Params{"expression": errorsOnly}, want: "expression"},
		"a severity":         {config: withExpression, late: byhand.Params{"match-severity": "info"}, want: "match_severities"},
		"an inversion":       {config: withExpression, late: byhand.Params{"invert-match": 1}, want: "invert"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := objecttest.LabOf(t, "9.3")
			matcher := objecttest.Created(t, lab, matcherType, plainMatcher)
			if each.early != nil {
				objecttest.Put(t, lab, matcherPath, each.early)
			}
			step := protocol.Step{Config: each.config}
			saved := matcher.Save(t, step)
			objecttest.Put(t, lab, matcherPath, each.late)
			before := objecttest.StoredObject(t, lab, matcherPath)
			saved.Apply(t).Errors().Single(t, "changed since the plan", each.want)
			if after := objecttest.StoredObject(t, lab, matcherPath); !reflect.DeepEqual(after, before) {
				t.Errorf("PVE has %v, want %v", after, before)
			}

			matcher.Run(t, step)
			matcher.WantSettled(t, step)
		})
	}
}
