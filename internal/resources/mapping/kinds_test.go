//make:test-all
package mapping_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/resources/mapping"
)

type o = protocol.Object

func TestCourses(t *testing.T) {
	t.Parallel()
	objecttest.Run(t, mapping.Kinds())
}
