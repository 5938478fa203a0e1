package successor

import (
	"context"
	"testing"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// destroyCase is the destroy of an old guest, which is "deposed", "removed" or neither: see also [newScene].
type destroyCase struct {
	old    string
	others inPVE
	// recorded are the successors from earlier runs, and toCreate the names of those that the plan creates.
	recorded []Guest
	toCreate []string
	// created are the guests that this run has provisioned so far.
	created []*Candidate

	// keptFor is a part of the error, or "" if the guest may be destroyed.
	keptFor string
}

func (c destroyCase) scene(t *testing.T) *scene {
	t.Helper()
	s := newScene(t, c.old, c.others, c.recorded)
	if hasWord(c.old, "deposed") {
		s.resource.Data.Run().RecordDestroyed(run.GuestID(oldVMID))
	}
	if hasWord(c.old, "removed") || c.toCreate != nil {
		guests.PlannedRemoval.Set(t.Context(), s.plan.Private, append([]string{}, c.toCreate...), &s.plan.Diagnostics)
	}
	for _, candidate := range c.created {
		candidate.Kind = s.resource.Kind
		RecordCreated(s.resource.Data.Facts, candidate)
	}
	return s
}

func destroyInScenes(t *testing.T, cases map[string]destroyCase) {
	t.Helper()
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test.scene(t).wantKept(t, test.keptFor)
		})
	}
}

// createdReady and createdUnfinished return one guest that the run has created.
func createdReady(vmid int, name, group string) []*Candidate {
	created := &Candidate{Guest: guestNamed(vmid, name), Group: group}
	if group != "" {
		created.Check = func(context.Context) string { return "" }
	}
	return []*Candidate{created}
}

func createdUnfinished(vmid int, name string) []*Candidate {
	return []*Candidate{{Guest: guestNamed(vmid, name), Unfinished: "It is unfinished"}}
}

func TestWhichDestroysWaitForASuccessor(t *testing.T) {
	t.Parallel()
	green, isOff := []Guest{guestNamed(110, "green")}, inPVE{110: "green stopped"}
	destroyInScenes(t, map[string]destroyCase{
		"a deposed guest":                        {old: "deposed", recorded: green, others: isOff, keptFor: reasonStopped},
		"a removed guest":                        {old: "removed", recorded: green, others: isOff, keptFor: reasonStopped},
		"not one that is destroyed first":        {recorded: green, others: isOff},
		"not a removed guest that never worked":  {old: "removed unfinished", recorded: green, others: isOff},
		"not a deposed guest in a destroy":       {old: "deposed destroy", recorded: green, others: isOff},
		"not a deposed guest in a saved destroy": {old: "deposed saved-destroy", recorded: green, others: isOff},
		"not a removed guest in a destroy":       {old: "removed destroy", created: createdUnfinished(110, "blue")},
		"no guest waits for itself":              {old: "deposed", created: createdUnfinished(oldVMID, "blue")},
	})
}

func TestDeposedGuestStaysIfTheGuestsCannotBeListed(t *testing.T) {
	t.Parallel()
	s := destroyCase{old: "deposed"}.scene(t)
	s.cluster["/cluster/resources"] = sceneFailure
	s.wantKept(t, "injected failure")
}

func TestRejectedDestroyRecordsItsSuccessorUntilTheGuestStays(t *testing.T) {
	t.Parallel()
	s := destroyCase{old: "removed", created: createdUnfinished(110, "blue")}.scene(t)
	s.wantKept(t, "VM 110")
	s.wantRecorded(t, []Guest{guestNamed(110, "blue")})
	Forget(t.Context(), s.plan.Private, &s.plan.Diagnostics)
	s.wantRecorded(t, nil)
}

func TestFailedCreationStandsOnlyForTheSuccessorOfItsName(t *testing.T) {
	t.Parallel()
	both := []Guest{{Name: "red"}, {Name: "green"}}
	failed := &Candidate{Guest: both[0], HasFailed: true, Unfinished: "Its creation has failed"}
	s := destroyCase{old: "removed", recorded: both, created: []*Candidate{failed}}.scene(t)
	s.wantKept(t, `the new VM "green"`)
	s.wantRecorded(t, both)
}

