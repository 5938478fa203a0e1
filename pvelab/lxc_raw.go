package pvelab

import (
	"fmt"
	"regexp"
	"strings"
)

// rawLines is the key under which a container's configuration keeps its lxc.* lines, so
// that clones, snapshots and backups have them, too.
const rawLines = "lxc"

var rawLineRE = regexp.MustCompile(`^(lxc\.[a-z0-9_\-.]+)[ \t]*[:=][ \t]*(.*?)[ \t]*$`)

// SetLXCLines gives a container raw lines such as "lxc.idmap: u 0 100000 65536" in place
// of those that it has, as an editor on its node does: no call of the API writes them.
// …/config shows them, …/pending does not.
func (l *Lab) SetLXCLines(vmid int, lines ...string) error {
	for _, line := range lines {
		if !rawLineRE.MatchString(line) {
			return fmt.Errorf("%q is no line of the form \"lxc.key: value\"", line)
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

// rawPairs are the lines as PVE's JSON shows them: key and value, in their order.
func rawPairs(lines string) [][]string {
	var pairs [][]string
	for line := range strings.SplitSeq(lines, "\n") {
		pairs = append(pairs, rawLineRE.FindStringSubmatch(line)[1:])
	}
	return pairs
}
