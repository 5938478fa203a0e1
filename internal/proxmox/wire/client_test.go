package wire

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestEndpointsGetThePort(t *testing.T) {
	t.Parallel()
	o := Connection{Endpoint: "https://pve1/", FallbackEndpoints: []string{"https://[fd00::1]", "https://pve2:443"}}
	var p Problems
	got := o.endpoints(&p)
	if want := []string{"pve1:8006", "[fd00::1]:8006", "pve2:443"}; !slices.Equal(got, want) || p.Err() != nil {
		t.Errorf("endpoints %q (%v)", got, p.Err())
	}
}

func TestReadData(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		`{"data":["a","b"],"total":2}`:                "[a b]",
		`{"total":2,"note":{"data":["x"]},"data":[]}`: "[]",
		`{"data":null}`:                               "[]",
		`{"total":1}`:                                 `not a JSON object with a "data" field`,
		`{"note":{"data":[]}}`:                        `not a JSON object with a "data" field`,
		`["a"]`:                                       `not a JSON object with a "data" field`,
		`{"data":["a"]`:                               "EOF",
		`{"data":{"a":1}}`:                            "cannot unmarshal",
		`<html>Sign in</html>`:                        "invalid character",
		``:                                            "EOF",
	} {
		var got []string
		err := readData([]byte(content), &got)
		text := fmt.Sprint(got)
		if err != nil {
			text = strings.Replace(err.Error(), "end of JSON input", "EOF", 1) // Go 1.27 has other words for it.
		}
		if !strings.Contains(text, want) {
			t.Errorf("%s: %s, want %s", content, text, want)
		}
	}
}
