package pvelab

import (
	"cmp"
	"strings"
)

// storageMap has the target storage of a migration for each source storage, and under "" that of all others.
type storageMap map[string]string

func (m storageMap) of(source string) string { return cmp.Or(m[source], m[""], source) }

// storageMap parses and checks the parameter with a migration's target storages.
func (c *call) storageMap(g *guest, name, target string) (storageMap, error) {
	text, storages := c.params.str(name), storageMap{}
	if text == "" || text == "1" { // Each volume keeps its storage ID.
		return storages, nil
	}
	for _, entry := range strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(",; ", r) }) {
		source, id, isPair := strings.Cut(entry, ":")
		if !isPair {
			source, id = "", entry
		}
		if storages[source] != "" {
			return nil, badParams(map[string]string{name: "failed to parse storage map: duplicate mapping for source '" + source + "'"})
		}
		storages[source] = id
	}
	if err := c.requireVM(g.vmid, "", "VM.Config.Disk"); err != nil {
		return nil, err
	}
	for _, source := range sortedKeys(storages) {
		if err := c.checkTargetStorage(g, storages[source], target); err != nil {
			return nil, err
		}
	}
	return storages, nil
}

// checkTargetStorage checks a storage that local volumes are copied to.
func (c *call) checkTargetStorage(g *guest, id, target string) error {
	s, err := c.lab.storage(target, id)
	if err != nil {
		return err
	}
	if err := c.require("/storage/"+id, "Datastore.AllocateSpace"); err != nil {
		return err
	}
	switch {
	case g.kind == kindQemu && !s.allows("images"):
		return fail("storage '%s' does not support vm images", id)
	case g.kind == kindLXC && !s.allows("rootdir"):
		return fail("storage '%s' does not support CT rootdirs", id)
	}
	return nil
}

// checkStorages requires the storages that a VM keeps on the target node. The map does not apply to shared ones.
func (m *migration) checkStorages(g *guest) error {
	for _, id := range m.lab.unusableStorages(g.conf, m.to) {
		if m.lab.storages[id].shared || m.storages.of(id) == id {
			return fail("storage '%s' is not available on node '%s'", id, m.to)
		}
	}
	return nil
}
