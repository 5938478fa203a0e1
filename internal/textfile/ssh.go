package textfile

import (
	"encoding/base64"
	"encoding/binary"
	"strings"
	"unicode"

	"terraform-provider-proxmox/internal/lazyregexp"
)

const (
	sshKeyType = `(?:sk-)?(?:ssh-(?:rsa|dss|ed25519)|ecdsa-sha2-nistp\d+)(?:-cert-v01)?(?:@openssh\.com)?`
	// sshOption is an option in an authorized_keys file, as sshd(8) lists them.
	sshOption = `(?i:restrict|cert-authority|(?:no-)?(?:(?:agent|port|x11)-forwarding|pty|user-rc|(?:touch|verify)-required)|` +
		`(?:command|environment|expiry-time|from|permitlisten|permitopen|principals|tunnel)="(?:\\"|[^"])*")`
)

var (
	sshKeyStart = lazyregexp.New(sshKeyType + `[\s\p{Z}]+AAAA`)
	sshOptions  = lazyregexp.New(`^` + sshOption + `(?:,` + sshOption + `)*,?[ \t]+`)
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
	lines := strings.Split(Decode(content), "\n")
	for i, line := range lines {
		line = Value(line)
		if line != "" && !strings.HasPrefix(line, "#") && !isPublicKey(strings.Fields(line)) {
			next := ""
			if i+1 < len(lines) {
				next = Value(lines[i+1])
			}
			return append(problems, KeyProblem{Line: i + 1, Text: whyInvalid(line, next, len(lines)-i > 2), Invalid: true})
		}
		if text := whyLost(line); text != "" {
			problems = append(problems, KeyProblem{Line: i + 1, Text: text})
		}
	}
	return problems
}

const joinKeys = `; put each key on a line of its own, or in a list element of its own`

// whyLost explains why a key on a line that passes as valid allows no login, or returns "".
func whyLost(line string) string {
	if strings.HasPrefix(line, "#") {
		if keyAfterComment.MatchString(line) {
			return "is a comment that runs into a key, which is lost with it" + joinKeys
		}
		return ""
	}
	key := line[len(sshOptions.FindString(line)):]
	switch starts := sshKeyStart.FindAllStringIndex(key, 2); {
	case len(starts) == 0:
		return ""
	case len(starts) > 1:
		return "has several keys" + separatedBy(key[:starts[1][0]]) + ", so all but the first are lost" + joinKeys
	case starts[0][0] > 0 && strings.ContainsAny(key[:starts[0][0]], "“”‘’"):
		return "has typographic quotes before the key, so sshd ignores the key; use straight double quotes around an option's value"
	case starts[0][0] > 0:
		return "has text before the key that is not a list of sshd's options, so sshd ignores the key; remove a name, a host or a list marker, " +
			"and separate options by commas without spaces"
	}
	if _, blob, _ := strings.Cut(key, "AAAA"); hasOddSpace(key[:len(key)-len(strings.TrimLeftFunc(blob, isBase64))], key) {
		return "has a no-break space or another unusual space next to the key, which OpenSSH does not read as a separator; use a plain space"
	}
	return ""
}

// hasOddSpace reports whether the start of a line, or the character after it, has a space that is
// neither a blank nor a tab.
func hasOddSpace(start, line string) bool {
	at := strings.IndexFunc(line, func(r rune) bool { return unicode.IsSpace(r) && r != ' ' && r != '\t' })
	return at >= 0 && at <= len(start)
}

func isBase64(r rune) bool {
	isAlphanumeric := unicode.IsLetter(r) || unicode.IsDigit(r)
	return r < unicode.MaxASCII && (isAlphanumeric || strings.ContainsRune("+/=", r))
}

// separatedBy names what ends the text before a second key.
func separatedBy(before string) string {
	switch trimmed := strings.TrimRight(before, ` "'`); {
	case strings.HasSuffix(trimmed, `\n`):
		return ` with the two characters \n in place of a line break`
	case strings.HasSuffix(trimmed, ","):
		return " with a comma between them"
	case strings.HasSuffix(trimmed, "\r"):
		return " with only a carriage return between them"
	}
	return " without a line break between them"
}

