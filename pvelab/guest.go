package pvelab

import (
	"cmp"
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// guestConfig is the content of a guest's configuration file, by option.
type guestConfig map[string]string

// guest is a virtual machine or a container with all of its state in PVE.
type guest struct {
	kind string // qemu or lxc
	vmid int
	node string
	conf guestConfig
	// pending and pendingDelete are the [PENDING] section: changes that apply at the guest's next
	// start. A true value in pendingDelete also removes the volume.
	pending       guestConfig
	pendingDelete map[string]bool
	// imageValues are the values in the cloud-init image that conf has since changed. imageAdded
	// are the options added since the image was generated.
	imageValues guestConfig
	imageAdded  map[string]bool
	// image is the content of the cloud-init image: conf at the time it was generated.
	image     guestConfig
	snapshots map[string]guestConfig
	// blankPending marks an empty [PENDING] section, which a description of only newlines leaves
	// behind until the file is rewritten.
	blankPending bool
	run          *guestProcess
	// failingPID is the process of a start that is about to fail, or 0.
	failingPID int
	// hibernated is the process whose memory a hibernated VM has saved.
	hibernated *guestProcess
	// customized is the instance ID of a customization that has begun on the guest's disk.
	customized string
	// unparsedCPU is set after the deletion of its CPU model.
	unparsedCPU unparsedCPU
}

// guestProcess is the state that PVE reads from a guest's QEMU process.
type guestProcess struct {
	pid     int
	started time.Time
	// booted is when the operating system started to boot. After a reset it is later than started.
	booted time.Time
	// offAt is when a slow shutdown that has begun ends, on the wall clock, or zero.
	offAt  time.Time
	paused bool
	// halted is the state in which QEMU has halted the VM by itself, such as "io-error", or "".
	halted string
	// silent is set while QEMU starts or quits for a backup, and does not respond.
	silent bool
	// agent reports whether the process was started with an agent device.
	agent bool
	// image is the content of the guest's cloud-init drive at boot.
	image guestConfig
	// seed is what the guest read from a seed in a CD-ROM drive, or nil.
	seed *guestSeed
	// host is the guest's hostname.
	host  string
	files map[string][]byte
	// execs are the commands whose result has not been read, by PID, and execCount counts all.
	execs     map[int]execResult
	execCount int
	// system is the operating system that has booted.
	system *guestSystem
	// isUnbootable is set if the boot order has no system. Neither cloud-init nor the agent runs then.
	isUnbootable bool
	// setup is the run of the script in a container's entrypoint, or nil. lacksSetupTool is set if it cannot start.
	setup          *setupRun
	lacksSetupTool bool
	// lacksSetupScript is set if the setup script is neither in the entrypoint nor in root's SSH keys.
	lacksSetupScript bool
	// lostNICs are the slots of the network devices that failed changes have left disconnected.
	lostNICs []string
	// links has how a container's interfaces work, once it was changed since its start. startedAs is its
	// host name at the start, once that has changed.
	links     map[string]ctLink
	startedAs string
	// otherRoutes has a container's default route of each family, if that is not the one that a start would give it.
	otherRoutes [2]*ctRoute
}

func newGuest(kind string, vmid int, node string) *guest {
	return &guest{
		kind: kind, vmid: vmid, node: node,
		conf: guestConfig{}, pending: guestConfig{}, pendingDelete: map[string]bool{},
		imageValues: guestConfig{}, imageAdded: map[string]bool{},
		snapshots: map[string]guestConfig{},
	}
}

func (g *guest) isTemplate() bool { return g.conf["template"] == "1" }

// checkLock fails while another operation holds the guest's config lock.
func (g *guest) checkLock() error {
	if lock := g.conf["lock"]; lock != "" {
		return fail("%s is locked (%s)", g.typeName(), lock)
	}
	return nil
}

func (g *guest) checkProtection(what string) error {
	if g.conf["protection"] == "1" {
		return fail("%s - protection mode enabled", what)
	}
	return nil
}

func (g *guest) checkDigest(digest string) error {
	if digest != "" && digest != g.digest() {
		return fail("checksum mismatch (file change by other user?)")
	}
	return nil
}

func (g *guest) typeName() string {
	if g.kind == "lxc" {
		return "CT"
	}
	return "VM"
}

// set stores an option as it reads back from the file: surrounding whitespace is lost, and an empty
// value becomes a single space.
func (o guestConfig) set(key, value string) {
	if key == "description" {
		value = trimDescription(value)
		if value == "" {
			delete(o, key)
			return
		}
		o[key] = value
		return
	}
	if value = trimBytes(value); value == "" {
		value = " "
	}
	o[key] = value
}

func trimDescription(s string) string { return strings.TrimRight(s, " \t\n\r\f\v") }

// setPending writes an option to [PENDING]. A description of only newlines is not stored.
func (g *guest) setPending(key, value string) {
	delete(g.pendingDelete, key)
	if key == "description" {
		if value != "" && strings.Trim(value, "\n") == "" {
			g.blankPending = true
			return
		}
		g.pending[key] = trimDescription(value)
		return
	}
	g.pending.set(key, value)
}

func (g *guest) setPendingDelete(key string, force bool) {
	g.pendingDelete[key] = force
}

// cleanupPending drops pending changes that change nothing.
func (g *guest) cleanupPending() {
	for key, value := range g.pending {
		if have, ok := g.conf[key]; ok && have == value {
			delete(g.pending, key)
		}
	}
	for key := range g.pendingDelete {
		if _, ok := g.conf[key]; !ok {
			delete(g.pendingDelete, key)
		}
	}
}

func (g *guest) hasPending() bool { return len(g.pending)+len(g.pendingDelete) > 0 }

// merged returns the configuration with the pending changes applied.
func (g *guest) merged() guestConfig {
	conf := maps.Clone(g.conf)
	for key, value := range g.pending {
		if key == "meta" { // The pending uid of a restore is never applied.
			continue
		}
		if g.kind == kindLXC {
			conf[key] = value
			continue
		}
		conf.set(key, value)
	}
	for key := range g.pendingDelete {
		delete(conf, key)
	}
	return conf
}

// digest is the SHA-1 of the configuration file, sections included.
func (g *guest) digest() string {
	sum := sha1.Sum([]byte(g.file()))
	return hex.EncodeToString(sum[:])
}

// file is the configuration as PVE writes it to /etc/pve.
func (g *guest) file() string {
	var b strings.Builder
	g.conf.write(&b)
	if g.hasPending() || g.blankPending {
		b.WriteString("\n[PENDING]\n")
		pending := maps.Clone(g.pending)
		if len(g.pendingDelete) > 0 {
			pending["delete"] = printPendingDelete(g.pendingDelete)
		}
		pending.write(&b)
	}
	if len(g.imageValues)+len(g.imageAdded) > 0 {
		b.WriteString("\n[special:cloudinit]\n")
		section := maps.Clone(g.imageValues)
		if len(g.imageAdded) > 0 {
			section["added"] = strings.Join(sortedKeys(g.imageAdded), ",")
		}
		section.write(&b)
	}
	for _, name := range sortedKeys(g.snapshots) {
		fmt.Fprintf(&b, "\n[%s]\n", name)
		g.snapshots[name].write(&b)
	}
	return b.String()
}

func (o guestConfig) write(b *strings.Builder) {
	if description, ok := o["description"]; ok {
		for line := range strings.SplitSeq(description, "\n") {
			fmt.Fprintf(b, "#%s\n", url.PathEscape(line))
		}
	}
	for _, key := range sortedKeys(o) {
		if key != "description" {
			fmt.Fprintf(b, "%s: %s\n", key, o[key])
		}
	}
}

func printPendingDelete(keys map[string]bool) string {
	var list []string
	for _, key := range sortedKeys(keys) {
		if keys[key] {
			key = "!" + key
		}
		list = append(list, key)
	}
	return strings.Join(list, ",")
}

// numeric options are returned as JSON numbers. All others, including memory and cpulimit, are
// strings.
var numeric = map[string]bool{
	"balloon": true, "cores": true, "cpuunits": true, "migrate_speed": true, "shares": true,
	"smp": true, "sockets": true, "vcpus": true, "snaptime": true,
	"acpi": true, "allow-ksm": true, "autostart": true, "ciupgrade": true, "freeze": true,
	"keephugepages": true, "kvm": true, "localtime": true, "numa": true, "onboot": true,
	"protection": true, "reboot": true, "tablet": true, "tdf": true, "template": true,
}

// optionValue returns a value as it appears in PVE's JSON.
func optionValue(key, value string) any {
	if numeric[key] {
		if n, err := strconv.ParseInt(value, 10, 64); err == nil {
			return n
		}
	}
	return value
}

// show returns a configuration as it appears in PVE's JSON, with the password masked.
func (o guestConfig) show() map[string]any {
	out := make(map[string]any, len(o)+1)
	for key, value := range o {
		out[key] = optionValue(key, value)
	}
	if _, ok := o["cipassword"]; ok {
		out["cipassword"] = maskedPassword
	}
	return out
}

const maskedPassword = "**********"

// pendingList returns the response of …/pending: each option with its current value, its pending
// value, and whether a deletion (1) or a forced deletion (2) is pending.
func (g *guest) pendingList() []map[string]any {
	list := []map[string]any{{"key": "digest", "value": g.digest()}}
	for _, key := range sortedKeys(g.conf) {
		if key == rawLines {
			continue
		}
		item := map[string]any{"key": key, "value": g.optionValue(key, g.conf[key])}
		if key == "cipassword" {
			item["value"] = maskedPassword
		}
		if value, ok := g.pending[key]; ok {
			item["pending"] = g.optionValue(key, value)
		}
		if force, ok := g.pendingDelete[key]; ok {
			item["delete"] = 1
			if force {
				item["delete"] = 2
			}
		}
		list = append(list, item)
	}
	for _, key := range sortedKeys(g.pending) {
		if _, ok := g.conf[key]; !ok {
			list = append(list, map[string]any{"key": key, "pending": g.optionValue(key, g.pending[key])})
		}
	}
	return list
}

// addUnused registers a volume as the lowest free unusedN and returns that key, or "" if the volume
// is already listed as unused.
func (o guestConfig) addUnused(volid string) (string, error) {
	free := ""
	for n := maxUnused - 1; n >= 0; n-- {
		key := "unused" + strconv.Itoa(n)
		switch o[key] {
		case volid:
			return "", nil
		case "":
			free = key
		}
	}
	if free == "" {
		return "", fail("Too many unused volumes - please delete them first.")
	}
	o[free] = volid
	return free, nil
}

const maxUnused = 256

// dropUsed removes the unusedN keys of volumes that are attached again.
func (g *guest) dropUsed() {
	used := map[string]bool{}
	for _, conf := range []guestConfig{g.conf, g.pending} {
		for key, value := range conf {
			if g.isVolumeKey(key) {
				used[guestconf.ParseDrive(value).File()] = true
			}
		}
	}
	maps.DeleteFunc(g.conf, func(key, value string) bool {
		return strings.HasPrefix(key, "unused") && used[value]
	})
}

// drives returns the slots that contain a drive, sorted.
func (o guestConfig) drives() []string {
	var keys []string
	for key := range o {
		if guestconf.IsDriveSlot(key) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// requestedConfig returns a guest and the requested configuration: a snapshot's, the current one, or
// the current one with pending changes applied.
func (c *call) requestedConfig(find func() (*guest, error)) (*guest, guestConfig, error) {
	if c.params.has("snapshot") && c.params.boolean("current") {
		const text = "cannot use 'snapshot' parameter with 'current'"
		return nil, nil, badParams(map[string]string{"snapshot": text, "current": text})
	}
	snapshot := c.params.str("snapshot")
	g, conf, err := configAt(find, snapshot)
	if err != nil || snapshot != "" || c.params.boolean("current") {
		return g, conf, err
	}
	return g, g.merged(), nil
}

// unlockedPair returns the source and target guests of a volume move, and fails if either is
// locked.
func (c *call) unlockedPair(on func(node string, vmid int) (*guest, error), target int) (from, to *guest, err error) {
	if from, err = on(c.node, c.params.integer("vmid")); err != nil {
		return nil, nil, err
	}
	if to, err = on(c.node, target); err != nil {
		return nil, nil, err
	}
	return from, to, cmp.Or(from.checkLock(), to.checkLock())
}

// configAt returns a guest and the configuration of one of its snapshots, or the current one if
// snapshot is "".
func configAt(find func() (*guest, error), snapshot string) (*guest, guestConfig, error) {
	g, err := find()
	if err != nil {
		return nil, nil, err
	}
	if snapshot == "" {
		return g, g.conf, nil
	}
	conf, err := g.snapshot(snapshot)
	return g, conf, err
}
