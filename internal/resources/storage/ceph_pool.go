package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/float64validator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// PVE's defaults for a new pool.
const (
	defaultPoolSize    = 3
	defaultPoolMinSize = 2
	defaultPoolGroups  = 128
	// metadataPoolGroups is the pg_num that PVE gives the metadata pool of an erasure-coded one.
	metadataPoolGroups = 32
)

var (
	cephName   = settings.Matching(`\w[\w.-]*`, "a name of ASCII letters, digits, _, . and - that does not begin with . or -")
	cephText   = settings.Text{Stored: settings.OneLine, Formats: []settings.Format{cephName, settings.AtMost(128)}, Validators: []validator.String{rows.NotBlank}}
	poolGroups = settings.Integer{Least: 1, Most: 32768}
)

var cephPool = objects.Kind{
	Name: "ceph_pool", Noun: "Ceph pool", ID: "{name}", HasData: true,
	Doc: "Manages a pool of the cluster's own Ceph installation.\n\nGuests use it through a `proxmox_storage` of the type `rbd`. An existing pool is never " +
		"taken over: import it. That also applies to a pool that was recreated under the same name. A pool is destroyed only if Ceph reports it as empty. " +
		"Proxmox VE deletes the CRUSH rule of an erasure-coded pool with the pool.",
	List: cephPoolsPath, Item: cephPoolPath, Updates: objects.UnsetByEmpty, Tasks: []string{createPoolTask, updatePoolTask, destroyPoolTask},
	Calls:       &objects.Calls{Read: readCephPools, Write: writeCephPool, Delete: deleteCephPool},
	HideInQuery: func(pool proxmox.Object) bool { return strings.HasPrefix(pool["name"], ".") },
	IsSame:      isSamePool,
	Gradual:     &objects.Gradual{Attribute: "pg_num", IsSent: sendsGroups},
	Reconcile:   reconcileCephPool, Validate: validateCephPool, Check: checkCephPool, Inspect: warnOfHalfPair,
	Deletion: objects.Deletion{Warn: checkPoolDeletion, Users: []objects.Use{{Find: usersOfPool}}},
	Settings: settings.Group{
		Settings: []settings.Setting{
			{Name: "name", Key: "name", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Form: cephText, Doc: "The pool's name."},
			{
				Name: "application", Key: "application", Place: settings.Whole{}, Fixed: true, Form: settings.Choice("rbd", "cephfs", "rgw"), Absent: types.StringValue("rbd"),
				Doc: "What the pool is for.",
			},
			{
				Name: "size", Key: "size", Place: settings.Whole{}, Form: settings.Integer{Least: 1, Most: 7}, Absent: types.Int64Value(defaultPoolSize),
				Doc: "The number of replicas. Ceph accepts `1` only for a new pool, and only if that is its `osd_pool_default_size`.",
			},
			{
				Name: "min_size", Key: "min_size", Place: settings.Whole{}, Form: settings.Integer{Least: 1, Most: 7}, Absent: types.Int64Value(defaultPoolMinSize),
				Doc: "The number of replicas below which the pool blocks reads and writes.",
			},
			{
				Name: "crush_rule", Key: "crush_rule", Place: settings.Whole{}, Form: cephText, Policy: settings.Keep,
				Doc: "The CRUSH rule that places the replicas. A new pool defaults to Ceph's default rule.",
			},
			{
				Name: "pg_num", Key: "pg_num", Place: settings.Whole{}, Form: poolGroups, Policy: settings.Keep,
				Doc: "The number of placement groups. A new pool defaults to 128. While `pg_autoscale_mode` is `on`, the autoscaler's changes are not drift. " +
					"Neither is a number on its way to the applied one.",
			},
			{
				Name: "pg_autoscale_mode", Key: "pg_autoscale_mode", Place: settings.Whole{}, Form: settings.Choice("on", "off", "warn"), Absent: types.StringValue("warn"),
				Doc: "Whether Ceph adjusts the number of placement groups, or only warns.",
			},
			{Name: "pg_num_min", Key: "pg_num_min", Place: settings.Whole{}, Form: poolGroups, Doc: "The autoscaler's minimum number of placement groups."},
			{
				Name: "target_size_gib", Key: "target_size", Place: settings.Whole{}, Form: settings.Gib{Validators: []validator.Float64{float64validator.Between(0.001, 1<<30)}},
				Doc: "The size that the autoscaler expects the pool to reach, in GiB.",
			},
			{
				Name: "target_size_ratio", Key: "target_size_ratio", Place: settings.Whole{}, Form: settings.Number{Least: 0.0001},
				Doc: "The share of the capacity that the autoscaler expects the pool to reach, relative to the ratios of other pools. It overrides `target_size_gib`.",
			},
			{Name: "pool_id", Key: "pool", Place: settings.Whole{}, Source: settings.Reported, Form: settings.Integer{}, Doc: "The number that Ceph gave the pool."},
		},
		Groups: []*settings.Group{{
			Name: "erasure_coding",
			Doc: "Creates two pools instead: the erasure-coded `<name>-data`, and the replicated `<name>-metadata`, to which `size`, `min_size` and `crush_rule` apply. " +
				"They are the `data_pool` and the `pool` of a storage. It cannot be changed later.",
			Settings: []settings.Setting{
				{Name: "k", Source: settings.Local, Form: settings.Integer{Least: 2, Most: 128}, Doc: "The number of data chunks. Required."},
				{Name: "m", Source: settings.Local, Form: settings.Integer{Least: 1, Most: 128}, Doc: "The number of coding chunks. Required."},
				{Name: "failure_domain", Source: settings.Local, Form: cephText, Absent: types.StringValue("host"), Doc: "The CRUSH bucket type across which chunks are spread."},
				{Name: "device_class", Source: settings.Local, Form: cephText, Doc: "The class of the OSDs that store the chunks, such as `ssd`."},
				{Name: "profile", Source: settings.Local, Form: cephText, Doc: "An existing erasure code profile, which overrides the other values."},
			},
		}},
	},
}

