// Package backups implements the proxmox_backups data source.
package backups

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

type dataSource struct{ tfbase.DataSourceBase }

var _ datasource.DataSourceWithConfigure = (*dataSource)(nil)

// NewDataSource returns the proxmox_backups data source.
func NewDataSource() datasource.DataSource {
	return &dataSource{tfbase.DataSourceBase{Name: "backups"}}
}

// model contains the arguments and the results.
type model struct {
	VMID       types.Int64       `tfsdk:"vmid"`
	Storage    types.String      `tfsdk:"storage"`
	Backups    []backup          `tfsdk:"backups"`
	Latest     map[string]string `tfsdk:"latest"`
	WithoutJob []int64           `tfsdk:"without_job"`
}

type backup struct {
	VolumeID     string       `tfsdk:"volume_id"`
	VMID         int64        `tfsdk:"vmid"`
	Kind         string       `tfsdk:"kind"`
	Node         string       `tfsdk:"node"`
	Created      string       `tfsdk:"created"`
	SizeBytes    int64        `tfsdk:"size_bytes"`
	Notes        string       `tfsdk:"notes"`
	Protected    bool         `tfsdk:"protected"`
	Verification types.String `tfsdk:"verification"`
	// IsUndated is set if Created is only the time at which the file was renamed.
	IsUndated bool `tfsdk:"-"`
}

// Schema describes the data source.
func (d *dataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Lists the backups on all storages of the cluster, and the guests that no backup job covers.\n\n" +
			"To restore a backup, set `restore_from` of a `proxmox_vm` or `proxmox_container` to its `volume_id`; an existing guest also needs a new `restore_trigger`. Backups that are still being written are omitted. A storage that is down " +
			"causes a warning, or an error if `storage` names it. Backups that the token may not see cause a warning too.",
		Attributes: map[string]schema.Attribute{
			"vmid": schema.Int64Attribute{Optional: true, Validators: []validator.Int64{validators.VMID()}, MarkdownDescription: "Only backups of the guest that has, or had, this VMID. Set " +
				"it for a large Proxmox Backup Server, so that the server does not list the backups of all guests."},
			"storage": schema.StringAttribute{Optional: true, Validators: []validator.String{validators.StorageName()}, MarkdownDescription: "Only backups on this storage. A storage that does not exist or allows no backups causes a warning."},
			"backups": schema.ListNestedAttribute{
				Computed: true, MarkdownDescription: "The backups, newest first.",
				NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
					"volume_id":    computed.String("The volume's id, such as `local:backup/vzdump-qemu-110-2026_01_31-02_00_00.vma.zst`."),
					"vmid":         computed.Int64("The VMID of the guest that was backed up."),
					"kind":         computed.String("The kind of guest that was backed up: `vm` or `container`."),
					"node":         computed.String("A node that can read the backup."),
					"created":      computed.String("The creation time (RFC 3339). For a file that was renamed and no longer has that time in its name, it is the time of the renaming."),
					"size_bytes":   computed.Int64("The backup's size on the storage, in bytes."),
					"notes":        computed.String("The first line of the backup's notes."),
					"protected":    computed.Bool("Whether the backup is protected from deletion."),
					"verification": computed.String("The result of the last verification by Proxmox Backup Server: `ok` or `failed`. Null if there was none."),
				}},
			},
			"latest": computed.StringMap("The `volume_id` of the newest finished backup of each guest, by VMID, except backups that failed their verification. " +
				"A renamed file without the time in its name is chosen only if the guest has no other backup. The value changes with every " +
				"new backup. As a guest's `restore_from`, each newer backup is a new source, which by default leaves the guest as it is: see the guest's `replace`."),
			"without_job": schema.ListAttribute{
				Computed: true, ElementType: types.Int64Type,
				MarkdownDescription: "The VMIDs of guests that no backup job covers. Disabled jobs count as covering their guests. Null without `Sys.Audit` on `/`.",
			},
		},
	}
}

// Read lists the backups.
func (d *dataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	var state model
	d.ReadModel(ctx, req, resp, "list backups", &state, func(ctx context.Context, client *proxmox.Client) error {
		return state.read(ctx, client, &resp.Diagnostics)
	})
}

