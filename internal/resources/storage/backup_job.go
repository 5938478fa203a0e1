package storage

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/backupjobs"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/run"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var backupJob = objects.Kind{
	Name: "backup_job", Noun: "backup job", Plural: "backup_jobs", ID: "{id}",
	Doc: "Manages a scheduled backup job for a list of guests (`guests`), the guests of a pool (`pool`), or all guests (`all`).\n\nDestroying the job deletes no backups. " +
		"The options for email, excluded files, performance, waiting and paths on the nodes, and `notification_mode`, `prune` and `retention`, keep their values in Proxmox VE until you configure them. After an import, the first plan with such an option shows an update, which only records that you have configured it. The options default to those of `/etc/vzdump.conf`. Any other attribute that you omit, such as `enabled`, is reset, also after an import. An existing job without compression or notes stays so.",
	// The id is required: PVE would generate one without returning it, and the job would be
	// orphaned.
	List: "/cluster/backup", Item: "/cluster/backup/{id}", Lookup: objects.ItemOnChange,
	Scopes: map[string]string{"storage": "storage", "pool": "pool"}, Adjust: warnOfHourlyJob, Check: checkBackupJob, Guests: objects.GuestsIn("guests", "exclude"),
	Decode: decodeBackupJob, Encode: encodeBackupJob, Initial: initialJob, Outlook: outlookOfJob,
	Deletion: objects.Deletion{Options: objects.Keys("bwlimit dumpdir exclude-path ionice lockwait mailnotification mailto maxfiles notification-mode notification-policy " +
		"notification-target pbs-change-detection-mode performance pigz quiet remove script stdexcludes stopwait tmpdir zstd")},
	Settings: settings.Group{
		Settings: append([]settings.Setting{
			{
				Name: "id", Key: "id", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
				// A job that was created without an id has a UUID, which PVE accepts only for that job.
				Form: rows.Formatted(settings.OneLine, settings.Matching(`[A-Za-z][\w-]+`, "a letter, then one or more letters, digits, hyphens or underscores")),
				Doc:  "The job's id, such as `nightly`.",
			},
			{
				Name: "schedule", Key: "schedule", Place: settings.Whole{}, Source: settings.Required, Form: rows.CalendarEvent,
				Doc: "When the job runs, as a calendar event such as `02:30`, `mon..fri 22:00` or `sat 03:00`, in the time zone of the nodes.",
			},
			{
				Name: "storage", Key: "storage", Place: settings.Whole{}, Source: settings.Required, // PVE rejects some keys without it.
				Form: settings.Text{Validators: []validator.String{validators.StorageName()}}, Doc: "The storage for the backups.",
				AlwaysSent: true,
			},
			{Name: "all", Key: "all", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Doc: "Whether to back up all guests, including those created later."},
			{Name: "exclude", Key: "exclude", Place: settings.Whole{}, Shrinks: true, Form: settings.Integers{}, Doc: "The VMIDs of guests to skip when `all = true`."},
			{
				Name: "pool", Key: "pool", Place: settings.Whole{}, Doc: "The pool whose guests are backed up.",
				Form: settings.Text{Validators: []validator.String{validators.PoolName()}},
			},
			{Name: "guests", Key: "vmid", Place: settings.Whole{}, Shrinks: true, Form: settings.Integers{}, Doc: "The VMIDs of the guests to back up."},
			{
				Name: "node", Key: "node", Place: settings.Whole{}, Form: settings.Text{Validators: []validator.String{validators.NodeName()}},
				Doc: "Restricts the job to the guests on this node.",
			},
			{Name: "enabled", Key: "enabled", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true), Doc: "Whether the job is enabled."},
			{Name: "comment", Key: "comment", Place: settings.Whole{}, Form: rows.Formatted(settings.Comment, settings.AtMost(512)), Doc: "What the job is for."},
			{
				Name: "mode", Key: "mode", Place: settings.Whole{}, Form: settings.Choice("snapshot", "suspend", "stop"), Absent: types.StringValue("snapshot"),
				Doc: "The backup mode for running guests: `snapshot` keeps them running, `suspend` pauses them, and `stop` shuts them down and starts them again. Only `stop` guarantees a consistent backup, but Proxmox VE rejects it for a guest that HA keeps started.",
			},
			{
				Name: "compress", Key: "compress", Place: settings.Whole{}, Form: settings.Choice("0", "gzip", "lzo", "zstd"), Absent: types.StringValue("0"),
				Default: "`zstd` for a new job",
				Doc:     "The compression: `zstd`, `lzo`, `gzip`, or `0` for none. Proxmox Backup Server always compresses by itself.",
			},
			{
				Name: "notes_template", Key: "notes-template", Place: settings.Whole{}, Form: rows.Formatted(jobText, settings.AtMost(1024), notesTemplate),
				Default: "`{{guestname}}` for a new job",
				Doc: "The notes of each backup, or `\"\"` for none. `{{guestname}}`, `{{vmid}}`, `{{node}}` and `{{cluster}}` are expanded, and from Proxmox VE 9.3 on `{{uid}}`, its own id of the guest. It must be one " +
					"line: write a backslash and `n` for a line break, and two backslashes for a literal backslash.",
			},
			{Name: "protected", Key: "protected", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Doc: "Whether the backups are protected from deletion, including by `retention`."},
			{
				Name: "repeat_missed", Key: "repeat-missed", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
				Doc: "Whether to run the job as soon as possible if it was missed while the node was off.",
			},
			{
				Name: "notification_mode", Key: "notification-mode", Place: settings.Whole{}, Form: settings.Choice("auto", "legacy-sendmail", "notification-system", "none"), Absent: types.StringValue("auto"),
				Policy: settings.ResetOnceConfigured,
				Doc: "How results are reported: `notification-system` uses the notification matchers, and `legacy-sendmail` emails the " +
					"recipients in `mailto`. `auto` sends email if the job has recipients, and " +
					"uses the matchers otherwise. `none` (Proxmox VE 9.3 or later) reports nothing.",
			},
		}, jobOptions...),
		Groups: []*settings.Group{
			jobPerformance,
			{
				Name: "retention", Settings: jobRetention(), Arrange: replaceRetention,
				Doc: "How many backups of each guest to keep on the storage, including those of other jobs. Defaults to the retention of the storage. " +
					"If that would delete existing backups, a new job needs this attribute or `prune`.",
			},
			{
				Name: "fleecing", Doc: "Backup fleecing: VMs buffer changed blocks on a fast storage during a backup, so that a slow backup storage does not slow them down.",
				Settings: []settings.Setting{
					{Name: "enabled", Key: "fleecing", Place: settings.Prop{Name: "enabled"}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Doc: "Whether fleecing is enabled."},
					{Name: "storage", Key: "fleecing", Place: settings.Prop{Name: "storage"}, Form: settings.Text{Validators: []validator.String{validators.StorageName()}}, Doc: "The storage for the fleecing images, preferably a fast local one. Required if fleecing is enabled."},
				},
			},
		},
	},
}

