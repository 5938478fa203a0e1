package datacenter

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/mapvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var notificationTarget = objects.Kind{
	Name: "notification_target", Noun: "notification target", ID: "{name}", IsReplacedIfUnknown: true,
	Doc: "Manages a notification target, to which Proxmox VE sends notifications.\n\nConfigure exactly one of `gotify`, `sendmail`, " +
		"`smtp` and `webhook`. A `proxmox_notification_matcher` selects which notifications the target receives. A target " +
		"cannot have the same name as a matcher.\n\nProxmox VE deletes no target that a matcher uses. To change the type of such a target, " +
		"give it another `name` too, and set `create_before_destroy`.",
	List: "/cluster/notifications/targets", Item: "/cluster/notifications/endpoints/{type}/{name}", CreatePath: "/cluster/notifications/endpoints/{type}",
	// PVE's lists of gotify and webhook need Mapping.Audit, which managing a target does not.
	TypeLists: map[string]proxmox.ObjectPath{"sendmail": "/cluster/notifications/endpoints/sendmail", "smtp": "/cluster/notifications/endpoints/smtp"},
	Lookup:    objects.ItemAlways, Updates: objects.WithDigest,
	Types:  []string{"gotify", "sendmail", "smtp", "webhook"},
	Decode: decodeTarget, Encode: encodeTarget, Check: checkTarget, Deletion: objects.Deletion{Users: []objects.Use{targetUse}, Options: objects.Keys("header")},
	Settings: settings.Group{
		Settings: notificationSettings(),
		Groups: []*settings.Group{
			{Name: "gotify", Doc: "A Gotify server.", Settings: slices.Concat(
				[]settings.Setting{notificationRequired("server", "server", "The server's URL, such as `https://gotify.example.com`.", gotifyServer)},
				notificationSecret("token", "The Gotify application token, required for a new target"),
			)},
			{Name: "sendmail", Doc: "Sends email through the node's own mail server.", Settings: append(recipients(),
				notificationText("from", "from-address", "The sender's address. Defaults to `email_from` of the cluster's options."),
			)},
			{Name: "smtp", Doc: "Sends email through an SMTP server.", Settings: slices.Concat(recipients(smtpRecipient), []settings.Setting{
				notificationRequired("server", "server", "The server's name or address, without a port.", smtpServer),
				notificationRequired("from", "from-address", "The sender's address, without a name.", smtpSender),
				{Name: "mode", Key: "mode", Place: settings.Whole{}, Form: settings.Choice("insecure", "starttls", "tls"), Absent: types.StringValue("tls"), Doc: "Encryption: `tls`, `starttls` or `insecure`. Defaults to `tls`."},
				{Name: "port", Key: "port", Place: settings.Whole{}, Form: settings.Integer{Least: 1, Most: 65535}, Doc: "The server's port. Defaults to the standard port for the encryption set in `mode`."},
				notificationText("username", "username", "The user to log in as. Defaults to no login."),
			}, notificationSecret("password", "The user's password, required for a new target with a `username`"))},
			{Name: "webhook", Doc: "Sends an HTTP request. `url`, `body` and the values of `headers` are templates.", Settings: webhookSettings},
		},
	},
}

var webhookSettings = []settings.Setting{
	notificationRequired("url", "url", "The URL. Placeholders such as `{{ url-encode title }}` and `{{ secrets.NAME }}` are expanded.", webhookURL),
	{Name: "method", Key: "method", Place: settings.Whole{}, Source: settings.Required, Form: settings.Choice("post", "put", "get"), Doc: "The HTTP method: `post`, `put` or `get`."},
	{
		Name: "body", Key: "body", Place: settings.Whole{}, Form: settings.Text{Stored: settings.Base64, Fold: func(body string) string { return body }},
		Doc: "The body as plain text, in which `{{ title }}`, `{{ message }}`, `{{ severity }}`, `{{ timestamp }}`, `{{ fields.NAME }}` and `{{ secrets.NAME }}` are replaced. " +
			"In JSON use `{{ json message }}` or `{{ escape message }}`. The provider encodes the body in base64 for Proxmox VE.",
	},
	{
		Name: "headers", Key: "header", Place: settings.Whole{}, Policy: settings.ResetOnceSetOrImported,
		Form: settings.Pairs{Validators: []validator.Map{
			mapvalidator.KeysAre(validators.RegexMatches(lazyregexp.New("^[A-Za-z0-9!#$%&'*+.^_`|~-]+$"), `must be the name of an HTTP header, such as "Content-Type"`)),
			mapvalidator.ValueStringsAre(validators.RegexMatches(lazyregexp.New(`^[^\x00-\x08\x0a-\x1f\x7f]+$`), "must be one line that is not empty")),
		}},
		Repeated: true,
		Doc: "HTTP headers in ASCII, such as `{ Content-Type = \"application/json\" }`, which most services need. Put credentials into " +
			"`secrets_wo`, and refer to them: `Bearer {{ secrets.token }}`. If omitted, headers that were set outside Terraform are left alone, unless they were imported.",
	},
	{
		Name: "secrets_wo", Key: "secret", Source: settings.Secret,
		Form: settings.Pairs{Validators: []validator.Map{
			mapvalidator.KeysAre(validators.RegexMatches(lazyregexp.New(`^[\w.-]+$`), "must consist of ASCII letters, digits, dots, hyphens and underscores")),
		}},
		Repeated: true,
		Doc: "Secrets by name, for `{{ secrets.NAME }}`, or `{{ secrets.[NAME] }}` if the name has a dot. Write-only: they are not stored in the state or the plan. " +
			"Sending `{}` deletes all secrets of the target.",
	},
	{Name: "secrets_wo_version", Source: settings.Local, Form: settings.Integer{}, Doc: "Change it to send `secrets_wo` again."},
}

