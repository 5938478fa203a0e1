package seed

import (
	"cmp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// Defaults are the inputs of the settings with which a seed does what Proxmox VE's own drive does.
// Each may be empty.
type Defaults struct {
	HostName, Domain, User string
}

// VendorData returns those settings as vendor data, without any that the user's files decide.
func (d Defaults) VendorData(f Files) (string, error) {
	switch system := SystemOf(f.UserData); {
	case system == Ignition && f.NetworkConfig != "" && strings.TrimSpace(f.VendorData) == "":
		return cloudConfig + "\n{}\n", nil // Afterburn skips a drive that lacks one of the four files.
	case system != CloudInit:
		return "", nil
	}
	var config struct {
		Updates struct {
			Network struct {
				When []string `yaml:"when"`
			} `yaml:"network"`
		} `yaml:"updates,omitempty"`
		Hosts       string `yaml:"manage_etc_hosts,omitempty"`
		FQDN        string `yaml:"fqdn,omitempty"`
		PreferFQDN  *bool  `yaml:"prefer_fqdn_over_hostname,omitempty"`
		DisableRoot *bool  `yaml:"disable_root,omitempty"`
	}
	own := ownDataOf(f)
	if f.NetworkConfig != "" && !own.sets("updates") && !own.editsNetworkFile() {
		config.Updates.Network.When = []string{"boot"}
	}
	if !own.sets("manage_etc_hosts") && !own.replaces("/etc/hosts") {
		config.Hosts = "localhost" // true would drop the other entries at each boot.
	}
	mayName := own.includes || own.sets("hostname", "fqdn", "preserve_hostname")
	hasShortName := d.HostName != "" && !strings.Contains(d.HostName, ".")
	if hasShortName && d.Domain != "" && !mayName {
		config.FQDN = d.HostName + "." + d.Domain
		if !own.sets("prefer_fqdn_over_hostname") {
			config.PreferFQDN = new(false) // Red Hat's systems would make it the host name.
		}
	}
	if d.User == "root" && !own.sets("disable_root") {
		config.DisableRoot = new(false)
	}
	text, err := YAML(config)
	return cloudConfig + "\n" + text, err
}

// networkFile is the name of the file that cloud-init writes for netplan and ifupdown. Writing it at
// each boot would undo what user data has done to it.
const networkFile = "50-cloud-init"

// WhyNetworkStays explains why a guest would not take a changed network at its next boot, as long as
// its instance ID stays. It returns "" if the guest takes it from a seed that has a network. windows is as in [Network.Unsupported].
func WhyNetworkStays(f Files, windows bool) string {
	switch system := SystemOf(f.UserData); {
	case system == Talos:
		return ""
	case system == Ignition:
		return "a system with Ignition may read the network only at its first boot"
	case system == Cloudbase || windows:
		return "cloudbase-init configures the network only once for each instance id"
	}
	switch own := ownDataOf(f); {
	case own.value("updates") != nil:
		if !hasBootEvent(own.value("updates")) {
			return "the seed's data sets updates without the event boot"
		}
	case isOff(own.value("vendor_data")):
		return "the user data disables the vendor data, and does not set updates: {network: {when: [boot]}} itself"
	case own.editsNetworkFile():
		return "the seed's data refers to the network file " + networkFile + ", so cloud-init is not told to rewrite that file at each boot"
	}
	return ""
}

// SetsUpdates reports whether the data itself decides when cloud-init applies the network.
func SetsUpdates(f Files) bool { return ownDataOf(f).sets("updates") }

// networkEdits match, by a name for messages, what changes or deletes the configuration that cloud-init has written. A file or
// a profile beside it is not rewritten.
var networkEdits = []struct {
	name    string
	pattern *lazyregexp.Regexp
}{
	{"nmcli", lazyregexp.New(`\bnmcli\W+(\w+\W+)?c\w*\W+(mod|del|edit)\w*\W+(id\W+)?(cloud-init|System\b|(eth|ens)\d+[^\w.-])|\bnmcli\W+c\w*\W+(mod|del)\w*\s+"?\$`)},
	{"netplan set", lazyregexp.New(`\bnetplan\W+set\b`)},
	{"the files in /etc/netplan", lazyregexp.New(changesFile + `/etc/netplan/\*`)},
	{"the files in /etc/network/interfaces.d", lazyregexp.New(changesFile + `/etc/network/interfaces\.d/\*`)},
	{"the profiles of NetworkManager", lazyregexp.New(`system-connections/cloud-init-|` + changesFile + `/etc/NetworkManager/system-connections/\*`)},
	{"the files in /etc/sysconfig/network-scripts", lazyregexp.New(changesFile + ifcfg + `|(>|\bpath)\W*` + ifcfg + `eth0[^\w.:-]`)},
}

const (
	// changesFile matches a command up to the name of a file that it deletes, moves away or edits.
	changesFile = `\b(rm\b[^;&|\n]*|mv\W+(-\w+\W+)?|sed\b.*\W-\w*i.*)`
	ifcfg       = `/etc/sysconfig/network-scripts/ifcfg-`
)

// harmlessLines matches comments, and a netplan set that writes a file of its own.
var harmlessLines = lazyregexp.New(`(?m)^\s*#.*|\bnetplan\W+set\b.*--origin-hint`)

// UndoneNetworkEdit names the way in which the data changes a network that cloud-init rewrites at each boot, or returns "".
func UndoneNetworkEdit(f Files) string {
	if SystemOf(f.UserData) != CloudInit {
		return ""
	}
	if WhyNetworkStays(f, false) != "" || DisablesNetwork(f) || SetsUpdates(f) {
		return ""
	}
	if root, err := mapping(f.NetworkConfig); err == nil && isDisabled(cmp.Or(valueOf(root, "network"), root)) {
		return ""
	}
	text := harmlessLines.ReplaceAllString(strings.Join(ownDataOf(f).texts, "\n"), "") + "\n"
	for _, edit := range networkEdits {
		if edit.pattern.MatchString(text) {
			return edit.name
		}
	}
	return ""
}

var disabledNetwork = lazyregexp.New(`network\W+(n\W+)?config\W+disabled`) // The n is that of an escaped line break.

// DisablesNetwork reports whether the data writes a file that turns off cloud-init's configuration of
// the network. That file outlasts the data and the instance.
func DisablesNetwork(f Files) bool {
	return slices.ContainsFunc(ownDataOf(f).texts, func(text string) bool {
		return strings.Contains(text, "cloud.cfg.d") && disabledNetwork.MatchString(text)
	})
}

func hasBootEvent(updates *yaml.Node) (found bool) {
	walk(updates, nil, func(node, _ *yaml.Node) { found = found || node.Value == "boot" || node.Value == "boot-legacy" })
	return found
}

// ownData is the vendor data and the user data that the user has given.
type ownData struct{ inspection }

func ownDataOf(f Files) *ownData {
	own := &ownData{}
	for _, content := range []string{f.VendorData, f.UserData} {
		in := inspectUserData(content)
		own.configs, own.templates = append(own.configs, in.configs...), append(own.templates, in.templates...)
		own.texts, own.includes = append(own.texts, in.texts...), own.includes || in.includes
	}
	return own
}

// value returns the value of a top-level key that takes effect, or nil.
func (o *ownData) value(key string) *yaml.Node {
	for _, config := range slices.Backward(o.configs) {
		if value := valueOf(config, key); value != nil {
			return value
		}
	}
	return nil
}

// sets reports whether a cloud-config, or a template of one, has one of the top-level keys.
func (o *ownData) sets(keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool {
		return o.value(key) != nil || slices.ContainsFunc(o.templates, func(template partText) bool {
			return strings.Contains(template.text, "\n"+key+":") || strings.Contains(template.text, "\n\""+key+"\":")
		})
	})
}

// editsNetworkFile reports whether the data refers to the [networkFile]. The SSH server has a file
// of the same name in another directory.
func (o *ownData) editsNetworkFile() bool {
	return slices.ContainsFunc(o.texts, func(text string) bool {
		return strings.Contains(text, "netplan/"+networkFile) || strings.Contains(text, "interfaces.d/"+networkFile)
	})
}

// replaces reports whether write_files writes all of a file.
func (o *ownData) replaces(path string) bool {
	files := o.value("write_files")
	return files != nil && slices.ContainsFunc(files.Content, func(entry *yaml.Node) bool {
		return textOf(entry, "path") == path && slices.Contains([]string{"", "false", "no"}, strings.ToLower(textOf(entry, "append")))
	})
}
