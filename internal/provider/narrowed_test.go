package provider

import (
	"reflect"
	"testing"

	"terraform-provider-proxmox/internal/keycheck"
	"terraform-provider-proxmox/internal/server"
)

func TestNarrowedProviderHasTheSameSchemas(t *testing.T) {
	t.Parallel()
	whole, err := keycheck.ReadSchema(t.Context(), Serve(t.Context(), "test"))
	if err != nil {
		t.Fatal(err)
	}
	want, types := keycheck.Schema{}, map[string]bool{"resource.random_id": true}
	for _, name := range []string{"provider.proxmox", "resource.proxmox_vm", "resource.proxmox_pool", "data.proxmox_nodes", "ephemeral.proxmox_guest_file", "action.proxmox_fence"} {
		want[name], types[name] = whole[name], true
	}
	got, err := keycheck.ReadSchema(t.Context(), server.Serve(t.Context(), narrowed{&proxmoxProvider{}, types}))
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %d types that differ from the %d of the whole schema: %v", len(got), len(want), err)
	}
}
