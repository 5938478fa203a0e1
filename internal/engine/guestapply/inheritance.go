package guestapply

import (
	"context"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// Inheritance is the part of an apply that records the guest's inherited values. These are the values that it had, for
// example from its template, before the provider wrote the Terraform configuration's settings: see
// [settings.Inheritance].
type Inheritance struct {
	*Shared

	// record is the guest's record of inherited values from before the update, or nil.
	record *settings.Inheritance
	// isImported is set if the guest was imported, and has no record of inherited values yet.
	isImported bool
	// copied has the values that a new guest has got from its template, container or backup, before the provider writes
	// its settings. It is nil if the guest is neither cloned nor restored.
	copied map[string]string
	// renewed are the PVE keys whose values a reinstall takes from another image.
	renewed []string
}

// copyFrom records that the new guest gets the settings of a template, container or backup.
func (h *Inheritance) copyFrom(source *guestconfig.Config) { h.copied = guests.ValuesOfCopy(source) }

// recordCopy reads the inherited values from the new guest itself, because the template or container that it was copied
// from may have changed since it was read. Only the name and the description come from the original, because the API
// call that copies a guest overwrites them.
func (h *Inheritance) recordCopy(config *guestconfig.Config) {
	source := h.copied
	if source == nil {
		return
	}
	h.copied = guests.ValuesOfCopy(config)
	for _, key := range []string{h.Kind.NameAttribute, "description"} {
		h.copied[key] = source[key]
	}
}

// Renew drops keys from the record of inherited values, because a reinstall takes their values from another image.
func (h *Inheritance) Renew(keys []string) { h.renewed = keys }

// save stores the guest's inherited values in the private state. They are the values that the guest had before the
// configured settings replaced them.
func (h *Inheritance) save(ctx context.Context) {
	record := h.next(ctx)
	if record == nil {
		return
	}
	// A guest that is restored from its own backup has the values that an earlier Terraform configuration has set. So
	// its masked values, such as a password, are not recorded as inherited.
	if guests.IsFromOwnBackup(h.Plan, h.Guest.VMID) {
		record.ForgetMasked(h.Kind.Table)
	}
	guests.PrivateInheritance.Set(ctx, h.Private, record, h.Diags)
}

// next returns the record of inherited values after the apply, or nil if the record does not change.
func (h *Inheritance) next(ctx context.Context) *settings.Inheritance {
	table := h.Kind.Table
	lines := table.Lines(h.Decided.Applied, h.Plan)
	if !h.State.Exists() {
		start := settings.AtCreation
		if h.copied != nil {
			start = settings.AtCopy
		}
		return h.Kind.MovedInheritance(h.Kind.MovesOfCopy(h.Plan, h.copied), new(table.NewInheritance(start, h.copied, lines)))
	}
	before := h.lastRead()
	if writes := h.writes(); len(writes) > 0 {
		before = writes[0].Before
	}
	if before == nil || len(before.Current) == 0 {
		return nil // The update has ended before it read the guest.
	}
	before = h.Kind.MovedConfig(h.moved, before)
	edit := settings.Edit{Applied: h.Applied, State: h.State, Lines: lines, Guest: guests.EffectiveValues(before)}
	if h.IsAsCopied() { // The unfinished creation may have written any configured setting, and has recorded what it could.
		edit.Applied, edit.State = h.Decided.Applied, h.Plan
	}
	var record settings.Inheritance
	if h.record != nil {
		record = h.record.Clone()
	} else {
		record = h.startRecordLate(ctx, edit, before)
	}
	record = *h.Kind.MovedInheritance(h.moved, &record)
	record.Add(edit)
	record.ForgetKeys(lines, h.renewed)
	if h.Configured {
		record.Settle(table, lines, table.Lines(h.Applied, h.State), h.Decided.Baseline)
	}
	return &record
}

// startRecordLate starts the record of inherited values for a guest that already has configured settings. The values
// that those settings have replaced are unknown. The same is true for a newly configured setting whose value the guest
// already has, because a killed update may have written it, unless the template, container or backup that the guest was
// copied from has that value too.
func (h *Inheritance) startRecordLate(ctx context.Context, edit settings.Edit, before *guestconfig.Config) settings.Inheritance {
	unrecorded := h.Kind.Table.Lines(edit.Applied, edit.State)
	if doubtful := slices.DeleteFunc(edit.AddedLines(), func(line settings.Omission) bool { return !edit.MayBeOwnWrite(line) }); len(doubtful) > 0 {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readBackTimeout)
		defer cancel()
		name, guest := h.Kind.SourceName(h.Managed, h.State), h.Kind.ValuesSharedWithSource(before, h.Plan, h.Decided.Applied)
		// If the template, container or backup cannot be read, no inherited value is recorded for these settings.
		source, _ := h.Kind.ReadSource(ctx, h.Client, h.State, name, h.Guest.Node, guest)
		unrecorded.Settings = append(unrecorded.Settings, slices.DeleteFunc(doubtful, func(line settings.Omission) bool { return edit.IsInherited(line, source.Values) })...)
	}
	return h.Kind.Table.LateInheritance(h.isImported && !h.IsAsCopied(), edit.Guest, unrecorded)
}

// forgetIgnored keeps an attribute from counting as applied if it is not in the Terraform configuration, and has a
// planned value only because of ignore_changes. Removing ignore_changes then does not reset the attribute in PVE. The
// function written returns the attribute paths that the user has really configured.
func (h *Inheritance) forgetIgnored(written func() settings.Applied) {
	added := h.Kind.ConfiguredPaths(h.State) // The CLI takes the values of ignored attributes from the state.
	maps.DeleteFunc(added, func(at string, _ bool) bool { return h.Applied[at] || !h.Decided.Applied[at] })
	isBeingCreated := h.Unprovisioned && !h.isImported
	if len(added) == 0 || isBeingCreated {
		return
	}
	isWritten := written()
	maps.DeleteFunc(h.Decided.Applied, func(at string, _ bool) bool {
		at = strings.TrimSuffix(at, settings.EmptyMark)
		return added[at] && !isWritten[at]
	})
}

// load reads the guest's record of inherited values from the private state, at the start of an update.
func (h *Inheritance) load(ctx context.Context, private tfbase.PrivateReader) {
	h.record = guests.PrivateInheritance.Get(ctx, private, h.Diags)
	h.isImported = guests.PrivateImported.Get(ctx, private, h.Diags) || h.Kind.WasImported(h.State)
}
