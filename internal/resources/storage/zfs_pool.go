package storage

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/listvalidator"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

const (
	zpoolsPath proxmox.ObjectPath = "/nodes/{node}/disks/zfs"
	zpoolPath  proxmox.ObjectPath = "/nodes/{node}/disks/zfs/{name}"

	createZpoolTask, destroyZpoolTask = "zfscreate", "zfsremove"

	serialsName, creationName = "serial_numbers", "creation_task"
	atCreation                = " It is used only to create the pool."
)

// leastDisks has the number of disks that each RAID level needs.
var leastDisks = map[string]int{"single": 1, "mirror": 2, "raid10": 4, "raidz": 3, "raidz2": 4, "raidz3": 5, "draid": 3, "draid2": 4, "draid3": 5}

// diskLines keeps the order of disks, which decides the pairs of a RAID 10.
var diskLines = settings.ListSpelling{
	Split: func(text string) ([]string, error) { return strings.Split(text, "\n"), nil },
	Join:  func(items []string) string { return strings.Join(items, "\n") },
}

// The settings that create a pool are local: PVE cannot change them and reports few of them, and a pool
// is never replaced because they differ.
var zfsPool = objects.Kind{
	Name: "zfs_pool", Noun: "ZFS pool", ID: "{node}/{name}", HasData: true,
	Doc: "Manages a ZFS pool (zpool) on the disks of a node.\n\nGuests use it through a `proxmox_storage` of the type `zfspool`. It is created only on disks that " +
		"Proxmox VE reports as unused. Destroying the resource leaves the pool and its data unless `on_destroy` says otherwise, and is refused while a volume is on the pool.",
	Tasks:  []string{createZpoolTask, destroyZpoolTask},
	Calls:  &objects.Calls{Read: readZpools, Write: createZpool, Delete: deleteZpool},
	IsSame: isSameZpool, Validate: validateZpool, Adjust: planSerials, Check: checkZpool,
	Deletion: objects.Deletion{Refuse: refuseZpoolDeletion, Warn: warnOfKeptZpool},
	Settings: settings.Group{Settings: []settings.Setting{
		{
			Name: "node", Key: "node", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: settings.Text{Validators: []validator.String{validators.NodeName()}}, Doc: "The node that has the disks.",
		},
		{
			Name: "name", Key: "name", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Doc: "The pool's name.",
			Form: settings.Text{Validators: []validator.String{validators.StorageName()}, Formats: []settings.Format{
				settings.AtMost(200), settings.Accepting(isZpoolName, "a name other than log that does not begin with mirror, raidz, draid or spare"),
			}},
		},
		{
			Name: "disks", Source: settings.Local,
			Form: settings.TextList{Spelling: diskLines, Validators: []validator.List{listvalidator.SizeAtLeast(1), listvalidator.NoNullValues()}},
			Doc: "The disks or partitions of a new pool, each as a serial number, a WWN, a link in `/dev/disk/by-id`, or a device name such as `/dev/sdb`. " +
				"A device name may belong to another disk after a reboot." + atCreation,
		},
		{
			Name: "raid_level", Source: settings.Local, Form: settings.Choice("single", "mirror", "raid10", "raidz", "raidz2", "raidz3", "draid", "draid2", "draid3"),
			Doc: "How a new pool arranges its disks. `raid10` mirrors each pair of neighbors in `disks`." + atCreation,
		},
		{
			Name: "ashift", Source: settings.Local, Form: settings.Integer{Least: 9, Most: 16}, Absent: types.Int64Value(12),
			Doc: "The sector size as a power of two: 12 is 4 KiB." + atCreation,
		},
		{
			Name: "compression", Source: settings.Local, Form: settings.Choice("on", "off", "gzip", "lz4", "lzjb", "zle", "zstd"), Absent: types.StringValue("on"),
			Doc: "The compression algorithm." + atCreation,
		},
		{Name: "draid_data", Source: settings.Local, Form: settings.Integer{Least: 1, Most: 255}, Doc: "The number of data disks in each redundancy group of a dRAID." + atCreation},
		{Name: "draid_spares", Source: settings.Local, Form: settings.Integer{Most: 255}, Doc: "The number of distributed spares of a dRAID. It needs `draid_data`." + atCreation},
		{
			Name: "on_destroy", Source: settings.Local, Form: settings.Choice(keepPool, destroyPool, wipePool), Absent: types.StringValue(keepPool),
			Doc: "What a destroy does: `keep` leaves the pool on the node, `destroy` runs `zpool destroy`, and `wipe` also wipes the disks so that they can be used again. " +
				"Apply a new value before the destroy.",
		},
		{
			Name: serialsName, Key: serialsName, Place: settings.Whole{}, Source: settings.Reported, Form: settings.TextList{Spelling: diskLines},
			Doc: "The serial numbers of the pool's disks. The plan of a new pool shows those that it formats. A disk that the node does not list has its name in the pool instead.",
		},
		{Name: "health", Key: "health", Place: settings.Whole{}, Source: settings.Reported, Form: settings.Text{}, Doc: "The pool's state, such as `ONLINE` or `DEGRADED`."},
		{Name: "errors", Key: "errors", Place: settings.Whole{}, Source: settings.Reported, Form: settings.Text{}, Doc: "What `zpool status` reports of data errors."},
		{
			Name: creationName, Key: creationName, Place: settings.Whole{}, Source: settings.Reported, Form: settings.Text{},
			Doc: "The UPID of the task that created the pool, or `none` if the node lists no such task.",
		},
	}},
}

