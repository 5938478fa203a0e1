package pvelab

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/kdomanski/iso9660"
	"go.yaml.in/yaml/v4"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// guestSeed is what cloud-init read at boot from the NoCloud seed in a guest's CD-ROM drive.
type guestSeed struct {
	instanceData
	// metaKeys are the SSH keys in the meta data. firstKeys are those in the provider's boothook, or nil without one.
	metaKeys, firstKeys []string
	// host is the hostname that the seed sets, if any.
	host string
	// updatesNetwork is set if its data asks for the network at each boot, and networkDisabled if
	// cloud-init is to leave the network alone.
	updatesNetwork, networkDisabled bool
	// otherSystem is set if the user data is not for cloud-init. Like Talos, the guest then takes the
	// network at each boot.
	otherSystem bool
	// isSkipped is set if cloud-init is disabled, and has read nothing. devices is then the network that it has left.
	isSkipped bool
	// devices is nil if the seed has no network configuration.
	devices []seedDevice
	// errors are the errors that cloud-init reports.
	errors []string
	// userData is the file user-data, without its compression.
	userData string
	// slot is the seed's drive.
	slot string
	// customizes is set if the seed customizes a template, and scriptFails if its commands fail.
	customizes, scriptFails bool
	// signal is the size of the reads with which the guest tells the outcome, or 0. signals is
	// their number, once the seed is ejected.
	signal, signals int64
	ejected         bool
}

// seedLabels are the volume labels that cloud-init looks for.
var seedLabels = []string{"cidata", "CIDATA"}

// readSeed reads the seed in one of a guest's CD-ROM drives, as cloud-init does. It returns nil if
// there is none.
func (l *Lab) readSeed(g *guest) *guestSeed {
	for _, slot := range g.conf.drives() {
		drive := guestconf.ParseDrive(g.conf[slot])
		if drive["media"] != "cdrom" {
			continue
		}
		v, err := l.volume(g.node, drive.File())
		if err != nil || v.data == nil {
			continue
		}
		if files := seedFiles(v.data); files != nil {
			seed := applySeed(files)
			seed.slot, seed.customizes, seed.scriptFails = slot, strings.Contains(files["vendor-data"], finishProgram), scriptFails(files["user-data"])
			seed.userData = unpacked(files["user-data"])
			return seed
		}
	}
	return nil
}

// seedFiles returns the files in the root of an image, or nil if the image is not labeled as a
// seed.
func seedFiles(data []byte) map[string]string {
	image, err := iso9660.OpenImage(bytes.NewReader(data))
	if err != nil {
		return nil
	}
	label, err := image.Label()
	if err != nil || !slices.Contains(seedLabels, strings.TrimRight(label, " ")) {
		return nil
	}
	root, err := image.RootDir()
	if err != nil {
		return nil
	}
	children, err := root.GetChildren()
	if err != nil {
		return nil
	}
	files := map[string]string{}
	for _, child := range children {
		content, err := io.ReadAll(child.Reader())
		if err != nil {
			return nil
		}
		name, _, _ := strings.Cut(child.Name(), ";")
		files[name] = string(content)
	}
	return files
}

// applySeed does what cloud-init does at boot. It recognizes a seed only if it has user data,
// metadata and an instance ID.
func applySeed(files map[string]string) *guestSeed {
	s := &guestSeed{}
	_, hasUser := files["user-data"]
	meta, hasMeta := files["meta-data"]
	if !hasUser || !hasMeta {
		s.errors = append(s.errors, "No datasource found: the seed lacks user-data or meta-data")
		return s
	}
	var about struct {
		InstanceID string    `yaml:"instance-id"`
		HostName   string    `yaml:"local-hostname"`
		Keys       yaml.Node `yaml:"public-keys"`
	}
	if err := yaml.Unmarshal([]byte(meta), &about); err != nil || about.InstanceID == "" {
		s.errors = append(s.errors, "No datasource found: failed loading meta-data")
		return s
	}
	s.instance, s.host = about.InstanceID, about.HostName
	s.network(files["network-config"])
	_ = about.Keys.Decode(&s.metaKeys) // The lab reads only a list.
	s.keys = slices.Clone(s.metaKeys)
	for _, name := range []string{"vendor-data", "user-data"} {
		if name == "vendor-data" && disablesVendorData(unpacked(files["user-data"])) {
			continue
		}
		for _, part := range mimeParts(unpacked(files[name])) {
			s.config(name, part)
		}
	}
	return s
}

