package pvelab

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/sectiontypes"
)

const notificationsFile = "notifications.cfg"

// endpointTypes are the types of notification targets.
var endpointTypes = words("gotify sendmail smtp webhook")

func (l *Lab) routeNotifications() {
	const root = "/cluster/notifications"
	l.handle("GET", root, func(*call) (any, error) {
		return subdirs("name", words("endpoints matchers targets matcher-fields matcher-field-values")...), nil
	})
	l.handle("GET", root+"/endpoints", func(*call) (any, error) { return subdirs("name", endpointTypes...), nil })
	l.handle("GET", root+"/targets", notificationTargets)
	l.handle("GET", root+"/matcher-fields", func(*call) (any, error) { return subdirs("name", "type", "hostname", "job-id"), nil })
	l.serve(notificationKind("endpoints/gotify", "gotify", sectiontypes.Properties{Required: words("server"), Optional: words("token comment disable")}))
	l.serve(notificationKind("endpoints/webhook", "webhook", sectiontypes.Properties{Required: words("url method"), Optional: words("header body secret comment disable")}))
	l.serve(notificationKind("endpoints/smtp", "smtp", sectiontypes.Properties{
		Required: words("server from-address"), Optional: words("port mode username password mailto mailto-user author comment disable"),
	}))
	mail := notificationKind("endpoints/sendmail", "sendmail", sectiontypes.Properties{Optional: words("from-address mailto mailto-user author comment disable")})
	mail.builtins = map[string]params{"mail-to-root": {
		"type": "sendmail", "origin": "builtin", "comment": "Send mails to root@pam's email address", "mailto-user": []string{rootUser},
	}}
	l.serve(mail)
	matcher := notificationKind("matchers", "matcher", sectiontypes.Properties{
		Optional: words("target match-severity match-field match-calendar mode invert-match expression comment disable"),
	})
	matcher.builtins = map[string]params{"default-matcher": {
		"type": "matcher", "origin": "builtin", "comment": "Route all notifications to mail-to-root", "mode": "all", "target": []string{"mail-to-root"},
	}}
	l.serve(matcher)
}

// notificationKind describes the endpoints of one type, or the matchers. They all share one file
// and one namespace, and their errors have specific HTTP statuses.
func notificationKind(path, kind string, props sectiontypes.Properties) *objectKind {
	what := "endpoint"
	if kind == "matcher" {
		what = kind
	}
	gone := func(id string) error {
		return httpError(http.StatusNotFound, fmt.Sprintf("%s '%s' not found", what, id))
	}
	return &objectKind{
		list: "/cluster/notifications/" + path, key: "name", file: notificationsFile, style: utf8Texts,
		types:   map[string]sectiontypes.Properties{kind: props},
		secrets: words("token password"), withDigest: true, named: true,
		exists: func(id string) error {
			return httpError(http.StatusBadRequest, "Cannot create '"+id+"', an entity with the same name already exists")
		},
		missing: map[string]idErrorFunc{http.MethodGet: gone, http.MethodPut: gone, http.MethodDelete: gone},
		guard: func(c *call) error {
			if err := c.verifyDigest(c.lab.objectFile(notificationsFile).digest()); err != nil {
				return httpError(http.StatusBadRequest, err.Error())
			}
			return nil
		},
		check:         checkNotification,
		checkNotInUse: notificationUsed,
		shown:         func(_ *call, _ string, shown map[string]any) { delete(shown, "type") },
		listed:        func(_ *call, _ string, shown map[string]any) { delete(shown, "digest") },
	}
}

func checkNotification(c *call, id string, conf params) error {
	file := c.lab.objectFile(notificationsFile)
	old := file.byID[id]
	switch old.str("origin") {
	case "":
		conf["origin"] = "user-created"
	case "builtin":
		conf["origin"] = "modified-builtin"
	}
	if err := normalizeExpression(conf); err != nil {
		return err
	}
	if err := checkNotificationTexts(id, conf); err != nil {
		return err
	}
	if conf["type"] == "smtp" && slices.Contains(c.params.list("delete"), "mode") {
		return fail("unknown variant `mode`") // PVE's library has no way to delete it.
	}
	switch conf["type"] {
	case "sendmail", "smtp":
		if len(conf.list("mailto"))+len(conf.list("mailto-user")) == 0 {
			return httpError(http.StatusBadRequest, "must at least provide one recipient, either in mailto or in mailto-user")
		}
	case "webhook":
		if err := checkPairs(c.params); err != nil && c.method == http.MethodPut {
			return err
		}
		return keepSecretNames(conf, old.list("secret"))
	case "matcher":
		for _, target := range conf.list("target") {
			if !slices.Contains(endpointTypes, file.byID[target].str("type")) {
				return httpError(http.StatusNotFound, "endpoint '"+target+"' does not exist")
			}
		}
		return normalizeDirectives(conf)
	}
	return nil
}

// keepSecretNames reduces a webhook's secrets to their names, which is all that PVE returns. A
// secret without a value refers to the existing one.
func keepSecretNames(conf params, old []string) error {
	if !conf.has("secret") {
		return nil
	}
	names := []string{}
	for _, secret := range conf.list("secret") {
		name := "name=" + parsePairs(secret)["name"]
		if !strings.Contains(secret, "value=") && !slices.Contains(old, name) {
			return httpError(http.StatusBadRequest, "secret '"+name[len("name="):]+"' not known")
		}
		names = append(names, name)
	}
	conf["secret"] = names
	return nil
}

// notificationUsed rejects deleting a target that a matcher refers to. Built-in targets are only
// reset.
func notificationUsed(c *call, id string) error {
	file := c.lab.objectFile(notificationsFile)
	if file.byID[id].str("origin") != "user-created" {
		return nil
	}
	var by []string
	for _, other := range file.order {
		if slices.Contains(file.byID[other].list("target"), id) {
			by = append(by, other)
		}
	}
	if len(by) == 0 {
		return nil
	}
	return httpError(http.StatusBadRequest, fmt.Sprintf("cannot delete '%s', referenced by: %s", id, strings.Join(by, ", ")))
}

func notificationTargets(c *call) (any, error) {
	out := []map[string]any{}
	file := c.lab.objectFile(notificationsFile)
	for _, id := range file.order {
		conf := file.byID[id]
		if conf["type"] == "matcher" {
			continue
		}
		entry := map[string]any{"name": id, "type": conf["type"], "origin": conf["origin"]}
		if conf.has("comment") {
			entry["comment"] = conf["comment"]
		}
		if conf.has("disable") {
			entry["disable"] = boolInt(conf.boolean("disable"))
		}
		out = append(out, entry)
	}
	return out, nil
}
