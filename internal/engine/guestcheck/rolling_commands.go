package guestcheck

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"terraform-provider-proxmox/internal/engine/guestplan"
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
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// checkCommands rejects a command of rolling_update if there is no guest agent to run it.
func checkCommands(c *guestplan.Change, f *guestplan.Findings) {
	fields := guests.RollingFields(c.Config)
	const elsewhere = "set hook_vmid to a VM that runs it"
	checkCommand(c, f, "ready_command", "use ready_url instead")
	if settings.IsNull(fields["hook_vmid"]) {
		checkCommand(c, f, rolling.BeforeCommand, elsewhere)
		checkCommand(c, f, rolling.AfterCommand, elsewhere)
	}
}

// checkCommand rejects a command that is to run in a guest without an agent.
func checkCommand(c *guestplan.Change, f *guestplan.Findings, name, alternative string) {
	here := settings.At(guestschema.RollingName).AtName(name)
	switch {
	case !settings.IsKnown(guests.RollingFields(c.Config)[name]) || !c.Changes():
	case c.Kind.Kind == guestconfig.KindContainer:
		f.AddAttributeError(here, "A container cannot run its "+name, "Proxmox VE's API runs commands only through a VM's guest agent, so "+alternative+".")
	case settings.IsFalse(c.Predicted("agent.enabled")):
		f.AddAttributeError(here, name+" needs the guest agent", "Set agent = { enabled = true }, with the agent installed in the guest, or "+alternative+".")
	}
}

// checkClientKey rejects a key that does not belong to the client certificate.
func checkClientKey(c *guestplan.Change, f *guestplan.Findings) {
	checks := rolling.Checks{ClientCertificate: guests.PolicyOf(c.Config).Checks.ClientCertificate, ClientKey: guests.ClientKeyOf(c.Config)}
	if _, err := checks.TLSConfig(); err != nil && checks.ClientKey != "" {
		f.AddAttributeError(settings.At(guestschema.RollingName).AtName(guestschema.ClientKeyName), "The client certificate and its key do not match", err.Error()+".")
	}
}

// warnOfExpiry warns of a client certificate that is not valid now.
func warnOfExpiry(c *guestplan.Change, f *guestplan.Findings) {
	if err := guests.PolicyOf(c.Config).Checks.CheckValidity(); err != nil {
		f.AddAttributeWarning(settings.At(guestschema.RollingName).AtName(guestschema.ClientCertificateName), "The client certificate of ready_url is not valid",
			err.Error()+". While the members reject it, each update that needs a turn fails before it takes its member down. Renew the certificate.")
	}
}

// warnOfTLSFailure warns if a request to ready_url fails because of a certificate. It tries two members of each group,
// because the first member may be down.
func warnOfTLSFailure(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, planned *plannedGroup) {
	const tries = 2
	checks := guests.PolicyOf(c.Plan).Checks
	wasTried := slices.Contains(planned.tried, c.State.VMID()) // The CLI may plan a guest twice, and discards the first plan.
	hasTriedEnough := !wasTried && len(planned.tried) == tries
	if hasTriedEnough || !settings.IsFullyKnown(c.Config.Values[guestschema.RollingName]) || checks.CheckValidity() != nil { //nolint:contextcheck // It makes no call.
		return
	}
	if !wasTried {
		planned.tried = append(planned.tried, c.State.VMID())
	}
	checks.ClientKey = guests.ClientKeyOf(c.Config)
	guest := proxmox.Guest{Kind: c.Kind.Kind, VMID: c.State.VMID(), Node: c.State.Node()}
	if err := runfacts.Of[rolling.Run](c.Data.Facts).TryTLS(ctx, c.Client, checks, guest); err != nil {
		f.AddAttributeWarning(settings.At(guestschema.RollingName).AtName("ready_url"), "The ready checks of a rolling update group cannot be made",
			fmt.Sprintf("%s cannot be checked: %s.\n\n%s", c.Kind.Describe(c.State), err, rolling.CheckRemedy))
	}
}

// rollingUses returns the operations that need privileges if the commands of rolling_update run in the guest itself.
func rollingUses(c *guestplan.Change) (uses []tfbase.Use) {
	if c.Kind.Kind != guestconfig.KindVM {
		return nil
	}
	policy := guests.PolicyOf(c.Plan)
	if len(policy.Checks.Command) > 0 {
		uses = append(uses, tfbase.Use{Capability: "probe.service", Action: "run rolling_update.ready_command"})
	}
	if policy.Hooks.Exist() && settings.IsNull(guests.RollingFields(c.Plan)["hook_vmid"]) {
		uses = append(uses, hookUse())
	}
	return uses
}

func hookUse() tfbase.Use {
	return tfbase.Use{Capability: "guest.command", Action: "run rolling_update.before_command and after_command"}
}

// checkHookVM rejects a hook_vmid if the provider may not run commands in that VM. A VM that does not exist is accepted
// unless this plan takes the member down, because the VM may still be created in time.
func checkHookVM(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	hooks, use := guests.PolicyOf(c.Plan).Hooks, hookUse()
	if !hooks.Exist() || settings.IsNull(guests.RollingFields(c.Plan)["hook_vmid"]) || !c.Changes() {
		return
	}
	here := settings.At(guestschema.RollingName).AtName("hook_vmid")
	planned := c.Data.Run().Guest(hooks.VMID)
	// A VM that this apply is still cloning may not be in the token's pool yet.
	isNew := len(planned.Created) > 0 || c.Client.IDs.IsOurs(hooks.VMID)
	if hooks.VMID != 0 && !planned.LosesSystem() && !isNew {
		switch err := agent.CheckVM(ctx, c.Client, hooks.VMID, ""); {
		case err == nil:
			use.Scope = privileges.Scope{"vmid": {strconv.Itoa(hooks.VMID)}}
		// If this run changes the VM that hook_vmid names, it may adopt that VM, so the provider would then own it.
		case proxmox.HasOwnership(err, proxmox.Gone) && !mayGoDown(c), c.Data.Run().IsChanging(hooks.VMID):
		case proxmox.HasOwnership(err, proxmox.Unreachable) && !mayGoDown(c):
		default: // The apply checks the VM's ownership again before each command.
			f.Forecast(forecast.Cluster.FailsAgain(here, fmt.Sprintf("run before_command and after_command in VM %d", hooks.VMID), err))
			return
		}
	}
	use.Check(ctx, c.Client, &f.Diagnostics)
}
