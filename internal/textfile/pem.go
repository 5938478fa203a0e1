package textfile

import (
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"regexp"
	"strings"
)

var (
	privateKeyStart = regexp.MustCompile(`BEGIN [A-Z0-9 ]*PRIVATE KEY|PuTTY-User-Key-File-\d|b3BlbnNzaC1rZXktdjE`)
	pemBlock        = regexp.MustCompile(`-----BEGIN ([A-Z0-9 ]+)-----((?:[^-]|-[^-])*)-----END [A-Z0-9 ]+-----`)
	// lineBreaks removes the escaped line breaks of a one-line variable.
	lineBreaks = strings.NewReplacer(`\r`, "", `\n`, "")
)

// HasPrivateKey reports whether content contains a private key in PEM, OpenSSH, PuTTY or PGP
// format, or is such a file encoded in base64.
func HasPrivateKey(content string) bool {
	if privateKeyStart.MatchString(Decode(content)) {
		return true
	}
	decoded, err := base64.StdEncoding.DecodeString(Value(content))
	return err == nil && privateKeyStart.MatchString(Decode(string(decoded)))
}

// blocks returns the PEM blocks in content. Unlike [pem.Decode], it accepts blocks that are
// indented or whose line breaks were removed or escaped. A block whose body is not base64 has no
// bytes.
func blocks(content string) []pem.Block {
	var found []pem.Block
	for _, match := range pemBlock.FindAllStringSubmatch(Decode(content), -1) {
		block := pem.Block{Type: match[1]}
		if body, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(lineBreaks.Replace(match[2])), "")); err == nil {
			block.Bytes = body
		}
		found = append(found, block)
	}
	return found
}

// Certificates returns the certificates of a PEM or DER file in canonical PEM and drops everything
// else. The error completes a sentence whose subject is the file.
func Certificates(content string) (string, error) {
	var chain strings.Builder
	damaged := false
	for _, block := range blocks(content) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		if len(block.Bytes) == 0 {
			damaged = true
			continue
		}
		chain.Write(pem.EncodeToMemory(&block))
	}
	switch {
	case chain.Len() > 0:
		return chain.String(), nil
	case HasPrivateKey(content):
		return "", errors.New("is a private key, not a certificate")
	case damaged || strings.Contains(content, "BEGIN CERTIFICATE-"):
		return "", errors.New("contains a certificate that is cut off or damaged; copy it again, from its BEGIN line to its END line")
	case strings.Contains(content, "CERTIFICATE REQUEST"):
		return "", errors.New("is a certificate signing request, not the certificate that was issued for it")
	}
	if _, err := x509.ParseCertificate([]byte(content)); err == nil {
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte(content)})), nil
	}
	return "", errors.New("contains no certificate in PEM form")
}

// PrivateKey returns the private key of a PEM file in canonical PEM and drops everything else. The
// error completes a sentence whose subject is the file.
func PrivateKey(content string) (string, error) {
	for _, block := range blocks(content) {
		switch {
		case !strings.HasSuffix(block.Type, "PRIVATE KEY"):
		case block.Type == "ENCRYPTED PRIVATE KEY", strings.Contains(Decode(content), "4,ENCRYPTED"):
			return "", errors.New("is encrypted with a passphrase; decrypt it with `openssl pkey -in key.pem -out plain.pem`")
		case block.Type == "OPENSSH PRIVATE KEY":
			return "", errors.New("is an SSH key, not the key of a TLS certificate")
		case len(block.Bytes) > 0:
			return string(pem.EncodeToMemory(&block)), nil
		}
	}
	if HasPrivateKey(content) {
		return "", errors.New("contains a private key that is cut off, damaged or not in PEM form")
	}
	return "", errors.New("contains no private key in PEM form")
}
