package ha

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/mapvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var haRule = objects.Kind{
	Name: "ha_rule", Noun: "HA rule", ID: "{name}",
	Doc: "Manages an HA rule, which sets either the nodes that guests run on or avoid (`nodes`) or whether guests run together or apart " +
		"(`affinity` alone).\n\nIt needs Proxmox VE 9 or later. The guests must be HA-managed: see `ha` of `proxmox_vm` and " +
		"`proxmox_container`. The plan fails if rules of the configuration contradict each other, or if a negative rule has more guests than the cluster has nodes.\n\nHA migrates guests as soon as a rule asks for it, or a deleted " +
		"one no longer holds them back. The plan names them, and fails if that would restart several containers of a `rolling_update` group at once.",
	List: proxmox.HARulesPath, Item: "/cluster/ha/rules/{rule}", Lookup: objects.ItemOnChange, Updates: objects.WithDigest,
	Versions: objects.Versions{Since: 9, Instead: "Use proxmox_ha_group instead."},
	Decode:   decodeRule, Reconcile: reconcileAffinity, Encode: encodeRule, Planned: plannedRule(ruleSettings),
	Adjust: rejectContradictions, Check: checkRule, Deletion: ruleDeletion, Guests: objects.GuestsIn("guests"),
	Settings: settings.Group{Arrange: planRuleType, Settings: ruleSettings},
}

var ruleSettings = []settings.Setting{
	haName("rule", "The rule's name."),
	{
		Name: "guests", Key: "resources", Place: settings.Whole{}, Source: settings.Required,
		Form: settings.Integers{Validators: []validator.Set{setvalidator.SizeAtLeast(1)}}, Doc: "The VMIDs of the guests that the rule applies to.",
		Shrinks: true,
	},
	haNodes("The nodes that the guests run on, with their priorities. With `{ pve1 = 2, pve2 = 1 }` the guests run on `pve1`, and " +
		"on `pve2` while `pve1` is down. Nodes of equal priority are interchangeable. A guest can be in only one rule " +
		"with `nodes`. If the guest is also in a rule without `nodes`, all nodes must have the same priority."),
	{
		Name: "strict", Key: "strict", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
		Doc: "Whether the guests are stopped if no node that the rule selects is available, instead of running on another node.",
	},
	{
		Name: "affinity", Key: "affinity", Place: settings.Whole{},
		Form: settings.Text{Words: affinities, Validators: []validator.String{stringvalidator.OneOf(affinities...), stringvalidator.AtLeastOneOf(path.MatchRoot("nodes"))}},
		Doc: "Without `nodes`, whether the guests run together or apart: `positive` keeps them on the same node, `negative` on separate nodes. Proxmox VE leaves a guest stopped rather than break the rule. " +
			"With `nodes`, `positive` (the default) selects those nodes, and `negative` all others; that needs Proxmox VE 9.2.6, and priorities of 0. Adding or removing `nodes` forces replacement.",
	},
	{Name: "enabled", Key: "disable", Place: settings.Whole{}, Form: settings.Negated, Absent: types.BoolValue(true), Doc: "Whether the rule is enabled."},
	rows.Comment(ruleComment),
	{Name: "type", Key: "type", Place: settings.Whole{}, AlwaysSent: true, Source: settings.Reported, Fixed: true, Form: settings.Text{}, Doc: "The rule's type in Proxmox VE: `node-affinity` or `resource-affinity`."},
}

var haGroup = objects.Kind{
	Name: "ha_group", Noun: "HA group", Plural: "ha_groups", ID: "{name}", IsReplacedIfUnknown: true,
	Doc:  "Manages an HA group of Proxmox VE 8: the nodes that HA-managed guests run on.\n\nA guest joins it with `ha = { group = … }`. Proxmox VE 9 converts groups to rules, and the plan then prints the `proxmox_ha_rule` that replaces this resource.",
	List: "/cluster/ha/groups", Item: "/cluster/ha/groups/{group}", Lookup: objects.ItemOnChange, Updates: objects.WithDigest,
	Versions: groupVersions,
	Encode:   encodeHAGroup, Planned: plannedRule(groupSettings), Check: checkHAGroup, Deletion: objects.Deletion{Users: []objects.Use{objects.GuardedByPVE(guestsOfHAGroup)}},
	Settings: settings.Group{Settings: groupSettings},
}

var groupSettings = []settings.Setting{
	haName("group", "The group's name."),
	haNodes("The group's nodes, as a map of node name to priority. Guests run on the available nodes with the highest priority."),
	{
		Name: "restricted", Key: "restricted", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
		Doc: "Whether the guests are stopped if no node in `nodes` is available, instead of running on another node.",
	},
	{
		Name: "failback", Key: "nofailback", Place: settings.Whole{}, Form: settings.Negated, Absent: types.BoolValue(true),
		Doc: "Whether a guest moves back to a node of higher priority when that is available again.",
	},
	rows.Comment(settings.Comment | settings.Latin1),
}

var (
	affinities = []string{"positive", "negative"}
	// haKind matches the prefix of an HA resource id, as in "vm:110".
	haKind = lazyregexp.New(`\b(vm|ct):`)
)

// ruleComment is the encoding of a rule's comment, which differs from that of other objects.
const ruleComment = settings.Percent | settings.NotZero