// whyInvalid explains why a line has no valid key. more is set if lines follow the next one.
func whyInvalid(line, next string, more bool) string {
	words := strings.Fields(line)
	decoded, _ := unbase64(line)
	isFollowedByBase64 := next != "" && strings.TrimFunc(next, isBase64) == ""
	switch starts := sshKeyStart.FindAllStringIndex(line, 2); {
	case strings.Contains(line, "BEGIN SSH2 PUBLIC KEY"):
		return "begins a key in the SSH2 format (RFC 4716) that PuTTYgen saves; convert it with `ssh-keygen -i -f FILE`"
	case strings.Contains(line, "PGP PUBLIC KEY"):
		return "begins a PGP key; export its SSH key with `gpg --export-ssh-key ID`"
	case strings.Contains(line, "PUBLIC KEY-----"):
		return "begins a key in PEM form; convert it with `ssh-keygen -i -m PKCS8 -f FILE`"
	case strings.Contains(line, "BEGIN CERTIFICATE"):
		return "begins a TLS certificate, not an SSH key"
	case len(starts) > 1:
		return "has several keys" + separatedBy(line[:starts[1][0]]) + joinKeys
	case strings.HasSuffix(line, ".pub"), strings.HasSuffix(line, "authorized_keys"):
		return "is the name of a file; read it with file()"
	case strings.HasPrefix(line, "https://"):
		return "is a URL; read it with the http data source"
	case strings.Contains(line, "SHA256:"), strings.Contains(line, "MD5:"):
		return "is the fingerprint of a key; use the key itself, from the file that ends in .pub"
	case strings.Contains(line, "%20AAAA"):
		return "is URL-encoded, as Proxmox VE stores it; use the plain key, without urlencode()"
	case sshKeyStart.Match(decoded):
		return "is encoded in base64; use file() instead of filebase64(), or base64decode()"
	case strings.HasPrefix(line, "AAAA"):
		return `lacks the key's type, such as "ssh-ed25519", before the key`
	case isPublicKey(strings.Fields(escapes.Replace(line))):
		return `has the two characters \n in place of a line break; remove them`
	case isPublicKey(strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(` "'[],;`, r) })):
		return "has quotes, brackets or a comma next to the key; remove them, and decode a JSON list with jsondecode()"
	case strings.ContainsFunc(strings.Join(words[:min(len(words), 2)], ""), func(r rune) bool { return r > unicode.MaxASCII }):
		return "has a character that is not ASCII, such as a typographic dash or an invisible one; copy the key again as plain text"
	case len(words) > 2 && isPublicKey([]string{words[0], strings.Join(words[1:len(words)-1], "")}), isPublicKey([]string{words[0], strings.Join(words[1:], "")}):
		return "has a key with spaces in it, as line breaks leave them; remove them"
	case isPublicKey(strings.Fields(line + next)), isPublicKey(strings.Fields(line + " " + next)),
		len(starts) == 1 && more && isFollowedByBase64:
		return "has a key that is wrapped over several lines; join them into one"
	}
	return "has no valid key: it may be truncated, or wrapped over several lines"
}

// isPublicKey reports whether words contain a key type followed by the base64 key. Options may
// precede them.
func isPublicKey(words []string) bool {
	for i := range len(words) - 1 {
		blob, err := base64.StdEncoding.DecodeString(words[i+1])
		if err == nil && len(blob) > 0 && isKeyOf(words[i], blob) {
			return true
		}
	}
	return false
}

// isKeyOf reports whether blob consists of the key type followed by further length-prefixed
// strings. Certificates contain other fields too, so only their type is checked.
func isKeyOf(kind string, blob []byte) bool {
	for part := 0; len(blob) > 0; part++ {
		if len(blob) < 4 || int(binary.BigEndian.Uint32(blob)) > len(blob)-4 {
			return false
		}
		size := 4 + int(binary.BigEndian.Uint32(blob))
		if part == 0 && (string(blob[4:size]) != kind || size == len(blob)) {
			return false
		}
		if strings.Contains(kind, "-cert-") {
			return true
		}
		blob = blob[size:]
	}
	return kind != ""
}
