package firewall

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
)

// This file rejects what PVE rejects since 9.3. Older versions store it, so it stays valid while it is unchanged.

func (c *check) isSince93(ctx context.Context) bool {
	version, err := c.client.Cluster.Version(ctx)
	return err == nil && version.AtLeast(9, 3)
}

// forwardInterfaces rejects a new forward rule with an interface.
func (c *check) forwardInterfaces(ctx context.Context) {
	for i, each := range c.planned.ruleModels() {
		rule := each.rule()
		if rule.Type != directionForward || rule.Interface == "" {
			continue
		}
		isNew := !slices.ContainsFunc(c.state.ruleModels(), func(old ruleModel) bool { return old.rule() == rule })
		if isNew && c.isSince93(ctx) {
			c.diags.AddAttributeError(path.Root("rules").AtListIndex(i).AtName("interface"), "A forward rule cannot have an interface",
				"Proxmox VE rejects it since 9.3. Remove interface, and select the traffic by source or destination.")
		}
	}
}

// logRateLimit rejects a new log_rate_limit that iptables cannot apply.
func (c *check) logRateLimit(ctx context.Context) {
	const name = "log_rate_limit"
	limit, _ := optionValue(c.planned, name).(types.String)
	if problem := logRateProblem(limit.ValueString()); problem != "" && !limit.Equal(optionValue(c.state, name)) && c.isSince93(ctx) {
		c.diags.AddAttributeError(path.Root("options").AtName(name), "The firewall cannot apply this log rate limit", problem)
	}
}

// The limits of iptables: the messages in a second, and the seconds in which a burst is earned.
const (
	mostLogsPerSecond = 10000
	longestLogBurst   = math.MaxUint32 / 32000
)

var secondsIn = map[string]int{"second": 1, "minute": 60, "hour": 3600, "day": 86400}

// logRateProblem returns the cause and the remedy, or "". The limit matches [rateLimitForm].
func logRateProblem(limit string) string {
	enable, _ := settings.Prop{Name: "enable", Bare: true}.Get(limit)
	rate, _ := settings.Prop{Name: "rate"}.Get(limit)
	given, _ := settings.Prop{Name: "burst"}.Get(limit)
	number, unit, _ := strings.Cut(rate, "/")
	count, _ := strconv.Atoi(number)
	if count == 0 || slices.Contains([]string{"0", "off", "no", "false"}, strings.ToLower(enable)) {
		return ""
	}
	burst, _ := strconv.Atoi(given)
	ticks := mostLogsPerSecond * secondsIn[unit] / count
	if ticks == 0 {
		return fmt.Sprintf("It logs at most %d messages per second. Lower rate.", mostLogsPerSecond)
	}
	if most := ((longestLogBurst+1)*mostLogsPerSecond - 1) / ticks; cmp.Or(burst, 5) > most {
		return fmt.Sprintf("The burst, which defaults to 5, is too high for the rate %s. Lower burst to %d, or raise rate.", rate, most)
	}
	return ""
}
