package vmplan

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// vmDraft is a VM's or a template's plan under construction.
type vmDraft struct {
	*guestplan.Draft
	*vmFacts
}

// vmFacts is what a VM's plan has found out beyond its [guestplan.Change]. The checks only read it.
type vmFacts struct {
	seed vmmodel.SeedPrivate
	// seedDraft is what the seed was planned from, or nil.
	seedDraft *seedconfig.Draft
	// getsOtherSeed is set if an existing VM gets a seed with other contents.
	getsOtherSeed bool
	// hasUndecidedData is set if some of the seed's data is unknown, and replaces the VM if it differs.
	hasUndecidedData bool
	// keepsDrive is set if the token may not remove the cloud-init drive that a new VM's seed displaces.
	keepsDrive bool
	// namedMachine is the value of [privateNamedMachine].
	namedMachine bool
	// architecture is the value of [guests.PrivateArchitecture].
	architecture string
	// keepsPassword is the result of [keepsImportedPassword].
	keepsPassword bool
	// cloned is a new clone's template, and migration an existing VM's migration, as Resolve read them.
	cloned    templateQuery
	migration migrationQuery
	// leavesSeed is set if the VM migrates, or may migrate, to a node that cannot access its seed.
	leavesSeed bool
	// replacesSystem is set if a new VM replaces one that was cloned, restored or imported.
	replacesSystem bool
	// earlierMoves is the result of [guestplan.Draft.EarlierMoves], in a plan with changes.
	earlierMoves guests.SlotMoves

	reinstalls vmmodel.ReinstallDecision
	// reinstalled is the VM being reinstalled and reinstallFrom its template, or nil. sourcesKnown is set if its
	// new disks depend on no unknown value.
	reinstalled, reinstallFrom *guestconfig.Config
	sourcesKnown               bool
	restore                    restoreFacts
	choice                     diskChoice
	extra                      extraDisks
}

// Needs returns the privilege scope, and the storages that the plan creates volumes on.
func (*vmFacts) Needs(c *guestplan.Change) (privileges.Scope, map[string]path.Path) {
	return scopeOf(c), storagesOf(c)
}

// vmPlanner is the [guestplan.Planner] of a VM.
type vmPlanner struct{ *vmDraft }

// Plan plans a VM.
func Plan(ctx context.Context, r *guests.Resource, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	guestplan.Plan(ctx, r, req, resp, func(ctx context.Context, draft *guestplan.Draft) guestplan.Planner {
		facts := &vmFacts{seed: vmmodel.PrivateSeed.Get(ctx, draft.Private, draft.Diags), reinstalls: vmmodel.LoadReinstalls(ctx, draft.Private, draft.Diags)}
		return vmPlanner{&vmDraft{draft, facts}}
	})
	planRelease(ctx, r, req, &resp.Diagnostics)
}

func (p vmPlanner) Fill(ctx context.Context) {
	p.trackSystem(ctx)
	p.trackNamedMachine(ctx)
	p.keepsPassword = keepsImportedPassword(ctx, p.Config, p.Applied, p.Private, p.Diags)
	p.architecture = guests.PrivateArchitecture.Get(ctx, p.Private, p.Diags)
	p.fill(ctx)
	p.planDiskStorages(ctx, guests.PrivateDiskStorages.Get(ctx, p.Private, p.Diags))
	p.recordAttaches(ctx)
	if len(p.Replaces) == 0 {
		p.planMovedHeld()
	}
}

func (p vmPlanner) Resolve(ctx context.Context) {
	if p.Client != nil {
		p.Data.Run().RecordChanging(p.Plan.VMID(), p.Decided.Rebuild.Runs())
	}
	p.LoadARMNodes(ctx)
	p.earlierMoves = p.EarlierMoves()
	p.planImportedPassword()
	if p.Client != nil && len(p.Replaces) == 0 {
		p.resolveTemplate(ctx)
		p.resolveDisplacedDrive(ctx)
		p.resolveMigration(ctx)
		p.planFormats(ctx)
	}
}

// templatePlanner is the [guestplan.Planner] of a template.
type templatePlanner struct{ *vmDraft }

// PlanTemplate plans a template. Changing an image or a disk forces replacement.
func PlanTemplate(ctx context.Context, r *guests.Resource, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	guestplan.Plan(ctx, r, req, resp, func(_ context.Context, draft *guestplan.Draft) guestplan.Planner {
		return templatePlanner{&vmDraft{Draft: draft, vmFacts: &vmFacts{}}}
	})
}

func (p templatePlanner) Fill(ctx context.Context) { p.fillTemplate(ctx) }

// Resolve plans the formats of a new template's volumes, and what a template releases for its migration.
func (p templatePlanner) Resolve(ctx context.Context) {
	p.LoadARMNodes(ctx)
	if p.Creates() {
		p.planFormats(ctx)
	}
	if p.Client != nil && p.Moves() && p.Plan.Node() != "" {
		p.migration = queryMigration(ctx, p.Change, p.Plan.Node())
		p.planReleases()
	}
}

// Report has nothing to plan: a template reports only what is configured.
func (templatePlanner) Report() {}
