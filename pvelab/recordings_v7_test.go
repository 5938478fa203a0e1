package pvelab

import "strings"

// Unrecorded steps of the topics on networks, SDN, mappings and storages.
func init() {
	floors["9.2"] += 616
	floors["8.4"] += 631
	merge("v7", map[int][]step{
		1:  {recordersNetwork},
		13: {asRoot("DELETE", "/nodes/pve1/network", ""), editInterfaces(addCards)},
		14: {asRoot("PUT", "/nodes/pve1/network", "")},
		26: {editInterfaces(func(i *interfaces) {
			i.set("vmbr8", iface{"type": "OVSBridge", "ovs_type": "OVSBridge", "ovs_ports": "eth1", "autostart": 1})
		})},
		29:  {editInterfaces(func(i *interfaces) { i.remove("vmbr8") })},
		104: {asRoot("DELETE", "/storage/v7p", ""), bindEncryptionKey},
		110: {recordersAccounts},
	})
	// PVE writes lists in hash order, so equal configurations can have different digests.
	tolerances = append(tolerances, tolerate(sameType, `^GET /storage/(vas|v7d)$`, `data\.digest`), tolerate(sameType, `^GET /storage$`, `data\[vas\]\.digest`))
	deviations = append(deviations,
		deviation{"", "v7", []int{103}, "the recorder's node lacked the program that generates keys"},
		deviation{"", "v7", []int{116, 117}, "the lab reports expire=0 of root@pam after its deletion, and PVE no expire"},
		deviation{"", "va", []int{26}, "PVE drops the connection where its error has a character above U+00FF"},
	)
}

// recordersNetwork gives the node the recorded node's two bridges, and no Open vSwitch.
func recordersNetwork(r *replay) {
	r.lab.locked(func() {
		n := r.lab.nodes["pve1"]
		n.ip, n.lacksOVS = "10.254.0.11", true
		n.initNetwork()
		n.network.byName["vmbr0"]["gateway"] = "10.254.0.254"
		n.addBridge("vmbr1")
	})
}

// editInterfaces simulates a manual edit of /etc/network/interfaces.
func editInterfaces(edit func(*interfaces)) step {
	return func(r *replay) { r.lab.locked(func() { edit(&r.lab.nodes["pve1"].network) }) }
}

func addCards(i *interfaces) {
	i.set("eth1", iface{"type": "eth"})
	i.set("eth2", iface{"type": "eth"})
}

// bindEncryptionKey replaces the recording's redacted key with one that has the recorded
// fingerprint.
func bindEncryptionKey(r *replay) {
	key := `{"data":"AAAA","fingerprint":"` + strings.Repeat("ab:", 31) + `ab"}`
	e := r.topic.exchanges[103]
	e.Params["encryption-key"] = key
	e.Body = map[string]any{"data": map[string]any{"storage": "v7p", "type": "pbs", "config": map[string]any{"encryption-key": key}}}
}

// recordersAccounts adds the users and tokens of the recorded node.
func recordersAccounts(r *replay) {
	asRoot("DELETE", "/access/users/labuser@pve", "")(r)
	asRoot("POST", "/access/users", "userid=terraform@pve&email=&comment=Terraform provider (terraform-bootstrap)")(r)
	asRoot("POST", "/access/users/root@pam/token/realpve", "privsep=0")(r)
}
