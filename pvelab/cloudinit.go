package pvelab

import (
	"crypto/sha1"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

func (l *Lab) routeCloudInit(base string) {
	l.handle("GET", base, cloudInitPending)
	l.handle("PUT", base, cloudInitRegenerate)
	l.handle("GET", base+"/dump", cloudInitDump)
}

// recordImage tracks whether an option differs from the value that the guest's cloud-init image was
// generated with. A nil value is a deletion.
func (g *guest) recordImage(key string, value *string) {
	if !isCloudInitOption[key] && !ipconfigRE.MatchString(key) && key != "name" && !guestconf.IsNet(key) {
		return
	}
	old, had := g.conf[key]
	recorded, known := g.imageValues[key]
	switch {
	case value == nil && !had:
	case value == nil && g.imageAdded[key]:
		delete(g.imageAdded, key)
	case value == nil && !known:
		g.imageValues[key] = old
	case value != nil && known && *value == recorded:
		delete(g.imageValues, key)
		delete(g.imageAdded, key)
	case value != nil && !known && !g.imageAdded[key]:
		if had {
			g.imageValues[key] = old
		} else {
			g.imageAdded[key] = true
		}
	}
}

func (g *guest) imageIsStale() bool { return len(g.imageValues)+len(g.imageAdded) > 0 }

// cloudInitPending lists each option's value in the current image and its pending value.
func cloudInitPending(c *call) (any, error) {
	g, err := c.vm()
	if err != nil {
		return nil, err
	}
	list := []map[string]any{}
	for _, key := range sortedKeys(g.imageAdded) {
		list = append(list, map[string]any{"key": key, "pending": shownValue(key, g.conf[key])})
	}
	for key := range strings.FieldsSeq(cloudInitOptions) {
		value := g.conf[key]
		if value == "" || value == "0" || g.imageAdded[key] {
			continue
		}
		item := map[string]any{"key": key, "value": shownValue(key, value)}
		if old := g.imageValues[key]; old != "" {
			item["value"], item["pending"] = shownValue(key, old), shownValue(key, value)
		}
		list = append(list, item)
	}
	for _, key := range sortedKeys(g.imageValues) {
		if g.conf[key] == "" {
			list = append(list, map[string]any{"key": key, "delete": 1})
		}
	}
	return list, nil
}

func shownValue(key, value string) any {
	if key == "cipassword" {
		return maskedPassword
	}
	return optionValue(key, value)
}

func cloudInitRegenerate(c *call) (any, error) {
	vmid := c.params.integer("vmid")
	return nil, c.withLock(vmid, func() error {
		g, err := c.vm()
		if err != nil {
			return err
		}
		if err := g.checkLock(); err != nil {
			return err
		}
		return c.lab.regenerateImage(g)
	})
}

// regenerateImage regenerates the cloud-init image and inserts it into the drive. The guest reads
// it at its next boot.
func (l *Lab) regenerateImage(g *guest) error {
	if g.conf.cloudInitSlot("") == "" {
		return nil
	}
	return l.generateImage(g)
}

// generateImage generates the cloud-init image. It fails if a snippet in cicustom is missing.
func (l *Lab) generateImage(g *guest) error {
	for _, volid := range guestconf.ParseProps(strings.TrimSpace(g.conf["cicustom"]), "user") {
		name, err := l.parseVolume(volid)
		if err != nil {
			return err
		}
		if name.content != "snippets" {
			return fail("%s is not in the snippets directory", volid)
		}
		if _, err := l.volume(g.node, volid); err != nil {
			return err
		}
	}
	if err := l.recreateCloudInitVolume(g); err != nil {
		return err
	}
	g.imageValues, g.imageAdded = guestConfig{}, map[string]bool{}
	g.image = guestConfig{"name": g.name(), imageInstance: l.driveInstance(g)}
	for key, value := range g.conf {
		if isCloudInitOption[key] || ipconfigRE.MatchString(key) {
			g.image[key] = value
		}
	}
	return nil
}

// recreateCloudInitVolume allocates the volume of a cloud-init drive if it is missing, as after a
// rollback to a time before the drive was removed.
func (l *Lab) recreateCloudInitVolume(g *guest) error {
	volid := guestconf.ParseDrive(g.conf[g.conf.cloudInitSlot("")]).File()
	storageID, name, isVolume := guestconf.VolumeParts(volid)
	if _, missing := l.volume(g.node, volid); !isVolume || missing == nil {
		return nil
	}
	s, err := l.storage(g.node, storageID)
	if err != nil {
		return err
	}
	_, err = s.alloc(g.node, g.vmid, orDefault(strings.TrimPrefix(path.Ext(name), "."), "raw"), path.Base(name), cloudInitDiskSize)
	return err
}

// bootSystem boots the guest OS, which reads its drives. A reset does not regenerate the cloud-init
// image, so the OS reads the existing one.
func (l *Lab) bootSystem(g *guest) {
	g.run.booted, g.run.image = l.clock.Now(), nil
	if g.conf.cloudInitSlot("") != "" {
		g.run.image = maps.Clone(g.image)
	}
	g.run.host = orDefault(g.run.image["name"], g.name())
	g.run.system, g.run.isUnbootable = l.systemOf(g), !l.findsSystem(g)
	clear(g.run.execs)
	l.bootSeed(g)
	l.crashIfFaulty(g)
}

func cloudInitDump(c *call) (any, error) {
	g, err := c.vm()
	if err != nil {
		return nil, err
	}
	user := g.userData(!c.can(guestPath(g.vmid), "VM.Config.Cloudinit"))
	network := c.lab.networkConfig(g)
	switch c.params.str("type") {
	case "user":
		return user, nil
	case "network":
		return network, nil
	}
	if g.conf["cipassword"] != "" && c.lab.has(guardedMetaData) {
		if err := c.require(guestPath(g.vmid), "VM.Config.Cloudinit"); err != nil {
			return nil, err
		}
	}
	sum := sha1.Sum([]byte(g.userData(false) + network))
	id := hex.EncodeToString(sum[:])
	if g.imageFormat() == "nocloud" {
		return fmt.Sprintf("instance-id: %s\n", id), nil
	}
	return fmt.Sprintf("{\n     \"uuid\": \"%s\",\n     \"network_config\": { \"content_path\": \"/content/0000\" }\n}\n", id), nil
}

func (g *guest) imageFormat() string {
	if format := g.conf["citype"]; format != "" {
		return format
	}
	if isWindows(g.conf["ostype"]) {
		return "configdrive2"
	}
	return "nocloud"
}

func (g *guest) userData(masked bool) string {
	host := orDefault(g.conf["name"], fmt.Sprintf("VM%d", g.vmid))
	fqdn := host
	if short, _, ok := strings.Cut(host, "."); ok {
		host = short
	} else if domain := g.conf["searchdomain"]; domain != "" {
		fqdn = host + "." + domain
	}
	var b strings.Builder
	fmt.Fprintf(&b, "#cloud-config\nhostname: %s\nmanage_etc_hosts: true\nfqdn: %s\n", host, fqdn)
	user, hasUser := g.conf["ciuser"]
	if hasUser {
		fmt.Fprintf(&b, "user: %s\n", user)
	}
	if user == "root" {
		b.WriteString("disable_root: False\n")
	}
	if password, ok := g.conf["cipassword"]; ok {
		if masked {
			password = maskedPassword
		}
		fmt.Fprintf(&b, "password: %s\n", password)
	}
	if keys, ok := g.conf["sshkeys"]; ok {
		b.WriteString("ssh_authorized_keys:\n")
		for _, key := range sshKeyLines(keys) {
			fmt.Fprintf(&b, "  - %s\n", key)
		}
	}
	b.WriteString("chpasswd:\n  expire: False\n")
	if user != "root" {
		b.WriteString("users:\n  - default\n")
	}
	if g.conf["ciupgrade"] != "0" {
		b.WriteString("package_upgrade: true\n")
	}
	return b.String()
}

// configuredNICs returns the indices of the NICs that have an ipconfig, sorted by key as in PVE.
func (g *guest) configuredNICs() []string {
	var list []string
	for _, key := range sortedKeys(g.conf) {
		if index, ok := strings.CutPrefix(key, "net"); ok && guestconf.IsNet(key) && g.conf["ipconfig"+index] != "" {
			list = append(list, index)
		}
	}
	return list
}

// ipConfig parses an ipconfigN option, which defaults to DHCP if it has no address.
func (o guestConfig) ipConfig(index string) guestconf.Props {
	p := guestconf.ParseProps(strings.TrimSpace(o["ipconfig"+index]), "ip")
	if p["ip"] == "" && p["ip6"] == "" {
		p["ip"], p["ip6"] = "dhcp", "dhcp"
	}
	return p
}

// networkConfig returns the network data of a VM, which has the DNS settings of its node where the VM has none.
func (l *Lab) networkConfig(g *guest) string {
	node := l.nodes[g.node].nodeSettings
	servers, search := orDefault(g.conf["nameserver"], strings.Join(node.resolvers, " ")), orDefault(g.conf["searchdomain"], node.firstDomain())
	if g.imageFormat() == "nocloud" {
		return g.noCloudNetwork(servers, search)
	}
	return g.debianNetwork(servers, search)
}

func (g *guest) noCloudNetwork(servers, search string) string {
	var b strings.Builder
	b.WriteString("version: 1\nconfig:\n")
	for _, index := range g.configuredNICs() {
		p := g.conf.ipConfig(index)
		mac := strings.ToLower(guestconf.ParseNIC(g.conf["net"+index])["macaddr"])
		fmt.Fprintf(&b, "    - type: physical\n      name: eth%s\n      mac_address: '%s'\n      subnets:\n", index, mac)
		switch ip := p["ip"]; ip {
		case "":
		case "dhcp":
			b.WriteString("      - type: dhcp4\n")
		default:
			addr, mask := cidrParts(ip)
			fmt.Fprintf(&b, "      - type: static\n        address: '%s'\n        netmask: '%s'\n", addr, mask)
			writeIf(&b, "        gateway: '%s'\n", p["gw"])
		}
		switch ip := p["ip6"]; ip {
		case "":
		case "dhcp":
			b.WriteString("      - type: dhcp6\n")
		case "auto":
			b.WriteString("      - type: ipv6_slaac\n")
		default:
			fmt.Fprintf(&b, "      - type: static6\n        address: '%s'\n", ip)
			writeIf(&b, "        gateway: '%s'\n", p["gw6"])
		}
	}
	b.WriteString("    - type: nameserver\n")
	writeList(&b, "      address:\n", servers)
	writeList(&b, "      search:\n", search)
	return b.String()
}

func writeIf(b *strings.Builder, format, value string) {
	if value != "" {
		fmt.Fprintf(b, format, value)
	}
}

func writeList(b *strings.Builder, head, values string) {
	list := strings.Fields(values)
	if len(list) == 0 {
		return
	}
	b.WriteString(head)
	for _, value := range list {
		fmt.Fprintf(b, "      - '%s'\n", value)
	}
}

func (g *guest) debianNetwork(servers, search string) string {
	var b strings.Builder
	b.WriteString("auto lo\niface lo inet loopback\n\n")
	writeIf(&b, "        dns_nameservers %s\n", strings.Join(strings.Fields(servers), " "))
	writeIf(&b, "        dns_search %s\n", strings.Join(strings.Fields(search), " "))
	for _, index := range g.configuredNICs() {
		p, dev := g.conf.ipConfig(index), "eth"+index
		fmt.Fprintf(&b, "auto %s\n", dev)
		switch ip := p["ip"]; ip {
		case "":
		case "dhcp":
			fmt.Fprintf(&b, "iface %s inet dhcp\n", dev)
		default:
			addr, mask := cidrParts(ip)
			fmt.Fprintf(&b, "iface %s inet static\n        address %s\n        netmask %s\n", dev, addr, mask)
			writeIf(&b, "        gateway %s\n", p["gw"])
		}
		switch ip := p["ip6"]; ip {
		case "":
		case "dhcp", "auto":
			fmt.Fprintf(&b, "iface %s inet6 %s\n", dev, ip)
		default:
			addr, bits, _ := strings.Cut(ip, "/")
			fmt.Fprintf(&b, "iface %s inet6 static\n        address %s\n        netmask %s\n", dev, addr, bits)
			writeIf(&b, "        gateway %s\n", p["gw6"])
		}
	}
	return b.String()
}

// cidrParts splits a CIDR into its address and its mask.
func cidrParts(cidr string) (address, mask string) {
	p, err := netip.ParsePrefix(cidr)
	if err != nil {
		return cidr, ""
	}
	return p.Addr().String(), net.IP(net.CIDRMask(p.Bits(), 32)).String()
}

func sshKeyLines(encoded string) []string {
	plain, err := url.PathUnescape(encoded)
	if err != nil {
		plain = encoded
	}
	return slices.DeleteFunc(strings.Split(plain, "\n"), func(line string) bool { return strings.TrimSpace(line) == "" })
}

// checkSSHKeys rejects input that ssh-keygen cannot read as one public key per line.
func checkSSHKeys(encoded string) error {
	for _, line := range sshKeyLines(encoded) {
		fields := strings.Fields(line)
		if strings.HasPrefix(line, "#") || slices.ContainsFunc(fields, func(f string) bool { return isKeyData(f, fields) }) {
			continue
		}
		return fail("SSH public key validation error")
	}
	return nil
}

// isKeyData reports whether field is a base64-encoded public key: a sequence of length-prefixed
// strings, the first of which is the key type named on the line.
func isKeyData(field string, line []string) bool {
	raw, err := base64.StdEncoding.DecodeString(field)
	if err != nil {
		return false
	}
	var parts []string
	for len(raw) >= 4 {
		n := int(binary.BigEndian.Uint32(raw))
		if raw = raw[4:]; n > len(raw) {
			return false
		}
		parts, raw = append(parts, string(raw[:n])), raw[n:]
	}
	return len(raw) == 0 && len(parts) > 1 && slices.Contains(line, parts[0])
}
