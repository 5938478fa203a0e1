package startcheck

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// Check reports the settings with which PVE would not start the guest after the apply. neverStarts is set for a
// template. A template gets only a warning for such a setting, because its clones can override the setting.
func Check(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, facts Facts, neverStarts bool) {
	rules := vmRules
	if c.Kind.Kind == guestconfig.KindContainer {
		rules = containerRules
		facts.Running = c.KeepsRunning() && !c.Decided.Rebuild.Runs()
	}
	// In a plan without a refresh, such as the second plan during an apply, the values that the guest has inherited are
	// not available. The rules first run with PVE's defaults in their place, and the guest is read only if a rule then
	// fails. So a valid Terraform configuration costs no API call.
	if c.Client != nil && !c.Creates() && !c.WasRead() {
		withDefaults := predicted{c.Kind.Table, predict.ValuesOf(c.After().Wanted.Texts())}
		if len(newProblems(rules, Facts{Node: facts.Node}, nil, withDefaults)) > 0 {
			var err error
			c, err = c.Read(ctx)
			f.CouldNotCheck("whether the guest can start", err)
		}
	}

	facts.isNew = c.Creates()
	var before source
	if !c.Creates() {
		before = predicted{c.Kind.Table, c.Before().Wanted}
	}
	after := predicted{c.Kind.Table, c.After().Wanted}
	introduced := newProblems(rules, facts, before, after)
	isValidUpdate := !c.Creates() && len(introduced) == 0
	mayRestart := c.After().GoesDown != predict.No && c.After().Up != predict.No
	if isValidUpdate && mayRestart {
		warnOfRestart(c, f, newProblems(rules, facts, nil, after))
	}
	startsStoppedGuest := isValidUpdate && c.Before().Up == predict.No && c.After().Up == predict.Yes
	if startsStoppedGuest && !c.Decided.Resumes {
		rejectStart(c, f, newProblems(rules, facts, nil, after))
	}
	for _, p := range introduced {
		at := pathOf(p)
		switch {
		case p.rule.then == failsInGuest:
			f.AddAttributeWarning(at, p.rule.summary, p.detail)
		case p.rule.then == failsWrite:
			f.Forecast(forecast.Settings.Finds(at, p.rule.summary, p.detail))
		case neverStarts:
			f.AddAttributeWarning(at, p.rule.summary, "Proxmox VE would not start a clone that keeps these settings. "+p.detail)
		case p.rule.nodeMayChange && c.Config.Power() == guests.PowerStopped && c.State.Status() != guests.PowerRunning:
			f.AddAttributeWarning(at, p.rule.summary, fmt.Sprintf("The %s stays stopped, but Proxmox VE would not start it on its node. %s", c.Kind, p.detail))
		case p.rule.awaitsStart && !starts(c):
			f.AddAttributeWarning(at, p.rule.summary, fmt.Sprintf("The next start of the %s would fail. %s", c.Kind, p.detail))
		default:
			f.Forecast(forecast.Settings.Finds(at, p.rule.summary, fmt.Sprintf("Proxmox VE would not start the %s with these settings, whether they are configured or inherited. %s", c.Kind, p.detail)))
		}
	}
}

// starts reports whether the apply is certain to start or restart the guest.
func starts(c *guestplan.Change) bool {
	isDown := c.Creates() || c.Before().Up == predict.No || c.After().GoesDown == predict.Yes
	return isDown && c.After().Up == predict.Yes
}

// warnOfRestart reports the settings that a running guest already has, for example as pending changes, and with which
// it would not start again. It only warns, because the apply may turn out not to restart the guest. It adds errors
// instead if the apply destroys the guest first.
func warnOfRestart(c *guestplan.Change, f *guestplan.Findings, problems []problem) {
	for _, p := range problems {
		if p.rule.then == failsStart {
			f.WillNotRun(forecast.Settings.Finds(pathOf(p), p.rule.summary,
				fmt.Sprintf("The %s already has these settings, with which Proxmox VE would not start it. If the apply restarts it, it would stay down. %s", c.Kind, p.detail)))
		}
	}
}

// rejectStart adds an error for each setting that a stopped guest already has, and with which PVE would not start it.
// It is called if the apply has to start the guest.
func rejectStart(c *guestplan.Change, f *guestplan.Findings, problems []problem) {
	for _, p := range problems {
		if p.rule.then == failsStart && !p.rule.nodeMayChange {
			f.Forecast(forecast.Settings.Finds(pathOf(p), p.rule.summary,
				fmt.Sprintf(`The apply has to start the %s, and Proxmox VE would not start it with the settings that it has. %s Or set power = "stopped".`, c.Kind, p.detail)))
		}
	}
}

func pathOf(p problem) path.Path {
	at, pattern := path.Empty(), strings.Split(p.rule.at, ".")
	for i, name := range strings.Split(p.path, ".") {
		if pattern[i] == "*" {
			at = at.AtMapKey(name)
		} else {
			at = at.AtName(name)
		}
	}
	return at
}

// predicted is a [source] that reads the values which package predict has computed for a guest.
type predicted struct {
	table  *settings.Group
	values predict.Values
}

func (p predicted) slots(name string) ([]string, bool) {
	return p.table.Sub(name).PredictedSlots(p.values)
}

func (p predicted) value(key string) predict.Value { return p.values.Get(key) }

func (p predicted) text(at string) (string, bool) {
	value := p.table.PredictedAt(p.values, at)
	if !settings.IsKnown(value) {
		return "", !settings.IsUnknown(value)
	}
	switch value := value.(type) {
	case types.String:
		return value.ValueString(), true
	case types.Set:
		return strings.Join(settings.ItemsOf(value), ";"), true
	case types.Float64:
		return strconv.FormatFloat(value.ValueFloat64(), 'f', -1, 64), true
	}
	return value.String(), true
}
