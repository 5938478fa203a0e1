package vmplan

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// checkProcessor checks a VM's CPU type, flags and number of vCPUs against its node.
func checkProcessor(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	changesCount := false
	c.EachChange(func(s *settings.Setting, at path.Path, planned, _ attr.Value) {
		switch {
		case s.Key == "cpu" && s.Name == "type" && !suitsOtherArchitecture(c, settings.TextOf(planned)):
			checkCPUType(ctx, c, f, at, settings.TextOf(planned))
		case s.Key == "cpu" && s.Name == "flags":
			checkCPUFlags(ctx, c, f, at, settings.ItemsOf(planned))
		case s.Key == "cores", s.Key == "sockets":
			changesCount = true
		}
	})
	isMeantToRun := !c.Kind.OnlyTemplates && c.Plan.Power() != guests.PowerStopped
	needsOtherCount := changesCount && isMeantToRun
	if needsOtherCount || bootsNewVM(c) {
		checkCPUCount(ctx, c, f)
	}
	checkCPUFeatures(ctx, c, f)
	checkAffinity(ctx, c, f)
}

// neededFeatures returns the features that most often keep a CPU type from running on a node, as Linux names them.
func neededFeatures(model string) []string {
	switch {
	case model == aesModel:
		return []string{"aes"}
	case model == "x86-64-v3":
		return []string{"aes", "avx2"}
	case model == "x86-64-v4":
		return []string{"avx512f"}
	case amdModels.MatchString(model):
		return []string{amdFeature}
	}
	var needed []string
	if tsxModels.MatchString(model) {
		needed = append(needed, tsxFeature)
	}
	if xeonModels.MatchString(model) {
		needed = append(needed, "avx512f")
	}
	return needed
}

// The vendor alone does not decide: the older types of each run on the processors of the other.
var (
	amdModels  = lazyregexp.New(`^(EPYC|phenom|Opteron_G[345])`)
	tsxModels  = lazyregexp.New(`^((Haswell|Broadwell|Skylake-Client|Skylake-Server|Cascadelake-Server|Icelake-Server)(-IBRS|-v1)?$|Cooperlake|SapphireRapids|GraniteRapids)`)
	xeonModels = lazyregexp.New(`^((Skylake|Cascadelake|Icelake)-Server|Cooperlake|SapphireRapids|GraniteRapids)`)
)

// Only AMD's processors have amdFeature, and only Intel's have tsxFeature.
const amdFeature, tsxFeature = "sse4a", "rtm"

const aesModel = "x86-64-v2-AES"

// bootsNewVM reports whether the plan creates a VM and boots it.
func bootsNewVM(c *guestplan.Change) bool { return c.Creates() && boots(c) }

// checkCPUFeatures rejects the start of a VM whose CPU type has a feature that the node's processor lacks. Every node lists
// all types, but PVE tells QEMU to enforce their features.
func checkCPUFeatures(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	model := settings.TextOf(c.Predicted("cpu.type"))
	needed := neededFeatures(model)
	if len(needed) == 0 || !boots(c) {
		return
	}
	runsOnX86Processor := settings.IsTrue(c.Predicted("kvm")) && !c.IsOnARMNode()
	if !runsOnX86Processor || f.HasError() || handover.IsRepeated(ctx) {
		return
	}
	// Most templates have the AES model and nearly all nodes run it, so it is worth a call only where it is chosen.
	former, _ := settings.Prop{Name: "cputype", Bare: true}.Get(c.Before().Current.Get("cpu").Text)
	if isNewOnNode := c.Creates() || c.Moves(); model == former && (model == aesModel || !isNewOnNode) {
		return
	}
	if node, _ := c.Client.View.Capacity(ctx, c.Node); node.Processors == 0 {
		return // The token cannot read the node's status either.
	}
	has, err := c.Client.View.ProcessorFlags(ctx, c.Node)
	if f.CouldNotCheck("whether the node's processor supports the CPU type", err) || len(has) == 0 {
		return
	}
	if !slices.Contains(has, amdFeature) {
		has = append(slices.Clone(has), tsxFeature) // KVM may offer it although Linux has turned it off.
	}
	if missing := slices.DeleteFunc(needed, func(feature string) bool { return slices.Contains(has, feature) }); len(missing) > 0 {
		f.Forecast(forecast.Settings.Finds(settings.At("cpu").AtName("type"), fmt.Sprintf("The processor of node %s cannot run the CPU type %s", c.Node, model),
			fmt.Sprintf("Set cpu.type to host or to an older type, such as x86-64-v2, or choose another node. The processor lacks %s, so the VM would not start.", strings.Join(missing, " and "))))
	}
}

