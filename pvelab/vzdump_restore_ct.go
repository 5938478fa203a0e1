package pvelab

import (
	"strconv"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// restore creates a container from a backup instead of a template. The configuration is written at
// the end. Until then, it contains only a lock.
func (cr *ctCreation) restore(t *task) error {
	t.logf("recovering backed-up configuration from '%s'", cr.template)
	var held *backupContent
	err := t.step(func() (err error) {
		if held, err = cr.findBackup(); err != nil {
			return err
		}
		if err := cr.identity.prepare(t.lab.guests[cr.vmid], held.conf); err != nil {
			return err
		}
		if !cr.unprivileged {
			if err := cr.c.require("/", "Sys.Modify"); err != nil {
				return err
			}
		}
		return cr.takeMounts(held)
	})
	if err != nil {
		return err
	}
	conf := guestConfig{}
	if err := cr.allocate(t, conf); err != nil {
		return err
	}
	t.lab.locked(cr.freeOverwritten)
	t.logf("restoring '%s' now..", cr.template)
	t.logf("extracting archive '%s'", cr.archive())
	if err := t.sleep(unpackTime); err != nil {
		return err
	}
	t.logf("Total bytes read: 2529280 (2.5MiB, 164MiB/s)")
	t.logf("merging backed-up and given configuration..")
	if lines := held.conf[rawLines]; lines != "" && !cr.c.isRootPassword() {
		const rule = "--------------------------------"
		t.warnf("skipping custom lxc options, restore manually as root:\n%s\n%s\n%s", rule, lines, rule)
	}
	return t.step(func() error {
		if cr.sshKeys != "" && t.lab.has(restoredCredentials) {
			cr.writeRootKeys(conf)
		}
		return cr.merge(held, conf)
	})
}

// freeOverwritten deletes the volumes of the container that the restore replaces.
func (cr *ctCreation) freeOverwritten() {
	if cr.overwritten == nil {
		return
	}
	for _, volid := range cr.overwritten.volumes() {
		if cr.c.lab.owns(cr.overwritten, volid) {
			cr.c.lab.freeOrLog(cr.overwritten.node, volid)
		}
	}
	cr.overwritten = nil
}

func (cr *ctCreation) findBackup() (*backupContent, error) {
	v, err := cr.c.lab.volume(cr.c.node, cr.template)
	if err != nil {
		return nil, err
	}
	if v.saved == nil || v.saved.kind != kindLXC {
		return nil, fail("ERROR: archive contains no configuration file")
	}
	if !cr.privilegeGiven {
		cr.unprivileged = v.saved.conf["unprivileged"] == "1"
	}
	return v.saved, nil
}

// takeMounts uses the backup's mount points, unless the call sets its own. They all go on one
// storage, and are empty if the backup excluded their data.
func (cr *ctCreation) takeMounts(held *backupContent) error {
	if len(cr.mounts) > 0 {
		return nil
	}
	for _, key := range held.conf.mounts() {
		m := guestconf.ParseMount(held.conf[key])
		if m.Kind() != "volume" {
			if !cr.c.isRootPassword() {
				return fail("restoring '%s' to %s mount is only possible for root", key, m.Kind())
			}
			cr.mounts[key] = m.Print()
			continue
		}
		bytes, _, _ := guestconf.ParseSize(m["size"])
		delete(m, "size")
		m["volume"] = cr.storage + ":" + strconv.FormatFloat(float64(bytes)/gib, 'f', -1, 64)
		cr.mounts[key] = m.Print()
	}
	return nil
}

// merge writes the backup's configuration, overridden by the call's parameters. The exception is
// network devices if unique MAC addresses are requested.
func (cr *ctCreation) merge(held *backupContent, conf guestConfig) error {
	l := cr.c.lab
	for key, value := range held.conf {
		if isMount(key) || guestconf.UnusedRE.MatchString(key) || key == "unprivileged" || key == "template" || key == rawLines && !cr.c.isRootPassword() {
			continue
		}
		_, given := cr.set[key]
		if guestconf.IsNet(key) && cr.unique {
			p := guestconf.ParseProps(value, "")
			p["hwaddr"] = guestconf.RandomMAC()
			cr.set[key] = p.PrintWith("", "name")
		} else if !given {
			cr.set[key] = value
		}
		if guestconf.IsNet(key) {
			if err := cr.c.checkCTBridge(cr.set[key]); err != nil {
				return err
			}
		}
	}
	cr.write(conf)
	cr.finish(conf)
	for key, data := range held.volumes {
		if v, err := l.volume(cr.c.node, guestconf.ParseMount(conf[key]).Volume()); err == nil {
			v.contentID, v.unpacked, v.contents = data.contentID, data.unpacked, data.contents
			v.restoreFiles(cr.c.node, data)
		}
	}
	l.adoptPendingUID(l.guests[cr.vmid], cr.unique)
	l.restoreFirewall(held, cr.vmid)
	return nil
}

// verb returns the operation's name for messages.
func (cr *ctCreation) verb() string {
	if cr.isRestore {
		return "restore"
	}
	return "create"
}
