package pvelab

import (
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/clusterca"
)

// customCertificate is a certificate that was uploaded or ordered through ACME.
type customCertificate struct{ chain, key string }

func (l *Lab) routeCertificates() {
	const root = "/nodes/{node}/certificates"
	l.handle("GET", root, func(*call) (any, error) { return subdirs("name", "acme", "custom", "info"), nil })
	l.handle("GET", root+"/info", certificateInfos)
	l.handle("POST", root+"/custom", certificateUpload)
	l.handle("DELETE", root+"/custom", certificateDelete)
	l.handle("GET", root+"/acme", func(*call) (any, error) { return subdirs("name", "certificate"), nil })
	l.handle("POST", root+"/acme/certificate", certificateOrder)
	l.handle("PUT", root+"/acme/certificate", certificateRenew)
	l.handle("DELETE", root+"/acme/certificate", certificateRevoke)
}

func certificateInfos(c *call) (any, error) {
	node := c.lab.server.endpoints[c.node].config.Certificates[0].Certificate[0]
	out := []map[string]any{certificateInfo("pve-root-ca.pem", string(c.lab.listedCA().PEM))}
	if strings.HasPrefix(c.path, "/nodes/localhost/") {
		return out, nil // PVE looks for the node's files in a directory of that name, and skips what it cannot read.
	}
	out = append(out, certificateInfo("pve-ssl.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: node}))))
	if custom := c.lab.nodes[c.node].certificate; custom != nil {
		out = append(out, certificateInfo("pveproxy-ssl.pem", custom.chain))
	}
	return out, nil
}

// certificateInfo returns PVE's description of the first certificate in a file. The chain must
// already be validated.
func certificateInfo(file, chain string) map[string]any {
	block, _ := pem.Decode([]byte(chain))
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return map[string]any{"filename": file, "pem": chain}
	}
	kind, bits := "id-ecPublicKey", 0
	switch key := cert.PublicKey.(type) {
	case *rsa.PublicKey:
		kind, bits = "rsaEncryption", key.N.BitLen()
	case *ecdsa.PublicKey:
		bits = key.Curve.Params().BitSize
	}
	names := append([]string{}, cert.DNSNames...)
	for _, ip := range cert.IPAddresses {
		names = append(names, ip.String())
	}
	return map[string]any{
		"filename": file, "fingerprint": clusterca.Fingerprint(cert.Raw), "pem": chain, "san": names,
		"subject": distinguishedName(cert.Subject), "issuer": distinguishedName(cert.Issuer),
		"notbefore": cert.NotBefore.Unix(), "notafter": cert.NotAfter.Unix(), "public-key-type": kind, "public-key-bits": bits,
	}
}

// distinguishedName formats a name in OpenSSL's legacy style: /CN=x/O=y.
func distinguishedName(name pkix.Name) string {
	short := map[string]string{"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.10": "O", "2.5.4.11": "OU"}
	var b strings.Builder
	for _, part := range name.Names {
		id := part.Type.String()
		b.WriteString("/" + orDefault(short[id], id) + "=" + text(part.Value))
	}
	return b.String()
}

func certificateUpload(c *call) (any, error) {
	n, chain, key := c.lab.nodes[c.node], c.params.str("certificates"), c.params.str("key")
	if key == "" {
		if n.certificate == nil {
			return nil, badParams(map[string]string{"key": "Attempted to upload custom certificate without (existing) key."})
		}
		key = n.certificate.key
	}
	if n.certificate != nil && !c.params.boolean("force") {
		return nil, fail("Custom certificate file exists but force flag is not set.\n")
	}
	if _, err := tls.X509KeyPair([]byte(chain), []byte(key)); err != nil {
		return nil, fail("Setting certificate files failed - 1: key does not match the certificate (chain) ()\n\n")
	}
	n.certificate = &customCertificate{chain, key}
	return certificateInfo("pveproxy-ssl.pem", chain), nil
}

func certificateDelete(c *call) (any, error) {
	c.lab.nodes[c.node].certificate = nil
	return nil, nil
}