// initialJob returns the values that the web interface gives a new job.
func initialJob(settings.Document) []objects.InitialValue {
	return []objects.InitialValue{
		{At: settings.At("compress"), Value: types.StringValue("zstd")},
		{At: settings.At("notes_template"), Value: types.StringValue("{{guestname}}")},
	}
}

var notesPart = lazyregexp.New(`\\.|\{\{[^\s{}]+\}\}`)

// notesTemplate rejects variables and escape sequences that PVE does not support.
func notesTemplate(template string) string {
	for _, part := range notesPart.FindAllString(template, -1) {
		if !slices.Contains([]string{`\n`, `\\`, "{{cluster}}", "{{guestname}}", "{{node}}", "{{uid}}", "{{vmid}}"}, part) {
			return "contains " + part + `, and Proxmox VE knows only {{cluster}}, {{guestname}}, {{node}}, {{uid}}, {{vmid}}, \n and \\`
		}
	}
	return ""
}

// retention has the settings for how many backups to keep.
var retention = []settings.Setting{
	keepSetting("all", settings.Boolean{}, "Whether to keep all backups."),
	keepSetting("last", settings.Integer{}, "How many of the latest backups to keep."),
	keepSetting("hourly", settings.Integer{}, "How many hourly backups to keep: the latest of each hour."),
	keepSetting("daily", settings.Integer{}, "How many daily backups to keep: the latest of each day."),
	keepSetting("weekly", settings.Integer{}, "How many weekly backups to keep: the latest of each week."),
	keepSetting("monthly", settings.Integer{}, "How many monthly backups to keep: the latest of each month."),
	keepSetting("yearly", settings.Integer{}, "How many yearly backups to keep: the latest of each year."),
}

