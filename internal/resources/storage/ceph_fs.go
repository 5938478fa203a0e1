package storage

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

const (
	cephFileSystemsPath = "/nodes/{node}/ceph/fs"
	cephFileSystemPath  = cephFileSystemsPath + "/{name}"

	createFSTask, destroyFSTask = "cephfscreate", "cephdestroyfs"
)

// fsPools are the attributes for the pools of a file system, which are also PVE's keys of their names. PVE
// names each pool after the file system and the first word.
var fsPools = []string{"data_pool", "metadata_pool"}

var cephFS = objects.Kind{
	Name: "ceph_fs", Noun: "Ceph file system", ID: "{name}", HasData: true,
	Doc: "Manages a CephFS of the cluster's own Ceph installation, with its data pool and its metadata pool.\n\nIt needs a `proxmox_ceph_mds` in standby, so name " +
		"the servers in `depends_on`. The nodes use it through a `proxmox_storage` of the type `cephfs`. An existing file system is never taken over: import it. " +
		"A file system is destroyed only if Ceph reports its data pools as empty.",
	List: cephFileSystemsPath, Item: cephFileSystemPath, Tasks: []string{createFSTask, destroyFSTask, updatePoolTask},
	Calls:  &objects.Calls{Read: readFileSystems, Write: writeFileSystem, Delete: deleteFileSystem},
	IsSame: isSameFileSystem, Check: checkFileSystem,
	Deletion: objects.Deletion{Warn: checkFileSystemDeletion, Users: []objects.Use{{Find: furtherPoolsOf}}},
	Settings: settings.Group{
		Settings: []settings.Setting{
			{
				Name: "name", Key: "name", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
				Form: settings.Text{Stored: settings.OneLine, Formats: []settings.Format{cephName, settings.AtMost(100)}, Validators: []validator.String{rows.NotBlank}},
				Doc:  "The file system's name.",
			},
			{
				Name: "pg_num", Source: settings.Local, Form: settings.Integer{Least: 8, Most: 32768}, Absent: types.Int64Value(defaultPoolGroups),
				Doc: "The number of placement groups with which the data pool is created. The metadata pool gets a quarter, and at least 8, so a number above 32 must be a multiple of 4. " +
					"Ceph's autoscaler adjusts both afterwards, and a change of this attribute has no effect.",
			},
			{
				Name: "metadata_pool_id", Key: "metadata_pool_id", Place: settings.Whole{}, Source: settings.Reported, Form: settings.Integer{},
				Doc: "The number that Ceph gave the metadata pool. It tells this file system from a later one of the same name.",
			},
		},
		Groups: []*settings.Group{
			fsPoolGroup("data_pool", "The pool `<name>_data`, which contains the files' contents."),
			fsPoolGroup("metadata_pool", "The pool `<name>_metadata`, which contains the directories."),
		},
	},
}

func fsPoolGroup(name, doc string) *settings.Group {
	replicas := settings.Integer{Least: 1, Most: 7}
	return &settings.Group{Name: name, Doc: doc, Settings: []settings.Setting{
		{Name: "size", Key: name + ".size", Place: settings.Whole{}, Form: replicas, Policy: settings.Keep, Doc: "The number of replicas. A new pool defaults to Ceph's `osd_pool_default_size`."},
		{
			Name: "min_size", Key: name + ".min_size", Place: settings.Whole{}, Form: replicas, Policy: settings.Keep,
			Doc: "The number of replicas below which the pool blocks reads and writes. Without it, Ceph derives it from each new `size`.",
		},
		{Name: "crush_rule", Key: name + ".crush_rule", Place: settings.Whole{}, Form: cephText, Policy: settings.Keep, Doc: "The CRUSH rule that places the replicas. A new pool defaults to Ceph's default rule."},
	}}
}

// cephFileSystems are Ceph's file systems, with the keys of the settings, and its pools.
type cephFileSystems struct {
	*cephPools
	all []proxmox.Object
}

func listFileSystems(ctx context.Context, client *proxmox.Client, cached bool) (cephFileSystems, error) {
	pools, err := listCeph(ctx, client, cached)
	if err != nil {
		return cephFileSystems{}, err
	}
	listed, err := objects.Read(ctx, client, cephFileSystemsPath, pools.at(""), nil, cached)
	found := cephFileSystems{cephPools: pools}
	for _, each := range listed {
		fs := maps.Clone(each)
		fs["metadata_pool_id"] = cmp.Or(each["metadata_pool_id"], pools.byName[each["metadata_pool"]]["pool"]) // Only recent versions list it.
		for _, group := range fsPools {
			pool := decodeCephPool(pools.byName[each[group]])
			for _, key := range metadataKeys {
				fs[group+"."+key] = pool[key]
			}
		}
		found.all = append(found.all, fs)
	}
	return found, err
}

