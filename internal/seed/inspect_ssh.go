package seed

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/textfile"
)

// keyOfAccount matches how Kairos, which reads a cloud-config too, refers to an account's keys.
var keyOfAccount = lazyregexp.New(`^git(hub|lab):\S+$`)

// KeysIn returns the entries of the lists of public SSH keys in the user data and the vendor data.
func KeysIn(f Files) []string {
	return append(inspectUserData(f.UserData).sshKeys, inspectUserData(f.VendorData).sshKeys...)
}

// publicKeys inspects the public SSH keys below a key of the given name.
func (in *inspection) publicKeys(name string, keys *yaml.Node) {
	for _, key := range append([]*yaml.Node{keys}, keys.Content...) {
		switch {
		case textfile.HasPrivateKey(key.Value):
			if in.PrivateKey == nil {
				in.PrivateKey = &InputError{
					Part: in.part, Line: key.Line, Problem: "a private key is among the public SSH keys", Remedy: "Use the public key, from the file that ends in .pub",
				}
			}
		case keys.Kind == yaml.MappingNode, key.Tag == "!!null", keyOfAccount.MatchString(key.Value):
		case key.Kind == yaml.ScalarNode:
			in.sshKeys = append(in.sshKeys, key.Value)
			// Only this one string is split into lines.
			in.publicKey(key, key == keys && name == "public-keys")
		case key != keys && key.Kind == yaml.SequenceNode:
			in.warn(key.Line, "an entry of "+name+" is a list, so its SSH keys are dropped", "Join the lists with concat() or flatten()")
		case beginsWithScalarKey(key) && name != "public-keys":
			in.warn(key.Line, `an SSH key with ": " in it is read as a mapping, so it is dropped`, "Put it in quotes")
		}
	}
}

// publicKey inspects one string. Unless it is split, cloud-init parses it as one key, and writes
// what follows as that key's comment.
func (in *inspection) publicKey(key *yaml.Node, split bool) {
	const oneEach = `Give each key its own entry: split("\n", …)`
	lines := slices.DeleteFunc(strings.Split(key.Value, "\n"), func(line string) bool { return strings.TrimSpace(line) == "" })
	switch problems := textfile.SSHKeyProblems(key.Value); {
	case len(lines) == 0:
	case len(problems) > 0:
		in.warn(key.Line, "an entry of the SSH keys "+problems[0].Text, "")
	case strings.TrimSpace(lines[0]) != textfile.Bare(lines[0]):
		in.warn(key.Line, "an SSH key has a byte order mark (BOM), an invisible character or quotes around it, so it is dropped", "Remove them")
	case split || len(lines) == 1:
	case strings.HasPrefix(strings.TrimSpace(lines[0]), "#"):
		in.warn(key.Line, "an entry of the SSH keys begins with a comment, so all its keys are dropped", oneEach)
	case len(strings.Fields(lines[0])) == 2 && !strings.HasPrefix(strings.TrimSpace(lines[1]), "#"):
		in.warn(key.Line, "an entry has several SSH keys and the first has no comment, so the second becomes its comment and is lost", oneEach)
	}
}

// beginsWithScalarKey reports whether a node is a mapping whose first key is a scalar.
func beginsWithScalarKey(node *yaml.Node) bool {
	return node.Kind == yaml.MappingNode && len(node.Content) > 0 && node.Content[0].Kind == yaml.ScalarNode
}