func (m *model) read(ctx context.Context, client *proxmox.Client, diags *diag.Diagnostics) error {
	nodes, err := client.View.Nodes(ctx)
	if err != nil {
		return err
	}
	m.Backups, m.Latest = []backup{}, map[string]string{}
	found := &storages{read: map[string]bool{}, inactive: map[string][]string{}}
	for _, node := range nodes {
		err := m.readNode(ctx, client, node.Node, found)
		if apierrors.IsUnavailable(err) {
			found.silent = append(found.silent, node.Node)
			continue
		}
		if err != nil {
			return err
		}
	}
	m.reportSilent(ctx, client, found, diags)
	m.reportInactive(found, diags)
	if err := m.reportUnseen(ctx, client, found, diags); err != nil {
		return err
	}
	slices.SortStableFunc(m.Backups, func(a, b backup) int { return strings.Compare(b.Created+b.VolumeID, a.Created+a.VolumeID) })
	m.pickLatest(diags)
	without, err := client.Cluster.WithoutBackupJob(ctx)
	if apierrors.IsPermission(err) {
		return nil
	}
	m.WithoutJob = make([]int64, len(without))
	for i, vmid := range without {
		m.WithoutJob[i] = int64(vmid)
	}
	return err
}

// pickLatest picks each guest's newest backup that is not known to be damaged, and warns of newer ones.
// One of unknown age is the last choice.
func (m *model) pickLatest(diags *diag.Diagnostics) {
	var skipped []string
	dated := slices.DeleteFunc(slices.Clone(m.Backups), func(each backup) bool { return each.IsUndated })
	undated := slices.DeleteFunc(slices.Clone(m.Backups), func(each backup) bool { return !each.IsUndated })
	for _, each := range slices.Concat(dated, undated) {
		switch vmid := strconv.FormatInt(each.VMID, 10); {
		case m.Latest[vmid] != "":
		case each.Verification.ValueString() == "failed":
			skipped = append(skipped, each.VolumeID)
		default:
			m.Latest[vmid] = each.VolumeID
		}
	}
	if len(skipped) > 0 {
		diags.AddWarning("The newest backup of a guest failed its verification",
			"The attribute latest omits "+strings.Join(skipped, ", ")+", so the guest's entry names an older backup, or is missing. "+
				"Check the verification's log on the Proxmox Backup Server, and create a new backup.")
	}
}

// storages tracks the backup storages found so far.
type storages struct {
	// read has an entry for each storage listed through some node. It is true for shared storages.
	read map[string]bool
	// inactive lists, for each enabled storage, the nodes on which it is down.
	inactive map[string][]string
	// silent are the nodes that do not respond.
	silent []string
}

func (m *model) readNode(ctx context.Context, client *proxmox.Client, node string, found *storages) error {
	all, err := client.View.Storages(ctx, node)
	if err != nil {
		return fmt.Errorf("cannot list the storages of node %s: %w", node, err)
	}
	for _, s := range all {
		other := !m.Storage.IsNull() && m.Storage.ValueString() != s.Storage
		mayHaveBackups := s.Allows("backup") && bool(s.Enabled)
		if other || found.read[s.Storage] || !mayHaveBackups {
			continue
		}
		if !s.Active {
			found.inactive[s.Storage] = append(found.inactive[s.Storage], node)
			continue
		}
		volumes, err := client.Storage.Backups(ctx, node, s.Storage, int(m.VMID.ValueInt64()))
		if err != nil && !apierrors.IsPermission(err) && !apierrors.IsDeletedStorage(err) {
			return fmt.Errorf("cannot list the backups on storage %s of node %s: %w", s.Storage, node, err)
		}
		found.read[s.Storage] = bool(s.Shared)
		for _, v := range volumes {
			m.Backups = append(m.Backups, newBackup(node, v, volumes))
		}
	}
	return nil
}

// reportSilent warns of each node that does not respond, unless the others have listed all that it can read.
func (m *model) reportSilent(ctx context.Context, client *proxmox.Client, found *storages, diags *diag.Diagnostics) {
	for _, node := range found.silent {
		configs, err := client.View.StorageConfigs(ctx)
		isUnlisted := func(s proxmox.StorageConfig) bool {
			isWanted := m.Storage.IsNull() || m.Storage.ValueString() == s.Storage
			isOnNode := !bool(s.Disabled) && (len(s.Nodes) == 0 || slices.Contains(s.Nodes, node))
			mayHaveBackups := isOnNode && slices.Contains(s.Content, "backup")
			return isWanted && mayHaveBackups && !found.read[s.Storage]
		}
		if err != nil || slices.ContainsFunc(configs, isUnlisted) {
			diags.AddWarning("A node does not respond, so some backups are not listed", "Node "+node+" does not respond. Backups that only this node can read are omitted, "+
				"so a guest's entry in the attribute latest may name an older backup, or be missing. For a result that needs no particular node, set storage to a shared storage.")
		}
	}
}

