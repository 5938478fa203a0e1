package proxmox

// PlannedFile is a file that this run will download or upload. Guests that are planned
// after it may refer to it before it exists.
type PlannedFile struct {
	// Node is the node that gets the file; "" for all nodes, as on a shared storage.
	Node  string
	VolID string
	// DiskSize is the virtual size of a disk image in bytes; 0 where it is not known.
	DiskSize int64
	// Replaces is set where the file takes the place of one with the same volume id.
	Replaces bool
}

// Aliases shares planned files among the provider configurations of one run, each of which is a
// process of its own.
type Aliases interface {
	Plan(node, volid string)
	Unplan(node, volid string)
	IsPlanned(node, volid string) bool
}

func plannedPlace(node, volid string) viewPlace { return viewPlace{node: node, id: volid} }

// PlanFile records that this run will create a file.
func (v *View) PlanFile(file PlannedFile) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.planned[plannedPlace(file.Node, file.VolID)] = file
	if aliases := v.c.options.Aliases; aliases != nil {
		aliases.Plan(file.Node, file.VolID)
	}
}

// PlannedFile finds the file that this run will create for a node.
func (v *View) PlannedFile(node, volid string) (PlannedFile, bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	file, planned := v.planned[plannedPlace(node, volid)]
	if !planned {
		file, planned = v.planned[plannedPlace("", volid)]
	}
	if aliases := v.c.options.Aliases; !planned && aliases != nil && (aliases.IsPlanned(node, volid) || aliases.IsPlanned("", volid)) {
		return PlannedFile{VolID: volid}, true
	}
	return file, planned
}

// UnplanFile ends [View.PlanFile] once the file was created, or could not be: from then on
// the storage is asked.
func (v *View) UnplanFile(node, volid string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.planned, plannedPlace(node, volid))
	delete(v.planned, plannedPlace("", volid))
	if aliases := v.c.options.Aliases; aliases != nil {
		aliases.Unplan(node, volid)
		aliases.Unplan("", volid)
	}
}