func isZpoolName(name string) bool {
	return name != "log" && !slices.ContainsFunc([]string{"mirror", "raidz", "draid", "spare"}, func(word string) bool { return strings.HasPrefix(name, word) })
}

func validateZpool(config settings.Document, diags *diag.Diagnostics) {
	if settings.IsKnown(config.Values["draid_spares"]) && settings.IsNull(config.Values["draid_data"]) {
		diags.AddAttributeError(path.Root("draid_spares"), "Incomplete dRAID layout", "Proxmox VE accepts draid_spares only with draid_data. Set both.")
	}
}

// layoutError reports why the disks of a new pool do not fit its RAID level. Unknown values pass.
func layoutError(plan settings.Document) error {
	level, count := plan.Text("raid_level"), len(plan.List("disks"))
	least, isDRAID := leastDisks[level], strings.HasPrefix(level, "draid")
	if isDRAID {
		least = max(least, least-2+plan.Integer("draid_data")+plan.Integer("draid_spares"))
	}
	switch {
	case settings.IsNull(plan.Values["disks"]) || settings.IsNull(plan.Values["raid_level"]):
		return errors.New("a new pool needs disks and raid_level. Set both")
	case level == "" || count == 0:
		return nil
	case !isDRAID && settings.IsKnown(plan.Values["draid_data"]):
		return fmt.Errorf("raid_level %s is no dRAID. Remove draid_data and draid_spares", level)
	case count < least:
		return fmt.Errorf("this layout of %s needs at least %d disks, and disks has %d. Add disks, or choose another raid_level", level, least, count)
	case level == "single" && count > 1:
		return errors.New("raid_level single takes one disk. Remove the others, or choose another raid_level")
	case level == "raid10" && count%2 != 0:
		return errors.New("raid_level raid10 needs an even number of disks. Add or remove one")
	}
	return nil
}

// createZpool creates the planned pool. An update has nothing to send.
func createZpool(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object, _ url.Values) error {
	if found != nil {
		return nil
	}
	at := zpoolAt(plan)
	all, err := listDisks(ctx, client, at["node"], false)
	if err != nil {
		return err
	}
	chosen, err := all.choose(plan.List("disks"), nil)
	if err != nil {
		return err
	}
	if planned := plan.List(serialsName); planned != nil && !slices.Equal(planned, chosen.serials()) {
		return fmt.Errorf("the plan showed the disks %s, but the devices are now %s. Nothing was changed. Name the disks by their serial numbers, and plan again",
			strings.Join(planned, ", "), strings.Join(chosen.serials(), ", "))
	}
	params := url.Values{"name": {at["name"]}, "raidlevel": {plan.Text("raid_level")}, "devices": {chosen.devices()}}
	if ashift := plan.Integer("ashift"); ashift != 0 {
		params.Set("ashift", strconv.Itoa(ashift))
	}
	if compression := plan.Text("compression"); compression != "" {
		params.Set("compression", compression)
	}
	if data := plan.Integer("draid_data"); data != 0 {
		params.Set("draid-config", fmt.Sprintf("data=%d,spares=%d", data, plan.Integer("draid_spares")))
	}
	_, err = client.Objects.Change(ctx, http.MethodPost, zpoolsPath, at, params)
	if failed := new(*apierrors.TaskError); errors.As(err, failed) { // The task has further steps after zpool create.
		if made, _ := readZpools(ctx, client, at, false); len(made) == 1 && made[0][serialsName] == diskLines.Join(chosen.serials()) {
			return objects.UnfinishedError{Err: err}
		}
	}
	return err
}

