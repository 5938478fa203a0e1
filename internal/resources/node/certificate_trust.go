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

// servesProvider reports whether a node is the provider's endpoint. It returns false if the token
// may not read that.
func servesProvider(ctx context.Context, client *proxmox.Client, node string) bool {
	status, err := client.View.ClusterStatus(ctx)
	return err == nil && slices.ContainsFunc(status.Nodes, func(each proxmox.ClusterNode) bool { return each.Local && each.Name == node })
}

func addCertificateLockout(c *objects.Change, node, why, remedy string) {
	c.Diags.AddWarning("The certificate change may lock the provider out of the node", fmt.Sprintf(
		"The provider connects to node %s as %s. %s Once the certificate changes, every connection fails, including those in the rest "+
			"of this apply.\n\n%s Or use another node as endpoint while this node's certificate changes.",
		node, c.Client.EndpointName(), why, remedy))
}

// warnOfUntrusted warns of a PEM chain that the provider would reject.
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
		addCertificateLockout(c, node, fmt.Sprintf("The provider's TLS settings reject %s: %v.", which, err), fmt.Sprintf(
			"Before the apply, add the certificate's CA to ca_file or ca_pem and use a name from the certificate as endpoint, or add %s "+
				"to tls_fingerprint, which accepts a comma-separated list.", fingerprintOf(chain)))
	}
}

// warnOfOrder warns if the provider's TLS settings may reject a certificate that ACME has yet to
// issue.
func warnOfOrder(ctx context.Context, c *objects.Change) {
	acme := settings.Fields(c.Plan.Values["acme"])
	if acme == nil {
		return
	}
	if !c.Deletes && !ordersCertificate(c.Plan) {
		return
	}
	domains, _ := acme["domains"].(types.Set)
	ordered, known := &x509.Certificate{}, !domains.IsUnknown()
	for _, each := range domains.Elements() {
		domain := settings.Fields(each)["domain"]
		ordered.DNSNames, known = append(ordered.DNSNames, settings.TextOf(domain)), known && settings.IsKnown(domain)
	}
	// The provider is connected, so it trusts the issuer of the current certificate.
	prior := settings.Fields(c.State.Values["acme"])
	sameAuthority := prior != nil && !c.Deletes && settings.IsSame(prior["account"], acme["account"])
	var why, remedy string
	switch trust := c.Client.Trust(); {
	case trust == proxmox.TrustAny:
		return
	case trust == proxmox.TrustFingerprint:
		why, remedy = "The provider pins certificates with tls_fingerprint, and each ACME order and renewal changes the fingerprint.", "Remove tls_fingerprint once the node has the certificate, and use one of the certificate's domains as the provider's endpoint."
	case known && ordered.VerifyHostname(c.Client.EndpointName()) != nil:
		why, remedy = "The certificate will not have that name.", "Use one of the certificate's domains as the provider's endpoint once the node has the "+
			"certificate. If you set ca_file or ca_pem, add the root certificate of the ACME authority to it."
	case trust == proxmox.TrustCA && !sameAuthority:
		why, remedy = "The provider trusts only the CAs in ca_file or ca_pem, not those of the system, and the certificate will be "+
			"signed by the ACME authority.",
			"Before the apply, make sure that ca_file or ca_pem contains the root certificate of the ACME authority."
	default:
		return
	}
	if node := c.Plan.Text("node"); servesProvider(ctx, c.Client, node) {
		addCertificateLockout(c, node, why, remedy)
	}
}

// warnOfFallback warns if the provider would reject the certificate signed by the cluster's CA,
// which a node serves when it has no custom one.
func warnOfFallback(ctx context.Context, c *objects.Change) {
	node := c.State.Text("node")
	files, _ := c.Client.View.List(ctx, certificatesPath, map[string]string{"node": node}, nil) // Cached by the refresh.
	for _, file := range files {
		if file["filename"] == "pve-ssl.pem" {
			warnOfUntrusted(ctx, c, node, "the certificate signed by the cluster's CA, which the node serves once the custom certificate is deleted", file["pem"])
		}
	}
}
