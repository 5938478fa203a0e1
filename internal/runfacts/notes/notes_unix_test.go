//go:build unix

package notes

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newStore returns a store without a data directory, and its one directory of notes.
func newStore(t *testing.T) (s Store, directory string) {
	t.Helper()
	temp := t.TempDir()
	return Store{TempDir: temp, DataDir: filepath.Join(temp, "none")}, filepath.Join(temp, fmt.Sprint("terraform-provider-proxmox-", os.Getuid()))
}

func TestNoteLastsUntilItIsTakenOrExpires(t *testing.T) {
	t.Parallel()
	for _, kind := range Kinds {
		s, directory := newStore(t)
		must(t, s.Add(kind, "fact"))
		if !s.Has(kind, "fact") || s.Has(kind, "other") || !s.Take(kind, "fact") || s.Take(kind, "fact") {
			t.Errorf("%s: a note must be found, and be taken once", kind.Name)
		}
		must(t, s.Add(kind, "fact"))
		old := time.Now().Add(-15 * day)
		must(t, os.Chtimes(kind.file(directory, State{}, "fact"), old, old))
		if got := s.Has(kind, "fact"); got != (kind == Receipt) {
			t.Errorf("%s: an old note is valid: %t", kind.Name, got)
		}
		if must(t, s.Add(kind, "fact")); !s.Has(kind, "fact") {
			t.Errorf("%s: the note is not renewed", kind.Name)
		}
	}
}

func TestExpiredNotesAreDeleted(t *testing.T) {
	t.Parallel()
	s, directory := newStore(t)
	must(t, os.Mkdir(directory, 0o700))
	for _, kind := range []Kind{VMID, Receipt} {
		must(t, os.WriteFile(kind.file(directory, State{}, "old"), nil, 0o600))
		must(t, os.Chtimes(kind.file(directory, State{}, "old"), time.Time{}, time.Now().Add(-15*day)))
	}
	must(t, s.Add(VMID, "new"))
	if left, _ := os.ReadDir(directory); len(left) != 2 || !s.Has(Receipt, "old") {
		t.Errorf("got %v, want the receipt and the new note", left)
	}
}

func TestNotesOfReleasesAreHonored(t *testing.T) {
	t.Parallel()
	s, directory := newStore(t)
	s.DataDir = t.TempDir()
	inData, hash := filepath.Join(s.DataDir, "terraform-provider-proxmox"), fmt.Sprintf("-%x", sha256.Sum256([]byte("fact")))
	for file, kind := range map[string]Kind{
		directory + "/planned" + hash: Planned,
		directory + "/vmid" + hash:    VMID, inData + "/vmid" + hash: VMID,
		directory + "/command" + hash: Command, inData + "/command" + hash: Command,
		directory + "/group" + hash: Group, inData + "/group" + hash: Group,
	} {
		must(t, os.MkdirAll(filepath.Dir(file), 0o700))
		must(t, os.WriteFile(file, nil, 0o600))
		if !s.Take(kind, "fact") || s.Has(kind, "fact") {
			t.Errorf("%s is not taken", file)
		}
	}
}

func TestOnlyAPrivateDirectoryIsTrusted(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(directory string) error{
		"writable by the group": func(directory string) error { return os.Chmod(directory, 0o770) },
		"writable by all":       func(directory string) error { return os.Chmod(directory, 0o707) },
		"a link": func(directory string) error {
			must(t, os.Rename(directory, directory+"-target"))
			return os.Symlink(directory+"-target", directory)
		},
	} {
		s, directory := newStore(t)
		must(t, s.Add(Command, "fact"))
		must(t, spoil(directory))
		if s.Has(Command, "fact") || s.Take(Command, "fact") || s.Add(Command, "other") == nil {
			t.Errorf("a directory that is %s is used", name)
		}
		if s.DataDir = t.TempDir(); s.Add(Command, "other") != nil || !s.Has(Command, "other") {
			t.Errorf("beside a directory that is %s, the data directory is not used", name)
		}
	}
}

type ownedBy struct {
	fs.FileInfo
	uid uint32
}

func (o ownedBy) Sys() any { return &syscall.Stat_t{Uid: o.uid} }

func TestDirectoryOfAnotherUserIsNotPrivate(t *testing.T) {
	t.Parallel()
	s, directory := newStore(t)
	must(t, s.Add(VMID, "fact"))
	info, err := os.Lstat(directory)
	must(t, err)
	if me := uint32(os.Geteuid()); !isPrivate(ownedBy{info, me}) || isPrivate(ownedBy{info, me + 1}) {
		t.Error("only the user's own directory is private")
	}
}
