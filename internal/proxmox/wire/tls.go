package wire

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/textfile"
)

// sessionCacheSize is the number of TLS sessions kept for resumption. Handshakes are frequent,
// because PVE closes the connection after each protected call.
const sessionCacheSize = 64

const trustRemedy = "set ca_file or ca_pem to the CA that signed the certificate, or pin the certificate with tls_fingerprint"

// tlsConfig builds the TLS configuration from the trust options, and adds problems to p.
func (o *Connection) tlsConfig(p *Problems) *tls.Config {
	config := &tls.Config{
		MinVersion:         tls.VersionTLS12,
		ClientSessionCache: tls.NewLRUClientSessionCache(sessionCacheSize),
	}
	if o.trustKinds() > 1 {
		p.Add("Insecure", "set only one of ca_file, ca_pem, tls_fingerprint and insecure")
		return config
	}
	switch {
	case o.CAFile != "":
		pem, err := textfile.Read(o.CAFile)
		if err != nil {
			p.Add("CAFile", fmt.Sprintf("cannot read the file: %v", err))
			break
		}
		config.RootCAs = pool("CAFile", o.CAFile, pem, p)
	case len(o.CAPEM) > 0:
		config.RootCAs = pool("CAPEM", "", string(o.CAPEM), p)
	case o.Fingerprint != "":
		want, err := parseFingerprints(o.Fingerprint)
		if err != nil {
			p.Add("Fingerprint", err.Error())
			break
		}
		pin(config, want)
	case o.Insecure:
		config.InsecureSkipVerify = true //nolint:gosec // The user has set insecure.
	}
	return config
}

func (o *Connection) trustKinds() int {
	kinds := 0
	for _, given := range []bool{o.CAFile != "", len(o.CAPEM) > 0, o.Fingerprint != "", o.Insecure} {
		if given {
			kinds++
		}
	}
	return kinds
}

func pool(field, file, pem string, p *Problems) *x509.CertPool {
	certificates, err := textfile.Certificates(pem)
	if err != nil {
		p.Add(field, about(file, err))
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(certificates))
	return roots
}

// about returns a problem of some content, with the name of its file if it has one.
func about(file string, problem error) string {
	return strings.TrimSpace(file + " " + problem.Error())
}

// pin accepts only the given certificates, regardless of issuer and names. PVE's own certificates
// are signed by the cluster's private CA, and each node has a different one.
func pin(config *tls.Config, want [][sha256.Size]byte) {
	config.InsecureSkipVerify = true //nolint:gosec // VerifyConnection checks the fingerprint instead.
	// Unlike VerifyPeerCertificate, this is also called for resumed sessions.
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if len(state.PeerCertificates) == 0 {
			return errors.New("the server sent no certificate")
		}
		leaf := state.PeerCertificates[0].Raw
		if !slices.Contains(want, sha256.Sum256(leaf)) {
			return &fingerprintError{got: codec.Fingerprint(leaf), several: len(want) > 1}
		}
		return nil
	}
}

type fingerprintError struct {
	got string
	// several is set if more than one certificate is pinned.
	several bool
}

func (e *fingerprintError) Error() string {
	return "the certificate's SHA-256 fingerprint is " + e.got
}

// parseFingerprints parses fingerprints separated by commas or line breaks.
func parseFingerprints(s string) ([][sha256.Size]byte, error) {
	var sums [][sha256.Size]byte
	for each := range strings.SplitSeq(strings.ReplaceAll(textfile.Value(s), "\n", ","), ",") {
		if textfile.Value(each) == "" && len(sums) > 0 {
			continue
		}
		sum, err := parseFingerprint(each)
		if err != nil {
			return nil, err
		}
		sums = append(sums, sum)
	}
	return sums, nil
}

