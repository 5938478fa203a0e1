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

// usesOfCloudInit returns the capabilities that Proxmox VE requires for the written cloud-init settings since
// qemu-server 9.2.11.
func usesOfCloudInit(ctx context.Context, c *guestplan.Change) []tfbase.Use {
	var uses []tfbase.Use
	if storages := storagesOfWrittenSnippets(c); len(storages) > 0 {
		uses = append(uses, tfbase.Use{Capability: "vm.snippets", Action: "set cloud_init.custom", Scope: privileges.Scope{"snippets": storages}})
	}
	if storages := storagesOfUnknownSnippets(ctx, c); len(storages) > 0 {
		const action = "set cloud_init.custom, if its unknown snippets stay on their storage"
		uses = append(uses, tfbase.Use{Capability: "vm.snippets", Action: action, Scope: privileges.Scope{"snippets": storages}})
	}
	if writesCloudInitBesidesDNS(c) {
		uses = append(uses, tfbase.Use{Capability: "vm.cloud-init-settings", Action: "set cloud_init"})
	}
	if len(uses) == 0 {
		return nil
	}
	version, _ := c.Client.Cluster.Version(ctx) // An unknown version rejects nothing.
	if !version.AtLeastPatch(9, 2, 21) {
		return nil
	}
	if !version.AtLeastPatch(9, 2, 22) {
		for i := range uses {
			uses[i].Doubt = "Proxmox VE 9.2.21 requires them if the node has qemu-server 9.2.11 or later, and all later versions do."
		}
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

// storagesOfUnknownSnippets returns the storages on which a replaced VM has the snippets that are unknown for the new one.
func storagesOfUnknownSnippets(ctx context.Context, c *guestplan.Change) (storages []string) {
	custom := settings.Fields(c.Config.Values["cloud_init"])["custom"]
	unknown := slices.DeleteFunc(slices.Clone(snippetParts), func(part string) bool {
		return !settings.IsUnknown(custom) && !settings.IsUnknown(settings.Fields(custom)[part])
	})
	vmid := c.OldVMID()
	if len(unknown) == 0 || vmid == 0 {
		return nil
	}
	old, exists, _ := c.Client.View.Guest(ctx, vmid) // A VM that cannot be read rejects nothing.
	if !exists {
		return nil
	}
	config, err := c.Client.View.GuestConfig(ctx, c.Kind.Kind, old.Node, vmid)
	if err != nil {
		return nil
	}
	for _, part := range unknown {
		volid, _ := settings.Prop{Name: part}.Get(config.Wanted("cicustom"))
		storage := codec.Disk{Volume: volid}.Storage()
		if storage != "" && !slices.Contains(storages, storage) {
			storages = append(storages, storage)
		}
	}
	return storages
}
