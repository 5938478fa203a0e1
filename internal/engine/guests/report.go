package guests

import (
	"context"
	"slices"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
)

// ReportAddresses writes the guest's IP addresses to the state. The argument last is the previous value of the
// attribute addresses. If settle is set, as after an apply, it fills in only the values that were unknown in the plan.
func (k *Kind) ReportAddresses(state settings.Document, config *guestconfig.Config, found guestnet.FoundAddresses, last attr.Value, settle bool) {
	devices := map[string]attr.Value{}
	for key, value := range EffectiveValues(config) {
		if slot, isNIC := k.Network.Slots.SlotOf(key, value); isNIC {
			mac, _ := k.MAC(value)
			devices[slot] = found.Element(slot, mac, settings.Entries(last)[slot])
		}
	}
	if planned := state.Addresses(); settle && planned != nil {
		devices = guestnet.Settle(planned, devices)
	}
	state.Values["addresses"] = types.MapValueMust(guestnet.ElementType, devices)
	state.Values["addresses_stale"] = types.BoolValue(found.Stale)
	for _, family := range []string{"ipv4", "ipv6"} {
		state.Values[family+"_address"] = guestnet.FirstAddress(devices, family)
	}
}

// Identify sets the attributes id and name. The CLI shows these two in each diff, even if they do not change.
func (k *Kind) Identify(d settings.Document) {
	d.Values["name"], d.Values["id"] = d.Values[k.NameAttribute], types.StringUnknown()
	if !d.Values["vmid"].IsUnknown() {
		d.Values["id"] = types.StringValue(strconv.Itoa(d.VMID()))
	}
}

// SaveIdentity writes the resource identity (Terraform 1.12 and later).
func SaveIdentity(ctx context.Context, identity *tfsdk.ResourceIdentity, state settings.Document, diags *diag.Diagnostics) {
	tfbase.SetIdentity(ctx, identity, map[string]attr.Value{"vmid": state.Values["vmid"], "uid": state.Values["uid"]}, diags)
}

// SettleDevices fills in the devices that were unknown in the plan. The CLI accepts only planned
// devices, so concurrent outside changes show up at the next refresh.
func SettleDevices(planned, actual map[string]attr.Value) map[string]attr.Value {
	for slot, device := range planned {
		if !device.IsUnknown() {
			continue
		}
		planned[slot] = settings.EmptySlot
		if now, exists := actual[slot]; exists {
			planned[slot] = now
		}
	}
	return planned
}

// Report sets the computed attributes that reflect the guest's configuration in PVE. cloudInit lists the pending
// cloud-init keys. If settle is set, as after an apply, it sets only the attributes that were unknown in the plan.
func (k *Kind) Report(state settings.Document, config *guestconfig.Config, cloudInit []string, settle bool) {
	set := func(name string, value attr.Value) {
		if !settle || state.Values[name].IsUnknown() {
			state.Values[name] = value
		}
	}
	devices := map[string]attr.Value{}
	for key, value := range EffectiveValues(config) {
		if k.IsDevice(key) {
			devices[key] = types.StringValue(value)
		}
	}
	for key, value := range k.outgoingDevices(config) {
		devices[key] = types.StringValue(value)
	}
	if planned := settings.Entries(state.Values["devices"]); settle && planned != nil {
		state.Values["devices"] = types.MapValueMust(types.StringType, SettleDevices(planned, devices))
	}
	pending := append(config.PendingKeys(), cloudInit...)
	slices.Sort(pending)
	pending = slices.Compact(pending)
	set("devices", types.MapValueMust(types.StringType, devices))
	set("reboot_required", types.SetValueMust(types.StringType, settings.Texts(pending)))
}

// EffectiveValues returns the values of a guest's configuration in PVE, with pending changes merged in, and without the
// ownership marker and the group tags.
func EffectiveValues(config *guestconfig.Config) map[string]string {
	values := config.WantedValues()
	values["description"] = records.SplitDescription(values["description"])
	if user, groups := records.SplitTags(values[TagsName]); groups != (records.GroupTags{}) {
		values[TagsName] = user
		if user == "" {
			delete(values, TagsName)
		}
	}
	return values
}

// Inherit copies the guest's settings from PVE into the state. It overwrites only those values of the state for which
// the function isOpen returns true.
func (k *Kind) Inherit(state settings.Document, config *guestconfig.Config, isOnARMNode bool, isOpen func(attr.Value) bool) {
	state.Put(k.Table.Inherit(k.Table.Own(state), k.AllSettingsOn(EffectiveValues(config), isOnARMNode), isOpen))
}

// HasUnknownEntry reports whether a value is unknown, or is a map with an unknown entry.
func HasUnknownEntry(value attr.Value) bool {
	for _, entry := range settings.Entries(value) {
		if entry.IsUnknown() {
			return true
		}
	}
	return value != nil && value.IsUnknown()
}
