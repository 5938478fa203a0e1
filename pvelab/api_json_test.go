package pvelab

import (
	"encoding/json"
	"math"
	"strings"
	"testing"
)

func TestEncodeMatchesTheLibrary(t *testing.T) {
	t.Parallel()
	for _, data := range []any{
		nil, "", "<a> & b", "a \"b\"\n", `C:\`, "é\u2028\xff\x7f", -1, int64(1) << 40, 0.5, true,
		[]string{"a"},
		map[string]any(nil),
		map[string]any{},
		map[string]any{"b": 1, "a": map[string]any{"\t": nil}},
		[]map[string]any(nil),
		[]map[string]any{},
		[]map[string]any{{"key": "a", "value": 1.5}, nil},
		map[string]map[string]int{"/vms": {"VM.Audit": 1, "VM.Allocate": 0}, "/": nil},
	} {
		body := map[string]any{"data": data}
		var want strings.Builder
		encoder := json.NewEncoder(&want)
		encoder.SetEscapeHTML(false)
		if err := encoder.Encode(body); err != nil {
			t.Fatal(err)
		}
		if got := string(encode(body)) + "\n"; got != want.String() {
			t.Errorf("got %s, want %s", got, want.String())
		}
	}
	if got := string(encode(map[string]any{"data": math.NaN()})); !strings.HasPrefix(got, `{"data":null,"message":"json: unsupported value`) {
		t.Errorf("got %s for a value that JSON cannot express, want an error message", got)
	}
}
