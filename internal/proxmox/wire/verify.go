package wire

import (
	"crypto/tls"
	"crypto/x509"
)

// VerifyCertificate verifies a non-empty chain as a handshake with host would.
func (c *Client) VerifyCertificate(chain []*x509.Certificate, host string) error {
	var problems Problems
	config := c.options.tlsConfig(&problems)
	switch {
	case problems.Err() != nil:
		return problems.Err()
	case config.VerifyConnection != nil:
		return config.VerifyConnection(tls.ConnectionState{PeerCertificates: chain})
	case config.InsecureSkipVerify:
		return nil
	}
	options := x509.VerifyOptions{DNSName: host, Roots: config.RootCAs, Intermediates: x509.NewCertPool()}
	for _, each := range chain[1:] {
		options.Intermediates.AddCert(each)
	}
	_, err := chain[0].Verify(options)
	return err
}
