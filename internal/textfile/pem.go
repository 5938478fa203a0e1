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
	pemBlock        = lazyregexp.New(`-----BEGIN ([A-Z0-9 #]+)-----((?:[^-]|-[^-])*)-----END [A-Z0-9 #]+-----`)
	// escapes removes what JSON and one-line variables escape, also twice.
	escapes = strings.NewReplacer(`\\r`, "", `\\n`, "", `\r`, "", `\n`, "", `\/`, "/")
	// typographicDashes matches what a word processor makes of the five dashes of PEM.
	typographicDashes = lazyregexp.New(`-{0,4}[\x{2010}-\x{2015}\x{2212}][-\x{2010}-\x{2015}\x{2212}]{0,4}`)
	invisible         = strings.NewReplacer("\u00a0", " ", "\u200b", "", BOM, "")
	certificateBegin  = lazyregexp.New(`BEGIN (TRUSTED |X509 )?CERTIFICATE-`)
	certificateEnd    = lazyregexp.New(`END (TRUSTED |X509 )?CERTIFICATE-`)
	pemFileName       = lazyregexp.New(`(?i)^[^\n]{1,255}\.(pem|crt|cer|der|key|p7b|p12|pfx)$`)
)

// unbase64 decodes base64 that may be wrapped, indented or on one line with escaped line breaks.
func unbase64(text string) ([]byte, bool) {
	decoded, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.Join(strings.Fields(escapes.Replace(text)), ""), "="))
	return decoded, err == nil && len(decoded) > 0
}

// unwrap returns a file as text and as bytes. A file that is in base64 as a whole, as in a
// kubeconfig or a CI variable, is decoded.
func unwrap(content string) (text string, raw []byte) {
	if decoded, ok := unbase64(Value(content)); ok {
		content = string(decoded)
	}
	text = invisible.Replace(Decode(content))
	if strings.Contains(text, "BEGIN") {
		text = typographicDashes.ReplaceAllString(text, "-----")
	}
	return text, []byte(content)
}

// HasPrivateKey reports whether content contains a private key in PEM, DER, OpenSSH, PuTTY or PGP
// format, or is such a file encoded in base64.
func HasPrivateKey(content string) bool {
	text, raw := unwrap(content)
	return privateKeyStart.MatchString(Decode(content)) || privateKeyStart.MatchString(text) || keyType(raw) != ""
}

// blocks returns the PEM blocks in a text. Unlike [pem.Decode], it accepts blocks that are
// indented or whose line breaks were removed or escaped. A block whose body is not base64 has no
// bytes.
func blocks(text string) []pem.Block {
	var found []pem.Block
	for _, match := range pemBlock.FindAllStringSubmatch(text, -1) {
		block := pem.Block{Type: match[1]}
		if body, ok := unbase64(match[2]); ok {
			block.Bytes = body
		}
		found = append(found, block)
	}
	return found
}

// certificates returns the certificates of a file in DER, and the number of those that are cut off
// or damaged.
func certificates(content string) (found [][]byte, damaged int) {
	text, raw := unwrap(content)
	damaged = max(len(certificateBegin.FindAllStringIndex(text, -1)), len(certificateEnd.FindAllStringIndex(text, -1)))
	for _, block := range blocks(text) {
		switch block.Type {
		case "CERTIFICATE", "X509 CERTIFICATE", "TRUSTED CERTIFICATE":
			if bundle := fromPKCS7(block.Bytes); bundle != nil { // Windows labels a chain so.
				found, damaged = append(found, bundle...), damaged-1
			} else if values := elements(block.Bytes); len(values) > 0 {
				damaged--
				if len(values) == 1 || !rejectsServers(values[1]) {
					found = append(found, values[0].FullBytes)
				}
			}
		case "PKCS7", "CMS", "PKCS #7 SIGNED DATA":
			found = append(found, fromPKCS7(block.Bytes)...)
		}
	}
	if len(found) > 0 || damaged > 0 {
		return found, damaged
	}
	parsed, _ := x509.ParseCertificates(raw)
	for _, each := range parsed {
		found = append(found, each.Raw)
	}
	return append(found, fromPKCS7(raw)...), 0
}

