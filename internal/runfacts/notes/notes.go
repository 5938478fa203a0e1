package notes

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// Store is where notes are kept. The zero value follows the environment.
type Store struct {
	// TempDir replaces the system's temporary directory, and DataDir the CLI's data directory.
	TempDir, DataDir string
	// Command identifies the CLI command whose provider blocks share what they plan to create. It is "" if
	// there are no other processes.
	Command string
	// State keeps the notes of other states apart.
	State State
}

type storeKey struct{}

// WithStore returns a context in which a provider is configured with other directories than the
// environment's. Tests use it to imitate another machine.
func WithStore(ctx context.Context, s Store) context.Context {
	return context.WithValue(ctx, storeKey{}, s)
}

// StoreOf returns the store for a provider that is being configured.
func StoreOf(ctx context.Context) Store {
	s, _ := ctx.Value(storeKey{}).(Store)
	return s
}

const prefix = "terraform-provider-proxmox"

func (s Store) tempDir() string { return cmp.Or(s.TempDir, os.TempDir()) }

func (s Store) dataDir() string { return cmp.Or(s.DataDir, os.Getenv("TF_DATA_DIR"), ".terraform") }

// places returns the files of a note, whose directories need not exist.
func (s Store) places(kind Kind, fact string) []string {
	state := s.State
	if kind.OfCommand {
		state = State{}
	}
	all := []string{kind.file(filepath.Join(s.tempDir(), fmt.Sprint(prefix, "-", os.Getuid())), state, fact)}
	if !kind.InDataDir {
		return all
	}
	data := s.dataDir()
	if filepath.IsLocal(data) { // It is this directory's own, and may be copied to another path with a saved plan.
		state.dir = ""
	}
	if _, err := os.Stat(data); err == nil {
		all = append(all, kind.file(filepath.Join(data, prefix), state, fact))
	}
	return all
}

// file hashes the fact, which may contain secrets.
func (k Kind) file(directory string, state State, fact string) string {
	return filepath.Join(directory, fmt.Sprintf("%s-%x", k.Name, sha256.Sum256([]byte(state.dir+state.name+fact))))
}

// Add records a fact. It returns an error if no directory has the note afterward.
func (s Store) Add(kind Kind, fact string) error { return s.Put(kind, fact, nil) }

// Trouble returns why the temporary directory keeps no notes, with the way out, or "" if it does.
func (s Store) Trouble() string {
	err := s.Add(Planned, s.Command)
	if err == nil {
		return ""
	}
	return fmt.Sprintf("The provider cannot use the directory for its notes: %v. Remove that directory, or set TMPDIR (TMP on Windows) "+
		"to a writable directory of your own, and run the command again.", err)
}

// Put is like [Store.Add] for a note with content, which must have no secret.
func (s Store) Put(kind Kind, fact string, content []byte) error {
	return s.write(kind, fact, content, os.O_TRUNC)
}

// Append is like [Store.Put], but keeps what any process has written so far.
func (s Store) Append(kind Kind, fact string, content []byte) error {
	return s.write(kind, fact, content, os.O_APPEND)
}

func (s Store) write(kind Kind, fact string, content []byte, mode int) error {
	var failures []error
	all := s.places(kind, fact)
	for _, path := range all {
		if err := kind.write(path, content, mode); err != nil {
			failures = append(failures, err)
		}
	}
	if len(failures) < len(all) {
		return nil
	}
	return errors.Join(failures...)
}

func (k Kind) write(path string, content []byte, mode int) error {
	directory := filepath.Dir(path)
	if err := os.MkdirAll(directory, 0o700); err != nil {
		return err
	}
	if err := checkDirectory(directory); err != nil {
		return err
	}
	k.sweep(directory)
	file, err := os.OpenFile(filepath.Clean(path), os.O_WRONLY|os.O_CREATE|mode, 0o600) // This renews an existing note.
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	return errors.Join(err, file.Close())
}

// Content returns the content of a note, or nil if there is none. It prefers the data directory's, which has come with the plan.
func (s Store) Content(kind Kind, fact string) []byte {
	for _, file := range slices.Backward(s.files(kind, fact)) {
		if content, err := os.ReadFile(file); err == nil && kind.isValid(file) { //nolint:gosec // Its name is a digest.
			return content
		}
	}
	return nil
}

// Has reports whether any process has recorded a fact.
func (s Store) Has(kind Kind, fact string) bool {
	return slices.ContainsFunc(s.files(kind, fact), kind.isValid)
}

// Take removes a fact, and reports whether it was recorded. Of several processes only one takes it.
func (s Store) Take(kind Kind, fact string) (taken bool) {
	for _, file := range s.files(kind, fact) {
		valid := kind.isValid(file)
		if os.Remove(file) == nil && valid {
			taken = true
		}
	}
	return taken
}

// files returns the trusted places at which a note may be.
func (s Store) files(kind Kind, fact string) []string {
	return slices.DeleteFunc(s.places(kind, fact), func(file string) bool { return checkDirectory(filepath.Dir(file)) != nil })
}

// checkDirectory returns an error if another user could add or remove notes in a directory.
func checkDirectory(directory string) error {
	info, err := os.Lstat(directory)
	switch {
	case err != nil:
		return err
	case !info.IsDir():
		return fmt.Errorf("%s is a file or a symbolic link, not a directory", directory)
	case !isPrivate(info):
		return fmt.Errorf("%s belongs to another user, or others can write to it", directory)
	}
	return nil
}

// swept has the directories and kinds whose expired notes this process has deleted.
var swept sync.Map

// sweep deletes expired notes, once per process.
func (k Kind) sweep(directory string) {
	if _, done := swept.LoadOrStore(filepath.Join(directory, k.Name), true); done {
		return
	}
	entries, _ := os.ReadDir(directory) // The write that follows reports a directory that is unusable.
	for _, entry := range entries {
		if file := filepath.Join(directory, entry.Name()); strings.HasPrefix(entry.Name(), k.Name+"-") && !k.isValid(file) {
			_ = os.Remove(file)
		}
	}
}

func (k Kind) isValid(file string) bool {
	info, err := os.Lstat(file)
	return err == nil && (k.TTL == 0 || time.Since(info.ModTime()) < k.TTL)
}
