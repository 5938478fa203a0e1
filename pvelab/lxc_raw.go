package pvelab

import (
	"fmt"
	"regexp"
	"strings"
)

// rawLines is the key under which a container's configuration stores its lxc.* lines, so that
// clones, snapshots and backups include them.
const rawLines = "lxc"

var rawLineRE = regexp.MustCompile(`^(lxc\.[a-z0-9_\-.]+)[ \t]*[:=][ \t]*(.*?)[ \t]*$`)

// SetLXCLines replaces a container's raw LXC lines, such as "lxc.idmap: u 0 100000 65536", as if
// its configuration file had been edited on the node. No API call can write them. They appear in
// …/config but not in …/pending.
//
// It fails if a line is malformed or the container does not exist.
func (l *Lab) SetLXCLines(vmid int, lines ...string) error {
	for _, line := range lines {
		if !rawLineRE.MatchString(line) {
			return fmt.Errorf("%q is not of the form \"lxc.key: value\"", line)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isCT(vmid) {
		return fmt.Errorf("no container %d", vmid)
	}
	delete(l.guests[vmid].conf, rawLines)
	if len(lines) > 0 {
		l.guests[vmid].conf[rawLines] = strings.Join(lines, "\n")
	}
	return nil
}

// rawPairs returns the lines as they appear in PVE's JSON: ordered pairs of key and value.
func rawPairs(lines string) [][]string {
	var pairs [][]string
	for line := range strings.SplitSeq(lines, "\n") {
		pairs = append(pairs, rawLineRE.FindStringSubmatch(line)[1:])
	}
	return pairs
}
