package vmplan

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase"
)

// usesOfCloudInit returns the capabilities that Proxmox VE 9.3 requires for the written cloud-init settings.
func usesOfCloudInit(ctx context.Context, c *guestplan.Change) []tfbase.Use {
	var uses []tfbase.Use
	if storages := storagesOfWrittenSnippets(c); len(storages) > 0 {
		uses = append(uses, tfbase.Use{Capability: "vm.snippets", Action: "set cloud_init.custom", Scope: privileges.Scope{"snippets": storages}})
	}
	if writesCloudInitBesidesDNS(c) {
		uses = append(uses, tfbase.Use{Capability: "vm.cloud-init-settings", Action: "set cloud_init"})
	}
	if len(uses) == 0 {
		return nil
	}
	if version, _ := c.Client.Cluster.Version(ctx); !version.AtLeast(9, 3) { // An unknown version rejects nothing.
		return nil
	}
	return uses
}

func writesCloudInitBesidesDNS(c *guestplan.Change) (writes bool) {
	c.EachWritten(func(s *settings.Setting, at path.Path, _, _ attr.Value) {
		name, isCloudInit := strings.CutPrefix(at.String(), "cloud_init.")
		if isCloudInit && s.Source != settings.Local && !strings.HasPrefix(name, "dns.") {
			writes = true
		}
	})
	return writes
}

// snippetParts are the properties of cicustom.
var snippetParts = []string{"user", "network", "meta", "vendor"}

// storagesOfWrittenSnippets returns the storages of all snippets if any changes, because cicustom is checked as a whole.
func storagesOfWrittenSnippets(c *guestplan.Change) (storages []string) {
	isWritten := false
	for _, part := range snippetParts {
		before, isKnownBefore := c.Before().Wanted.Get("cicustom").Property(part)
		after, isKnownAfter := c.After().Wanted.Get("cicustom").Property(part)
		if isKnownAfter && (!isKnownBefore || after != before) {
			isWritten = true
		}
		storage := codec.Disk{Volume: after}.Storage()
		if storage != "" && !slices.Contains(storages, storage) {
			storages = append(storages, storage)
		}
	}
	if !isWritten {
		return nil
	}
	return storages
}
