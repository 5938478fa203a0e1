package guests

// Recreates returns the sentence for the description of an attribute that
// forces replacement. The noun is "VM", "container" or "template".
func Recreates(noun string) string {
	return "Changing this destroys and recreates the " + noun + "."
}
