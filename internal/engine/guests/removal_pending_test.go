package guests_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/pvelab"
)

// operated is a managed guest that an operator changes too.
type operated struct {
	t        *testing.T
	lab      *protocol.Lab
	resource *protocol.Resource
	config   protocol.Object
	// path is that of the guest in the API.
	path string
}

// operate creates a guest in a lab of its own, and passes it to test.
func operate(t *testing.T, name, resource string, config protocol.Object, test func(*testing.T, *operated)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := leftoversLab(t, resource)
			g := &operated{t: t, lab: lab, resource: lab.Manage(t, resource), config: config}
			if failed := g.resource.Apply(t, config).Errors(); len(failed) != 0 {
				t.Fatal(failed)
			}
			g.path = apiPathOf(t, lab, 20000)
			test(t, g)
		})
	})
}

// set makes the operator's changes, one after the other.
func (g *operated) set(changes ...byhand.Params) {
	g.t.Helper()
	for _, change := range changes {
		protocol.Must(g.t, g.lab.Hand.Call(g.t.Context(), http.MethodPut, g.path+"/config", change, nil))
	}
}

// restart puts the pending changes into effect.
func (g *operated) restart() {
	g.t.Helper()
	for _, command := range []string{"stop", "start"} {
		protocol.Must(g.t, g.lab.Hand.Task(g.t.Context(), http.MethodPost, g.path+"/status/"+command, nil))
	}
}

// next returns a value as the guest has it after its next start.
func (g *operated) next(key string) string { return string(configOf(g.t, g.lab, 20000)[key]) }

// drift is how an operator has made a running guest differ from its next start.
type drift struct{ running, pending []byhand.Params }

func (g *operated) driftBy(d drift) {
	g.t.Helper()
	if g.set(d.running...); len(d.running) > 0 {
		g.restart()
	}
	g.set(d.pending...)
	var keys []struct{ Pending, Delete any }
	protocol.Must(g.t, g.lab.Hand.Call(g.t.Context(), http.MethodGet, g.path+"/pending", nil, &keys))
	if !slices.ContainsFunc(keys, func(key struct{ Pending, Delete any }) bool { return key.Pending != nil || key.Delete != nil }) {
		g.t.Fatalf("the changes %v are not pending", d.pending)
	}
}

// deleteEntry applies the configuration without an entry, and restarts the guest. It returns the plan's warnings,
// and the volumes that are lost by then.
func (g *operated) deleteEntry(path string) (warnings protocol.Diagnostics, lost []pvelab.Volume) {
	g.t.Helper()
	before, step := g.lab.Volumes(), protocol.Step{Config: g.config.With(g.t, path, protocol.Omitted)}
	saved := g.resource.Run(g.t, step)
	if failed := saved.Diagnostics().Errors(); len(failed) != 0 {
		g.t.Fatal(failed)
	}
	g.resource.WantSettled(g.t, step)
	g.restart()
	return saved.Planning, g.lab.LostSince(before)
}

func changesOf(pairs ...string) (changes []byhand.Params) {
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		changes = append(changes, byhand.Params{key: value})
	}
	return changes
}

func runningClone(more protocol.Object) protocol.Object {
	return withAll(protocol.Object{"name": "one", "node": "pve1", "template": 9000}, more)
}

func disposable(more protocol.Object) protocol.Object {
	return withAll(protocol.Object{"storage": "local-lvm", "size_gib": 1, "on_removal": "destroy"}, more)
}

func withDisposableDisk(slot string) protocol.Object {
	return runningClone(protocol.Object{"disks": protocol.Object{slot: disposable(nil)}})
}

func withDisposableMountPoint() protocol.Object {
	return withAll(withVolume("proxmox_container", "local-lvm"), protocol.Object{
		"power": "running", "mount_points": protocol.Object{"mp1": disposable(protocol.Object{"path": "/data"})},
	})
}

