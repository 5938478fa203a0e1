package vmmodel_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// installed returns a finished clone of a template, with two disks and reinstall set.
func installed(t *testing.T, template any, changes ...object) settings.Document {
	t.Helper()
	clone := object{"template": template, "provisioned": true, "reinstall": object{}, "devices": object{"scsi0": disk0, "scsi1": disk1}}
	return document(t, append([]object{clone}, changes...)...)
}

func importing(slot string, image any) object { return withDisk(slot, object{"import_from": image}) }

func TestWhichEditsReinstall(t *testing.T) {
	t.Parallel()
	clone, withImage := installed(t, 900), installed(t, 900, importing("scsi1", oldImage))
	triggered := func(trigger any) object { return object{"reinstall": object{"trigger": trigger}} }
	onlyNetwork := object{"devices": object{"net0": "virtio", "scsi1": disk1}}
	for name, test := range map[string]struct {
		state, config    settings.Document
		wanted, possible bool
	}{
		"none":                             {state: clone, config: clone},
		"another template":                 {state: clone, config: installed(t, 901), wanted: true},
		"an unknown template":              {state: clone, config: installed(t, protocol.Unknown), possible: true},
		"a template that was not found":    {state: clone, config: installed(t, 0)},
		"a template for an imported VM":    {state: installed(t, 0), config: clone},
		"an unfinished VM":                 {state: installed(t, 901, object{"provisioned": false}), config: clone},
		"another trigger":                  {state: installed(t, 0, triggered("1")), config: installed(t, 0, triggered("2")), wanted: true},
		"an unknown reinstall":             {state: clone, config: installed(t, 900, object{"reinstall": protocol.Unknown}), possible: true},
		"another image":                    {state: withImage, config: installed(t, 900, importing("scsi1", newImage)), wanted: true},
		"an unknown disk":                  {state: withImage, config: installed(t, 900, object{"disks": object{"scsi1": protocol.Unknown}}), possible: true},
		"unknown disks":                    {state: withImage, config: installed(t, 900, object{"disks": protocol.Unknown}), possible: true},
		"unknown disks without a source":   {state: installed(t, 900, onlyNetwork), config: installed(t, nil, object{"disks": protocol.Unknown})},
		"another image for a kept disk":    {state: withImage, config: installed(t, 900, importing("scsi1", newImage), keeping("scsi1"))},
		"an unknown image for a kept disk": {state: withImage, config: installed(t, 900, importing("scsi1", protocol.Unknown), keeping("scsi1"))},
		"an image instead of the template": {state: clone, config: installed(t, nil, importing("scsi0", newImage)), wanted: true},
		"an image beside the template":     {state: clone, config: installed(t, 900, importing("scsi0", newImage))},
		"a first image for a data disk":    {state: clone, config: installed(t, nil, importing("scsi1", newImage))},
		"a first image for an imported VM": {state: installed(t, 0), config: installed(t, nil, importing("scsi0", newImage))},
		"a first image for an empty disk":  {state: installed(t, nil), config: installed(t, nil, importing("scsi0", newImage))},
	} {
		var got vmmodel.ReinstallDecision
		got.Decide(test.config, test.config, test.state)
		if got.Wanted != test.wanted || got.Possible != test.possible {
			t.Errorf("%s: a reinstall is wanted: %t, and possible: %t", name, got.Wanted, got.Possible)
		}
	}
}

// The ways in which a plan continues an unfinished reinstall.
const (
	finishes = "finishes with the new disks"
	reverts  = "returns to the old disks"
	erases   = "installs new disks"
	mayErase = "may install new disks"
	leaves   = "leaves the disks"
)

func continuation(saved vmmodel.ReinstallPrivate, state, plan settings.Document) string {
	decision := vmmodel.ReinstallDecision{Unfinished: true, Saved: saved}
	decision.Decide(plan, plan, state)
	switch {
	case decision.Reverts(plan):
		return reverts
	case decision.ReplacesDisks(plan) && decision.Possible:
		return mayErase
	case decision.ReplacesDisks(plan):
		return erases
	case decision.HasSwapped(plan):
		return finishes
	}
	return leaves
}

