package vm

import "terraform-provider-proxmox/internal/resources/vm/vmmodel"

func (a *vmApply) storageRule() vmmodel.StorageRule {
	return vmmodel.StorageRule{Plan: a.Plan, Config: a.Managed, Defaults: a.Defaults}
}
