package guests

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// Values of wait_for that VMs and containers share.
const (
	WaitNone      = "none"
	WaitAddresses = "addresses"
)

// onTimeoutWarn is the value of on_wait_timeout that keeps a guest when the wait
// times out.
const onTimeoutWarn = "warn"

// WaitFor returns the wait_for setting. words are its values in addition to the shared ones, doc
// describes them, and uses lists the capabilities that waiting requires.
func WaitFor(kind, doc string, uses []settings.Use, words ...string) settings.Setting {
	return settings.Setting{
		Name: "wait_for", Source: settings.Local, Absent: types.StringValue(WaitNone), Uses: uses,
		Form: settings.Choice(append([]string{WaitNone, WaitAddresses}, words...)...),
		Doc: fmt.Sprintf("What an apply waits for after it starts the %s: `none`; `addresses`, "+
			"until each network device has its configured static or DHCP addresses or, if none are configured, until one device has an IPv4 address; %s A refresh never waits.", kind, doc),
	}
}

// OnWaitTimeout returns the on_wait_timeout setting.
func OnWaitTimeout(kind string) settings.Setting {
	return settings.Setting{
		Name: "on_wait_timeout", Source: settings.Local, Absent: types.StringValue(onTimeoutWarn), Form: settings.Choice(onTimeoutWarn, OnTimeoutFail),
		Doc: fmt.Sprintf("What happens when `wait_for` reaches the timeout. "+
			"`warn` keeps the %[1]s with `provisioned = false`, and the next apply continues to wait. `fail` is an error, and the next apply destroys and recreates a new %[1]s. In an update, a member of a `rolling_update` group always fails.", kind),
	}
}

// Waits reports whether a document sets wait_for. Without a wait, a guest that was just started has
// no addresses yet.
func Waits(d settings.Document) bool {
	what := d.WaitFor()
	return what != "" && what != WaitNone
}

// Wait waits for the condition in wait_for, if the apply has started the guest. what names it.
func (a *Apply) Wait(ctx context.Context, what string) error {
	if !Waits(a.Plan) || !a.Started || a.Status() != PowerRunning {
		return nil
	}
	config := *a.Latest
	config.Node = a.Guest.Node
	return a.poll(ctx, what, func() (bool, error) { return a.Kind.Awaited(ctx, a.Client, &config, a.Plan, a.Plan.WaitFor()) })
}

// pollInterval is the polling interval while waiting for a guest.
const pollInterval = time.Second

// poll calls ask until it returns true, and keeps waiting while the guest or its agent is
// unavailable. A permission error or a command that the agent rejects ends the wait with a
// [WaitError], which keeps the guest.
func (a *Apply) poll(ctx context.Context, what string, ask func() (bool, error)) error {
	for {
		done, err := ask()
		switch {
		case err == nil && done:
			return nil
		case ctx.Err() != nil:
			return &WaitError{What: what, Err: ctx.Err()} // The request that it ended is not the cause.
		case err != nil && (apierrors.IsPermission(err) || apierrors.IsAgentRefusal(err)):
			return &WaitError{What: what, Err: err}
		case err != nil && !apierrors.IsAgentUnavailable(err) && !apierrors.IsUnavailable(err):
			return err
		}
		if err := a.Client.Clock.Sleep(ctx, pollInterval); err != nil {
			return &WaitError{What: what, Err: err}
		}
	}
}
