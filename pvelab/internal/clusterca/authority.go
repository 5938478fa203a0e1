// Package clusterca is the certificate authority of a simulated cluster.
package clusterca

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"strings"
	"time"
)

// certificateLife is how long the lab's certificates are valid, starting one hour before they are
// created.
const certificateLife = 2 * 365 * 24 * time.Hour

// Authority signs the nodes' certificates. Every PVE cluster has its own CA.
type Authority struct {
	Cert *x509.Certificate
	key  *ecdsa.PrivateKey
	PEM  []byte
}

// New creates a CA with a new key.
func New() (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("the authority's key: %w", err)
	}
	return selfSigned(key, 1)
}

// Renewed returns a CA with the same key and a new certificate.
func (a *Authority) Renewed() (*Authority, error) {
	return selfSigned(a.key, a.Cert.SerialNumber.Int64()+1)
}

func selfSigned(key *ecdsa.PrivateKey, serial int64) (*Authority, error) {
	tmpl := certificateTemplate(pkix.Name{CommonName: "Proxmox Virtual Environment"}, serial)
	tmpl.IsCA = true
	tmpl.BasicConstraintsValid = true
	tmpl.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("the authority's certificate: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("the authority's certificate: %w", err)
	}
	block := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	return &Authority{Cert: cert, key: key, PEM: block}, nil
}

func certificateTemplate(name pkix.Name, serial int64) *x509.Certificate {
	start := time.Now().Add(-time.Hour)
	return &x509.Certificate{
		SerialNumber: big.NewInt(serial),
		Subject:      name,
		NotBefore:    start,
		NotAfter:     start.Add(certificateLife),
	}
}

// Issue signs a node's certificate for its name, the loopback addresses and the
// host it listens on.
func (a *Authority) Issue(node, host string, serial int64) (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("the key of %s: %w", node, err)
	}
	tmpl := certificateTemplate(pkix.Name{CommonName: node, Organization: []string{"Proxmox Virtual Environment"}}, serial)
	tmpl.KeyUsage = x509.KeyUsageDigitalSignature
	tmpl.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	tmpl.DNSNames = []string{node, "localhost"}
	tmpl.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback}
	if ip := net.ParseIP(host); ip != nil {
		tmpl.IPAddresses = append(tmpl.IPAddresses, ip)
	} else if host != "" {
		tmpl.DNSNames = append(tmpl.DNSNames, host)
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, a.Cert, key.Public(), a.key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("the certificate of %s: %w", node, err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
}

// Sign returns a certificate for domains, signed by the authority, and its key, both as PEM.
func (a *Authority) Sign(domains []string) (chain, key string, err error) {
	secret, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", "", fmt.Errorf("the key of %s: %w", domains[0], err)
	}
	tmpl := certificateTemplate(pkix.Name{CommonName: domains[0]}, time.Now().UnixNano())
	tmpl.DNSNames = domains
	der, err := x509.CreateCertificate(rand.Reader, tmpl, a.Cert, secret.Public(), a.key)
	if err != nil {
		return "", "", fmt.Errorf("the certificate of %s: %w", domains[0], err)
	}
	raw, err := x509.MarshalPKCS8PrivateKey(secret)
	if err != nil {
		return "", "", fmt.Errorf("the key of %s: %w", domains[0], err)
	}
	block := func(kind string, bytes []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: bytes}))
	}
	return block("CERTIFICATE", der), block("PRIVATE KEY", raw), nil
}

// Fingerprint formats a certificate's SHA-256 as PVE does.
func Fingerprint(der []byte) string {
	sum := sha256.Sum256(der)
	pairs := make([]string, len(sum))
	for i, b := range sum {
		pairs[i] = strings.ToUpper(hex.EncodeToString([]byte{b}))
	}
	return strings.Join(pairs, ":")
}
