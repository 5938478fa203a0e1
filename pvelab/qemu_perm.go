package pvelab

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// optionGroups maps each privilege to the options it covers, as PVE groups them.
var optionGroups = map[string]string{
	"VM.Config.CPU":     "cores cpu runningcpu cpulimit cpuunits numa smp sockets vcpus",
	"VM.Config.Memory":  "memory balloon shares allow-ksm",
	"VM.Config.HWType":  "acpi hotplug kvm machine runningmachine scsihw smbios1 tablet vga watchdog audio0 rng0",
	"VM.Config.Options": "agent autostart bios description keyboard localtime migrate_downtime migrate_speed name onboot ostype protection reboot startdate startup tdf template",
	"VM.PowerMgmt":      "freeze",
	"VM.Config.Disk":    "boot bootdisk vmstatestorage",
}

const cloudInitOptions = "cicustom cipassword citype ciuser ciupgrade nameserver searchdomain sshkeys"

var optionPrivilege = func() map[string]string {
	out := map[string]string{}
	for priv, names := range optionGroups {
		for name := range strings.FieldsSeq(names) {
			out[name] = priv
		}
	}
	return out
}()

var (
	isCloudInitOption = func() map[string]bool {
		out := map[string]bool{}
		for name := range strings.FieldsSeq(cloudInitOptions) {
			out[name] = true
		}
		return out
	}()
	ipconfigRE = regexp.MustCompile(`^ipconfig\d+$`)
	numaRE     = regexp.MustCompile(`^numa\d+$`)
	// checkedByValue matches the options whose required privileges depend on their value.
	checkedByValue = regexp.MustCompile(`^(?:unused|serial|usb|hostpci|virtiofs)\d+$`)
)

// optionExists reports whether PVE has an option with that name.
func optionExists(key string) bool {
	if guestconf.IsDriveSlot(key) || guestconf.IsNet(key) || optionPrivilege[key] != "" || isCloudInitOption[key] {
		return true
	}
	if ipconfigRE.MatchString(key) || numaRE.MatchString(key) || checkedByValue.MatchString(key) {
		return true
	}
	return otherOptions[key]
}

// otherOptions are root-only or internal to PVE.
var otherOptions = map[string]bool{
	"affinity": true, "amd-sev": true, "arch": true, "args": true, "hookscript": true, "hugepages": true,
	"intel-tdx": true, "ivshmem": true, "keephugepages": true, "lock": true, "meta": true, "parent": true,
	"running-nets-host-mtu": true, "snaptime": true, "spice_enhancements": true, "tags": true,
	"vmgenid": true, "vmstate": true, "parallel0": true, "parallel1": true, "parallel2": true,
}

// checkOptions checks the privilege for each option, in order. Options that no privilege covers are
// root-only, and denied even to root's tokens.
func (c *call) checkOptions(vmid int, pool string, keys []string) error {
	if c.isRootPassword() {
		return nil
	}
	for _, key := range keys {
		if err := c.checkOption(vmid, pool, key); err != nil {
			return err
		}
	}
	return nil
}

func (c *call) checkOption(vmid int, pool, key string) error {
	switch priv := optionPrivilege[key]; {
	case guestconf.IsDriveSlot(key) || key == "tags" || checkedByValue.MatchString(key):
		return nil
	case numaRE.MatchString(key):
		return c.requireVM(vmid, pool, "VM.Config.CPU")
	case priv != "":
		if err := c.requireVM(vmid, pool, priv); err != nil || key != "startup" {
			return err
		}
		// The startup order affects the host's behavior.
		return c.require("/", "Sys.Modify")
	case guestconf.IsNet(key):
		return c.requireVM(vmid, pool, "VM.Config.Network")
	case isCloudInitOption[key] || ipconfigRE.MatchString(key):
		if isDNS := key == "nameserver" || key == "searchdomain"; !isDNS && c.lab.hasCloudInitPrivileges() {
			return c.requireVM(vmid, pool, "VM.Config.Cloudinit")
		}
		return c.requireAnyVM(vmid, pool, "VM.Config.Cloudinit", "VM.Config.Network")
	case key == "vmstate":
		return c.requireVM(vmid, pool, "VM.Config.Disk", "VM.PowerMgmt")
	}
	return fail("only root can set '%s' config", key)
}

