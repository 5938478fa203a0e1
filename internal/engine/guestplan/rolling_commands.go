package guestplan

import (
	"context"
	"fmt"
	"strconv"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/agent"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// checkCommands rejects a command of rolling_update that no agent can run.
func (d *Draft) checkCommands() {
	fields := guests.RollingFields(d.Config)
	const elsewhere = "set hook_vmid to a VM that runs it"
	d.checkCommand("ready_command", "use ready_url instead")
	if settings.IsNull(fields["hook_vmid"]) {
		d.checkCommand(rolling.BeforeCommand, elsewhere)
		d.checkCommand(rolling.AfterCommand, elsewhere)
	}
}

// checkCommand rejects a command that is to run in a guest without an agent.
func (d *Draft) checkCommand(name, alternative string) {
	here := settings.At(guestschema.RollingName).AtName(name)
	switch {
	case !settings.IsKnown(guests.RollingFields(d.Config)[name]) || !d.Changes():
	case d.Kind.Kind == guestconfig.KindContainer:
		d.Diags.AddAttributeError(here, "A container cannot run its "+name, "Proxmox VE's API runs commands only through a VM's guest agent, so "+alternative+".")
	case settings.IsFalse(settings.Fields(d.PlannedSettings()["agent"])["enabled"]):
		d.Diags.AddAttributeError(here, name+" needs the guest agent", "Set agent = { enabled = true }, with the agent installed in the guest, or "+alternative+".")
	}
}

// checkClientKey rejects a key that does not belong to the client certificate.
func (d *Draft) checkClientKey() {
	checks := rolling.Checks{ClientCertificate: guests.PolicyOf(d.Config).Checks.ClientCertificate, ClientKey: guests.ClientKeyOf(d.Config)}
	if _, err := checks.TLSConfig(); err != nil && checks.ClientKey != "" {
		d.Diags.AddAttributeError(settings.At(guestschema.RollingName).AtName(guestschema.ClientKeyName), "The client certificate and its key do not match", err.Error()+".")
	}
}

// warnOfExpiry warns of a client certificate that is not valid now.
func (d *Draft) warnOfExpiry() {
	if err := guests.PolicyOf(d.Config).Checks.CheckValidity(); err != nil {
		d.Diags.AddAttributeWarning(settings.At(guestschema.RollingName).AtName(guestschema.ClientCertificateName), "The client certificate of ready_url is not valid",
			err.Error()+". While the members reject it, each update that needs a turn fails before it takes its member down. Renew the certificate.")
	}
}

// warnOfUncheckable warns if ready_url fails for a certificate. It tries more than one member of a group,
// because the first may be the one that is down.
func warnOfUncheckable(ctx context.Context, r *guests.Resource, d *Draft, planned *plannedGroup) {
	const tries = 2
	checks := guests.PolicyOf(d.Plan).Checks
	if planned.tried == tries || !settings.IsFullyKnown(d.Config.Values[guestschema.RollingName]) || checks.CheckValidity() != nil { //nolint:contextcheck // It makes no call.
		return
	}
	planned.tried++
	checks.ClientKey = guests.ClientKeyOf(d.Config)
	guest := proxmox.Guest{Kind: d.Kind.Kind, VMID: d.State.VMID(), Node: d.State.Node()}
	if err := runfacts.Of[rolling.Run](r.Data.Facts).TryTLS(ctx, d.Client, checks, guest); err != nil {
		d.Diags.AddAttributeWarning(settings.At(guestschema.RollingName).AtName("ready_url"), "The ready checks of a rolling update group cannot be made",
			fmt.Sprintf("%s cannot be checked: %s.\n\n%s", d.Kind.Describe(d.State), err, rolling.CheckRemedy))
	}
}

// rollingUses returns the capabilities that the commands which run in the guest itself require.
func (d *Draft) rollingUses() (uses []tfbase.Use) {
	if d.Kind.Kind != guestconfig.KindVM {
		return nil
	}
	policy := guests.PolicyOf(d.Plan)
	if len(policy.Checks.Command) > 0 {
		uses = append(uses, tfbase.Use{Capability: "probe.service", Action: "run rolling_update.ready_command"})
	}
	if policy.Hooks.Exist() && settings.IsNull(guests.RollingFields(d.Plan)["hook_vmid"]) {
		uses = append(uses, hookUse())
	}
	return uses
}

func hookUse() tfbase.Use {
	return tfbase.Use{Capability: "guest.command", Action: "run rolling_update.before_command and after_command"}
}

// checkHookVM rejects a hook_vmid in which the provider may not run commands. A VM that does not exist
// may still be created before the member's turn.
func checkHookVM(ctx context.Context, r *guests.Resource, d *Draft) {
	hooks, use := guests.PolicyOf(d.Plan).Hooks, hookUse()
	if !hooks.Exist() || settings.IsNull(guests.RollingFields(d.Plan)["hook_vmid"]) || !d.Changes() {
		return
	}
	here := settings.At(guestschema.RollingName).AtName("hook_vmid")
	if hooks.VMID != 0 && !r.Data.LosesSystem(hooks.VMID) && len(d.Client.View.PlannedGuests(hooks.VMID)) == 0 {
		switch _, err := agent.FindVM(ctx, d.Client, hooks.VMID, ""); {
		case err == nil:
			use.Scope = privileges.Scope{"vmid": {strconv.Itoa(hooks.VMID)}}
		case proxmox.HasOwnership(err, proxmox.Gone) && !d.mayGoDown(), r.Data.IsChanging(hooks.VMID): // The change may adopt it.
		case proxmox.HasOwnership(err, proxmox.Unreachable) && !d.mayGoDown():
		default:
			explain.AddAttributeError(d.Diags, here, fmt.Sprintf("run before_command and after_command in VM %d", hooks.VMID), err)
			return
		}
	}
	use.Check(ctx, d.Client, d.Diags)
}
