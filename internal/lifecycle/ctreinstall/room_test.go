package ctreinstall

import (
	"cmp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestHoldersRootVolumeIsSmallOnlyWhereItIsReserved(t *testing.T) {
	t.Parallel()
	const template = "tank:vztmpl/debian.tar.zst"
	for name, test := range map[string]struct {
		storage      string
		templateSize int
		root, want   string
	}{
		"LVM":                        {"lvm", 128 << 20, "tank:50", "tank:4"},
		"a smaller root volume":      {"lvm", 128 << 20, "tank:3", "tank:3"},
		"a template of unknown size": {"lvm", 0, "tank:50", "tank:50"},
		"a thin-provisioned storage": {"lvmthin", 128 << 20, "tank:50", "tank:50"},
	} {
		cluster := clienttest.NewCluster()
		cluster.Find("/nodes/pve1/storage", "tank")["type"] = test.storage
		cluster.Add("/nodes/pve1/storage/tank/content", clienttest.Entry{"volid": template, "content": "vztmpl", "size": test.templateSize})
		r := &Reinstallation{c: cluster.Client(t), guest: listedGuest, spec: ReinstallSpec{New: lifecycle.ContainerSpec{Template: template, Settings: keys{rootSlot: test.root}}}}
		if got, err := r.holderRoot(t.Context()); err != nil || got != test.want {
			t.Errorf("%s: got %s, %v, want %s", name, got, err, test.want)
		}
	}
}

// TestReinstallNeedsRoomForItsNewVolumes uses a storage with 2 GiB free. Each of the old container's volumes has 4 GiB,
// and uses 1 GiB.
func TestReinstallNeedsRoomForItsNewVolumes(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		storage, oldMount string
		wanted            keys
		// unpacked is the space that the template takes in the holder, in GiB. Without it, there is no holder.
		unpacked                            int
		isKept, hasNoTotal, hasUnknownUsage bool
		isRefused                           bool
	}{
		"it fits after the destroy":              {wanted: keys{rootSlot: "tank:6"}},
		"it does not fit":                        {wanted: keys{rootSlot: "tank:7"}, isRefused: true},
		"an old mount point makes room":          {wanted: keys{rootSlot: "tank:7"}, oldMount: "tank:vm-150-disk-1"},
		"a kept one does not":                    {wanted: keys{rootSlot: "tank:7"}, oldMount: "tank:vm-150-disk-1", isKept: true, isRefused: true},
		"another guest's does not":               {wanted: keys{rootSlot: "tank:7"}, oldMount: "tank:vm-160-disk-0", isRefused: true},
		"one on another storage does not":        {wanted: keys{rootSlot: "tank:7"}, oldMount: "other:vm-150-disk-1", isRefused: true},
		"a bind mount needs none":                {wanted: keys{rootSlot: "tank:6", "mp1": "/,mp=/host"}},
		"the storage reports no size":            {wanted: keys{rootSlot: "tank:7"}, hasNoTotal: true},
		"thin: the template fits":                {storage: "lvmthin", wanted: keys{rootSlot: "tank:50"}, unpacked: 3},
		"thin: the template does not fit":        {storage: "lvmthin", wanted: keys{rootSlot: "tank:50"}, unpacked: 4, isRefused: true},
		"thin: the old usage is not known":       {storage: "lvmthin", wanted: keys{rootSlot: "tank:50"}, unpacked: 4, hasUnknownUsage: true},
		"thin: the template is on another one":   {storage: "lvmthin", wanted: keys{rootSlot: "other:50", "mp1": "tank:50,mp=/cache"}, unpacked: 4},
		"thin: no holder has tried to unpack it": {storage: "lvmthin", wanted: keys{rootSlot: "tank:50"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := clienttest.NewCluster()
			tank := cluster.Find("/nodes/pve1/storage", "tank")
			tank["type"] = cmp.Or(test.storage, "lvm")
			if !test.hasNoTotal {
				tank["total"], tank["avail"] = 100*gib, 2*gib
			}
			report := func(volid string, used int) {
				storage, _, _ := strings.Cut(volid, ":")
				cluster["/nodes/pve1/storage/"+storage+"/content/"+volid] = clienttest.Entry{"size": 4 * gib, "used": used * gib}
			}
			old := &guestconfig.Config{Kind: guestconfig.KindContainer, VMID: 150, Current: keys{rootSlot: "tank:vm-150-disk-0", "mp0": test.oldMount}}
			for _, volid := range old.Volumes() {
				report(volid, 1)
			}
			if test.hasUnknownUsage {
				report(old.Get(rootSlot), 0)
			}
			r := &Reinstallation{guest: listedGuest, spec: ReinstallSpec{New: lifecycle.ContainerSpec{Settings: test.wanted}}}
			if test.isKept {
				r.spec.Keep = []string{"mp0"}
			}
			if test.unpacked > 0 {
				r.holder = proxmox.Guest{Kind: guestconfig.KindContainer, VMID: 151, Node: "pve1"}
				addContainer(cluster, "pve1", 151, holderName(listedGuest), keys{rootSlot: "tank:vm-151-disk-0"})
				report("tank:vm-151-disk-0", test.unpacked)
			}
			r.c = cluster.Client(t)
			if err := r.requireRoom(t.Context(), old, false); (err != nil) != test.isRefused || err != nil && !strings.Contains(err.Error(), "storage tank has no room") {
				t.Errorf("got %v", err)
			}
		})
	}
}

// TestLackOfRoomKeepsAnEarlierRunsHolder checks that only a holder of the same run is destroyed. An earlier one may have
// the only record of the replication jobs, and of whether the container was running.
func TestLackOfRoomKeepsAnEarlierRunsHolder(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		keep      []string
		hadHolder bool
	}{
		"this run needs no holder": {},
		"this run creates one":     {keep: []string{"mp0"}},
		"an earlier run left one":  {keep: []string{"mp0"}, hadHolder: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newReinstallLab(t)
			if test.hadHolder {
				createTestHolder(t, l.c, l.guest, nil)
			}
			l.spec.Keep, l.spec.New.Settings["mp1"] = test.keep, l.DiskStorage("lvm")+":9000,mp=/cache"
			err := l.reinstall()
			if err == nil || !strings.HasSuffix(err.Error(), "configure smaller volumes or another storage") {
				t.Errorf("got %v", err)
			}
			holders, err := Holders(t.Context(), l.c, l.guest)
			pvetest.NoError(t, err)
			if (len(holders) > 0) != test.hadHolder {
				t.Errorf("got the holders %v", holders)
			}
			l.wantOldVolumes("rootfs", "mp0", "mp1")
		})
	}
}
