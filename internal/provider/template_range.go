package provider

import (
	"fmt"

	"terraform-provider-proxmox/internal/proxmox"
)

// dropOverlappingTemplateRange ignores a template range from the environment that overlaps the
// guests' range, and returns a sentence that says so, or "". pvelab and the bootstrap script print
// the variable also for configurations that manage no template.
func (s *settings) dropOverlappingTemplateRange(options *proxmox.Options) string {
	shared := options.VMIDRange.FirstShared(options.TemplateRange)
	if shared == 0 || !s.templateRange.fromEnv {
		return ""
	}
	options.TemplateRange = proxmox.VMIDRange{}
	return fmt.Sprintf("%s is ignored, because it overlaps the VMID range for guests, %s, for example at %d. ", s.templateRange.env, options.VMIDRange, shared)
}
