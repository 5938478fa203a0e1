package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// VolumeLister lists the volumes on a storage of a node, either from the cache or with a new request.
type VolumeLister func(ctx context.Context, node, storage, content string) ([]proxmox.Volume, error)

// MissingVolumes returns the attached, replicated volumes of a guest that provably do not exist on the guest's node.
// That can happen because HA recovers a guest on a node whether or not the node has the guest's replicas.
func MissingVolumes(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, list VolumeLister) ([]string, error) {
	var missing []string
	replicated := ReplicatedVolumes(ctx, c, config)
	for slot, volid := range config.Volumes() {
		name := codec.Disk{Volume: volid}.Storage()
		storage, isVisible, err := c.View.StorageConfig(ctx, name)
		switch _, isReplicated := replicated[volid]; {
		case err != nil:
			return nil, err
		case !isReplicated, !isVisible, guestconfig.UnusedSlots.Has(slot):
		case len(storage.Nodes) > 0 && !slices.Contains(storage.Nodes, config.Node):
			missing = append(missing, volid)
		case c.View.ShowsVolumes(ctx, name, config.VMID, false) && c.View.AllowsVolumesOf(ctx, config.Node, name, config.Kind):
			volumes, err := list(ctx, config.Node, name, "")
			if err != nil {
				return nil, err
			}
			if !slices.ContainsFunc(volumes, func(v proxmox.Volume) bool { return v.VolID == volid }) {
				missing = append(missing, volid)
			}
		}
	}
	slices.Sort(missing)
	return missing, nil
}

// DescribeMoveToReplicas returns instructions for moving a guest to a node that has its volumes.
func DescribeMoveToReplicas(config *guestconfig.Config) string {
	directory := map[guestconfig.Kind]string{guestconfig.KindVM: "qemu-server", guestconfig.KindContainer: "lxc"}[config.Kind]
	return fmt.Sprintf("Apply ha = { state = \"disabled\" }. Then run this as root, where NODE is a replication target or the guest's former node:\n"+
		"  mv /etc/pve/nodes/%s/%s/%d.conf /etc/pve/nodes/NODE/%[2]s/\n"+
		"Apply ha = { state = \"started\" }, and keep the guest on the nodes with its volumes by a strict HA rule or a restricted HA group.",
		config.Node, directory, config.VMID)
}

// CheckOriginals returns an error if a guest's node lacks one of its replicated volumes, or cannot list them.
func CheckOriginals(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, list VolumeLister) error {
	missing, err := MissingVolumes(ctx, c, config, list)
	switch {
	case err != nil:
		return fmt.Errorf("the guest's volumes on %s cannot be listed (%w)", config.Node, err)
	case len(missing) > 0:
		return fmt.Errorf("the guest's node %s does not have %s", config.Node, strings.Join(missing, ", "))
	}
	return nil
}

// CheckReplicasAreNotLastCopy returns an error if a guest's replicas may be the last copy of one of its volumes. Call it before
// removing a replication job, which deletes the replicas.
func CheckReplicasAreNotLastCopy(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, list VolumeLister) error {
	err := CheckOriginals(ctx, c, config, list)
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w, so removing a replication job could delete the last copy of its data.\n\n"+
		"Undo this change until the guest is on a node with its volumes. %s\n\nTo give up the data instead, remove the job with \"pvesr delete\"",
		err, DescribeMoveToReplicas(config))
}
