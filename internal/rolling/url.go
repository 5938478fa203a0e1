package rolling

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// urlTimeout limits one request of ready_url.
const urlTimeout = 5 * time.Second

// TLSConfig returns what a request of the URL trusts and presents.
func (c Checks) TLSConfig() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if c.CA != "" {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM([]byte(c.CA))
	}
	if c.ClientCertificate == "" {
		return config, nil
	}
	pair, err := tls.X509KeyPair([]byte(c.ClientCertificate), []byte(c.ClientKey))
	if err != nil {
		return nil, fmt.Errorf("ready_client_key_wo is not the key of ready_client_cert_pem: %w", err)
	}
	config.Certificates = []tls.Certificate{pair}
	return config, nil
}

// get requests a guest's URL through a client of its own, which has none of PVE's credentials,
// headers or trust, and follows no redirect.
func (c Checks) get(ctx context.Context, pve *proxmox.Client, config *guestconfig.Config) error {
	values, err := valuesFor(ctx, pve, config, c.URL)
	if errors.Is(err, errNoValue) {
		return notReady("ready_url failed: %s", err)
	}
	if err != nil {
		return err
	}
	trust, err := c.TLSConfig()
	if err != nil {
		return err
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: trust, DisableKeepAlives: true}
	if c.transport != nil {
		transport.RegisterProtocol("http", c.transport)
		transport.RegisterProtocol("https", c.transport)
	}
	client := &http.Client{
		Timeout:       urlTimeout,
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, values.InURL(c.URL), nil)
	if err != nil {
		return notReady("ready_url is not a valid URL")
	}
	response, err := client.Do(request)
	if err != nil {
		// The error is always a url.Error, which would repeat the URL with its secrets.
		return c.requestFailure(errors.Unwrap(err))
	}
	defer response.Body.Close()
	if response.StatusCode < http.StatusOK || response.StatusCode >= http.StatusMultipleChoices {
		return notReady("ready_url responded with status %d", response.StatusCode)
	}
	return nil
}