// decodeRule converts a rule to the form in which it is sent.
func decodeRule(rule proxmox.Object) {
	rule["resources"], rule["comment"] = haKind.ReplaceAllString(rule["resources"], ""), ruleComment.Encode(rule["comment"])
}

// reconcileAffinity keeps a node rule's positive affinity as it is known. It is the default, which an
// updated PVE 9.2 always returns, and an earlier version never.
func reconcileAffinity(known settings.Document, found proxmox.Object) {
	if found["type"] != "node-affinity" || found["affinity"] == proxmox.HANegative {
		return
	}
	if delete(found, "affinity"); known.Text("affinity") != "" {
		found["affinity"] = proxmox.HAPositive
	}
}

// omitDefaultAffinity sends a node rule's positive affinity only where it replaces a negative one, because
// versions without negative rules reject the parameter.
func omitDefaultAffinity(ctx context.Context, req objects.Request) error {
	deleted := codec.SplitList(req.Params.Get("delete"))
	becomesPositive := req.Params.Get("affinity") == proxmox.HAPositive || slices.Contains(deleted, "affinity")
	if req.Params.Get("type") != "node-affinity" || !becomesPositive {
		return nil
	}
	req.Params.Del("affinity")
	req.Params.Del("delete")
	if others := without(deleted, []string{"affinity"}); len(others) > 0 {
		req.Params.Set("delete", strings.Join(others, ","))
	}
	rules, err := req.Client.HA.Rules(ctx)
	if slices.ContainsFunc(rules, func(rule proxmox.HARule) bool { return rule.Name == req.Names["rule"] && rule.Avoids }) {
		req.Params.Set("affinity", proxmox.HAPositive)
	}
	return err
}

// encodeHAGroup changes no parameter. A new group has no guests to guard.
func encodeHAGroup(ctx context.Context, req objects.Request) error {
	if !req.IsUpdate {
		return nil
	}
	_, err := guardRequest(ctx, req, req.Names["group"])
	return err
}

func checkHAGroup(ctx context.Context, c *objects.Change) {
	if !c.Plan.Exists() {
		return
	}
	if settings.IsNull(c.Plan.Values["nodes"]) {
		c.Diags.AddAttributeError(path.Root("nodes"), "Missing nodes of the HA group", "Name at least one node, such as nodes = { pve1 = 1 }.")
	}
	if c.State.Exists() && !c.Deletes {
		checkMoves(ctx, c, groupSettings)
	}
}

// guestsOfHAGroup returns the HA-managed guests in a group.
func guestsOfHAGroup(ctx context.Context, c *objects.Change) ([]objects.User, error) {
	resources, err := c.Client.View.List(ctx, "/cluster/ha/resources", nil, nil)
	var guests []objects.User
	for _, resource := range resources {
		if resource["group"] == c.State.Text("name") {
			_, vmid := proxmox.ParseHASID(resource["sid"])
			guests = append(guests, objects.Guest(vmid, ""))
		}
	}
	return guests, err
}

func haName(key, doc string) settings.Setting {
	return settings.Setting{
		Name: "name", Key: key, Place: settings.Whole{}, Source: settings.Required, Fixed: true,
		Form: settings.Text{Validators: []validator.String{validators.ConfigName()}}, Doc: doc,
	}
}

func haNodes(doc string) settings.Setting {
	return settings.Setting{
		Name: "nodes", Key: "nodes", Place: settings.Whole{}, Doc: doc + " A null priority is 0: the node is still listed.",
		Form: settings.Priorities{Validators: []validator.Map{mapvalidator.SizeAtLeast(1), mapvalidator.KeysAre(validators.NodeName())}},
	}
}

// planRuleType plans the type of a rule, whose change forces replacement.
func planRuleType(config, planned, _ map[string]attr.Value) {
	planned["type"] = types.StringValue("resource-affinity")
	if !settings.IsNull(config["nodes"]) {
		planned["type"] = types.StringValue("node-affinity")
	}
}

// encodeRule guards a request, and adds the type of a new rule and the "vm:" or "ct:" prefix of each
// guest, which PVE requires. It enables a rule by deleting "disable", because PVE ignores disable=0.
func encodeRule(ctx context.Context, req objects.Request) error {
	listed, err := guardRequest(ctx, req, req.Names["rule"])
	if err != nil {
		return err
	}
	enables := req.Params.Get("disable") == "0"
	if enables {
		req.Params.Del("disable")
	}
	switch {
	case !req.IsUpdate && req.Params.Has("nodes"):
		req.Params.Set("type", "node-affinity")
	case !req.IsUpdate:
		req.Params.Set("type", "resource-affinity")
	case enables:
		req.Params.Set("delete", strings.Trim(req.Params.Get("delete")+",disable", ","))
	}
	if err := omitDefaultAffinity(ctx, req); err != nil || !req.Params.Has("resources") {
		return err
	}
	guests, kinds := strings.Split(req.Params.Get("resources"), ","), make(map[int]string, len(listed))
	for i := range listed {
		kinds[listed[i].VMID] = listed[i].Type
	}
	for i, id := range guests {
		vmid, _ := strconv.Atoi(id)
		if kinds[vmid] == "" {
			return fmt.Errorf("guest %d does not exist, or the token lacks VM.Audit on it", vmid)
		}
		guests[i] = proxmox.HASID(guestconfig.Kind(kinds[vmid]), vmid)
	}
	req.Params.Set("resources", strings.Join(guests, ","))
	return nil
}
