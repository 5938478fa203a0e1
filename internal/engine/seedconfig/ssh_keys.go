package seedconfig

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/seed"
)

// encodedKey matches a public SSH key without its type, options and comment.
var encodedKey = lazyregexp.New(`\bAAAA[A-Za-z0-9+/]+=*`)

// An sshKey is a line of an authorized_keys file, in its parts.
type sshKey struct{ optionsAndType, encoded, comment string }

// String names a key by its end and its comment.
func (k sshKey) String() string {
	const shown = 12
	return strings.TrimSpace("…" + k.encoded[max(0, len(k.encoded)-shown):] + " " + k.comment)
}

func (k sshKey) line() string {
	return strings.TrimSpace(k.optionsAndType + " " + k.encoded + " " + k.comment)
}

// With returns the login with further SSH keys, which are lines of an authorized_keys file.
func (l Login) With(lines []string) Login {
	l.dataKeys = slices.Concat(l.dataKeys, lines)
	return l
}

// Split returns the lines of the known SSH keys of l, once each: those that other has too, and those that it lacks.
func (l Login) Split(other Login) (shared, beyond []string) {
	inOther, seen := map[string]bool{}, map[string]bool{}
	for _, key := range other.knownKeys() {
		inOther[key.encoded] = true
	}
	for _, key := range l.knownKeys() {
		switch {
		case seen[key.encoded]:
		case inOther[key.encoded]:
			shared = append(shared, key.line())
		default:
			beyond = append(beyond, key.line())
		}
		seen[key.encoded] = true
	}
	return shared, beyond
}

// FollowsKeys reports whether a guest with the seed applies a change of ssh_keys at its next boot.
func (m Model) FollowsKeys() bool {
	files, err := m.files()
	return err == nil && seed.CanFollowKeys(files)
}

// knownKeys returns the SSH keys that are known.
func (l Login) knownKeys() []sshKey {
	var keys []sshKey
	for line := range strings.Lines(strings.Join(slices.Concat(settings.KeyList.Items(l.Keys), l.dataKeys), "\n")) {
		line = strings.TrimSpace(line)
		if at := encodedKey.FindStringIndex(line); at != nil && !strings.HasPrefix(line, "#") {
			keys = append(keys, sshKey{strings.Join(strings.Fields(line[:at[0]]), " "), line[at[0]:at[1]], strings.TrimSpace(line[at[1]:])})
		}
	}
	return keys
}

// keysBeyond names the SSH keys of l that are not among the known keys of other.
func (l Login) keysBeyond(other Login) []string {
	_, beyond := l.Split(other)
	var names []string
	for _, key := range (Login{dataKeys: beyond}).knownKeys() {
		names = append(names, key.String())
	}
	return names
}

func (l Login) hidesKeys() bool { return isPartlyUnknown(l.Keys) || l.hidesData }

// RemovedIn names the SSH keys of l that a later login is known to lack.
func (l Login) RemovedIn(later Login) []string {
	if later.hidesKeys() {
		return nil
	}
	return l.keysBeyond(later)
}

// GrantsOtherThan reports whether l is known to have an SSH key that an earlier login lacks, or has with other options.
func (l Login) GrantsOtherThan(earlier Login) bool {
	known := map[sshKey]bool{}
	for _, key := range earlier.knownKeys() {
		known[sshKey{key.optionsAndType, key.encoded, ""}] = true
	}
	return slices.ContainsFunc(l.knownKeys(), func(key sshKey) bool { return !known[sshKey{key.optionsAndType, key.encoded, ""}] })
}

// StayingKeys names the SSH keys that the change is known to remove, and that stay valid in the guest.
func (b NextBoot) StayingKeys() []string { return b.onceOnly(b.Before).RemovedIn(b.After) }

// StayingKeys is [NextBoot.StayingKeys] for a changed seed image.
func (c Change) StayingKeys(ctx context.Context) []string {
	files, err := c.Config.files()
	if err != nil || c.Config.HasOtherLabel() || readsUserDataOnce(seed.SystemOf(files.UserData)) {
		return nil
	}
	return c.nextBoot(ctx, files).StayingKeys()
}
