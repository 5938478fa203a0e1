package guestplan

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// Check examines one plan, and adds errors and warnings to f. It reads the guest before and after the apply from c. It
// reads the cluster through c.Client.View, a cache that the plans of all guests share. A check cannot change the plan,
// because c is a copy. It may run several times for one guest in a run, so it has to count things per guest: see
// [Change.OldVMID].
type Check func(ctx context.Context, c *Change, f *Findings)

// Checks lists the checks for one kind of guest, in the order in which they run.
type Checks struct {
	// Replaced has the checks of the old guest. They run when the CLI first plans a replacement, with the old guest's
	// state. All other checks run only when the CLI then plans the new guest. c.Client may be nil.
	Replaced []Check
	// The checks in Always run for every plan except the first plan of a replacement. If the plan has no changes, they
	// make no API call of their own. c.Client may be nil.
	Always []Check
	// The checks in Settings run for a plan with changes, and make no API call. c.Client may be nil.
	Settings []Check
	// The checks in Cluster run for a plan with changes. If the apply chooses the node, they run once for each
	// candidate node. c.Node may be "".
	Cluster []Check
	// The checks in Node run after the checks in Cluster, if the node is known.
	Node []Check
	// The checks in Last run once for a plan with changes and without an error.
	Last []Check
}

// Findings collects the results of the checks: errors, warnings, and what could not be checked.
type Findings struct {
	diag.Diagnostics
	// Migration has the details of the guest's migration.
	Migration Migration
	// StoppedOnly names the volumes that the update moves, and that PVE cannot move while the VM runs.
	StoppedOnly string
	// CloudInitChanges are the attributes that change what cloud-init reads at a VM's next boot.
	CloudInitChanges []string
	// CutOff are the network devices of a VM that move to another network at once, but get their new address only at
	// the next boot.
	CutOff []string
	// ChangesSharedSeed is set if the run changes the contents of a proxmox_seed_iso that is in one of the VM's drives.
	ChangesSharedSeed bool
	// MayHaveReadSeed is set if the VM may already have booted with its planned seed image. The plan cannot find that
	// out.
	MayHaveReadSeed bool
	// Backup is where the backup of a new guest was found.
	Backup guests.BackupPlace
	// DeletedTags are the tags, in lower case, whose deletion a warning has announced.
	DeletedTags []string

	policy    *forecast.Policy
	unchecked []string
	// reported has the subjects that were passed to [Findings.IsFirst].
	reported map[string]bool
	// hasFailed is set if the plan had an error before these checks. isHalted is set by [Findings.Halt].
	hasFailed, isHalted bool
}

// Migration has what the checks have found out about a migration that is possible.
type Migration struct {
	// How has sentences about what moves with the guest. Each starts with a space.
	How string
	// IsTied is set if HA migrates other guests together with this guest, so that all of them need the same target
	// node.
	IsTied bool
}

// HasError reports whether the plan fails.
func (f *Findings) HasError() bool { return f.hasFailed || f.Diagnostics.HasError() }

// Forecast reports what Proxmox VE will probably reject, and returns whether that fails the plan.
func (f *Findings) Forecast(finding forecast.Finding) (fails bool) {
	return f.policy.Report(&f.Diagnostics, finding)
}

// RejectLoss fails the plan because of a loss that the configuration has not asked for. It only warns once the apply has
// destroyed the guest's predecessor, and is silent in a destroy, which creates and updates no guest.
func (f *Findings) RejectLoss(c *Change, at path.Path, summary, detail string) {
	switch {
	case c.isInDestroy():
	case c.FollowsDestroy:
		f.AddAttributeWarning(at, summary, detail)
	default:
		f.AddAttributeError(at, summary, detail)
	}
}

// WillNotRun reports that PVE will not create a new guest, or will fail to start it during the apply. This is only a
// warning, unless the new guest replaces a running guest. In that case it is reported as by [Findings.Forecast], which
// can fail the plan, because the CLI hides the warnings of a -replace. The finding's summary may become the summary of
// a warning, so it must not name an object.
func (f *Findings) WillNotRun(finding forecast.Finding) (fails bool) {
	return f.policy.ReportIfCostly(&f.Diagnostics, finding)
}

// WillNotStart is like [Findings.WillNotRun] for a guest that will fail to start. If the guest is to stay stopped, the
// finding is always a warning.
func (f *Findings) WillNotStart(c *Change, finding forecast.Finding) {
	if c.After().Up == predict.No {
		f.Append(finding.AsWarning())
		return
	}
	f.WillNotRun(finding)
}

// MayNotRun warns that a guest may not be created or started, because something that it needs, such as a bridge, is
// missing from a list in PVE. It is for lists that may be incomplete, or that the same run may add to. Such a list
// proves nothing, so unlike [Findings.WillNotRun] it never fails the plan. When the provider chooses a node, it still
// prefers one without such a warning.
func (f *Findings) MayNotRun(finding forecast.Finding) { f.Append(finding.AsWarning()) }

// Halt skips the remaining checks of the cluster and the node, which would only repeat an error.
func (f *Findings) Halt() { f.isHalted = true }

