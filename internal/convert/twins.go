package convert

import (
	"maps"
	"os"
	"path"
	"slices"
	"strings"
)

// OpenTofu reads main.tofu in place of main.tf. A configuration with such twins is converted once
// with each of them.

// hasFile reports whether a sorted directory has a file.
func hasFile(entries []os.DirEntry, name string) bool {
	i, found := slices.BinarySearchFunc(entries, name, func(entry os.DirEntry, name string) int { return strings.Compare(entry.Name(), name) })
	return found && !entries[i].IsDir()
}

// tofuTwin returns the name of the file that OpenTofu prefers to a .tf file.
func tofuTwin(name string) string { return strings.TrimSuffix(name, ".tf") + ".tofu" }

// addTwins adds the .tf twins from the conversion that read them, unless that needs other changes to
// a file that both CLIs read.
func (r *Result) addTwins(twins []string, other *Result) {
	ours, added := map[string]*file{}, []*file{}
	for _, f := range r.changed {
		if !slices.ContainsFunc(twins, func(twin string) bool { return tofuTwin(twin) == f.name }) {
			ours[f.name] = f
		}
	}
	var handovers []*file
	for _, f := range other.changed {
		switch same := ours[f.name]; {
		case slices.Contains(twins, f.name):
			added = append(added, f)
		case same != nil && same.edited() == f.edited():
			delete(ours, f.name)
		case same != nil && same.text == "" && path.Base(f.name) == HandoverFile: // It becomes a twin too.
			added, handovers = append(added, f), append(handovers, same)
			delete(ours, f.name)
		default:
			ours[f.name] = f
		}
	}
	if len(ours) > 0 {
		message := "it is not converted, because its .tofu twin needs other changes to " + strings.Join(slices.Sorted(maps.Keys(ours)), ", ") + unread
		for _, twin := range twins {
			r.Findings = append(r.Findings, Finding{File: twin, Line: 1, Level: ToDo, Message: message})
		}
		r.Findings = sorted(r.Findings)
		return
	}
	for _, f := range handovers {
		f.name, f.path = tofuTwin(f.name), tofuTwin(f.path)
	}
	r.changed, r.Findings = append(r.changed, added...), sorted(append(r.Findings, other.Findings...))
	maps.Copy(r.secrets, other.secrets)
	r.quotedSecrets = hidingQuoted(r.secrets)
}
