package tfbase_test

import (
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

func TestResourceBase(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		handed any
		ready  bool
		says   string
	}{
		"no provider data yet": {nil, false, "is not configured"},
		"wrong type":           {"text", false, "is not configured"},
		"not known yet":        {&tfbase.ProviderData{Unknown: []string{"endpoint"}}, false, "endpoint of the provider block depends"},
		"known":                {&tfbase.ProviderData{Client: &proxmox.Client{}}, true, ""},
	} {
		var (
			base  tfbase.ResourceBase
			resp  resource.ConfigureResponse
			diags diag.Diagnostics
		)
		base.Configure(t.Context(), resource.ConfigureRequest{ProviderData: test.handed}, &resp)
		client := base.Client(&diags)
		if base.Ready() != test.ready || (client != nil) != test.ready {
			t.Errorf("%s: ready is %t, want %t", name, base.Ready(), test.ready)
		}
		if test.says != "" && (len(diags) != 1 || !strings.Contains(diags[0].Summary()+diags[0].Detail(), test.says)) {
			t.Errorf("%s: %v does not contain %q", name, diags, test.says)
		}
	}
}

func TestRequireNodeAndVMIDRange(t *testing.T) {
	t.Parallel()

	var diags diag.Diagnostics
	data := tfbase.ProviderData{Defaults: tfbase.Defaults{Node: "pve1"}, VMIDRange: proxmox.VMIDRange{First: 20000, Last: 20999}}
	if node := data.RequireNode("", path.Root("node"), &diags); node != "pve1" {
		t.Errorf("the default node is %q", node)
	}
	if node := data.RequireNode("pve2", path.Root("node"), &diags); node != "pve2" {
		t.Errorf("the configured node is %q", node)
	}
	if !data.RequireVMIDRange(&diags) || diags.HasError() {
		t.Errorf("a configured range is rejected: %v", diags)
	}

	bare := tfbase.ProviderData{}
	if node := bare.RequireNode("", path.Root("node"), &diags); node != "" {
		t.Errorf("the node is %q though none is configured", node)
	}
	if bare.RequireVMIDRange(&diags) {
		t.Error("a missing range is accepted")
	}
	var texts []string
	for _, d := range diags {
		texts = append(texts, d.Detail())
	}
	holdsAll(t, "details", strings.Join(texts, "\n"), []string{"PROXMOX_NODE", "PROXMOX_VMID_RANGE"})
	if diags.ErrorsCount() != 2 {
		t.Errorf("got %d errors, want 2", diags.ErrorsCount())
	}
}

func holdsAll(t *testing.T, what, text string, parts []string) {
	t.Helper()

	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("the %s does not contain %q: %s", what, part, text)
		}
	}
}
