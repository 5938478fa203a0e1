package datacenter

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
)

const matchersPath = "/cluster/notifications/matchers"

const severityPattern = `info|notice|warning|error|unknown`

var notificationMatcher = objects.Kind{
	Name: "notification_matcher", Noun: "notification matcher", ID: "{name}",
	Doc:  "Manages a notification matcher, which routes matching notifications to targets.\n\nWithout a condition all notifications match.",
	List: matchersPath, Item: matchersPath + "/{name}", Lookup: objects.ItemOnChange, Updates: objects.WithDigest,
	Decode: decodeMatcher, Encode: encodeMatcher, Validate: validateExpression, Check: checkMatcher,
	Displaced: expression, Deletion: objects.Deletion{Options: objects.Keys(expression)},
	Settings: settings.Group{Arrange: planExpression, Settings: append(slices.Concat(notificationSettings(), conditions),
		stringSet("targets", "target", "The names of the notification targets that receive the matching notifications, such as `mail-to-root`.", settings.Matching(`[A-Za-z][\w-]+`, "a set of names of notification targets")),
		matcherExpression,
	)},
}

// conditions are the settings that an expression replaces.
var conditions = []settings.Setting{
	matchFields(),
	{
		// Always sent, because several directives change their meaning with the mode.
		Name: "match_severities", Key: "match-severity", Place: settings.Whole{},
		Form: settings.TextSet{Spelling: severityList.As(settings.OneLine,
			settings.Matching(severityPattern, "a set of info, notice, warning, error and unknown"))},
		AlwaysSent: true,
		Doc:        "The severities to match: `info`, `notice`, `warning`, `error` or `unknown`. The set is one condition, which matches any of them.",
	},
	stringSet("match_calendars", "match-calendar", "The time windows in which notifications match, such as `mon..fri 8-17`. Each window is a separate condition, and ends at 23:59 at the latest.",
		settings.TimeWindow),
	{Name: "mode", Key: "mode", Place: settings.Whole{}, Form: settings.Choice("all", "any"), Absent: types.StringValue("all"), Doc: "Whether `all` or `any` of the conditions have to match. Defaults to `all`."},
	{Name: "invert", Key: "invert-match", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Doc: "Whether to invert the match, so that only notifications " +
		"that do not match are sent. It has no effect without a condition. Defaults to `false`."},
}

var (
	severityList = trimmedList(",", ",\n")
	// spacedValue is the whitespace around a value of an exact match, which PVE drops.
	spacedValue = lazyregexp.New(`\s*,\s*`)
)

func matchFields() settings.Setting {
	s := stringSet("match_fields", "match-field", "Conditions on a notification's metadata fields, such as `exact:type=vzdump,replication` (any of these values) or `regex:hostname=^web`.",
		settings.Matching(`(exact|regex):`+fieldPattern+`=.*`, `a set of conditions such as "exact:type=vzdump" or "regex:hostname=^web"`),
		func(condition string) string {
			if field, pattern, _ := strings.Cut(condition, "="); strings.HasPrefix(field, "regex:") {
				return regexProblem(pattern)
			}
			return ""
		})
	form := s.Form.(settings.TextSet)
	form.Spelling.Fold = func(condition string) string {
		if field, values, _ := strings.Cut(condition, "="); strings.HasPrefix(field, "exact:") {
			return field + "=" + spacedValue.ReplaceAllString(strings.TrimSpace(values), ",")
		}
		return condition
	}
	return rows.WithForm(s, form)
}

// decodeMatcher reduces the severities to those that really match. PVE may have several directives,
// and in the mode "all" a severity must be in each of them.
func decodeMatcher(matcher proxmox.Object) {
	directives := strings.Split(matcher["match-severity"], "\n")
	matching, _ := severityList.Split(matcher["match-severity"])
	for _, directive := range directives {
		listed, _ := severityList.Split(directive)
		matching = slices.DeleteFunc(matching, func(severity string) bool { return matcher["mode"] != "any" && !slices.Contains(listed, severity) })
	}
	matcher["match-severity"] = strings.Join(matching, ",")
	if len(directives) > 1 && len(matching) == 0 {
		matcher["match-severity"] = "(never matches)"
	}
}

func encodeMatcher(_ context.Context, req objects.Request) error {
	if req.Params.Get("match-severity") == "" {
		req.Params.Del("match-severity")
	}
	repeatDelete(req.Params)
	return deleteExcluded(req)
}

// warnOfNothingToInvert warns of a matcher that seems to match nothing.
func warnOfNothingToInvert(c *objects.Change) {
	isSet := func(name string) bool {
		return !settings.IsFullyKnown(c.Plan.Values[name]) || len(c.Plan.List(name)) > 0
	}
	if settings.IsTrue(c.Plan.Values["invert"]) && !slices.ContainsFunc([]string{"match_fields", "match_severities", "match_calendars"}, isSet) {
		c.Diags.AddAttributeWarning(path.Root("invert"), "An inverted matcher without a condition matches every notification",
			"Add a condition, or remove invert. To match nothing, set enabled = false.")
	}
}

// checkMatcher warns of a removed expression, of a needless invert, and of conditions that look like alternatives but must all match.
func checkMatcher(_ context.Context, c *objects.Change) {
	warnOfRemovedExpression(c)
	warnOfNothingToInvert(c)
	if mode := c.Plan.Values["mode"]; !c.Plan.Exists() || mode.IsUnknown() || settings.TextOf(mode) == "any" {
		return
	}
	const summary = "All conditions of a notification matcher have to match"
	if len(c.Plan.List("match_calendars")) > 1 {
		c.Diags.AddAttributeWarning(path.Root("match_calendars"), summary,
			"A notification matches only if its time is within every window of match_calendars. To match any of the windows, set mode = "+
				"\"any\", or use one matcher for each window.")
	}
	exact := map[string]bool{}
	for _, condition := range c.Plan.List("match_fields") {
		field, _, _ := strings.Cut(condition, "=")
		if exact[field] {
			c.Diags.AddAttributeWarning(path.Root("match_fields"), summary,
				"Two elements of match_fields test "+field+", but a field has only one value. To match any of several values, list them in one element: \""+field+"=a,b\".")
		}
		exact[field] = strings.HasPrefix(field, "exact:")
	}
}
