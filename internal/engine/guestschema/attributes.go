// Package guestschema declares the attributes and settings that the resources of guests share.
package guestschema

import (
	"fmt"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Texts contains the phrases that differ between VMs and containers in the descriptions of the shared attributes.
type Texts struct {
	// Kind is "VM" or "container".
	Kind string
	// ProvisioningSteps lists the provisioning steps, as participles.
	ProvisioningSteps string
	// DefaultNode describes the default node.
	DefaultNode string
	// Migration describes how the guest migrates.
	Migration string
}

// Recreates returns the sentence for the description of an attribute that
// forces replacement. The noun is "VM", "container" or "template".
func Recreates(noun string) string {
	return "Changing this destroys and recreates the " + noun + "."
}

// ID returns the schema of the attribute id.
func ID() schema.Attribute {
	return computed.String("The VMID as a string. The CLI shows it in each diff and progress line.")
}

// Attributes returns the shared attributes that the tables of VM and container settings do not declare: the guest's
// location, HA and replication, and computed values.
func Attributes(w Texts) map[string]schema.Attribute {
	attributes := Services.Attributes()
	maps.Copy(attributes, map[string]schema.Attribute{
		"vmid": schema.Int64Attribute{
			Optional: true, Computed: true, Validators: []validator.Int64{validators.VMID()},
			MarkdownDescription: "The guest's VMID, inside the provider's `vmid_range`. Defaults to the next VMID above the highest ever allocated in that range. Without `defaults.pool`, only the VMIDs in use count. " + NeedsReplacement(w.Kind),
		},
		"node": schema.StringAttribute{
			Optional: true, Computed: true, Validators: []validator.String{validators.NodeName()},
			MarkdownDescription: fmt.Sprintf("The node to create the guest on. Defaults to %s; a node outside `allowed_nodes` is never chosen. "+
				"If the guest is on another node that is not in `allowed_nodes`, an apply migrates the guest to `node`, %s. Migration requires `VM.Migrate`.", w.DefaultNode, w.Migration),
		},
		"allowed_nodes": schema.SetAttribute{
			Optional: true, ElementType: types.StringType,
			Validators: []validator.Set{setvalidator.SizeAtLeast(1), setvalidator.ValueStringsAre(validators.NodeName())},
			MarkdownDescription: fmt.Sprintf("The nodes that the %s may run on. A migration between them, by HA or an operator, causes no diff; "+
				"`node` then only selects where it is created.", w.Kind),
		},
		PlacementName:    placementAttribute(w.Kind),
		AntiAffinityName: antiAffinityAttribute(w.Kind),
		RollingName:      rollingAttribute(w.Kind),
		"pool": schema.StringAttribute{
			Optional: true, Computed: true, Validators: []validator.String{validators.PoolNameOrNone()},
			MarkdownDescription: "The guest's resource pool, or `\"\"` for none. Defaults to the provider's `defaults.pool` at creation. " +
				"Changing this moves the guest, running or not, and requires `Pool.Allocate` on both pools. Removing it leaves the guest in its pool, with a warning.",
		},
		"id":  ID(),
		"uid": computed.String("The random id in the guest's marker, the line in the guest's notes that proves that this resource owns the guest."),
		EarlierUIDsName: computed.StringSet("The other values of `uid` that the guest has had under this VMID, before it was recovered with `restore_from`. " +
			"If a backup with one of them is restored under this VMID in Proxmox VE, the guest stays managed, and `uid` changes to that value. Null if there are none."),
		"provisioned": schema.BoolAttribute{
			Computed: true, MarkdownDescription: fmt.Sprintf("Whether the guest is fully provisioned: %s. It is also `false` while an update still has to start the guest or wait for it. While it is `false`, the next apply resumes the work.", w.ProvisioningSteps),
		},
		"marked": computed.Bool("Whether the guest's notes contain its marker, the line that proves that this resource owns the guest. A guest without the marker stays in the Terraform state but is not changed; see `restore_marker`."),
		settings.AppliedName: computed.String("Internal bookkeeping, abbreviated. Records the settings last applied from the configuration, " +
			"so that a removed setting is reverted. Also records the slots of the volumes that are destroyed with the guest."),
		RevertedName: Reverted(),
		"addresses": schema.MapNestedAttribute{
			Computed: true, MarkdownDescription: "The addresses of all network devices, by slot (`net0` …), including devices that this resource does not configure. " +
				"A bridge or bond inside the guest counts if it has the device's MAC address or its configured IP address. " +
				"A name such as `br0` or `bond0` suffices if the device is configured for DHCP or SLAAC, or if no device has an address.",
			NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
				"mac":                  computed.String("The device's MAC address."),
				guestnet.InterfaceName: computed.String("The device's name inside the guest, such as `eth0` or `ens18`. For a VM it is null until the guest agent has reported it."),
				"ipv4":                 computed.StringList("The device's IPv4 addresses, without prefix length, the configured one first."),
				"ipv6":                 computed.StringList("The device's IPv6 addresses, without prefix length, the configured one first."),
			}},
		},
		"ipv4_address": computed.String("The first IPv4 address in `addresses`, or null. After a change of a VM's cloud-init, it keeps the old address until the next boot."),
		"ipv6_address": computed.String("The first IPv6 address in `addresses`, or null."),
		"reboot_required": computed.StringSet("The PVE configuration keys with pending changes, which take effect at the guest's next start. " +
			"For a VM these include changes of cloud-init, such as `ipconfig0`, and `seed`."),
	})
	return attributes
}

// PlacementName is the attribute that lets the apply choose a node.
const PlacementName = "placement"

func placementAttribute(kind string) schema.Attribute {
	return schema.StringAttribute{
		Optional: true,
		Validators: []validator.String{
			stringvalidator.OneOf("spread"), stringvalidator.AlsoRequires(path.MatchRoot("allowed_nodes")), stringvalidator.ConflictsWith(path.MatchRoot("node")),
		},
		MarkdownDescription: fmt.Sprintf("How the node of a new %[1]s is chosen. The only value, `spread`, chooses during the apply: of the `allowed_nodes` that are online and have "+
			"the %[1]s's storages, bridges and architecture, it takes the node with the least configured guest memory relative to its total memory. "+
			"With `anti_affinity`, the node with the fewest members comes first. Guests that the same apply creates are counted. "+
			"An existing %[1]s stays where it is, unless its node leaves `allowed_nodes`: its new node is then chosen in the same way.", kind),
	}
}

// LinkedCloneChanges returns the last sentences of the description of linked_clone.
func LinkedCloneChanges(kind string) string {
	return "Defaults to `false`. " + NeedsReplacement(kind) + " Removing it changes nothing."
}

// EarlierUIDsName is the attribute that lists the uids which a guest had before it was restored from its own backup.
// Its older backups still contain them.
const EarlierUIDsName = "earlier_uids"

// RevertedName is the attribute in which a plan shows the values that settings return to when they are removed from the
// Terraform configuration.
const RevertedName = "reverted"

// Reverted returns the schema of the attribute [RevertedName].
func Reverted() schema.Attribute {
	return computed.StringMap("The values that settings have returned to when they were [removed from the configuration](../guides/how-guests-change.md#removing-a-setting), " +
		"by path, such as `memory.mib`. The diff shows such a setting as `-> null`, and its real new value here, except for `args`, `entrypoint` and `environment`. " +
		"Null if there are none.")
}
