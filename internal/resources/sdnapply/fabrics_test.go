package sdnapply_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
)

func TestNodesOfTheirFabric(t *testing.T) {
	t.Parallel()
	const nodes = "/cluster/sdn/fabrics/node/mesh"
	joining := func(node, address string) objecttest.Call {
		return objecttest.Creating(nodes, byhand.Params{"node_id": node, "protocol": "openfabric", "ip": address})
	}
	w := newWorkspace(t)
	w.settleQuietly(example())
	objecttest.FabricNodeCourse.Before[0].Send(t, w.Lab)
	for _, theirs := range []struct {
		call  objecttest.Call
		words string
	}{
		{joining("pve1", "10.255.0.1"), "SDN fabric node mesh/pve1: ip = 10.255.0.1"}, // Its fabric is new too.
		{joining("pve2", "10.255.0.2"), "SDN fabric node mesh/pve2: new"},
		{objecttest.Call{Method: http.MethodPut, Path: nodes + "/pve1", Params: byhand.Params{"protocol": "openfabric", "interfaces": "name=eth1"}}, "mesh/pve1: interfaces = name=eth1"},
		{objecttest.Call{Method: http.MethodDelete, Path: nodes + "/pve2"}, "SDN fabric node mesh/pve2: deleted"},
		{objecttest.Call{Method: http.MethodDelete, Path: objecttest.FabricsPath + "/mesh"}, "SDN fabric mesh: deleted"},
	} {
		theirs.call.Send(t, w.Lab)
		w.settle(example().accepting(theirs.words)).WantContains(t, theirs.words)
	}
}
