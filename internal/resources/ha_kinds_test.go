package resources_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/resources/ha"
)

func TestCoursesOfHA(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	objecttest.Run(t, ha.Kinds())
}
