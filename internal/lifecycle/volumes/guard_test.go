package volumes

import (
	"maps"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// The privileges of tokens that may set both guards of a holder, or only one of them.
var (
	maySetBoth    = clienttest.Entry{"/": clienttest.Entry{"VM.Config.HWType": 1, "Mapping.Use": 1, "Datastore.Allocate": 1}}
	maySetMachine = clienttest.Entry{"/": clienttest.Entry{"VM.Config.HWType": 1}}
	mayUseMapping = clienttest.Entry{"/": clienttest.Entry{"Mapping.Use": 1}}
)

// clusterWithTank returns a cluster whose storage tank may be shared, for a token with the given privileges.
func clusterWithTank(isShared bool, granted clienttest.Entry) clienttest.Cluster {
	cluster := clienttest.NewCluster()
	cluster["/access/permissions"] = granted
	cluster.Add("/cluster/resources", clienttest.Entry{"id": "storage/pve1/tank", "type": "storage", "storage": "tank", "node": "pve1", "status": "available", "shared": isShared})
	return cluster
}

func TestNewHolderGetsTheGuardsThatTheTokenMaySet(t *testing.T) {
	t.Parallel()
	inPool := clienttest.Entry{"/pool/prod": clienttest.Entry{"VM.Config.HWType": 1}}
	for name, test := range map[string]struct {
		granted              clienttest.Entry
		pool                 string
		isShared, isComplete bool
		want                 []string
	}{
		"a local volume":                {granted: maySetBoth, want: []string{"machine", "usb0"}, isComplete: true},
		"a shared volume":               {granted: maySetBoth, isShared: true, want: []string{"machine"}, isComplete: true},
		"local, without the mapping":    {granted: maySetMachine, want: []string{"machine"}},
		"shared, without the mapping":   {granted: maySetMachine, isShared: true, want: []string{"machine"}, isComplete: true},
		"local, without the hardware":   {granted: mayUseMapping},
		"shared, without the hardware":  {granted: mayUseMapping, isShared: true},
		"a privilege on its pool":       {granted: inPool, pool: "prod", want: []string{"machine"}},
		"a privilege on another pool":   {granted: inPool, pool: "test"},
		"a privilege on all VMs only":   {granted: clienttest.Entry{"/vms": clienttest.Entry{"VM.Config.HWType": 1}}, pool: "prod", want: []string{"machine"}},
		"a privilege that /vms revokes": {granted: clienttest.Entry{"/": clienttest.Entry{"VM.Config.HWType": 1}, "/vms": clienttest.Entry{"VM.Audit": 1}}},
	} {
		guards, isComplete, err := NewGuards(t.Context(), clusterWithTank(test.isShared, test.granted).Client(t), VolumeSpec{Node: "pve1", Storage: "tank", Pool: test.pool})
		pvetest.NoError(t, err)
		if got := slices.Sorted(maps.Keys(guards)); !slices.Equal(got, test.want) || isComplete != test.isComplete {
			t.Errorf("%s: got %v, complete: %t", name, got, isComplete)
		}
	}
}

func TestExistingHolderGetsItsMissingGuards(t *testing.T) {
	t.Parallel()
	machine, device := settings{"machine": records.GuardMachine}, settings{"usb0": guardDevice}
	for name, test := range map[string]struct {
		changes  settings
		granted  clienttest.Entry
		isShared bool
		sets     settings
		deletes  []string
	}{
		"it has both":                      {granted: maySetBoth},
		"it lacks the machine type":        {changes: settings{"machine": ""}, granted: maySetBoth, sets: machine},
		"it lacks the device":              {changes: settings{"usb0": ""}, granted: maySetBoth, sets: device},
		"an operator's device is kept":     {changes: settings{"usb0": "spice"}, granted: maySetBoth, sets: settings{"usb1": guardDevice}},
		"no USB slot is free":              {changes: settings{"usb0": "spice", "usb1": "spice", "usb2": "spice", "usb3": "spice", "usb4": "spice"}, granted: maySetBoth},
		"the token may set neither":        {changes: settings{"machine": "", "usb0": ""}, granted: mayUseMapping},
		"the token may not add the device": {changes: settings{"usb0": ""}, granted: maySetMachine},
		"a shared volume needs no device":  {changes: settings{"machine": "", "usb0": ""}, granted: maySetBoth, isShared: true, sets: machine},
		"its volume has become shared":     {granted: maySetBoth, isShared: true, deletes: []string{"usb0"}},
		"the token may not remove it":      {granted: maySetMachine, isShared: true},
		"another disk needs its backups":   {changes: settings{"machine": "", "scsi1": secondDisk}, granted: maySetBoth},
		"another disk has no backups":      {changes: settings{"machine": "", "scsi1": secondDisk + ",backup=0"}, granted: maySetBoth, sets: machine},
		"an unused disk has no backups":    {changes: settings{"machine": "", "unused0": secondDisk}, granted: maySetBoth, sets: machine},
		"the volume itself has backups":    {changes: settings{"machine": "", "scsi0": heldDisk}, granted: maySetBoth, sets: machine},
	} {
		update, err := guardUpdate(t.Context(), clusterWithTank(test.isShared, test.granted).Client(t), OwnDisks(holderWith(test.changes))[0])
		pvetest.NoError(t, err)
		if !maps.Equal(update.Set, test.sets) || !slices.Equal(update.Delete, test.deletes) {
			t.Errorf("%s: it sets %v and deletes %v", name, update.Set, update.Delete)
		}
	}
}
