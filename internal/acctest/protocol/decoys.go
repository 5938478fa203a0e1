package protocol

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/server/decoys"
	"terraform-provider-proxmox/internal/server/rawvalue"
)

// AddDecoys serves the schemas as the CLI sees them, with decoys. Other tests see only real
// attributes. Resources that are already managed keep the old schema.
func (s *Server) AddDecoys(t testing.TB) {
	t.Helper()

	s.server = decoys.Wrap(t.Context(), s.server.(rawvalue.Server))
	var err error
	s.Schemas, err = s.server.GetProviderSchema(t.Context(), &tfprotov6.GetProviderSchemaRequest{})
	Must(t, err)
}
