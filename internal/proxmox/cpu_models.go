package proxmox

import "strings"

const (
	// CPUModelsPath lists the custom CPU models, since PVE 9.2.
	CPUModelsPath ObjectPath = "/cluster/qemu/custom-cpu-models"
	// CPUModelPath is one of them.
	CPUModelPath = CPUModelsPath + "/{cputype}"
	// NodeCPUModelsPath lists all models of an architecture.
	NodeCPUModelsPath ObjectPath = "/nodes/{node}/capabilities/qemu/cpu"
	// CustomCPUPrefix precedes the name of a custom model in a VM's CPU type.
	CustomCPUPrefix = "custom-"
)

// isOfCPUModels reports whether a path is one of those that name qemu, but reach no guest.
func (p ObjectPath) isOfCPUModels() bool {
	return p == CPUModelsPath || p == CPUModelPath || p == NodeCPUModelsPath
}

// CustomCPUModel returns the name of the custom model that a CPU type stands for, or "".
func CustomCPUModel(cpuType string) string {
	if name, isCustom := strings.CutPrefix(cpuType, CustomCPUPrefix); isCustom {
		return name
	}
	return ""
}
