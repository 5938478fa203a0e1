package pvelab

// Unrecorded steps of the topics on HA and privileges.
func init() {
	unrecorded["h1"] = map[int][]step{1: {
		createGuest("vmid=23711&name=lab1-23711&memory=64"),
		createGuest("vmid=23712&name=lab1-23712&memory=64"),
		createGuest("vmid=23713&name=lab1-23713&memory=64"),
	}}
	unrecorded["k1"] = map[int][]step{1: {asRoot("PUT", "/nodes/pve1/dns", "search=example.test&dns1=127.0.0.1")}}
}
