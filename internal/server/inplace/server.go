// Package inplace lets an update replace its object, if a value that was unknown in the plan turns out to force that.
// [tfbase.PlanUndecided] plans such an update. The resource gets the plans and applies of an ordinary replacement, so all
// its checks hold, and both plans come before the destroy. If the object may have data, the update fails instead.
//
//   - Symptom: the CLI carries out a planned replacement even if the unknown value turns out unchanged, and fails with
//     "inconsistent final plan" if a planned update becomes a replacement.
//   - Upstream: none is filed.
//   - Canary: TestAccUnknownValuesReplaceOnlyWhatDiffers fails if the CLI no longer accepts such an update.
//   - Remove: when every supported CLI defers the change of a resource with unknown values to a later plan.
package inplace

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/runfacts/notes"
	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

type server struct {
	rawvalue.Server
	run atomic.Pointer[run]
}

// run is one plan or one apply.
type run struct {
	store     notes.Store
	command   handover.Command
	refreshed atomic.Bool
	// scope keeps the notes of other runs apart.
	scope string
}

// Wrap returns a server whose updates can replace their object.
func Wrap(inner rawvalue.Server) rawvalue.Server {
	s := &server{Server: inner}
	s.run.Store(&run{})
	return s
}

// ConfigureProvider starts a plan or an apply.
func (s *server) ConfigureProvider(ctx context.Context, req *tfprotov6.ConfigureProviderRequest) (*tfprotov6.ConfigureProviderResponse, error) {
	next := &run{store: notes.StoreOf(ctx), command: handover.CommandOf(ctx)}
	next.scope = cmp.Or(next.command.ID, fmt.Sprintf("%s %x", next.store.Command, rawvalue.Of(req.Config).At("endpoint")))
	s.run.Store(next)
	return s.Server.ConfigureProvider(ctx, req)
}

// ReadResource records that the run is no apply.
func (s *server) ReadResource(ctx context.Context, req *tfprotov6.ReadResourceRequest) (*tfprotov6.ReadResourceResponse, error) {
	s.run.Load().refreshed.Store(true)
	return s.Server.ReadResource(ctx, req)
}

// PlanResourceChange keeps the plan that an apply repeats from becoming a replacement.
func (s *server) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	current := s.run.Load()
	undecided := &handover.Undecided{Was: sync.OnceValue(func() bool { return current.wasUndecided(req) })}
	resp, err := s.Server.PlanResourceChange(handover.WithUndecided(ctx, undecided), req)
	if err != nil {
		return resp, err
	}
	switch {
	case hasError(resp.Diagnostics):
		if undecided.IsPossible && len(resp.RequiresReplace) > 0 && undecided.Was() {
			explainRefusal(resp.Diagnostics, forcingIn(resp))
		}
	case planUnfinished(req, resp), !undecided.IsPossible:
	case undecided.Is:
		current.recordUndecided(req, resp)
	case !undecided.Was(), len(resp.RequiresReplace) == 0:
	case undecided.LosesData:
		resp.Diagnostics = append(resp.Diagnostics, unplannedReplacement(forcingIn(resp)))
	default:
		return s.planReplacement(ctx, req, resp)
	}
	return resp, nil
}

// No request tells the plan that an apply repeats from one with -refresh=false. A saved plan's apply only repeats plans,
// and those that have a prior state are updates. Any other command leaves itself a note. If that is lost, the CLI rejects
// the repeated plan, and the next plan shows the replacement.

func (r *run) noteOf(req *tfprotov6.PlanResourceChangeRequest) string {
	return fmt.Sprintf("%s %s %s", r.scope, req.TypeName, []byte(rawvalue.Of(req.PriorState)))
}

func (r *run) recordUndecided(req *tfprotov6.PlanResourceChangeRequest, resp *tfprotov6.PlanResourceChangeResponse) {
	if r.command.OnlyPlans || r.store.Add(notes.Undecided, r.noteOf(req)) == nil {
		return
	}
	resp.Diagnostics = append(resp.Diagnostics, &tfprotov6.Diagnostic{
		Severity: tfprotov6.DiagnosticSeverityWarning, Summary: "The apply fails if an unknown value forces replacement",
		Detail: `Terraform then reports "Provider produced inconsistent final plan", and the resource stays as it is. ` + r.store.Trouble(),
	})
}

// wasUndecided implements [handover.Undecided.Was].
func (r *run) wasUndecided(req *tfprotov6.PlanResourceChangeRequest) bool {
	switch {
	case r.refreshed.Load(), r.command.OnlyPlans:
		return false
	case r.command.PlanFile != "":
		return true
	case r.command.ID == "": // Later commands may find the note too, so it serves once.
		return r.store.Take(notes.Undecided, r.noteOf(req))
	}
	return r.store.Has(notes.Undecided, r.noteOf(req))
}

func hasError(diagnostics []*tfprotov6.Diagnostic) bool {
	return slices.ContainsFunc(diagnostics, isError)
}

func isError(d *tfprotov6.Diagnostic) bool { return d.Severity == tfprotov6.DiagnosticSeverityError }
