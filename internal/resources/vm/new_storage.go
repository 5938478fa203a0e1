package vm

import (
	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

func storageRule(job *guestapply.Job) vmmodel.StorageRule {
	return vmmodel.StorageRule{Plan: job.Plan, Config: job.Managed, Defaults: job.Defaults}
}
