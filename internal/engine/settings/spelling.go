package settings

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/textfile"
)

// Separated returns the [ListSpelling] of a list with separators. The first argument is the separator that the provider
// writes. The second has the characters that count as separators when a list is read.
func Separated(written, accepted string) ListSpelling {
	return ListSpelling{
		Split: func(text string) ([]string, error) { return codec.SplitAny(text, accepted), nil },
		Join:  func(items []string) string { return strings.Join(items, written) },
	}
}

// sorted is like [Separated], but sorts and deduplicates the list when reading.
func sorted(written, accepted string) ListSpelling {
	spelling := Separated(written, accepted)
	spelling.Split = func(text string) ([]string, error) {
		items := codec.SplitAny(text, accepted)
		slices.Sort(items)
		return slices.Compact(items), nil
	}
	return spelling
}

// TagList is how PVE writes tags. PVE also accepts commas and spaces as separators, and sorts the tags. Most clusters
// also convert tags to lower case, which is not handled here.
var TagList = sorted(";", ";, ")

// BlankList is how PVE writes name servers and search domains.
var BlankList = Separated(" ", ";, ")

// SemicolonList is how PVE writes several values inside a property string.
var SemicolonList = Separated(";", "; ")

// NameList is how PVE writes names of users, groups or privileges. PVE also accepts spaces and
// semicolons, and returns some lists as lines.
var NameList = sorted(",", ",; \n")

// KeyList is how PVE writes SSH keys: one per line, percent-encoded as a whole in addition to the form's own
// encoding. An element may contain several keys, like an authorized_keys file. Comment lines are dropped, because PVE
// would reject them.
var KeyList = ListSpelling{
	Split: func(text string) ([]string, error) {
		decoded, err := url.PathUnescape(text)
		if err != nil {
			return nil, fmt.Errorf("SSH keys: %w", err)
		}
		var keys []string
		for line := range strings.Lines(decoded) {
			if key := strings.TrimSpace(line); key != "" && !strings.HasPrefix(key, "#") {
				keys = append(keys, key)
			}
		}
		return keys, nil
	},
	// PVE's format allows only unreserved characters and % here, so a space must not become "+".
	Join: func(keys []string) string {
		var lines []string
		for _, file := range keys {
			for line := range strings.SplitSeq(textfile.Decode(file), "\n") {
				lines = append(lines, textfile.Bare(line))
			}
		}
		return strings.ReplaceAll(url.QueryEscape(strings.Join(lines, "\n")), "+", "%20")
	},
}
