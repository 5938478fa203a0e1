package lifecycles_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/tier"
)

func TestMain(m *testing.M) {
	tier.LongPackage()
	m.Run()
}
