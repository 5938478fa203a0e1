package guests

import "terraform-provider-proxmox/internal/engine/settings"

// Rebuild is the decision to give a guest another system in place, by a reinstall or a restore. It is zero for any other
// update. The apply carries it out in guestapply/rebuild.go.
type Rebuild struct {
	Source RebuildSource
	Step   RebuildStep
	// Digest identifies the source in the guest's marker. A container's reinstall has none.
	Digest string `json:",omitempty"`
	// Backup is the backup that a container is restored from. An unfinished restore may have another than the
	// configuration.
	Backup string `json:",omitempty"`
}

// RebuildSource is where the system comes from.
type RebuildSource int

const (
	// FromImage is a reinstall from a template or an image.
	FromImage RebuildSource = iota
	// FromBackup is a restore in place.
	FromBackup
	// FromOldVolumes takes back an unfinished rebuild.
	FromOldVolumes
)

// RebuildStep is how much of a rebuild is left to the update.
type RebuildStep int

const (
	// MayBegin is only planned: an unknown value decides, and the plan during the apply knows it.
	MayBegin RebuildStep = iota + 1
	// Begins is a whole rebuild.
	Begins
	// Resumes goes on with an earlier run's rebuild, and gives the guest other volumes than its state has.
	Resumes
	// Finishes only ends an earlier run's rebuild: the guest keeps the system that it has.
	Finishes
	// Aborts removes what an earlier run has staged for a container. The rest is an ordinary update.
	Aborts
)

// Runs reports whether the update is, or may be, a rebuild.
func (r Rebuild) Runs() bool { return r.Step != 0 && r.Step != Aborts }

// IsNew reports whether the update begins a rebuild, or may do so.
func (r Rebuild) IsNew() bool { return r.Step == MayBegin || r.Step == Begins }

// Exchanges reports whether the guest is certain to get other volumes.
func (r Rebuild) Exchanges() bool { return r.Step == Begins || r.Step == Resumes }

// Restores reports whether the system comes from a backup.
func (r Rebuild) Restores() bool { return r.Source == FromBackup }

// Noun returns "restore" or "reinstall".
func (r Rebuild) Noun() string {
	if r.Restores() {
		return "restore"
	}
	return "reinstall"
}

// Returns reports whether the guest gets its old volumes back.
func (r Rebuild) Returns() bool { return r.Source == FromOldVolumes }

// RollsBack reports whether reinstall.rollback is set.
func RollsBack(d settings.Document) bool { return settings.IsTrue(d.Reinstall()["rollback"]) }
