package node

import (
	"maps"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

func TestDomainsKeepUnmodeledOptions(t *testing.T) {
	t.Parallel()
	domains, err := domainsForm.Parse("a.example.com\nb.example.com")
	if err != nil {
		t.Fatal(err)
	}
	acme := types.ObjectValueMust(map[string]attr.Type{"domains": domains.Type(t.Context())}, map[string]attr.Value{"domains": domains})
	got := acmeKeys{"acmedomain0": "b.example.com,plugin=dns,later=1"}.rewritten(acme)
	want := acmeKeys{"acme": "account=default", "acmedomain0": "a.example.com", "acmedomain1": "b.example.com,later=1"}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