// checkDevice checks the privileges that the value of a serial, usb, hostpci, virtiofs or rng0
// option requires.
func (c *call) checkDevice(vmid int, pool, key, value string) error {
	if c.isRootPassword() {
		return nil
	}
	switch strings.TrimRight(key, "0123456789") {
	case "usb":
		return c.checkUSB(vmid, pool, key, guestconf.ParseProps(value, "host"))
	case "hostpci":
		return c.checkPCI(vmid, pool, key, guestconf.ParseProps(value, "host"))
	case "virtiofs":
		if err := c.requireVM(vmid, pool, "VM.Config.Disk"); err != nil {
			return err
		}
		return c.require("/mapping/dir/"+guestconf.ParseProps(value, "dirid")["dirid"], "Mapping.Use")
	case "rng":
		if err := c.requireVM(vmid, pool, "VM.Config.HWType"); err != nil {
			return err
		}
		if guestconf.ParseProps(value, "source")["source"] == "/dev/hwrng" {
			return c.require("/mapping/hwrng", "Mapping.Use")
		}
	}
	return nil
}

func (c *call) checkUSB(vmid int, pool, key string, device guestconf.Props) error {
	if err := c.requireVM(vmid, pool, "VM.Config.HWType"); err != nil {
		return err
	}
	switch {
	case strings.EqualFold(device["host"], "spice"):
		return nil
	case device["host"] != "":
		return fail("only root can set '%s' config for real devices", key)
	case device["mapping"] != "":
		return c.require("/mapping/usb/"+device["mapping"], "Mapping.Use")
	}
	return fail("either 'host' or 'mapping' must be set.")
}

func (c *call) checkPCI(vmid int, pool, key string, device guestconf.Props) error {
	switch {
	case device["host"] != "":
		return fail("only root can set '%s' config for non-mapped devices", key)
	case device["mapping"] == "":
		return fail("either 'host' or 'mapping' must be set.")
	}
	if err := c.require("/mapping/pci/"+device["mapping"], "Mapping.Use"); err != nil {
		return err
	}
	return c.requireVM(vmid, pool, "VM.Config.HWType")
}

// checkDrive checks the privileges for changing a slot with this value.
func (c *call) checkDrive(vmid int, value string) error {
	switch d := guestconf.ParseDrive(value); {
	case d.IsCloudInit():
		return c.requireVM(vmid, "", "VM.Config.Cloudinit", "VM.Config.CDROM")
	case d.IsCDROM():
		return c.requireVM(vmid, "", "VM.Config.CDROM")
	default:
		return c.requireVM(vmid, "", "VM.Config.Disk")
	}
}

// checkBridges checks that the caller may use every NIC's bridge, or its VLANs on that bridge.
func (c *call) checkBridges(conf guestConfig) error {
	if c.isRootPassword() {
		return nil
	}
	for _, key := range sortedKeys(conf) {
		if !guestconf.IsNet(key) {
			continue
		}
		if err := c.checkBridge(guestconf.ParseNIC(conf[key])); err != nil {
			return err
		}
	}
	return nil
}

func (c *call) checkBridge(n guestconf.NIC) error {
	bridge := n["bridge"]
	if bridge == "" {
		if c.lab.has(nicsWithoutBridge) {
			return nil
		}
		return fail("no sdn vnet ID specified")
	}
	zones := []string{c.lab.zoneOf(bridge)}
	if c.lab.has(bothZonesChecked) {
		zones = append(zones, orDefault(c.lab.objectFile(vnetsFile).byID[bridge].str("zone"), "localnetwork"))
	}
	for _, zone := range slices.Sorted(slices.Values(zones)) {
		if err := c.checkVLANs("/sdn/zones/"+zone+"/"+bridge, n); err != nil {
			return err
		}
	}
	return nil
}

// checkVLANs checks the privilege for a device on the ACL path of its bridge.
func (c *call) checkVLANs(path string, n guestconf.NIC) error {
	tags := guestconf.TrunkTags(n["trunks"])
	if n["tag"] != "" {
		tags = append([]string{n["tag"]}, tags...)
	} else if len(tags) > 0 && c.lab.has(trunksUseVLAN1) {
		tags = append(tags, "1")
	}
	if len(tags) == 0 {
		return c.require(path, "SDN.Use")
	}
	for _, tag := range tags {
		if err := c.require(path+"/"+tag, "SDN.Use"); err != nil {
			return err
		}
	}
	return nil
}

