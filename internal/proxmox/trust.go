package proxmox

import "crypto/x509"

// Trust is how the client verifies the certificates of nodes.
type Trust int

const (
	// TrustSystem accepts the authorities of the operating system.
	TrustSystem Trust = iota
	// TrustCA accepts the configured authorities, and no others.
	TrustCA
	// TrustFingerprint accepts the pinned certificates.
	TrustFingerprint
	// TrustAny verifies nothing.
	TrustAny
)

// Trust reports how the client is configured to verify certificates.
func (c *Client) Trust() Trust {
	switch {
	case c.options.Insecure:
		return TrustAny
	case c.options.Fingerprint != "":
		return TrustFingerprint
	case c.options.CAFile != "" || len(c.options.CAPEM) > 0:
		return TrustCA
	}
	return TrustSystem
}

// VerifyCertificate returns the error that the client would get if its first endpoint showed a
// chain, which begins with the node's own certificate and is not empty. It makes no call.
func (c *Client) VerifyCertificate(chain []*x509.Certificate) error {
	return c.wire.VerifyCertificate(chain, c.EndpointName())
}
