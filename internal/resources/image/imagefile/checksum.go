package imagefile

import (
	"cmp"
	"crypto/md5"  //nolint:gosec // The user chooses the algorithm of the checksum.
	"crypto/sha1" //nolint:gosec // The same.
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"path"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/textfile"
)

var algorithms = map[string]func() hash.Hash{
	"md5": md5.New, "sha1": sha1.New, "sha224": sha256.New224, "sha256": sha256.New, "sha384": sha512.New384, "sha512": sha512.New,
}

const (
	algorithmNames = "md5, sha1, sha224, sha256, sha384 and sha512"
	hexDigits      = "0123456789abcdefABCDEF"
	// minDigits is the number of hexadecimal digits from which a word is treated as a checksum.
	minDigits = 16
)

// Checksum is an algorithm, such as "sha256", and a value in lowercase hexadecimal.
type Checksum struct{ Algorithm, Value string }

func (c Checksum) verify(digest hash.Hash) error {
	if got := hex.EncodeToString(digest.Sum(nil)); got != c.Value {
		return fmt.Errorf("checksum mismatch: the download has %s:%s. Set checksum to that of the file at the URL, before it is unpacked", c.Algorithm, got)
	}
	return nil
}

// ErrSeveralFiles reports a list of checksums, and no file name to choose by.
var ErrSeveralFiles = errors.New("lists several files")

var (
	// taggedLine matches "SHA256 (file) = value", as BSD's tools and openssl print it.
	taggedLine = lazyregexp.New(`^(?:\w+: ?)?(?P<algorithm>[\w/-]*) ?\((?P<file>.*)\) *= *(?P<value>[[:xdigit:]]+)$`)
	// plainLine matches a value with an optional algorithm before it and an optional file after it.
	plainLine = lazyregexp.New(`^(?:(?P<algorithm>[g-zG-Z][\w/-]*|(?i:blake)[\w-]*)(?: (?i:checksum|hash|sum))?\s*[:=\s-]\s*)?\\?(?P<value>[[:xdigit:]]{16,})(?:\s+\*?(?P<file>.+))?$`)
	// heading matches a line that names the algorithm of the lines below it, as in Gentoo's DIGESTS.
	heading         = lazyregexp.New(`(?i)^[#\s]*(?:checksums-)?((?:md5|sha|blake|b2|whirlpool|rmd|ripemd|sm3|streebog)[\w/-]*?)(?: ?(?:hash|checksum|sum)(?:e?s)?)?:?$`)
	unsupportedName = lazyregexp.New(`(?i)^(sha-?3[-_]|sha-?512[/_-]2|shake|[^ms]|sm3|streebog)`)
	comment         = lazyregexp.New(`\s+#.*`)
	// sizeColumn matches a file's size before or after its name.
	sizeColumn = lazyregexp.New(`^\d+\s+\*?|\s+\(?\d+( bytes)?\)?$`)
	// algorithmNoise matches what the spellings of an algorithm add to its name: SHA-256, SHA2-256, sha256sum.
	algorithmNoise = lazyregexp.New(`2-|[-_]|(check)?sum$|^hash$`)
	valueAfterText = lazyregexp.New(`[^[:xdigit:]\s].*\s[[:xdigit:]]{32,}$`)
	base64Value    = lazyregexp.New(`^(?i:(md5|sha\d+)[:-])?[A-Za-z0-9+/]{22,}={0,2}$`)
	spaces         = strings.NewReplacer("\u00a0", " ", "\u200b", "", textfile.BOM, "", "\r", "\n")
)

// listed is a line of a list of checksums.
type listed struct{ algorithm, value, file string }

func (l listed) isFor(file string) bool {
	return l.file == file || sizeColumn.ReplaceAllString(l.file, "") == file
}

// isKeyID reports whether the line may be the id or the fingerprint of the key that signed the list.
func (l listed) isKeyID() bool {
	hasLengthOfKeyID := len(l.value) == 16 || len(l.value) == 40
	return l.file == "" && hasLengthOfKeyID && algorithmName(l.algorithm) != "sha1"
}

func algorithmName(spelled string) string {
	return algorithmNoise.ReplaceAllString(strings.ToLower(spelled), "")
}