// unpacked returns what gzip has compressed. Like cloud-init, it returns any other data as it is.
func unpacked(data string) string {
	const limit = 64 << 20
	r, err := gzip.NewReader(strings.NewReader(data))
	if err != nil {
		return data
	}
	content, err := io.ReadAll(io.LimitReader(r, limit))
	if err != nil {
		return data
	}
	return string(content)
}

// cloudConfig has the keys of a cloud-config that decide what happens once, and what at each boot.
type cloudConfig struct {
	Updates        *struct{ Network struct{ When []string } }
	User           struct{ Name string }
	Keys           []string                `yaml:"ssh_authorized_keys"`
	DeleteHostKeys *bool                   `yaml:"ssh_deletekeys"`
	VendorData     struct{ Enabled *bool } `yaml:"vendor_data"`
	Files          []struct{ Path string } `yaml:"write_files"`
}

func parseCloudConfig(content string) (config cloudConfig) {
	_ = yaml.Unmarshal([]byte(content), &config) // A value in another form is left out.
	return config
}

func disablesVendorData(userData string) bool {
	enabled := parseCloudConfig(userData).VendorData.Enabled
	return enabled != nil && !*enabled
}

// config applies a cloud-config. Invalid YAML is recorded as an error and changes nothing else.
func (s *guestSeed) config(what, content string) {
	content = strings.TrimSpace(content)
	if _, rest, isKeysHook := strings.Cut(content, "\nFIRST_KEYS = "); isKeysHook {
		_ = json.NewDecoder(strings.NewReader(rest)).Decode(&s.firstKeys) // Any other script has no effect.
	}
	if content == "" || strings.HasPrefix(content, "#!") {
		return
	}
	if !strings.HasPrefix(content, "#cloud-config") || strings.HasPrefix(content, "#cloud-config-") {
		if !strings.HasPrefix(content, "#") && !strings.Contains(content, "MIME-Version:") {
			s.errors = append(s.errors, fmt.Sprintf("Unhandled non-multipart (text/x-not-multipart) userdata in %s", what))
			s.otherSystem = !strings.HasPrefix(content, "\x1f\x8b") // Damaged gzip is still meant for cloud-init.
		}
		return
	}
	var config map[string]any
	if err := yaml.Unmarshal([]byte(content), &config); err != nil {
		s.errors = append(s.errors, fmt.Sprintf("Failed loading yaml blob in %s: %v", what, err))
		return
	}
	for _, key := range []string{"fqdn", "hostname"} {
		if name, ok := config[key].(string); ok {
			s.host, _, _ = strings.Cut(name, ".")
		}
	}
	known := parseCloudConfig(content)
	s.user, s.keys = orDefault(known.User.Name, s.user), append(s.keys, known.Keys...)
	for _, file := range known.Files {
		s.disablesCloudInit = s.disablesCloudInit || file.Path == cloudInitDisabledFile
	}
	if known.Updates != nil {
		s.updatesNetwork = slices.Contains(known.Updates.Network.When, "boot")
	}
	if known.DeleteHostKeys != nil {
		s.keepsHostKeys = !*known.DeleteHostKeys
	}
}

// seedNetwork is a network configuration of version 1 or 2.
type seedNetwork struct {
	Network   *seedNetwork
	Version   int
	Ethernets map[string]struct {
		Match     struct{ MACAddress, Name, Driver string }
		Addresses []string
		DHCP4     bool
		DHCP6     bool
		AcceptRA  bool `yaml:"accept-ra"`
	}
	Config []struct {
		Type, Name string
		MACAddress string `yaml:"mac_address"`
		Subnets    []struct{ Type, Address, Netmask string }
	}
}

