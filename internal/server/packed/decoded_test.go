package packed

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

func TestDecodedValuesAreRightAndLimited(t *testing.T) {
	t.Parallel()
	var cache decoded
	for i := range 6 * maxDecoded {
		want := tftypes.NewValue(tftypes.Number, i/2)
		content, err := tfprotov6.NewDynamicValue(tftypes.Number, want)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := cache.decode(tftypes.Number, &content); err != nil || !got.Equal(want) {
			t.Fatalf("got %s (%v), want %s", got, err, want)
		}
		if kept := len(cache.values); kept != i/2%maxDecoded+1 {
			t.Fatalf("%d values are kept after %d distinct ones", kept, i/2+1)
		}
	}
	for range 2 {
		if _, err := cache.decode(tftypes.Number, &tfprotov6.DynamicValue{MsgPack: []byte{0xc1}}); err == nil {
			t.Error("an invalid encoding was accepted")
		}
	}
}

func TestInvalidObjectsAreNotDecoded(t *testing.T) {
	t.Parallel()
	typ := tftypes.Object{AttributeTypes: map[string]tftypes.Type{"a": tftypes.String, "b": tftypes.String}}
	for name, encoded := range map[string]string{
		"a missing attribute":  "\x81\xa1a\xc0",
		"an unknown attribute": "\x82\xa1a\xc0\xa1c\xc0",
		"a wrong type":         "\x82\xa1a\xc0\xa1b\xc3",
		"a truncated object":   "\x82\xa1a\xc0",
		"a list":               "\x92\xc0\xc0",
	} {
		if _, err := new(decoded).decode(typ, &tfprotov6.DynamicValue{MsgPack: []byte(encoded)}); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}