// reportInactive warns about each storage whose backups are missing. It adds an error instead if
// that storage was requested and no node could list it.
func (m *model) reportInactive(found *storages, diags *diag.Diagnostics) {
	for _, name := range slices.Sorted(maps.Keys(found.inactive)) {
		complete, listed := found.read[name]
		if complete {
			continue
		}
		summary := fmt.Sprintf("Cannot list the backups on storage %s: it is not active", name)
		down := fmt.Sprintf("The storage is enabled, but down or unreachable on %s. ", strings.Join(slices.Sorted(slices.Values(found.inactive[name])), ", "))
		if !m.Storage.IsNull() && !listed {
			diags.AddAttributeError(path.Root("storage"), summary, down+"Check it with `pvesm status`, and plan again when it is back.")
			continue
		}
		diags.AddWarning("Cannot list the backups on a storage that is not active", summary+". "+down+"Its backups are not listed, so a guest's entry in the attribute latest may name an older backup on another storage, or be missing. "+
			"Check the storage with `pvesm status`. To get an error instead of this warning, set the attribute storage to the storage that you restore from.")
	}
}

// reportUnseen warns of a requested storage that no node has listed, and if PVE hides backups from the token.
func (m *model) reportUnseen(ctx context.Context, client *proxmox.Client, found *storages, diags *diag.Diagnostics) error {
	hasNoStorage := len(found.read)+len(found.inactive) == 0
	if hasNoStorage && !m.Storage.IsNull() {
		diags.AddAttributeWarning(path.Root("storage"), "The storage for backups was not found",
			fmt.Sprintf("There is no storage %s for backups, so none are listed. ", m.Storage)+
				"No node that responds has an enabled storage of that name that allows backups. Check the name, and that the API token has Datastore.AllocateSpace on /storage/"+m.Storage.ValueString()+
				". If the same apply creates the storage, add its resource to depends_on.")
		return nil
	}
	granted, err := client.View.Permissions(ctx)
	if err != nil {
		return err
	}
	var lacking []string
	if hasNoStorage && !granted.Below("/storage", "Datastore.Audit") {
		lacking = append(lacking, "Datastore.AllocateSpace on any storage for backups")
	}
	guests, seesGuests := "/vms", granted.Below("/vms", "VM.Backup")
	if !m.VMID.IsNull() {
		guests = proxmox.GuestACLPath(int(m.VMID.ValueInt64()))
		seesGuests = granted.Holds(guests, "VM.Backup")
	}
	for name := range found.read {
		if granted.Holds("/storage/"+name, "Datastore.Allocate") {
			continue
		}
		if !granted.Holds("/storage/"+name, "Datastore.AllocateSpace") {
			lacking = append(lacking, "Datastore.AllocateSpace on /storage/"+name)
		}
		if !seesGuests {
			lacking = append(lacking, "VM.Backup on "+guests)
		}
	}
	if slices.Sort(lacking); len(lacking) > 0 {
		diags.AddWarning("There may be backups that the API token cannot see",
			"Proxmox VE hides backups from the token, because it lacks "+strings.Join(slices.Compact(lacking), " and ")+". A privilege on a pool does not cover a guest that was destroyed. "+
				"Grant what is missing, or set storage and vmid to what the token may see.")
	}
	return nil
}

func newBackup(node string, v proxmox.Volume, listed []proxmox.Volume) backup {
	created, isDated := createdAt(v, listed)
	kind := map[guestconfig.Kind]string{guestconfig.KindVM: "vm", guestconfig.KindContainer: "container"}[proxmox.BackupKind(v.VolID)]
	return backup{
		VolumeID: v.VolID, VMID: int64(v.VMID), Kind: kind, Node: node, Created: created.UTC().Format(time.RFC3339), IsUndated: !isDated,
		SizeBytes: int64(v.Size), Notes: v.Notes, Protected: bool(v.Protected), Verification: tfbase.TextOrNull(v.Verification.State),
	}
}
