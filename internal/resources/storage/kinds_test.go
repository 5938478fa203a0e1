package storage_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/resources/storage"
)

func TestMain(m *testing.M) { acctest.Main(m) }

type o = protocol.Object

//make:test-all
func TestCourses(t *testing.T) {
	t.Parallel()
	objecttest.Run(t, storage.Kinds())
}
