package startcheck

import (
	"fmt"
	"strconv"
	"strings"
)

// memoryRules are the rules for a VM's memory and NUMA topology.
var memoryRules = []rule{
	{
		at: "hotplug", summary: "Memory hotplug requires NUMA",
		check: when(func(g *guest) bool { return g.hotplugsMemory() && !g.on("cpu.numa") }, "Set cpu.numa = true, or remove memory from hotplug."),
	},
	{
		at: "hotplug", summary: "Memory hotplug does not work with numa_nodes",
		check: when(func(g *guest) bool { return g.hotplugsMemory() && len(g.someSlots("numa_nodes")) > 0 }, "Remove numa_nodes, or remove memory from hotplug."),
	},
	{
		at: "hotplug", summary: "Memory hotplug does not work with virtiofs",
		check: when(func(g *guest) bool { return g.hotplugsMemory() && len(g.someSlots("virtiofs")) > 0 }, "Remove virtiofs, or remove memory from hotplug."),
	},
	{at: "memory.mib", summary: "Too little memory for memory hotplug", check: belowStaticMemory},
	{at: "memory.mib", summary: "Too much memory for memory hotplug", check: aboveAddressSpace},
	{at: "memory.mib", summary: "Memory hotplug requires a size of whole memory modules", check: partialModule},
	{at: "memory.balloon_mib", summary: "balloon_mib exceeds the VM's memory", then: failsWrite, check: func(g *guest) string {
		if balloon := g.integer("memory.balloon_mib"); balloon > 0 && balloon > g.integer("memory.mib") {
			return fmt.Sprintf("balloon_mib is %d, but memory.mib is %d. Lower balloon_mib, or raise mib.", balloon, g.integer("memory.mib"))
		}
		return ""
	}},
	{
		at: "memory.hugepages", summary: "Huge pages require NUMA",
		check: when(func(g *guest) bool { return g.hasHugePages() && !g.on("cpu.numa") }, "Set cpu.numa = true, or remove memory.hugepages."),
	},
	{at: "memory.mib", summary: "The memory is no whole number of huge pages", check: partialPageOfSocket},
	{at: "numa_nodes.*.memory_mib", summary: "The memory of a NUMA node is no whole number of huge pages", check: func(g *guest) string {
		if size := g.integer("numa_nodes.*.memory_mib"); g.on("cpu.numa") && g.hasHugePages() && size%g.pageMiB() != 0 {
			return fmt.Sprintf("memory_mib is %d. Set it to a multiple of %d.", size, g.pageMiB())
		}
		return ""
	}},
	{
		at: "numa_nodes.*.memory_mib", summary: "A NUMA node needs memory",
		check: when(func(g *guest) bool { return g.on("cpu.numa") && g.number("numa_nodes.*.memory_mib") == 0 }, "Set memory_mib."),
	},
	{at: "numa_nodes", summary: "The memory of the NUMA nodes does not add up to the VM's", check: unevenNodes},
	{
		at: "numa_nodes.*.policy", summary: "host_nodes needs a policy",
		check: when(func(g *guest) bool {
			return g.on("cpu.numa") && g.text("numa_nodes.*.host_nodes") != "" && g.text("numa_nodes.*.policy") == ""
		}, "Set policy to preferred, bind or interleave, or remove host_nodes."),
	},
	{
		at: "numa_nodes.*.host_nodes", summary: "With huge pages, a NUMA node needs exactly one host node",
		check: when(func(g *guest) bool {
			return g.on("cpu.numa") && g.hasHugePages() && len(g.text("numa_nodes.*.host_nodes")) != 1
		},
			`Set host_nodes to one node from 0 to 9, such as ["0"], or remove memory.hugepages.`),
	},
	{at: "numa_nodes.*.cpus", summary: "A NUMA node has a vCPU that the VM lacks", check: func(g *guest) string {
		for _, item := range g.items("numa_nodes.*.cpus") {
			if last := atoi(item[strings.Index(item, "-")+1:]); g.on("cpu.numa") && last >= g.maxVCPUs() {
				return fmt.Sprintf("cpus has %d, but the VM's vCPUs are 0 to %d. Correct cpus, or raise cpu.cores or cpu.sockets.", last, g.maxVCPUs()-1)
			}
		}
		return ""
	}},
	descendingRange("numa_nodes.*.cpus"), descendingRange("numa_nodes.*.host_nodes"),
}

func (g *guest) hotplugsMemory() bool { return g.has("hotplug", "memory") }
func (g *guest) hasHugePages() bool   { return g.text("memory.hugepages") != "" }
func (g *guest) sockets() int64       { return max(g.integer("cpu.sockets"), 1) }

// pageMiB returns the size of the smallest huge page that the VM may use.
func (g *guest) pageMiB() int64 { return max(g.integer("memory.hugepages"), 2) }