// The unfinished reinstall leads from template 900 to 901.
func TestPlansAfterAnUnfinishedReinstall(t *testing.T) {
	t.Parallel()
	type saved = vmmodel.ReinstallPrivate
	old, current, third := installed(t, 900), installed(t, 901), installed(t, 902)
	oldKeeping, currentKeeping := installed(t, 900, keeping("scsi1")), installed(t, 901, keeping("scsi1"))
	from, source := vmmodel.SourceDigest(old), vmmodel.SourceDigest(current)
	swapped := saved{From: from, Source: source, Swapped: true}
	repeated := saved{From: vmmodel.SourceDigest(currentKeeping), Source: source, Swapped: true}
	// This reinstall has kept a disk that the VM has lost since, so no list of its disks gives that digest.
	lost := vmmodel.SourceDigest(installed(t, 901, keeping("scsi2")))
	ready := saved{From: from, Source: lost, Swapped: true, Kept: true}
	for name, test := range map[string]struct {
		saved       saved
		state, plan settings.Document
		want        string
	}{
		"the same source":                            {swapped, old, current, finishes},
		"the old source":                             {swapped, old, old, reverts},
		"the old source without reinstall":           {swapped, old, installed(t, 900, object{"reinstall": nil}), reverts},
		"the old source with another keep":           {swapped, old, oldKeeping, reverts},
		"the old template, an unknown trigger":       {swapped, old, installed(t, 900, object{"reinstall": object{"trigger": protocol.Unknown}}), mayErase},
		"a third source":                             {swapped, old, third, erases},
		"an unknown source":                          {swapped, old, installed(t, protocol.Unknown), mayErase},
		"another keep after a failure":               {swapped, old, currentKeeping, erases},
		"an unknown keep after a failure":            {swapped, old, installed(t, 901, object{"reinstall": object{"keep": protocol.Unknown}}), erases},
		"another keep after a success":               {swapped, current, currentKeeping, finishes},
		"an unknown keep after a success":            {swapped, current, installed(t, 901, object{"reinstall": object{"keep": protocol.Unknown}}), finishes},
		"another keep without a way back":            {saved{Source: source, Swapped: true}, old, currentKeeping, finishes},
		"the old source without a way back":          {saved{Source: source, Swapped: true}, old, old, erases},
		"the same source before the swap":            {saved{Source: source}, old, current, erases},
		"the old source before the swap":             {saved{Source: source}, old, old, leaves},
		"the old source before a second swap":        {saved{Source: source, Again: true}, old, old, erases},
		"the same source after a second swap":        {saved{Source: source, Again: true, Swapped: true}, old, current, finishes},
		"the old keep after a repetition":            {repeated, current, currentKeeping, reverts},
		"a third keep after a repetition":            {repeated, current, installed(t, 901, keeping("scsi0")), finishes},
		"a kept disk is gone":                        {ready, current, current, finishes},
		"a kept disk is gone, a third source":        {ready, current, third, erases},
		"the state may precede a failed swap":        {saved{From: from, Source: lost, Swapped: true}, third, third, erases},
		"the state may precede a second swap":        {saved{From: from, Source: lost, Swapped: true, Kept: true, Again: true}, third, third, erases},
		"the state may name old disks that are gone": {saved{Source: lost, Swapped: true, Kept: true}, old, old, erases},
		"the state names the old disks":              {ready, old, installed(t, 900, importing("scsi2", newImage)), erases},
		"a kept disk's image may be the old one": {
			swapped, installed(t, 901, importing("scsi1", newImage)), installed(t, 901, importing("scsi1", protocol.Unknown), keeping("scsi1")), mayErase,
		},
	} {
		if got := continuation(test.saved, test.state, test.plan); got != test.want {
			t.Errorf("%s: the plan %s, want one that %s", name, got, test.want)
		}
	}
}

