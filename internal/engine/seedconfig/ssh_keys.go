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
	seen := map[string]bool{}
	for _, key := range other.knownKeys() {
		seen[key.encoded] = true
	}
	var names []string
	for _, key := range l.knownKeys() {
		if !seen[key.encoded] {
			seen[key.encoded], names = true, append(names, key.String())
		}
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
