package releases

// exceptions are the examples that do not plan empty, by release and name, with words of what
// they say instead. Only a corrected wrong result belongs here, and in the upgrading guide.
var exceptions = map[string]string{}

// pending is the release whose removed attributes have yet to return.
const pending = "7bb6825"

// harmless are the changes of the interface that no working configuration can notice.
var harmless = []string{
	// 7bb6825 rejects every value of it.
	"resource proxmox_container.clone_from changed from string to number",
}
