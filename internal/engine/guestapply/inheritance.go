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

// Inheritance writes the guest's [settings.Inheritance].
type Inheritance struct {
	*Apply
	// record is the one from before an update, or nil.
	record *settings.Inheritance
	// isImported is set if a guest without a record was imported.
	isImported bool
	// copied has the values of a new guest before it is configured. It is nil for one without a source.
	copied map[string]string
	// renewed are the keys that a reinstall takes from another image.
	renewed []string
}

// CopyFrom records that the new guest gets the volumes and settings of a template, container or backup.
func (h *Inheritance) CopyFrom(source *guestconfig.Config) {
	h.Volumes.expectFrom(source)
	h.copied = guests.ValuesOfCopy(source)
}

// recordCopy takes the values from the new guest itself, because its source may have changed since it was read. The
// name and the description remain the source's, since the call that copies a guest sets them.
func (h *Inheritance) recordCopy(config *guestconfig.Config) {
	h.Volumes.expectFrom(config)
	source := h.copied
	if source == nil {
		return
	}
	h.copied = guests.ValuesOfCopy(config)
	for _, key := range []string{h.Kind.NameAttribute, "description"} {
		h.copied[key] = source[key]
	}
}

// Renew makes the guest's record forget keys that a reinstall takes from another image.
func (h *Inheritance) Renew(keys []string) { h.renewed = keys }

// save records what the lines of the plan replace.
func (h *Inheritance) save(ctx context.Context) {
	record := h.next(ctx)
	if record == nil {
		return
	}
	if guests.IsFromOwnBackup(h.Plan, h.Guest.VMID) { // The backup has the former values of the guest's own lines.
		record.ForgetMasked(h.Kind.Table)
	}
	guests.PrivateInheritance.Set(ctx, h.Private, record, h.Diags)
}

// next returns the record after the apply, or nil if it stays as it is.
func (h *Inheritance) next(ctx context.Context) *settings.Inheritance {
	table := h.Kind.Table
	lines := table.Lines(h.Decided.Applied, h.Plan)
	if !h.State.Exists() {
		start := settings.AtCreation
		if h.copied != nil {
			start = settings.AtCopy
		}
		return new(table.NewInheritance(start, h.copied, lines))
	}
	before := h.lastRead()
	if writes := h.writes(); len(writes) > 0 {
		before = writes[0].Before
	}
	if before == nil || len(before.Current) == 0 {
		return nil // The update has not come to read the guest.
	}
	edit := settings.Edit{Applied: h.Applied, State: h.State, Lines: lines, Guest: guests.EffectiveValues(before)}
	if h.IsAsCopied() { // The creation may have written any line, and has recorded what it could.
		edit.Applied, edit.State = h.Decided.Applied, h.Plan
	}
	var record settings.Inheritance
	if h.record != nil {
		record = h.record.Clone()
	} else {
		record = h.startLate(ctx, edit, before)
	}
	record.Add(edit)
	record.ForgetKeys(lines, h.renewed)
	if h.Configured {
		record.Settle(table, lines, table.Lines(h.Applied, h.State), h.Decided.Baseline)
	}
	return &record
}

// startLate starts the record of a guest that has lines already. What they have replaced is not known. The same
// goes for an added line that the guest already follows, unless its source does too: a killed update may have written it.
func (h *Inheritance) startLate(ctx context.Context, edit settings.Edit, before *guestconfig.Config) settings.Inheritance {
	start := settings.AtUpdate
	if h.isImported && !h.IsAsCopied() {
		start = settings.AtImport
	}
	record, earlier := h.Kind.Table.NewInheritance(start, edit.Guest, settings.Omissions{}), h.Kind.Table.Lines(edit.Applied, edit.State)
	unrecorded := slices.Concat(earlier.Devices, earlier.Settings)
	if doubtful := slices.DeleteFunc(edit.AddedLines(), func(line settings.Omission) bool { return !edit.MayBeOwnWrite(line) }); len(doubtful) > 0 {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readBackTimeout)
		defer cancel()
		name, guest := h.Kind.SourceName(h.Managed, h.State), h.Kind.Resembling(before, h.Plan, h.Decided.Applied)
		source, _ := h.Kind.ReadSource(ctx, h.Client, h.State, name, h.Guest.Node, guest) // Without it, the lines stay unrecorded.
		unrecorded = append(unrecorded, slices.DeleteFunc(doubtful, func(line settings.Omission) bool { return edit.IsInherited(line, source.Values) })...)
	}
	for _, line := range unrecorded {
		record.Unrecorded[line.Unit()] = true
	}
	return record
}

// forgetIgnored keeps the values that only ignore_changes has put into the plan's configuration from counting as
// applied, so that deleting ignore_changes reverts none of them. written has the paths that the user has configured.
func (h *Inheritance) forgetIgnored(written func() settings.Applied) {
	added := h.Kind.ConfiguredPaths(h.State) // The CLI takes such values from the state.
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

// load reads the record of an update.
func (h *Inheritance) load(ctx context.Context, private tfbase.PrivateReader) {
	h.record = guests.PrivateInheritance.Get(ctx, private, h.Diags)
	h.isImported = guests.PrivateImported.Get(ctx, private, h.Diags) || h.Kind.WasImported(h.State)
}
