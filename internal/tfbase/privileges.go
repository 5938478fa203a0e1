package tfbase

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// Use describes a planned operation for which the token needs privileges.
type Use struct {
	// Capability is a name in [privileges.Capabilities].
	Capability string
	// Action is the planned operation, as an infinitive phrase.
	Action string
	// Scope lists the known objects. A guest that this run creates is checked against its pool. Any
	// other that does not exist yet is omitted.
	Scope privileges.Scope
	// LikeGuest names an object, such as "source", that the apply creates in the pool of the scope's
	// guest, and that is checked like that guest. It may be "".
	LikeGuest string
	// Skip reports whether a need does not apply to this plan. It may be nil.
	Skip func(privileges.Need) bool
	// NewGuestAt is set for a new guest whose pool is known: see [privileges.ForNewGuest].
	NewGuestAt func(path string, need privileges.Need) bool
	// Doubt is set if the version of Proxmox VE may or may not require the privileges, and is a sentence about that.
	// A lack then only warns.
	Doubt string
}

// Check lists all privileges that the token definitely lacks, and reports whether the plan goes
// on. Privileges granted on only some objects are left for Proxmox VE to check. Privileges are
// read once per run.
func (u Use) Check(ctx context.Context, client *proxmox.Client, diags *diag.Diagnostics) bool {
	granted, lacks, err := u.lacks(ctx, client)
	if err != nil {
		return !forecast.In(ctx).Report(diags, forecast.Privileges.CannotRead(path.Empty(), "read the API token's privileges", err))
	}
	if u.Doubt != "" {
		u.warnOfLacks(granted, lacks, diags)
		return true
	}
	if forecast.In(ctx) == nil && IgnoresPrivileges.Has(client.Facts, struct{}{}) && !slices.ContainsFunc(lacks, hidesObjects) {
		u.warnOfIgnoredLacks(granted, lacks, diags)
		return true
	}
	return !ReportLacks(ctx, u.Action, granted, lacks, diags)
}

// IsGranted reports whether the token may have all the privileges, whatever ignore_checks has.
func (u Use) IsGranted(ctx context.Context, client *proxmox.Client) bool {
	granted, lacks, err := u.lacks(ctx, client)
	return err == nil && !explain.AddMissingPrivileges(new(diag.Diagnostics), u.Action, granted, lacks)
}

// WasGranted is [Use.IsGranted] with the privileges that the token had when this was first asked. The CLI plans each
// resource again during the apply, where any change of an object invalidates the cached privileges.
func (u Use) WasGranted(ctx context.Context, client *proxmox.Client) bool {
	granted, err := proxmox.Remember(ctx, client.View, "privileges", client.View.Permissions)
	if err != nil {
		return false
	}
	lacks, err := u.lacksIn(ctx, client, granted)
	return err == nil && !explain.AddMissingPrivileges(new(diag.Diagnostics), u.Action, granted, lacks)
}

// IgnoresPrivileges is set if ignore_checks has "privileges". That is the only check which it also overrules for other
// resources than guests, so that a read-only token can plan them.
var IgnoresPrivileges runfacts.Set[struct{}]

// hidesObjects reports whether a token lacks a privilege without which PVE omits objects from its lists.
func hidesObjects(l privileges.Lack) bool {
	return l.Proof == privileges.Missing && strings.HasSuffix(l.Privilege, ".Audit")
}

func (u Use) warnOfIgnoredLacks(granted proxmox.Permissions, lacks []privileges.Lack, diags *diag.Diagnostics) {
	var found diag.Diagnostics
	if explain.AddMissingPrivileges(&found, u.Action, granted, lacks) {
		diags.AddWarning(fmt.Sprintf("The ignored check %q did not pass", forecast.Privileges),
			fmt.Sprintf("%s. %s\n\nignore_checks overrules this check. If it is right, an apply with this token fails.", found[0].Summary(), found[0].Detail()))
	}
}

func (u Use) warnOfLacks(granted proxmox.Permissions, lacks []privileges.Lack, diags *diag.Diagnostics) {
	var found diag.Diagnostics
	if explain.AddMissingPrivileges(&found, u.Action, granted, lacks) {
		diags.AddWarning("The apply may fail for a missing privilege",
			fmt.Sprintf("Grant the token the privileges to %s. %s\n\n%s", u.Action, u.Doubt, found[0].Detail()))
	}
}

