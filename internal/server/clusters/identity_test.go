package clusters

import "testing"

// TestRecordedFormat pins the private state. Releases that know only the key "cluster" read it unchanged.
func TestRecordedFormat(t *testing.T) {
	t.Parallel()
	for private, identity := range map[string]Identity{
		`{"cluster":"ImxhYiI="}`: {Name: "lab"},
		`{"cluster":"InN0YW5kYWxvbmU6cHZlMSAxMC45OS4wLjEi","cluster_ca":"IkFCOkNEIg=="}`: {Name: "standalone:pve1", Address: "10.99.0.1", CA: "AB:CD"},
		`{"cluster":"ImxhYiI=","cluster_ca":"IkFCOkNEIHNwZW50Ig=="}`:                     {Name: "lab", CA: "AB:CD", NameIsSpent: true},
		`{"cluster_ca":"IkFCOkNEIg=="}`:                                                  {CA: "AB:CD"},
		`{"cluster_ca":"IkFCOkNEIg==","cluster_ca_key":"IkVGOjAxIg=="}`:                  {CA: "AB:CD", CAKey: "EF:01"},
	} {
		if got := recordedIn([]byte(private)); got != identity {
			t.Errorf("%s is read as %#v, want %#v", private, got, identity)
		}
		if got, err := record(nil, identity); string(got) != private || err != nil {
			t.Errorf("%#v is recorded as %s (%v), want %s", identity, got, err, private)
		}
	}
}
