package guestplan

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// listed is a planner that has nothing but checks.
type listed struct {
	Planner
	checks Checks
}

func (l listed) Checks() Checks { return l.checks }

// checked runs checks on the plan of a new guest, without a cluster.
func checked(t *testing.T, checks ...Check) *Draft {
	t.Helper()
	plan := settings.Document{Values: map[string]attr.Value{"node": types.StringValue("pve1"), "name": types.StringValue("web")}}
	d := &Draft{Diags: &diag.Diagnostics{}, Change: &Change{Kind: &guests.Kind{Kind: guestconfig.KindVM, NameAttribute: "name"}, Plan: plan, Config: plan.Clone()}}
	d.Decided.Touches = []string{"net0"}
	checker{d, listed{checks: Checks{Always: checks}}}.check(t.Context())
	return d
}

func TestCheckCannotChangeThePlan(t *testing.T) {
	t.Parallel()

	d := checked(t, func(_ context.Context, c *Change, f *Findings) {
		c.Plan.SetNode("pve2")
		c.Config.SetNode("pve2")
		c.Decided.Touches[0], c.Decided.Restarts, c.Decided.Rebuild.Step = "net1", true, guests.Begins
		c.Replaces.Append(settings.At("node"))
		f.AddWarning("A warning", "")
	})
	if d.Plan.Node() != "pve1" || d.Config.Node() != "pve1" || d.Decided.Touches[0] != "net0" || d.Decided.Restarts || d.Decided.Rebuild.Runs() || len(d.Replaces) > 0 {
		t.Errorf("the check has changed the draft: %+v", d.Change)
	}
	if len(*d.Diags) != 1 {
		t.Errorf("got %v, want the check's warning", *d.Diags)
	}
}

func TestFailedReadsAreReportedOnce(t *testing.T) {
	t.Parallel()

	fails := func(what string, err error) Check {
		return func(_ context.Context, _ *Change, f *Findings) { f.CouldNotCheck(what, err) }
	}
	timedOut, denied := errors.New("timed out"), &apierrors.Error{Status: http.StatusForbidden, Message: "Permission check failed (/storage/local, Datastore.Audit)"}
	rejects := func(_ context.Context, _ *Change, f *Findings) { f.AddError("An error", "") }

	said := *checked(t, fails("the storages", timedOut), fails("the formats", timedOut), fails("the jobs", errors.New("refused"))).Diags
	if len(said) != 1 || !strings.HasSuffix(said[0].Detail(), "  - the storages: timed out\n  - the jobs: refused") {
		t.Errorf("got %v, want one warning with each cause once", said)
	}
	if said := *checked(t, fails("the storages", denied), fails("the jobs", nil)).Diags; len(said) > 0 {
		t.Errorf("a missing privilege is reported: %v", said)
	}
	if said := *checked(t, fails("the storages", timedOut), rejects).Diags; said.WarningsCount() > 0 {
		t.Errorf("a plan that fails also warns of its apply: %v", said)
	}
}