func parseFingerprint(s string) ([sha256.Size]byte, error) {
	var sum [sha256.Size]byte
	if strings.HasPrefix(strings.ToLower(textfile.Value(s)), "sha1") {
		return sum, errors.New("is a SHA-1 fingerprint; `openssl x509 -noout -fingerprint -sha256` prints the SHA-256 one")
	}
	if strings.Contains(s, "-----BEGIN") {
		return sum, errors.New("is a certificate or a key, not a fingerprint; `openssl x509 -noout -fingerprint -sha256` prints that of a certificate")
	}
	raw, err := hex.DecodeString(strings.NewReplacer(":", "", " ", "").Replace(textfile.Fingerprint(s)))
	if err != nil || len(raw) != sha256.Size {
		return sum, errors.New("must be a SHA-256 fingerprint: 32 bytes in hex, with or without colons; separate multiple fingerprints with commas")
	}
	return [sha256.Size]byte(raw), nil
}

// asTLSError explains a failed handshake. It returns nil for other errors.
func asTLSError(endpoint string, err error) *apierrors.TLSError {
	explain := func(cause, problem, remedy string) *apierrors.TLSError {
		return &apierrors.TLSError{Endpoint: endpoint, Cause: cause, Problem: problem, Remedy: remedy, Err: err}
	}
	var (
		pinned  *fingerprintError
		unknown x509.UnknownAuthorityError
		name    x509.HostnameError
		invalid x509.CertificateInvalidError
		record  tls.RecordHeaderError
		verify  *tls.CertificateVerificationError
	)
	switch {
	case refusesClient(err):
		return explain("the endpoint requires a client certificate, or rejected the configured one", clientAlert.FindString(err.Error()),
			"set client_certificate_file and client_key_file to a certificate that the proxy trusts")
	case errors.As(err, &pinned):
		which := "which does not match the pinned fingerprint"
		if pinned.several {
			which = "which matches none of the pinned fingerprints"
		}
		return explain("the node's certificate is not the pinned one", pinned.Error()+", "+which,
			"if the node's certificate was renewed, update tls_fingerprint; each node has its own certificate, so list those of all endpoints, "+
				"separated by commas; if it was not renewed, another server is responding in its place")
	case errors.As(err, &unknown):
		return explain("the node's certificate was signed by an unknown authority", "its certificate"+fingerprintOf(err)+" was signed by an unknown authority", trustRemedy)
	case errors.As(err, &name):
		return explain("the node's certificate does not match the endpoint's host name", name.Error(), "use a host name from the certificate in the endpoint, or "+
			"pin the certificate with tls_fingerprint")
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return explain("the node's certificate is expired or not yet valid", "its certificate is expired or not yet valid"+dates(invalid.Cert), remedyForDates(invalid.Cert))
	case errors.As(err, &record):
		return explain("the endpoint does not speak TLS", "it does not speak TLS", "check the endpoint's port; PVE's API listens on "+DefaultPort)
	case errors.As(err, &verify):
		return explain("the node's certificate is not trusted", verify.Err.Error(), trustRemedy)
	default:
		return nil
	}
}

func fingerprintOf(err error) string {
	verify, ok := errors.AsType[*tls.CertificateVerificationError](err)
	if !ok || len(verify.UnverifiedCertificates) == 0 {
		return ""
	}
	return fmt.Sprintf(" (SHA-256 %s)", codec.Fingerprint(verify.UnverifiedCertificates[0].Raw))
}

func dates(cert *x509.Certificate) string {
	if cert == nil {
		return ""
	}
	utc := func(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }
	return fmt.Sprintf(" (not valid before %s or after %s; this machine's clock shows %s)", utc(cert.NotBefore), utc(cert.NotAfter), utc(time.Now()))
}

func remedyForDates(cert *x509.Certificate) string {
	if cert != nil && time.Now().Before(cert.NotBefore) {
		return "check the node's clock, which has dated the certificate, and this machine's clock (date -u); " +
			"if the node's clock was ahead, correct it, and wait until the certificate is valid or replace it"
	}
	return "renew the certificate (pvecm updatecerts --force, or the bootstrap script's step cert if that created it), or correct this machine's clock"
}