// warnOfHalfPair warns of a data pool without its metadata pool, as after a destroy that failed between the two.
func warnOfHalfPair(_ context.Context, c *objects.Change) {
	if found := c.Found(); found["type"] == pairType && found["size"] == "" {
		c.Diags.AddWarning("An erasure-coded Ceph pool has lost its metadata pool", "No storage can use it without "+c.State.Text("name")+metadataSuffix+
			", which no update can create. Destroy the resource, or create both pools anew with `terraform apply -replace=…`. Either needs the data pool to be empty.")
	}
}

// codingProperties returns an erasure_coding object as PVE's property string, or "" if it is null.
func codingProperties(coding attr.Value) string {
	var properties []string
	for _, name := range []string{"k", "m", "failure_domain", "device_class", "profile"} {
		value := settings.Fields(coding)[name]
		text := settings.TextOf(value)
		if number, isNumber := value.(types.Int64); isNumber && settings.IsKnown(number) {
			text = number.String()
		}
		if text != "" && (name != "failure_domain" || text != "host") {
			properties = append(properties, strings.ReplaceAll(name, "_", "-")+"="+text)
		}
	}
	return strings.Join(properties, ",")
}

// reconcileCephPool picks the configured application if the pool has several, and keeps the pg_num
// that the autoscaler has changed.
func reconcileCephPool(known settings.Document, found proxmox.Object) {
	if own := known.Text("application"); slices.Contains(strings.Fields(found[applicationsKey]), own) {
		found["application"] = own
	}
	if found["pg_autoscale_mode"] == "on" && known.Integer("pg_num") != 0 {
		found["pg_num"] = strconv.Itoa(known.Integer("pg_num"))
	}
}

// sendsGroups reports whether an update sends pg_num: a new one, or the configured one again when the
// autoscaler is turned off.
func sendsGroups(state, plan settings.Document) bool {
	stopsAutoscaler := state.Text("pg_autoscale_mode") == "on" && plan.Text("pg_autoscale_mode") != "on"
	return plan.Integer("pg_num") != 0 && (plan.Integer("pg_num") != state.Integer("pg_num") || stopsAutoscaler)
}

func validateCephPool(config settings.Document, diags *diag.Diagnostics) {
	coding := settings.Fields(config.Values["erasure_coding"])
	if coding != nil && (settings.IsNull(coding["k"]) || settings.IsNull(coding["m"])) {
		diags.AddAttributeError(path.Root("erasure_coding"), "Incomplete erasure coding", "Set k and m, the numbers of data chunks and of coding chunks.")
	}
}

// plannedNumber returns a planned number, the fallback if it is null, or 0 if it is unknown.
func plannedNumber(plan settings.Document, name string, fallback int) int {
	if settings.IsNull(plan.Values[name]) {
		return fallback
	}
	return plan.Integer(name)
}