// ParseChecksum reads a checksum as vendors publish it and tools print it. From a list it takes the
// strongest one for the named file. The error completes a sentence whose subject is the text.
func ParseChecksum(text, file string) (Checksum, error) {
	text = textfile.Bare(spaces.Replace(textfile.Decode(text)))
	lines := listedIn(text)
	switch {
	case len(lines) == 0:
		return Checksum{}, whyNoChecksum(text)
	case len(lines) == 1:
		return lines[0].checksum()
	case file == "" && slices.ContainsFunc(lines, func(line listed) bool { return line.file != "" }):
		return Checksum{}, ErrSeveralFiles
	}
	if slices.ContainsFunc(lines, func(line listed) bool { return line.file != "" }) {
		lines = slices.DeleteFunc(lines, listed.isKeyID)
	}
	var found []Checksum
	problem := fmt.Errorf("lists %d checksums, but none for %s: keep only the line of the file at url", len(lines), file)
	for _, line := range lines {
		if line.file != "" && !line.isFor(file) {
			continue
		}
		sum, err := line.checksum()
		switch {
		case err != nil && line.file == "":
			return Checksum{}, fmt.Errorf("has several lines, one of which %w. If a checksum was wrapped, join its lines", err)
		case err != nil:
			problem = err
		case slices.ContainsFunc(found, func(other Checksum) bool {
			return other != sum && (other.Algorithm == sum.Algorithm || line.algorithm+line.file == "")
		}):
			return Checksum{}, errors.New("has several checksums for one file: keep one, or join the lines of a checksum that was wrapped")
		default:
			found = append(found, sum)
		}
	}
	if len(found) == 0 {
		return Checksum{}, problem
	}
	return slices.MaxFunc(found, func(a, b Checksum) int { return cmp.Compare(len(a.Value), len(b.Value)) }), nil
}

// listedIn returns the lines that have a checksum. Others, such as comments and a signature, are skipped.
func listedIn(text string) []listed {
	var lines []listed
	var unsupported string // A supported algorithm is known by its length.
	for line := range strings.Lines(text) {
		line = textfile.Bare(line)
		if match := heading.FindStringSubmatch(line); match != nil && !plainLine.MatchString(line) {
			unsupported = match[1]
			if !unsupportedName.MatchString(unsupported) {
				unsupported = ""
			}
			continue
		}
		line = comment.ReplaceAllString(line, "")
		for _, form := range []*lazyregexp.Regexp{taggedLine, plainLine} {
			match := form.FindStringSubmatch(line)
			if match == nil {
				continue
			}
			found := listed{algorithm: cmp.Or(match[form.SubexpIndex("algorithm")], unsupported), value: match[form.SubexpIndex("value")]}
			if file := match[form.SubexpIndex("file")]; file != "" {
				found.file = path.Base(strings.ReplaceAll(file, `\`, "/"))
			}
			lines = append(lines, found)
			break
		}
	}
	return lines
}

// checksum checks the line. Without an algorithm, the value's length decides.
func (l listed) checksum() (Checksum, error) {
	sum := Checksum{Algorithm: algorithmName(l.algorithm), Value: strings.ToLower(l.value)}
	fitting := ""
	for name, newHash := range algorithms {
		if 2*newHash().Size() == len(sum.Value) {
			fitting = name
		}
	}
	sum.Algorithm = cmp.Or(sum.Algorithm, fitting)
	switch newHash := algorithms[sum.Algorithm]; {
	case len(l.file) >= minDigits && strings.Trim(l.file, hexDigits+" ") == "":
		return Checksum{}, errors.New("has spaces among its digits: remove them")
	case sum.Algorithm == "":
		return Checksum{}, fmt.Errorf("has %d hexadecimal digits, which fits none of %s", len(sum.Value), algorithmNames)
	case newHash == nil:
		return Checksum{}, fmt.Errorf("names the algorithm %q, but only %s are supported", l.algorithm, algorithmNames)
	case sum.Algorithm != fitting:
		return Checksum{}, fmt.Errorf("has %d hexadecimal digits, but %s has %d", len(sum.Value), sum.Algorithm, 2*newHash().Size())
	}
	return sum, nil
}

// whyNoChecksum does not quote the text, which may be a URL with a secret.
func whyNoChecksum(text string) error {
	const form = `an algorithm and its checksum in hexadecimal, such as "sha256:…", or a line of a file such as SHA256SUMS`
	_, value, _ := strings.Cut(text, ":")
	switch {
	case text == "":
		return errors.New("is empty: omit it, or set it to null")
	case detect([]byte(text)) == Page:
		return errors.New("is " + Page.Phrase() + ", but must be " + form)
	case strings.Contains(text, "://"):
		return errors.New("has a URL, but must be " + form + ". The data source http can read such a file")
	case valueAfterText.MatchString(text):
		return errors.New("has text before its digits that names no algorithm, but must be " + form)
	case base64Value.MatchString(text) && strings.HasSuffix(text, "="):
		return errors.New("is in base64, but must be " + form)
	}
	value = cmp.Or(strings.TrimSpace(value), text)
	if bad := strings.TrimLeft(value, hexDigits); bad != "" && bad != value {
		return fmt.Errorf("has the character %+q among its digits, but must be %s", []rune(bad)[0], form)
	}
	return errors.New("must be " + form)
}
