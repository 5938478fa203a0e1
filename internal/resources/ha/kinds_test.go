package ha_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/resources/ha"
)

type o = protocol.Object

//make:test-all
func TestCourses(t *testing.T) {
	t.Parallel()
	objecttest.Run(t, ha.Kinds())
}
