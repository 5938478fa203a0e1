package firewalllog

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Schema describes the data source.
func (d *dataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Reads the firewall log of a guest or a node, oldest line first.\n\nThe log contains the entries of rules " +
			"and policies that have a log level. A guest's log requires VM.Console on the guest; a node's log requires Sys.Syslog.",
		Attributes: map[string]schema.Attribute{
			"vmid": schema.Int64Attribute{
				Optional: true,
				Validators: []validator.Int64{
					validators.VMID(), int64validator.ExactlyOneOf(path.MatchRoot("vmid"), path.MatchRoot("node")),
				},
				MarkdownDescription: "The VMID of the guest whose log to read. Set this or `node`.",
			},
			"node": schema.StringAttribute{
				Optional: true, Computed: true, Validators: []validator.String{validators.NodeName()},
				MarkdownDescription: "The node whose log to read, including the lines of its guests. If `vmid` is set instead, this reports the node that the guest is on.",
			},
			"since": schema.StringAttribute{
				Optional: true, MarkdownDescription: "Omits lines before this time (RFC 3339).",
			},
			"until": schema.StringAttribute{
				Optional: true, MarkdownDescription: "Omits lines after this time (RFC 3339).",
			},
			"last": schema.Int64Attribute{
				Optional: true, Validators: []validator.Int64{int64validator.AtLeast(1)},
				MarkdownDescription: "The maximum number of lines to read, from the end of the log. Defaults to `50`.",
			},
			"contains": schema.StringAttribute{
				Optional: true, Validators: []validator.String{stringvalidator.LengthAtLeast(1)},
				MarkdownDescription: "Reads only lines that contain this text, such as `DROP` or an address.",
			},
			"lines": schema.ListNestedAttribute{
				Computed: true, MarkdownDescription: "The lines, oldest first.",
				NestedObject: schema.NestedAttributeObject{Attributes: lineAttributes()},
			},
		},
	}
}

func lineAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"number": computed.Int64("The line number, counted within the period that `since` and `until` select."),
		"vmid":   computed.Int64("The VMID that the line concerns. Null for the node itself."),
		"time":   computed.String("The line's time in UTC (RFC 3339). Null for a line that cannot be parsed."),
		"chain":  computed.String("The firewall chain that logged the line, such as `tap110i0-IN`. Null for a line that cannot be parsed."),
		"text":   computed.String("The message, or the whole line if it cannot be parsed."),
	}
}
