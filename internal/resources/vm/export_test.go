package vm

import "terraform-provider-proxmox/internal/resources/vm/vmsettings"

// What the tests outside of the package see of it.
var (
	Table   = vmsettings.Table
	Samples = samples
	SSHKey  = sshKey
)
