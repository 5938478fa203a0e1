package pvelab

import (
	"fmt"
	"slices"
)

// churnVMID is the VMID of the guest that is deleted while a list is being read.
const churnVMID = 999999

// churn counts the list requests that could race with the deletion of a guest.
type churn struct{ every, vms, images int }

// Churn simulates other users constantly creating and deleting guests. PVE reads a node's VMs and a
// storage's image files one by one, and fails the whole list if one is deleted in the meantime.
//
// If every is 1, all such lists fail; if it is 2, every second list of each kind fails, and so on.
// On a busy node it is about every tenth. Zero clears the fault.
func (f *Faults) Churn(every int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.churn = churn{every: every}
}

// vanishes counts a list request and reports whether a guest is deleted during it.
func (f *Faults) vanishes(lists func(*churn) *int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := lists(&f.churn)
	*n++
	return f.churn.every > 0 && *n%f.churn.every == 0
}

// vmListChurnError returns the error of a VM list that churn hits, or nil.
func (c *call) vmListChurnError() error {
	if !c.lab.faults.vanishes(func(ch *churn) *int { return &ch.vms }) {
		return nil
	}
	return noVMConfig(c.node, churnVMID)
}

// contentListChurnError returns the error of a storage content list that churn hits, or nil. A list filtered
// by VMID reads no other guest's images.
func (c *call) contentListChurnError(s *storage, wanted []string) error {
	reads := s.path != "" && s.allows("images") && slices.Contains(wanted, "images") && !c.params.has("vmid")
	if !reads || !c.lab.faults.vanishes(func(ch *churn) *int { return &ch.images }) {
		return nil
	}
	image, err := s.parse(fmt.Sprintf("%[1]d/vm-%[1]d-disk-0.raw", churnVMID))
	if err != nil {
		return err
	}
	path := s.pathOf(image)
	return fail("qemu-img: Could not open '%s': Could not open '%s': No such file or directory", path, path)
}
