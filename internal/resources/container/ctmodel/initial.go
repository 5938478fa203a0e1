package ctmodel

import (
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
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

// initialHostManaged lets the node configure a new interface of a container that runs the program of an OCI image, as
// PVE does only for the interfaces of its creation. Such a container has an entrypoint, and from its image the console
// mode "console" or a PATH, unless both are overridden.
func initialHostManaged(_ string, container settings.Surroundings) string {
	program, _, _ := strings.Cut(container.Get("entrypoint"), " ")
	if program == "" || program == "/sbin/init" {
		return ""
	}
	if container.Get("cmode") == "console" || strings.Contains("\x00"+container.Get(guestconfig.EnvironmentKey), "\x00PATH=") {
		return "1"
	}
	return ""
}