// checkCephPool rejects what Ceph would reject, because PVE applies the other settings all the same.
func checkCephPool(ctx context.Context, c *objects.Change) {
	if !c.Plan.Exists() {
		return
	}
	pools, err := listCeph(ctx, c.Client, true)
	if err != nil {
		explain.AddError(c.Diags, "list the Ceph pools", err)
		return
	}
	var found proxmox.Object
	if c.State.Exists() && !c.Deletes {
		found = pools.find(c.State)
	}
	checkPoolNumbers(c, found)
	if found != nil {
		checkCodingStays(c, found)
	} else if name := c.Plan.Text("name"); settings.IsKnown(c.Plan.Values["erasure_coding"]) && len(pools.named(name)) == 0 {
		explain.AddAttributeError(c.Diags, path.Root("name"), "create Ceph pool "+name, pools.checkFree(name, true))
	}
	if rule := c.Plan.Text("crush_rule"); rule != "" && rule != found["crush_rule"] {
		pools.checkRule(ctx, c, path.Root("crush_rule"), rule)
	}
}

// checkRule rejects a CRUSH rule that Ceph does not have.
func (p *cephPools) checkRule(ctx context.Context, c *objects.Change, at path.Path, rule string) {
	rules, err := c.Client.View.List(ctx, cephRulesPath, p.at(""), nil)
	explain.AddError(c.Diags, "list the CRUSH rules", err)
	var names []string
	for _, each := range rules {
		names = append(names, each["name"])
	}
	if err == nil && !slices.Contains(names, rule) {
		c.Diags.AddAttributeError(at, "Ceph has no CRUSH rule "+rule, "It has "+objects.JoinNames(names)+". Use one of these, or create the rule first.")
	}
}

// checkReplicas checks the size and min_size of the pool at a path. A size of 0 is unknown.
func checkReplicas(c *objects.Change, at path.Path, size, minSize int, isReducedToOne bool) {
	if size != 0 && minSize > size {
		c.Diags.AddAttributeError(at.AtName("min_size"), "min_size exceeds size", fmt.Sprintf("min_size is %d, and size is %d. Set min_size to at most %[2]d.", minSize, size))
	}
	if isReducedToOne {
		c.Diags.AddAttributeError(at.AtName("size"), "Cannot reduce a Ceph pool to one replica",
			"Ceph requires a confirmation that Proxmox VE's API cannot give. Set size to at least 2, or reduce it with `ceph osd pool set` first.")
	}
}

// checkPoolNumbers checks replicas and placement groups. found is nil for a new pool.
func checkPoolNumbers(c *objects.Change, found proxmox.Object) {
	size, minSize := plannedNumber(c.Plan, "size", defaultPoolSize), plannedNumber(c.Plan, "min_size", defaultPoolMinSize)
	checkReplicas(c, path.Empty(), size, minSize, size == 1 && found != nil && found["size"] != "1")
	groups := defaultPoolGroups
	if found != nil {
		groups, _ = strconv.Atoi(found["pg_num"])
	}
	if found == nil || !c.Plan.Values["pg_num"].Equal(c.State.Values["pg_num"]) {
		groups = plannedNumber(c.Plan, "pg_num", groups)
	}
	least := c.Plan.Integer("pg_num_min")
	if groups != 0 && least > groups {
		c.Diags.AddAttributeError(path.Root("pg_num_min"), "pg_num_min exceeds pg_num", fmt.Sprintf("The pool would have %d placement groups. Set pg_num to at least %d.", groups, least))
	}
	if found == nil && least > metadataPoolGroups && settings.IsKnown(c.Plan.Values["erasure_coding"]) {
		c.Diags.AddAttributeError(path.Root("pg_num_min"), "pg_num_min is too large for a new erasure-coded pool",
			fmt.Sprintf("Proxmox VE also applies it to the metadata pool, which has %d placement groups. Create the pool with at most that, and raise it afterwards.", metadataPoolGroups))
	}
}

