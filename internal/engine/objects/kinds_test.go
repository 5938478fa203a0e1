package objects_test

import "terraform-provider-proxmox/internal/acctest/protocol"

type o = protocol.Object
