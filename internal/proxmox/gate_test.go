package proxmox

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

func TestGateOwn(t *testing.T) {
	t.Parallel()

	ours := records.Marker{UID: pvetest.UIDA, VMID: 10000}
	moved := []map[string]any{pvetest.VMResource(10000, "pve2", "web")}
	here := []map[string]any{pvetest.VMResource(10000, "pve1", "web")}
	const elsewhere = "GET /nodes/pve2/qemu/10000/pending"
	tests := map[string]struct {
		guest Guest
		steps []pvetest.Step
		want  Ownership
		node  string
	}{
		"ours": {ourGuest(), pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours))), Ours, "pve1"},
		"unfinished": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000, Creating: true}))), Unfinished, "pve1",
		},
		"renamed, description edited": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours, "name", "other", "description", ours.String()+"\nedited"))), Ours, "pve1",
		},
		"migrated": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data(moved), pvetest.On(elsewhere).Data(pvetest.ConfigOf(ours))), Ours, "pve2",
		},
		"recovered from a dead node": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(595, "No route to host"), pvetest.On(pvetest.ListGuests).Data(moved), pvetest.On(elsewhere).Data(pvetest.ConfigOf(ours))), Ours, "pve2",
		},
		"node unknown": {
			Guest{VMID: 10000, UID: pvetest.UIDA},
			pvetest.Steps(pvetest.On(pvetest.ListGuests).Data(moved), pvetest.On(elsewhere).Data(pvetest.ConfigOf(ours))), Ours, "pve2",
		},
		"migrated twice during the lookup": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data(moved),
				pvetest.On(elsewhere).Fail(500, "Configuration file 'nodes/pve2/qemu-server/10000.conf' does not exist"),
				pvetest.On(pvetest.ListGuests).Data(here), pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours))), Ours, "pve1",
		},
		"guest list stale after a migration": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data(here), pvetest.TakenStep(),
				pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data(moved), pvetest.On(elsewhere).Data(pvetest.ConfigOf(ours))), Ours, "pve2",
		},
		"marker deleted": {ourGuest(), pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours, "description", "hello"))), Damaged, "pve1"},
		"marker doubled": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours, "description", ours.String()+"\n"+ours.String()))), Damaged, "pve1",
		},
		"marker deleted, different SMBIOS UUID": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours, "description", "", "smbios1", "uuid="+pvetest.UIDB))), Unmanaged, "pve1",
		},
		"marker deleted, different creation time": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours, "description", "", "meta", "ctime=1"))), Unmanaged, "pve1",
		},
		"marker deleted, no fallback identity": {
			Guest{VMID: 10000, Node: "pve1", UID: pvetest.UIDA},
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours, "description", ""))), Unmanaged, "pve1",
		},
		"different uid, same SMBIOS UUID": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10000}))), Unmanaged, "pve1",
		},
		"cloned outside Terraform": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 105}, "smbios1", "uuid="+pvetest.UIDB))), Unmanaged, "pve1",
		},
		"empty uid matches no marker": {
			Guest{VMID: 10000, Node: "pve1"},
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours))), Unmanaged, "pve1",
		},
		"stub of our clone": {
			Guest{VMID: 10000, Node: "pve1", UID: pvetest.UIDA},
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.StubConfig())), Stub, "pve1",
		},
		"stub of an unmanaged clone": {ourGuest(), pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.StubConfig())), Unmanaged, "pve1"},
		"being destroyed": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Data(pvetest.PendingOf(map[string]string{"lock": "destroyed"}))), Stub, "pve1",
		},
		"deleted": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On(pvetest.ProveAbsence).Data("10000")), Gone, "",
		},
		"deleted, privileges through a pool": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(403, pvetest.NoAudit), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On(pvetest.ProveAbsence).Data("10000")), Gone, "",
		},
		"taken out of the pool": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(403, pvetest.NoAudit), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.TakenStep()), Unreadable, "",
		},
		"listed but unreadable": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(403, pvetest.NoAudit), pvetest.On(pvetest.ListGuests).Data(here), pvetest.TakenStep()), Unreadable, "",
		},
		"node down": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(595, "No route to host"), pvetest.On(pvetest.ListGuests).Data(here)), Unreachable, "pve1",
		},
		"node down, guest hidden": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(595, "No route to host"), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.TakenStep()), Unreachable, "pve1",
		},
		"node down, guest deleted": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(595, "No route to host"), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On(pvetest.ProveAbsence).Data("10000")), Gone, "",
		},
		"VMID reused by a container": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere),
				pvetest.On(pvetest.ListGuests).Data([]map[string]any{{"type": "lxc", "vmid": 10000, "node": "pve1"}})), Unmanaged, "pve1",
		},
		"deleted, and reported in other words": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, "something else"), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On(pvetest.ProveAbsence).Data("10000")), Gone, "",
		},
		"migrated and hidden": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.TakenStep()), Unreadable, "",
		},
		"node unknown, guest hidden": {
			Guest{VMID: 10000, UID: pvetest.UIDA},
			pvetest.Steps(pvetest.On(pvetest.ListGuests).Data(nil), pvetest.TakenStep()), Unreadable, "",
		},
		"empty uid matches no missing marker": {Guest{VMID: 10000, Node: "pve1"}, pvetest.Steps(pvetest.UnmarkedHere), Unmanaged, "pve1"},
		"out of range":                        {Guest{VMID: 9999, Node: "pve1", UID: pvetest.UIDA}, nil, OutOfRange, ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := script(t, test.steps...)
			own, err := c.Gate.Own(t.Context(), test.guest)
			if test.want.Owned() {
				if err != nil {
					t.Fatal(err)
				}
				if own.Node() != test.node || own.VMID() != 10000 || own.Config().Digest != "d1" {
					t.Errorf("permission for %d on %s with digest %q", own.VMID(), own.Node(), own.Config().Digest)
				}
				return
			}
			refused, isRefused := errors.AsType[*OwnershipError](err)
			if own != nil || !isRefused {
				t.Fatalf("got %v, %v; want an OwnershipError", own, err)
			}
			if refused.Ownership != test.want || refused.Node != test.node || refused.VMID != test.guest.VMID {
				t.Errorf("got %s of %d on %q (%v), want %s on %q", refused.Ownership, refused.VMID, refused.Node, err, test.want, test.node)
			}
		})
	}
}

