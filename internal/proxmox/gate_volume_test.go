package proxmox

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// The plan and the comparison of slots come first, so no test of a resource reaches this check.
func TestGateChecksTheOwnerOfAVolume(t *testing.T) {
	t.Parallel()
	config := &guestconfig.Config{Kind: guestconfig.KindVM, VMID: 100, Current: map[string]string{
		"scsi0": "local-lvm:vm-100-disk-0", "scsi1": "local-lvm:vm-101-disk-0",
	}}
	gate, own := &Gate{c: &Client{}}, permit(grantFor(config), config)
	for slot, isForeign := range map[string]bool{"scsi0": false, "scsi1": true} {
		_, one := gate.OwnVolume(t.Context(), own, slot)
		_, several := gate.OwnVolumes(t.Context(), own, "scsi0", slot)
		_, deletion := gate.PermitDeletion(t.Context(), own, Deletions{DeletionOf(slot, config.Get(slot))}, slot)
		for name, err := range map[string]error{"OwnVolume": one, "OwnVolumes": several, "PermitDeletion": deletion} {
			if foreign := new(ForeignVolumeError); errors.As(err, &foreign) != isForeign || !isForeign && err != nil {
				t.Errorf("%s of %s: got %v, want a refusal: %t", name, slot, err, isForeign)
			}
		}
	}
}

func TestGateChecksTheVolumeThatACallWouldAffect(t *testing.T) {
	t.Parallel()
	const ours = "local-lvm:vm-100-disk-0"
	config := &guestconfig.Config{
		Kind: guestconfig.KindVM, VMID: 100,
		Current: map[string]string{"ide2": "local:iso/debian.iso,media=cdrom"}, Pending: map[string]string{"scsi0": ours, "unused0": ours},
	}
	for slot, want := range map[string]string{"unused0": "<nil>", "scsi0": "has no storage volume in scsi0", "ide2": "whose owner is unknown"} {
		if _, err := (&Gate{c: &Client{}}).OwnVolume(t.Context(), permit(grantFor(config), config), slot); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", slot, err, want)
		}
	}
}

func TestNoVolumeIsChangedWithoutAPermission(t *testing.T) {
	t.Parallel()
	config := &guestconfig.Config{Kind: guestconfig.KindVM, VMID: 10000, Current: map[string]string{"scsi0": "local-lvm:vm-10000-disk-0"}}
	ctx, c, own := t.Context(), script(t), permit(grantFor(config), config)
	errs := map[string]error{}
	_, errs["no user"] = c.Gate.OwnAttachedVolume(ctx, nil, "scsi0", own)
	_, errs["no owner"] = c.Gate.OwnAttachedVolume(ctx, own, "scsi0", nil)
	_, errs["no guest"] = c.Gate.OwnVolumes(ctx, nil, "scsi0")
	_, errs["a move"] = c.VMs.MoveDisk(ctx, nil, "fast", "", true)
	_, errs["a deletion"] = c.VMs.DeleteVolumes(ctx, nil, map[string]string{"cores": "2"})
	_, errs["a conversion"] = c.VMs.ConvertToTemplate(ctx, nil)
	for name, err := range errs {
		if !errors.Is(err, ErrNoPermission) {
			t.Errorf("%s: got %v, want ErrNoPermission", name, err)
		}
	}
}
