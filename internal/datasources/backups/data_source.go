// Package backups holds the data source proxmox_backups.
package backups

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/framework"
	"terraform-provider-proxmox/internal/framework/computed"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

type dataSource struct{ framework.DataSourceBase }

var _ datasource.DataSourceWithConfigure = (*dataSource)(nil)

// NewDataSource returns the data source proxmox_backups.
func NewDataSource() datasource.DataSource {
	return &dataSource{framework.DataSourceBase{Name: "backups"}}
}

// model is the configuration with what was found.
type model struct {
	VMID       types.Int64       `tfsdk:"vmid"`
	Storage    types.String      `tfsdk:"storage"`
	Backups    []backup          `tfsdk:"backups"`
	Latest     map[string]string `tfsdk:"latest"`
	WithoutJob []int64           `tfsdk:"without_job"`
}

type backup struct {
	VolumeID  string `tfsdk:"volume_id"`
	VMID      int64  `tfsdk:"vmid"`
	Kind      string `tfsdk:"kind"`
	Node      string `tfsdk:"node"`
	Created   string `tfsdk:"created"`
	SizeBytes int64  `tfsdk:"size_bytes"`
	Notes     string `tfsdk:"notes"`
	Protected bool   `tfsdk:"protected"`
}

// Schema describes the data source.
func (d *dataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "The backups on all storages of the cluster: which guest was backed up when, and which guests no backup job is about. " +
			"`restore_from` of `proxmox_vm` and `proxmox_container` takes what it finds.",
		Attributes: map[string]schema.Attribute{
			"vmid":    schema.Int64Attribute{Optional: true, Validators: []validator.Int64{framework.VMID()}, MarkdownDescription: "Only backups of the guest that has, or had, this id."},
			"storage": schema.StringAttribute{Optional: true, Validators: []validator.String{framework.StorageName()}, MarkdownDescription: "Only backups on this storage."},
			"backups": schema.ListNestedAttribute{
				Computed: true, MarkdownDescription: "The backups, the newest first.",
				NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
					"volume_id":  computed.String("The volume's id, such as `local:backup/vzdump-qemu-110-2026_01_31-02_00_00.vma.zst`."),
					"vmid":       computed.Int64("The id that the guest had."),
					"kind":       computed.String("`vm` or `container`."),
					"node":       computed.String("A node that can read it."),
					"created":    computed.String("When it was made (RFC 3339)."),
					"size_bytes": computed.Int64("What it takes on the storage."),
					"notes":      computed.String("The first line of its notes."),
					"protected":  computed.Bool("Whether it is protected against its removal."),
				}},
			},
			"latest": computed.StringMap("The `volume_id` of the newest backup of each guest, by its id."),
			"without_job": schema.ListAttribute{
				Computed: true, ElementType: types.Int64Type,
				MarkdownDescription: "The ids of guests that no backup job is about, enabled or not. Null where the token may not know: it takes `Sys.Audit` on `/`.",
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
	read := map[string]bool{} // Storages that all nodes share.
	for _, node := range nodes {
		err := m.readNode(ctx, client, node.Node, read)
		if apierrors.IsUnavailable(err) {
			diags.AddWarning("Node "+node.Node+" does not answer", "Backups that it alone can read are left out.")
			continue
		}
		if err != nil {
			return err
		}
	}
	slices.SortStableFunc(m.Backups, func(a, b backup) int { return strings.Compare(b.Created+b.VolumeID, a.Created+a.VolumeID) })
	for _, each := range slices.Backward(m.Backups) { // The newest is written last.
		m.Latest[strconv.FormatInt(each.VMID, 10)] = each.VolumeID
	}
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

func (m *model) readNode(ctx context.Context, client *proxmox.Client, node string, read map[string]bool) error {
	storages, err := client.View.Storages(ctx, node)
	if err != nil {
		return fmt.Errorf("storages of node %s: %w", node, err)
	}
	for _, s := range storages {
		other := !m.Storage.IsNull() && m.Storage.ValueString() != s.Storage
		if other || read[s.Storage] || !s.Allows("backup") || !bool(s.Enabled) || !bool(s.Active) {
			continue
		}
		read[s.Storage] = bool(s.Shared)
		volumes, err := client.Storage.Content(ctx, node, s.Storage, "backup")
		if apierrors.IsPermission(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("storage %s of node %s: %w", s.Storage, node, err)
		}
		for _, v := range volumes {
			if m.VMID.IsNull() || m.VMID.ValueInt64() == int64(v.VMID) {
				m.Backups = append(m.Backups, newBackup(node, v))
			}
		}
	}
	return nil
}

func newBackup(node string, v proxmox.Volume) backup {
	kind := map[proxmox.Kind]string{proxmox.KindVM: "vm", proxmox.KindContainer: "container"}[proxmox.KindOf(v.VolID)]
	return backup{
		VolumeID: v.VolID, VMID: int64(v.VMID), Kind: kind, Node: node, Created: time.Unix(int64(v.CTime), 0).UTC().Format(time.RFC3339),
		SizeBytes: int64(v.Size), Notes: v.Notes, Protected: bool(v.Protected),
	}
}
