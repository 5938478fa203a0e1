package pvelab

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// ctChange is a PUT of a container's configuration, or the options set at creation.
type ctChange struct {
	c       *call
	g       *guest
	set     guestConfig
	delete  []string
	revert  []string
	touched map[string]bool
	// errors are the errors from hot-plugging and applying, by option.
	errors map[string]string
	// created are the volumes allocated for this change.
	created []*volume
}

// updateCT is synchronous and writes nothing if any part of the change fails.
func updateCT(c *call) (any, error) {
	vmid, digest := c.params.integer("vmid"), c.params.str("digest")
	ch := &ctChange{
		c: c, delete: splitList(c.params.str("delete")), revert: splitList(c.params.str("revert")),
		touched: map[string]bool{}, errors: map[string]string{},
	}
	ch.set = c.settings()
	if len(ch.set)+len(ch.delete)+len(ch.revert) == 0 {
		return nil, fail("no options specified")
	}
	return nil, c.withLock(vmid, func() error {
		g, err := c.ct()
		if err != nil {
			return err
		}
		if err := g.checkLock(); err != nil {
			return err
		}
		if err := g.checkModified(digest); err != nil {
			return err
		}
		draft := g.draft()
		c.lab.noteChange(draft)
		ch.g = draft
		return c.withoutTask(func() error {
			if err := ch.run(g); err != nil {
				ch.undo()
				return err
			}
			g.adopt(draft)
			g.roundTripTexts()
			return cmp.Or(c.lab.checkArch(g), c.lab.checkCTNICs(g))
		})
	})
}

// run validates the change and applies it to the draft.
func (ch *ctChange) run(g *guest) error {
	c, unprivileged := ch.c, g.conf["unprivileged"] == "1"
	if err := c.checkCTOptions(g.vmid, "", g.conf, nil, append(slices.Clone(ch.delete), ch.revert...), unprivileged); err != nil {
		return err
	}
	if err := ch.checkNames(); err != nil {
		return err
	}
	if err := c.checkCTOptions(g.vmid, "", g.conf, ch.set, nil, unprivileged); err != nil {
		return err
	}
	if err := c.lab.checkNewReplicatable(g.vmid, ch.set, ch.set.mounts()); err != nil {
		return err
	}
	if err := ch.toPending(); err != nil {
		return err
	}
	if g.run != nil {
		ch.hotplug()
	} else {
		ch.apply()
	}
	if len(ch.errors) > 0 {
		return badParams(ch.errors)
	}
	ch.g.dropUsed()
	return nil
}

func (ch *ctChange) undo() {
	for _, v := range ch.created {
		ch.c.lab.freeOrLog(ch.g.node, v.volid)
	}
}

func (ch *ctChange) checkNames() error {
	for verb, keys := range map[string][]string{"delete": ch.delete, "revert": ch.revert} {
		if slices.Contains(keys, "meta") && ch.c.lab.has(guestIdentities) {
			return fail("unable to %s read-only option: 'meta'", verb)
		}
	}
	for _, key := range ch.revert {
		if !ch.c.lab.ctOptionExists(key) {
			return badParams(map[string]string{"revert": fmt.Sprintf("unknown option '%s'", key)})
		}
		if _, ok := ch.set[key]; ok {
			text := fmt.Sprintf("you can't use '-%s' and '-revert %s' at the same time", key, key)
			return badParams(map[string]string{"revert": text})
		}
	}
	for _, key := range ch.delete {
		if !ch.c.lab.ctOptionExists(key) {
			return badParams(map[string]string{"delete": fmt.Sprintf("unknown option '%s'", key)})
		}
		if _, ok := ch.set[key]; ok {
			text := fmt.Sprintf("you can't use '-%s' and -delete %s' at the same time", key, key)
			return badParams(map[string]string{"delete": text})
		}
		if slices.Contains(ch.revert, key) {
			text := fmt.Sprintf("you can't use '-delete %s' and '-revert %s' at the same time", key, key)
			return badParams(map[string]string{"delete": text})
		}
	}
	return nil
}

var ctOptions = func() map[string]bool {
	out := map[string]bool{}
	for _, key := range words("arch cmode console cores cpulimit cpuunits debug description features hookscript " +
		"hostname lock memory nameserver onboot ostype parent protection searchdomain snaptime startup swap tags template " +
		"timezone tty unprivileged") {
		out[key] = true
	}
	return out
}()

func (l *Lab) ctOptionExists(key string) bool {
	if key == "env" || key == "entrypoint" {
		return l.has(ociImages)
	}
	return ctOptions[key] || isMount(key) || guestconf.IsNet(key) || guestconf.UnusedRE.MatchString(key) || deviceRE.MatchString(key)
}

