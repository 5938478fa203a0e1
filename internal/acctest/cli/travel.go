package cli

import (
	"errors"
	"os"
	"path/filepath"
)

// TempDirOf returns the temporary directory of a workspace with [Options.SavedPlansTravel].
func TempDirOf(workspace string) string { return filepath.Join(workspace, "tmp") }

// StayOnOneMachine applies saved plans with the files that their plans have left.
func (w *Workspace) StayOnOneMachine() { w.travels = false }

// travel removes the provider's local files before a command that applies a saved plan. The rest of
// .terraform is what init would create again.
func (w *Workspace) travel(args []string) error {
	if !w.travels || args[0] != "apply" || !isFile(filepath.Join(w.dir, args[len(args)-1])) {
		return nil
	}
	left, err := filepath.Glob(filepath.Join(TempDirOf(w.dir), "*"))
	for _, file := range append(left, filepath.Join(w.dir, ".terraform", "terraform-provider-proxmox")) {
		err = errors.Join(err, os.RemoveAll(file))
	}
	return err
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
