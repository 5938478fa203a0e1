package proxmox

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// ContainerService reads and changes containers.
type ContainerService struct{ GuestService }

// RootCredentials are root's password and public keys inside a restored container. Both are optional.
type RootCredentials struct {
	Password string
	SSHKeys  []string
}

// CreateRequest describes a new container to be unpacked from a template.
type CreateRequest struct {
	Node string
	VMID int
	// Template is a volume with the content type "vztmpl".
	Template string
	// Settings are configuration keys, including "rootfs" and the description.
	Settings map[string]string
	// Password and SSHKeys are root's password and public keys inside the container. Both are
	// optional, and PVE stores neither in the configuration.
	Password string
	SSHKeys  []string
	// Privileged containers need the privilege Sys.Modify on "/".
	Privileged bool
	Pool       string
}

// Create starts creating a container. The VMID must be unused, so no permission from the gate is
// needed. A VMID outside the client's range is rejected before any call. The task's UPID contains
// the new container's VMID.
func (s *ContainerService) Create(ctx context.Context, r CreateRequest) (codec.UPID, error) {
	if allowed := s.c.VMIDRange(); !allowed.Contains(r.VMID) {
		return codec.UPID{}, &OutOfRangeError{VMID: r.VMID, Range: allowed}
	}
	params := url.Values{
		"vmid": {strconv.Itoa(r.VMID)}, "ostemplate": {r.Template}, "unprivileged": {codec.FormatBool(!r.Privileged)},
	}
	for key, value := range r.Settings {
		params.Set(key, value)
	}
	for name, value := range map[string]string{
		"pool": r.Pool, "password": r.Password, "ssh-public-keys": strings.Join(r.SSHKeys, "\n"),
	} {
		setNonEmpty(params, name, value)
	}
	defer s.c.View.dropGuest(r.Node, r.VMID)
	upid, err := s.c.startTask(ctx, http.MethodPost, at("nodes", r.Node, string(guestconfig.KindContainer)), params)
	grant{kind: s.kind, node: r.Node, vmid: r.VMID}.record(ctx, Write{Op: OpCreate, Update: ConfigUpdate{Set: r.Settings}}, err)
	return upid, err
}

// Reassign moves a volume of a stopped container to a free slot of another container on the same
// node. It spends both permissions, whose digests PVE checks. The volume keeps its data and
// options, but is renamed.
func (s *ContainerService) Reassign(ctx context.Context, volume *OwnedVolume, to *Owned, target string) (codec.UPID, error) {
	return s.reassign(ctx, volume, to, target, "volume")
}

// reassign moves a volume to another guest. noun is what the API calls a volume of this kind of guest.
func (s *GuestService) reassign(ctx context.Context, volume *OwnedVolume, to *Owned, target, noun string) (codec.UPID, error) {
	from, slot := volume.open()
	source, err := s.grantOf(from)
	if err != nil {
		return codec.UPID{}, err
	}
	into, err := s.grantOf(to)
	if err != nil {
		return codec.UPID{}, err
	}
	defer s.c.View.Drop(source.node)
	params := url.Values{
		noun: {slot}, "target-vmid": {strconv.Itoa(into.vmid)}, "target-" + noun: {target},
		"digest": {source.digest}, "target-digest": {into.digest},
	}
	upid, err := s.c.startTask(wire.Guarded(ctx), http.MethodPost, s.path(source.node, source.vmid, "move_"+noun), params)
	source.record(ctx, Write{Op: OpReassign, Slot: slot}, err)
	into.record(ctx, Write{Op: OpReassign, Slot: target}, err)
	return upid, err
}

// MoveMount copies a volume of a stopped container to another storage. keepsSource is as in [VMService.MoveDisk].
func (s *ContainerService) MoveMount(ctx context.Context, volume *OwnedVolume, storage string, keepsSource bool) (codec.UPID, error) {
	own, slot := volume.open()
	params := url.Values{"volume": {slot}, "storage": {storage}, "delete": {codec.FormatBool(!keepsSource)}}
	return s.task(ctx, own, Write{Op: OpMove, Slot: slot}, http.MethodPost, []string{"move_volume"}, params, withDigest)
}

// DeleteUnused removes unused volumes from a container and deletes them.
func (s *ContainerService) DeleteUnused(ctx context.Context, volumes *DeletableVolumes) error {
	own, slots := volumes.open()
	return s.update(ctx, own, ConfigUpdate{Delete: slots})
}

// ConvertToTemplate turns a stopped container into a template, and all its volumes into base volumes.
// PVE responds before its task, vztemplate, has ended.
func (s *ContainerService) ConvertToTemplate(ctx context.Context, volumes *OwnedVolumes) error {
	own, slots := volumes.open()
	if own == nil || len(slots) != len(own.Config().Volumes()) {
		return ErrNoPermission
	}
	granted, err := s.grantOf(own)
	if err != nil {
		return err
	}
	defer s.c.View.Drop(granted.node)
	err = s.c.call(granted.guard(ctx, nil), http.MethodPost, s.path(granted.node, granted.vmid, "template"), url.Values{}, nil)
	granted.record(ctx, Write{Op: OpRename}, err)
	return err
}

// Interfaces lists the network interfaces of a running container, including loopback. It returns
// none for a stopped container.
func (s *ContainerService) Interfaces(ctx context.Context, node string, vmid int) ([]AgentInterface, error) {
	var response []struct {
		Name      string            `json:"name"`
		MAC       string            `json:"hwaddr"`
		Addresses []reportedAddress `json:"ip-addresses"`
	}
	if err := s.c.get(ctx, s.path(node, vmid, "interfaces"), nil, &response); err != nil {
		return nil, err
	}
	interfaces := make([]AgentInterface, len(response))
	for i, found := range response {
		interfaces[i] = AgentInterface{Name: found.Name, MAC: found.MAC, IPs: prefixesOf(found.Addresses)}
	}
	return interfaces, nil
}

// RawKeys lists the keys of a container's raw lxc.* lines, such as "lxc.idmap", sorted. They are
// edited in the file on the node: no API call writes them, and /pending leaves them out.
func (s *ContainerService) RawKeys(ctx context.Context, node string, vmid int) ([]string, error) {
	var config struct {
		// Lines are key-value pairs.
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
