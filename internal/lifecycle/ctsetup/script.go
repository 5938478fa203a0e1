package ctsetup

import (
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/textfile"
)

var (
	// blankBeforeInterpreter matches up to the #! of the first line that is not blank. Its group is that line's indentation.
	blankBeforeInterpreter = lazyregexp.New(`^(?:[\s\x{a0}\x{200b}\x{feff}]*\n)?([ \t\x{a0}]*)[\x{200b}\x{feff}]*#!`)
	quotedText             = lazyregexp.New(`'[^'\n]*'|"[^"\n]*"`)
	cloudConfig            = lazyregexp.New(`^[\s\x{feff}]*(?:## *template: *jinja\s+)?(?:#cloud-config[ \t]*(?:\n|$)|Content-Type: multipart/)`)
)

// Normalize returns a script without the byte order mark and the carriage returns that editors on Windows add, and
// without blank space before #!, where the kernel would not find the interpreter.
func Normalize(script string) string {
	script = strings.ReplaceAll(strings.TrimPrefix(script, textfile.BOM), "\r\n", "\n")
	match := blankBeforeInterpreter.FindStringSubmatch(script)
	if match == nil {
		return script
	}
	start, indentation := match[0], match[1]
	return unindent(indentation+"#!"+script[len(start):], indentation)
}

// unindent removes the indentation from a script's first line. If all lines have that indentation, it is removed from
// all of them, because indentation matters to Python and to the end of a here-document.
func unindent(script, indentation string) string {
	var unindented strings.Builder
	for line := range strings.Lines(script) {
		rest, isIndented := strings.CutPrefix(line, indentation)
		if !isIndented && strings.TrimSpace(line) != "" {
			return strings.TrimPrefix(script, indentation)
		}
		unindented.WriteString(rest)
	}
	return unindented.String()
}

// CRRemedy is the advice for a script that has carriage returns outside quotes: see [BareCRs].
const CRRemedy = "Save it with LF or CRLF line endings, and put a carriage return that a command needs in quotes."

// BareCRs counts the carriage returns in a normalized script. Carriage returns in quotes do not count, because they
// are intentional, as in an argument of tr -d.
func BareCRs(script string) int {
	return strings.Count(quotedText.ReplaceAllString(script, ""), "\r")
}

// Problem returns why a normalized script cannot run, or "". The text continues a sentence about the script, and quotes
// nothing of it.
func Problem(script string) string {
	switch {
	case strings.Contains(script[:min(len(script), 2)], "\x00"):
		return "has a NUL byte in its first character, as a file in UTF-16 does. Save it in UTF-8."
	case BareCRs(script) >= max(strings.Count(script, "\n"), 1):
		// A script with fewer carriage returns than line feeds is accepted: they may be data, as in a here-document.
		return "ends its lines with a carriage return (CR) alone, which a shell does not treat as a line break. " + CRRemedy
	case cloudConfig.MatchString(script):
		return "is user data for cloud-init, such as #cloud-config, but a container runs a script. " +
			"Write its packages, files and runcmd as shell commands."
	}
	return ""
}
