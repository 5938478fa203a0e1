package proxmox

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/sharedread"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// ClusterService reads cluster-wide information.
type ClusterService struct {
	c *Client
	// lists shares the reads of [ClusterService.AllGuests].
	lists sharedread.Flight[[]Resource]
}

// Version is a PVE version.
type Version struct {
	Major, Minor, Patch int
	// Release is what PVE calls "release", for instance "9.2".
	Release string
	raw     string
}

var versionPattern = lazyregexp.New(`^(\d{1,4})\.(\d{1,4})(?:\.(\d{1,4}))?(?:[-~+].*)?$`)

// ParseVersion parses a version such as "9.2.11", "8.4.21", "8.1" or
// "9.0.0~11".
func ParseVersion(s string) (Version, error) {
	parts := versionPattern.FindStringSubmatch(s)
	if parts == nil {
		return Version{}, fmt.Errorf("%.100q is not a valid PVE version", s)
	}
	v := Version{raw: s, Release: parts[1] + "." + parts[2]}
	for i, number := range []*int{&v.Major, &v.Minor, &v.Patch} {
		if parts[i+1] == "" {
			continue
		}
		n, err := strconv.Atoi(parts[i+1])
		if err != nil {
			return Version{}, fmt.Errorf("%.100q is not a valid PVE version: %w", s, err)
		}
		*number = n
	}
	return v, nil
}

// AtLeast reports whether the version is major.minor or newer.
func (v Version) AtLeast(major, minor int) bool {
	return v.Major > major || (v.Major == major && v.Minor >= minor)
}

// AtLeastPatch reports whether the version is major.minor.patch or newer.
func (v Version) AtLeastPatch(major, minor, patch int) bool {
	return v.AtLeast(major, minor+1) || (v.AtLeast(major, minor) && v.Patch >= patch)
}

func (v Version) String() string { return v.raw }

// ClusterStatus is the cluster's membership. For a standalone node, Name is empty and Quorate is
// true.
type ClusterStatus struct {
	Name    string
	Quorate bool
	Nodes   []ClusterNode
}

// ClusterNode is a cluster member. Local marks the node that responded.
type ClusterNode struct {
	Name   string
	IP     string
	Online bool
	Local  bool
}

// standalonePrefix is the prefix of a standalone node's identity.
const standalonePrefix = "standalone:"

// Identity returns the cluster's name, or "standalone:<node>" for a standalone node.
func (s ClusterStatus) Identity() string {
	if s.Name != "" {
		return s.Name
	}
	for _, node := range s.Nodes {
		if node.Local {
			return standalonePrefix + node.Name
		}
	}
	return ""
}

// Is reports whether the cluster has the given identity. A standalone node's identity still matches
// after the node joins a cluster.
func (s ClusterStatus) Is(identity string) bool {
	if s.Identity() == identity {
		return true
	}
	alone, ok := strings.CutPrefix(identity, standalonePrefix)
	if !ok || s.Name == "" {
		return false
	}
	for _, node := range s.Nodes {
		if node.Name == alone {
			return true
		}
	}
	return false
}

// AddressOf returns the IP address of the node in a standalone node's identity, or "".
func (s ClusterStatus) AddressOf(identity string) string {
	for _, node := range s.Nodes {
		if standalonePrefix+node.Name == identity {
			return node.IP
		}
	}
	return ""
}

// UnmarshalJSON decodes PVE's list, which mixes the cluster's entry with those of the nodes.
func (s *ClusterStatus) UnmarshalJSON(data []byte) error {
	var entries []struct {
		Type    string     `json:"type"`
		Name    string     `json:"name"`
		IP      string     `json:"ip"`
		Quorate codec.Bool `json:"quorate"`
		Online  codec.Bool `json:"online"`
		Local   codec.Bool `json:"local"`
	}
	if err := json.Unmarshal(data, &entries); err != nil {
		return err
	}
	*s = ClusterStatus{Quorate: true}
	for _, e := range entries {
		if e.Type == "cluster" {
			s.Name, s.Quorate = e.Name, bool(e.Quorate)
			continue
		}
		s.Nodes = append(s.Nodes, ClusterNode{Name: e.Name, IP: e.IP, Online: bool(e.Online), Local: bool(e.Local)})
	}
	return nil
}

