package guests

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// What an apply may wait for in a guest of either kind.
const (
	WaitNone      = "none"
	WaitAddresses = "addresses"
)

// onTimeoutWarn is the value of on_wait_timeout that keeps a guest when the wait
// times out.
const onTimeoutWarn = "warn"

// WaitFor is the setting of that name, which takes the words beside
// [WaitAddresses]; doc says what they mean, and uses what asking needs.
func WaitFor(kind, doc string, uses []settings.Use, words ...string) settings.Setting {
	return settings.Setting{
		Name: "wait_for", Source: settings.Local, Absent: types.StringValue(WaitNone), Uses: uses,
		Form: settings.Choice(append([]string{WaitNone, WaitAddresses}, words...)...),
		Doc: fmt.Sprintf("What an apply waits for after it starts the %s: `none`; `addresses`, "+
			"until each network device has its configured static or DHCP addresses or, if none are configured, until one device has an IPv4 address; %s A refresh never waits.", kind, doc),
	}
}

// OnWaitTimeout is the setting of that name.
func OnWaitTimeout(kind string) settings.Setting {
	return settings.Setting{
		Name: "on_wait_timeout", Source: settings.Local, Absent: types.StringValue(onTimeoutWarn), Form: settings.Choice(onTimeoutWarn, OnTimeoutFail),
		Doc: fmt.Sprintf("What happens when `wait_for` reaches the create timeout. "+
			"`warn` keeps the %[1]s with `provisioned = false`, and the next apply continues to wait. `fail` is an error, and the next apply destroys and recreates the %[1]s.", kind),
	}
}

// Waits reports whether a document asks to wait until the guest can tell of itself: one
// that has just been started has no addresses yet.
func Waits(d settings.Document) bool {
	what := d.Text("wait_for")
	return what != "" && what != WaitNone
}

// waitPause is the time between two questions to a guest that is waited for.
const waitPause = time.Second

// Poll asks a guest until the answer is yes. One that does not answer yet is waited
// for; a question that the token may not put, or the agent does not take, ends the
// wait, not the guest.
func (a *Apply) Poll(ctx context.Context, what string, ask func() (bool, error)) error {
	for {
		done, err := ask()
		switch {
		case err == nil && done:
			return nil
		case err != nil && (ctx.Err() != nil || apierrors.IsPermission(err) || apierrors.IsAgentRefusal(err)):
			return &WaitError{What: what, Err: err}
		case err != nil && !apierrors.IsAgentUnavailable(err) && !apierrors.IsUnavailable(err):
			return err
		}
		if err := a.Client.Clock.Sleep(ctx, waitPause); err != nil {
			return &WaitError{What: what, Err: err}
		}
	}
}
