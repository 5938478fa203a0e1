package resources_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/resources/access"
)

type o = protocol.Object

func TestCoursesOfAccess(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	objecttest.Run(t, access.Kinds())
}
