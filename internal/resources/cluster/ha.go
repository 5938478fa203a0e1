package cluster

import (
	"context"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/mapvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/framework"
	"terraform-provider-proxmox/internal/framework/objects"
	"terraform-provider-proxmox/internal/framework/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

var haRule = objects.Kind{
	Name: "ha_rule", Noun: "HA rule", Loses: []string{"guests"}, ID: "{name}",
	Doc: "A rule that the HA manager keeps when it chooses nodes for guests: on which `nodes` they run, or by `affinity` whether they run together. " +
		"The guests have to be under HA: see `ha` of `proxmox_vm` and `proxmox_container`. PVE refuses rules that contradict each other.",
	List: "/cluster/ha/rules", Item: "/cluster/ha/rules/{rule}", Guarded: true, Always: []string{"type"},
	Since: 9, Instead: "It has HA groups: see proxmox_ha_group.",
	Seen: seeRule, Sent: sendRule, Check: checkRule, Guests: guestsIn("guests"),
	Settings: settings.Group{Arrange: arrangeRule, Settings: []settings.Setting{
		haName("rule", "The rule's name."),
		{
			Name: "guests", Key: "resources", Place: settings.Whole{}, Source: settings.Required,
			Form: settings.Integers{Validators: []validator.Set{setvalidator.SizeAtLeast(1)}}, Doc: "Ids of the guests that it is for.",
		},
		haNodes("The nodes that the guests run on, by name, with their priorities: as `{ pve1 = 2, pve2 = 1 }` on `pve1`, and on `pve2` while that is away. Nodes of one priority are alike. " +
			"A guest can be in one such rule only, and where it has an affinity, too, all nodes are of one priority."),
		{
			Name: "strict", Key: "strict", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether the guests are stopped rather than run on other nodes than these. PVE's default is `false`.",
		},
		{
			Name: "affinity", Key: "affinity", Place: settings.Whole{},
			Form: settings.Text{Words: affinities, Validators: []validator.String{stringvalidator.OneOf(affinities...), stringvalidator.ExactlyOneOf(path.MatchRoot("nodes"))}},
			Doc:  "`positive` keeps the guests on one node, `negative` each on another. PVE rather leaves one stopped than to break it.",
		},
		{Name: "enabled", Key: "disable", Place: settings.Whole{}, Form: settings.Negated, Absent: types.BoolValue(true), Doc: "Whether the rule holds. PVE's default is `true`."},
		haComment(ruleComment),
		{Name: "type", Key: "type", Place: settings.Whole{}, Source: settings.Reported, Fixed: true, Form: settings.Text{}, Doc: "What PVE calls such a rule: `node-affinity` or `resource-affinity`."},
	}},
}

var haGroup = objects.Kind{
	Name: "ha_group", Noun: "HA group", ID: "{name}",
	Doc:  "A group of nodes that guests under HA run on, in PVE 8: a guest joins it by `ha = { group = … }`. PVE 9 has made rules of groups, which are `proxmox_ha_rule`.",
	List: "/cluster/ha/groups", Item: "/cluster/ha/groups/{group}", Guarded: true,
	Until: 8, Instead: "It has made rules of its groups: replace this resource by a proxmox_ha_rule, and import the rule that PVE has made.",
	Check: checkHAGroup, Deletion: objects.Deletion{UsedBy: guestsOfHAGroup},
	Settings: settings.Group{Settings: []settings.Setting{
		haName("group", "The group's name."),
		haNodes("The nodes, by name, with their priorities: guests run on the nodes that are there with the highest one."),
		{
			Name: "restricted", Key: "restricted", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether the guests are stopped rather than run on other nodes than these. PVE's default is `false`.",
		},
		{
			Name: "failback", Key: "nofailback", Place: settings.Whole{}, Form: settings.Negated, Absent: types.BoolValue(true),
			Doc: "Whether a guest moves to a node of a higher priority once that is there again. PVE's default is `true`.",
		},
		haComment(settings.Comment | settings.Latin1),
	}},
}

var (
	affinities = []string{"positive", "negative"}
	// haKind is what stands before the id of a guest in HA, as in "vm:110".
	haKind = regexp.MustCompile(`\b(vm|ct):`)
)

// ruleComment is how PVE stores the comment of a rule, unlike all others.
const ruleComment = settings.Percent | settings.NotZero

func haComment(how settings.Stored) settings.Setting {
	return settings.Setting{Name: "comment", Key: "comment", Place: settings.Whole{}, Form: formatted(how, settings.AtMost(4096)), Doc: "What it is for."}
}

// seeRule brings a rule into the form in which it is sent.
func seeRule(rule proxmox.Object) {
	rule["resources"], rule["comment"] = haKind.ReplaceAllString(rule["resources"], ""), ruleComment.Encode(rule["comment"])
}

func checkHAGroup(_ context.Context, c *objects.Change) {
	c.Client.View.Expect("HA group", c.Plan.Text("name"))
	if c.Plan.Exists() && settings.IsNull(c.Plan.Values["nodes"]) {
		c.Diags.AddAttributeError(path.Root("nodes"), "Missing nodes of the HA group", "Name at least one node, such as nodes = { pve1 = 1 }.")
	}
}

// guestsOfHAGroup are the guests under HA that are in a group.
func guestsOfHAGroup(ctx context.Context, c *objects.Change) ([]string, error) {
	resources, err := c.Client.View.List(ctx, "/cluster/ha/resources", nil, nil)
	var guests []string
	for _, resource := range resources {
		if resource["group"] == c.State.Text("name") {
			guests = append(guests, "guest "+haKind.ReplaceAllString(resource["sid"], ""))
		}
	}
	return guests, err
}

func haName(key, doc string) settings.Setting {
	return settings.Setting{
		Name: "name", Key: key, Place: settings.Whole{}, Source: settings.Required, Fixed: true,
		Form: settings.Text{Validators: []validator.String{framework.ConfigName()}}, Doc: doc,
	}
}

func haNodes(doc string) settings.Setting {
	return settings.Setting{
		Name: "nodes", Key: "nodes", Place: settings.Whole{}, Doc: doc,
		Form: settings.Priorities{Validators: []validator.Map{mapvalidator.SizeAtLeast(1), mapvalidator.KeysAre(framework.NodeName())}},
	}
}

// arrangeRule plans the type of a rule, which makes another one of it.
func arrangeRule(config, planned, _ map[string]attr.Value) {
	planned["type"] = types.StringValue("resource-affinity")
	if !settings.IsNull(config["nodes"]) {
		planned["type"] = types.StringValue("node-affinity")
	}
}

// sendRule says the type of a new rule, and of each guest what it is: PVE wants both. It
// would leave a rule disabled that is sent disable=0.
func sendRule(ctx context.Context, client *proxmox.Client, params url.Values) error {
	enables := params.Get("disable") == "0"
	if enables {
		params.Del("disable")
	}
	switch isNew := params.Get("type") == ""; {
	case isNew && params.Has("nodes"):
		params.Set("type", "node-affinity")
	case isNew:
		params.Set("type", "resource-affinity")
	case enables:
		params.Set("delete", strings.Trim(params.Get("delete")+",disable", ","))
	}
	if !params.Has("resources") {
		return nil
	}
	guests := strings.Split(params.Get("resources"), ",")
	for i, id := range guests {
		vmid, _ := strconv.Atoi(id)
		guest, there, err := client.View.Guest(ctx, vmid)
		if err != nil {
			return err
		}
		if !there {
			return fmt.Errorf("there is no guest %d, or the token may not see it (VM.Audit)", vmid)
		}
		guests[i] = proxmox.HASID(proxmox.Kind(guest.Type), vmid)
	}
	params.Set("resources", strings.Join(guests, ","))
	return nil
}

// checkRule refuses what PVE would.
func checkRule(_ context.Context, c *objects.Change) {
	guests, known := c.Plan.Values["guests"].(types.Set)
	if !known || settings.IsNull(c.Plan.Values["affinity"]) {
		return
	}
	if !guests.IsUnknown() && len(guests.Elements()) < 2 {
		c.Diags.AddAttributeError(path.Root("guests"), "An affinity is between guests", "Name at least two, or nodes in place of affinity.")
	}
	if !settings.IsNull(c.Plan.Values["strict"]) {
		c.Diags.AddAttributeError(path.Root("strict"), "Only a rule of nodes is strict or not", "A rule of affinity always is. Leave strict out.")
	}
}
