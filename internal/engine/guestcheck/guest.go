package guestcheck

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// MayBePlannedTemplate reports whether a guest that does not exist yet could be a template that this run
// creates.
func MayBePlannedTemplate(c *guestplan.Change, vmid int) bool {
	return c.Data.Templates != nil && c.Data.Templates.VMIDRange.Contains(vmid)
}

// ProviderSettings rejects a new guest if the provider block has no VMID range. The error lists every setting that the
// provider lacks, so the later checks are skipped.
func ProviderSettings(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.Creates() || c.Client == nil {
		return
	}
	guest := tfbase.NewGuest{VMID: c.Config.VMID(), Source: c.Config.Integer(c.Kind.SourceAttribute)}
	if !c.Data.RequireSetup(ctx, guest, &f.Diagnostics) {
		f.Halt()
	}
}

// warnOfUncheckedTemplate warns if a guest is replaced by a linked clone whose template another provider block creates.
// Only the apply can check such a template.
func warnOfUncheckedTemplate(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	isReplacedByLinkedClone := c.OldVMID() != 0 && settings.IsTrue(c.Config.Values["linked_clone"])
	if isReplacedByLinkedClone && handover.PlanOf(ctx).IsTemplateOfOtherAlias(c.Kind.SourceAttribute) {
		f.AddAttributeWarning(settings.At("linked_clone"), "A linked clone is replaced, but the plan cannot check its new template",
			"Check that the template's storage supports linked clones, and is shared or on the node of "+c.DescribeOldGuest(ctx)+". "+
				"Otherwise the apply cannot create the new guest, and has destroyed the old one unless create_before_destroy is set. "+
				"The plan checks only the new templates of the guest's own provider block, and another block creates this one.")
	}
}

// NewGuest checks a new guest's VMID and pool, and that the token can create it. If it cannot, the later checks are
// skipped, so the other privileges that the configuration needs are reported here.
func NewGuest(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.Creates() {
		return
	}
	if !CanCreate(ctx, c, f) {
		checkRemainingPrivileges(ctx, c, f)
		f.Halt()
		return
	}
	if settings.IsNull(c.Config.Values["vmid"]) {
		c.Data.WarnReuse(ctx, &f.Diagnostics)
	}
	checkVMID(ctx, c, f)
	checkPool(ctx, c, f)
	warnOfUncheckedTemplate(ctx, c, f)
}

// checkPool rejects a pool that does not exist. PVE would reject it only after the guest being
// replaced was destroyed. The provider's default pool is exempt, because proxmox_connection may
// create it in the same run.
func checkPool(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	here := settings.At("pool")
	pool := c.Plan.Pool()
	if pool == "" || pool == c.Defaults.Pool {
		return
	}
	exists, err := c.Client.View.PoolExists(ctx, pool)
	switch {
	case apierrors.IsPermission(err): // A new guest needs no Pool.Audit.
	case err != nil:
		f.Forecast(forecast.Cluster.CannotRead(here, fmt.Sprintf("look up the pool %q", pool), err))
	case !exists:
		clustercheck.ReportMissing(ctx, c.Client, forecast.Cluster, here, fmt.Sprintf("There is no pool %q", pool), "Create it first, or choose another pool.", &f.Diagnostics)
	}
}

// Pool checks that the guest can join the planned pool or leave its current pool, and that the API token can still see
// the guest afterwards.
func Pool(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	pool := c.Plan.Pool()
	if c.Creates() || !settings.IsKnown(c.Plan.Values[guests.PoolName]) || !c.Differs(guests.PoolName) {
		return
	}
	listed, ok, err := c.Client.View.Guest(ctx, c.State.VMID())
	if f.CouldNotCheck("whether the guest can change its pool", err) || !ok {
		return
	}
	current := listed.Pool
	if former := cmp.Or(c.State.Pool(), c.Defaults.Pool); pool+current == "" && former != "" && !c.Client.View.SeesPool(ctx, former) {
		current = former // PVE hides a guest's pool from a token that cannot see that pool.
	}
	if current == pool {
		return
	}
	checkPool(ctx, c, f)
	pools := slices.DeleteFunc([]string{pool, current}, func(name string) bool { return name == "" })
	if !Can(ctx, c, f, tfbase.Use{Capability: "pool.join", Action: "change the pool of the " + c.Kind.String(), Scope: privileges.Scope{"pool": pools}}) {
		return
	}
	granted, err := c.Client.View.Permissions(ctx)
	switch here := settings.At(guests.PoolName); {
	case f.CouldNotCheck("whether the token keeps its access to the guest", err), granted.Below("/vms", "VM.Audit"):
	case pool == "":
		f.AddAttributeError(here, fmt.Sprintf("Cannot take the %s out of its pool: the token would lose access to it", c.Kind),
			fmt.Sprintf("The token lacks VM.Audit on /vms, so it could not manage the %s outside a pool. Grant its role on /vms, or set pool to another pool.", c.Kind))
	case !granted.Holds("/pool/"+pool, "VM.Audit"):
		f.AddAttributeError(here, fmt.Sprintf("Cannot move the %s to that pool: the token would lose access to it", c.Kind),
			fmt.Sprintf("The token lacks VM.Audit on /pool/%s, so it could not manage the %s there. Grant it, or choose another pool.", pool, c.Kind))
	}
}

