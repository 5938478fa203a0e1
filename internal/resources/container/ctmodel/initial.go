package ctmodel

import (
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
)

// NewValues returns the keys that a container gets from the provider if it is created from an OS template, as it does
// from PVE's web interface. A privileged container gets no nesting, which would expose the node's /proc and /sys to it.
func NewValues(d settings.Document) map[string]string {
	if !IsUnprivileged(d) {
		return map[string]string{}
	}
	return map[string]string{"features": "nesting=1"}
}

// initialBackup includes a new mount point in backups, if it is known to be a volume.
func initialBackup(_ string, mount settings.Surroundings) string {
	if mount.Own == "" || mount.Own == predict.Unnamed || IsHostPath(mount.Own) {
		return ""
	}
	return "1"
}
