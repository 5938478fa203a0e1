package predict_test

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// Without a baseline, a removed setting gets PVE's default.
func TestRemovedCPUTypeIsTheDefault(t *testing.T) {
	t.Parallel()
	table := vmsettings.Table
	writer := &settings.Writer{Applied: settings.Applied{"cpu.type": true}}
	got := predict.Apply(vm(yes, texts{"cpu": "host"}), predict.Steps{Write: func(wanted *predict.Values) { writer.Predict(table, wanted, nil, nil, nil) }})
	for at, want := range map[string]attr.Value{"cpu.type": types.StringValue("kvm64"), "cpu.cores": types.Int64Value(2)} {
		if value := table.PredictedAt(got.Wanted, at); !value.Equal(want) {
			t.Errorf("%s is %s, want %s", at, value, want)
		}
	}
	if current := table.PredictedAt(got.Current, "cpu.type"); got.Pending["cpu"] != yes || !current.Equal(types.StringValue("host")) {
		t.Errorf("the current type is %s, with %v pending; want host until the next start", current, got.Pending)
	}
}