func TestGateOwnReportsNoOwnershipAfterError(t *testing.T) {
	t.Parallel()

	tests := map[string][]pvetest.Step{
		"unexpected response": pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, "something else"), pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10000, "pve1", "web")})),
		"read is rejected":    pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(400, "Parameter verification failed.")),
		"list fails":          pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Fail(500, "got timeout")),
		"absence check fails": pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(403, pvetest.NoAudit), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On(pvetest.ProveAbsence).Fail(596, "Broken pipe")),
	}
	for name, list := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			own, err := script(t, list...).Gate.Own(t.Context(), ourGuest())
			if own != nil || err == nil || errors.As(err, new(*OwnershipError)) {
				t.Errorf("got %v, %v; want an error other than an OwnershipError", own, err)
			}
		})
	}
}

func TestGateOwnsNothingWithoutARange(t *testing.T) {
	t.Parallel()

	c := script(t)
	c.options.VMIDRange = VMIDRange{}
	if own, err := c.Gate.Own(t.Context(), ourGuest()); own != nil || !errors.Is(err, ErrNoRange) {
		t.Errorf("got %v, %v; want %v", own, err, ErrNoRange)
	}
}

func TestPermissionsAreSingleUse(t *testing.T) {
	t.Parallel()

	const put = "PUT /nodes/pve1/qemu/10000/config"
	c := script(t, pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000})), pvetest.On(put).With("digest", "d1").With("cores", "2"))
	own, err := c.Gate.Own(t.Context(), ourGuest())
	if err != nil {
		t.Fatal(err)
	}
	update := ConfigUpdate{Set: map[string]string{"cores": "2"}}
	if err := c.VMs.Update(t.Context(), own, update); err != nil {
		t.Fatal(err)
	}
	if err := c.VMs.Update(t.Context(), own, update); !errors.Is(err, ErrPermissionSpent) {
		t.Errorf("second use: %v", err)
	}
	if _, err := c.VMs.Stop(t.Context(), own); !errors.Is(err, ErrPermissionSpent) {
		t.Errorf("use for another call: %v", err)
	}
	if _, err := c.VMs.Delete(t.Context(), nil, DeleteOptions{}); !errors.Is(err, ErrNoPermission) {
		t.Errorf("no permission: %v", err)
	}
	if _, err := c.VMs.Start(t.Context(), &Owned{}); !errors.Is(err, ErrNoPermission) {
		t.Errorf("a permission that the gate did not grant: %v", err)
	}
	if _, err := c.VMs.Stop(t.Context(), &FenceTarget{}); !errors.Is(err, ErrNoPermission) {
		t.Errorf("a fence that the gate did not grant: %v", err)
	}
	if _, err := c.Gate.FenceTarget(t.Context(), Guest{VMID: 10000}); !errors.Is(err, ErrFenceScope) {
		t.Errorf("fence without a scope: %v", err)
	}
}

