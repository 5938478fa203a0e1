package ctreinstall

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// keys are a container's settings.
type keys = map[string]string

// listedGuest is the container that is reinstalled in a [clienttest.Cluster].
var listedGuest = proxmox.Guest{Kind: guestconfig.KindContainer, VMID: 150, Node: "pve1", UID: pvetest.UIDA}

var notNow = pvetest.On("").Fail(http.StatusInternalServerError, "not now")

func markerLine(vmid int) string { return records.Marker{UID: pvetest.UIDA, VMID: vmid}.String() }

// addContainer adds a stopped container to a cluster, and returns the path of its configuration.
func addContainer(cluster clienttest.Cluster, node string, vmid int, name string, settings keys) string {
	cluster.Add("/cluster/resources", clienttest.Entry{"id": fmt.Sprint("lxc/", vmid), "type": "lxc", "vmid": vmid, "node": node, "name": name, "status": "stopped"})
	cluster.Add("/nodes/"+node+"/lxc", clienttest.Entry{"vmid": vmid, "name": name, "status": "stopped"})
	path, all := fmt.Sprintf("/nodes/%s/lxc/%d/pending", node, vmid), keys{"hostname": name, "digest": "d1"}
	maps.Copy(all, settings)
	cluster[path] = pvetest.PendingOf(all)
	return path
}

// TestWhichContainerIsAGuestsHolder gives a guest one candidate, which has the holder's name unless the row says otherwise.
func TestWhichContainerIsAGuestsHolder(t *testing.T) {
	t.Parallel()
	keeps := keepsLine(listedGuest, false) + "\n"
	otherUID, otherVMID := listedGuest, listedGuest
	otherUID.UID, otherVMID.VMID = pvetest.UIDB, 149
	for name, test := range map[string]struct {
		vmid                                     int
		name, notes, lock                        string
		isVM, isUnreadable, isNodeListUnreadable bool
		isHolder, isAmbiguous, isRuledOut        bool
	}{
		"its holder":                        {notes: keeps + markerLine(151), isHolder: true},
		"that of an earlier container":      {notes: keepsLine(otherUID, false) + "\n" + markerLine(151)},
		"that of a copy of the container":   {notes: keepsLine(otherVMID, false) + "\n" + markerLine(151)},
		"one outside the range":             {vmid: 200, notes: keeps + markerLine(200), isRuledOut: true},
		"a VM":                              {isVM: true, isUnreadable: true, isRuledOut: true},
		"the guest itself":                  {vmid: 150, isUnreadable: true, isRuledOut: true},
		"an unreadable one of another name": {name: "web", isUnreadable: true, isRuledOut: true},
		"a stale name in the list":          {name: "web", isNodeListUnreadable: true},
		"one that is being created":         {lock: "create"},
		"one without notes":                 {isAmbiguous: true},
		"one without its marker":            {notes: keeps, isAmbiguous: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster, settings := clienttest.NewCluster(), keys{"description": test.notes, "rootfs": "tank:subvol-151-disk-0"}
			if test.lock != "" {
				settings = keys{"lock": test.lock}
			}
			path := addContainer(cluster, "pve1", cmp.Or(test.vmid, 151), cmp.Or(test.name, holderName(listedGuest)), settings)
			if test.isVM {
				cluster.Find("/cluster/resources", 151)["type"], cluster["/nodes/pve1/lxc"] = "qemu", []clienttest.Entry{}
			}
			if test.isUnreadable {
				cluster[path] = notNow
			}
			if test.isNodeListUnreadable {
				cluster["/nodes/pve1/lxc"] = notNow
			}
			found, err := Holders(t.Context(), cluster.Client(t), listedGuest)
			if (len(found) > 0) != test.isHolder || (err != nil) != test.isAmbiguous || errors.As(err, new(*AmbiguousHolderError)) != test.isAmbiguous {
				t.Errorf("got %v, %v", found, err)
			}
			if may, err := MayHaveHolder(t.Context(), cluster.Client(t), listedGuest); err == nil && may == test.isRuledOut {
				t.Errorf("the guest may have a holder: %t", may)
			}
		})
	}
}
