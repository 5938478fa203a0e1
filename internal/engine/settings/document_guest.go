package settings

import (
	"cmp"
	"maps"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// This file has accessors for the most widely used attributes of guests. Each returns the zero value if its attribute
// is null or unknown, or if the guest's resource type does not have the attribute.

// VMID returns the guest's VMID.
func (d Document) VMID() int { return d.Integer("vmid") }

// UID returns the unique id in the guest's ownership marker.
func (d Document) UID() string { return d.Text("uid") }

// Name returns the name of a VM or a template.
func (d Document) Name() string { return d.Text("name") }

// Node returns the guest's node.
func (d Document) Node() string { return d.Text("node") }

// SetNode sets the guest's node.
func (d Document) SetNode(node string) { d.Values["node"] = types.StringValue(node) }

// AllowedNodes returns the nodes that the guest may be on.
func (d Document) AllowedNodes() []string { return d.List("allowed_nodes") }

// Pool returns the guest's pool.
func (d Document) Pool() string { return d.Text("pool") }

// Power returns the power state that the guest should have.
func (d Document) Power() string { return d.Text("power") }

// Status returns the guest's status in PVE, such as "running", at the last read.
func (d Document) Status() string { return d.Text("status") }

// SetStatus records the guest's status in PVE, such as "running".
func (d Document) SetStatus(status string) { d.Values["status"] = types.StringValue(status) }

// Provisioned reports whether the guest is fully provisioned. That includes one with [Bookkeeping.IsOpen].
func (d Document) Provisioned() bool {
	return IsTrue(d.Values["provisioned"]) || strings.Contains(d.Text(AppliedName), " "+openWord)
}

// Defaulted has the values that a guest gets from the provider's defaults, because its Terraform configuration omits
// them. They take precedence over the value that an import has put into the state. "" means no such value.
type Defaulted struct {
	Reboot  string `json:",omitempty"`
	WaitFor string `json:",omitempty"`
}

// WaitFor returns what an apply waits for after it has started the guest.
func (d Document) WaitFor() string { return cmp.Or(d.Defaulted.WaitFor, d.Text("wait_for")) }

// Reboot returns for which pending changes an update may reboot the guest.
func (d Document) Reboot() string { return cmp.Or(d.Defaulted.Reboot, d.Text("reboot")) }

// RebootRequired returns the keys whose changes are pending until the guest's next start.
func (d Document) RebootRequired() []string { return d.List("reboot_required") }

// EmptySlot is the placeholder in the attribute "devices" for a slot in which the plan expected a device, but the apply
// found none.
var EmptySlot = types.StringValue("")

// Devices returns the property strings of the guest's devices, by slot.
func (d Document) Devices() map[string]attr.Value {
	devices := Entries(d.Values["devices"])
	maps.DeleteFunc(devices, func(_ string, device attr.Value) bool { return EmptySlot.Equal(device) })
	return devices
}

// Disks returns a VM's disks, by slot.
func (d Document) Disks() map[string]attr.Value { return Entries(d.Values["disks"]) }

// CDROMs returns a VM's CD-ROM drives, by slot.
func (d Document) CDROMs() map[string]attr.Value { return Entries(d.Values["cdrom"]) }

// MountPoints returns a container's mount points, by slot.
func (d Document) MountPoints() map[string]attr.Value { return Entries(d.Values["mount_points"]) }

// Network returns the guest's network devices, by slot.
func (d Document) Network() map[string]attr.Value { return Entries(d.Values["network"]) }

// Addresses returns the addresses of the guest's network devices, by slot.
func (d Document) Addresses() map[string]attr.Value { return Entries(d.Values["addresses"]) }

// Seed returns the attributes of a VM's seed image, which contains its cloud-init data.
func (d Document) Seed() map[string]attr.Value { return Fields(d.Values["seed"]) }

// Reinstall returns the attributes of the guest's reinstall object.
func (d Document) Reinstall() map[string]attr.Value { return Fields(d.Values["reinstall"]) }