func TestOwnershipErrorIncludesRemedy(t *testing.T) {
	t.Parallel()

	for ownership := Ours; ownership <= OutOfRange; ownership++ {
		err := &OwnershipError{Ownership: ownership, VMID: 10000, Node: "pve1", UID: pvetest.UIDA, Detail: "what was seen"}
		text := err.Error()
		for _, part := range []string{"VM 10000 on pve1", "(what was seen)"} {
			if !strings.Contains(text, part) {
				t.Errorf("%s: %q lacks %q", ownership, text, part)
			}
		}
		if ownership == Damaged && !strings.Contains(text, records.Marker{UID: pvetest.UIDA, VMID: 10000}.String()) {
			t.Errorf("%q lacks the line that has to be restored", text)
		}
		if ownership == Unreadable && !strings.Contains(text, "VM.Audit") {
			t.Errorf("%q lacks the privilege", text)
		}
	}
}

// TestMayFence checks which nodes may be fenced for a given cluster status.
func TestMayFence(t *testing.T) {
	t.Parallel()

	status := ClusterStatus{Nodes: []ClusterNode{{Name: "pve1", Online: true, Local: true}, {Name: "pve2", Online: true}, {Name: "pve3"}}}
	nobody := ClusterStatus{Nodes: []ClusterNode{{Name: "pve1", Online: true}, {Name: "pve2", Online: true}}}
	for _, tc := range []struct {
		status ClusterStatus
		node   string
		check  string
	}{
		{status, "pve2", ""}, {status, "pve1", CheckEndpoint}, {status, "pve3", CheckNode}, {status, "pve4", CheckNode}, {nobody, "pve2", CheckEndpoint},
	} {
		var refusal *FenceRefusal
		err := tc.status.mayFence(tc.node)
		if errors.As(err, &refusal) != (tc.check != "") || refusal != nil && refusal.Check != tc.check {
			t.Errorf("%s: %v", tc.node, err)
		}
	}
}

// TestObservationPermitsOneChange checks that an observation yields neither a second permission nor one
// for another guest.
func TestObservationPermitsOneChange(t *testing.T) {
	t.Parallel()
	c := script(t, pvetest.OursHere)
	guest := ourGuest()
	s, err := c.Gate.Observe(t.Context(), guest)
	if err != nil {
		t.Fatal(err)
	}
	s.Config().VMID = 10001
	other := guest
	other.VMID = 10001
	if _, err := c.Gate.Grant(t.Context(), other, s); !errors.Is(err, ErrNoPermission) {
		t.Errorf("guest that was not observed: got %v, want ErrNoPermission", err)
	}
	if _, err := c.Gate.Grant(t.Context(), ctGuest(), s); !errors.Is(err, ErrNoPermission) {
		t.Errorf("guest of another kind: got %v, want ErrNoPermission", err)
	}
	own, err := c.Gate.Grant(t.Context(), guest, s)
	if err != nil || own.VMID() != 10000 {
		t.Errorf("observed guest: got %v, want a permission for VMID 10000", err)
	}
	if _, err := c.Gate.Grant(t.Context(), guest, s); !errors.Is(err, ErrPermissionSpent) {
		t.Errorf("second permission: got %v, want ErrPermissionSpent", err)
	}
}