// checkVMID checks the configured VMID or, without one, that a VMID is available.
func checkVMID(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	vmid := c.Config.Values["vmid"]
	if settings.IsNull(vmid) {
		err := c.Client.IDs.CheckAvailable(proxmox.IgnoringNewGuests(ctx))
		if err != nil && !freesVMID(ctx, c) {
			f.Forecast(forecast.Cluster.FailsAgain(path.Empty(), fmt.Sprintf("allocate a VMID for the %s", c.Kind), err))
			return
		}
		AllowedVMIDIsLeft(ctx, c, f, "the "+c.Kind.String())
		return
	}
	if vmid.IsUnknown() {
		checkUnknownVMID(ctx, c, f)
		return
	}
	id := c.Config.VMID()
	if !c.Data.VMIDRange.Contains(id) {
		f.AddAttributeError(settings.At("vmid"), fmt.Sprintf("vmid %d is outside the provider's VMID range", id),
			fmt.Sprintf("The provider only creates guests inside its vmid_range, and templates inside its template_range. The range for this resource is %s. "+
				"Widen that range in the provider block, choose a VMID within it, or omit vmid to get the next free one.", c.Data.VMIDRange))
		return
	}
	free, err := c.Client.Cluster.VMIDAvailable(ctx, id)
	if why, isForbidden := apierrors.AsForbiddenVMID(err); isForbidden {
		rejectForbiddenVMID(c, f, id, why.Reason)
		return
	}
	if err != nil {
		if f.Forecast(forecast.Cluster.CannotRead(settings.At("vmid"), fmt.Sprintf("check whether vmid %d is free", id), err)) {
			return
		}
		free = id != c.Predecessor // Assume that it is free. Proxmox VE rejects a VMID that is taken.
	}
	if free {
		checkRemains(ctx, c, f, id)
		checkEarlierBackups(ctx, c, f, id)
		checkPlannedNextID(c, f, proxmox.Recreation{VMID: c.OldVMID(), First: id, Last: id})
		return
	}
	if id != c.Predecessor {
		rejectTakenVMID(ctx, c, f, id)
	}
	if !f.HasError() {
		VMIDIsReusable(ctx, c, f, settings.At("vmid"), id, otherVMIDRemedy)
	}
}

// rejectTakenVMID rejects a configured VMID that another guest has. It tolerates a guest with this provider's ownership
// marker, because the run may replace that guest, and then destroys it before the VMID is needed. Otherwise PVE rejects
// the VMID during the apply.
func rejectTakenVMID(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, vmid int) {
	who := "The token lacks the privilege to see which guest it is."
	guest, listed, err := c.Client.View.Guest(ctx, vmid)
	if err == nil && listed { // Otherwise the error below is reported without the guest's name.
		if holdsLeftovers(ctx, c.Client, guest) {
			return // This VM only keeps leftover volumes, and the apply deletes it before it needs the VMID.
		}
		name, marked := guestplan.Identify(ctx, c.Client, guest)
		who = fmt.Sprintf("It is %s %q on %s.", guest.Type, name, guest.Node)
		if name == "" {
			who = "It is " + guest.Describe() + "."
		}
		if guest.Type == string(c.Kind.Kind) && marked {
			warnOfTakenVMID(ctx, c, f, proxmox.NameGuest(c.Kind.Kind, vmid, name, ""))
			return
		}
	}
	var afterFailure string
	if volid := c.Config.Text(guestschema.RestoreFromName); volid != "" && c.Kind.Kind == guestconfig.KindVM {
		afterFailure = "\n\n" + guests.FailedRestoreRemedy(vmid, volid)
	}
	f.AddAttributeError(settings.At("vmid"), fmt.Sprintf("vmid %d is taken", vmid),
		"Another guest has this VMID, and the provider does not take that guest over. "+who+" Choose another vmid."+afterFailure+
			fmt.Sprintf("\n\nTo manage that guest instead, for example because it was restored from a backup, import it with the id adopt:%d. "+
				"Terraform ignores an import block whose address is already in the state: in that case, rename the resource without a moved block, and import to the new address.", vmid))
}

