package guestplan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
)

// A replacement deletes a guest's data, so an edit causes one only if the configuration asks for that. These rules read
// the configuration and not the plan, in which an imported guest still has the default of replace.

// mayBeReplaced reports whether any edit may replace the guest.
func (c *Change) mayBeReplaced() bool {
	return c.Config.Text(guestschema.ReplaceName) == guestschema.ReplaceAuto || c.hasNoData()
}

// hasNoData reports whether a replacement of the guest provably deletes nothing that its source lacks.
func (c *Change) hasNoData() bool {
	hasNeverRun := c.IsAsCopied() && !guests.WasSeenUp(c.State)
	return hasNeverRun || c.canBeRebuilt() || c.IsGone()
}

// canBeRebuilt reports whether the guest is a template that the configuration can build again, and does not protect.
func (c *Change) canBeRebuilt() bool {
	isProtected := c.Config.Text(guestschema.ReplaceName) == guestschema.ReplaceNever
	return c.Kind.IsTemplate(c.State) && !isProtected && c.volumeWithoutSource() == ""
}

// volumeWithoutSource returns the slot of a template's volume whose contents a new one may lack, or "". A volume that the
// provider has created beside one with a source is empty, or filled by the build. Without any source, somebody may have
// installed the system by hand.
func (c *Change) volumeWithoutSource() string {
	if !c.Kind.IsTemplate(c.State) {
		return ""
	}
	slots, hasSource := c.Kind.VolumesWithoutSource(c.Config, c.State, c.Actual)
	if len(slots) == 0 || (hasSource && c.isBuiltTemplate) {
		return ""
	}
	return slices.Min(slots)
}

// beginsAtCreation reports whether a guest's record, which may be nil, proves that the guest was not imported.
func beginsAtCreation(record *settings.Inheritance) bool {
	return record != nil && (record.Start == settings.AtCreation || record.Start == settings.AtCopy)
}

// followsNewSource reports whether a new template, image or backup replaces the guest.
func (c *Change) followsNewSource() bool {
	if !settings.IsNull(c.Config.Values[guestschema.ReplaceName]) {
		return c.mayBeReplaced()
	}
	return c.Defaults.Replace == guestschema.ReplaceAuto || settings.IsTrue(guests.RollingFields(c.Config)["allow_replace"]) || c.hasNoData()
}

// isAskedToStay reports whether replace = "never" is written, on the guest or else in the provider's defaults.
func (c *Change) isAskedToStay() bool {
	if replace := c.Config.Values[guestschema.ReplaceName]; !settings.IsNull(replace) {
		return settings.TextOf(replace) == guestschema.ReplaceNever
	}
	return c.Defaults.Replace == guestschema.ReplaceNever
}

// ReplaceAsAsked plans a replacement that needs no replace = "auto", because another setting asks for it.
func (d *Draft) ReplaceAsAsked(at path.Path) {
	d.Replaces.Append(at)
	d.isReplacementAsked = true
}

// rejectUnaskedReplacement fails a plan in which an edit would replace a guest that has to stay, and reports whether it
// has. A destroy is exempt, because the CLI discards the ordinary plan that precedes it.
func (d *Draft) rejectUnaskedReplacement() bool {
	isAsked := d.isReplacementAsked || d.Config.Text(guestschema.ReplaceName) == guestschema.ReplaceAuto
	switch {
	case len(d.Replaces) == 0, isAsked, d.isInDestroy():
		return false
	case d.rejectRenamedTemplateDisk():
		return true
	case d.hasNoData():
		return false
	}
	var names []string
	for _, at := range d.Replaces {
		names = append(names, at.String())
	}
	remedy := "Revert the edit to keep it."
	if slot := d.volumeWithoutSource(); slot != "" {
		remedy += " The configuration has no source for the template's volume " + slot + ", so a new template would not have its contents."
	}
	changesIdentity := slices.Contains(names, "vmid") || slices.Contains(names, "unprivileged")
	if changesIdentity && !d.Kind.OnlyTemplates {
		remedy += " To take its data along, back it up, and set restore_from together with the edit and replace."
	}
	d.Diags.AddAttributeError(d.Replaces[0], fmt.Sprintf("Cannot change %s of %s without replacing it", strings.Join(names, ", "), d.Kind.Describe(d.State)),
		`A replacement destroys the guest with the data on all its disks. To allow that, set replace = "auto". `+remedy+pastRefusal)
	return true
}

// pastRefusal ends the errors that can block a destroy which the provider does not recognize.
const pastRefusal = "\n\nIf this error blocks a destroy, run the destroy with -refresh=false."

// isInDestroy reports whether this is known to be the ordinary plan with which a destroy refreshes the state.
func (c *Change) isInDestroy() bool { return c.Data != nil && c.Data.Command.Destroys }
