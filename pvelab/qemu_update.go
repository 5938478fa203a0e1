package pvelab

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// apply writes the change to [PENDING] and applies whatever can take effect now. If a hotplug
// fails, the change stays pending.
func (ch *configChange) apply(log logger) error {
	g, err := ch.load()
	if err != nil {
		return err
	}
	ch.c.lab.noteChange(g)
	ch.takeReverts(g)
	g.blankPending = false
	modified := map[string]bool{}
	order := bootOrder(g.conf["boot"])
	for _, key := range ch.delete {
		done, err := ch.deleteOption(g, key, log)
		if err != nil {
			return err
		}
		modified[key] = done
		if i := slices.Index(order, key); done && i >= 0 {
			order = slices.Delete(order, i, i+1)
			g.setPending("boot", printBootOrder(order))
			modified["boot"] = true
		}
	}
	for _, key := range ch.c.lab.hashOrder(sortedKeys(ch.set)) {
		modified[key] = true
		if value, ok := g.pending[key]; ok && value == ch.set[key] {
			continue
		}
		if err := ch.setOption(g, key, log); err != nil {
			return err
		}
		if d := guestconf.ParseDrive(ch.set[key]); guestconf.IsDriveSlot(key) && len(order) > 0 && d.IsPlainCDROM() && !slices.Contains(order, key) {
			order = append(order, key)
			g.setPending("boot", printBootOrder(order))
			modified["boot"] = true
		}
	}
	g.roundTripTexts()
	g.dropUsed()
	g.cleanupPending()
	if !g.hasPending() {
		return nil
	}
	return ch.c.applyOrHotplug(g, modified, log)
}

// hashOrder sorts keys into an order that a Perl hash might produce. Keys processed before a
// failing key stay pending.
func (l *Lab) hashOrder(keys []string) []string {
	place := func(key string) int { return slices.Index(append(slices.Clip(l.firstKeys), key), key) }
	slices.SortStableFunc(keys, func(a, b string) int { return place(a) - place(b) })
	return keys
}

// applyOrHotplug applies the pending changes: all of them to a stopped VM, and the hot-pluggable ones to
// a running VM.
func (c *call) applyOrHotplug(g *guest, modified map[string]bool, log logger) error {
	errors := map[string]string{}
	if g.run != nil {
		c.hotplug(g, modified, errors)
		g.dropUsed() // A replaced SATA or IDE disk stays in its slot.
	} else {
		c.lab.applyPending(c, g, errors, log)
	}
	if len(errors) > 0 {
		return badParams(errors)
	}
	return nil
}

func (ch *configChange) takeReverts(g *guest) {
	for key := range ch.revert {
		if value, ok := g.conf[key]; ok {
			ch.set[key] = value
		} else if _, ok := g.pending[key]; ok {
			ch.delete = append(ch.delete, key)
		}
	}
}

// deleteOption marks an option for deletion. It returns false if the option was not set.
func (ch *configChange) deleteOption(g *guest, key string, log logger) (bool, error) {
	value, set := g.conf[key]
	pending, isPending := g.pending[key]
	if !set {
		value = pending
	}
	if !set && !isPending {
		log("cannot delete '%s' - not set in current configuration!", key)
		return false, nil
	}
	if err := ch.mayDelete(g, key, value); err != nil {
		return false, err
	}
	if strings.HasPrefix(key, "unused") { // If this fails, a pending value stays too.
		if err := ch.c.lab.deallocate(ch.c, g, key, guestconf.ParseDrive(value), true); err != nil {
			return false, err
		}
	}
	delete(g.pending, key)
	switch {
	case strings.HasPrefix(key, "unused"), key == "tags":
		delete(g.conf, key)
		return true, nil
	case guestconf.IsDriveSlot(key) && isPending:
		if err := ch.c.lab.registerUnused(g, guestconf.ParseDrive(pending)); err != nil {
			return false, err
		}
	}
	g.setPendingDelete(key, ch.force)
	return true, nil
}

func (ch *configChange) mayDelete(g *guest, key, value string) error {
	c := ch.c
	switch {
	case strings.HasPrefix(key, "unused"):
		if err := g.checkProtection(fmt.Sprintf("can't remove unused disk '%s'", guestconf.ParseDrive(value).File())); err != nil {
			return err
		}
		return c.requireVM(ch.vmid, "", "VM.Config.Disk")
	case guestconf.IsDriveSlot(key):
		if err := g.checkProtection(fmt.Sprintf("can't remove drive '%s'", key)); err != nil {
			return err
		}
		return c.checkDrive(ch.vmid, value)
	case strings.HasPrefix(key, "serial"):
		if value == "socket" {
			return c.requireVM(ch.vmid, "", "VM.Config.HWType")
		}
		if !c.isRootPassword() {
			return fail("only root can delete '%s' config for real devices", key)
		}
		return nil
	case key == "tags":
		return c.checkTags(ch.vmid, value, "")
	case guestconf.IsNet(key):
		return c.checkBridges(guestConfig{key: value})
	}
	return c.checkDevice(ch.vmid, "", key, value)
}

func (ch *configChange) setOption(g *guest, key string, log logger) error {
	value := ch.set[key]
	if old, ok := g.conf[key]; ok {
		if err := ch.mayReplace(key, old); err != nil {
			return err
		}
	}
	switch {
	case guestconf.IsDriveSlot(key):
		return ch.setDrive(g, key, log)
	case strings.HasPrefix(key, "serial"):
		if err := ch.maySerial(key, g.conf[key], value); err != nil {
			return err
		}
	case key == "tags":
		if err := ch.c.checkTags(ch.vmid, g.conf[key], value); err != nil {
			return err
		}
		value = ch.c.lab.uniqueTags(value)
	case key == "cipassword":
		g.conf.set(key, hashedPassword(value, g.conf["ostype"]))
		return nil
	case key == "boot":
		var err error
		if value, err = ch.checkBoot(g, value); err != nil {
			return err
		}
	case key == "machine":
		if err := checkMachine(value); err != nil {
			return err
		}
	case key == "ostype":
		if pinned := ch.c.lab.pinnedMachine(g.conf["machine"], value); pinned != "" && !ch.touches(g, "machine") {
			g.setPending("machine", pinned)
		}
	default:
		if err := ch.c.checkDevice(ch.vmid, "", key, value); err != nil {
			return err
		}
	}
	g.setPending(key, value)
	return nil
}

