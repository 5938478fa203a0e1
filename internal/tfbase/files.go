package tfbase

import "terraform-provider-proxmox/internal/runfacts"

// Files is what only the configuration's files show, because the CLI plans it later or never sends it.
// It may decide whether a plan warns or a destroy waits, but not what is planned. Package keycheck documents the methods.
type Files interface {
	MayForget(types ...string) bool
	HasDependent(guestType, guestName, dependentType, reference string, arguments map[string]string) bool
	MayCreateFirst(resourceType string, arguments map[string]string) bool
	Succeeds(guestType, oldName, newName string) (may, must bool)
	MaySet(resourceType string, arguments map[string]string, name string) bool
	MayReferTo(dependentType string, dependent map[string]string, resourceType string, arguments map[string]string) bool
}

var files runfacts.Map[struct{}, func() (Files, error)]

// DeclareFiles tells a run how to read its files.
func DeclareFiles(facts *runfacts.Store, load func() (Files, error)) {
	files.Put(facts, struct{}{}, load)
}

// Files reads the configuration's files, once for the run. Files that cannot be read show nothing.
func (d *ProviderData) Files() Files {
	if load, isDeclared := files.Get(d.Facts, struct{}{}); isDeclared {
		if found, err := load(); err == nil {
			return found
		}
	}
	return noFiles{}
}

type noFiles struct{}

func (noFiles) MayForget(...string) bool { return false }

func (noFiles) HasDependent(_, _, _, _ string, _ map[string]string) bool { return false }

func (noFiles) MayReferTo(string, map[string]string, string, map[string]string) bool { return false }

func (noFiles) Succeeds(_, _, _ string) (may, must bool) { return false, false }

func (noFiles) MaySet(string, map[string]string, string) bool { return false }

func (noFiles) MayCreateFirst(string, map[string]string) bool { return false }
