package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// checkTimeout limits one run of a guest's checks.
const checkTimeout = 30 * time.Second

// Checks tell whether a running guest is ready. Without any, it is.
type Checks struct {
	// WaitFor is the guest's wait_for, or "". Wait tests it once, on this guest or another, and returns what is unmet.
	WaitFor string
	Wait    func(ctx context.Context, config *guestconfig.Config) (unmet string, err error)
	// Command is run by the guest agent, and must exit with 0.
	Command []string
	// URL, with its placeholders filled, must respond to a GET with a 2xx status. CA, in PEM,
	// replaces the system's roots for it.
	URL, CA string
	// ClientCertificate and ClientKey, in PEM, are presented to the URL.
	ClientCertificate, ClientKey string

	// transport is [Run.Transport].
	transport http.RoundTripper
}

// Digest identifies the checks of a kind of guest. It is "" if there are none. Members with the
// same digest can check each other. It is stored as a tag, so its form must not change.
func (c Checks) Digest(kind guestconfig.Kind) string {
	if c.WaitFor == "" && len(c.Command) == 0 && c.URL == "" {
		return ""
	}
	return records.ChecksDigest(kind.String(), c.WaitFor, c.Command, c.URL)
}

// MayHaveDigest reports whether a digest is that of the checks in a state. Without wait_for, the guest may have waited
// as the provider's defaults specified, which no state has.
func (c Checks) MayHaveDigest(kind guestconfig.Kind, digest string) bool {
	if c.WaitFor != "" {
		return c.Digest(kind) == digest
	}
	return slices.ContainsFunc(waits, func(wait string) bool {
		c.WaitFor = wait
		return c.Digest(kind) == digest
	})
}

// forMember returns the checks that a guest of the given kind can run on another member, and
// whether those are all that the other has. A URL works for both kinds of guest.
func (c Checks) forMember(own guestconfig.Kind, other listing) (_ Checks, complete bool) {
	kind := other.guest.GuestKind()
	if kind == own && other.tags.Checks == c.Digest(kind) {
		return c, true
	}
	c.WaitFor = ""
	for _, wait := range waits {
		theirs := c
		theirs.WaitFor = wait
		if other.tags.Checks == theirs.Digest(kind) {
			return c, wait == ""
		}
	}
	return Checks{}, other.tags.Checks == ""
}

// waits are the values of [Checks.WaitFor]. Members that differ only in it run each other's other checks.
var waits = []string{"", "agent", "cloud-init", "addresses"}

// notReadyError is the reason why a guest is not ready yet. It names the check that fails, but
// neither the command, its output nor the URL, which may contain secrets.
type notReadyError struct {
	reason string
	// unproven is set if the check could not be made, which tells nothing about the guest.
	unproven bool
	// blocked is set if, moreover, the cause is known to lie on the way to the guest.
	blocked bool
}

func (e *notReadyError) Error() string { return e.reason }

func notReady(format string, args ...any) error {
	return &notReadyError{reason: fmt.Sprintf(format, args...)}
}

// WaitResult describes a check of wait_for that does not hold, by the results of [Checks.Wait].
func WaitResult(waitFor, unmet string, err error) string {
	switch {
	case err == nil:
		return fmt.Sprintf("wait_for = %q does not hold: %s", waitFor, unmet)
	case apierrors.IsAgentUnavailable(err):
		return fmt.Sprintf("wait_for = %q failed: %s", waitFor, reasonSilentAgent)
	}
	return fmt.Sprintf("wait_for = %q failed: %s", waitFor, err)
}

const reasonSilentAgent = "the guest agent does not respond"

// showsIllness reports whether an error of [Checks.run] is the guest's own.
func showsIllness(err error) bool {
	result, ok := errors.AsType[*notReadyError](err)
	isProvenNotReady := ok && !result.unproven
	return errors.As(err, new(*proxmox.CloudInitError)) || isProvenNotReady
}

// run returns nil if the checks hold for a managed guest, a [*notReadyError] if they may still come
// to hold, and any other error if waiting is of no use.
func (c Checks) run(parent context.Context, client *proxmox.Client, guest proxmox.Guest) error {
	ctx, cancel := context.WithTimeout(parent, checkTimeout)
	defer cancel()
	check, err := c.runAll(ctx, client, guest)
	switch {
	case err != nil && parent.Err() != nil:
		return parent.Err()
	case err == nil, errors.As(err, new(*notReadyError)), errors.As(err, new(*proxmox.CloudInitError)), apierrors.IsPermission(err), errors.Is(err, errUnmanaged):
		return err
	case check == "":
		return &notReadyError{reason: err.Error(), unproven: true}
	case ctx.Err() != nil:
		return notReady("%s timed out after %s", check, checkTimeout)
	case apierrors.IsAgentUnavailable(err):
		return notReady("%s failed: %s", check, reasonSilentAgent)
	}
	blocked := apierrors.IsUnavailable(err) || apierrors.DisabledAgentCommand(err) != ""
	return &notReadyError{reason: fmt.Sprintf("%s failed: %s", check, err), unproven: true, blocked: blocked}
}

// errUnmanaged reports a guest that has a group's tag but no marker, such as a copy of a member.
var errUnmanaged = errors.New("the guest is not managed by this provider")

// runAll returns the first check that fails, which is "" if the guest does not run or cannot be read.
func (c Checks) runAll(ctx context.Context, client *proxmox.Client, guest proxmox.Guest) (check string, _ error) {
	target, err := client.Gate.ProbeManaged(ctx, guest)
	if refused, ok := errors.AsType[*proxmox.OwnershipError](err); ok && (refused.Ownership.Lost() || refused.Ownership == proxmox.Damaged) {
		return "", fmt.Errorf("%w: %w", errUnmanaged, err)
	}
	if err != nil {
		return "", err
	}
	config := target.Config()
	switch status, err := client.Status(ctx, config.Kind, config.Node, config.VMID); {
	case err != nil:
		return "", err
	case !status.Running():
		return "", notReady("it is stopped")
	case status.Paused():
		return "", notReady("it is paused")
	case status.Halted() != "":
		return "", notReady("QEMU has halted it in the state %s", status.Halted())
	case !status.HasStarted():
		return "", notReady("it has not finished starting")
	}
	if c.WaitFor != "" {
		check = fmt.Sprintf("wait_for = %q", c.WaitFor)
		if unmet, err := c.Wait(ctx, config); err != nil || unmet != "" {
			return check, cmp.Or(err, notReady("%s", WaitResult(c.WaitFor, unmet, nil)))
		}
	}
	if len(c.Command) > 0 {
		switch exit, err := client.VMs.ProbeCommand(ctx, target, c.Command); {
		case err != nil:
			return "ready_command", err
		case exit.Code != 0:
			return "ready_command", notReady("ready_command exited with %d", exit.Code)
		}
	}
	if c.URL != "" {
		return "ready_url", c.get(ctx, client, config)
	}
	return "", nil
}
