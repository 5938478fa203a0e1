package guestapply

import (
	"context"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// heritage is what an apply knows for the guest's [settings.Inheritance].
type heritage struct {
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
func (a *Apply) CopyFrom(source *guestconfig.Config) {
	a.Volumes.expectFrom(source)
	a.heritage.copied = guests.ValuesOfCopy(source)
}

// recordCopy takes the values from the new guest itself, because its source may have changed since it was read. The
// name and the description remain the source's, since the call that copies a guest sets them.
func (a *Apply) recordCopy(config *guestconfig.Config) {
	a.Volumes.expectFrom(config)
	source := a.heritage.copied
	if source == nil {
		return
	}
	a.heritage.copied = guests.ValuesOfCopy(config)
	for _, key := range []string{a.Kind.NameAttribute, "description"} {
		a.heritage.copied[key] = source[key]
	}
}

// Renew makes the guest's record forget keys that a reinstall takes from another image.
func (a *Apply) Renew(keys []string) { a.heritage.renewed = keys }

// saveInheritance records what the lines of the plan replace.
func (a *Apply) saveInheritance(ctx context.Context) {
	table := a.Kind.Table
	lines := table.Lines(a.Decided.Applied, a.Plan)
	if !a.State.Exists() {
		start := settings.AtCreation
		if a.heritage.copied != nil {
			start = settings.AtCopy
		}
		guests.PrivateInheritance.Set(ctx, a.Private, new(table.NewInheritance(start, a.heritage.copied, lines)), a.Diags)
		return
	}
	before := a.lastRead()
	if writes := a.writes(); len(writes) > 0 {
		before = writes[0].Before
	}
	if before == nil || len(before.Current) == 0 {
		return // The update has not come to read the guest.
	}
	edit := settings.Edit{Applied: a.Applied, State: a.State, Lines: lines, Guest: guests.EffectiveValues(before)}
	if a.isNew() { // The creation may have written any line, and has recorded what it could.
		edit.Applied, edit.State = a.Decided.Applied, a.Plan
	}
	var record settings.Inheritance
	if a.heritage.record != nil {
		record = a.heritage.record.Clone()
	} else {
		record = a.lateInheritance(ctx, edit, before)
	}
	record.Add(edit)
	record.ForgetKeys(lines, a.heritage.renewed)
	if a.Configured {
		record.Settle(table, lines, table.Lines(a.Applied, a.State), a.Decided.Baseline)
	}
	guests.PrivateInheritance.Set(ctx, a.Private, &record, a.Diags)
}

// lateInheritance starts the record of a guest that has lines already. What they have replaced is not known. The same
// goes for an added line that the guest already follows, unless its source does too: a killed update may have written it.
func (a *Apply) lateInheritance(ctx context.Context, edit settings.Edit, before *guestconfig.Config) settings.Inheritance {
	start := settings.AtUpdate
	if a.heritage.isImported && !a.isNew() {
		start = settings.AtImport
	}
	record, earlier := a.Kind.Table.NewInheritance(start, edit.Guest, settings.Omissions{}), a.Kind.Table.Lines(edit.Applied, edit.State)
	unrecorded := slices.Concat(earlier.Devices, earlier.Settings)
	if doubtful := slices.DeleteFunc(edit.AddedLines(), func(line settings.Omission) bool { return !edit.MayBeOwnWrite(line) }); len(doubtful) > 0 {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readBackTimeout)
		defer cancel()
		name, guest := a.Kind.SourceName(a.Managed, a.State), a.Kind.Resembling(before, a.Plan, a.Decided.Applied)
		source, _ := a.Kind.ReadSource(ctx, a.Client, a.State, name, a.Guest.Node, guest) // Without it, the lines stay unrecorded.
		unrecorded = append(unrecorded, slices.DeleteFunc(doubtful, func(line settings.Omission) bool { return edit.IsInherited(line, source.Values) })...)
	}
	for _, line := range unrecorded {
		record.Unrecorded[line.Unit()] = true
	}
	return record
}

// forgetIgnored keeps the values that only ignore_changes has put into the plan's configuration from counting as
// applied, so that deleting ignore_changes reverts none of them. written has the paths that the user has configured.
func (a *Apply) forgetIgnored(written func() settings.Applied) {
	added := a.Kind.ConfiguredPaths(a.State) // The CLI takes such values from the state.
	maps.DeleteFunc(added, func(at string, _ bool) bool { return a.Applied[at] || !a.Decided.Applied[at] })
	if len(added) == 0 || a.Unprovisioned && !a.heritage.isImported {
		return
	}
	isWritten := written()
	maps.DeleteFunc(a.Decided.Applied, func(at string, _ bool) bool {
		at = strings.TrimSuffix(at, settings.EmptyMark)
		return added[at] && !isWritten[at]
	})
}
