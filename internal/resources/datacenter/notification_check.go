package datacenter

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
)

// PVE stores most settings of a target unchecked, and parses them only when it sends a notification. This file rejects
// those with which each delivery would fail. A value that the state has passes, so that such a target can be disabled.

const (
	hostLabel  = `[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?`
	portNumber = `(?:[1-5]?\d{1,4}|6[0-4]\d{3}|65[0-4]\d\d|655[0-2]\d|6553[0-5])`
	// mailWords are the words of RFC 5322 with dots between them.
	mailWord  = `[^\x00-\x20()<>\[\]:;@\\,."]+`
	mailWords = mailWord + `(?:\.` + mailWord + `)*`
	// mailAddress is an address without a display name.
	mailAddress = `(?:` + mailWords + `|".+")@` + mailWords

	undeliverable = "A notification target would not deliver"
)

var (
	smtpSender    = settings.Matching(mailAddress, `a plain email address such as "pve@example.com": put a name into author`)
	smtpRecipient = settings.Matching(mailAddress, "a set of email addresses with their domains. For a user of Proxmox VE, use to_users, and for a local mailbox, a sendmail target")
	smtpServer    = settings.Accepting(func(server string) bool {
		_, err := netip.ParseAddr(server)
		return err == nil || !strings.ContainsAny(server, ":/@[] ")
	}, "a host name or an IP address, without a scheme or a port. Set those in mode and port")
	gotifyServer = settings.Matching(`(?i:https?)://[^\s/]\S*`, `a URL that starts with "https://" or "http://"`)
	webhookURL   = settings.Matching(`https?://(?:(?:`+hostLabel+`\.)*`+hostLabel+`|\[[0-9A-Fa-f:.]+\])(?::`+portNumber+`)?(?:/.*)?`,
		"an http or https URL whose host is followed by a slash or by nothing; templates can be used after that slash")
)

// checkTarget reports a target that PVE rejects, that cannot deliver, or that its matchers keep from being replaced.
func checkTarget(ctx context.Context, c *objects.Change) {
	if !c.Plan.Exists() {
		return
	}
	for _, kind := range []string{"sendmail", "smtp"} {
		if mail := settings.Fields(c.Plan.Values[kind]); mail != nil && rows.IsEmptySet(mail["to"]) && rows.IsEmptySet(mail["to_users"]) {
			c.Diags.AddAttributeError(path.Root(kind), "Missing recipient of the notification target", "Set `to`, `to_users` or both: Proxmox VE needs at least one recipient.")
		}
	}
	gotify := settings.Fields(c.Config.Values["gotify"])
	if gotify != nil && settings.IsNull(gotify["token_wo"]) && createsTarget(c) {
		c.Diags.AddAttributeError(path.Root("gotify").AtName("token_wo"), "Missing token of the Gotify target", "Set token_wo: Proxmox VE creates no Gotify target without it.")
	}
	checkLogin(c)
	checkTemplates(c)
	warnOfMatchers(ctx, c)
}

func createsTarget(c *objects.Change) bool { return !c.State.Exists() || c.Deletes }

// checkLogin reports a new user name without a password. PVE does not show whether an existing target has one.
func checkLogin(c *objects.Change) {
	smtp, at := settings.Fields(c.Config.Values["smtp"]), path.Root("smtp").AtName("password_wo")
	const detail = "Proxmox VE sends nothing through an SMTP target that has a user name and no password. Set password_wo, or remove username."
	switch {
	case settings.TextOf(smtp["username"]) == "" || !settings.IsNull(smtp["password_wo"]):
	case createsTarget(c):
		c.Diags.AddAttributeError(at, undeliverable, detail)
	case settings.TextOf(settings.Field(c.State.Values["smtp"], "username")) == "":
		c.Diags.AddAttributeWarning(at, "A notification target may not deliver", detail+" Ignore this if the password was set in Proxmox VE.")
	}
}

