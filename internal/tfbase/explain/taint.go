package explain

// TaintRemedy is the last paragraph of an error about a value that only a new resource can have. The CLI plans an update
// before it considers -replace or a destroy, but plans a tainted resource as a new one.
func TaintRemedy(noun string) string {
	return "\n\nTo replace the " + noun + " instead, which deletes its data, run `terraform taint <address>` and apply. " +
		"Until then, this error also stops -replace, and can stop `terraform destroy`."
}
