package pvelab

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// RemoveCPUFlags takes features such as "avx2" from the processor of the named node. A VM whose CPU type needs one of
// them no longer starts there.
func (f *Faults) RemoveCPUFlags(name string, flags ...string) error {
	return f.withNode(name, func(_ *Lab, n *node) error {
		n.removedFlags = append(n.removedFlags, flags...)
		return nil
	})
}

// processorFlags returns a part of the features of both Intel's and AMD's processors, so that the node runs every x86 CPU type.
func (n *node) processorFlags() []string {
	all := words("fpu vme de pse tsc msr pae mce cx8 apic sep mtrr pge mca cmov pat pse36 clflush mmx fxsr sse sse2 ht svm aes avx avx2 sse4a avx512f rtm")
	return slices.DeleteFunc(all, func(flag string) bool { return slices.Contains(n.removedFlags, flag) })
}

// modelFlags has those of the processor's features that a family of CPU types needs.
var modelFlags = map[string]string{
	"x86-64-v2-AES": "aes", "x86-64-v3": "aes avx avx2", "x86-64-v4": "aes avx avx2 avx512f", "EPYC": "aes avx avx2 sse4a",
	"phenom": "sse4a", "Opteron_G3": "sse4a", "Opteron_G4": "sse4a", "Opteron_G5": "sse4a",
	"Skylake-Server": "avx512f", "Cascadelake-Server": "avx512f", "Icelake-Server": "avx512f", "Cooperlake": "avx512f rtm",
	"SapphireRapids": "avx512f rtm", "GraniteRapids": "avx512f rtm",
}

// modelsWithTSX are the CPU types whose first version needs rtm.
var modelsWithTSX = words("Haswell Broadwell Skylake-Client Skylake-Server Cascadelake-Server Icelake-Server")

// checkProcessor fails if the node lacks a feature of the VM's CPU type, which QEMU enforces with KVM, or if QEMU
// does not support its width of addresses.
func (l *Lab) checkProcessor(g *guest, t *task) error {
	cpu := guestconf.ParseProps(g.conf["cpu"], "cputype")
	model := cpu["cputype"]
	takesNodeWidth := model == "host" || model == "max" || cpu["phys-bits"] == "host"
	bits := parseCount(cpu["phys-bits"])
	isTooWide := bits > 52 && g.conf["kvm"] != "0"
	if bits != 0 && (bits < 32 || isTooWide) && !takesNodeWidth {
		t.logf("kvm: phys-bits should be between 32 and 52 (but is %d)", bits)
		return fail(qemuExited)
	}
	var needed []string
	for family, flags := range modelFlags {
		if strings.HasPrefix(model, family) {
			needed = append(needed, words(flags)...)
		}
	}
	if slices.Contains(modelsWithTSX, strings.TrimSuffix(strings.TrimSuffix(model, "-IBRS"), "-v1")) {
		needed = append(needed, "rtm")
	}
	for _, flag := range needed {
		if !slices.Contains(l.nodes[g.node].processorFlags(), flag) && g.conf["kvm"] != "0" {
			t.logf("kvm: Host doesn't support requested features")
			return fail(qemuExited)
		}
	}
	return nil
}

// checkAffinity fails like taskset does for a list without any processor of the node.
func checkAffinity(affinity string, t *task) error {
	for span := range strings.SplitSeq(affinity, ",") {
		if first, _, _ := strings.Cut(span, "-"); parseCount(first) < nodeCPUs {
			return nil
		}
	}
	t.logf("taskset: failed to set the affinity: Invalid argument")
	return fail(qemuExited)
}
