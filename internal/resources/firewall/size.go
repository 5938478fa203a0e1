package firewall

import "fmt"

// maxFileSize is the maximum size of a file in PVE's cluster file system. Each guest and node
// firewall is one file; the cluster's shares a file with all security groups.
const maxFileSize = 1 << 20

// size rejects a firewall that definitely does not fit in its file.
func (v *validation) size(want ruleset) {
	if size := want.minSize(); size > maxFileSize {
		v.diags.AddError("The firewall is too large for Proxmox VE",
			fmt.Sprintf("Its rules, IP sets, aliases and comments take at least %d bytes, and PVE stores a firewall in a file of at most 1 MiB. "+
				"Merge rules by port ranges and IP sets, merge addresses into networks, or shorten comments.", size))
	}
}

// minSize returns a lower bound of the file size. It counts each value that PVE writes plus a
// separator, and for rule fields other than direction and action the shortest key, such as " -p ".
func (r ruleset) minSize() int {
	size := 0
	for _, rule := range r.rules {
		size += len(rule.Type) + len(rule.Action) + len(rule.Macro) + len(rule.Comment) + len(" \n")
		for _, text := range []string{rule.Protocol, rule.SourcePort, rule.DestinationPort, rule.ICMPType, rule.Source, rule.Destination, rule.Interface, rule.LogLevel} {
			if text != "" {
				size += len(" -p ") + len(text)
			}
		}
	}
	for _, set := range r.sets {
		for address := range set {
			size += len(address) + 1
		}
	}
	for name, address := range r.aliases {
		size += len(name) + len(address) + len(" \n")
	}
	for _, comment := range r.comments {
		size += len(comment)
	}
	return size
}
