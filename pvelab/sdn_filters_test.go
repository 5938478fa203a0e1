package pvelab

import "testing"

func TestRouteFiltersArePendingUntilTheyAreApplied(t *testing.T) {
	t.Parallel()
	const lists, entries = "/cluster/sdn/prefix-lists", "/cluster/sdn/route-maps/entries"
	checkResponses(t, seeded(t, Options{Version: "9.3"}), []callCase{
		{"POST " + lists + " id=own entries=action=permit,prefix=10.0.0.0/8", `null`},
		{"POST " + lists + " id=own", `creating prefix list failed: prefix list already exists`},
		{"GET " + lists + " pending=1", `[{"id":"own","state":"new"}]`},
		{"GET " + lists + " pending=1 verbose=1", `"pending":{"entries":["action=permit,prefix=10.0.0.0/8,seq=5"],"id":"own"},"state":"new","type":"prefix-list"}]`},
		{"POST /cluster/sdn/lock", `configuration has pending changes`},
		{"POST " + entries + " route-map-id=in order=10 action=deny", `null`},
		{"GET " + entries + " pending=1", `"pending":{"action":"deny","match":[],"order":10,"route-map-id":"in","set":[]},"state":"new"}]`},
		{"GET " + entries + " running=1", `[]`},
		{"PUT /cluster/sdn", `reloadnetworkall`},
		{"GET " + entries + " running=1", `[{"action":"deny","match":[],"order":10,"route-map-id":"in","set":[]}]`},
		{"PUT " + entries + "/in/entry/10 action=permit", `null`},
		{"GET " + entries + " pending=1", `"pending":{"action":"permit"}`},
		{"DELETE " + entries + "/in/entry/20", `could not find route map entry with id: in_20`},
		{"DELETE " + lists + "/own", `null`},
		{"GET " + lists + " pending=1", `[{"id":"own","state":"deleted"}]`},
	})
}
