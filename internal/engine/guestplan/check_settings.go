package guestplan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// EachChange visits the configured settings that are known and differ from the guest's current
// values or, for a new guest, its inherited ones.
func (d *Draft) EachChange(visit settings.Visitor) {
	d.Kind.Table.EachIn(path.Empty(), d.Config.Object(), d.Plan.Object(), d.current(), func(s *settings.Setting, at path.Path, planned, prior attr.Value) {
		if changes(s, planned, prior) {
			visit(s, at, planned, prior)
		}
	})
}

// changes reports whether a setting is known to change.
func changes(s *settings.Setting, planned, prior attr.Value) bool {
	if !settings.IsKnown(planned) {
		return false
	}
	return !settings.IsKnown(prior) || !settings.Satisfies(s.Form, prior, planned)
}

// current returns the guest's current settings, as far as they are known.
func (d *Draft) current() attr.Value {
	if d.Actual != nil {
		return d.Actual
	}
	return d.State.Object()
}

// eachWritten is like [Draft.EachChange], but skips defaults that are already in effect. Those are
// not written if PVE could reject them.
func (d *Draft) eachWritten(visit settings.Visitor) {
	d.EachChange(func(s *settings.Setting, at path.Path, planned, prior attr.Value) {
		if !settings.IsNull(prior) || !s.IsAbsent(planned) {
			visit(s, at, planned, prior)
		}
	})
}

// eachRemoval visits the settings in the state that the update removes: the setting or its slot was
// applied and is no longer configured.
func (d *Draft) eachRemoval(visit settings.Visitor) {
	configured := settings.Applied{}
	d.Kind.Table.Walk(path.Empty(), d.Config.Object(), func(at path.Path) { configured[at.String()] = true })
	removed := func(at path.Path) bool {
		whole, _ := at.Steps()[0].(path.PathStepAttributeName)
		return d.Applied.Has(at) && !configured.Has(at) && !settings.IsUnknown(d.Config.Values[string(whole)])
	}
	d.Kind.Table.EachIn(path.Empty(), d.State.Object(), d.Plan.Object(), d.State.Object(), func(s *settings.Setting, at path.Path, planned, prior attr.Value) {
		parent := at.ParentPath()
		step, _ := parent.Steps().LastStep()
		_, inSlot := step.(path.PathStepElementKeyString)
		slotIsRemoved := inSlot && removed(parent)
		if removed(at) || slotIsRemoved {
			visit(s, at, planned, prior)
		}
	})
}

// CheckTexts rejects strings that would break out of their field in the guest's configuration.
func (d *Draft) CheckTexts() {
	d.Kind.Table.CheckTexts(d.Config, d.State, d.Diags)
	if guests.HasServices(d.Config) {
		guestschema.Services.CheckTexts(d.Config, d.State, d.Diags)
	}
}

// CheckSwapped warns if new, empty volumes are added while others are removed, because a volume
// does not follow its settings to another slot. It is an error if a destroyed volume has the same
// settings as a new one. name is the map attribute, fresh lists the slots of the new volumes, and
// again shows how to configure an existing volume.
func (d *Draft) CheckSwapped(name string, fresh []string, again string) {
	removed := slices.DeleteFunc(Removed(name, d.Applied, d.Config), func(slot string) bool { return d.Device(slot) == "" })
	if !d.updatesInPlace() || d.RunsReinstall || d.ResumesReinstall || len(fresh) == 0 || len(removed) == 0 {
		return
	}
	prior, configured := settings.Entries(d.State.Values[name]), settings.Entries(d.Config.Values[name])
	var goes []string
	for _, slot := range removed {
		volume, _, _ := strings.Cut(d.Device(slot), ",")
		if !slices.Contains(d.Decided.DeletedSlots, slot) {
			goes = append(goes, fmt.Sprintf("%s (%s) is detached and keeps its data", slot, volume))
			continue
		}
		goes = append(goes, fmt.Sprintf("%s (%s) is destroyed", slot, volume))
		for _, other := range fresh {
			if !looksLike(configured[other], prior[slot]) {
				continue
			}
			d.Diags.AddAttributeError(settings.At(name).AtMapKey(other), fmt.Sprintf("%s would be a new, empty volume, and %s would be destroyed", other, slot),
				`They have the same settings, but changing the slot does not move a volume. To keep the data, set on_removal = "detach" on the old slot and apply that first. `+
					"To discard it, remove the old slot in a separate apply.")
			return
		}
	}
	slices.Sort(fresh)
	d.Diags.AddAttributeWarning(settings.At(name).AtMapKey(fresh[0]), "A volume in another slot will be new and empty",
		strings.Join(fresh, ", ")+" will be new and empty. "+
			fmt.Sprintf("Changing the slot does not move a volume. When this plan is applied, %s. To reuse a detached volume, first apply without the new slot, then add that slot with %s.",
				strings.Join(goes, ", "), again))
}

// looksLike reports whether every configured attribute of a device equals that of prior.
func looksLike(configured, prior attr.Value) bool {
	has := settings.Fields(prior)
	for name, value := range settings.Fields(configured) {
		if !settings.IsNull(value) && !value.Equal(has[name]) {
			return false
		}
	}
	return true
}

// CheckDescription rejects a description that leaves no room for the marker. progress is what the
// marker records during creation.
func (d *Draft) CheckDescription(progress string) {
	description := d.Config.Values["description"]
	if !settings.IsKnown(description) {
		return
	}
	longest := records.Marker{UID: records.NewUID(), VMID: validators.MaxVMID, Creating: true, Progress: progress, Stopped: true}
	if _, err := records.JoinDescription(settings.TextOf(description), longest); err != nil {
		d.Diags.AddAttributeError(settings.At("description"), "Invalid description", err.Error())
	}
}

// CheckAddress checks that an interface's address, gateway and method are consistent.
func (d *Draft) CheckAddress(at path.Path, config attr.Value) {
	attributes := settings.Fields(config)
	address, gateway, method := attributes["address"], attributes["gateway"], settings.TextOf(attributes["method"])
	switch {
	case method != "" && method != settings.MethodStatic && !settings.IsNull(address):
		d.Diags.AddAttributeError(at.AtName("method"), "A configured address requires the static method", "method is "+method+", which does not allow a configured address. Remove either the method or the address attribute.")
	case method == settings.MethodStatic && settings.IsNull(address):
		d.Diags.AddAttributeError(at.AtName("address"), "The static method requires an address", "method is "+settings.MethodStatic+": set address, with its prefix length.")
	case !settings.IsNull(gateway) && settings.IsNull(address) && d.Kind.Kind == guestconfig.KindVM:
		d.Diags.AddAttributeError(at.AtName("gateway"), "A gateway needs an address", "For a VM, PVE accepts a gateway only with a static address. Set address, or remove gateway.")
	}
}