// ReportLacks adds the forecast for missing privileges, and reports whether it fails the plan. A lack of VM.Audit always
// does, because the provider could then see neither its own guest nor those that its guards protect.
func ReportLacks(ctx context.Context, action string, granted proxmox.Permissions, lacks []privileges.Lack, diags *diag.Diagnostics) (fails bool) {
	var found diag.Diagnostics
	if !explain.AddMissingPrivileges(&found, action, granted, lacks) {
		return false
	}
	if slices.ContainsFunc(lacks, func(l privileges.Lack) bool { return l.Proof == privileges.Missing && l.Privilege == "VM.Audit" }) {
		diags.Append(found...)
		return true
	}
	return forecast.In(ctx).Report(diags, forecast.Privileges.Finds(path.Empty(), found[0].Summary(), found[0].Detail()))
}

// lacks returns the token's permissions and the required privileges that are missing or cannot be
// confirmed.
func (u Use) lacks(ctx context.Context, client *proxmox.Client) (proxmox.Permissions, []privileges.Lack, error) {
	granted, err := client.View.Permissions(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot read its privileges: %w", err)
	}
	lacks, err := u.lacksIn(ctx, client, granted)
	return granted, lacks, err
}

func (u Use) lacksIn(ctx context.Context, client *proxmox.Client, granted proxmox.Permissions) ([]privileges.Lack, error) {
	capability, known := privileges.CapabilityOf(u.Capability)
	if !known {
		return nil, fmt.Errorf("%q is not a capability: this is a bug in the provider", u.Capability)
	}
	if u.LikeGuest != "" {
		capability.Needs = slices.Clone(capability.Needs)
		for i, need := range capability.Needs {
			capability.Needs[i].Path = strings.Replace(need.Path, "{"+u.LikeGuest+"}", "{vmid}", 1)
		}
	}
	if u.Skip != nil {
		capability.Needs = slices.DeleteFunc(slices.Clone(capability.Needs), u.Skip)
	}
	var version proxmox.Version
	if slices.ContainsFunc(capability.Needs, func(n privileges.Need) bool { return n.Privilege8 != "" }) {
		var err error
		if version, err = client.Cluster.Version(ctx); err != nil {
			return nil, fmt.Errorf("cannot read the version of Proxmox VE: %w", err)
		}
	}
	_, lacks := privileges.Check(granted, capability, u.Scope, version)
	for i := range lacks {
		inheritFromPlannedPool(client, granted, &lacks[i])
	}
	if u.NewGuestAt != nil {
		privileges.ForNewGuest(granted, lacks, u.NewGuestAt)
	}
	if pools := u.Scope["pool"]; len(pools) > 0 {
		// A guest inherits the privileges on its pool, and so does its replacement.
		for i := range lacks {
			if lacks[i].Need.Object() == "vmid" {
				lacks[i].Path = "/pool/" + pools[0]
			}
		}
	}
	return lacks, nil
}

// inheritFromPlannedPool corrects a lack on a guest that this run creates, which will have the
// privileges on its pool. A guest whose VMID is unknown may be any new one without a VMID.
func inheritFromPlannedPool(client *proxmox.Client, granted proxmox.Permissions, lack *privileges.Lack) {
	name, isGuest := strings.CutPrefix(lack.Path, "/vms/")
	if !isGuest {
		return
	}
	vmid, _ := strconv.Atoi(name) // A pattern gives 0.
	for _, guest := range run.Of(client.Facts).Guest(vmid).Created {
		pool := "/pool/" + guest.Pool
		grants := func(privilege string) bool {
			if guest.PoolUnknown {
				return granted.OnAny("/pool/", privilege)
			}
			return guest.Pool != "" && granted.Holds(pool, privilege)
		}
		switch {
		case grants(lack.Privilege), lack.Need.Alternative != "" && grants(lack.Need.Alternative):
			lack.Proof = privileges.Inferred
		case vmid != 0 && guest.Pool != "":
			lack.Path = pool
		}
	}
}