func TestDiskStaysThatTheVMBootsFromNowOrAtItsNextStart(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		drift
		stays bool
	}{
		"now":                             {drift{changesOf("boot=order=scsi1"), changesOf("boot=order=scsi0")}, true},
		"at its next start":               {drift{nil, changesOf("boot=order=scsi1;scsi0")}, true},
		"by a pending legacy order":       {drift{nil, changesOf("boot=cdn", "bootdisk=scsi1")}, true},
		"until the order is deleted":      {drift{changesOf("boot=order=scsi1"), changesOf("delete=boot")}, true},
		"once the first disk is detached": {drift{changesOf("sata2=local-lvm:1", "boot=order=sata2;scsi1"), changesOf("delete=sata2")}, true},
		"not as the second disk":          {drift{nil, changesOf("boot=order=scsi0;scsi1")}, false},
		"not after a pending new disk":    {drift{nil, changesOf("sata2=local-lvm:1", "boot=order=sata2;scsi1")}, false},
	} {
		operate(t, name, "proxmox_vm", withDisposableDisk("scsi1"), func(t *testing.T, g *operated) {
			disk := g.next("scsi1")
			g.driftBy(test.drift)
			warnings, lost := g.deleteEntry("disks.scsi1")
			if stays := g.next("scsi1") == disk; stays != test.stays || stays != (len(lost) == 0) || len(lost) > 1 {
				t.Errorf("scsi1 was %s and is %q, and the lost volumes are %v", disk, g.next("scsi1"), lost)
			}
			if warnings.Contains("The boot disk stays") != test.stays || warnings.Contains("The update deletes volumes") == test.stays {
				t.Errorf("the plan warns: %s", warnings)
			}
		})
	}
}

// A serial port is removed at the next start, so only the display that the VM has by then counts.
func TestSerialPortStaysThatTheDisplayUsesAtTheNextStart(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		drift
		stays bool
	}{
		"the display comes":      {drift{nil, changesOf("vga=serial1")}, true},
		"the display changes":    {drift{changesOf("vga=serial1"), changesOf("vga=serial1,memory=32")}, true},
		"the display leaves":     {drift{changesOf("vga=serial1"), changesOf("vga=serial0")}, false},
		"the display is deleted": {drift{changesOf("vga=serial1"), changesOf("delete=vga")}, false},
	} {
		operate(t, name, "proxmox_vm", runningClone(protocol.Object{"serial": protocol.Object{"serial1": protocol.Object{}}}), func(t *testing.T, g *operated) {
			g.driftBy(test.drift)
			display := g.next("vga")
			warnings, _ := g.deleteEntry("serial.serial1")
			if stays := g.next("serial1") != ""; stays != test.stays || warnings.Contains("serial port stays") != test.stays || g.next("vga") != display {
				t.Errorf("serial1 is %q and the display %q, and the plan warns: %s", g.next("serial1"), g.next("vga"), warnings)
			}
		})
	}
}

func TestInheritedNetworkDeviceStaysIfTheNextStartHasNoOther(t *testing.T) {
	t.Parallel()
	const other = "net1=virtio,bridge=vmbr1"
	config := runningClone(protocol.Object{"hotplug": []any{}, "network": protocol.Object{"net0": protocol.Object{"rate_mbps": 10}}})
	for name, test := range map[string]struct {
		drift
		// remaining are the network devices in the end.
		remaining []string
		warns     bool
	}{
		"the other one is being removed": {drift{changesOf(other), changesOf("delete=net1")}, []string{"net0"}, false},
		"another one is being added":     {drift{nil, changesOf(other)}, []string{"net1"}, true},
		"it is being removed itself":     {drift{changesOf(other), changesOf("delete=net0")}, []string{"net1"}, false},
	} {
		operate(t, name, "proxmox_vm", config, func(t *testing.T, g *operated) {
			g.driftBy(test.drift)
			warnings, _ := g.deleteEntry("network")
			remaining := slices.DeleteFunc([]string{"net0", "net1"}, func(slot string) bool { return g.next(slot) == "" })
			if !slices.Equal(remaining, test.remaining) || warnings.Contains("An inherited device will be removed: net0") != test.warns {
				t.Errorf("the VM has %v, want %v, and the plan warns: %s", remaining, test.remaining, warnings)
			}
		})
	}
}

