package formats

import "strings"

// ARMCPUModels are the CPU types that only ARM VMs have.
var ARMCPUModels = strings.Fields(`a64fx cortex-a35 cortex-a53 cortex-a55 cortex-a57 cortex-a710 cortex-a72 cortex-a76
neoverse-n1 neoverse-n2 neoverse-v1`)