// The limits of PVE's notification library, which the API's schema does not show.
const maxNotificationName, maxNotificationComment = 32, 128

// notificationSettings are those that targets and matchers share.
func notificationSettings() []settings.Setting {
	return []settings.Setting{
		{
			Name: "name", Key: "name", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Doc: "The name, at most 32 characters long.",
			Form: settings.Text{Formats: []settings.Format{settings.AtMost(maxNotificationName)}, Validators: []validator.String{validators.ConfigName()}},
		},
		notificationText("comment", "comment", "A comment: one line of at most 128 characters.", settings.AtMost(maxNotificationComment)),
		{Name: "enabled", Key: "disable", Place: settings.Whole{}, Form: settings.Negated, Absent: types.BoolValue(true), Doc: "Whether the target or matcher is enabled."},
	}
}

// notificationText returns a setting in notifications.cfg, which is UTF-8 and allows no control
// characters.
func notificationText(name, key, doc string, formats ...settings.Format) settings.Setting {
	return settings.Setting{Name: name, Key: key, Place: settings.Whole{}, Form: rows.Formatted(settings.OneLine, append(formats, settings.NoControl)...), Doc: doc}
}

func notificationRequired(name, key, doc string, formats ...settings.Format) settings.Setting {
	s := notificationText(name, key, doc, formats...)
	s.Source = settings.Required
	return s
}

func notificationSecret(key, doc string) []settings.Setting {
	both := rows.Secret(key, key, doc)
	both[0].Form = rows.Formatted(settings.OneLine, settings.NoControl)
	return both
}

// recipients returns the settings that sendmail and SMTP share, with further formats for an address.
func recipients(formats ...settings.Format) []settings.Setting {
	recipient := settings.Matching(`.{2,64}`, "from 2 to 64 characters long in each element")
	return []settings.Setting{
		stringSet("to", "mailto", "The recipients' addresses. Set `to`, `to_users` or both.", append(formats, recipient,
			settings.Matching(`[\pL\w+~.-]+(@[A-Za-z0-9.-]+)?`, "a set of email addresses or local user names"))...),
		stringSet("to_users", "mailto-user", "Proxmox VE users to notify, at the email addresses of their accounts.", recipient,
			settings.Matching(`[^\s:/]+@[A-Za-z][\w.-]+`, `a set of users with their realm, such as "root@pam"`)),
		notificationText("author", "author", "The sender's name. Defaults to `Proxmox VE`."),
	}
}

// stringSet returns a set of strings whose parameter is repeated for each element.
func stringSet(name, key, doc string, formats ...settings.Format) settings.Setting {
	spelling := trimmedList("\n", "\n").As(settings.OneLine, append(formats, settings.NoControl)...)
	return settings.Setting{Name: name, Key: key, Place: settings.Whole{}, Doc: doc, Repeated: true, Form: settings.TextSet{Spelling: spelling}}
}

// trimmedList returns the spelling of a list whose items PVE trims. It is parsed into sorted,
// unique, non-empty items.
func trimmedList(written, accepted string) settings.ListSpelling {
	spelling := settings.Separated(written, accepted)
	spelling.Split = func(text string) ([]string, error) {
		var items []string
		for _, item := range codec.SplitAny(text, accepted) {
			item = strings.TrimSpace(item)
			if item != "" {
				items = append(items, item)
			}
		}
		slices.Sort(items)
		return slices.Compact(items), nil
	}
	return spelling
}

// decodeTarget marks a body that PVE stores but cannot decode, so that the plan shows a diff that
// repairs it.
func decodeTarget(target proxmox.Object) {
	if _, usable := codec.FromBase64(target["body"]); !usable {
		target["body"] = codec.ToBase64("(not in base64, so that nothing is delivered) " + target["body"])
	}
}

// encodeTarget sets the default mode of SMTP, which PVE cannot delete.
func encodeTarget(_ context.Context, req objects.Request) error {
	repeatDelete(req.Params)
	if i := slices.Index(req.Params["delete"], "mode"); i >= 0 {
		req.Params["delete"] = slices.Delete(req.Params["delete"], i, i+1)
		req.Params.Set("mode", "tls")
	}
	return nil
}

// repeatDelete sends "delete" once for each key: unlike elsewhere, it is an array here.
func repeatDelete(params url.Values) {
	if params.Has("delete") {
		params["delete"] = strings.Split(params.Get("delete"), ",")
	}
}
