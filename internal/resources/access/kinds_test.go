package access_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/resources/access"
)

type o = protocol.Object

//make:test-all
func TestCourses(t *testing.T) {
	t.Parallel()
	objecttest.Run(t, access.Kinds())
}
