package pvelab

import "testing"

func TestFabrics(t *testing.T) {
	t.Parallel()
	const fabrics, nodes = "/cluster/sdn/fabrics/fabric", "/cluster/sdn/fabrics/node"
	checkResponses(t, seeded(t, Options{}), []callCase{
		{"POST " + fabrics + " id=mesh protocol=openfabric", `adding fabric failed: fabric 'mesh' does not have an IP prefix`},
		{"POST " + fabrics + " id=mesh protocol=openfabric ip_prefix=10.1.0.9/24 hello_interval=2 area=1", `null`},
		{"GET " + fabrics, `[{"hello_interval":2,"id":"mesh","ip_prefix":"10.1.0.0/24","protocol":"openfabric"}]`},
		{"POST " + fabrics + " id=spine protocol=ospf ip_prefix=10.1.0.0/16 area=1", `overlaps with IPv4 prefix 10.1.0.0/24`},
		{"POST " + fabrics + " id=spine protocol=ospf ip_prefix=10.2.0.0/16 area=1", `null`},
		{"POST " + fabrics + " id=leaf protocol=ospf ip_prefix=10.3.0.0/16 area=0.0.0.1", `duplicate OSPF area`},
		{"PUT " + fabrics + "/mesh protocol=openfabric delete=area", `Parameter verification failed`},
		{"PUT " + fabrics + "/mesh protocol=openfabric hello_interval=3 digest=0000", `detected modified configuration`},
		{"POST " + nodes + "/mesh node_id=pve1 protocol=ospf ip=10.1.0.1", `different protocol`},
		{"POST " + nodes + "/mesh node_id=pve1 protocol=openfabric ip=10.2.0.1", `outside the IP prefix`},
		{"POST " + nodes + "/mesh node_id=pve1 protocol=openfabric ip=10.1.0.1 interfaces=name=eth1,ip6=fd01::/127", `null`},
		{"POST " + nodes + "/mesh node_id=pve2 protocol=openfabric ip=10.1.0.1", `duplicated IPs`},
		{"POST " + nodes + "/spine node_id=pve1 protocol=ospf ip=10.2.0.1 interfaces=name=eth2,ip6=fd01::/127", `Parameter verification failed`},
		{"POST " + nodes + "/spine node_id=pve1 protocol=ospf ip=10.2.0.1 interfaces=name=eth1", `already in use`},
		{"PUT " + fabrics + "/mesh protocol=openfabric ip6_prefix=fd00::/64", `does not have an IP configured`},
		{"GET " + nodes + "/mesh pending=1", `fabric 'mesh' does not exist`},
		{"POST /cluster/sdn/zones zone=over type=vxlan fabric=mesh", `null`},
		{"DELETE " + fabrics + "/mesh", `still used in the VXLAN zone`},
		{"DELETE /cluster/sdn/zones/over", `null`},
		{"DELETE " + fabrics + "/mesh", `null`},
		{"POST " + fabrics + " id=mesh protocol=openfabric ip6_prefix=fd00::/64", `null`},
		{"GET " + nodes + "/mesh/pve1", `node 'pve1' does not exist in fabric 'mesh'`},
	})
}
