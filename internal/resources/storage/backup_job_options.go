package storage

import (
	"context"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
)

// jobText is how jobs.cfg stores a value.
const jobText = settings.OneLine | settings.Latin1

var jobOptions = []settings.Setting{
	jobOption("mailto", "mailto", rows.SetOf(settings.NameList,
		settings.Matching(`[\w+~-]+(\.[\w+~-]+)*(@[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*)?`, "an email address or a local user name")),
		"The email addresses or local users that get the job's results. See `notification_mode`."),
	jobOption("mail_notification", "mailnotification", settings.Choice("always", "failure"), "When `mailto` gets an email: `always`, or only after a `failure`."),
	{
		Name: "exclude_paths", Key: "exclude-path", Place: settings.Whole{}, Policy: settings.ResetOnceConfigured,
		Form:     settings.TextList{Spelling: settings.Separated("\n", "\n").As(jobText|settings.NotZero, settings.Matching(`[!-~]([ -~]*[!-~])?`, "an ASCII pattern without surrounding spaces"))},
		Repeated: true,
		Doc:      "Shell patterns of the files to omit from backups of containers, such as `/var/cache/*`. A pattern without a leading `/` matches in every directory.",
	},
	jobOption("standard_excludes", "stdexcludes", settings.Boolean{}, "Whether backups of containers omit temporary files."),
	jobOption("pbs_change_detection_mode", "pbs-change-detection-mode", settings.Choice("legacy", "data", "metadata"),
		"How containers are backed up to Proxmox Backup Server: `legacy` and `data` read every file, and `metadata` skips those whose metadata is unchanged."),
	jobOption("prune", "remove", settings.Boolean{}, "Whether the job deletes the backups that exceed the retention. `true` allows a new job without `retention` to apply the storage's retention to existing backups. With `false`, a backup fails once the retention is used up."),
	jobOption("bandwidth_kib", "bwlimit", settings.Integer{}, "The bandwidth limit in KiB/s, or `0` for none."),
	jobOption("io_priority", "ionice", settings.Integer{Most: 8}, "The `ionice` priority under the BFQ scheduler, from `0` (highest) to `8` (idle)."),
	jobOption("pigz_threads", "pigz", settings.Integer{}, "The number of threads for `gzip`. `1` uses half of the cores, and `0` turns pigz off."),
	jobOption("zstd_threads", "zstd", settings.Integer{}, "The number of threads for `zstd`. `0` uses half of the cores."),
	jobOption("lock_wait_minutes", "lockwait", settings.Integer{}, "How long the job waits for another backup on the node to end."),
	jobOption("stop_wait_minutes", "stopwait", settings.Integer{}, "How long the job waits for a guest to shut down."),
	jobOption("hook_script", "script", rows.Formatted(jobText), "The path of a script on the nodes that runs at each phase of the job. Requires root@pam logged in with a password."),
	jobOption("temporary_directory", "tmpdir", rows.Formatted(jobText), "The directory on the nodes for temporary files. Requires root@pam logged in with a password."),
}

var jobPerformance = &settings.Group{Name: "performance", Doc: "Limits on the load that a backup causes.", Settings: []settings.Setting{
	{
		Name: "max_workers", Key: "performance", Place: settings.Prop{Name: "max-workers"}, Form: settings.Integer{Least: 1, Most: 256}, Policy: settings.ResetOnceConfigured,
		Doc: "The number of parallel I/O workers for a VM.",
	},
	{
		Name: "pbs_entries_max", Key: "performance", Place: settings.Prop{Name: "pbs-entries-max"}, Form: settings.Integer{Least: 1}, Policy: settings.ResetOnceConfigured,
		Doc: "How many directory entries a container's backup to Proxmox Backup Server may keep in memory.",
	},
}}

// jobOption returns a row that leaves an operator's value alone until it is configured. It has no default, because
// each node's /etc/vzdump.conf may set another.
func jobOption(name, key string, form settings.Form, doc string) settings.Setting {
	return settings.Setting{Name: name, Key: key, Place: settings.Whole{}, Form: form, Policy: settings.ResetOnceConfigured, Doc: doc}
}

// checkRootOptions rejects a change of the options that only root@pam may set or remove.
func checkRootOptions(c *objects.Change) {
	for _, name := range []string{"hook_script", "temporary_directory"} {
		isChanged := !settings.IsUnknown(c.Plan.Values[name]) && c.Plan.Text(name) != c.State.Text(name)
		if !c.Client.IsRoot() && !c.Deletes && isChanged {
			c.Diags.AddAttributeError(path.Root(name), "Only root@pam can change "+name+" of a backup job",
				"Proxmox VE rejects every API token here. Log in as root@pam with its password, or configure the value that the job has in Proxmox VE, if any.")
		}
	}
}

// checkJobVersion rejects the values that PVE 9.3 introduced on an older cluster, unless the job already has them.
func checkJobVersion(ctx context.Context, c *objects.Change) {
	check := func(name, value string) {
		if strings.Contains(c.Plan.Text(name), value) && !strings.Contains(c.State.Text(name), value) {
			c.RequireVersion(ctx, name, value, 9, 3)
		}
	}
	check("notification_mode", "none")
	check("notes_template", "{{uid}}")
}
