package node

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// ownsAllDomains is the value of acme.ownership that allows the loss of a node's other domains.
const ownsAllDomains = "exclusive"

// checkUnshownDomains rejects a plan that deletes or overwrites ACME domains which the state lacks, as that of a new
// resource does. The apply repeats the plan, and so also finds later ones. The second plan of a replacement has no
// state, so the first one decides.
func checkUnshownDomains(ctx context.Context, c *objects.Change) {
	node, acme := c.Plan.Text("node"), c.Plan.Values["acme"]
	isDecided := node != "" && !settings.IsNull(acme) && settings.IsFullyKnown(settings.Field(acme, "domains")) //nolint:contextcheck // It makes no call.
	if c.Client == nil || !isDecided || c.Data().Command.Destroys || handover.PlanOf(ctx).IsSecond {
		return
	}
	config, err := c.Client.Objects.Read(ctx, nodeConfigPath, map[string]string{"node": node}, nil)
	if err != nil || len(config) != 1 {
		return // The apply reports it.
	}
	unshown, at := unshownDomains(c, orderOfNode(config[0])), path.Root("acme").AtName("domains")
	found := fmt.Sprintf("Node %s has ACME domains that the configuration lacks, and that the diff does not show: %s. To keep them, add them to acme.domains.",
		node, strings.Join(unshown, "; "))
	switch ownership := settings.Field(acme, "ownership"); {
	case len(unshown) == 0, settings.IsUnknown(ownership):
	case settings.TextOf(ownership) == ownsAllDomains:
		c.Diags.AddAttributeWarning(at, "Existing ACME domains are deleted by this apply", found)
	default:
		c.Diags.AddAttributeError(at, "Existing ACME domains would be deleted",
			found+fmt.Sprintf(" To delete them, set ownership = %q in acme. If the node has their certificate, you can also import it with the id %q.", ownsAllDomains, node))
	}
}

// unshownDomains returns the node's domains that the state lacks, and that the plan does not have with the same plugin and alias.
func unshownDomains(c *objects.Change, has order) (unshown []string) {
	var prior []string
	if acme := c.State.Values["acme"]; !settings.IsNull(acme) && c.State.Text("node") == c.Plan.Text("node") {
		prior = orderOf(acme).domains
	}
	planned := orderOf(c.Plan.Values["acme"]).domains
	for _, line := range has.domains {
		isInState := slices.ContainsFunc(prior, func(other string) bool { return domainOf(other) == domainOf(line) })
		stays := slices.ContainsFunc(planned, func(other string) bool { return canonicalDomain(other) == canonicalDomain(line) })
		if !isInState && !stays {
			unshown = append(unshown, canonicalDomain(line))
		}
	}
	return unshown
}
