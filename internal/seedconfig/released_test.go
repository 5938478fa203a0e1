package seedconfig

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// The recipe is in the markers that release 41e721be wrote. It depends on how the framework prints
// values, which an upgrade of the framework may change.
func TestReleasedRecipe(t *testing.T) {
	t.Parallel()

	customize := Customize{
		UserData:   types.StringValue("#cloud-config\n"),
		Interfaces: types.MapNull(types.StringType),
		DNS:        types.ObjectValueMust(map[string]attr.Type{"domain": types.StringType}, map[string]attr.Value{"domain": types.StringValue("lan")}),
	}
	if got, want := customize.Recipe(t.Context()), "3b2c9a96d055"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
