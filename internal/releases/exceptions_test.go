package releases

// exceptions lists the examples that do not plan empty, by release and name, with part of their
// expected output. Each is explained in the upgrading guide.
var exceptions = map[string]string{
	// An output of a whole resource gains the resource's new attributes.
	"0bfcfaf configurations/whole-guests.tf": "without changing any real infrastructure",
}

// harmless lists the interface changes that cannot affect a working configuration.
var harmless = []string{
	// 7bb6825 rejects every value of it.
	"resource proxmox_container.clone_from changed from string to number",
}
