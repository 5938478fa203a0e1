package node

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
)

// warnOfFailingRenewal warns of an account or a plugin that the certificate's renewal needs, and that was deleted.
// PVE allows that while nodes use them. It does not check whether a plugin is disabled or meant for other nodes.
func warnOfFailingRenewal(ctx context.Context, c *objects.Change) {
	if !c.State.Exists() || settings.IsNull(c.Plan.Values["acme"]) || ordersCertificate(c.Plan) {
		return
	}
	planned := orderOf(c.Plan.Values["acme"])
	warn := func(k *objects.Kind, key, name, remedy string) {
		if found, err := c.Client.View.Planned().Object(ctx, k.List, key, name); err != nil || found != nil {
			return
		}
		c.Diags.AddWarning("A certificate cannot be renewed: its "+k.Noun+" does not exist",
			fmt.Sprintf("The certificate of node %s will expire, because the %s %s is gone. %s", c.Plan.Text("node"), k.Noun, name, remedy))
	}
	warn(&acmeAccount, "name", planned.accountName(),
		"Register it again with proxmox_acme_account or `pvenode acme account register`, or set acme.account to another account.")
	for _, line := range planned.domains {
		if plugin := pluginOf(line); plugin != standalone {
			warn(&acmePlugin, "plugin", plugin, "Create it again with proxmox_acme_plugin, or choose another plugin in acme.domains.")
		}
	}
}

const (
	day = 24 * time.Hour
	// renewalGrace is the time in which a node's daily job has certainly run.
	renewalGrace = 48 * time.Hour
)

// renewalWindow returns how long before its expiry every version of PVE has begun to renew a certificate: in its last
// 30 days before 9.3, and since then in the last third of its lifetime, or the last half of a short one.
func renewalWindow(lifetime time.Duration) time.Duration {
	if lifetime < 10*day {
		return max(lifetime/2, 3*day)
	}
	return min(lifetime/3, 30*day)
}

// warnOfOverdueRenewal warns of a certificate that the node should have renewed. Nothing else shows the causes outside
// PVE, such as a revoked DNS token, a closed port or an account that the authority has deactivated.
func warnOfOverdueRenewal(_ context.Context, c *objects.Change) {
	issued, _ := strconv.ParseInt(c.Found()["notbefore"], 10, 64)
	expires, err := strconv.ParseInt(c.Found()["notafter"], 10, 64)
	if err != nil || settings.IsNull(c.State.Values["acme"]) {
		return
	}
	due := max(issued, expires-int64(renewalWindow(time.Duration(expires-issued)*time.Second).Seconds()))
	if c.Client.Clock.Now().Unix() < min(due+int64(renewalGrace.Seconds()), expires) {
		return
	}
	c.Diags.AddWarning("A certificate was not renewed in time", fmt.Sprintf(
		"The certificate of node %s is valid only until %s. Run `pvenode acme cert renew` on the node, and correct the cause that it reports, such as "+
			"the plugin's credentials, a closed port 80 or a deactivated account. Proxmox VE tries to renew a certificate daily once it is due.",
		c.State.Text("node"), time.Unix(expires, 0).UTC().Format(time.DateOnly)))
}
