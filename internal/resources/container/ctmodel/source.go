package ctmodel

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// AsTemplate is the attribute that converts a container to a template.
const AsTemplate = "as_template"

// IsTemplate reports whether a container is to be a template.
func IsTemplate(d settings.Document) bool { return settings.IsTrue(d.Values[AsTemplate]) }

// IsLinked reports whether a container is a linked clone. A restored one never is.
func IsLinked(d settings.Document) bool {
	return settings.IsTrue(d.Values["linked_clone"]) && !guests.IsRestored(d)
}

// IsClone reports whether a container is or will be a clone.
func IsClone(d settings.Document) bool { return !settings.IsNull(d.Values["clone_from"]) }

// StorageOfClone returns the storage that a clone's volumes are copied to, or "" for the source's
// storages.
func StorageOfClone(config settings.Document, defaults tfbase.Defaults) string {
	return defaults.StorageOfClone(settings.TextOf(settings.Fields(config.Values["root_volume"])["storage"]), IsLinked(config))
}

// ReadSource finds and reads a clone source. It rejects a running container, which PVE cannot
// clone.
func ReadSource(ctx context.Context, client *proxmox.Client, vmid int) (*guestconfig.Config, error) {
	guest, listed, err := client.View.Guest(ctx, vmid)
	switch {
	case err != nil:
		return nil, err
	case !listed:
		return nil, fmt.Errorf("there is no guest %d in the cluster, or the token cannot see it, which requires VM.Audit on /vms/%d: "+
			"set clone_from to the VMID of an existing container (`pct list` on a node), or grant the privilege", vmid, vmid)
	case guest.Type != string(guestconfig.KindContainer):
		return nil, fmt.Errorf("guest %d is a VM, not a container", vmid)
	}
	config, err := client.View.GuestConfig(ctx, guestconfig.KindContainer, guest.Node, vmid)
	if err != nil || config.Template() {
		return config, err
	}
	live, err := client.LiveStatus(ctx, guestconfig.KindContainer, guest.Node, vmid)
	if err == nil && live.Status == guests.PowerRunning {
		err = fmt.Errorf("container %d %q is running, and Proxmox VE cannot clone a running container: stop it, or convert it to a template", vmid, config.Name())
	}
	return config, err
}

// ImageSettings are those that PVE copies from an OCI image when it creates a container, over the values of
// the request. It keeps no other record of them. without is what a container has that lacks one.
var ImageSettings = []struct {
	At      path.Path
	Without string
}{
	{settings.At("entrypoint"), "starts /sbin/init, which most application images lack"},
	{settings.At("environment"), "has no PATH"},
	{settings.At("console").AtName("mode"), "has the console mode tty, which works only with an init system"},
}

// MayBeOCIImage reports whether an OS template has the only extension that an OCI image can have.
func MayBeOCIImage(template string) bool { return strings.HasSuffix(template, ".tar") }

// IsUnprivileged reports whether a container is unprivileged, which is the default.
func IsUnprivileged(d settings.Document) bool {
	value := d.Values["unprivileged"]
	return settings.IsNull(value) || settings.IsTrue(value)
}

// KeysFromTemplate returns the keys that PVE derives from an OS template, so that a reinstall does not carry them over.
func KeysFromTemplate(template string) []string {
	if MayBeOCIImage(template) {
		return []string{"ostype", "arch", "entrypoint", "env", "cmode"}
	}
	return []string{"ostype", "arch"}
}
