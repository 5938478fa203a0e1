package codec

import (
	"encoding/base64"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// PVE writes most configuration files without encoding them, and returns each byte of a file
// as one character. Text within Latin-1 survives that. A single character above U+00FF makes
// Perl write the whole file as UTF-8, which encodes every other entry in it a second time.

// IsLatin1 reports whether text has no character above U+00FF.
func IsLatin1(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxLatin1 })
}

// ToBytes returns text with one character for each of its UTF-8 bytes, which PVE stores as those
// bytes. Text already in this form is returned unchanged.
func ToBytes(text string) string {
	if _, is := asUTF8(text); is {
		return text
	}
	return Latin1Chars(text)
}

// Latin1Chars converts each byte to the character of the same value.
func Latin1Chars(text string) string {
	chars, _ := charmap.ISO8859_1.NewDecoder().String(text) // Every byte is a character.
	return chars
}

// FromBytes is the inverse of [ToBytes]. A value that is not UTF-8 is returned unchanged. So is one
// that was encoded twice, so that [ToBytes] maps it back to the bytes that PVE has.
func FromBytes(value string) string {
	text, is := asUTF8(value)
	if _, twice := asUTF8(text); !is || twice {
		return value
	}
	return text
}

// Latin1Bytes converts each character to the byte of the same value. ok is false for text outside
// Latin-1.
func Latin1Bytes(text string) (bytes string, ok bool) {
	bytes, err := charmap.ISO8859_1.NewEncoder().String(text)
	return bytes, err == nil
}

// asUTF8 interprets characters as bytes. ok is true if they are valid UTF-8 and not plain ASCII.
func asUTF8(value string) (text string, ok bool) {
	if utf8.RuneCountInString(value) == len(value) {
		return "", false
	}
	text, ok = Latin1Bytes(value)
	return text, ok && utf8.ValidString(text)
}

// PercentEncode escapes the characters that PVE escapes in its files: control characters, non-ASCII
// bytes, colons and percent signs.
func PercentEncode(text string) string {
	var encoded strings.Builder
	for _, b := range []byte(text) {
		isPrintable := ' ' <= b && b <= '~'
		if !isPrintable || b == ':' || b == '%' {
			fmt.Fprintf(&encoded, "%%%02X", b)
		} else {
			encoded.WriteByte(b)
		}
	}
	return encoded.String()
}

// FromBase64 decodes text that PVE stores in base64. ok is false unless the value is single-line
// base64 of UTF-8 text.
func FromBase64(value string) (text string, ok bool) {
	raw, err := base64.StdEncoding.Strict().DecodeString(value)
	if err != nil || !utf8.Valid(raw) || strings.ContainsAny(value, "\r\n") {
		return "", false
	}
	return string(raw), true
}

// ToBase64 is the inverse of [FromBase64].
func ToBase64(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
