package ctplan

import (
	"context"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// checkArchitecture warns of a new system whose programs the node does not run. pve-container's detect_architecture
// only records what the template has, and its update_lxc_config passes that on without comparing it with the node.
func checkArchitecture(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	switch template := c.Config.Text("template"); {
	case c.Creates() && c.Source != nil:
		guestcheck.ForeignSystem(ctx, c, f, guestcheck.System{
			At: settings.At(c.Kind.SourceName(c.Config, c.Plan)), Name: "its source", Architecture: proxmox.ArchitectureNamed(c.Source.Get("arch")),
		})
	case c.Backup != nil:
		guestcheck.ForeignSystem(ctx, c, f, guestcheck.System{
			At: settings.At(guestschema.RestoreFromName), Name: "its backup", Architecture: proxmox.ArchitectureNamed(c.Backup.Get("arch")),
		})
	case unpacksTemplate(c):
		guestcheck.ForeignSystem(ctx, c, f, guestcheck.System{At: settings.At("template"), Name: "the template " + template, Architecture: proxmox.ArchitectureOfFile(template)})
	}
}
