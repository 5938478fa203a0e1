package resources_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
)

const webhooks = "/cluster/notifications/endpoints/webhook"

func inBase64(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

func webhook(attributes o) o {
	return o{"name": "chat", "webhook": objecttest.With(o{"url": "https://h.example.com/{{ url-encode title }}", "method": "post"}, attributes)}
}

func TestWebhookSendsBodyHeadersAndSecretsInBase64(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	const body = "{\n  \"text\": {{ json title }} –\n}\n"
	target := lab.Manage(t, "proxmox_notification_target")
	full := o{"body": body, "headers": o{"Content-Type": "application/json", "X-Key": "a, b=c"}, "secrets_wo": o{"path": "hidden"}}
	objecttest.Settle(t, lab, target, webhook(full))
	stored := objecttest.StoredObject(t, lab, webhooks+"/chat")
	headers := fmt.Sprintf("[name=Content-Type,value=%s name=X-Key,value=%s]", inBase64("application/json"), inBase64("a, b=c"))
	if stored["body"] != inBase64(body) || fmt.Sprint(stored["header"]) != headers || fmt.Sprint(stored["secret"]) != "[name=path]" {
		t.Errorf("PVE has %v", stored)
	}
	if state := fmt.Sprint(target.State); strings.Contains(state, "hidden") || strings.Contains(state, inBase64("hidden")) {
		t.Errorf("the state has the secret: %s", state)
	}
	objecttest.Imported(t, lab, "proxmox_notification_target", "chat").State.At(t, "webhook").Want(t, o{"body": body, "headers": full["headers"]})

	objecttest.Settle(t, lab, target, webhook(o{"body": "x y", "secrets_wo": o{"path": "hidden", "token": "new"}}))
	if stored = objecttest.StoredObject(t, lab, webhooks+"/chat"); stored["header"] != nil || fmt.Sprint(stored["secret"]) != "[name=path name=token]" {
		t.Errorf("without headers, and with another secret, PVE has %v", stored)
	}
	objecttest.Settle(t, lab, target, webhook(o{"secrets_wo": o{}, "secrets_wo_version": 2}))
	if stored = objecttest.StoredObject(t, lab, webhooks+"/chat"); stored["body"] != nil || stored["secret"] != nil {
		t.Errorf("without body and secrets PVE has %v", stored)
	}
}

// TestWebhookBodyIsAlwaysEncoded encodes a body that looks like base64, and repairs one that is stored as plain
// text. It keeps headers that were added manually.
func TestWebhookBodyIsAlwaysEncoded(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	const body = `{"text":"{{ title }}"}`
	target := lab.Manage(t, "proxmox_notification_target")
	objecttest.Settle(t, lab, target, webhook(o{"body": inBase64(body)}))
	objecttest.Call{Method: http.MethodPut, Path: webhooks + "/chat", Params: byhand.Params{"header": "name=Accept,value=" + inBase64("*/*")}}.Send(t, lab)
	objecttest.WantSettled(t, lab, target, webhook(o{"body": inBase64(body)}))
	if stored := objecttest.StoredObject(t, lab, webhooks+"/chat")["body"]; stored != inBase64(inBase64(body)) {
		t.Errorf("a body in base64 is stored as %v", stored)
	}

	objecttest.Call{Method: http.MethodPut, Path: webhooks + "/chat", Params: byhand.Params{"body": body}}.Send(t, lab)
	lab.NextRun(t)
	target.Refresh(t)
	objecttest.Settle(t, lab, target, webhook(o{"body": body}))
	if stored := objecttest.StoredObject(t, lab, webhooks+"/chat"); stored["body"] != inBase64(body) || stored["header"] == nil {
		t.Errorf("after the repair PVE has %v", stored)
	}
}

func TestMatcherSeveritiesAreOneCondition(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	const path = "/cluster/notifications/matchers/alerts"
	matcher := lab.Manage(t, "proxmox_notification_matcher")
	config := o{"name": "alerts", "match_severities": []any{"warning", "error"}, "match_fields": []any{"exact:type=vzdump, replication"}}
	wantOne := func() {
		t.Helper()
		if stored := fmt.Sprint(objecttest.StoredObject(t, lab, path)["match-severity"]); stored != "[error,warning]" {
			t.Errorf("PVE has the directives %s", stored)
		}
	}
	objecttest.Settle(t, lab, matcher, config)
	wantOne()
	objecttest.WantSettled(t, lab, matcher, objecttest.With(config, o{"match_severities": []any{"warning, error"}}))

	for _, mode := range []string{"all", "any"} {
		objecttest.Call{Method: http.MethodPut, Path: path + "?match-severity=warning&match-severity=error", Params: byhand.Params{"mode": mode}}.Send(t, lab)
		lab.NextRun(t)
		matcher.Refresh(t)
		if plan, _ := matcher.Plan(t, objecttest.With(config, o{"mode": mode})); plan.After["match_severities"] == nil || (fmt.Sprint(matcher.State["match_severities"]) == "[(never matches)]") != (mode == "all") {
			t.Errorf("two directives in the mode %s are read as %v", mode, matcher.State["match_severities"])
		}
		objecttest.Settle(t, lab, matcher, config)
		wantOne()
	}
	_, diagnostics := matcher.Plan(t, objecttest.With(config, o{"match_calendars": []any{"mon 8-17", "sat 8-12"}}))
	diagnostics.Warnings().Single(t, "All conditions", `mode = "any"`)
}

func TestInvalidNotificationTargetsFailThePlan(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	mail := o{"sendmail": o{"to": []any{"a@example.com"}}}
	for want, config := range map[string]o{
		"Missing recipient":    {"sendmail": o{"to": []any{}}},
		"Missing token":        {"gotify": o{"server": "https://g.example.com"}},
		"the limit is 128":     objecttest.With(mail, o{"comment": strings.Repeat("x", 129)}),
		"the limit is 32":      objecttest.With(mail, o{"name": strings.Repeat("x", 33)}),
		"an http or https URL": {"webhook": o{"url": "{{ secrets.url }}", "method": "post"}},
	} {
		_, diagnostics := lab.Manage(t, "proxmox_notification_target").Plan(t, objecttest.With(o{"name": "ops"}, config))
		diagnostics.Errors().Single(t, want)
	}
}

func TestDisabledOpenTelemetryCollectorWarns(t *testing.T) {
	t.Parallel()
	config := o{"name": "otel", "enabled": false, "server": "192.0.2.5", "port": 4318, "opentelemetry": o{}}
	_, diagnostics := objecttest.NewLab(t).Manage(t, "proxmox_metric_server").Plan(t, config)
	diagnostics.Warnings().Single(t, "connects to a disabled OpenTelemetry collector")
}
