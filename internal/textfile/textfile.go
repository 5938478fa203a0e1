// Package textfile reads secrets, certificates and keys as editors save them: with a byte order mark,
// CRLF or a final newline. It repairs nothing else, and its errors never echo their input.
package textfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// BOM is the byte order mark in UTF-8.
const BOM = "\ufeff"

// Decode returns content in UTF-8, without its byte order mark. Content without a mark is unchanged.
// A string from a configuration needs it too, because file() keeps the mark.
func Decode(content string) string {
	text, _, _ := transform.String(unicode.BOMOverride(transform.Nop), content) // Invalid UTF-16 becomes U+FFFD.
	return text
}

// IsUTF16 reports whether content begins with a byte order mark of UTF-16, as Windows PowerShell writes it.
func IsUTF16(content string) bool {
	return strings.HasPrefix(content, "\xff\xfe") || strings.HasPrefix(content, "\xfe\xff")
}

// Value reads a value whose surrounding whitespace is insignificant, such as an API token's secret.
func Value(content string) string { return strings.TrimSpace(Decode(content)) }

var quoted = lazyregexp.New(`(?s)^["'“‘](.*)["'”’]$`)

// Bare returns an SSH key or a checksum without the whitespace, invisible characters and quotes around it.
// States and the digests of seeds depend on the result, so it must not change. Read other values with [Value].
func Bare(text string) string {
	const blank = " \t\r\n\v\f\u00a0\u200b\x1a" + BOM
	return strings.Trim(quoted.ReplaceAllString(strings.Trim(text, blank), "$1"), blank)
}

// Password reads a password, removing only the byte order mark and the final line ending.
func Password(content string) string { return strings.TrimRight(Decode(content), "\r\n") }

// PasswordHint returns a sentence about what is suspect in a rejected password, or "".
func PasswordHint(password string) string {
	switch {
	case !utf8.ValidString(password), strings.ContainsRune(password, 0):
		return "The password is not in UTF-8: save its file in that encoding."
	case strings.ContainsAny(password, "\r\n"):
		return "The password has several lines, but its file or variable must contain nothing else."
	case Bare(password) != password:
		return "The password has quotes, spaces or invisible characters around it, which were sent as part of it."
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
	const longestPath = 512
	isPEM := strings.Contains(path, "\n") || strings.Contains(path, "-----BEGIN")
	isSecret := HasPrivateKey(path) || uuid.MatchString(path)
	if isPEM || isSecret || len(path) > longestPath {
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
