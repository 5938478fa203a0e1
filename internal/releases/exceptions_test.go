package releases

// exceptions are the examples that do not plan empty, by release and name, with words of what
// they say instead. Each is explained in the upgrading guide.
var exceptions = map[string]string{
	// An output that holds a whole resource gains the attributes that the resource gains.
	"0bfcfaf configurations/whole-guests.tf": "without changing any real infrastructure",
}

// harmless are the changes of the interface that no working configuration can notice.
var harmless = []string{
	// 7bb6825 rejects every value of it.
	"resource proxmox_container.clone_from changed from string to number",
}
