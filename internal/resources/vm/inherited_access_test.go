package vm_test

import (
	"maps"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const (
	vmPrivileges = "VM.Allocate VM.Audit VM.Clone VM.PowerMgmt VM.Config.Options VM.Config.Disk VM.Config.Network VM.Config.HWType"
	useStorage   = "Datastore.Audit Datastore.AllocateSpace"
	bridgePath   = "/sdn/zones/localnetwork/vmbr0"
)

// restrict switches to a token that may clone template 9000 as it is, with changed privileges by path.
func (d *device) restrict(t *testing.T, changed map[string]string) {
	t.Helper()
	rights := map[string]string{"/vms": vmPrivileges, "/storage/shared-nfs": useStorage, "/storage/local-lvm": useStorage, bridgePath: "SDN.Use"}
	maps.Copy(rights, changed)
	maps.DeleteFunc(rights, func(_, privileges string) bool { return privileges == "" })
	d.lab.Restrict(t, rights)
}

func TestPlanChecksPrivilegesOnWhatACloneInherits(t *testing.T) {
	t.Parallel()
	tagged := byhand.Params{"net0": "virtio,bridge=vmbr0,tag=7,trunks=8-9"}
	for name, test := range map[string]struct {
		template byhand.Params
		rights   map[string]string
		given    block
		lacks    string
	}{
		"storage":         {nil, map[string]string{"/storage/shared-nfs": ""}, nil, "Datastore.AllocateSpace on /storage/shared-nfs"},
		"linked clone":    {nil, map[string]string{"/storage/shared-nfs": ""}, block{"linked_clone": true}, "Datastore.AllocateSpace on /storage/shared-nfs"},
		"another storage": {nil, map[string]string{"/storage/shared-nfs": ""}, block{"storage": "local-lvm"}, ""},
		"bridge":          {nil, map[string]string{bridgePath: ""}, nil, "SDN.Use on " + bridgePath},
		"trunk":           {tagged, map[string]string{bridgePath: "", bridgePath + "/7": "SDN.Use", bridgePath + "/8": "SDN.Use"}, nil, "SDN.Use on " + bridgePath + "/9"},
		"only its VLAN":   {byhand.Params{"net0": "virtio,bridge=vmbr0,tag=7"}, map[string]string{bridgePath: "", bridgePath + "/7": "SDN.Use"}, nil, ""},
		"hardware RNG":    {byhand.Params{"rng0": "source=/dev/hwrng"}, nil, nil, "Mapping.Use on /mapping/hwrng"},
		"state storage":   {byhand.Params{"vmstatestorage": "local-zfs"}, nil, nil, "Datastore.AllocateSpace on /storage/local-zfs"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			if test.template != nil {
				protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPut, "/nodes/pve1/qemu/9000/config", test.template, nil))
			}
			d.restrict(t, test.rights)
			if test.lacks != "" {
				d.wantPlanError(t, config(test.given), "Cannot clone VM 9000", test.lacks)
				return
			}
			protocol.Must(t, d.applyWithoutErrors(t, config(test.given)))
		})
	}
}

func TestPlanChecksPrivilegesOnWhatAVMHas(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	given := func(more block) block { return config(merged(block{"reinstall": block{"trigger": "1"}}, more)) }
	d.apply(t, given(nil))
	d.restrict(t, map[string]string{"/storage/shared-nfs": "Datastore.Audit", bridgePath: ""})
	d.Refresh(t)
	const space = "Datastore.AllocateSpace on /storage/shared-nfs"
	d.wantPlanError(t, given(block{"disks": block{"scsi0": block{"size_gib": 50}}}), space, "grow scsi0")
	d.wantPlanError(t, given(block{"disks": block{"scsi1": block{"size_gib": 1}}}), space, "add a volume")
	d.wantPlanError(t, given(block{"reinstall": block{"trigger": "2"}}), space, "recreate scsi0")
	d.wantPlanError(t, given(block{"network": block{"net0": block{"vlan": 7}}}), "SDN.Use on "+bridgePath+"/7")
	protocol.Must(t, d.applyWithoutErrors(t, given(block{"description": "needs neither", "network": block{"net0": block{}}})))
}

func TestAttachingAVolumeNeedsNoSpaceOnTheVMsStorage(t *testing.T) {
	t.Parallel()
	base := config(block{"storage": "local-zfs"})
	d := newCheckedVM(t, base)
	d.byHand(t, byhand.Params{"scsi5": "local-lvm:1"}, byhand.Params{"delete": "scsi5"})
	d.restrict(t, map[string]string{"/storage/local-zfs": "Datastore.Audit"})
	d.wantPlanError(t, base.With(t, "disks.scsi1.size_gib", 1), "Datastore.AllocateSpace", "/storage/local-zfs")
	volid := d.real(t)["unused0"]
	mustRun(t, d.Resource, base.With(t, "disks.scsi1.attach", volid))
	if got := volumeIn(d.real(t)["scsi1"]); got != volid {
		t.Errorf("scsi1 has %q, want %s", got, volid)
	}
}

func TestDroppingAnInheritedImageNeedsNoAccessToItsStorage(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.template(t, 9002, byhand.Params{"scsi0": "local-lvm:1", "ide0": "local:iso/debian-13.1.0-amd64-netinst.iso,media=cdrom"})
	dropping := config(block{"template": 9002, "drop_inherited": []any{"ide0"}})
	d.restrict(t, nil)
	d.wantPlanError(t, dropping, "remove the inherited ide0", "VM.Config.CDROM")
	d.restrict(t, map[string]string{"/vms": vmPrivileges + " VM.Config.CDROM"})
	mustRun(t, d.Resource, dropping)
	d.has(t, map[string]string{"ide0": ""})
}
