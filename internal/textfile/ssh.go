package textfile

import (
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"terraform-provider-proxmox/internal/lazyregexp"
)

var (
	sshKeyStart = lazyregexp.New(`(ssh-(rsa|dss|ed25519)|ecdsa-sha2-nistp\d+)(-cert-v01)?(@openssh\.com)?[\s\p{Z}]+AAAA`)
	// sshOption matches the options that sshd(8) lists. The library takes any word before a key for one.
	sshOption = lazyregexp.New(`(?i)^(restrict|cert-authority|(no-)?((agent|port|x11)-forwarding|pty|user-rc|(touch|verify)-required)|` +
		`(command|environment|expiry-time|from|permitlisten|permitopen|principals|tunnel)=".*")$`)
	// keyAfterComment matches a comment that runs into a key, unlike a key that is commented out.
	keyAfterComment = lazyregexp.New(`^#.*[^#\t -](?:ssh-(?:rsa|dss|ed25519)|ecdsa-sha2-nistp\d+) AAAA`)
)

// KeyProblem is what is wrong with a line of public SSH keys.
type KeyProblem struct {
	// Line is the 1-based line number.
	Line int
	// Text completes a sentence whose subject is the line. It quotes nothing of it.
	Text string
	// Invalid is set if the line has no valid key. Otherwise it passes for a key or a comment, but
	// a key on it allows no login.
	Invalid bool
}

// SSHKeyProblems checks public SSH keys, one per line as in an authorized_keys file. It stops at
// the first invalid line, since the rest of a wrapped key is invalid too.
func SSHKeyProblems(content string) []KeyProblem {
	var problems []KeyProblem
	for i, line := range strings.Split(Decode(content), "\n") {
		text, isInvalid := problemOf(Bare(line))
		if text != "" {
			problems = append(problems, KeyProblem{Line: i + 1, Text: text, Invalid: isInvalid})
		}
		if isInvalid {
			break
		}
	}
	return problems
}

func problemOf(line string) (text string, isInvalid bool) {
	const oneEach = "; put each key on a line of its own, or in a list element of its own"
	_, _, options, _, err := ssh.ParseAuthorizedKey([]byte(line))
	keysIn := func(text string) int { return len(sshKeyStart.FindAllStringIndex(text, -1)) }
	switch {
	case keyAfterComment.MatchString(line):
		return "is a comment that runs into a key, which is lost with it" + oneEach, false
	case line == "", strings.HasPrefix(line, "#"):
		return "", false
	case keysIn(line)-keysIn(strings.Join(options, ",")) > 1:
		return "has several keys, so all but the first are lost" + oneEach, !containsKey(line)
	case err == nil && !slices.ContainsFunc(options, isUnknownOption):
		return "", false
	case strings.Contains(line, "ssh-dss AAAA"): // The library reads none, but old guests still have them.
		return "has a DSA key, which OpenSSH no longer accepts; use a key from `ssh-keygen -t ed25519`", false
	case containsKey(line):
		return "has text before the key that is not a list of sshd's options, or an unusual space, so sshd ignores the key; " +
			"use plain spaces and quotes, and separate options by commas without spaces", false
	}
	return "has no valid key: it needs the type and the whole key on one line, as in the file that ends in .pub", true
}

func isUnknownOption(option string) bool { return !sshOption.MatchString(option) }

// containsKey reports whether a line has a key type followed by its key, whatever surrounds them. Proxmox VE accepts
// such a line, so an existing guest may have one. Its other faults therefore only warn.
func containsKey(line string) bool {
	words := strings.Fields(line)
	for i := range len(words) - 1 {
		if _, _, _, _, err := ssh.ParseAuthorizedKey([]byte(words[i] + " " + words[i+1])); err == nil {
			return true
		}
	}
	return false
}
