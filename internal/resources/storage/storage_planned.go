package storage

import (
	"cmp"
	"strings"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// plannedStorage returns what the users of a storage check, with the values that PVE gives a new one.
func plannedStorage(c *objects.Change) proxmox.Object {
	planned, name := objects.PlannedKeys("content", "nodes", "disable", "shared", "max-protected-backups")(c), storageTypeOf(c.Plan)
	kind := storageTypes[name]
	planned["type"] = name
	if isNew := !c.State.Exists() || c.Deletes; isNew {
		planned["content"] = cmp.Or(planned["content"], strings.ReplaceAll(kind.usual, " ", ","), proxmox.UnknownValue)
		planned["shared"] = cmp.Or(planned["shared"], "0")
	}
	if planned["content"] == proxmox.UnknownValue {
		planned["content"] = strings.ReplaceAll(cmp.Or(kind.content, fileContent), " ", ",")
	}
	if kind.shared {
		planned["shared"] = "1"
	}
	if kept := retentionOf(c.Plan); kept != retentionOf(c.State) {
		planned["prune-backups"] = string(cmp.Or(kept, proxmox.KeepAll)) // The apply checks a job against an unknown one.
	}
	if chains := settings.Field(c.Plan.Values[name], volumeChainsName); !settings.IsNull(chains) {
		planned[volumeChainsKey] = codec.FormatBool(!settings.IsFalse(chains))
	}
	return planned
}