// CouldNotCheck records err, the error of a read that a check needs, and reports whether err is not nil. The argument
// what completes the sentence "could not check ...". A missing privilege is not recorded: every plan with that API
// token would warn of it, and Proxmox VE checks the apply anyway.
func (f *Findings) CouldNotCheck(what string, err error) bool {
	if err != nil && !apierrors.IsPermission(err) && f.IsFirst(err.Error()) {
		f.unchecked = append(f.unchecked, what+": "+err.Error())
	}
	return err != nil
}

// IsFirst reports whether it is called with this subject for the first time. The subject is any string that identifies
// a problem, so that several checks do not report the same problem.
func (f *Findings) IsFirst(subject string) bool {
	if f.reported == nil {
		f.reported = map[string]bool{}
	}
	isFirst := !f.reported[subject]
	f.reported[subject] = true
	return isFirst
}

func (f *Findings) run(ctx context.Context, c *Change, checks []Check) {
	for _, check := range checks {
		if f.isHalted {
			return
		}
		check(ctx, c, f)
	}
}

// checker runs the checks of a VM, container or template once all values are planned. The checks get copies of the
// plan.
type checker struct {
	*Draft
	planner Planner
}

// check runs the checks for the kind of guest. It is the only place where their findings become the plan's diagnostics
// and decisions.
func (k checker) check(ctx context.Context) {
	c, checks := k.copied(), k.planner.Checks()
	c.Node = c.checkedNode()
	f := &Findings{hasFailed: k.Diags.HasError(), policy: c.forecastPolicy()}
	ctx = forecast.With(ctx, f.policy)
	if c.isReplaced() {
		f.run(ctx, c, checks.Replaced)
		k.Diags.Append(f.Diagnostics...)
		return
	}
	f.run(ctx, c, checks.Always)
	if c.needsCheck() {
		f.run(ctx, c, checks.Settings)
		if !f.isHalted && c.canCheckCluster(ctx, f) {
			k.checkNodes(ctx, f, func(c *Change, f *Findings) {
				c.readBackup(ctx)
				c.Scope, c.Storages = k.planner.Needs(c)
				if f.run(ctx, c, checks.Cluster); c.Node != "" {
					f.run(ctx, c, checks.Node)
				}
			})
		}
		if c.Client != nil && !f.HasError() && !f.isHalted {
			k.Decided.Steps = c.checkStates(ctx, f)
		}
		if c.Client != nil && !f.HasError() && !f.isHalted {
			f.run(ctx, c, checks.Last)
		}
	}

	if c.Targets != nil {
		c.Targets = k.Decided.Nodes
	}
	if k.announceConsequences(ctx, c, f) {
		k.Decided.WarnsOfPending = true
	}
	k.Diags.Append(f.Diagnostics...)
	if len(f.unchecked) > 0 && !f.HasError() {
		k.Diags.AddWarning("Some checks of a guest's plan could not be made",
			fmt.Sprintf("The plan could not check the following for %s, so its apply may fail. Plan again once the cause is gone.\n%s", k.who(), losses.Bullets(f.unchecked)))
	}
	k.Decided.DeletedTags, k.backup = f.DeletedTags, f.Backup
}

func (c *Change) forecastPolicy() *forecast.Policy {
	return &forecast.Policy{
		Ignored:          c.ignoredChecks,
		FollowsDestroy:   c.FollowsDestroy,
		RisksGuest:       !c.Creates() || c.OldVMID() != 0,
		EndsRunningGuest: c.endsRunningGuest(),
	}
}

// The method who names the guest for messages, whether or not it exists.
func (c *Change) who() string {
	if c.Creates() {
		return strings.TrimSuffix(fmt.Sprintf("the new %s %q", c.Kind, c.Plan.Text(c.Kind.NameAttribute)), ` ""`)
	}
	return c.Kind.Describe(c.State)
}

// checkedNode returns the node that must have what the plan needs. For a container's reinstall this is the current
// node, because the reinstall comes before any migration.
func (c *Change) checkedNode() string {
	if c.Recreates() {
		return c.State.Node()
	}
	return c.Plan.Node()
}

// canCheckCluster reports whether the plan can be checked against the cluster.
func (c *Change) canCheckCluster(ctx context.Context, f *Findings) bool {
	if c.Client == nil {
		return false
	}
	isInRange := !c.UpdatesInPlace() || checkInRange(c.Data, c.Kind, c.State.VMID(), "update "+c.who(), &f.Diagnostics)
	return isInRange && c.Data.RequireQuorum(ctx, &f.Diagnostics)
}

// readBackup reads the backup of a new guest on the node that is being checked, because other nodes may not have the
// backup. It stores any error in SourceError, which the checks report.
func (c *Change) readBackup(ctx context.Context) {
	volid := c.Config.Text(guestschema.RestoreFromName)
	if !c.Creates() || c.Node == "" || proxmox.BackupKind(volid) != c.Kind.Kind {
		return
	}
	if nodes, err := c.Client.View.Nodes(ctx); err == nil && proxmox.AbsenceOf(nodes, c.Node) != "" {
		return
	}
	read, isRead := c.backups[c.Node]
	if !isRead {
		read.config, read.err = guests.ReadBackup(ctx, c.Client, c.Node, volid)
		c.backups[c.Node] = read
	}
	if c.SourceError = read.err; read.err == nil {
		c.inherit(read.config)
	}
}

type backupRead struct {
	config *guestconfig.Config
	err    error
}
