package seed

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// configKeys are known top-level keys of a cloud-config. Other keys may belong to a newer
// cloud-init or to a custom module, so only misspellings of these are reported.
var configKeys = strings.Fields(`bootcmd chpasswd disable_root disk_setup final_message fqdn fs_setup groups growpart hostname
	keyboard locale manage_etc_hosts mounts ntp package_reboot_if_required package_update package_upgrade packages password phone_home
	power_state preserve_hostname resize_rootfs runcmd ssh_authorized_keys ssh_deletekeys ssh_import_id ssh_keys ssh_pwauth timezone
	user users write_files yum_repos`)

var (
	separators = strings.NewReplacer("_", "", "-", "")
	// baseSixty matches YAML 1.1 base 60 numbers, such as a MAC address of digits only.
	baseSixty = lazyregexp.New(`^[1-9][0-9]*(:[0-5]?[0-9])+$`)
)

// misspelled warns about keys that are not known, but whose stem resembles that of a known one. A stem ignores case,
// separators and a plural. Of several such keys, the last is suggested.
func (in *inspection) misspelled(root *yaml.Node, known []string, resembles func(a, b string) bool) {
	stem := func(key string) string { return strings.TrimSuffix(separators.Replace(strings.ToLower(key)), "s") }
	var stems []string
	for _, key := range known {
		stems = append(stems, stem(key))
	}
	for i := 0; i+1 < len(root.Content); i += 2 {
		key := root.Content[i]
		if slices.Contains(known, key.Value) || root.Content[i+1].Anchor != "" { // The key of an anchor is meant to be ignored.
			continue
		}
		typed := stem(key.Value)
		for j, meant := range slices.Backward(stems) {
			if resembles(typed, meant) {
				in.warn(key.Line, "cloud-init does not know the key "+key.Value+" and ignores it", "Use "+known[j])
				break
			}
		}
	}
}

func isSame(a, b string) bool { return a == b }

// isTypo reports whether two words differ at most in one letter that is missing, added, replaced or swapped with the
// next. Short words must be the same, because unrelated ones are often that close.
func isTypo(a, b string) bool {
	const shortest = 4
	if min(len(a), len(b)) < shortest {
		return a == b
	}
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	differInTwoLetters := len(a) == 2 && len(b) == 2
	isSwap := differInTwoLetters && a[0] == b[1] && a[1] == b[0]
	return isSwap || max(len(a), len(b)) <= 1
}

// cloudConfig inspects one cloud-config.
func (in *inspection) cloudConfig(content, mergeType string) {
	if cause := joined(content); cause != nil {
		in.warn(cause.Line, cause.Problem, cause.Remedy)
	}
	root := in.yaml(content)
	if root == nil || root.Tag == "!!null" {
		return
	}
	if root.Kind != yaml.MappingNode {
		in.warn(root.Line, "it is not a mapping"+dropsAll, "")
		return
	}
	in.configs = append(in.configs, root)
	in.misspelled(root, configKeys, isTypo)
	merges := mergeType != "" || valueOf(root, "merge_how") != nil || valueOf(root, "merge_type") != nil
	for i := 0; i+1 < len(root.Content); i += 2 {
		key, value := root.Content[i], root.Content[i+1]
		earlier, set := in.keys[key.Value]
		isInEarlierPart := set && earlier != in.part
		if isInEarlierPart && !merges && len(value.Content) > 0 {
			in.warn(key.Line, "this key replaces the same key of "+earlier+", whose value is dropped",
				`Merge the two, or give this part the merge type "list(append)+dict(no_replace,recurse_list)+str()"`)
		}
		in.keys[key.Value] = in.part
		switch key.Value {
		case "runcmd", "bootcmd", "write_files":
			in.list(key, value)
		case "ssh_authorized_keys":
			if isText(value) {
				in.warn(key.Line, "ssh_authorized_keys is not a list, so none of it is applied", `Begin each key with "- "`)
			}
		case "chpasswd":
			in.passwordTypes(value)
		case "network":
			in.warn(key.Line, "cloud-init does not read the network configuration from a cloud-config", "Use the seed's network_config or interfaces attribute instead")
		}
	}
}