func TestRecordedSuccessorBesideTheGuestsOfThisRun(t *testing.T) {
	t.Parallel()
	unborn, green, deleted := []Guest{{Name: "green"}}, []Guest{guestNamed(110, "green")}, []Guest{guestNamed(deletedVMID, "green")}
	isOff, again := inPVE{110: "green stopped"}, []string{"green"}
	destroyInScenes(t, map[string]destroyCase{
		"it is created at last":         {old: "removed", recorded: unborn, created: createdReady(111, "green", "")},
		"another guest is created":      {old: "removed", recorded: unborn, created: createdReady(111, "blue", ""), keptFor: reasonNotCreated},
		"it is created again":           {old: "removed", recorded: deleted, toCreate: again, created: createdReady(111, "green", "")},
		"it is yet to be created again": {old: "removed", recorded: deleted, toCreate: again, keptFor: reasonNotCreated},
		"the CLI orders that creation":  {old: "deposed", recorded: deleted, toCreate: again},
		"this run has finished it":      {old: "removed", recorded: green, others: isOff, created: createdReady(110, "green", "")},
		"a namesake is created":         {old: "removed", recorded: green, others: isOff, created: createdReady(111, "green", ""), keptFor: reasonStopped},
	})
}

func TestRecordedSuccessorThatWasDeleted(t *testing.T) {
	t.Parallel()
	deleted, namesake := []Guest{guestNamed(deletedVMID, "green")}, inPVE{110: "green stopped"}
	destroyInScenes(t, map[string]destroyCase{
		"nothing replaces it":               {old: "removed", recorded: deleted},
		"a stopped guest has its name":      {old: "removed", recorded: deleted, others: namesake, keptFor: "Another guest has taken its name"},
		"a deposed guest ignores that name": {old: "deposed", recorded: deleted, others: namesake},
		"it had no name":                    {old: "removed", recorded: []Guest{guestNamed(deletedVMID, "")}},
	})
}

func TestOnlyAManagedNamesakeIsTheSuccessorWithoutAVMID(t *testing.T) {
	t.Parallel()
	green := []Guest{{Name: "green"}}
	destroyInScenes(t, map[string]destroyCase{
		"a managed VM":            {old: "removed", recorded: green, others: inPVE{110: "green"}},
		"an unmarked VM":          {old: "removed", recorded: green, others: inPVE{110: "green unmarked"}, keptFor: reasonNotCreated},
		"a container":             {old: "removed", recorded: green, others: inPVE{110: "green container"}, keptFor: reasonNotCreated},
		"a VM outside the range":  {old: "removed", recorded: green, others: inPVE{outsideVMID: "green"}, keptFor: reasonNotCreated},
		"a VM with another name":  {old: "removed", recorded: green, others: inPVE{110: "red unreported"}, keptFor: reasonNotCreated},
		"an unreadable VM":        {old: "removed", recorded: green, others: inPVE{110: "green unreadable"}, keptFor: reasonUnreadable},
		"the old guest itself":    {old: "removed", recorded: []Guest{{Name: "blue"}}, keptFor: reasonNotCreated},
		"its name was not known":  {old: "removed", recorded: []Guest{{}}, keptFor: "check it yourself"},
		"one of two does not run": {old: "removed", recorded: green, others: inPVE{110: "green", 111: "green stopped"}, keptFor: reasonStopped},
	})
}

func TestRecordedSuccessorHasToServe(t *testing.T) {
	t.Parallel()
	const cannotRun = "differ from those of the old guest"
	green := []Guest{{VMID: 110, UID: uidOf(110), Name: "green", WaitFor: "agent"}}
	unchecked := func(name string) []Guest { return []Guest{{VMID: 110, UID: uidOf(110), Name: name, IsUnchecked: true}} }
	destroyInScenes(t, map[string]destroyCase{
		"it serves":                        {old: "removed", recorded: green, others: inPVE{110: "green"}},
		"it is still starting":             {old: "removed", recorded: green, others: inPVE{110: "green starting"}, keptFor: "has not finished starting"},
		"it fails wait_for":                {old: "removed", recorded: green, others: inPVE{110: "green failing"}, keptFor: `does not pass wait_for = "agent"`},
		"its apply has run its checks":     {old: "removed app", recorded: green, others: inPVE{110: "green app own-checks"}},
		"it fails the checks that are due": {old: "removed app", recorded: unchecked("green"), others: inPVE{110: "green app same-checks failing"}, keptFor: "has not passed the checks"},
		"its checks cannot be run":         {old: "removed app", recorded: unchecked("green"), others: inPVE{110: "green app own-checks"}, keptFor: cannotRun},
		"it has no checks":                 {old: "removed app", recorded: unchecked("green"), others: inPVE{110: "green app"}},
		"a namesake in the group":          {old: "removed app", recorded: unchecked("blue"), others: inPVE{110: "blue app own-checks"}},
		"a namesake in another group":      {old: "removed app", recorded: unchecked("blue"), others: inPVE{110: "blue other own-checks"}, keptFor: cannotRun},
	})
}