// checkAffinity reports an affinity without any processor of the node. PVE starts QEMU with taskset, which needs one.
func checkAffinity(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	affinity := settings.TextOf(c.Predicted("cpu.affinity"))
	if affinity == "" || !boots(c) {
		return
	}
	node, err := c.Client.View.Capacity(ctx, c.Node)
	if f.CouldNotCheck("the number of processors", err) || node.Processors == 0 {
		return
	}
	for span := range strings.SplitSeq(affinity, ",") {
		first, _, _ := strings.Cut(span, "-")
		if number, _ := strconv.ParseInt(first, 10, 64); number < node.Processors {
			return
		}
	}
	if runsWithAffinity(ctx, c, affinity) {
		return // The numbers have gaps if processors are offline.
	}
	reportFailingStart(c, f, forecast.Settings.Finds(settings.At("cpu").AtName("affinity"), "A VM cannot be started: its CPU affinity has no processor of its node",
		fmt.Sprintf("The %s %q has the affinity %s, configured or inherited, but node %s has the processors 0-%d. Set cpu.affinity to some of those, or choose another node.",
			c.Kind, c.Plan.Name(), affinity, c.Node, node.Processors-1)))
}

// reportFailingStart reports a finding that fails the plan only if it would cost a running VM.
func reportFailingStart(c *guestplan.Change, f *guestplan.Findings, finding forecast.Finding) {
	if restarts := boots(c) && c.Before().Up == predict.Yes; restarts {
		f.Forecast(finding)
	} else {
		f.WillNotRun(finding)
	}
}

// runsWithAffinity reports whether the VM, or the one that it replaces, runs on the checked node with an affinity.
func runsWithAffinity(ctx context.Context, c *guestplan.Change, affinity string) bool {
	if before := c.Before(); !c.Creates() {
		return before.Up == predict.Yes && before.Node == c.Node && before.Current.Get("affinity").Text == affinity
	}
	old := c.OldGuest(ctx)
	runsOnNode := old != nil && old.Node == c.Node && c.Data.Run().Guest(old.VMID).WasUp
	return runsOnNode && old.Get("affinity") == affinity
}

// checkCPUCount rejects a running VM with more vCPUs than the node has processors, because PVE would
// not start it. Only some tokens can see the node's processor count.
func checkCPUCount(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	node, err := c.Client.View.Capacity(ctx, c.Node)
	if f.CouldNotCheck("the number of processors", err) || node.Processors == 0 {
		return
	}
	count := max(integerOf(c.Predicted("cpu.cores")), 1) * max(integerOf(c.Predicted("cpu.sockets")), 1)
	if count > node.Processors {
		f.Forecast(forecast.Settings.Finds(settings.At("cpu"), fmt.Sprintf("Too many vCPUs: node %s has %d processors, not %d", c.Node, node.Processors, count),
			"PVE does not start a VM with more vCPUs than its node has, whether they are configured or inherited. Lower cpu.cores or cpu.sockets, or choose another node."))
	}
}