// usesModules reports whether memory.mib has to be a sum of hotpluggable memory modules. That also applies if the same
// change turns memory hotplug off, because a running VM still gets its new size by hotplug.
func (g *guest) usesModules() bool {
	if g.hotplugsMemory() {
		return true
	}
	if !g.Running || g.before == nil {
		return false
	}
	was := &guest{source: g.before}
	resizesByHotplug := was.hotplugsMemory() && was.text("memory.mib") != g.text("memory.mib")
	return resizesByHotplug && !was.undecided
}

// withoutModules returns the remedy for a memory size that is valid only without memory hotplug.
func (g *guest) withoutModules() string {
	if g.hotplugsMemory() {
		return "remove memory from hotplug."
	}
	return "change it once the VM has been restarted without memory hotplug."
}

// modules returns two sizes in MiB for a VM with memory hotplug: the static memory, which cannot be unplugged, and the
// size of the first hotpluggable memory modules. Later modules are larger, see [modulesPerSize].
func (g *guest) modules() (static, module int64) {
	if g.pageMiB() == 1024 {
		return 1024 * g.sockets(), 1024
	}
	return 1024, 512
}

func belowStaticMemory(g *guest) string {
	if !g.usesModules() {
		return ""
	}
	if static, _ := g.modules(); g.integer("memory.mib") < static {
		return fmt.Sprintf("memory.mib is %d. Set it to at least %d, or %s", g.integer("memory.mib"), static, g.withoutModules())
	}
	return ""
}

// mostMiB is PVE's limit for memory hotplug.
const mostMiB = 4 << 20

// aboveAddressSpace checks memory.mib against the most memory that hotplug can address. It uses the highest limit that
// any node can have. A node whose processor has few address bits has a lower limit.
func aboveAddressSpace(g *guest) string {
	if !g.hotplugsMemory() {
		return ""
	}
	bits := g.integer("cpu.phys_bits")
	switch model := g.text("cpu.type"); {
	case bits != 0:
	case g.text("cpu.phys_bits") == "host", model == "host", model == "max":
		bits = 64
	default:
		bits = 40
	}
	// The limit in MiB is half of the address space, with the number of address bits rounded down to an even number,
	// and at most mostMiB.
	most := min(int64(1)<<min(bits&^1, 62)>>21, mostMiB)
	if size := g.integer("memory.mib"); size > most {
		return fmt.Sprintf("memory.mib is %d, but the limit is %d. Lower it, raise cpu.phys_bits (for at most %d MiB), or remove memory from hotplug.", size, most, mostMiB)
	}
	return ""
}

// modulesPerSize is the number of memory modules of one size. After that many, the size of a module doubles.
const modulesPerSize = 32

func partialModule(g *guest) string {
	if !g.usesModules() {
		return ""
	}
	size := g.integer("memory.mib")
	total, module := g.modules()
	if size <= total || size > mostMiB {
		return ""
	}
	for total+modulesPerSize*module < size {
		total, module = total+modulesPerSize*module, 2*module
	}
	rest := (size - total) % module
	if rest == 0 {
		return ""
	}
	return fmt.Sprintf("memory.mib is %d, and at that size a module has %d MiB. Set it to %d or %d, or %s", size, module, size-rest, size-rest+module, g.withoutModules())
}

// partialPageOfSocket checks that each socket's memory is a whole number of huge pages. It applies to a VM without
// numa_nodes, for which PVE generates one NUMA node for each socket.
func partialPageOfSocket(g *guest) string {
	if !g.hasHugePages() || !g.on("cpu.numa") || len(g.allSlots("numa_nodes")) > 0 {
		return ""
	}
	size := g.integer("memory.mib")
	if g.hotplugsMemory() {
		size, _ = g.modules()
	}
	if each := size / g.sockets(); each == 0 || each%g.pageMiB() != 0 {
		return fmt.Sprintf("Each socket gets %d MiB, which must be a multiple of %d. Change memory.mib or cpu.sockets.", each, g.pageMiB())
	}
	return ""
}

func unevenNodes(g *guest) string {
	if !g.on("cpu.numa") {
		return ""
	}
	var total float64
	for _, slot := range g.allSlots("numa_nodes") {
		size := g.number("numa_nodes." + slot + ".memory_mib")
		if size == 0 {
			return "" // Another rule reports a NUMA node without memory.
		}
		total += size
	}
	if total == 0 || total == g.number("memory.mib") {
		return ""
	}
	return fmt.Sprintf("The NUMA nodes have %s MiB together, but memory.mib is %d. Make the two equal.", strconv.FormatFloat(total, 'f', -1, 64), g.integer("memory.mib"))
}

func descendingRange(path string) rule {
	return rule{at: path, summary: "A range of a NUMA node is reversed", check: func(g *guest) string {
		for _, item := range g.items(path) {
			if first, last, isRange := strings.Cut(item, "-"); isRange && atoi(last) < atoi(first) && g.on("cpu.numa") {
				return fmt.Sprintf("Write %s as %s-%s.", item, last, first)
			}
		}
		return ""
	}}
}

// atoi converts a string of digits to a number. It ignores errors, because a regular expression has checked the string.
func atoi(digits string) int64 {
	number, _ := strconv.ParseInt(digits, 10, 64)
	return number
}
