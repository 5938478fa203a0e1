package vm_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestCloneDropsItsTemplatesSnippet(t *testing.T) {
	t.Parallel()
	const (
		overrides     = "An inherited snippet overrides"
		user, network = "user=local:snippets/user.yaml", "network=local:snippets/network.yaml"
	)
	d := newDevice(t, "9.3")
	d.template(t, 9002, byhand.Params{"scsi0": "local-lvm:1", "ide2": "local-lvm:cloudinit", "cicustom": user + "," + network})
	base := config(block{"template": 9002, "cloud_init": block{"user": "ops"}})
	d.checkEdits(t, base, []checkedEdit{
		{name: "a user", warns: `cloud_init.custom.user = ""`, omits: "custom.network"},
		{name: "name servers", edit: block{"cloud_init.dns.servers": []any{"10.0.0.53"}}, warns: `cloud_init.custom.network = ""`},
		{name: "nothing is overridden", edit: block{"cloud_init.user": nil}, omits: overrides},
		{name: "the snippet is configured", edit: block{"cloud_init.custom.user": "local:snippets/user.yaml"}, omits: overrides},
		{name: "the snippets are unknown", edit: block{"cloud_init.custom": protocol.Unknown}, omits: overrides},
		{name: "the snippet is dropped", edit: block{"cloud_init.custom.user": ""}, omits: overrides},
	})
	dropped := base.With(t, "cloud_init.custom.user", "")
	d.converge(t, dropped)
	d.has(t, map[string]string{"cicustom": network})

	d.byHand(t, byhand.Params{"cicustom": user + "," + network})
	d.converge(t, dropped.With(t, "cloud_init.custom.network", ""))
	d.has(t, map[string]string{"cicustom": ""})

	d.checkEdits(t, base, []checkedEdit{{name: "the lines are removed", warns: overrides}})
	d.converge(t, base.With(t, "cloud_init.custom.network", ""))
	d.has(t, map[string]string{"cicustom": user})
}