// template is a text of a webhook with placeholders, in the syntax of Handlebars.
type template struct {
	at         path.Path
	value, was attr.Value
	// problem returns the end of a sentence about a mistake that is one only in this place, or "". It may be nil.
	problem func(text string) string
}

func entriesOf(value attr.Value) map[string]attr.Value {
	entries, _ := value.(types.Map)
	return entries.Elements()
}

func templatesOf(c *objects.Change) []template {
	now, was, at := settings.Fields(c.Config.Values["webhook"]), settings.Fields(c.State.Values["webhook"]), path.Root("webhook")
	all := []template{{at.AtName("url"), now["url"], was["url"], urlProblem}, {at.AtName("body"), now["body"], was["body"], nil}}
	headers := entriesOf(now["headers"])
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		all = append(all, template{at.AtName("headers").AtMapKey(name), headers[name], entriesOf(was["headers"])[name], headerProblem})
	}
	return all
}

var (
	placeholder = lazyregexp.New(`(?s)\\?\{\{.*?\}\}`)
	// expansion matches a placeholder that inserts a value. Its groups are the helper, if any, and the first argument.
	expansion       = lazyregexp.New(`^\{\{[{~]*\s*(?:([\w-]+)\s+)?([^\s}~!#/>^&*{][^\s}~]*)`)
	secretReference = lazyregexp.New(`^secrets\.(?:\[(.+)\]|([\w.-]+))$`)
	helpers         = strings.Fields("url-encode json escape else if unless each with lookup raw log eq ne gt gte lt lte and or not len")
)

// placeholdersIn returns none for a text with raw blocks or long comments, whose content is not expanded.
func placeholdersIn(text string) []string {
	if strings.Contains(text, "{{{{") || strings.Contains(text, "!--") {
		return nil
	}
	return placeholder.FindAllString(text, -1)
}

// hasOpenBlock reports whether a template starts more blocks than it ends.
func hasOpenBlock(text string) bool {
	marks := map[byte]int{}
	for _, each := range placeholdersIn(text) {
		marks[strings.TrimLeft(each, "{~ ")[0]]++
	}
	return marks['#'] > marks['/']
}

// expansionsIn calls visit for each placeholder that inserts a value.
func expansionsIn(text string, visit func(helper, argument string)) {
	for _, each := range placeholdersIn(text) {
		if parts := expansion.FindStringSubmatch(each); parts != nil {
			visit(parts[1], parts[2])
		}
	}
}

// syntaxProblem returns the end of a sentence about a mistake in any template, or "". It quotes no more than names.
func syntaxProblem(text string) (problem string) {
	if rest := placeholder.ReplaceAllString(text, ""); strings.Contains(strings.ReplaceAll(rest, `\{{`, ""), "{{") {
		return "has a {{ that it does not close with }}"
	}
	if hasOpenBlock(text) {
		return "has a block such as {{#if}} that it does not end with {{/if}}"
	}
	expansionsIn(text, func(helper, argument string) {
		if parts := secretReference.FindStringSubmatch(argument); parts != nil && strings.Contains(parts[2], ".") {
			problem = fmt.Sprintf("uses %s, which expands to nothing because of the second dot. Write secrets.[%s]", argument, parts[2])
		}
		if helper != "" && !slices.Contains(helpers, helper) {
			problem = "uses the helper " + helper + ", which Proxmox VE lacks. Use url-encode, json or escape"
		}
	})
	return problem
}

func urlProblem(text string) (problem string) {
	if strings.Contains(strings.TrimSpace(placeholder.ReplaceAllString(text, "x")), " ") && !strings.Contains(text, "#") {
		return "has a space, which no URL may have. Write %20"
	}
	expansionsIn(text, func(helper, argument string) {
		if helper == "" && (argument == "title" || argument == "message") {
			problem = "uses the " + argument + " with its spaces, which no URL may have. Write {{ url-encode " + argument + " }}"
		}
	})
	return problem
}