// checkCPUType requires a CPU type that the node supports.
func checkCPUType(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, model string) {
	models, err := c.Client.View.CPUModels(ctx, c.Node)
	if err != nil {
		guestcheck.ExplainNode(ctx, c, f, forecast.Settings, err)
		return
	}
	if slices.Contains(models, model) || c.Client.View.IsPlanned(proxmox.CPUModelsPath, proxmox.CustomCPUModel(model)) {
		return
	}
	detail := "See qm cpu-models or the CPU types in PVE's web interface; the name of a custom model starts with custom-."
	i := slices.IndexFunc(models, func(known string) bool { return strings.EqualFold(known, strings.TrimSpace(model)) })
	switch {
	case i >= 0:
		detail = "It is spelled " + models[i] + "."
	case strings.HasPrefix(model, "custom-"):
		clustercheck.ReportMissing(ctx, c.Client, forecast.Settings, at, fmt.Sprintf("Node %s has no CPU type %q", c.Node, model),
			"The cluster has no such custom model, or the token cannot see it: that requires Mapping.Use on /mapping/cpu, and before PVE 9.2 Sys.Audit on /nodes.", &f.Diagnostics)
		return
	}
	f.Forecast(forecast.Settings.Finds(at, fmt.Sprintf("Node %s has no CPU type %q", c.Node, model), detail))
}

// cpuFlags are the flags that a VM can set without a custom CPU model. PVE 8 lacks nestedVirtualization.
var cpuFlags = []string{
	"aes", "amd-no-ssb", "amd-ssbd", "hv-evmcs", "hv-tlbflush", "ibpb", "md-clear", nestedVirtualization, "pcid", "pdpe1gb", "spec-ctrl", "ssbd", "virt-ssbd",
}

const nestedVirtualization = "nested-virt"

// checkCPUFlags rejects the flags that PVE does not allow for a single VM.
func checkCPUFlags(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, flags []string) {
	for _, flag := range flags {
		name := strings.TrimLeft(flag, "+-")
		isAllowed := slices.Contains(cpuFlags, name)
		isAllowedInAllVersions := isAllowed && name != nestedVirtualization
		if name == "" || isAllowedInAllVersions {
			continue
		}
		version, err := c.Client.View.NodeVersion(ctx, c.Node)
		mayAllowMore := version.AtLeast(9, 4)
		switch {
		case f.CouldNotCheck("the rules of the node's version", err), mayAllowMore:
		case !isAllowed:
			f.Forecast(forecast.Settings.Finds(at, "Proxmox VE does not allow the CPU flag "+name+" for a VM",
				"Remove "+flag+" from cpu.flags. To get that flag, choose a cpu.type that has it, such as host, or set it in a proxmox_cpu_model. "+
					"A VM can set only these flags: "+strings.Join(cpuFlags, ", ")+"."))
		case version.Major < 9:
			f.Forecast(forecast.Settings.Finds(at, "PVE "+version.Release+" does not support the CPU flag "+name,
				"Remove "+flag+` from cpu.flags. For nested virtualization, set cpu.type = "host".`))
		}
	}
}

// warnOfTooMuchMemory warns of a VM with more memory than its whole node. Linux rejects only an allocation that exceeds
// its memory and swap together, so the memory that other guests use does not count.
func warnOfTooMuchMemory(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	isNewSize := c.Creates() || c.Differs("memory")
	if !isNewSize || f.HasError() || handover.IsRepeated(ctx) {
		return
	}
	if !boots(c) && c.After().Up != predict.Yes {
		return
	}
	nodes := []string{c.Node}
	if c.IsForCandidate() {
		nodes = c.Config.AllowedNodes()
	}
	mib := integerOf(c.Predicted("memory.mib"))
	var largest codec.Size
	for _, name := range nodes {
		node, _ := c.Client.View.Capacity(ctx, name) // An estimate is not worth a warning that it is missing.
		if node.Memory == 0 || codec.Size(mib<<20) <= node.Memory {
			return
		}
		largest = max(largest, node.Memory)
	}
	if had, _ := strconv.ParseInt(runsWith(ctx, c, "memory", settings.Prop{Name: "current", Bare: true}), 10, 64); had >= mib {
		return
	}
	f.AddAttributeWarning(settings.At("memory"), "A VM has more memory than its node",
		fmt.Sprintf("Lower memory.mib, or choose another node. The VM %q gets %d MiB, but node %s has no more than %d MiB. It does not start unless the node's swap makes up for that.",
			c.Plan.Name(), mib, strings.Join(nodes, " or "), largest>>20))
}
