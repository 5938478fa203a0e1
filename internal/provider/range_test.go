package provider

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"
)

func TestRangeWithExceptions(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"100-9199 except 9001,9000":  "100-9199 except 9000, 9001",
		"100-9199 except 9000, 9500": "100-9199 except 9000",
		"100-9199 except 9000-9099":  "",
		*rangeText(&vmidRangeModel{First: 100, Last: 200, Except: []int64{150, 101}}): "100-200 except 101, 150",
	} {
		var diags diag.Diagnostics
		got := root("vmid_range", "PROXMOX_VMID_RANGE", &text).readRange(&diags)
		if diags.HasError() != (want == "") || want != "" && got.String() != want {
			t.Errorf("%q is read as %s (%v), want %q", text, got, diags, want)
		}
	}
}
