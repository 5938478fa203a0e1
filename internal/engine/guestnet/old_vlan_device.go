package guestnet

import (
	"context"
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts/notes"
)

// OldVLANDevice is the device that PVE has created for a guest's VLAN on a bridge that was not VLAN-aware. Once the bridge
// is, that device takes the VLAN's traffic from every guest that starts. PVE does not list the device, so the bridge's
// plan leaves a note, which is valid while the guest has the same process.
type OldVLANDevice struct {
	Node, Bridge string
	VMID         int
}

func (d OldVLANDevice) fact() string { return fmt.Sprintf("%s/%s/%d", d.Node, d.Bridge, d.VMID) }

// Note records that a running guest depends on a VLAN device on a port of the bridge.
func (d OldVLANDevice) Note(client *proxmox.Client, status proxmox.GuestStatus, port string) {
	_ = client.Notes().Put(notes.VLANDevice, d.fact(), fmt.Appendf(nil, "%d %s", status.PID, port)) // It serves only a warning.
}

// Port returns the port that has the device, or "" unless the guest has been running since [OldVLANDevice.Note].
func (d OldVLANDevice) Port(ctx context.Context, client *proxmox.Client, kind guestconfig.Kind) string {
	pid, port, isNoted := strings.Cut(string(client.Notes().Content(notes.VLANDevice, d.fact())), " ")
	if !isNoted {
		return ""
	}
	if status, err := client.Guests(kind).Status(ctx, d.Node, d.VMID); err != nil || fmt.Sprint(status.PID) != pid {
		return ""
	}
	return port
}
