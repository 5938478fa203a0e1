package guestplan

import (
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// loadDefaulted gives the guest the provider's defaults for reboot and wait_for, unless it sets its own. The state gets
// only the wait, which a rollback repeats.
func (d *Draft) loadDefaulted() {
	if d.Kind.OnlyTemplates || d.Kind.IsTemplate(d.Config) {
		return
	}
	reboot, wait := d.Defaults.Reboot, d.Defaults.WaitFor
	if d.Kind.Kind == guestconfig.KindContainer {
		if reboot == guestschema.RebootCloudInit {
			reboot = guestschema.RebootAuto
		}
		if wait != guestschema.WaitNone && wait != guestschema.WaitAddresses {
			wait = ""
		}
	}
	if settings.IsNull(d.Config.Values[guestschema.RebootName]) {
		d.Config.Defaulted.Reboot = reboot
	}
	if settings.IsNull(d.Config.Values[guestschema.WaitForName]) {
		d.Config.Defaulted.WaitFor = wait
	}
	if d.State.Exists() && !d.Applied.Has(settings.At(guestschema.WaitForName)) && !guests.Waits(d.State) {
		d.State.Defaulted.WaitFor = wait
	}
}

// planProviderDefaults shows the pool and the storage that a new guest gets from the provider's defaults. They stay in
// the state like imported values, and so a later change of the defaults causes no diff.
func (d *Draft) planProviderDefaults() {
	if settings.IsNull(d.Plan.Values[guests.PoolName]) {
		d.Plan.Values[guests.PoolName] = d.fromDefaults(d.Defaults.Pool)
	}
	switch storage := d.defaultStorage(); {
	case storage.IsNull():
	case d.Kind.Kind == guestconfig.KindContainer:
		d.planRootStorage(storage)
	case settings.IsNull(d.Config.Values["storage"]) && !d.Defaults.ReportInherited: // That reports the boot disk's storage.
		d.Plan.Values["storage"] = storage
	}
}

// fromDefaults returns one of the provider's defaults. It is null if it is not set, and unknown until the provider is configured.
func (c *Change) fromDefaults(text string) attr.Value {
	switch {
	case c.Client == nil:
		return types.StringUnknown()
	case text == "":
		return types.StringNull()
	}
	return types.StringValue(text)
}

// defaultStorage returns the provider's default storage, or null for a linked clone, which stays on its template's.
func (c *Change) defaultStorage() attr.Value {
	storage, copied := c.fromDefaults(c.Defaults.Storage), c.predictor.Copy(c)
	switch {
	case storage.IsNull(), copied == nil, copied.Linked == predict.No:
		return storage
	case copied.Linked == predict.Maybe:
		return types.StringUnknown()
	}
	return types.StringNull()
}

// planRootStorage plans the storage of a container's root volume, unless it is configured.
func (d *Draft) planRootStorage(storage attr.Value) {
	const name = "root_volume"
	g, root := d.Kind.Table.Sub(name), d.Plan.Values[name]
	switch {
	case settings.IsUnknown(root), !settings.IsNull(settings.Field(d.Config.Values[name], "storage")):
		return
	case settings.IsNull(root) && storage.IsUnknown(): // The whole object may turn out to be null.
		d.Plan.SetUnknown(name)
		return
	case settings.IsNull(root):
		root = settings.Planner{}.Object(g, settings.At(name), nil, nil)
	}
	fields := settings.Fields(root)
	fields["storage"] = storage
	d.Plan.Values[name] = g.Object(fields)
}
