package vm_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/pvelab"
)

// wantOneSeed checks that the seed in the state is the only one in a drive and on the storage.
func (d *device) wantOneSeed(t *testing.T) {
	t.Helper()
	var attached []string
	for _, value := range d.real(t) {
		if strings.HasPrefix(value, "seeds:") {
			attached = append(attached, volumeIn(value))
		}
	}
	if len(attached) != 1 || attached[0] != d.image(t) {
		t.Errorf("the drives have %v, want only %s", attached, d.image(t))
	}
	wantImages(t, d.lab, d.image(t))
}

func TestSeedOfAFailedApplyKeepsItsDrive(t *testing.T) {
	t.Parallel()
	d, running := newDevice(t, "9.2"), block{"power": "running", "node": "pve1"}
	d.apply(t, config(block{"node": "pve1"}))
	d.lab.InjectFault(t, pvelab.Fault{Path: ".*/status/start", Status: http.StatusBadRequest, Text: "injected"})
	d.Apply(t, seeded(nil, running)).Errors().WantContains(t, "injected")
	d.Refresh(t)
	d.converge(t, seeded(nil, running))
	d.wantOneSeed(t)
	d.State.At(t, "seed").Want(t, block{"slot": "ide2"})
}

func TestSecondSeedDriveIsEmptied(t *testing.T) {
	t.Parallel()
	d, here := newDevice(t, "9.2"), block{"node": "pve1"}
	d.converge(t, seeded(nil, here))
	d.byHand(t, byhand.Params{"ide0": d.image(t) + ",media=cdrom"})
	d.converge(t, seeded(nil, here))
	d.wantOneSeed(t)
}