// Resource is an entry of /cluster/resources. It reflects pvestatd's last broadcast, which can be
// about ten seconds old, so a new guest may have no name yet.
type Resource struct {
	// Type is "qemu", "lxc", "storage", "node" or "sdn".
	Type string `json:"type"`
	ID   string `json:"id"`
	Node string `json:"node"`
	VMID int    `json:"vmid"`
	// Status is "running", "stopped", "online", "available", "unknown" …
	Status string `json:"status"`
	// Tags are separated by ";".
	Tags    string `json:"tags"`
	Pool    string `json:"pool"`
	Lock    string `json:"lock"`
	HAState string `json:"hastate"`

	Storage string     `json:"storage"`
	Content string     `json:"content"`
	Shared  codec.Bool `json:"shared"`

	// Sizes are in bytes.
	MaxCPU  codec.Float `json:"maxcpu"`
	MaxMem  codec.Int   `json:"maxmem"`
	Disk    codec.Int   `json:"disk"`
	MaxDisk codec.Int   `json:"maxdisk"`
	// StorageType is the plugin of a storage.
	StorageType string `json:"plugintype"`
	// HostArchitecture and CgroupMode are those of a node: see [View.Architecture].
	HostArchitecture Architecture `json:"host-arch"`
	CgroupMode       codec.Int    `json:"cgroup-mode"`

	// name and template may be unknown: see [Resource.Reported].
	name     string
	template bool
}

// versionKey is the cache key of the version, which is read once per client.
var versionKey = viewKey[Version]{viewID{what: "version", ttl: math.MaxInt64}}

// Version returns the version of the responding node. It is read once per client.
func (s *ClusterService) Version(ctx context.Context) (Version, error) {
	return shared(ctx, s.c.View, versionKey, func(ctx context.Context) (Version, error) { return s.c.version(ctx, at("version")) })
}

// cacheVersion caches the version from a response that the client already has. If it cannot be
// parsed, it is requested again when needed.
func (s *ClusterService) cacheVersion(response versionResponse) {
	if version, err := response.parse(); err == nil {
		cacheValue(s.c.View, versionKey, version)
	}
}

type versionResponse struct {
	Version string `json:"version"`
	Release string `json:"release"`
}

func (a versionResponse) parse() (Version, error) {
	v, err := ParseVersion(a.Version)
	if err != nil {
		return Version{}, err
	}
	v.Release = a.Release
	return v, nil
}

func (c *Client) version(ctx context.Context, path wire.Route) (Version, error) {
	var response versionResponse
	if err := c.get(ctx, path, nil, &response); err != nil {
		return Version{}, err
	}
	return response.parse()
}

const clusterStatusPath ObjectPath = "/cluster/status"

// ClusterStatus is the cached form of [ClusterService.Status], for the nodes' names and addresses. It proves no quorum.
func (v *View) ClusterStatus(ctx context.Context) (ClusterStatus, error) {
	return shared(ctx, v, viewKey[ClusterStatus]{viewID{what: objectsRead, id: string(clusterStatusPath)}}, v.c.Cluster.Status)
}

// Status reads the cluster's membership. It needs Sys.Audit on /.
func (s *ClusterService) Status(ctx context.Context) (ClusterStatus, error) {
	return getFromMajority(ctx, s.c, at("cluster", "status"), nil, func(status ClusterStatus) nodeStatuses {
		nodes := nodeStatuses{}
		for _, node := range status.Nodes {
			if nodes[node.Name] = nodeOffline; node.Online {
				nodes[node.Name] = nodeOnline
			}
		}
		return nodes
	})
}

// Identity returns the cluster's name, or "standalone:<node>" for a standalone node. It needs
// Sys.Audit on /.
func (s *ClusterService) Identity(ctx context.Context) (string, error) {
	status, err := s.Status(ctx)
	return status.Identity(), err
}

// WithoutBackupJob lists the guests that no backup job covers, whether enabled or not. It needs
// Sys.Audit on "/", and omits guests that the token cannot read.
func (s *ClusterService) WithoutBackupJob(ctx context.Context) ([]int, error) {
	var guests []struct {
		VMID codec.Int `json:"vmid"`
	}
	if err := s.c.get(ctx, at("cluster", "backup-info", "not-backed-up"), nil, &guests); err != nil {
		return nil, err
	}
	ids := make([]int, len(guests))
	for i, guest := range guests {
		ids[i] = int(guest.VMID)
	}
	slices.Sort(ids)
	return ids, nil
}