// toPending moves the change into [PENDING], from where it is applied.
func (ch *ctChange) toPending() error {
	g := ch.g
	for _, key := range ch.revert {
		delete(g.pending, key)
		delete(g.pendingDelete, key)
	}
	for _, key := range ch.delete {
		if err := ch.pendDelete(key); err != nil {
			return err
		}
	}
	for _, key := range sortedKeys(ch.set) {
		ch.touched[key] = true
		value, err := ch.rewrite(key, ch.set[key])
		if err != nil {
			return err
		}
		g.pending[key] = value
		delete(g.pendingDelete, key)
	}
	g.cleanupPending()
	return nil
}

// pendDelete queues the deletion of an option. Unlike a VM, a container keeps the option's pending value, which is
// applied after the deletion.
func (ch *ctChange) pendDelete(key string) error {
	g := ch.g
	if g.conf[key] == "" && g.pending[key] == "" {
		return nil
	}
	ch.touched[key] = true
	switch {
	case key == "memory" || key == "rootfs" || key == "ostype":
		return fail("unable to delete required option '%s'", key)
	case key == "unprivileged":
		return fail("unable to delete read-only option: '%s'", key)
	case guestconf.UnusedRE.MatchString(key) || mountRE.MatchString(key):
		if err := g.checkProtection(fmt.Sprintf("can't remove CT %d drive '%s'", g.vmid, key)); err != nil {
			return err
		}
	}
	g.pendingDelete[key] = false
	return nil
}

// rewrite validates a value and returns it as PVE stores it.
func (ch *ctChange) rewrite(key, value string) (string, error) {
	switch {
	case isMount(key):
		return value, cmp.Or(ch.checkMountStorage(key, value), checkIDMap(value))
	case guestconf.IsNet(key) && checkHostManaged(key, value) != nil:
		return "", fail("%s.", checkHostManaged(key, value))
	case guestconf.IsNet(key):
		return cmp.Or(trimBytes(value), " "), ch.c.lab.checkGuestMTU(ch.g, key, guestconf.ParseProps(value, ""))
	case key == "unprivileged":
		return "", fail("unable to modify read-only option: '%s'", key)
	case key == "hookscript":
		return value, ch.c.lab.checkHookScript(ch.g.node, value)
	case key == "nameserver" || key == "searchdomain":
		return strings.Join(splitList(value), " "), nil
	case key == "tags":
		return ch.c.lab.uniqueTags(value), nil
	case key == "description":
		return ctDescription(value), nil
	case key == "cpuunits":
		return clampShares(value), nil
	case ctBooleans[key]:
		p := guestconf.Props{key: value}
		p.NormalizeBooleans(ctBooleans)
		return p[key], nil
	case trimBytes(value) == "":
		return " ", nil
	}
	return trimBytes(value), nil
}

// maxShares is the largest CPU weight that cgroup v2 allows.
const maxShares = 10000

// clampShares returns a guest's cpuunits as PVE stores them.
func clampShares(value string) string {
	return strconv.FormatInt(min(parseCount(value), maxShares), 10)
}

var ctBooleans = map[string]bool{"console": true, "debug": true, "onboot": true, "protection": true, "template": true}

func (ch *ctChange) checkMountStorage(key, value string) error {
	if err := ch.g.checkProtection(fmt.Sprintf("can't update CT %d drive '%s'", ch.g.vmid, key)); err != nil {
		return err
	}
	m := guestconf.ParseMount(value)
	if m.Kind() != "volume" {
		return nil
	}
	id, _, ok := guestconf.VolumeParts(m.Volume())
	if !ok {
		return fail("unable to parse volume ID '%s'", m.Volume())
	}
	s, err := ch.c.lab.storageConfig(id)
	if err != nil {
		return err
	}
	if !s.allows("rootdir") {
		return fail("storage '%s' does not allow content type 'rootdir' (Container)", id)
	}
	return nil
}

// checkCTNICs fails for an interface without a bridge. It runs after the configuration is written,
// because PVE 9 notices only when it writes LXC's own configuration.
func (l *Lab) checkCTNICs(g *guest) error {
	for _, key := range sortedKeys(g.conf) {
		if guestconf.IsNet(key) && guestconf.ParseProps(g.conf[key], "")["bridge"] == "" {
			return fail("bridge '' does not exist")
		}
	}
	return nil
}

var lineNoArch = perlLine{newer: "729", older: "676"}

// checkArch fails if arch was deleted. It runs after the configuration is written and at each
// start.
func (l *Lab) checkArch(g *guest) error {
	if g.conf["arch"] == "" {
		return fail("missing 'arch' - internal error%s", l.perlLine("LXC.pm", lineNoArch))
	}
	return nil
}