func (ch *configChange) touches(g *guest, key string) bool {
	_, pending := g.pending[key]
	_, set := ch.set[key]
	return pending || set || slices.Contains(ch.delete, key)
}

// mayReplace checks the privileges for replacing the current value.
func (ch *configChange) mayReplace(key, old string) error {
	switch {
	case guestconf.IsDriveSlot(key):
		return ch.c.checkDrive(ch.vmid, old)
	case guestconf.IsNet(key):
		if !ch.c.lab.has(nicsWithoutBridge) && guestconf.ParseNIC(old)["bridge"] == "" {
			return nil
		}
		return ch.c.checkBridges(guestConfig{key: old})
	case strings.HasPrefix(key, "serial"):
		return nil
	}
	return ch.c.checkDevice(ch.vmid, "", key, old)
}

func (ch *configChange) maySerial(key, old, value string) error {
	if (old == "" || old == "socket") && value == "socket" {
		return ch.c.requireVM(ch.vmid, "", "VM.Config.HWType")
	}
	if !ch.c.isRootPassword() {
		return fail("only root can modify '%s' config for real devices", key)
	}
	return nil
}

func (ch *configChange) setDrive(g *guest, key string, log logger) error {
	if err := ch.c.checkDrive(ch.vmid, ch.set[key]); err != nil {
		return err
	}
	if key == "tpmstate0" {
		if err := keepTPMVersion(g.conf[key], ch.set[key]); err != nil {
			return err
		}
	}
	if old, ok := g.pending[key]; ok {
		if err := ch.c.lab.registerUnused(g, guestconf.ParseDrive(old)); err != nil {
			return err
		}
	}
	made, err := ch.c.createDisks(g, guestConfig{key: ch.set[key]}, "", log)
	if err != nil {
		return err
	}
	g.setPending(key, made[key])
	return nil
}

func keepTPMVersion(old, value string) error {
	if old == "" {
		return nil
	}
	before, after := guestconf.ParseDrive(old), guestconf.ParseDrive(value)
	if before.File() != after.File() || orDefault(before["version"], "v1.2") == orDefault(after["version"], "v1.2") {
		return nil
	}
	return fail("cannot change TPM state version after creation")
}

// checkBoot rejects nonexistent boot devices, which only a create may specify.
func (ch *configChange) checkBoot(g *guest, value string) (string, error) {
	devices := bootOrder(value)
	if len(devices) == 0 {
		return value, nil
	}
	for _, dev := range devices {
		_, set := g.conf[dev]
		_, pending := g.pending[dev]
		_, added := ch.set[dev]
		if (!set && !pending && !added) || slices.Contains(ch.delete, dev) {
			return "", fail("invalid bootorder: device '%s' does not exist'", dev)
		}
	}
	if _, ok := g.conf["bootdisk"]; ok {
		g.setPendingDelete("bootdisk", false)
	}
	return printBootOrder(devices), nil
}

var hashedRE = regexp.MustCompile(`^\$(?:[156]|2[ay])(?:\$.+){2}`)

// hashedPassword hashes a cloud-init password, unless it is already hashed or is for Windows. The
// result only has the format of PVE's salted SHA-256 crypt.
func hashedPassword(value, ostype string) string {
	if hashedRE.MatchString(value) || isWindows(ostype) {
		return value
	}
	salt := rand.Text()[:8]
	sum := sha256.Sum256([]byte(salt + value))
	hash := base64.RawStdEncoding.EncodeToString(sum[:])
	return "$5$" + salt + "$" + strings.ReplaceAll(hash, "+", ".")
}

func isWindows(ostype string) bool { return strings.HasPrefix(ostype, "w") }

// pinnedMachine returns the machine type that PVE pins a Windows guest to, or "".
func (l *Lab) pinnedMachine(machine, ostype string) string {
	p, version := guestconf.ParseProps(machine, "type"), qemuMachine
	if l.has(machineRevisions) {
		version += "+pve1"
	}
	if !isWindows(ostype) {
		return ""
	}
	switch p["type"] {
	case "", "pc":
		p["type"] = "pc-i440fx-" + version
	case "q35":
		p["type"] = "pc-q35-" + version
	default:
		return ""
	}
	return p.Print("type")
}

// checkMachine rejects a virtual IOMMU that the machine type does not support. A create skips this
// check, but a start does not.
func checkMachine(value string) error {
	p := guestconf.ParseProps(value, "type")
	switch bits := p["aw-bits"]; {
	case p["viommu"] == "intel" && !strings.Contains(p["type"], "q35"):
		return fail("to use Intel vIOMMU please set the machine type to q35")
	case p["viommu"] == "intel" && bits != "" && bits != "39" && bits != "48":
		return fail("Intel vIOMMU supports only 39 or 48 bits as address width")
	case p["viommu"] == "" && bits != "":
		return fail("cannot set aw-bits if no vIOMMU is configured")
	}
	return nil
}

const (
	qemuVersion = "10.0.13"
	qemuMachine = "10.0"
)

// parseCount parses an integer, and returns 0 if value is not one.
func parseCount(value string) int64 {
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		return 0
	}
	return n
}
