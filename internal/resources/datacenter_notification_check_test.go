package resources_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const targetKind = "proxmox_notification_target"

func smtp(attributes o) o {
	return o{"name": "mail", "smtp": objecttest.With(o{"server": "mail.example.com", "from": "pve@example.com", "to": []any{"a@example.com"}}, attributes)}
}

func wantQuiet(t *testing.T, lab *protocol.Lab, kind string, config o) {
	t.Helper()
	if said := objecttest.PlanOf(t, lab, lab.Manage(t, kind), config); len(said) != 0 {
		t.Errorf("%v: %s", config, said)
	}
}

func TestTargetsThatCannotDeliverFailThePlan(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	for want, config := range map[string]o{
		"put a name into author":      smtp(o{"from": "PVE <pve@example.com>"}),
		"to_users":                    smtp(o{"to": []any{"root"}}),
		"without a scheme or a port":  smtp(o{"server": "mail.example.com:587"}),
		"Set password_wo":             smtp(o{"username": "pve"}),
		"gotify.server must be":       {"name": "push", "gotify": o{"server": "gotify.example.com", "token_wo": "x"}},
		"outside ASCII":               webhook(o{"headers": o{"X-Title": "Büro"}}),
		"secrets.[api.key]":           webhook(o{"body": "{{ secrets.api.key }}", "secrets_wo": o{"api.key": "x"}}),
		"the helper urlencode":        webhook(o{"headers": o{"X-Title": "{{ urlencode title }}"}}),
		"{{ url-encode title }}":      webhook(o{"url": "https://h.example.com/?t={{ title }}"}),
		"%20":                         webhook(o{"url": "https://h.example.com/a b"}),
		"does not end":                webhook(o{"body": "{{#if title}}a"}),
		"does not close":              webhook(o{"body": "{{ title }"}),
		"webhook.url must be an http": webhook(o{"url": "https://a..b/"}),
	} {
		objecttest.PlanOf(t, lab, lab.Manage(t, targetKind), config).Single(t, want)
	}
	objecttest.PlanOf(t, lab, lab.Manage(t, targetKind), webhook(o{"body": "{{ json secrets.tokn }}", "secrets_wo": o{"token": "x"}})).
		Warnings().Single(t, "secrets_wo lacks tokn")
	for _, config := range []o{
		smtp(o{"from": "o'brien+pve@büro.example", "server": "2001:db8::1", "username": "pve", "password_wo": "x"}),
		{"name": "local", "sendmail": o{"to": []any{"root"}}},
		webhook(o{"body": `{"a":{"b":{{ json secrets.[api.key] }} }} {{#if secrets.other}}ü{{else if title}}{{/if}} \{{ a b }}`, "secrets_wo": o{"api.key": "x"}}),
		webhook(o{"body": "{{! a comment }}{{{ message }}} {{ fields.job-id }} {{~ escape title ~}}", "url": "http://[::1]:8080/{{ severity }}"}),
	} {
		wantQuiet(t, lab, targetKind, config)
	}
}

func TestExistingTargetThatCannotDeliverStillChanges(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.Post(t, lab, webhooks, byhand.Params{"name": "chat", "method": "post", "url": "https://h.example.com/a b", "header": "name=A,value=" + inBase64("ü")})
	config := webhook(o{"url": "https://h.example.com/a b", "headers": o{"A": "ü"}})
	objecttest.Settle(t, lab, objecttest.Imported(t, lab, targetKind, "chat"), objecttest.With(config, o{"enabled": false}))

	mail := objecttest.Created(t, lab, targetKind, smtp(nil))
	objecttest.PlanOf(t, lab, mail, smtp(o{"username": "pve"})).Warnings().Single(t, "Set password_wo")
}

