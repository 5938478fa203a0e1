package vmreinstall

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

func TestTemporaryCloneNeitherStartsAtBootNorIsProtected(t *testing.T) {
	t.Parallel()
	l := newSwapLab(t)
	clienttest.AsRoot(t, l.Lab, "POST", "/nodes/pve2/qemu", "vmid", "9000", "scsi0", "local-lvm:1", "onboot", "1", "protection", "1")
	clienttest.AsRoot(t, l.Lab, "POST", "/nodes/pve2/qemu/9000/template")
	clone, config, err := CopyTemplate(t.Context(), l.c, reinstalledVM, lifecycle.CloneSpec{TemplateNode: "pve2", Template: 9000}, "")
	pvetest.NoError(t, err)
	if clone.Node != "pve1" || config.Get("onboot") != "" || config.Get("protection") != "" {
		t.Errorf("the clone is on %s with %v", clone.Node, config.Current)
	}
}

// TestOnlyTheVMsOwnCloneIsDestroyed has guests with the name of the temporary clone. The real one is protected, as the
// clone of a protected template is if its run is killed.
func TestOnlyTheVMsOwnCloneIsDestroyed(t *testing.T) {
	t.Parallel()
	l := newSwapLab(t)
	named := records.TemplateCopyName(reinstalledVM.VMID)
	marker := func(vmid int) string {
		return records.Marker{UID: records.TemplateCopyUID(reinstalledVM.UID), VMID: vmid, Creating: true}.String()
	}
	clienttest.AsRoot(t, l.Lab, "POST", "/nodes/pve1/qemu", "vmid", "100", "name", named, "description", marker(100))
	clienttest.AsRoot(t, l.Lab, "POST", "/nodes/pve1/qemu", "vmid", "20001", "name", named)
	clienttest.AsRoot(t, l.Lab, "POST", "/nodes/pve1/qemu", "vmid", "20002", "name", named, "description", marker(20002), "protection", "1")
	unknown, err := DestroyLeftCopies(t.Context(), l.c, reinstalledVM)
	pvetest.NoError(t, err)
	left := clienttest.Remaining(t, l.c)
	if len(unknown) > 0 || len(left) != 3 || slices.ContainsFunc(left, func(r proxmox.Resource) bool { return r.VMID == 20002 }) {
		t.Errorf("got the unknown VMs %v and the guests %v, want all but the clone", unknown, left)
	}
}

// TestCloneOnALostNodeIsReported lists VM 102 in different ways, while its node is down.
func TestCloneOnALostNodeIsReported(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		listed           clienttest.Entry
		isUnknown, fails bool
	}{
		"with the clone's name":     {listed: clienttest.Entry{"name": records.TemplateCopyName(101)}, fails: true},
		"without a name":            {isUnknown: true},
		"with another name":         {listed: clienttest.Entry{"name": "web"}},
		"in HA":                     {listed: clienttest.Entry{"hastate": "started"}},
		"in a rolling update group": {listed: clienttest.Entry{"tags": records.GroupTags{Group: "web"}.Join("")}},
		"in an anti-affinity group": {listed: clienttest.Entry{"tags": records.GroupTags{AntiAffinity: "web"}.Join("")}},
		"as a container":            {listed: clienttest.Entry{"type": "lxc"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := clienttest.NewCluster()
			cluster.Lose("pve2")
			listed := cluster.Find("/cluster/resources", 102)
			delete(listed, "name")
			maps.Copy(listed, test.listed)
			unknown, err := DestroyLeftCopies(t.Context(), cluster.Client(t), proxmox.Guest{Kind: guestconfig.KindVM, VMID: 101, Node: "pve1", UID: pvetest.UIDA})
			if (len(unknown) > 0) != test.isUnknown || (err != nil) != test.fails || err != nil && !strings.Contains(err.Error(), "destroy the temporary clone") {
				t.Errorf("got %v, %v", unknown, err)
			}
		})
	}
}

func TestCloneIsRecordedOnlyIfADiskIsMissing(t *testing.T) {
	t.Parallel()
	l := newSwapLab(t)
	fresh, disks := Swap{Source: "b", From: "a"}, bySlot{"scsi0": "local-lvm:2"}
	if needed, err := RecordCopy(t.Context(), l.c, reinstalledVM, nil, fresh, disks); err != nil || !needed || !l.record().Copies {
		t.Errorf("got %t, %v, and the record %+v", needed, err, l.record())
	}
	pvetest.NoError(t, l.stage("b", "scsi0"))
	l.wantNoWrite(func() {
		if needed, err := RecordCopy(t.Context(), l.c, reinstalledVM, nil, fresh, disks); err != nil || needed {
			t.Errorf("with a staged disk: got %t, %v", needed, err)
		}
	})
}