// passwordTypes warns of the entries of chpasswd.users that cloud-init skips. It does not quote a type, which may be a
// misplaced password.
func (in *inspection) passwordTypes(chpasswd *yaml.Node) {
	users := valueOf(chpasswd, "users")
	if chpasswd.Kind != yaml.MappingNode || users == nil {
		return
	}
	for _, entry := range users.Content {
		kind := valueOf(entry, "type")
		hasPlainType := entry.Kind == yaml.MappingNode && kind != nil && kind.Kind != yaml.AliasNode
		if hasPlainType && !slices.Contains([]string{"text", "hash", "RANDOM"}, kind.Value) {
			in.warn(kind.Line, "the type of an entry of chpasswd.users is unknown, so its password is not set", "Use text, hash or RANDOM")
		}
	}
}

// list inspects a list of commands or files, which its module accepts or rejects as a whole.
func (in *inspection) list(key, value *yaml.Node) {
	if value.Kind == yaml.MappingNode || isText(value) {
		in.warn(key.Line, key.Value+" is not a list, so none of it is applied", `Begin each entry with "- "`)
		return
	}
	for _, entry := range value.Content {
		switch isFile := key.Value == "write_files"; {
		case !isFile && entry.Kind == yaml.MappingNode:
			in.warn(entry.Line, `a command with ": " in it is read as a mapping, so no command of `+key.Value+" runs", "Put the whole command in quotes")
		case isFile && lacksPath(entry):
			in.warn(entry.Line, "an entry of write_files has no path, so it is skipped", "")
		case isFile:
			in.writtenScript(entry)
		case entry.Kind == yaml.ScalarNode:
			in.command(entry)
		}
	}
}

// InspectMetaData reports the parts of meta data that cloud-init would ignore or drop.
func InspectMetaData(content string) Report {
	in := newInspection()
	if root := in.yaml(content); root != nil && root.Kind == yaml.MappingNode {
		in.misspelled(root, []string{"instance-id", "local-hostname", "public-keys", "network-interfaces"}, isSame) // It may have keys of the user's own.
	}
	return in.Report
}

// InspectNetworkConfig reports the parts of a network configuration that cloud-init would ignore or
// drop.
func InspectNetworkConfig(content string) Report {
	in := newInspection()
	root := in.yaml(content)
	if root == nil || root.Kind != yaml.MappingNode {
		return in.Report
	}
	if below := valueOf(root, "network"); below != nil {
		if len(root.Content) > 2 {
			in.warn(root.Line, "cloud-init ignores the keys at the same level as network", "Indent them below network")
		}
		root = below
	}
	switch version := valueOf(root, "version"); {
	case version == nil, isDisabled(root):
	case !isPlain(version):
		in.warn(version.Line, "the version is a string, not a number, so the configuration is not applied", "Remove its quotes")
	case version.Value == "1" && valueOf(root, "config") == nil:
		in.warn(version.Line, "version 1 requires its interfaces in a config list, which is missing, so nothing is applied", "If you use ethernets, set version: 2")
	case version.Value == "2" && valueOf(root, "config") != nil:
		in.warn(version.Line, "version 2 does not use the config key, so the entries under config are ignored", "If you use a config list, set version: 1")
	default:
		in.misspelled(root, []string{"ethernets", "bonds", "bridges", "vlans", "wifis"}, isTypo)
	}
	walk(root, nil, func(node, _ *yaml.Node) {
		if isPlain(node) && baseSixty.MatchString(node.Value) {
			in.warn(node.Line, "an unquoted MAC address of only digits and colons is read as a number, so it matches no interface", "Put it in quotes")
		}
	})
	return in.Report
}

// isText reports whether a node is a scalar that is neither empty nor null.
func isText(node *yaml.Node) bool {
	return node.Kind == yaml.ScalarNode && node.Value != "" && node.Tag != "!!null"
}

// lacksPath reports whether an entry of write_files is a mapping that has no path, and merges no other mapping.
func lacksPath(entry *yaml.Node) bool {
	return entry.Kind == yaml.MappingNode && valueOf(entry, "path") == nil && valueOf(entry, "<<") == nil
}