// jobRetention returns the retention settings of a job, from which PVE may drop false and 0.
func jobRetention() []settings.Setting {
	rows := slices.Clone(retention)
	for i := range rows {
		rows[i].Absent, _ = rows[i].Form.Parse("0")
		rows[i].Policy = settings.ResetOnceConfigured
	}
	return rows
}

// replaceRetention lets a configured retention replace all periods of an imported one.
func replaceRetention(config, planned, _ map[string]attr.Value) {
	for _, row := range retention {
		if config != nil && settings.IsNull(config[row.Name]) {
			planned[row.Name] = row.Form.Null()
		}
	}
}

func keepSetting(what string, form settings.Form, doc string) settings.Setting {
	return settings.Setting{Name: "keep_" + what, Key: "prune-backups", Place: settings.Prop{Name: "keep-" + what}, Form: form, Doc: doc}
}

// encodeBackupJob sends enabled=1 instead of deleting the key, which PVE does not support.
func encodeBackupJob(_ context.Context, req objects.Request) error {
	separateKeepAll(req)
	deleted := strings.Split(req.Params.Get("delete"), ",")
	if i := slices.Index(deleted, "enabled"); i >= 0 {
		req.Params.Set("enabled", "1")
		req.Params.Set("delete", strings.Join(slices.Delete(deleted, i, i+1), ","))
	}
	if req.Params.Get("delete") == "" {
		req.Params.Del("delete")
	}
	return nil
}

// separateKeepAll drops an operator's retention if it cannot be combined with the configured one. PVE rejects keep-all
// together with a count.
func separateKeepAll(req objects.Request) {
	const key, keepAll = "prune-backups", string(proxmox.KeepAll)
	merged := req.Params.Get(key)
	switch {
	case proxmox.Retention(merged).Limit() == 0, !strings.Contains(merged, keepAll):
	case strings.Contains(req.Found[key], keepAll):
		req.Params.Set(key, strings.Join(slices.DeleteFunc(strings.Split(merged, ","), func(option string) bool { return option == keepAll }), ","))
	default:
		req.Params.Set(key, keepAll)
	}
}

// checkBackupJob rejects a job that selects no guests, or selects them in two ways, and warns of its conflicts.
func checkBackupJob(ctx context.Context, c *objects.Change) {
	isComparable := c.Plan.Exists() && !settings.IsFalse(c.Plan.Values["enabled"]) && settings.IsFullyKnown(c.Plan.Values["retention"]) //nolint:contextcheck // It makes no call.
	if c.State.Exists() && (c.Deletes || !isComparable) {
		backupjobs.PlanEnd(c.Client, c.State.Text("id"))
	}
	if !c.Plan.Exists() {
		return
	}
	checkRootOptions(c)
	checkJobVersion(ctx, c)
	ways, unknown := 0, 0
	all, pool, guests := c.Plan.Values["all"], c.Plan.Values["pool"], c.Plan.Values["guests"]
	for i, chosen := range []bool{settings.IsTrue(all), !settings.IsNull(pool), !rows.IsEmptySet(guests)} {
		if []attr.Value{all, pool, guests}[i].IsUnknown() {
			unknown++
		} else if chosen {
			ways++
		}
	}
	if ways > 1 || ways+unknown == 0 {
		c.Diags.AddAttributeError(path.Root("guests"), "Invalid backup job: it needs exactly one selection of guests", "Set exactly one of guests, pool and all = true.")
	}
	exclude := c.Plan.Values["exclude"]
	excludesGuests := !exclude.IsUnknown() && !rows.IsEmptySet(exclude)
	maySelectAll := all.IsUnknown() || settings.IsTrue(all)
	if excludesGuests && !maySelectAll {
		c.Diags.AddAttributeError(path.Root("exclude"), "Invalid backup job: exclude requires all = true", "Set all = true, or remove exclude.")
	}
	if fleecing := settings.Fields(c.Plan.Values["fleecing"]); settings.IsTrue(fleecing["enabled"]) && settings.IsNull(fleecing["storage"]) {
		c.Diags.AddAttributeError(path.Root("fleecing"), "Missing storage for fleecing", "Set fleecing.storage, or set fleecing.enabled = false.")
	}
	if checkJobRetention(c); !c.Diags.HasError() {
		announceJob(ctx, c)
	}
	job := plannedJob(c.Plan)
	if !c.Diags.HasError() && inheritsRetention(ctx, c) {
		job.NeedsConsent = backupjobs.GuardBackups(ctx, c.Client, job, c.Diags)
	}
	if !c.Diags.HasError() && isComparable {
		backupjobs.Plan(ctx, c.Client, job, priorJob(c), c.Diags)
	}
}