func TestExpiredPermissionIsRenewedOnlyForAnUnchangedGuest(t *testing.T) {
	t.Parallel()
	ours := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}))
	other := pvetest.On(pvetest.ReadGuest).Data([]any{map[string]any{"key": "digest", "value": "another"}})
	stopped := pvetest.On("POST /nodes/pve1/qemu/10000/status/stop").Data(pvetest.UPIDOf("qmstop", "10000"))
	for name, later := range map[string][]pvetest.Step{
		"unchanged": {ours, stopped}, "replaced": {other}, "unreadable": {pvetest.On(pvetest.ReadGuest).Fail(403, pvetest.NoAudit)},
	} {
		c := script(t, pvetest.Steps(ours, later)...)
		own, err := c.Gate.Own(t.Context(), ourGuest())
		pvetest.NoError(t, err)
		pvetest.NoError(t, c.Clock.Sleep(t.Context(), 2*permissionLifetime))
		if _, err = c.VMs.Stop(t.Context(), own); (err == nil) != (name == "unchanged") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestExpiredPermissionWithoutADigestIsNotRenewed(t *testing.T) {
	t.Parallel()
	c := script(t, pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}, "digest", "")))
	own, err := c.Gate.Own(t.Context(), ourGuest())
	pvetest.NoError(t, err)
	pvetest.NoError(t, c.Clock.Sleep(t.Context(), 2*permissionLifetime))
	if _, err = c.VMs.Stop(t.Context(), own); err == nil {
		t.Error("the guest was stopped")
	}
}

func TestGatePausesWhileTheListIsStale(t *testing.T) {
	t.Parallel()
	here := []map[string]any{pvetest.VMResource(10000, "pve1", "web")}
	c := script(t, pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data(here), pvetest.TakenStep())
	if _, err := c.Gate.Own(cancelOnSleep(t, c), ourGuest()); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the end of a pause before the next read", err)
	}
}

func TestPerformDoesNotRepeatAFailedOwnershipCheck(t *testing.T) {
	t.Parallel()
	const busy = "can't lock file '/var/lock/qemu-server/lock-10000.conf' - got timeout"
	c := script(t, pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Fail(500, busy))
	_, err := c.Gate.Perform(cancelOnSleep(t, c), ourGuest(), nil, func(*Owned) error { return errors.New("the guest was changed") })
	if !apierrors.IsLockTimeout(err) || errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the error of the read without a pause", err)
	}
}

// TestQueuedTaskRenewsExpiredPermission checks that a heavy task does not use a permission that expired while it
// waited, even if the call has a digest.
func TestQueuedTaskRenewsExpiredPermission(t *testing.T) {
	t.Parallel()
	upid := pvetest.UPIDOf("qmmove", "10000")
	ours := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}, "scsi0", "local:10000/vm-10000-disk-0.qcow2,size=4G"))
	moved := pvetest.Steps(pvetest.On("POST /nodes/pve1/qemu/10000/move_disk").Data(upid), pvetest.TaskSteps(upid, "OK"))
	for waited, list := range map[time.Duration][]pvetest.Step{
		permissionLifetime:     pvetest.Steps(ours, moved),
		2 * permissionLifetime: pvetest.Steps(ours, ours, moved),
	} {
		c := script(t, list...)
		own, err := c.Gate.Own(t.Context(), ourGuest())
		pvetest.NoError(t, err)
		pvetest.NoError(t, c.Clock.Sleep(t.Context(), waited))
		_, err = c.Gate.PerformAt(t.Context(), limiter.Site{Node: "pve1"}, ourGuest(), own, func(own *Owned) error {
			upid, err := c.VMs.MoveDisk(t.Context(), &OwnedVolume{own, "scsi0"}, "fast", "", false)
			if err == nil {
				_, err = c.Tasks.Wait(t.Context(), upid, WaitOptions{})
			}
			return err
		})
		pvetest.NoError(t, err)
	}
}

func TestVolumeIsNotRecreatedForAGuestThatChangedDuringASlowListing(t *testing.T) {
	t.Parallel()
	c := script(t,
		pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}, "scsi0", "ceph:vm-10000-disk-0,size=4G")),
		pvetest.On(pvetest.ReadGuest).Data([]map[string]string{{"key": "digest", "value": "another"}}),
	)
	own, err := c.Gate.Own(t.Context(), ourGuest())
	pvetest.NoError(t, err)
	pvetest.NoError(t, c.Clock.Sleep(t.Context(), 2*permissionLifetime))
	var expired *apierrors.PermissionExpiredError
	if err := c.Storage.Recreate(t.Context(), &OwnedVolume{own, "scsi0"}); !errors.As(err, &expired) {
		t.Errorf("got %v, want an expired permission", err)
	}
}