func (s *guestSeed) network(content string) {
	if content == "" {
		return
	}
	var off struct {
		Config  string
		Network struct{ Config string }
	}
	if yaml.Unmarshal([]byte(content), &off) == nil && (off.Config == "disabled" || off.Network.Config == "disabled") {
		s.networkDisabled = true
		return
	}
	var n seedNetwork
	if err := yaml.Unmarshal([]byte(content), &n); err != nil {
		s.errors = append(s.errors, fmt.Sprintf("Failed loading yaml blob in network-config: %v", err))
		return
	}
	if n.Network != nil {
		n = *n.Network
	}
	s.devices = []seedDevice{}
	for _, id := range sortedKeys(n.Ethernets) {
		ethernet := n.Ethernets[id]
		device := seedDevice{mac: ethernet.Match.MACAddress, name: ethernet.Match.Name, driver: ethernet.Match.Driver, addresses: ethernet.Addresses}
		if device.mac+device.name+device.driver == "" {
			device.name = id
		}
		if ethernet.DHCP4 {
			device.addresses = append(device.addresses, byDHCP)
		}
		if ethernet.DHCP6 {
			device.addresses = append(device.addresses, byDHCP6)
		}
		if ethernet.AcceptRA && !ethernet.DHCP6 {
			device.addresses = append(device.addresses, bySLAAC)
		}
		s.devices = append(s.devices, device)
	}
	for _, entry := range n.Config {
		device := seedDevice{mac: entry.MACAddress}
		if device.mac == "" {
			device.name = entry.Name
		}
		for _, subnet := range entry.Subnets {
			address := subnet.Address
			if mask := net.ParseIP(subnet.Netmask).To4(); mask != nil && !strings.Contains(address, "/") {
				bits, _ := net.IPMask(mask).Size()
				address = fmt.Sprintf("%s/%d", address, bits)
			}
			switch subnet.Type {
			case "dhcp", "dhcp4":
				address = byDHCP
			case "dhcp6", "ipv6_dhcpv6-stateful":
				address = byDHCP6
			case "ipv6_slaac", "ipv6_dhcpv6-stateless":
				address = bySLAAC
			}
			device.addresses = append(device.addresses, address)
		}
		s.devices = append(s.devices, device)
	}
}

// seedDevice assigns addresses, in the forms of [resolveAddress], to the NICs that match all of its
// criteria. Name and driver are shell patterns.
type seedDevice struct {
	mac, name, driver string
	addresses         []string
}

// matches reports whether d applies to the VM's netN. The lab does not know the interface's name in
// the guest, so any of the usual names matches.
func (d seedDevice) matches(n int, dev guestconf.NIC) bool {
	fits := func(pattern string, names ...string) bool {
		return pattern == "" || slices.ContainsFunc(names, func(name string) bool {
			ok, _ := path.Match(pattern, name) // A malformed pattern matches nothing.
			return ok
		})
	}
	const firstSlot = 18
	return (d.mac == "" || strings.EqualFold(d.mac, dev["macaddr"])) && fits(d.driver, dev["model"], dev["model"]+"_net") &&
		fits(d.name, indexed("eth", n), indexed("ens", firstSlot+n), indexed("enp0s", firstSlot+n), indexed("enp6s", firstSlot+n))
}

// addressesOf returns the addresses that the seed assigns to the VM's netN.
func (s *guestSeed) addressesOf(n int, dev guestconf.NIC) []netip.Prefix {
	if s.devices == nil {
		lease, _ := resolveAddress(byDHCP, dev)
		return []netip.Prefix{lease}
	}
	var list []netip.Prefix
	for _, device := range s.devices {
		if !device.matches(n, dev) {
			continue
		}
		for _, text := range device.addresses {
			if address, ok := resolveAddress(text, dev); ok && !slices.Contains(list, address) {
				list = append(list, address)
			}
		}
	}
	return list
}

// bootSeed runs cloud-init on the seed of a booting guest, and writes cloud-init's result files for
// the agent to read.
func (l *Lab) bootSeed(g *guest) {
	if l.withoutCloudInit[g.vmid] || g.run.isUnbootable {
		g.run.image, g.run.seed = nil, nil
		return
	}
	if _, isDisabled := g.run.system.files[cloudInitDisabledFile]; isDisabled {
		g.run.image, g.run.seed = nil, &guestSeed{isSkipped: true, devices: g.run.system.cloudInit.devices}
		return
	}
	if g.run.image != nil {
		g.runDrive() // PVE's own cloud-init drive takes precedence.
		return
	}
	seed := l.readSeed(g)
	g.run.seed = seed
	if seed == nil {
		return
	}
	l.beginCustomization(g, seed)
	g.runSeed(seed)
	if seed.host != "" {
		g.run.host = seed.host
	}
	complaints := seed.errors
	if complaints == nil {
		complaints = []string{}
	}
	result, err := json.Marshal(map[string]any{"v1": map[string]any{
		"datasource": "DataSourceNoCloud [seed=/dev/sr0][dsmode=net]", "errors": complaints,
	}})
	if err != nil {
		return
	}
	g.run.files["/run/cloud-init/result.json"] = result
	g.run.files["/var/lib/cloud/data/instance-id"] = []byte(seed.instance + "\n")
}
