package vm

import "terraform-provider-proxmox/internal/resources/vm/vmsettings"

// Exported for the external test package.
var (
	Table   = vmsettings.Table
	Samples = samples
	SSHKey  = sshKey
)
