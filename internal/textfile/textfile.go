// Package textfile reads secrets, certificates and keys as people save and paste them: with a byte
// order mark, in UTF-16, in quotes, or with a prefix that a tool printed. Its errors never echo
// their input.
package textfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// BOM is the byte order mark in UTF-8.
const BOM = "\ufeff"

// Decode returns content as UTF-8 without byte order marks, including those that
// concatenated files leave at the start of a line.
func Decode(content string) string {
	if order := utf16Order(content); order != nil {
		// A shell that appends a line feed leaves half a code unit.
		raw, units := []byte(content), make([]uint16, len(content)/2)
		for i := range units {
			units[i] = order.Uint16(raw[2*i:])
		}
		content = string(utf16.Decode(units))
	}
	return strings.ReplaceAll(strings.TrimLeft(content, BOM), "\n"+BOM, "\n")
}

// IsUTF16 reports whether content is text in UTF-16, as Windows PowerShell writes it.
func IsUTF16(content string) bool { return utf16Order(content) != nil }

// utf16Order detects UTF-16 by its byte order mark or by two leading ASCII characters, and returns
// nil for other encodings.
func utf16Order(content string) binary.ByteOrder {
	switch {
	case strings.HasPrefix(content, "\xff\xfe"):
		return binary.LittleEndian
	case strings.HasPrefix(content, "\xfe\xff"):
		return binary.BigEndian
	case len(content) < 4:
		return nil
	case isASCIIUnit(content[0], content[1]) && isASCIIUnit(content[2], content[3]):
		return binary.LittleEndian
	case isASCIIUnit(content[1], content[0]) && isASCIIUnit(content[3], content[2]):
		return binary.BigEndian
	}
	return nil
}

// isASCIIUnit reports whether the two bytes of a UTF-16 code unit encode a character of ASCII text.
func isASCIIUnit(low, high byte) bool { return high == 0 && isASCIIText(low) }

func isASCIIText(b byte) bool {
	isPrintable := b >= ' ' && b <= '~'
	isWhitespace := b == '\t' || b == '\r' || b == '\n'
	return isPrintable || isWhitespace
}

var quotes = [][2]string{{`"`, `"`}, {"'", "'"}, {"“", "”"}, {"‘", "’"}}

// Unquote removes one pair of surrounding quotes, which `docker --env-file` and cmd.exe
// pass on as part of a value.
func Unquote(text string) string {
	for _, pair := range quotes {
		inner, opens := strings.CutPrefix(text, pair[0])
		inner, closes := strings.CutSuffix(inner, pair[1])
		if opens && closes {
			return inner
		}
	}
	return text
}

// Value reads a value whose surrounding whitespace and quotes are insignificant, such as an API
// token's secret.
func Value(content string) string { return trim(Unquote(trim(Decode(content)))) }

// trim removes surrounding whitespace, including zero-width spaces copied from web pages and the
// Ctrl-Z with which DOS tools end a file.
func trim(text string) string {
	return strings.Trim(text, " \t\r\n\v\f\u00a0\u200b\x1a"+BOM)
}

// Password reads a password file, removing only the line ending.
func Password(content string) string { return strings.TrimRight(Decode(content), "\r\n") }

// PasswordReadings returns what a password may mean: itself, since it may contain quotes and
// spaces, and then itself without those around it.
func PasswordReadings(password string) []string {
	readings := []string{password}
	for _, bare := range []string{Unquote(Password(password)), Value(password)} {
		if bare != "" && !slices.Contains(readings, bare) {
			readings = append(readings, bare)
		}
	}
	return readings
}

// PasswordHint returns a sentence about what is suspect in a rejected password, or "".
func PasswordHint(password string) string {
	switch bare := Value(password); {
	case strings.ContainsAny(bare, "\r\n"):
		return "The password has several lines, but its file or variable must contain nothing else."
	case !utf8.ValidString(bare):
		return "The password is not in UTF-8: save its file in that encoding."
	case strings.ContainsAny(bare, "\u00a0\u200b“”‘’–"+BOM):
		return "The password contains a no-break space, an invisible character or a typographic quote or dash, which copying may have added."
	}
	return ""
}

var uuid = lazyregexp.New(`^[^/\\]*[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)

// maxFileMiB is the size limit of [Read]. A system's bundle of CA certificates has about one MiB.
const maxFileMiB = 4

// readLimited returns the content of a file that is within the limit. A pipe or a device has no size, so it is read up
// to the limit.
func readLimited(path string) ([]byte, error) {
	const limit = maxFileMiB << 20
	tooLarge := fmt.Errorf("%s is too large: a file with a secret, a key or certificates may have at most %d MiB, so check the path", path, maxFileMiB)
	file, err := os.Open(path) //nolint:gosec // The path is the user's own setting.
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	if info, err := file.Stat(); err == nil && info.Size() > limit {
		return nil, tooLarge
	}
	content, err := io.ReadAll(io.LimitReader(file, limit+1))
	if len(content) > limit {
		return nil, tooLarge
	}
	return content, err
}

// Read returns the content of a file, unless it is too large. Its error omits a path that is a key, a certificate or a
// token's secret, as when the content is set in place of the path.
func Read(path string) (string, error) {
	content, err := readLimited(path)
	if err == nil {
		return string(content), nil
	}
	_, notCertificate := Certificates(path)
	isKeyOrCertificate := notCertificate == nil || HasPrivateKey(path) || IsPKCS12(path)
	if isKeyOrCertificate || uuid.MatchString(path) || strings.Contains(path, "\n") {
		return "", errors.New("the setting must be a file path, not the file's content")
	}
	return "", err
}

var tokenPrefix = lazyregexp.New(`(?i)^(Authorization:\s*)?PVEAPIToken[= ]`)

// Token reads an API token or its ID, also in the form of an HTTP Authorization header.
func Token(content string) string { return Value(tokenPrefix.ReplaceAllString(Value(content), "")) }

var fingerprintPrefix = lazyregexp.New(`(?i)^(sha-?256[ _]?)?(fingerprint)?(\s*\(sha-?256\))?\s*[=:]\s*`)

// Fingerprint reads a SHA-256 fingerprint, also in the form that openssl prints.
func Fingerprint(content string) string {
	return Value(fingerprintPrefix.ReplaceAllString(Value(content), ""))
}