// plannedDisks returns the disks of a new pool, or none if they are not known yet. Those of a pool of the same
// name count as unused: that pool is either in the way, or replaced.
func plannedDisks(ctx context.Context, c *objects.Change) (nodeDisks, error) {
	at := zpoolAt(c.Plan)
	knowsDisks := settings.IsKnown(c.Plan.Values["disks"]) && settings.IsFullyKnown(c.Plan.Values["disks"]) //nolint:contextcheck // It makes no call.
	if at["node"] == "" || at["name"] == "" || !knowsDisks {
		return nil, nil
	}
	all, err := listDisks(ctx, c.Client, at["node"], true)
	if err != nil {
		return nil, err
	}
	namesakes, err := readZpools(ctx, c.Client, at, true)
	if err != nil {
		return nil, err
	}
	var freed []string
	if len(namesakes) > 0 {
		freed = all.takenBy(strings.Split(namesakes[0][membersKey], "\n"))
	}
	return all.choose(c.Plan.List("disks"), freed)
}

// planSerials shows the disks that a new pool formats. The CLI holds the plan that the apply repeats to these
// values, also on another machine. [checkZpool] reports an error.
func planSerials(ctx context.Context, c *objects.Change) {
	if c.State.Exists() {
		return
	}
	if chosen, _ := plannedDisks(ctx, c); chosen != nil {
		c.Plan.Values[serialsName] = types.ListValueMust(types.StringType, settings.Texts(chosen.serials()))
	}
}

func checkZpool(ctx context.Context, c *objects.Change) {
	if !c.Plan.Exists() || c.Deletes {
		return // A replacement is planned a second time, without its state.
	}
	if c.State.Exists() {
		warnOfUnchangedZpool(ctx, c)
		return
	}
	err := layoutError(c.Plan)
	if err == nil {
		_, err = plannedDisks(ctx, c)
	}
	explain.AddAttributeError(c.Diags, path.Root("disks"), "create ZFS pool "+c.Plan.Text("name"), err)
	if err == nil && rows.IsUnknown(c.Plan.Values[serialsName]) {
		c.Diags.AddAttributeWarning(path.Root("disks"), "The plan cannot name the disks that a new ZFS pool formats",
			"To see their serial numbers first, use values for node, name and disks that are known in the plan. The apply takes only disks that are unused.")
	}
}

// warnOfUnchangedZpool warns of edits that only the state records. Nothing is known of how an imported pool was
// created, and disks may follow a disk that was replaced.
func warnOfUnchangedZpool(ctx context.Context, c *objects.Change) {
	var edited []string
	if names := c.Plan.List("disks"); names != nil && settings.IsFullyKnown(c.Plan.Values["disks"]) && !slices.Equal(names, c.State.List("disks")) { //nolint:contextcheck // It makes no call.
		all, err := listDisks(ctx, c.Client, c.State.Text("node"), true)
		isForeign := func(name string) bool { return !slices.Contains(c.State.List(serialsName), all.serialOf(name)) }
		if err == nil && (slices.ContainsFunc(names, isForeign) || len(names) < len(c.State.List("disks"))) {
			edited = append(edited, "disks")
		}
	}
	for name, usual := range map[string]string{"raid_level": "", "ashift": "12", "compression": `"on"`, "draid_data": "", "draid_spares": "0"} {
		planned, prior := c.Plan.Values[name], c.State.Values[name]
		isStillUsual := settings.IsNull(prior) && (settings.IsNull(c.State.Values["disks"]) || planned.String() == usual)
		if settings.IsKnown(planned) && !planned.Equal(prior) && !isStillUsual {
			edited = append(edited, name)
		}
	}
	if slices.Sort(edited); len(edited) > 0 {
		c.Diags.AddWarning("An edit does not change an existing ZFS pool", fmt.Sprintf("The apply only records %s, and ZFS pool %s stays as it is, on the disks %s. "+
			"Proxmox VE's API cannot change a pool: use zpool or zfs on the node.", strings.Join(edited, " and "), c.State.Text("name"), objects.JoinNames(c.State.List(serialsName))))
	}
}
