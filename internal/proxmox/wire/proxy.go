package wire

import (
	"crypto/tls"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/textfile"
)

// reverseProxy contains the path prefixes and headers that a proxy in front of the API requires.
// They are applied below the logging layer, and so are never logged.
type reverseProxy struct {
	// prefixes contains the escaped paths before /api2/json, by host and port.
	prefixes map[string]string
	headers  http.Header
}

var (
	headerName = lazyregexp.New("^[\\w!#$%&'*+.^`|~-]+$")
	ownHeaders = []string{"Accept-Encoding", "Connection", "Content-Length", "Content-Type", "Csrfpreventiontoken", "Transfer-Encoding"}
)

// headers returns the extra headers. It adds problems to p without including header values.
func (o *Connection) headers(p *Problems) http.Header {
	headers := http.Header{}
	for _, given := range slices.Sorted(maps.Keys(o.Headers)) {
		name, value := http.CanonicalHeaderKey(given), textfile.Value(o.Headers[given])
		switch {
		case !headerName.MatchString(name):
			p.Add("Headers", "contains an invalid HTTP header name; names must not contain colons or spaces")
		case strings.ContainsFunc(value, isForbiddenInHeader):
			p.Add("Headers", "has a line break or a control character in the value of "+name)
		case slices.Contains(ownHeaders, name):
			p.Add("Headers", "cannot set "+name+", which the provider sets itself")
		case name == "Authorization" && o.Username == "":
			p.Add("Headers", "cannot set Authorization, which carries the API token; configure the proxy to read another header, or log in with a username")
		case headers[name] != nil:
			p.Add("Headers", "has "+name+" twice")
		default:
			headers.Set(name, value)
		}
	}
	return headers
}

// isForbiddenInHeader reports whether r is a control character other than a tab.
func isForbiddenInHeader(r rune) bool { return (r < ' ' && r != '\t') || r == 0x7f }

// rewrite changes a shallow copy of a request.
func (r reverseProxy) rewrite(req *http.Request) {
	if prefix := r.prefixes[req.URL.Host]; prefix != "" {
		target := *req.URL
		target.RawPath = prefix + target.EscapedPath()
		target.Path, _ = url.PathUnescape(target.RawPath)
		req.URL = &target
	}
	if len(r.headers) == 0 {
		return
	}
	req.Header = req.Header.Clone()
	for name := range r.headers {
		switch value, ticket := r.headers.Get(name), req.Header.Get("Cookie"); {
		case name == "Host":
			req.Host = value
		case name == "Cookie" && ticket != "":
			req.Header.Set(name, ticket+"; "+value)
		default:
			req.Header.Set(name, value)
		}
	}
}

// presentCertificate adds the client certificate, if one is configured, to config. It adds problems
// to p.
func (o *Connection) presentCertificate(config *tls.Config, p *Problems) {
	content, certificateField, hasCertificate := textOrFile("ClientCertificate", o.ClientCertificatePEM, o.ClientCertificateFile, p)
	key, keyField, hasKey := textOrFile("ClientKey", o.ClientKeyPEM, o.ClientKeyFile, p)
	if certificateField == "" && keyField != "" {
		p.Add("ClientCertificateFile", "is missing: a client key is set, but no client certificate")
	}
	isKeyUnusable := keyField != "" && !hasKey
	if !hasCertificate || isKeyUnusable {
		return
	}
	keyFile := o.ClientKeyFile
	certificate, err := textfile.Certificates(content)
	switch {
	case err != nil:
		p.Add(certificateField, about(o.ClientCertificateFile, err))
		return
	case keyField == "" && !textfile.HasPrivateKey(content):
		p.Add("ClientKeyFile", "is missing: the client certificate does not include its private key")
		return
	case keyField == "":
		key, keyField, keyFile = content, certificateField, o.ClientCertificateFile
	}
	if key, err = textfile.PrivateKey(key); err != nil {
		p.Add(keyField, about(keyFile, err))
		return
	}
	pair, err := tls.X509KeyPair([]byte(certificate), []byte(key))
	switch {
	case err != nil && textfile.BeginsWithIssuer(certificate):
		p.Add(certificateField, "begins with a CA's certificate; put the client's own certificate first")
		return
	case err != nil:
		p.Add(keyField, fmt.Sprintf("cannot be used with the client certificate: %v", err))
		return
	}
	// Unlike Certificates, this sends the certificate no matter which CAs the server lists.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
}

// textOrFile reads an option that can be given inline or as a file. field is the name of the field
// that is set, or "" if neither is. ok is set if there is content; a problem is added to p.
func textOrFile(option, text, file string, p *Problems) (content, field string, ok bool) {
	switch {
	case file == "" && text == "":
		return "", "", false
	case file == "":
		return text, option + "PEM", true
	case text != "":
		p.Add(option+"File", "set either the PEM text or the file that contains it, not both")
		return "", option + "File", false
	}
	content, err := textfile.Read(file)
	if err != nil {
		p.Add(option+"File", fmt.Sprintf("cannot read the file: %v", err))
	}
	return content, option + "File", err == nil
}

// refusesClient reports whether the server aborted the handshake because of the client certificate.
// With TLS 1.3, the client learns this only after sending its request.
func refusesClient(err error) bool {
	return clientAlert.MatchString(err.Error())
}

var clientAlert = lazyregexp.New(`remote error: tls: (certificate required|(bad|expired|revoked|unknown|unsupported) certificate)`)