func headerProblem(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII }) {
		return "has a character outside ASCII, which Proxmox VE cannot send in a header. Use ASCII only, or put the text into the body"
	}
	return ""
}

// checkTemplates reports the new templates of a webhook that cannot be expanded or sent, and the secrets that it lacks.
func checkTemplates(c *objects.Change) {
	secrets := settings.Field(c.Config.Values["webhook"], "secrets_wo")
	knowsSecrets := settings.IsKnown(secrets) || (settings.IsNull(secrets) && createsTarget(c))
	var missing []string
	for _, each := range templatesOf(c) {
		text := settings.TextOf(each.value)
		problem := syntaxProblem(text)
		if each.problem != nil {
			problem = cmp.Or(problem, each.problem(text))
		}
		if problem != "" && text != settings.TextOf(each.was) {
			c.Diags.AddAttributeError(each.at, undeliverable, fmt.Sprintf("%s %s.", each.at, problem))
			continue
		}
		expansionsIn(text, func(helper, argument string) {
			if parts := secretReference.FindStringSubmatch(argument); parts != nil && helper != "else" && entriesOf(secrets)[parts[1]+parts[2]] == nil {
				missing = append(missing, parts[1]+parts[2])
			}
		})
	}
	if slices.Sort(missing); knowsSecrets && len(missing) > 0 {
		c.Diags.AddAttributeWarning(path.Root("webhook").AtName("secrets_wo"), "A webhook uses a secret that it does not have",
			"secrets_wo lacks "+strings.Join(slices.Compact(missing), ", ")+", so its requests fail or have no such value. Add the secret, or correct its name.")
	}
}

// howToReplaceTarget is the way out for a target that matchers use.
func howToReplaceTarget(name string) string {
	const suffix = "-2"
	return fmt.Sprintf("Proxmox VE deletes no target that a matcher uses, and two targets cannot have the same name. Give the new target another name, "+
		"such as name = %q, let its matchers refer to that attribute, and add this to the target:\n  lifecycle { create_before_destroy = true }",
		name[:min(len(name), maxNotificationName-len(suffix))]+suffix)
}

// warnOfMatchers warns of a replacement under the same name. The CLI plans the matchers later, and may replace them too.
func warnOfMatchers(ctx context.Context, c *objects.Change) {
	name := c.State.Text("name")
	if !c.Deletes || c.Plan.Text("name") != name {
		return
	}
	matchers, _ := matchersOfTarget(ctx, c) // PVE checks again.
	if staying := c.Staying(matchers); len(staying) > 0 {
		c.Diags.AddAttributeWarning(path.Root("name"), "The apply fails unless a replaced notification target gets another name",
			howToReplaceTarget(name)+"\n\nThese matchers use it: "+objects.JoinNames(staying)+". Ignore those that this plan replaces or destroys.")
	}
}

// targetUse is the use of a target by its matchers.
var targetUse = objects.Use{IsGuardedByPVE: true, Find: func(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	matchers, effect := objects.GuardedByPVE(matchersOfTarget).Find(ctx, c)
	effect.HowToReplace = howToReplaceTarget(c.State.Text("name"))
	return matchers, effect
}}

// matchersOfTarget returns the matchers that send to a target. Deleting a built-in target only
// resets it, so it has none.
func matchersOfTarget(ctx context.Context, c *objects.Change) ([]objects.User, error) {
	target, err := c.Current(ctx)
	if err != nil || strings.HasSuffix(target["origin"], "builtin") {
		return nil, err
	}
	matchers, err := c.Client.View.List(ctx, matchersPath, nil, nil)
	var users []string
	for _, matcher := range matchers {
		if slices.Contains(strings.Fields(matcher["target"]), c.State.Text("name")) {
			users = append(users, matcher["name"])
		}
	}
	return objects.Users("notification_matcher", "notification matcher", users), err
}