func TestDeposedMemberWaitsForItsGroup(t *testing.T) {
	t.Parallel()
	halted := inPVE{110: "green app not-ready"}
	destroyInScenes(t, map[string]destroyCase{
		"a member is not ready":         {old: "deposed app", others: halted, keptFor: `VM 110 "green" on pve1`},
		"it is an unmanaged copy":       {old: "deposed app", others: inPVE{110: "green app not-ready unmarked"}},
		"a member has its own checks":   {old: "deposed app", others: inPVE{110: "green app own-checks"}, keptFor: reasonOwnChecks},
		"a namesake has passed those":   {old: "deposed app", others: inPVE{110: "blue app own-checks"}},
		"two missing names do not pair": {old: "deposed app nameless", others: inPVE{110: "green app unreported", 111: "red app stopped"}, keptFor: "it is stopped"},

		"a new member is ready":                {old: "deposed app", others: halted, created: createdReady(111, "red", "app"), keptFor: reasonNotSeenReady},
		"it replaces an unfinished guest":      {old: "deposed app unfinished", others: halted, created: createdReady(111, "red", "app")},
		"it replaces a guest that has failed":  {old: "deposed app not-ready", others: halted, created: createdReady(111, "red", "app")},
		"the new member is in another group":   {old: "deposed app not-ready", others: halted, created: createdReady(111, "red", "other"), keptFor: reasonNotSeenReady},
		"the group has another broken old one": {old: "deposed app", others: inPVE{110: "green app stopped"}, created: createdReady(111, "red", "app")},
	})
}

func TestDeposedGuestWaitsForAnotherGroup(t *testing.T) {
	t.Parallel()
	const halted = "green other not-ready"
	destroyInScenes(t, map[string]destroyCase{
		"a member is not ready":              {old: "deposed", others: inPVE{110: halted}, keptFor: reasonNotSeenReady},
		"this run has made the successor":    {old: "deposed", others: inPVE{110: halted}, created: createdReady(111, "red", "")},
		"a namesake is the successor":        {old: "deposed", others: inPVE{110: halted, 111: "blue"}},
		"a container is no namesake":         {old: "deposed", others: inPVE{110: halted, 111: "blue container"}, keptFor: reasonNotSeenReady},
		"a template is no namesake":          {old: "deposed", others: inPVE{110: halted, 111: "blue template"}, keptFor: reasonNotSeenReady},
		"no namesake is outside the range":   {old: "deposed", others: inPVE{110: halted, outsideVMID: "blue"}, keptFor: reasonNotSeenReady},
		"an unrelated member is stopped":     {old: "deposed", others: inPVE{110: "green other stopped"}},
		"only a copy is tagged as not ready": {old: "deposed", others: inPVE{110: halted + " unmarked", 111: "red other stopped"}},
		"a namesake has its own checks":      {old: "deposed", others: inPVE{110: "blue other own-checks"}, keptFor: reasonOwnChecks},
	})
}

func TestNamelessMemberThatIsScaledAwayHasNoSuccessor(t *testing.T) {
	t.Parallel()
	s := destroyCase{old: "deposed app nameless", others: inPVE{110: "green app stopped"}}.scene(t)
	runfacts.Of[rolling.Run](s.resource.Data.Facts).Depart(rolling.Policy{Group: "app"}, proxmox.Guest{VMID: deletedVMID})()
	s.wantKept(t, "")
}