// Certificates returns the certificates of a PEM, DER or PKCS #7 file in canonical PEM and drops
// everything else. The error completes a sentence whose subject is the file.
func Certificates(content string) (string, error) {
	found, damaged := certificates(content)
	var chain strings.Builder
	for _, der := range found {
		chain.Write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	switch text, _ := unwrap(content); {
	case len(found) > 0:
		return chain.String(), nil
	case damaged > 0, strings.Contains(text, "BEGIN PKCS7"):
		return "", errors.New("contains a certificate that is cut off or damaged; copy it again, from its BEGIN line to its END line")
	case HasPrivateKey(content):
		return "", errors.New("is a private key, not a certificate")
	case strings.Contains(text, "CERTIFICATE REQUEST"):
		return "", errors.New("is a certificate signing request, not the certificate that was issued for it")
	}
	return "", whatElse(content, "certificate")
}

// HasDamagedCertificate reports whether [Certificates] drops one that is cut off or damaged.
func HasDamagedCertificate(content string) bool {
	_, damaged := certificates(content)
	return damaged > 0
}

// BeginsWithIssuer reports whether the first certificate of a chain has issued a later one. TLS
// treats the first as the server's or client's own.
func BeginsWithIssuer(content string) bool {
	found, _ := certificates(content)
	parsed, _ := x509.ParseCertificates(slices.Concat(found...))
	return len(parsed) > 0 && slices.ContainsFunc(parsed[1:], func(later *x509.Certificate) bool {
		return bytes.Equal(later.RawIssuer, parsed[0].RawSubject) && !bytes.Equal(later.RawIssuer, later.RawSubject)
	})
}

// PrivateKey returns the private key of a PEM or DER file in canonical PEM and drops everything
// else. The error completes a sentence whose subject is the file.
func PrivateKey(content string) (string, error) {
	text, raw := unwrap(content)
	found := blocks(text)
	if kind := keyType(raw); kind != "" {
		found = []pem.Block{{Type: kind, Bytes: raw}}
	}
	for _, block := range found {
		switch {
		case !strings.HasSuffix(block.Type, "PRIVATE KEY"):
		case block.Type == "ENCRYPTED PRIVATE KEY", strings.Contains(text, "4,ENCRYPTED"):
			return "", errors.New("is encrypted with a passphrase; decrypt it with `openssl pkey -in key.pem -out plain.pem`")
		case block.Type == "OPENSSH PRIVATE KEY":
			return "", errors.New("is an SSH key, not the key of a TLS certificate")
		case len(block.Bytes) > 0:
			return string(pem.EncodeToMemory(&block)), nil
		}
	}
	switch {
	case strings.Contains(text, "PuTTY-User-Key-File"):
		return "", errors.New("is an SSH key, not the key of a TLS certificate")
	case HasPrivateKey(content), strings.Contains(text, "PRIVATE KEY-----"):
		return "", errors.New("contains a private key that is cut off, damaged or not in PEM form")
	}
	return "", whatElse(content, "private key")
}

// IsPKCS12 reports whether content is a .p12 or .pfx file, also in base64.
func IsPKCS12(content string) bool {
	_, raw := unwrap(content)
	return pkcs12Start(raw)
}

// whatElse names what a file is that lacks the wanted certificate or key.
func whatElse(content, wanted string) error {
	text, _ := unwrap(content)
	switch value := Value(content); {
	case value == "":
		return errors.New("is empty")
	case IsPKCS12(content):
		return errors.New("is a PKCS #12 file (.p12 or .pfx); convert it to PEM with `openssl pkcs12 -in FILE -nodes -out both.pem`")
	case strings.Contains(text, "PUBLIC KEY"), sshKeyStart.MatchString(text):
		return errors.New("is a public key, not a " + wanted)
	case pemFileName.MatchString(value):
		return errors.New("contains no " + wanted + ", but the name of a file; read the file with file()")
	case strings.HasPrefix(value, "<"):
		return errors.New("contains no " + wanted + ", but HTML or XML, such as a login or error page")
	case strings.HasPrefix(value, "MII"), strings.HasPrefix(content, "\x30\x82"):
		return errors.New("contains no " + wanted + " that can be read: it begins like a certificate or a key, and may be cut off")
	}
	return errors.New("contains no " + wanted + " in PEM form")
}
