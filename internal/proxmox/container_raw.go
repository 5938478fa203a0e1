package proxmox

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// RawKeys lists the keys of a container's raw lxc.* lines, such as "lxc.idmap", sorted. They are
// edited in the file on the node: no API call writes them, and /pending leaves them out.
func (s *ContainerService) RawKeys(ctx context.Context, node string, vmid int) ([]string, error) {
	var config struct {
		// Lines are pairs of key and value.
		Lines [][2]codec.Text `json:"lxc"`
	}
	if err := s.c.get(ctx, s.path(node, vmid, "config"), nil, &config); err != nil {
		return nil, err
	}
	keys := make([]string, len(config.Lines))
	for i, line := range config.Lines {
		keys[i] = string(line[0])
	}
	slices.Sort(keys)
	return slices.Compact(keys), nil
}