// checkCodingStays rejects a change of erasure coding, or of what it fixes. PVE reports only the
// number of chunks, so an imported pool accepts any erasure_coding with that number.
func checkCodingStays(c *objects.Change, found proxmox.Object) {
	changesSize := plannedNumber(c.Plan, "size", defaultPoolSize) != plannedNumber(c.State, "size", defaultPoolSize)
	changesRule := c.Plan.Text("crush_rule") != "" && c.Plan.Text("crush_rule") != found["crush_rule"]
	if found["type"] == "erasure" && (changesSize || changesRule) {
		c.Diags.AddError("Cannot change size or crush_rule of an erasure-coded pool", "Both follow from its profile. Keep the current values.")
	}
	planned, prior := c.Plan.Values["erasure_coding"], c.State.Values["erasure_coding"]
	coding := settings.Fields(planned)
	if planned.IsUnknown() || slices.ContainsFunc([]string{"k", "m", "failure_domain", "device_class", "profile"}, func(name string) bool { return rows.IsUnknown(coding[name]) }) {
		return
	}
	k, _ := coding["k"].(types.Int64)
	m, _ := coding["m"].(types.Int64)
	fits := found[chunksKey] != "" && (settings.IsKnown(coding["profile"]) || found[chunksKey] == strconv.FormatInt(k.ValueInt64()+m.ValueInt64(), 10))
	if codingProperties(planned) != codingProperties(prior) && (!settings.IsNull(prior) || !fits) {
		c.Diags.AddAttributeError(path.Root("erasure_coding"), "Cannot change the erasure coding of a Ceph pool",
			"Ceph fixes it at creation. Keep the pool's erasure coding, or create a pool of another name and move the data there. "+
				"To replace an empty pool, run `terraform taint <address>` and apply, because this error also stops -replace.")
	}
}

// checkPoolDeletion rejects a plan that would delete a pool with data. The destroy of a pool that a storage
// uses is left to the apply, because the same run may destroy its guests first.
func checkPoolDeletion(ctx context.Context, c *objects.Change) {
	name := c.State.Text("name")
	pools, err := listCeph(ctx, c.Client, true)
	if err == nil {
		parts := pools.partsOf(pools.find(c.State))
		pools.warnOfRules(parts, c.Diags)
		err = awaitUsage(ctx, c.Client, func() error { return pools.checkEmpty(ctx, c.Client, parts) })
	}
	if errors.As(err, new(*poolDataError)) && !c.Plan.Exists() {
		if storages, _ := storagesOfPool(ctx, c); len(storages) > 0 {
			return
		}
	}
	explain.AddError(c.Diags, "delete Ceph pool "+name, err)
}

// warnOfRules names the CRUSH rule that PVE deletes with an erasure-coded pool, unless Ceph created it for
// the pool, whose name it then has. Ceph keeps a rule that another pool uses.
func (p *cephPools) warnOfRules(parts []string, diags *diag.Diagnostics) {
	for _, part := range parts {
		rule, isShared := p.byName[part]["crush_rule_name"], false
		for name, other := range p.byName {
			if other["crush_rule_name"] == rule && !slices.Contains(parts, name) {
				isShared = true
			}
		}
		if p.byName[part]["type"] == "erasure" && rule != part && !isShared {
			diags.AddWarning("A CRUSH rule is deleted with its Ceph pool",
				fmt.Sprintf("Proxmox VE deletes the CRUSH rule %s with the erasure-coded pool %s, and its API cannot create it again. To keep the rule, "+
					"delete the pool with `ceph osd pool delete` instead.", rule, part))
		}
	}
}

func usersOfPool(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	pool := "Ceph pool " + c.State.Text("name")
	storages, err := storagesOfPool(ctx, c)
	explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check what uses "+pool, err)
	return objects.Users("storage", "storage", storages), objects.Effect{
		Summary: "Storages are inactive while their Ceph pool is missing", Consequence: "These storages are built on " + pool,
		Remedy: "Remove them, or give them another pool. For a rename, create_before_destroy avoids the interruption.",
	}
}

// storagesOfPool returns the storages that are built on the pool.
func storagesOfPool(ctx context.Context, c *objects.Change) ([]string, error) {
	name := c.State.Text("name")
	return inuse.NamesWhere(ctx, c.Client, storagesPath, "storage", func(s proxmox.Object) bool {
		isDefaultPool := s["pool"] == "" && name == "rbd"
		isDataPool := s["data-pool"] == name || s["data-pool"] == name+dataSuffix
		isOnPool := s["pool"] == name || isDefaultPool || isDataPool
		return s["type"] == "rbd" && s["monhost"] == "" && isOnPool
	})
}