// named returns the file system of a name, or nil.
func (f cephFileSystems) named(name string) proxmox.Object {
	for _, each := range f.all {
		if each["name"] == name {
			return each
		}
	}
	return nil
}

func readFileSystems(ctx context.Context, client *proxmox.Client, _ map[string]string, refresh bool) ([]proxmox.Object, error) {
	found, err := listFileSystems(ctx, client, refresh)
	return found.all, err
}

// isSameFileSystem tells the known file system from others of its name. Ceph never reuses a pool's id.
func isSameFileSystem(known settings.Document, found proxmox.Object) bool {
	return !settings.IsKnown(known.Values["metadata_pool_id"]) || strconv.Itoa(known.Integer("metadata_pool_id")) == found["metadata_pool_id"]
}

// dataPoolsOf returns all data pools of a file system. Older versions of PVE list only the first.
func dataPoolsOf(fs proxmox.Object) []string {
	return strings.FieldsFunc(cmp.Or(fs["data_pools"], fs["data_pool"]), func(r rune) bool { return r == '\n' })
}

// checkPoolsFree fails if a pool has a name that PVE gives those of a new file system.
func (f cephFileSystems) checkPoolsFree(name string) error {
	if err := cmp.Or(f.checkFree(name+"_data", false), f.checkFree(name+"_metadata", false)); err != nil {
		return fmt.Errorf("%w. If a failed creation has left that pool, destroy it under Ceph > Pools of a node", err)
	}
	return nil
}

// checkFileSystem rejects what PVE or Ceph would reject.
func checkFileSystem(ctx context.Context, c *objects.Change) {
	if !c.Plan.Exists() {
		return
	}
	existing, err := listFileSystems(ctx, c.Client, true)
	if err != nil {
		explain.AddError(c.Diags, "list the Ceph file systems", err)
		return
	}
	name := c.Plan.Text("name")
	var found proxmox.Object
	if c.State.Exists() && !c.Deletes {
		found = existing.named(name)
		warnOfEditedGroups(c)
	} else {
		checkGroupsDivide(c)
	}
	if name != "" && found == nil && existing.named(name) == nil {
		explain.AddAttributeError(c.Diags, path.Root("name"), "create Ceph file system "+name, existing.checkPoolsFree(name))
	}
	for _, group := range fsPools {
		pool := settings.Document{Values: settings.Fields(c.Plan.Values[group])}
		actualSize, _ := strconv.Atoi(found[group+".size"])
		size, at := plannedNumber(pool, "size", actualSize), path.Root(group)
		checkReplicas(c, at, size, pool.Integer("min_size"), size == 1 && found != nil && actualSize != 1)
		if rule := pool.Text("crush_rule"); rule != "" && rule != found[group+".crush_rule"] {
			existing.checkRule(ctx, c, at.AtName("crush_rule"), rule)
		}
	}
}

// checkGroupsDivide rejects a pg_num of which PVE would give the metadata pool a fraction.
func checkGroupsDivide(c *objects.Change) {
	if groups := c.Plan.Integer("pg_num"); groups > 32 && groups%4 != 0 {
		c.Diags.AddAttributeError(path.Root("pg_num"), "Invalid pg_num of a Ceph file system",
			fmt.Sprintf("Proxmox VE gives the metadata pool a quarter of pg_num, and fails because %d is not a multiple of 4. Use a power of two, such as 32 or 64.", groups))
	}
}

// warnOfEditedGroups warns of a changed pg_num. An imported file system has none.
func warnOfEditedGroups(c *objects.Change) {
	before, after := c.State.Integer("pg_num"), plannedNumber(c.Plan, "pg_num", defaultPoolGroups)
	if before != 0 && after != 0 && before != after {
		c.Diags.AddAttributeWarning(path.Root("pg_num"), "pg_num does not change an existing Ceph file system",
			"To change the placement groups of "+c.State.Text("name")+", edit its pools under Ceph > Pools of a node. The attribute counts only at creation.")
	}
}
