package node

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
)

// warnOfUnshownDomains names the node's ACME domains that the apply removes although the state lacks
// them, as that of a new resource does. The apply repeats the plan, and so also names later ones.
func warnOfUnshownDomains(ctx context.Context, c *objects.Change) {
	node := c.Plan.Text("node")
	planned := domainsIn(c.Plan)
	if c.Client == nil || node == "" || len(planned) == 0 {
		return
	}
	config, err := c.Client.Objects.Read(ctx, nodeConfigPath, map[string]string{"node": node}, nil)
	if err != nil || len(config) != 1 {
		return // The apply reports it.
	}
	prior := domainsIn(c.State)
	var unshown []string
	for _, line := range orderOfNode(config[0]).domains {
		if domain := domainOf(line); !slices.Contains(planned, domain) && !slices.Contains(prior, domain) {
			unshown = append(unshown, domain)
		}
	}
	if len(unshown) > 0 {
		c.Diags.AddAttributeWarning(path.Root("acme").AtName("domains"), "Existing ACME domains are removed by this apply",
			"The apply removes ACME domains of node "+node+" that the diff does not show: "+strings.Join(unshown, ", ")+". To keep them, add them to acme.domains.")
	}
}

// domainsIn returns a document's ACME domains in lower case, or nil if one is unknown.
func domainsIn(d settings.Document) (names []string) {
	domains, _ := settings.Fields(d.Values["acme"])["domains"].(types.Set)
	for _, each := range domains.Elements() {
		domain := settings.Fields(each)["domain"]
		if !settings.IsKnown(domain) {
			return nil
		}
		names = append(names, strings.ToLower(settings.TextOf(domain)))
	}
	return names
}
