package textfile

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

var (
	privateKeyStart = lazyregexp.New(`BEGIN [A-Z0-9 ]*PRIVATE KEY|PuTTY-User-Key-File-\d|b3BlbnNzaC1rZXktdjE`)
	// ownLines lets [pem.Decode] find the blocks in an indented heredoc, and in files that were concatenated.
	ownLines = strings.NewReplacer("-----BEGIN", "\n-----BEGIN", "-----END", "\n-----END", BOM, "")
)

// HasPrivateKey reports whether content contains a private key in PEM, DER, OpenSSH, PuTTY or PGP
// format, also in base64. It keeps a key out of messages and guests, so it knows forms that nothing reads.
func HasPrivateKey(content string) bool {
	decoded, _ := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(Bare(Decode(content))), "")) // A key's start is enough.
	return isPrivateKey([]byte(content)) || isPrivateKey(decoded)
}

func isPrivateKey(file []byte) bool {
	_, pkcs8 := x509.ParsePKCS8PrivateKey(file)
	_, pkcs1 := x509.ParsePKCS1PrivateKey(file)
	_, sec1 := x509.ParseECPrivateKey(file)
	return slices.Contains([]error{pkcs8, pkcs1, sec1}, nil) || privateKeyStart.MatchString(Decode(string(file)))
}

func blocks(content string) (found []*pem.Block) {
	for block, rest := pem.Decode([]byte(ownLines.Replace(Decode(content)))); block != nil; block, rest = pem.Decode(rest) {
		found = append(found, block)
	}
	return found
}

func certificates(content string) (found []*x509.Certificate) {
	for _, block := range blocks(content) {
		if parsed, err := x509.ParseCertificate(block.Bytes); err == nil {
			found = append(found, parsed)
		}
	}
	return found
}

// Certificates returns the certificates of a PEM file in canonical PEM and drops everything else.
// The error completes a sentence whose subject is the file.
func Certificates(content string) (string, error) {
	const form = "PEM, with the lines -----BEGIN CERTIFICATE----- and -----END CERTIFICATE-----"
	var chain strings.Builder
	for _, each := range certificates(content) {
		chain.Write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: each.Raw}))
	}
	switch {
	case chain.Len() > 0:
		return chain.String(), nil
	case HasDamagedCertificate(content):
		return "", errors.New("contains a certificate that is cut off or damaged; it must be " + form + ", and keep its line breaks (LF or CRLF)")
	case HasPrivateKey(content):
		return "", errors.New("is a private key, not a certificate")
	case Value(content) == "":
		return "", errors.New("is empty")
	}
	return "", errors.New("contains no certificate; it must be " + form + ", in UTF-8")
}

// HasDamagedCertificate reports whether [Certificates] drops one that is cut off or damaged.
func HasDamagedCertificate(content string) bool {
	const linesOfEach = 2 // BEGIN and END
	return strings.Count(Decode(content), "CERTIFICATE-----") > linesOfEach*len(certificates(content))
}

// BeginsWithIssuer reports whether the first certificate of a chain has issued a later one. TLS
// treats the first as the server's or client's own.
func BeginsWithIssuer(content string) bool {
	chain := certificates(content)
	return len(chain) > 0 && slices.ContainsFunc(chain[1:], func(later *x509.Certificate) bool {
		return bytes.Equal(later.RawIssuer, chain[0].RawSubject) && !bytes.Equal(later.RawIssuer, later.RawSubject)
	})
}

// PrivateKey returns the private key of a PEM file in canonical PEM and drops everything else.
// The error completes a sentence whose subject is the file.
func PrivateKey(content string) (string, error) {
	for _, block := range blocks(content) {
		switch {
		case !strings.HasSuffix(block.Type, "PRIVATE KEY"):
		case block.Type == "ENCRYPTED PRIVATE KEY", block.Headers["DEK-Info"] != "":
			return "", errors.New("is encrypted with a passphrase; decrypt it with `openssl pkey -in key.pem -out plain.pem`")
		case block.Type == "OPENSSH PRIVATE KEY":
			return "", errors.New("is an SSH key, not the key of a TLS certificate")
		case len(block.Bytes) > 0:
			return string(pem.EncodeToMemory(block)), nil
		}
	}
	return "", errors.New("contains no private key that can be read; it must be PEM in UTF-8, whole from its BEGIN line to its END line, and keep its line breaks (LF or CRLF)")
}
