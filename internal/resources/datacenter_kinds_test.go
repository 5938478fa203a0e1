package resources_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/resources/datacenter"
)

func TestCoursesOfDatacenter(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	objecttest.Run(t, datacenter.Kinds())
}
