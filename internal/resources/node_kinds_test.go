package resources_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/resources/node"
)

func TestCoursesOfNodes(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	objecttest.Run(t, node.Kinds())
}
