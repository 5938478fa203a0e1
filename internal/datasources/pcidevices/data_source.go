// Package pcidevices implements the proxmox_pci_devices data source.
package pcidevices

import (
	"context"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

type dataSource struct{ tfbase.DataSourceBase }

var _ datasource.DataSourceWithConfigure = (*dataSource)(nil)

// NewDataSource returns the proxmox_pci_devices data source.
func NewDataSource() datasource.DataSource {
	return &dataSource{tfbase.DataSourceBase{Name: "pci_devices"}}
}

type model struct {
	Node    string            `tfsdk:"node"`
	Devices map[string]device `tfsdk:"devices"`
}

// device has the attributes of a device of proxmox_pci_mapping, in the same spelling.
type device struct {
	Path        string       `tfsdk:"path"`
	ID          types.String `tfsdk:"id"`
	SubsystemID types.String `tfsdk:"subsystem_id"`
	IOMMUGroup  types.Int64  `tfsdk:"iommu_group"`
	Mediated    bool         `tfsdk:"mediated"`
	Class       string       `tfsdk:"class"`
	VendorName  types.String `tfsdk:"vendor_name"`
	DeviceName  types.String `tfsdk:"device_name"`
}

// Schema describes the data source.
func (d *dataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Lists the PCI devices of a node, with the values that a `proxmox_pci_mapping` needs.\n\n" +
			"Like the web interface, it omits memory controllers, bridges and processors.",
		Attributes: map[string]schema.Attribute{
			"node": schema.StringAttribute{Required: true, Validators: []validator.String{validators.NodeName()}, MarkdownDescription: "The node's name."},
			"devices": schema.MapNestedAttribute{
				Computed: true, MarkdownDescription: "The devices, by PCI address.",
				NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
					"path":         computed.String("The PCI address, such as `0000:01:00.0`."),
					"id":           computed.String("The vendor and device id, such as `10de:2204`."),
					"subsystem_id": computed.String("The subsystem's vendor and device id. Null if the device has none."),
					"iommu_group":  computed.Int64("The IOMMU group. Null if the device is in none, and so cannot be passed through."),
					"mediated":     computed.Bool("Whether the device can be split into mediated devices (mdev)."),
					"class":        computed.String("The class code in six hexadecimal digits. That of a display controller starts with `03`."),
					"vendor_name":  computed.String("The vendor's name. Null if the node does not know it."),
					"device_name":  computed.String("The device's name. Null if the node does not know it."),
				}},
			},
		},
	}
}

// Read lists the devices.
func (d *dataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	state := tfbase.Get[model](ctx, req.Config, &resp.Diagnostics)
	client := d.Client(&resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := d.WithReadTimeout(ctx)
	defer cancel()

	listed, err := client.View.List(ctx, "/nodes/{node}/hardware/pci", map[string]string{"node": state.Node}, nil)
	if err != nil {
		explain.AddError(&resp.Diagnostics, "list the PCI devices of node "+state.Node, err)
		return
	}
	state.Devices = make(map[string]device, len(listed))
	for _, each := range listed {
		state.Devices[each["id"]] = deviceOf(each)
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, state)...)
}

func deviceOf(listed proxmox.Object) device {
	found := device{
		Path: listed["id"], ID: idOf(listed["vendor"], listed["device"]), SubsystemID: idOf(listed["subsystem_vendor"], listed["subsystem_device"]),
		Mediated: listed["mdev"] == "1", Class: digits(listed["class"]),
		VendorName: tfbase.TextOrNull(listed["vendor_name"]), DeviceName: tfbase.TextOrNull(listed["device_name"]),
	}
	if group, err := strconv.ParseInt(listed["iommugroup"], 10, 64); err == nil && group >= 0 {
		found.IOMMUGroup = types.Int64Value(group)
	}
	return found
}

func idOf(vendor, device string) types.String {
	if vendor == "" || device == "" {
		return types.StringNull()
	}
	return types.StringValue(digits(vendor) + ":" + digits(device))
}

func digits(hexadecimal string) string { return strings.TrimPrefix(hexadecimal, "0x") }
