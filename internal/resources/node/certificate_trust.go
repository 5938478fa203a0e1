package node

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// servesProvider reports whether a node is the one that responds to the provider. A token
// that may not see this gets no warning.
func servesProvider(ctx context.Context, client *proxmox.Client, node string) bool {
	status, err := client.Cluster.Status(ctx)
	return err == nil && slices.ContainsFunc(status.Nodes, func(each proxmox.ClusterNode) bool { return each.Local && each.Name == node })
}

func addCertificateLockout(c *objects.Change, node, why, remedy string) {
	c.Diags.AddWarning("The provider may not reach the node any more", fmt.Sprintf(
		"The provider connects to node %s as %s. %s From then on every connection fails, in the rest of this apply too.\n\n%s Or use another node as endpoint while this one's certificate changes.",
		node, c.Client.EndpointName(), why, remedy))
}

// warnOfUntrusted warns of a certificate chain in PEM that the provider would reject.
func warnOfUntrusted(ctx context.Context, c *objects.Change, node, which, chain string) {
	var parsed []*x509.Certificate
	for block, rest := pem.Decode([]byte(chain)); block != nil; block, rest = pem.Decode(rest) {
		if each, err := x509.ParseCertificate(block.Bytes); err == nil {
			parsed = append(parsed, each)
		}
	}
	if len(parsed) == 0 {
		return
	}
	if err := c.Client.VerifyCertificate(parsed); err != nil && servesProvider(ctx, c.Client, node) {
		addCertificateLockout(c, node, fmt.Sprintf("Its TLS settings reject %s: %v.", which, err), fmt.Sprintf(
			"Before the apply, add its authority to ca_file or ca_pem and use a name that it has as endpoint, or add %s to tls_fingerprint, which takes several with commas between them.", fingerprintOf(chain)))
	}
}

// warnOfOrder warns where the provider's TLS settings may not cover a certificate that is yet to
// be ordered by ACME.
func warnOfOrder(ctx context.Context, c *objects.Change) {
	acme := settings.Fields(c.Plan.Values["acme"])
	if acme == nil || !c.Deletes && settings.IsSame(c.Plan.Values["acme"], c.State.Values["acme"]) {
		return
	}
	domains, _ := acme["domains"].(types.Set)
	ordered, known := &x509.Certificate{}, !domains.IsUnknown()
	for _, each := range domains.Elements() {
		domain := settings.Fields(each)["domain"]
		ordered.DNSNames, known = append(ordered.DNSNames, settings.TextOf(domain)), known && settings.IsKnown(domain)
	}
	// The provider connects, so it trusts the authority that has issued the present certificate.
	held := settings.Fields(c.State.Values["acme"])
	sameAuthority := held != nil && !c.Deletes && settings.IsSame(held["account"], acme["account"])
	var why, remedy string
	switch trust := c.Client.Trust(); {
	case trust == proxmox.TrustAny:
		return
	case trust == proxmox.TrustFingerprint:
		why, remedy = "It pins certificates with tls_fingerprint, and each order and renewal brings a new one.", "Remove tls_fingerprint once the node has the certificate, and use one of the domains as endpoint."
	case known && ordered.VerifyHostname(c.Client.EndpointName()) != nil:
		why, remedy = "The certificate will not have that name.", "Use one of the domains as endpoint once the node has the certificate; with ca_file or ca_pem, add the root of the ACME authority there."
	case trust == proxmox.TrustCA && !sameAuthority:
		why, remedy = "It trusts only the authorities of ca_file or ca_pem, which replace those of the system, and the certificate will be signed by the ACME authority.",
			"Unless its root is among them, add it before the apply."
	default:
		return
	}
	if node := c.Plan.Text("node"); servesProvider(ctx, c.Client, node) {
		addCertificateLockout(c, node, why, remedy)
	}
}

// warnOfFallback warns where the provider would reject the certificate that a node shows
// without a custom one: the one that the cluster has signed.
func warnOfFallback(ctx context.Context, c *objects.Change) {
	node := c.State.Text("node")
	files, _ := c.Client.View.List(ctx, certificatesPath, map[string]string{"node": node}, nil) // The refresh has read the same.
	for _, file := range files {
		if file["filename"] == "pve-ssl.pem" {
			warnOfUntrusted(ctx, c, node, "the certificate that the cluster has signed, which the node shows once this one is deleted", file["pem"])
		}
	}
}
