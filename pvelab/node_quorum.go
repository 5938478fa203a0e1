package pvelab

import (
	"fmt"
	"net/http"
	"strings"
)

// quorate reports whether the cluster file system has quorum.
func (l *Lab) quorate() bool { return l.seesMajority() && l.corosync == corosyncRuns }

// seesMajority reports whether a majority of the nodes was online at the last membership change.
func (l *Lab) seesMajority() bool {
	online, members := 0, 0
	for _, n := range l.nodes {
		online += boolInt(n.online)
		members += boolInt(!n.removed)
	}
	return 2*online > members
}

// canWrite reports whether the cluster's files are writable. On a cut-off node they are not, even
// before it notices the cut.
func (l *Lab) canWrite() bool { return l.isolatedNode == "" && l.quorate() }

const noQuorum = "cluster not ready - no quorum?"

// needQuorum rejects a call that would write to the cluster's files without quorum.
func (c *call) needQuorum(rt *route) error {
	if rt.method == http.MethodGet || c.lab.canWrite() {
		return nil
	}
	if text := c.noQuorumMessage(rt); text != "" {
		return fail("%s", text)
	}
	return nil
}

// noQuorumMessage returns the error message of a call that cannot write, or "" if the call writes
// nothing or only its task fails.
func (c *call) noQuorumMessage(rt *route) string {
	switch path := rt.template; {
	case strings.HasPrefix(path, "/pools"), strings.HasPrefix(path, "/access") && path != "/access/ticket":
		return "cfs-lock 'file-user_cfg' error: no quorum!"
	case strings.HasPrefix(path, "/storage"):
		return "cfs-lock 'file-storage_cfg' error: no quorum!"
	case strings.HasPrefix(path, "/cluster"), strings.HasSuffix(path, "/status/start"), strings.HasSuffix(path, "/clone"),
		strings.HasSuffix(path, "/migrate"), path == "/nodes/{node}/qemu", path == "/nodes/{node}/lxc":
		return noQuorum
	case strings.Contains(path, "/{vmid}/firewall/"):
		return fmt.Sprintf("cfs-lock 'firewall-vm-%d' error: no quorum!", c.params.integer("vmid"))
	case strings.HasSuffix(path, "/{vmid}/config"):
		dir := map[bool]string{true: "lxc", false: "qemu-server"}[strings.Contains(path, "/lxc/")]
		return fmt.Sprintf("unable to open file '/etc/pve/nodes/%s/%s/%d.conf.tmp.%d' - Permission denied",
			c.node, dir, c.params.integer("vmid"), c.lab.lastPID)
	}
	return ""
}
