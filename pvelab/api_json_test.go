package pvelab

import (
	"math"
	"strings"
	"testing"
)

func TestEncode(t *testing.T) {
	t.Parallel()
	if got, want := string(encode(map[string]any{"c": []string(nil), "b": "<&>", "a": 1})), `{"a":1,"b":"<&>","c":null}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := string(encode(map[string]any{"data": math.NaN()})); !strings.HasPrefix(got, `{"data":null,"message":"json: unsupported value`) {
		t.Errorf("got %s for a value that JSON cannot express, want an error message", got)
	}
}
