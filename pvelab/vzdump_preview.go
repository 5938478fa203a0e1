package pvelab

import "slices"

// prunePreview lists the backups of a storage, each with what pruning would do to it.
func prunePreview(c *call) (any, error) {
	if err := c.mayPreviewPruning(); err != nil {
		return nil, err
	}
	s, err := c.lab.storage(c.node, c.params.str("storage"))
	if err != nil {
		return nil, err
	}
	b := &backup{c: c, storage: s.id, keep: parsePairs(orDefault(c.params.str("prune-backups"), s.config["prune-backups"]))}
	out := []map[string]any{}
	for _, volid := range sortedKeys(s.at(c.node)) {
		v := s.at(c.node)[volid]
		isOtherKind := c.params.has("type") && c.params.str("type") != v.subtype()
		if v.content != "backup" || isOtherKind || !v.belongs(c) {
			continue
		}
		entry := map[string]any{"volid": volid, "ctime": v.ctime, "type": orDefault(v.subtype(), "unknown"), "mark": b.mark(v)}
		if v.vmid != 0 {
			entry["vmid"] = v.vmid
		}
		out = append(out, entry)
	}
	return out, nil
}

func (c *call) mayPreviewPruning() error {
	path := "/storage/" + c.params.str("storage")
	switch {
	case !c.lab.has(guardedPrunePreview) || c.can(path, "Datastore.Allocate"):
		return nil
	case !c.params.has("vmid"):
		return denied(path, "Datastore.Allocate")
	}
	if err := c.require(path, "Datastore.AllocateSpace"); err != nil {
		return err
	}
	return c.require(guestPath(c.params.integer("vmid")), "VM.Backup")
}

// mark returns what pruning would do to a backup.
func (b *backup) mark(v *volume) string {
	own := b.backupsOf(&guest{vmid: v.vmid, kind: v.subtype()})
	switch {
	case v.protected:
		return "protected"
	case v.renamed:
		return "renamed"
	case b.limit() == 0 || b.retained(slices.DeleteFunc(own, func(other *volume) bool { return other.renamed }))[v]:
		return "keep"
	}
	return "remove"
}
