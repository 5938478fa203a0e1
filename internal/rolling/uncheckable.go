package rolling

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// CheckRemedy is the way out of an [UncheckableError].
const CheckRemedy = "A check that cannot be made tells nothing about a member, so no member is taken down for it. " +
	"Fix the cause, such as ready_client_cert_pem, ready_ca_pem, the API token's privileges or a command that the guest agent blocks, and apply again. " +
	"If the update itself is what repairs the members' certificates or agents, remove that check for that apply."

// UncheckableError reports that a member was not taken down, because its checks cannot be made.
type UncheckableError struct{ Cause error }

func (e *UncheckableError) Error() string { return e.Cause.Error() }

// cannotCheck reports whether an error of [Checks.run] would be the same for a healthy guest.
func cannotCheck(err error) bool {
	result, ok := errors.AsType[*notReadyError](err)
	isBlocked := ok && result.blocked
	return isBlocked || apierrors.IsPermission(err)
}

// requestFailure returns the result of a request of the URL that got no response.
func (c Checks) requestFailure(err error) error {
	result := &notReadyError{reason: "ready_url failed: " + err.Error(), blocked: isDistrust(err)}
	// A server that rejects the certificate may close the connection before its alert is read.
	if invalid := c.CheckValidity(); invalid != nil {
		result.reason, result.blocked = fmt.Sprintf("%s (%s)", result.reason, invalid), true
	}
	result.unproven = result.blocked
	return result
}

// isDistrust reports whether either side of a TLS connection has rejected the other's certificate. Package
// tls does not export the type of a received alert.
func isDistrust(err error) bool {
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
		return strings.Contains(alert.Err.Error(), "certificate") || strings.Contains(alert.Err.Error(), "handshake failure")
	}
	return errors.As(err, new(*tls.CertificateVerificationError))
}

// CheckValidity returns an error if there is a client certificate that is not valid now.
func (c Checks) CheckValidity() error {
	block, _ := pem.Decode([]byte(c.ClientCertificate))
	if block == nil {
		return nil
	}
	switch certificate, err := x509.ParseCertificate(block.Bytes); {
	case err != nil:
		return fmt.Errorf("ready_client_cert_pem cannot be read: %w", err)
	case time.Now().After(certificate.NotAfter):
		return fmt.Errorf("ready_client_cert_pem expired at %s", certificate.NotAfter.Format(time.RFC3339))
	case time.Now().Before(certificate.NotBefore):
		return fmt.Errorf("ready_client_cert_pem is not valid before %s", certificate.NotBefore.Format(time.RFC3339))
	}
	return nil
}

// TryTLS requests a member's URL for a plan if it uses TLS, and returns why that check cannot be made, or nil.
func (r *Run) TryTLS(ctx context.Context, client *proxmox.Client, checks Checks, guest proxmox.Guest) error {
	if !strings.HasPrefix(strings.ToLower(checks.URL), "https:") {
		return nil
	}
	checks.transport = r.Transport
	config, err := client.View.GuestConfig(ctx, guest.GuestKind(), guest.Node, guest.VMID)
	if err == nil {
		err = checks.get(ctx, client, config)
	}
	if cannotCheck(err) {
		return err
	}
	return nil
}
