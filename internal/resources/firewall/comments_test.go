package firewall_test

import (
	"testing"
)

// TestCommentZeroWarnsWithoutDiff checks that "0", which PVE stores as no comment, causes a warning and no diff.
func TestCommentZeroWarnsWithoutDiff(t *testing.T) {
	t.Parallel()
	zero := []any{port("22", object{"comment": "0"}), port("22", object{"comment": "1"})}
	for name, test := range map[string]struct {
		config object
		warned string
	}{
		"rule":           {shares(object{"security_group": "web"}, object{"rules": zero}), "rules[0].comment"},
		"security group": {shares(object{"security_group": "web"}, object{"comment": "0"}), "comment"},
		"alias":          {of(20000, object{"aliases": object{"office": "10.0.0.1"}, "comments": object{"office": "0"}}), `comments["office"]`},
		"tagged rule":    {of(20000, object{"ownership": "tagged", "tag": "mine", "rules": zero}), ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t)
			createManagedVM(t, lab, 20000, filtered)
			firewall := lab.Manage(t, "proxmox_firewall")
			apply(t, firewall, test.config)
			if warnings := firewall.ValidationWarnings(t, test.config); test.warned != "" {
				warnings.Single(t, test.warned+` is "0"`)
			} else if len(warnings) > 0 {
				t.Error(warnings)
			}
			wantEmpty(t, lab, firewall, test.config)
		})
	}
}

// TestCommentRoundTrip checks that a comment on any object either applies and then plans empty, or
// is rejected in the plan.
func TestCommentRoundTrip(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	for place, config := range map[string]func(text string) object{
		"rule": func(text string) object {
			return shares(object{"security_group": "rules"}, object{"rules": []any{port("22", object{"comment": text})}})
		},
		"security group": func(text string) object { return shares(object{"security_group": "web"}, object{"comment": text}) },
		"names": func(text string) object {
			return shares(object{"cluster": true}, object{
				"aliases": object{"office": "10.0.0.1"}, "ip_sets": object{"admins": []any{"10.0.9.0/24"}},
				"comments": object{"office": text, "+admins": text, "+admins/10.0.9.0/24": text},
			})
		},
	} {
		t.Run(place, func(t *testing.T) {
			firewall := lab.Manage(t, "proxmox_firewall")
			for _, text := range []string{"Büro", "a – b 日本", "a%20b", "# one # two", "voilà.", "0", "00", ""} {
				apply(t, firewall, config(text))
				wantEmpty(t, lab, firewall, config(text))
			}
			for text, why := range map[string]string{"one\ntwo": "must be one line", "one\n": "must be one line", "edge\t": "trailing whitespace", "voilà": "ends with 'à'"} {
				wantRefused(t, lab, firewall, config(text), why)
			}
		})
	}
}
