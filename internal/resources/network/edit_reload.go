package network

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/engine/netreload"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// upTimeout is how long an interface may take to come up after the node has applied it.
const upTimeout = 20 * time.Second

// notUpError reports a reload that has run without the intended result.
type notUpError struct{ error }

// notActiveError returns why an interface is not active after the reload of a staged configuration, or nil.
func notActiveError(now, staged proxmox.NetworkConfig, node, name string) error {
	switch {
	case now.PendingDiff != "" && now.PendingDiff == staged.PendingDiff:
		return fmt.Errorf("node %s has not applied the change", node)
	case isDown(now.Interface(name)):
		return fmt.Errorf("%s did not come up after node %s had applied the change", name, node)
	}
	return nil
}

// activate reloads the network, and waits until the interfaces with autostart are up.
func (s *staging) activate(ctx context.Context, names []string) error {
	staged, task := s.last, reloadOf(s.node)
	task.CausesOutage = true
	s.staged, s.reload = &staged, netreload.Reload{
		OutageLimit: s.outageLimit,
		Probe: func(ctx context.Context) error {
			_, err := s.client.Nodes.Version(ctx, s.node)
			return err
		},
		Start:   func(ctx context.Context) error { return s.client.Objects.RunTask(ctx, task) },
		Confirm: func(ctx context.Context) error { return s.confirm(ctx, names) },
	}
	err := s.reload.Run(ctx)
	if errors.As(err, new(netreload.LockoutError)) {
		return s.lockedOut(err)
	}
	return err
}

// confirm waits until the node responds, and the interfaces are active.
func (s *staging) confirm(ctx context.Context, names []string) error {
	var reachedAt time.Time
	return s.client.Retry(ctx, func() (again bool, err error) {
		if err := s.read(ctx); err != nil {
			reachedAt = time.Time{}
			return apierrors.CanKeepPolling(err), err
		}
		if reachedAt.IsZero() {
			reachedAt = s.client.Clock.Now()
		}
		for _, name := range names {
			if err = notActiveError(s.last, *s.staged, s.node, name); err != nil {
				return s.client.Clock.Now().Sub(reachedAt) < upTimeout, notUpError{err}
			}
		}
		return false, nil
	})
}

// lockedOut returns the error for a node that has not responded since the reload. It has only the text of its cause,
// whose usual advice is to wait longer.
func (s *staging) lockedOut(cause error) error {
	var added []string
	before := layoutOf(s.before)
	for _, each := range s.staged.Interfaces {
		for _, key := range []string{"cidr", "cidr6"} {
			if prefix, err := netip.ParsePrefix(each[key]); err == nil && before.holderOf(prefix.Addr()) == "" {
				added = append(added, prefix.Addr().String()+" on "+each["iface"])
			}
		}
	}
	situation := "The node has not responded since the reload of its network, which has probably cut it off. Nothing was reverted, and a reboot keeps the new network."
	result := "The reload has started with these changes"
	if !s.reload.HasStarted {
		situation = "The node does not respond, and has not confirmed the request to reload its network. If the request has arrived, the reload has probably cut it off. " +
			"Otherwise the changes are pending, and a reboot activates them: click Revert under System > Network, or apply again."
		result = "These changes are either active or pending"
	}
	parts := []string{situation}
	if len(added) > 0 {
		parts = append(parts, "Its new address is "+strings.Join(added, " and ")+". If it responds there, set that address as the provider's endpoint, and plan again. "+
			"The node's certificate lacks the new address, so set tls_fingerprint too.")
	}
	parts = append(parts,
		"To repair the network, log in at its console, correct /etc/network/interfaces, and run `ifreload -a`. Then correct the configuration, and plan again. "+
			"If the node only needs longer, for example for its switch, set the resource's timeouts.",
		"The last request failed with: "+cause.Error()+"\n\n"+result+":\n"+cmp.Or(netreload.Hunks(*s.staged), "none"))
	return remainsError{errors.New(strings.Join(parts, "\n\n"))}
}
