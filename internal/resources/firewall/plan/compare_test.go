package plan

import (
	"testing"
)

// TestEffectOfOtherConditions gives the effect for an ACCEPT rule. It is the opposite for a DROP rule, and for the way back.
func TestEffectOfOtherConditions(t *testing.T) {
	t.Parallel()
	opposite := map[effect]effect{tighter: looser, looser: tighter, neutral: neutral, hard: hard}
	ports := func(list string) Rule { return Rule{Protocol: "tcp", DestinationPort: list} }
	for name, each := range map[string]struct {
		before, after Rule
		want          effect
	}{
		"ports in another order":    {ports("22,80"), ports("80,22"), neutral},
		"a range that starts later": {ports("10:20"), ports("15:20"), tighter},
		"one protocol from a set":   {Rule{Source: "+admins"}, Rule{Source: "+admins", Protocol: "tcp"}, tighter},
		"fewer services":            {ports("ssh,http"), ports("ssh"), tighter},
		"a service for a range":     {ports("0:20"), ports("ssh"), hard},
		"a service for port 0":      {ports("0"), ports("ssh"), hard},
		"fewer source ports":        {Rule{Protocol: "tcp", SourcePort: "1:9"}, Rule{Protocol: "tcp", SourcePort: "1:5"}, tighter},
		"a smaller destination":     {Rule{Destination: "10.0.0.0/8"}, Rule{Destination: "10.0.0.0/16"}, tighter},
		"another destination":       {Rule{Destination: "10.0.0.1"}, Rule{Destination: "10.0.0.2"}, hard},
		"one ICMP type":             {Rule{Protocol: "icmp"}, Rule{Protocol: "icmp", ICMPType: "echo-request"}, tighter},
		"a macro for everything":    {Rule{}, Rule{Macro: "DNS"}, tighter},
		"a macro's protocol":        {Rule{Macro: "DNS", Protocol: "tcp"}, Rule{Macro: "DNS", Protocol: "udp"}, hard},
		"a macro's source port":     {Rule{Macro: "DNS", SourcePort: "1"}, Rule{Macro: "DNS", SourcePort: "2"}, hard},
		"a macro's port":            {Rule{Macro: "Web", DestinationPort: "80"}, Rule{Macro: "Web", DestinationPort: "443"}, hard},
		"a macro's ICMP type":       {Rule{Macro: "Ping", ICMPType: "echo-request"}, Rule{Macro: "Ping", ICMPType: "echo-reply"}, hard},
	} {
		for action, want := range map[string]effect{"ACCEPT": each.want, "DROP": opposite[each.want]} {
			complete := func(rule Rule) Rule {
				rule.Type, rule.Action, rule.Enabled = "in", action, true
				return rule
			}
			before, after := complete(each.before), complete(each.after)
			if got := change(before, after, Options{}); got != want {
				t.Errorf("%s, %s: the effect is %d, want %d", name, action, got, want)
			}
			if got := change(after, before, Options{}); got != opposite[want] {
				t.Errorf("%s, %s, reverted: the effect is %d, want %d", name, action, got, opposite[want])
			}
		}
	}
}
