package packed

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

// TestEncodingMatchesTheLibrary checks that the plugin library reads what Marshal writes, and that
// decode reads what the library writes. The list and the set have the same encoding.
func TestEncodingMatchesTheLibrary(t *testing.T) {
	t.Parallel()
	type members = map[string]tftypes.Value
	of := tftypes.NewValue
	disk := tftypes.Object{AttributeTypes: map[string]tftypes.Type{"size": tftypes.Number}}
	disks, list, set := tftypes.Map{ElementType: disk}, tftypes.List{ElementType: tftypes.String}, tftypes.Set{ElementType: tftypes.String}
	typ := tftypes.Object{AttributeTypes: map[string]tftypes.Type{"disks": disks, "list": list, "set": set, "dynamic": tftypes.DynamicPseudoType}}
	items, sized := []tftypes.Value{of(tftypes.String, "a")}, of(disk, members{"size": of(tftypes.Number, 0.5)})
	var cache decoded
	for _, slots := range []tftypes.Value{
		of(disks, nil), of(disks, tftypes.UnknownValue), of(disks, members{}),
		of(disks, members{"scsi0": sized, "scsi1": of(disk, nil), "scsi2": of(disk, tftypes.UnknownValue)}),
	} {
		for _, dynamic := range []tftypes.Value{of(tftypes.DynamicPseudoType, nil), of(tftypes.String, nil), of(disk, tftypes.UnknownValue), sized} {
			want := of(typ, members{"disks": slots, "list": of(list, items), "set": of(set, items), "dynamic": dynamic})
			content, err := rawvalue.Marshal(want)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := content.Unmarshal(typ); err != nil || got.String() != want.String() {
				t.Errorf("Marshal wrote %s (%v), want %s", got, err, want)
			}
			if content, err = tfprotov6.NewDynamicValue(typ, want); err != nil {
				t.Fatal(err)
			}
			if got, err := cache.decode(typ, &content); err != nil || got.String() != want.String() {
				t.Errorf("decode read %s (%v), want %s", got, err, want)
			}
		}
	}
}