// checkStorageAccess checks the storage privileges that the drives of a change require. A drive
// without a storage uses defaultStorage.
func (c *call) checkStorageAccess(vmid int, conf guestConfig, defaultStorage string) error {
	for _, key := range conf.drives() {
		if err := c.checkDriveStorage(vmid, key, guestconf.ParseDrive(conf[key]), defaultStorage); err != nil {
			return err
		}
	}
	for _, key := range sortedKeys(conf) {
		if strings.HasPrefix(key, "unused") {
			if err := c.useVolume(vmid, guestconf.ParseDrive(conf[key]).File(), "images"); err != nil {
				return err
			}
		}
	}
	if storage := conf["vmstatestorage"]; storage != "" {
		if err := c.require("/storage/"+storage, "Datastore.AllocateSpace"); err != nil {
			return err
		}
	}
	return c.checkSnippets(vmid, conf["cicustom"])
}

// checkSnippets checks that the caller may use the snippets in cicustom.
func (c *call) checkSnippets(vmid int, cicustom string) error {
	if cicustom == "" || !c.lab.hasCloudInitPrivileges() {
		return nil
	}
	for _, volid := range slices.Sorted(maps.Values(guestconf.ParseProps(cicustom, "user"))) {
		if err := c.useVolume(vmid, volid, "snippets"); err != nil {
			return err
		}
	}
	return nil
}

func (c *call) checkDriveStorage(vmid int, key string, d guestconf.Drive, defaultStorage string) error {
	_, name, _ := guestconf.VolumeParts(d.File())
	storage, _, isNew := d.NewDisk()
	switch {
	case d.File() == "" || d.File() == "none" || d.File() == "cloudinit" || name == "cloudinit":
		return nil
	case d.IsCDROM() && d.File() == "cdrom":
		return c.require("/", "Sys.Console")
	case isNew && !d.IsCDROM():
		if err := c.checkNewDisk(orDefault(storage, defaultStorage)); err != nil {
			return err
		}
	default:
		if err := c.useVolume(vmid, d.File(), ""); err != nil {
			return err
		}
		if v, err := c.lab.parseVolume(d.File()); err == nil && v.content != "images" && v.content != "iso" {
			return badParams(map[string]string{key: "content type needs to be 'images' or 'iso'"})
		}
	}
	if source := d["import-from"]; source != "" {
		return c.checkImport(vmid, key, source)
	}
	return nil
}

func (c *call) checkNewDisk(storage string) error {
	if storage == "" {
		return fail("no storage ID specified (and no default storage)")
	}
	if err := c.require("/storage/"+storage, "Datastore.AllocateSpace"); err != nil {
		return err
	}
	s, err := c.lab.storageConfig(storage)
	if err != nil {
		return err
	}
	if !s.allows("images") {
		text := fmt.Sprintf("storage '%s' does not support vm images", storage)
		return badParams(map[string]string{"storage": text})
	}
	return nil
}

func (c *call) checkImport(vmid int, key, source string) error {
	if _, _, ok := guestconf.VolumeParts(source); !ok {
		return c.useVolume(vmid, source, "")
	}
	v, err := c.lab.parseVolume(source)
	if err != nil {
		return err
	}
	if v.content != "images" && v.content != "import" {
		text := fmt.Sprintf("%s has wrong type '%s' - needs to be 'images' or 'import'", source, v.content)
		return badParams(map[string]string{key: text})
	}
	if v.format == "ova" || v.format == "ovf" {
		return fail("volume '%s' - not a QEMU image format '%s'", source, v.format)
	}
	if v.archive != "" {
		if err := c.checkWorkingStorage(key, v); err != nil {
			return err
		}
	}
	if v.vmid != 0 {
		return c.require(guestPath(v.vmid), "VM.Clone")
	}
	return c.useVolume(vmid, source, "")
}

// useVolume checks that the caller may use an existing volume. If content is set, the volume must
// have that content type.
func (c *call) useVolume(vmid int, volid, content string) error {
	storage, _, ok := guestconf.VolumeParts(volid)
	if !ok {
		if c.isRootPassword() {
			return nil
		}
		return fail("Only root can pass arbitrary filesystem paths.%s", c.lab.perlLine("Storage.pm", lineAnyPath))
	}
	v, err := c.lab.parseVolume(volid)
	if err != nil {
		return err
	}
	if content != "" && v.content != content {
		return fail("unable to use volume %s - content type needs to be '%s'", volid, content)
	}
	if content == "snippets" && !c.can("/storage/"+storage, "Datastore.Allocate") {
		return c.require("/storage/"+storage, "Datastore.AllocateSpace")
	}
	return c.checkVolumeAccess(vmid, volid)
}
