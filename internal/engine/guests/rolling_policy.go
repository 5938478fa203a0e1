package guests

import (
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/textfile"
	"terraform-provider-proxmox/internal/tfbase"
)

// RollingFields returns the attributes of rolling_update in a Terraform configuration, plan or state, or nil.
func RollingFields(d settings.Document) map[string]attr.Value {
	return settings.Fields(d.Values[guestschema.RollingName])
}

// PolicyOf returns the rolling update policy of a guest. The policy's Group is "" if the guest has no rolling_update,
// or is configured not to run. Unknown values are treated as not set.
func PolicyOf(d settings.Document) rolling.Policy {
	fields := RollingFields(d)
	if fields == nil || !ShouldRun(d) {
		return rolling.Policy{}
	}
	limit, _ := fields["max_unavailable"].(types.Int64)
	// The schema has validated these values, so parsing them cannot fail.
	pause, _ := time.ParseDuration(settings.TextOf(fields["pause"]))
	readyTimeout, _ := time.ParseDuration(settings.TextOf(fields["ready_timeout"]))
	ca, _ := textfile.Certificates(settings.TextOf(fields["ready_ca_pem"]))
	certificate, _ := textfile.Certificates(settings.TextOf(fields[guestschema.ClientCertificateName]))
	hookVMID, _ := fields["hook_vmid"].(types.Int64)
	policy := rolling.Policy{
		Group: settings.TextOf(fields["group"]), MaxUnavailable: max(1, int(limit.ValueInt64())), Pause: pause, ReadyTimeout: readyTimeout,
		Checks: rolling.Checks{
			Command: wordsOf(fields["ready_command"]), URL: textfile.Value(settings.TextOf(fields["ready_url"])), CA: ca, ClientCertificate: certificate,
		},
		Hooks: rolling.Hooks{Before: wordsOf(fields[rolling.BeforeCommand]), After: wordsOf(fields[rolling.AfterCommand]), VMID: int(hookVMID.ValueInt64())},
	}
	if Waits(d) {
		policy.Checks.WaitFor = d.WaitFor()
	}
	return policy
}

// wordsOf returns the program and the arguments of a command.
func wordsOf(command attr.Value) (words []string) {
	list, _ := command.(types.List)
	for _, word := range list.Elements() {
		words = append(words, settings.TextOf(word))
	}
	return words
}

// ClientKeyOf returns the private key for the requests to ready_url, or "". d must be a Terraform configuration,
// because plans and states lack write-only values.
func ClientKeyOf(d settings.Document) string {
	key, _ := textfile.PrivateKey(settings.TextOf(RollingFields(d)[guestschema.ClientKeyName]))
	return key
}

// ShouldRun reports whether a guest is not configured as stopped or paused.
func ShouldRun(d settings.Document) bool {
	power := d.Text("power")
	return power != PowerStopped && power != PowerPaused && HAPower(d) != PowerStopped
}

// MayRun reports whether a guest is not configured as stopped.
func MayRun(d settings.Document) bool { return d.Power() != PowerStopped && HAPower(d) != PowerStopped }

// SetRolling sets one attribute of rolling_update in a plan or state, unless rolling_update is null.
func SetRolling(d settings.Document, name string, value attr.Value) {
	if fields := RollingFields(d); fields != nil {
		fields[name] = value
		d.Values[guestschema.RollingName] = types.ObjectValueMust(d.Types[guestschema.RollingName].(types.ObjectType).AttrTypes, fields)
	}
}

// readGroups refreshes the guest's rolling update group and anti-affinity group from its tags. A tag that somebody has
// removed shows as drift.
func (f *Refresh) readGroups(state settings.Document) {
	_, tags := records.SplitTags(f.Inspection.Config.Wanted(TagsName))
	SetRolling(state, "ready", types.BoolValue(!tags.NotReady))
	if f.Inspection.Ownership.Owned() && !f.isFinished() {
		return
	}
	switch policy := PolicyOf(state); {
	case policy.Group == "":
	case policy.Group != tags.Group:
		SetRolling(state, "group", types.StringValue(tags.Group))
	// The guest's tag does not match its readiness checks, so the other members would not check this guest. Setting
	// ready to null shows that as drift.
	case !tags.NotReady && !policy.Checks.MayHaveDigest(f.Inspection.Config.Kind, tags.Checks):
		SetRolling(state, "ready", types.BoolNull())
	}
	if group := state.Text(guestschema.AntiAffinityName); group != "" && group != tags.AntiAffinity {
		state.Values[guestschema.AntiAffinityName] = tfbase.TextOrNull(tags.AntiAffinity)
	}
}

// isFinished reports whether the guest's creation, and any reinstall of it, has finished.
func (f *Refresh) isFinished() bool {
	marker, _ := f.Inspection.Config.Marker()
	swap, _ := vmreinstall.SwapOf(f.Inspection.Config)
	return !marker.Creating || swap.Phase == records.SwapKept
}
