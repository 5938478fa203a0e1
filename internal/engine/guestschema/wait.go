package guestschema

import (
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
)

// These are the values of wait_for that VMs and containers share.
const (
	WaitNone      = "none"
	WaitAddresses = "addresses"
)

// onTimeoutWarn is the value of on_wait_timeout that keeps a guest when the wait
// times out.
const onTimeoutWarn = "warn"

// OnTimeoutFail is the value of on_wait_timeout that makes a failed wait an
// error.
const OnTimeoutFail = "fail"

// WaitFor returns the wait_for setting. The argument words has the values that this kind of guest accepts in addition
// to the shared values, and doc describes them. The argument uses lists the operations for which waiting needs
// privileges.
func WaitFor(kind, doc string, uses []settings.Use, words ...string) settings.Setting {
	return settings.Setting{
		Name: "wait_for", Source: settings.Local, Absent: types.StringValue(WaitNone),
		Form: settings.Choice(append([]string{WaitNone, WaitAddresses}, words...)...),
		Uses: uses,
		Doc: fmt.Sprintf("What an apply waits for after it starts the %s: `none`; `addresses`, "+
			"until each network device has its configured addresses, whether static or from DHCP, DHCPv6 or SLAAC, or, if none are configured, until one device has an IPv4 address; %s A refresh never waits.", kind, doc),
	}
}

// OnWaitTimeout returns the on_wait_timeout setting.
func OnWaitTimeout(kind string) settings.Setting {
	return settings.Setting{
		Name: "on_wait_timeout", Source: settings.Local, Absent: types.StringValue(onTimeoutWarn), Form: settings.Choice(onTimeoutWarn, OnTimeoutFail),
		Doc: fmt.Sprintf("What happens when the creation, `wait_for` or the ready checks of a new member reach the timeout. "+
			"`warn` keeps the %[1]s with `provisioned = false`, and the next apply continues to wait. `fail` fails the apply; if that apply created the %[1]s, the next one destroys and recreates it. The update of a `rolling_update` member fails with either value. "+
			"With `create_before_destroy`, the old %[1]s stays in both cases.", kind),
	}
}