func TestOldDisksThatAreLeftCauseNoReinstall(t *testing.T) {
	t.Parallel()
	state := installed(t, 901, importing("scsi1", oldImage), keeping("scsi1"))
	saved := vmmodel.ReinstallPrivate{From: vmmodel.SourceDigest(installed(t, 900)), Source: vmmodel.SourceDigest(state), Swapped: true, Again: true, Kept: true}
	for _, image := range []string{oldImage, newImage} {
		plan := installed(t, 901, importing("scsi1", image), keeping("scsi1"))
		decision := vmmodel.ReinstallDecision{Unfinished: true, Saved: saved}
		decision.Decide(plan, plan, state)
		if decision.Wanted || decision.KeptBySwap != nil {
			t.Errorf("with %s on the kept disk, the decision is %+v", image, decision)
		}
	}
}

func TestReinstallBeforeItsSwapRecordsTheNewKeep(t *testing.T) {
	t.Parallel()
	plan := installed(t, 901, keeping("scsi1"))
	decision := vmmodel.ReinstallDecision{Unfinished: true, Saved: vmmodel.ReinstallPrivate{Source: vmmodel.SourceDigest(installed(t, 901))}}
	decision.Decide(plan, plan, installed(t, 900))
	if got, want := decision.SourceOf(plan), vmmodel.SourceDigest(plan); got != want {
		t.Errorf("the marker gets the source %s, want %s", got, want)
	}
}

// The digest of the former source omits the image of its kept disk.
func TestWhichPlansNameAFormerSource(t *testing.T) {
	t.Parallel()
	image, keep := importing("scsi1", oldImage), keeping("scsi1")
	former, later := installed(t, 900, image, keep), installed(t, 901, image, keep)
	for name, test := range map[string]struct {
		state, plan settings.Document
		want        bool
	}{
		"the same":                             {later, former, true},
		"another template":                     {former, later, false},
		"an unknown trigger":                   {former, installed(t, 900, image, keep.With(t, "reinstall.trigger", protocol.Unknown)), false},
		"not kept, without an image":           {later, installed(t, 900), true},
		"not kept, with the same image":        {former, installed(t, 900, image), true},
		"not kept, with another image":         {former, installed(t, 900, importing("scsi1", newImage)), false},
		"not kept, with a later state's image": {later, installed(t, 900, image), false},
	} {
		decision := vmmodel.ReinstallDecision{Unfinished: true, Saved: vmmodel.ReinstallPrivate{Former: []string{vmmodel.SourceDigest(former)}}}
		decision.Decide(test.plan, test.plan, test.state)
		if got := decision.NamesFormerSource(test.plan, test.state); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestKeepIsKnownOnlyWithAllItsSlots(t *testing.T) {
	t.Parallel()
	known := keeping("scsi1", "scsi2")
	if !vmmodel.KnowsKeep(document(t, known)) {
		t.Error("a list of known slots is unknown")
	}
	for _, path := range []string{"reinstall", "reinstall.keep", "reinstall.keep[1]"} {
		if vmmodel.KnowsKeep(document(t, known.With(t, path, protocol.Unknown))) {
			t.Errorf("the list is known although %s is not", path)
		}
	}
}

func TestOnlyAVMThatAReinstallStoppedStartsAgain(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ unfinished, stopped, kept, want bool }{
		"no reinstall":                {},
		"it was running":              {unfinished: true, want: true},
		"it was stopped":              {unfinished: true, stopped: true},
		"only its old disks are left": {unfinished: true, kept: true},
	} {
		decision := vmmodel.ReinstallDecision{Unfinished: test.unfinished, Saved: vmmodel.ReinstallPrivate{Stopped: test.stopped, Kept: test.kept}}
		if got := decision.StartsAgain(); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