// inheritsRetention reports whether a job's configuration does not say what it may delete. The first plan of a
// replacement has decided for a job that the apply has deleted.
func inheritsRetention(ctx context.Context, c *objects.Change) bool {
	isWritten := retentionOf(c.Plan) != "" || !settings.IsFullyKnown(c.Plan.Values["retention"]) || !settings.IsNull(c.Plan.Values["prune"]) //nolint:contextcheck // It makes no call.
	isRecreated := c.Data().Run().IsDestroyed(run.ResourceID{Type: "backup_job", ID: c.Plan.Text("id")})
	isExempt := isRecreated || c.Data().Command.Destroys
	return !isWritten && !isExempt && c.Plan.Text("storage") != "" && !keepsOwnRetention(ctx, c)
}

// keepsOwnRetention reports whether an update leaves a retention or a refusal to prune that was set outside Terraform.
func keepsOwnRetention(ctx context.Context, c *objects.Change) bool {
	if !c.State.Exists() || c.Deletes {
		return false
	}
	found, _ := c.Current(ctx) // The refresh has reported an error.
	keepsRetention := found["prune-backups"] != "" && retentionOf(c.State) == ""
	return keepsRetention || (found["remove"] == "0" && settings.IsNull(c.State.Values["prune"]))
}

// priorJob returns the job before the change, or the zero value if it only starts to run or to prune.
func priorJob(c *objects.Change) backupjobs.Job {
	startsPruning := settings.IsFalse(c.State.Values["prune"]) && !settings.IsFalse(c.Plan.Values["prune"])
	if !c.State.Exists() || settings.IsFalse(c.State.Values["enabled"]) || startsPruning {
		return backupjobs.Job{}
	}
	return plannedJob(c.State)
}

func plannedJob(plan settings.Document) backupjobs.Job {
	return backupjobs.Job{
		ID: plan.Text("id"), Storage: plan.Text("storage"), Mode: plan.Text("mode"), Node: plan.Text("node"), Pool: plan.Text("pool"),
		All: settings.IsTrue(plan.Values["all"]), Protected: settings.IsTrue(plan.Values["protected"]),
		Guests: objects.GuestsIn("guests")(plan), Excluded: objects.GuestsIn("exclude")(plan), Retention: retentionOf(plan),
	}
}

// checkJobRetention rejects a retention that PVE would reject, or turn into keep_all.
func checkJobRetention(c *objects.Change) {
	given, limits := false, false
	counts := settings.Fields(c.Plan.Values["retention"])
	for _, value := range counts {
		if value.IsUnknown() {
			return
		}
		count, _ := value.(types.Int64)
		given, limits = given || !value.IsNull(), limits || count.ValueInt64() > 0
	}
	switch keepsAll := settings.IsTrue(counts["keep_all"]); {
	case keepsAll && limits:
		c.Diags.AddAttributeError(path.Root("retention"), "Conflicting retention of the backup job", "keep_all = true keeps every backup. Remove either keep_all "+
			"or the other keep_* attributes.")
	case given && !keepsAll && !limits:
		c.Diags.AddAttributeError(path.Root("retention"), "Invalid retention of the backup job: no keep_* attribute is above 0",
			"Proxmox VE would keep all backups. Set keep_all = true if you want that, set a keep_* attribute above 0, or remove "+
				"retention to use the storage's retention.")
	}
}

func decodeBackupJob(job proxmox.Object) {
	job.FlattenProperties()
	if job["compress"] == "1" { // The spelling of old jobs.
		job["compress"] = "lzo"
	}
}

// warnOfHourlyJob warns of a schedule such as "24:00" that a job has already. A new one fails the plan.
func warnOfHourlyJob(_ context.Context, c *objects.Change) {
	if schedule := c.Plan.Text("schedule"); schedule == c.State.Text("schedule") && settings.CalendarEvent(schedule) == settings.MisreadHour {
		c.Diags.AddAttributeWarning(path.Root("schedule"), "A backup job runs every hour", "schedule "+settings.MisreadHour+".")
	}
}
