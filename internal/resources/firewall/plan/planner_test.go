package plan

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/traffic"
)

// A new rule takes one call, another if it has to move, and another if it has to stay disabled for a while.
func TestNewRuleIsDisabledOnlyIfItCouldDecideWrongly(t *testing.T) {
	t.Parallel()
	const old = "in ACCEPT udp 53"
	for name, each := range map[string]struct {
		wanted                []string
		inactive, live, exact int
	}{
		"DROP below DROP":             {[]string{"in DROP tcp 22", "in DROP tcp", old}, 2, 2, 2},
		"ACCEPT below ACCEPT":         {[]string{"in ACCEPT tcp 22", "in ACCEPT tcp", old}, 2, 2, 2},
		"DROP below ACCEPT":           {[]string{"in ACCEPT tcp 22", "in DROP tcp", old}, 2, 2, 3},
		"ACCEPT below DROP":           {[]string{"in DROP tcp 22", "in ACCEPT tcp", old}, 2, 3, 3},
		"below another direction":     {[]string{"out DROP tcp 22", "in ACCEPT tcp", old}, 2, 2, 2},
		"below a disabled rule":       {[]string{"| in DROP tcp 22", "in ACCEPT tcp", old}, 2, 2, 2},
		"disabled, below DROP":        {[]string{"in DROP tcp 22", "| in ACCEPT tcp", old}, 2, 2, 2},
		"below a group":               {[]string{"group web", "in ACCEPT tcp", old}, 2, 3, 3},
		"a group below a rule":        {[]string{"in DROP tcp 22", "group web", old}, 2, 3, 3},
		"alone at the top":            {[]string{"in ACCEPT tcp", old}, 1, 1, 1},
		"below an old rule":           {[]string{old, "in ACCEPT tcp"}, 2, 3, 3},
		"disabled, below an old rule": {[]string{old, "| in ACCEPT tcp"}, 2, 2, 2},
	} {
		var wanted []Rule
		for _, text := range each.wanted {
			wanted = append(wanted, traffic.Rule(text))
		}
		wantSteps := func(o Options, want int) {
			t.Helper()
			if steps := Rules([]Rule{traffic.Rule(old)}, wanted, o); len(steps) != want {
				t.Errorf("%s, %+v: want %d steps, got %+v", name, o, want, steps)
			}
		}
		wantSteps(Options{}, each.inactive)
		wantSteps(Options{Live: true}, each.live)
		wantSteps(Options{Live: true, Exact: true}, each.exact)
	}
}

// An edited rule keeps the place of the rule that it differs least from.
func TestEachFieldOfARuleIsOneDifference(t *testing.T) {
	t.Parallel()
	for _, rule := range []Rule{
		{Type: "in"},
		{Action: "DROP"},
		{Enabled: true},
		{Macro: "SSH"},
		{Protocol: "tcp"},
		{SourcePort: "22"},
		{DestinationPort: "22"},
		{ICMPType: "any"},
		{Source: "lan"},
		{Destination: "lan"},
		{Interface: "net0"},
		{LogLevel: "info"},
		{Comment: "public"},
	} {
		if n := differences(Rule{}, rule); n != 1 {
			t.Errorf("%+v has %d differences from an empty rule, want 1", rule, n)
		}
	}
}
