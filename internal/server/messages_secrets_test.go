package server_test

import (
	"slices"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

func wantPathInText(t *testing.T, said protocol.Diagnostics, attribute string) {
	t.Helper()
	said.WantContains(t, "This concerns "+attribute)
	if slices.ContainsFunc(said, func(each *tfprotov6.Diagnostic) bool { return protocol.Attribute(each) == attribute }) {
		t.Errorf("the CLI would print the source lines of %s", attribute)
	}
}

func TestNoDiagnosticPointsAtASecret(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := protocol.NewLab(t, provider.New("test")(), "full", object{"vmid_range": object{"first": 20000, "last": 20099}, "defaults": object{"node": "pve1"}})
		vm := lab.Manage(t, "proxmox_vm")
		config := object{"name": "a", "template": 9000, "cloud_init": object{"user": "ops", "password_wo": "literal", "password_wo_version": 1}}
		vm.Run(t, protocol.Step{Config: config})
		config = config.With(t, "cloud_init.user", "admin")
		for _, step := range []protocol.Step{
			{Config: config}, {Config: config, Ignore: []string{"cloud_init.password_wo"}}, {Config: config, Unknown: []string{"cloud_init"}},
		} {
			lab.Restart(t)
			wantPathInText(t, vm.Save(t, step).Planning, "cloud_init")
		}

		_, said := lab.OpenEphemeral(t, "proxmox_ticket", object{"password": "literal"})
		wantPathInText(t, said, "password")
		wantPathInText(t, lab.Configure(t, lab.Block().With(t, "headers", object{"no name": "literal"})), "headers")
	})
}

func takesSecret(attribute *tfprotov6.SchemaAttribute) bool {
	isSecret := attribute.Sensitive || attribute.WriteOnly || attribute.NestedType != nil && slices.ContainsFunc(attribute.NestedType.Attributes, takesSecret)
	return isSecret && (attribute.Optional || attribute.Required)
}

func TestDataSourcesAndListsTakeNoSecrets(t *testing.T) {
	t.Parallel()
	all := protocol.New(t, provider.New("test")()).Schemas
	for _, schemas := range []map[string]*tfprotov6.Schema{all.DataSourceSchemas, all.ListResourceSchemas} {
		for name, schema := range schemas {
			if slices.ContainsFunc(schema.Block.Attributes, takesSecret) {
				t.Errorf("%s takes a secret, so its diagnostics need hideSecretLines", name)
			}
		}
	}
}