// on_removal = "destroy" deletes a volume only if its slot, and no other, has it at the next start.
func TestRemovalDeletesNoVolumeThatAnOperatorsPendingChangeMoves(t *testing.T) {
	t.Parallel()
	vm, container := withDisposableDisk("sata1"), withDisposableMountPoint()
	for name, test := range map[string]struct {
		resource, attribute, slot string
		config                    protocol.Object
		// pending has the configured volume's ID in place of VOLUME.
		pending []string
		// stays is a slot that is filled in the end, or "".
		stays     string
		isDeleted bool
	}{
		"a disk that is being detached":        {"proxmox_vm", "disks", "sata1", vm, []string{"delete=sata1"}, "", false},
		"a disk that goes to another slot":     {"proxmox_vm", "disks", "sata1", vm, []string{"delete=sata1", "sata2=VOLUME"}, "sata2", false},
		"a disk that gets a second slot":       {"proxmox_vm", "disks", "sata1", vm, []string{"sata2=VOLUME"}, "sata2", false},
		"a disk beside a new one":              {"proxmox_vm", "disks", "sata1", vm, []string{"sata2=local-lvm:1"}, "sata2", true},
		"a disk with a new option":             {"proxmox_vm", "disks", "sata1", vm, []string{"sata1=VOLUME,discard=on"}, "", true},
		"a mount point that is being detached": {"proxmox_container", "mount_points", "mp1", container, []string{"delete=mp1"}, "", false},
		"a mount point with a new path":        {"proxmox_container", "mount_points", "mp1", container, []string{"mp1=VOLUME,mp=/srv"}, "", false},
	} {
		operate(t, name, test.resource, test.config, func(t *testing.T, g *operated) {
			volid := codec.VolumeIn(g.next(test.slot))
			var pending []string
			for _, change := range test.pending {
				pending = append(pending, strings.Replace(change, "VOLUME", volid, 1))
			}
			g.driftBy(drift{pending: changesOf(pending...)})
			warnings, lost := g.deleteEntry(test.attribute)
			if isDeleted := len(lost) == 1 && lost[0].ID == volid; isDeleted != test.isDeleted || !isDeleted && len(lost) > 0 {
				t.Errorf("the lost volumes are %v, and the configured one was %s", lost, volid)
			}
			if warnings.Contains("The update deletes volumes") != test.isDeleted {
				t.Errorf("the plan warns: %s", warnings)
			}
			if g.next(test.slot) != "" || test.stays != "" && g.next(test.stays) == "" {
				t.Errorf("the guest is %v", configOf(t, g.lab, 20000))
			}
		})
	}
}

// on_removal was applied for the displaced volume, so it deletes none that is swapped in. Both end as unused disks.
func TestRemovalKeepsTheVolumeThatAPendingOneDisplaces(t *testing.T) {
	t.Parallel()
	operate(t, "VM", "proxmox_vm", withDisposableDisk("sata1"), func(t *testing.T, g *operated) {
		displaced, incoming := codec.VolumeIn(g.next("sata1")), g.allocate("local-lvm:vm-20000-disk-7", "1G")
		g.driftBy(drift{pending: changesOf("sata1=" + incoming)})
		warnings, lost := g.deleteEntry("disks")
		warnings.WantContains(t, "keeps sata1 ("+incoming+")")
		if unused := g.next("unused0") + " " + g.next("unused1"); len(lost) > 0 || !strings.Contains(unused, displaced) || !strings.Contains(unused, incoming) {
			t.Errorf("the lost volumes are %v, and the unused ones %s", lost, unused)
		}
	})
	operate(t, "container", "proxmox_container", withDisposableMountPoint(), func(t *testing.T, g *operated) {
		displaced := codec.VolumeIn(g.next("mp1"))
		g.driftBy(drift{pending: changesOf("mp1=local-lvm:2,mp=/data")})
		warnings, lost := g.deleteEntry("mount_points")
		warnings.WantContains(t, "keeps mp1 ("+displaced+")")
		if len(lost) > 0 || g.next("unused0") != displaced {
			t.Errorf("the lost volumes are %v, and unused0 is %q", lost, g.next("unused0"))
		}
	})
}

func TestMountPointWhoseVolumeIsBeingReplacedIsRemovedAfterAReboot(t *testing.T) {
	t.Parallel()
	config := withDisposableMountPoint()
	operate(t, "container", "proxmox_container", config, func(t *testing.T, g *operated) {
		incoming := g.allocate("local-lvm:vm-20000-disk-7", "1G")
		g.driftBy(drift{pending: changesOf("mp1=" + incoming + ",mp=/data")})
		saved := g.resource.Run(t, protocol.Step{Config: config.With(t, "mount_points", protocol.Omitted)})
		saved.Planning.Errors().Single(t, "Cannot remove mp1", incoming, "Reboot the container first")
		g.restart()
		if _, lost := g.deleteEntry("mount_points"); len(lost) > 0 || g.next("mp1") != "" {
			t.Errorf("mp1 is %q, and the lost volumes are %v", g.next("mp1"), lost)
		}
	})
}

// allocate creates a volume that no guest refers to, and returns its ID.
func (g *operated) allocate(volid, size string) string {
	g.t.Helper()
	storage, name, _ := strings.Cut(volid, ":")
	protocol.Must(g.t, g.lab.Hand.Call(g.t.Context(), http.MethodPost, "/nodes/pve1/storage/"+storage+"/content",
		byhand.Params{"vmid": codec.VolumeOwner(volid), "filename": name, "size": size}, nil))
	return volid
}
