package pvelab

import (
	"fmt"
	"strconv"

	"terraform-provider-proxmox/pvelab/internal/apischema"
)

// minNextID and maxNextID are the default range of /cluster/nextid. The next-id option overrides
// them.
const minNextID, maxNextID = 100, 1000 * 1000

// nextIDOption is the cluster option next-id. The range excludes upper.
type nextIDOption struct {
	lower, upper    int
	unique, enforce bool
}

func (l *Lab) nextIDOption() nextIDOption {
	keys := l.schema.Methods["PUT /cluster/options"].Parameters.Properties["next-id"].Format.Keys
	pairs, _ := apischema.ParsePropertyString(keys, l.clusterState.options["next-id"], "", l.release.dialect()) // Already validated.
	return nextIDOption{
		lower: limitOrDefault(pairs, "lower", minNextID), upper: limitOrDefault(pairs, "upper", maxNextID),
		unique: pairs["unique"] == "1", enforce: pairs["enforce"] == "1",
	}
}

func nextID(c *call) (any, error) {
	l := c.lab
	if c.params.has("vmid") {
		return l.confirmFreeVMID(c.params.integer("vmid"))
	}
	option := l.nextIDOption()
	for vmid := option.lower; vmid < option.upper; vmid++ {
		isSpent := option.unique && l.usedVMIDs[vmid]
		if l.guests[vmid] == nil && !isSpent {
			return strconv.Itoa(vmid), nil
		}
	}
	return nil, fail("unable to get any free VMID in range [%d, %d]", option.lower, option.upper)
}

func (l *Lab) confirmFreeVMID(vmid int) (string, error) {
	if l.guests[vmid] != nil {
		text := fmt.Sprintf("VM %d already exists", vmid)
		if l.has(guestIDText) {
			text = fmt.Sprintf("guest ID %d is already in use", vmid)
		}
		return "", badParams(map[string]string{"vmid": text})
	}
	if err := l.checkNextID(vmid); err != nil {
		return "", badParams(map[string]string{"vmid": err.Error() + "\n"})
	}
	return strconv.Itoa(vmid), nil
}

// checkNextID fails if the option next-id forbids a new guest with the VMID.
func (l *Lab) checkNextID(vmid int) error {
	switch option := l.nextIDOption(); {
	case !option.enforce || l.guests[vmid] != nil:
		return nil
	case vmid < option.lower:
		return fail("guest ID %d is below the lower boundary %d of the next-id range", vmid, option.lower)
	case vmid >= option.upper:
		return fail("guest ID %d is not below the upper boundary %d of the next-id range", vmid, option.upper)
	case option.unique && l.usedVMIDs[vmid]:
		return fail("guest ID %d was used before", vmid)
	}
	return nil
}

// recordVMID records the VMID of a guest that is about to be created or destroyed, as register_used_id does.
func (l *Lab) recordVMID(vmid int) error {
	if !l.has(recordedVMIDs) {
		return nil
	}
	if err := l.checkNextID(vmid); err != nil {
		return err
	}
	if l.vmidLockTimeouts <= 0 {
		l.usedVMIDs[vmid] = true
		return nil
	}
	l.vmidLockTimeouts--
	if l.nextIDOption().unique {
		return fail("unable to record guest ID %d as used - cfs-lock 'file-virtual-guest_used-guest-ids' error: got lock request timeout", vmid)
	}
	return nil
}

// TimeOutVMIDLock makes the next attempts of version 9.3 to record a VMID time out on their cluster lock. With unique in the
// option next-id, the guest's creation or deletion then fails. Otherwise it goes on, and the VMID is not recorded.
func (f *Faults) TimeOutVMIDLock(times int) {
	f.lab.locked(func() { f.lab.vmidLockTimeouts = times })
}
