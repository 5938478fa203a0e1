package node

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/runfacts"
)

const hostsPath = "/nodes/{node}/hosts"

// hostsEntry is a line of /etc/hosts. The first of its names is the host's full name.
type hostsEntry struct {
	address netip.Addr
	names   []string
}

// parseHostsEntry returns an entry without names for a line that has none, such as a comment.
func parseHostsEntry(line string) hostsEntry {
	line, _, _ = strings.Cut(strings.ToLower(line), "#")
	words := strings.Fields(line)
	if len(words) == 0 {
		return hostsEntry{}
	}
	address, err := netip.ParseAddr(words[0])
	if err != nil {
		return hostsEntry{}
	}
	return hostsEntry{address, words[1:]}
}

// shadows reports whether an entry gives a name of a later one another address of that IP version, or another full name.
func (e hostsEntry) shadows(later hostsEntry) bool {
	sharesName := slices.ContainsFunc(later.names, func(name string) bool { return slices.Contains(e.names, name) })
	if !sharesName || e.address.Is4() != later.address.Is4() {
		return false
	}
	isFullName := strings.Contains(later.names[0], ".")
	return e.address != later.address || (isFullName && e.names[0] != later.names[0])
}

// refreshedHosts has /etc/hosts as the refresh has found it, by node.
var refreshedHosts runfacts.Map[string, string]

func recordHosts(_ context.Context, c *objects.Change) {
	if file := c.Found()["data"]; file != "" {
		refreshedHosts.Put(c.Client.Facts, c.State.Text("node"), file)
	}
}

// hostsFile returns the node's /etc/hosts, or "". It makes a call only for edited lines.
func hostsFile(ctx context.Context, c *objects.Change, node string) string {
	if slices.Equal(c.Plan.List("hosts"), c.State.List("hosts")) {
		file, _ := refreshedHosts.Get(c.Client.Facts, node)
		return file
	}
	read, _ := c.Client.View.List(ctx, hostsPath, map[string]string{"node": node}, nil) // The apply reports an error.
	if len(read) == 0 {
		return ""
	}
	return read[0]["data"]
}

// warnOfShadowedHosts warns of the configured lines that lose to one above the provider's block. The provider does not
// move its block, because the first line with the node's name decides where the cluster looks for the node.
func warnOfShadowedHosts(ctx context.Context, c *objects.Change) {
	node, lines := c.Plan.Text("node"), c.Plan.List("hosts")
	if node == "" || len(lines) == 0 || c.Client == nil {
		return
	}
	above, _, _ := hostsBlock{}.cut(hostsFile(ctx, c, node))
	var conflicts []string
	for _, line := range lines {
		for earlier := range strings.Lines(above) {
			if parseHostsEntry(earlier).shadows(parseHostsEntry(line)) {
				conflicts = append(conflicts, fmt.Sprintf("%q comes before %q", hostLines.Fold(earlier), line))
				break
			}
		}
	}
	if len(conflicts) > 0 {
		c.Diags.AddAttributeWarning(path.Root("hosts"), "A line of hosts is shadowed by an earlier line of /etc/hosts",
			"Edit or delete the earlier line under System > Hosts of node "+node+", or remove the later one from hosts. "+
				"The first line with a name decides its address and its full name, and the provider changes only its own lines.\n  "+strings.Join(conflicts, "\n  "))
	}
}