// warnOfTakenVMID warns if a replacement is configured with the VMID of another guest that has this provider's
// ownership marker. It is no error, because the same run may destroy the other guest too.
func warnOfTakenVMID(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, other string) {
	if c.OldVMID() != 0 {
		f.AddAttributeWarning(settings.At("vmid"), "The vmid of a replacement is still in use",
			fmt.Sprintf("The apply may destroy %s and then fail to create the new one, because %s has that VMID. Choose another vmid, or free it in an earlier apply.",
				c.DescribeOldGuest(ctx), other))
	}
}

// RootOnlySettings rejects settings that PVE accepts only from root@pam logged in with a password.
func RootOnlySettings(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Client.IsRoot() {
		return
	}
	refuse := func(verb string, s *settings.Setting, at path.Path, value attr.Value) {
		if s.Root == nil || !settings.IsKnown(value) {
			return
		}
		if text := s.Form.Print(value); text == "" || !s.Root(text) {
			return
		}
		detail := "PVE accepts this only from root@pam logged in with its password, not even from a token of root. " +
			"Log in that way, with the provider's username and PROXMOX_PASSWORD, or set it on the node and omit it from the Terraform configuration; the provider then leaves the setting unchanged."
		if isHostDevice := s.Name == "host"; isHostDevice && verb == "set" {
			detail += " To keep the token, set mapping in place of host, to a proxmox_pci_mapping or proxmox_usb_mapping."
		}
		f.Forecast(forecast.Privileges.Finds(at, fmt.Sprintf("Only root@pam can %s %s", verb, at), detail))
	}
	c.EachWritten(func(s *settings.Setting, at path.Path, planned, _ attr.Value) { refuse("set", s, at, planned) })
	c.EachRemoval(func(s *settings.Setting, at path.Path, _, prior attr.Value) {
		if !s.Form.Same(s.None(), prior) { // A value equal to PVE's default is most likely not stored.
			refuse("remove", s, at, prior)
		}
	})
	for _, r := range c.Reverts().Changed() {
		refuse("remove", r.Row, r.At, r.Prior)
		refuse("remove", r.Row, r.At, r.Result)
	}
}

// Version rejects settings that the cluster's PVE version does not support. During a rolling upgrade, the guest's node
// may have a later minor version than the node that serves the API. If the guest's node may be new enough, it only
// warns.
func Version(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	var version proxmox.Version
	c.EachWritten(func(s *settings.Setting, at path.Path, _, _ attr.Value) {
		if s.Since == "" || f.HasError() {
			return
		}
		if version.Major == 0 {
			var err error
			if version, err = c.Client.Cluster.Version(ctx); err != nil {
				f.Forecast(forecast.Settings.CannotRead(path.Empty(), "read the cluster's version", err))
				return
			}
		}
		if s.SupportedIn(version) {
			return
		}
		finding := forecast.Settings.Finds(at, fmt.Sprintf("PVE %s does not support %s", version.Release, at),
			fmt.Sprintf("It requires PVE %s. Remove it, or upgrade the cluster.", s.Since))
		latest := version
		latest.Minor = math.MaxInt
		switch {
		case !s.SupportedIn(latest):
			f.Forecast(finding)
		case nodeLacks(ctx, c, s):
			f.WillNotRun(finding)
		default:
			f.Append(finding.AsWarning())
		}
	})
}

// nodeLacks reports whether the guest's node is known not to support a setting.
func nodeLacks(ctx context.Context, c *guestplan.Change, s *settings.Setting) bool {
	if c.Node == "" {
		return false
	}
	version, err := c.Client.View.NodeVersion(ctx, c.Node)
	return err == nil && !s.SupportedIn(version)
}

// holdsLeftovers reports whether a guest is a holder VM: a temporary VM that owns the volumes which the destroy of
// another guest could not delete.
func holdsLeftovers(ctx context.Context, client *proxmox.Client, guest proxmox.Resource) bool {
	config, err := client.View.GuestConfig(ctx, guestconfig.Kind(guest.Type), guest.Node, guest.VMID)
	return err == nil && lifecycle.HoldsLeftovers(config)
}
