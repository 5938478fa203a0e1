package seed

import (
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/textfile"
)

// unixFile matches the names of kickstart files, preseed files and shell scripts.
var unixFile = lazyregexp.New(`(?i)(\b(ks|kickstart|preseed)\b.*\.cfg|\.ks|\.sh)$`)

// EncodingProblems describes each byte order mark and line ending that a program other than cloud-init
// would misread, with its remedy.
func (f Files) EncodingProblems() []string {
	const hasBOM = ` begins with a byte order mark (BOM). Save it as UTF-8 without a BOM, or use trimprefix(file(…), "\ufeff").`
	var problems []string
	if strings.HasPrefix(f.UserData, textfile.BOM) && SystemOf(f.UserData) == Ignition {
		problems = append(problems, "The user data for Ignition"+hasBOM)
	}
	for _, name := range slices.Sorted(maps.Keys(f.More)) {
		text, isMarked := strings.CutPrefix(f.More[name], textfile.BOM)
		if !unixFile.MatchString(name) && !strings.HasPrefix(text, "#!") {
			continue
		}
		if isMarked {
			problems = append(problems, name+hasBOM)
		}
		if strings.Contains(text, "\r\n") {
			problems = append(problems, name+` has CRLF line endings, so a carriage return can become part of each command. Use LF throughout: replace(…, "\r\n", "\n").`)
		}
	}
	return problems
}
