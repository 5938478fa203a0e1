package resources_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/resources/sdn"
)

func TestCoursesOfSDN(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	objecttest.Run(t, sdn.Kinds())
}