func TestOtherTypeOfAUsedTargetNamesANewName(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	target := objecttest.Created(t, lab, targetKind, smtp(nil))
	routing := o{"name": "all", "targets": []any{"mail"}}
	matcher := objecttest.Created(t, lab, "proxmox_notification_matcher", routing)
	other := objecttest.With(webhook(nil), o{"name": "mail"})
	objecttest.PlanOf(t, lab, target, other).Warnings().Single(t, `name = "mail-2"`, "create_before_destroy")
	target.Run(t, protocol.Step{Config: other}).Applying.Errors().Single(t, "it is in use", `name = "mail-2"`, "create_before_destroy")

	lab.NextRun(t)
	objecttest.Created(t, lab, targetKind, objecttest.With(other, o{"name": "mail-2"}))
	objecttest.Settle(t, lab, matcher, objecttest.With(routing, o{"targets": []any{"mail-2"}}))
	objecttest.Settle(t, lab, target, nil)
}

func TestMatchersAreParsedAsByPVE(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.3")
	const kind, path = "proxmox_notification_matcher", "/cluster/notifications/matchers"
	keys := map[string]string{"match_calendars": "match-calendar", "match_fields": "match-field", "expression": "expression"}
	for _, each := range []struct {
		attribute, text, says string
		isStored              bool
	}{
		{"match_calendars", "Mon..Friday,sun 8:30 - 17", "", true},
		{"match_calendars", "22-6", `mode = "any"`, false},
		{"match_calendars", "22-24", "23:59", false},
		{"match_calendars", "weekdays 8-17", "mon..fri 8-17", false},
		{"match_calendars", "0-0", "never matches", true},
		{"match_fields", `regex:hostname=(?i)^(?<n>web|[]a-z&&[^(]])\<\p{Greek}{2,1001}$`, "", true},
		{"match_fields", "regex:hostname=^(?!web)", "look-around", false},
		{"match_fields", "regex:hostname=*web", "nothing to repeat", false},
		{"match_fields", "regex:hostname=(web", "parenthes", false},
		{"match_fields", "regex:hostname=[a", "bracket", false},
		{"expression", `{"one-of":[{"constant":true},{"not":{"match":{"type":"field","field":"type","regex":"^vz"}}},{"match":{"type":"calendar","schedule":"8-17"}}]}`, "", true},
		{"expression", `{"any_of":[{"constant":true}]}`, "any-of", false},
		{"expression", `{"all-of":[]}`, "at least one", false},
		{"expression", `{"not":{"match":{"type":"severity","severities":["fatal"]}}}`, "not.match.severities", false},
		{"expression", `{"match":{"type":"field","field":"type","values":["a"],"regex":"a"}}`, "keys", false},
		{"expression", `{"match":{"type":"calendar","schedule":"22-6"}}`, "before it starts", false},
		{"expression", `{"match":{"type":"severity","severities":["error"],"comment":"x"}}`, "comment", true},
	} {
		config := o{"name": "alerts", each.attribute: []any{each.text}}
		if each.attribute == "expression" {
			config["expression"] = each.text
		}
		if each.says == "" {
			lab.NextRun(t)
			objecttest.Settle(t, lab, objecttest.Created(t, lab, kind, config), nil)
			continue
		}
		objecttest.PlanOf(t, lab, lab.Manage(t, kind), config).Errors().Single(t, each.says)
		err := lab.Hand.Call(t.Context(), http.MethodPost, path, byhand.Params{"name": "manual", keys[each.attribute]: each.text}, nil)
		if (err == nil) != each.isStored {
			t.Errorf("the lab responds to %s with %v", each.text, err)
		}
		if err == nil {
			objecttest.Call{Method: http.MethodDelete, Path: path + "/manual"}.Send(t, lab)
		}
	}
	objecttest.PlanOf(t, lab, lab.Manage(t, kind), o{"name": "none", "invert": true}).Warnings().Single(t, "matches every notification")
	wantQuiet(t, lab, kind, o{"name": "none", "invert": true, "match_severities": protocol.Unknown})
}
