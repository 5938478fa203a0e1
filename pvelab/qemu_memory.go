package pvelab

import (
	"regexp"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// sockets returns the number of CPU sockets.
func (o guestConfig) sockets() int64 { return max(parseCount(o["sockets"]), 1) }

// staticMemory returns the MiB that a VM with memory hotplug has without any module.
func (o guestConfig) staticMemory() int64 {
	if o["hugepages"] == "1024" {
		return 1024 * o.sockets()
	}
	return 1024
}

// plugModules adds memory modules until there are at least size MiB. It returns the resulting size,
// and the number and size of the last module.
func (o guestConfig) plugModules(size int64) (total, last, module int64) {
	total, last, module = o.staticMemory(), -1, 512
	if o["hugepages"] == "1024" {
		module = 1024
	}
	for total < size && last < 255 {
		if last++; last > 0 && last%32 == 0 {
			module *= 2
		}
		total += module
	}
	return total, last, module
}

// maxMemory returns the most MiB that a VM with memory hotplug can have. The nodes' processors have 46
// address bits.
func (o guestConfig) maxMemory() int64 {
	cpu, bits := guestconf.ParseProps(o["cpu"], "cputype"), int64(40)
	switch given := cpu["phys-bits"]; {
	case given != "" && given != "host":
		bits = parseCount(given)
	case given == "host", cpu["cputype"] == "host", cpu["cputype"] == "max":
		bits = 46
	}
	if bits &^= 1; bits < 21 {
		return 0
	}
	return min(int64(1)<<(bits-21), 4<<20)
}

// checkMemory fails like the start of a VM whose memory PVE cannot lay out.
func (o guestConfig) checkMemory() error {
	size, hotplug := memoryOf(o["memory"]), o.hotplugFeatures()["memory"]
	static := size
	if hotplug {
		static = o.staticMemory()
	}
	switch {
	case hotplug && o["numa"] != "1":
		return fail("NUMA needs to be enabled for memory hotplug")
	case hotplug && size > o.maxMemory():
		return fail("Total memory is bigger than %dMB", o.maxMemory())
	case hotplug && len(o.numbered("numa")) > 0:
		return fail("cannot enable memory hotplugging with custom NUMA topology")
	case size < static:
		return fail("minimum memory must be %dMB", static)
	case o["hugepages"] != "" && o["numa"] != "1":
		return fail("numa needs to be enabled to use hugepages")
	case hotplug && len(o.numbered("virtiofs")) > 0:
		return fail("Memory hotplug does not work in combination with virtio-fs.")
	case o["numa"] != "1":
		return nil
	}
	if err := o.checkNUMANodes(static); err != nil {
		return err
	}
	if total, _, module := o.plugModules(size); hotplug && total > size {
		return fail("memory size (%d) must be aligned to %d for hotplugging", size, module)
	}
	return nil
}

var oneHostNode = regexp.MustCompile(`^\d$`)

// checkNUMANodes checks how static MiB are split among the VM's NUMA nodes.
func (o guestConfig) checkNUMANodes(static int64) error {
	var total float64
	for _, key := range o.numbered("numa") {
		node := guestconf.ParseProps(o[key], "")
		for part := range strings.SplitSeq(node["cpus"]+";"+node["hostnodes"], ";") {
			if first, last, isRange := strings.Cut(part, "-"); isRange && parseCount(last) < parseCount(first) {
				return fail("invalid range: %s (%s < %s)", part, last, first)
			}
		}
		size, _ := strconv.ParseFloat(node["memory"], 64) // 0 if it is missing.
		if size == 0 {
			return fail("missing NUMA node%s memory value", strings.TrimPrefix(key, "numa"))
		}
		if err := o.checkHugePages(int64(size)); err != nil {
			return err
		}
		switch hosts := node["hostnodes"]; {
		case hosts != "" && node["policy"] == "":
			return fail("you need to define a policy for hostnode %s", strings.ReplaceAll(hosts, ";", ","))
		case o["hugepages"] != "" && hosts == "":
			return fail("numa hostnodes need to be defined to use hugepages")
		case o["hugepages"] != "" && !oneHostNode.MatchString(hosts):
			return fail("more than 1 hostnode value in numa node is not supported when hugepages are enabled")
		}
		total += size
	}
	switch total {
	case 0:
		return o.checkHugePages(static / o.sockets())
	case float64(static):
		return nil
	}
	return fail("total memory for NUMA nodes must be equal to vm static memory")
}

// checkHugePages fails if the VM has huge pages, and size MiB are no whole number of them.
func (o guestConfig) checkHugePages(size int64) error {
	switch {
	case o["hugepages"] == "":
	case size <= 0 || size%2 != 0:
		return fail("memory size '%d' is not a positive even integer; cannot use for hugepages", size)
	case o["hugepages"] == "1024" && size%1024 != 0:
		return fail("Memory size %d is not a multiple of the requested hugepages size 1024", size)
	}
	return nil
}

// resizeMemory plugs or unplugs whole modules, and returns the value that PVE stores: growing rounds
// up, and shrinking rounds down.
func (p *hotplugPass) resizeMemory(value string) (string, error) {
	conf := p.g.conf
	has, want := p.g.memory(), memoryOf(value)
	switch {
	case has == want:
		return value, nil
	case want < conf.staticMemory():
		return "", fail("memory can't be lower than %d MB", conf.staticMemory())
	case want > conf.maxMemory():
		return "", fail("you cannot add more memory than max mem %d MB!", conf.maxMemory())
	case want < has && !p.guestReleases():
		_, last, _ := conf.plugModules(has)
		return "", fail("400 Parameter verification failed.\ndimm%d: error unplug memory module", last)
	}
	total, _, module := conf.plugModules(want)
	if want < has && total > want {
		total -= module
	}
	return strconv.FormatInt(total, 10), nil
}
