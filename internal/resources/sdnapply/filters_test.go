package sdnapply_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const prefixLists, routeMaps = "/cluster/sdn/prefix-lists", "/cluster/sdn/route-maps/entries"

func TestRouteFiltersOfOthersAreNotActivated(t *testing.T) {
	t.Parallel()
	w := workspaceIn(t, objecttest.LabOf(t, "9.3"))
	w.settleQuietly(example())
	for i, theirs := range []struct {
		call  objecttest.Call
		words string
	}{
		{objecttest.Creating(prefixLists, byhand.Params{"id": "own", "entries": "action=permit,prefix=10.0.0.0/8"}), "SDN prefix list own: new"},
		{objecttest.Call{Method: http.MethodPut, Path: prefixLists + "/own", Params: byhand.Params{"entries": "action=deny,prefix=0.0.0.0/0"}}, "own: entries = action=deny"},
		{objecttest.Call{Method: http.MethodDelete, Path: prefixLists + "/own"}, "SDN prefix list own: deleted"},
		{objecttest.Creating(routeMaps, byhand.Params{"route-map-id": "in", "order": 10, "action": "deny"}), "SDN route map entry in/10: new"},
		{objecttest.Call{Method: http.MethodPut, Path: routeMaps + "/in/entry/10", Params: byhand.Params{"action": "permit"}}, "in/10: action = permit"},
		{objecttest.Call{Method: http.MethodDelete, Path: routeMaps + "/in/entry/10"}, "SDN route map entry in/10: deleted"},
	} {
		theirs.call.Send(t, w.Lab)
		edited := example().with(vnet, o{"tag": 30 + i})
		planning, _ := w.plan(edited)
		planning.Errors().Single(t, "pending changes of others", theirs.words)
		w.settle(edited.accepting("")).WantContains(t, theirs.words)
	}
}

func TestRouteFilterThatAppearsAfterThePlanStaysPending(t *testing.T) {
	t.Parallel()
	w := workspaceIn(t, objecttest.LabOf(t, "9.3"))
	w.settleQuietly(example())
	_, apply := w.plan(example().with(vnet, o{"tag": 30}))
	objecttest.Post(t, w.Lab, routeMaps, byhand.Params{"route-map-id": "in", "order": 10, "action": "deny"})
	apply().Errors().Single(t, "the plan did not show", "SDN route map entry in/10")
	var running []struct{ Action string }
	protocol.Must(t, w.Hand.Call(t.Context(), http.MethodGet, routeMaps, byhand.Params{"running": 1}, &running))
	if len(running) > 0 {
		t.Errorf("the apply has activated %v", running)
	}
}
