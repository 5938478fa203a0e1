package proxmox

import (
	"context"
	"errors"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// TestMark checks that the marker is written only to a guest that is known to be managed.
func TestMark(t *testing.T) {
	t.Parallel()

	bare := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{}, "description", "hello"))
	marks := pvetest.On(pvetest.WriteGuest).With("digest", "d1").With("description", "hello\n\n"+records.Marker{UID: pvetest.UIDA, VMID: 10000}.String())
	for name, list := range map[string][]pvetest.Step{
		"marker missing":                    pvetest.Steps(bare, marks),
		"marker already present":            pvetest.Steps(pvetest.OursHere),
		"locked":                            pvetest.Steps(bare, marks.Fail(500, "VM is locked (backup)"), bare, marks),
		"concurrent change":                 pvetest.Steps(bare, marks.Fail(500, "checksum mismatch (file change by other user?)"), bare, marks),
		"response lost, change applied":     pvetest.Steps(bare, marks.Cut(), pvetest.OursHere),
		"response lost, change not applied": pvetest.Steps(bare, marks.Cut(), bare, marks),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if err := script(t, list...).Mark(t.Context(), ourGuest()); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestMarkRefuses(t *testing.T) {
	t.Parallel()

	bare := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{}, "description", "hello"))
	unknown := ourGuest()
	unknown.SMBIOSUUID, unknown.CTime = "", 0
	outside := ourGuest()
	outside.VMID = 9999
	for name, test := range map[string]struct {
		guest Guest
		steps []pvetest.Step
		want  Ownership
	}{
		"another guest's marker": {ourGuest(), pvetest.Steps(pvetest.OtherUIDHere), Unmanaged},
		"different SMBIOS UUID":  {ourGuest(), pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{}, "description", "", "smbios1", "uuid="+pvetest.UIDB))), Unmanaged},
		"no fallback identity":   {unknown, pvetest.Steps(bare), Unmanaged},
		"unfinished":             {ourGuest(), pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating))), Unfinished},
		"gone":                   {ourGuest(), pvetest.GoneNow, Gone},
		"out of range":           {outside, nil, OutOfRange},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var refused *OwnershipError
			if err := script(t, test.steps...).Mark(t.Context(), test.guest); !errors.As(err, &refused) || refused.Ownership != test.want {
				t.Errorf("got %v, want %v", err, test.want)
			}
		})
	}
	template := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{}, "description", "", "template", "1"))
	if err := script(t, template).Mark(t.Context(), ourGuest()); !errors.Is(err, errTemplate) {
		t.Errorf("a template: %v", err)
	}
	if err := script(t, bare, pvetest.On(pvetest.WriteGuest).Fail(403, "Permission check failed (/vms/10000, VM.Config.Options)")).Mark(t.Context(), ourGuest()); !apierrors.IsPermission(err) {
		t.Errorf("status 403: got %v, want a permission error", err)
	}
	if err := script(t, pvetest.On(pvetest.ReadGuest).Fail(500, "no such thing"), pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10000, "pve1", "web")})).Mark(t.Context(), ourGuest()); err == nil {
		t.Error("unreadable guest: got no error, want one")
	}
	c := script(t, bare, pvetest.On(pvetest.WriteGuest).Fail(500, "VM is locked (backup)"))
	if err := c.Mark(cancelOnSleep(t, c), ourGuest()); !errors.Is(err, context.Canceled) || !apierrors.IsLocked(err) {
		t.Errorf("when the context ends: %v", err)
	}
}
