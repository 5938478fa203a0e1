package pvelab

import (
	"encoding/json"
	"testing"
)

func TestDecodeForm(t *testing.T) {
	t.Parallel()
	got := decodeForm("a=1&b=x%20y+z;c&d=1=2&e=1&e=2&e=3&s=%E2%82%AC")
	want := map[string]any{"a": "1", "b": "x y z", "c": nil, "d": "1", "e": []any{"1", "2", "3"}, "s": "€"}
	gotText, err := json.Marshal(got)
	if err != nil {
		t.Fatal(err)
	}
	wantText, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	if string(gotText) != string(wantText) {
		t.Errorf("got %s", gotText)
	}
}
