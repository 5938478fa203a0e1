package proxmox

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// Architecture is a family of processors, by the name that PVE has for nodes and VMs. It is "" if it is not known.
type Architecture string

// The architectures that PVE runs on.
const (
	X86 Architecture = "x86_64"
	ARM Architecture = "aarch64"
)

// architecturesKey is the cache key of the nodes' architectures: see [partOfInventory].
var architecturesKey = viewKey[map[string]Architecture]{viewID{what: "architectures", ttl: time.Hour}}

// architecturesIn returns the architectures of the nodes in a resource list.
//
// The handler of /cluster/resources copies host-arch and cgroup-mode from what pvestatd's broadcast_static_node_info
// has last sent, for any token and also for a node that is offline. An x86 node sends no host-arch. A node that has
// sent nothing has no cgroup-mode either, and is left out.
func architecturesIn(resources []Resource) map[string]Architecture {
	found := map[string]Architecture{}
	for _, r := range resources {
		switch {
		case r.HostArchitecture != "":
			found[r.Node] = r.HostArchitecture
		case r.CgroupMode != 0:
			found[r.Node] = X86
		}
	}
	return found
}

func (v *View) architectures(ctx context.Context) (map[string]Architecture, error) {
	return partOfInventory(ctx, v, architecturesKey, func(i Inventory) map[string]Architecture { return i.architectures })
}

// ARMNodes returns the nodes that are known to be ARM nodes, sorted. It makes no call once the run has read the
// cluster's resource list.
func (v *View) ARMNodes(ctx context.Context) (nodes []string, _ error) {
	found, err := v.architectures(ctx)
	for node, architecture := range found {
		if architecture == ARM {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes, err
}

// IsARMNode reports whether a node is known to be an ARM node.
func (v *View) IsARMNode(ctx context.Context, node string) bool {
	found, _ := v.architectures(ctx) // Every caller also needs the resource list, and reports the error there.
	return found[node] == ARM
}

// Architecture returns the architecture of a node, or "" if PVE does not report it. Older versions have no host-arch
// for any node, and unofficial builds of them run on ARM. So in a cluster without ARM nodes, x86 depends on the version.
func (v *View) Architecture(ctx context.Context, node string) (Architecture, error) {
	found, err := v.architectures(ctx)
	if err != nil || found[node] != X86 || slices.Contains(slices.Collect(maps.Values(found)), ARM) {
		return found[node], err
	}
	if version, err := v.c.Cluster.Version(ctx); err != nil || !version.AtLeast(9, 2) {
		return "", err
	}
	return X86, nil
}

// ArchitectureNamed returns the family of an architecture as containers and Debian name it. The 32-bit ones belong to
// the processors that can run them.
func ArchitectureNamed(name string) Architecture {
	switch name {
	case "amd64", "i386", "x86-64":
		return X86
	case "arm64", "armhf":
		return ARM
	}
	return Architecture(name)
}

var architectureInName = lazyregexp.New(`[-_.](amd64|i386|x86[-_]64|arm64|armhf|aarch64|riscv64)[-_.]`)

// ArchitectureOfFile returns the architecture that the name of an image or a container template has, or "". PVE's web
// interface also goes by the name (templateArch in FileSelector.js).
func ArchitectureOfFile(volid string) Architecture {
	name := volid[strings.LastIndexAny(volid, ":/")+1:]
	if m := architectureInName.FindStringSubmatch(strings.ToLower(name)); m != nil {
		return ArchitectureNamed(m[1])
	}
	return ""
}

// The names of the CPU models in qemu-server's initialize_cpu_models. Only those for x86 have capital letters.
var (
	x86Model = lazyregexp.New(`^([A-Z]|486|pentium|core2?duo|athlon|phenom|kvm\d|qemu\d|x86-64)`)
	armModel = lazyregexp.New(`^(a64fx|cortex-|neoverse-)`)
)

// ArchitectureOfCPUModel returns the only architecture that has a CPU model, or "" for one such as host, max or a custom model.
func ArchitectureOfCPUModel(model string) Architecture {
	switch {
	case x86Model.MatchString(model):
		return X86
	case armModel.MatchString(model):
		return ARM
	}
	return ""
}

// NeedsEmulation reports whether an ARM CPU model works only without KVM, according to qemu-server's get_default_cpu_type.
func NeedsEmulation(model string) bool {
	return ArchitectureOfCPUModel(model) == ARM && model != "cortex-a53" && model != "cortex-a57"
}
