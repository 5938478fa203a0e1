package guestschema

import (
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
)

// WaitForName is the name of the setting [WaitFor].
const WaitForName = "wait_for"

// These are the values of wait_for that VMs and containers share.
const (
	WaitNone      = "none"
	WaitAddresses = "addresses"
)

// OnWaitTimeoutName is the name of the attribute of [OnWaitTimeout].
const OnWaitTimeoutName = "on_wait_timeout"

// These are the values of on_wait_timeout.
const (
	OnTimeoutWarn     = "warn"
	OnTimeoutFail     = "fail"
	OnTimeoutRollback = "rollback"
)

// WaitFor returns the wait_for setting. The argument words has the values that this kind of guest accepts in addition
// to the shared values, and doc describes them. The argument uses lists the operations for which waiting needs
// privileges.
func WaitFor(kind, doc string, uses []settings.Use, words ...string) settings.Setting {
	return settings.Setting{
		Name: WaitForName, Source: settings.Local, Absent: types.StringValue(WaitNone),
		Default: "the provider's `defaults.wait_for`. Without either, only a creation waits, [for up to two minutes and only for DHCP](../guides/how-guests-change.md#what-an-apply-waits-for)",
		Form:    settings.Choice(append([]string{WaitNone, WaitAddresses}, words...)...),
		Uses:    uses,
		Doc: fmt.Sprintf("What an apply waits for after it starts the %s: `none`; `addresses`, "+
			"until each connected network device has its configured addresses, whether static or from DHCP, DHCPv6 or SLAAC, or, if none are configured, until one device has an IPv4 address; %s The wait fails if the %[1]s stops. A refresh never waits.", kind, doc),
	}
}

// OnWaitTimeout returns the on_wait_timeout setting. A state may have "warn" although it is not configured, so an apply
// asks the configured value.
func OnWaitTimeout(kind string) settings.Setting {
	return settings.Setting{
		Name: OnWaitTimeoutName, Source: settings.Local, Form: settings.Choice(OnTimeoutWarn, OnTimeoutFail, OnTimeoutRollback),
		Absent: types.StringValue(OnTimeoutWarn), Default: "`warn` for a creation, and `fail` for an update",
		Doc: fmt.Sprintf("What happens when the creation, `wait_for` or the ready checks of `rolling_update` reach the timeout. "+
			"`warn` lets the apply succeed, and a new %[1]s keeps `provisioned = false` until a later apply sees it ready. "+
			"`fail` fails the apply; if that apply created the %[1]s, the next one destroys and recreates it. "+
			"`rollback` also stops a %[1]s that an update has restarted, by force if necessary, and starts it with its earlier settings; in a creation or a reinstall it means `fail`. "+
			"The update of a `rolling_update` member fails with each value, and with `create_before_destroy` the old %[1]s stays.", kind),
	}
}
