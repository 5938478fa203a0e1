package lifecycle

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// TestPowerWaitsForHA covers a stop task that only submits a request, which HA later completes or
// fails.
func TestPowerWaitsForHA(t *testing.T) {
	t.Parallel()

	upid := pvetest.UPIDOf("hastop", "10000")
	status := func(status, state string) pvetest.Step {
		return pvetest.On("GET /nodes/pve1/qemu/10000/status/current").
			Data(responding(map[string]any{"vmid": 10000, "status": status, "ha": map[string]any{"managed": 1, "state": state}}))
	}
	asked := pvetest.Steps(pvetest.OursHere, ends(stopCall, upid))
	for name, test := range map[string]struct {
		steps []pvetest.Step
		says  string
	}{
		"stops": {pvetest.Steps(asked, status("running", "started"), status("running", "request_stop"), status("stopped", "stopped")), ""},
		"fails": {pvetest.Steps(asked, status("running", "started"), status("running", "error")), `HA state is now "error"`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := Power(t.Context(), clienttest.Script(t, test.steps...), ourGuest(), nil, PowerStopped, PowerOptions{})
			if test.says == "" && err != nil || test.says != "" && (err == nil || !strings.Contains(err.Error(), test.says)) {
				t.Errorf("got %v, want %q", err, test.says)
			}
		})
	}
}

// newZFSGuest returns a lab, a client and a VM with a disk on ZFS that the client created.
func newZFSGuest(t *testing.T, version string) (*vmidLab, *proxmox.Client, proxmox.Guest) {
	t.Helper()
	lab := newIDs(t, version)
	c := lab.process(t, func(o *proxmox.Options) {
		o.TokenID, o.TokenSecret = lab.Token("full")
		o.Clock = pvetest.FastClock{}
	})
	guest := proxmox.Guest{Kind: guestconfig.KindVM, Node: "pve1", VMID: 20000, UID: records.NewUID()}
	pvetest.NoError(t, lab.admin.CreateVM(t.Context(), "pve1", guest.VMID, byhand.Params{
		"name": "web", "scsi0": "local-zfs:1", "description": records.Marker{UID: guest.UID, VMID: guest.VMID}.String(),
	}))
	return lab, c, guest
}

// sets returns a build function that sets the given pairs on an HA resource or a job, and stores
// the previous settings in had.
func sets(had *map[string]string, pairs ...string) func(map[string]string) (proxmox.ConfigUpdate, error) {
	return func(has map[string]string) (proxmox.ConfigUpdate, error) {
		*had = has
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		for i := 0; i < len(pairs); i += 2 {
			if has[pairs[i]] != pairs[i+1] {
				update.Set[pairs[i]] = pairs[i+1]
			}
		}
		return update, nil
	}
}

// TestDestroyRemovesHAAndReplication puts a VM under HA and replicates its disk, then checks that destroying it
// removes both.
func TestDestroyRemovesHAAndReplication(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab, c, guest := newZFSGuest(t, version)
		ctx := t.Context()
		var had map[string]string
		for _, state := range []string{proxmox.HAStarted, proxmox.HAStopped, proxmox.HAIgnored, proxmox.HAStarted} {
			power, err := SetHA(ctx, c, guest, sets(&had, "state", state), PowerOptions{})
			pvetest.NoError(t, err)
			if want := map[string]PowerState{proxmox.HAStarted: PowerRunning, proxmox.HAStopped: PowerStopped}[state]; power != want {
				t.Errorf("the HA state %s gives the unexpected power state %q", state, power)
			}
		}
		if had["state"] != proxmox.HAIgnored {
			t.Errorf("got the previous HA settings %v, want the state ignored", had)
		}
		both := []string{"pve2", "pve3"}
		for _, target := range both {
			pvetest.NoError(t, Replicate(ctx, c, guest, target, both, sets(&had, "schedule", "*/5")))
			pvetest.NoError(t, Replicate(ctx, c, guest, target, both, sets(&had, "schedule", "*/5")))
			pvetest.NoError(t, Replicate(ctx, c, guest, target, both, sets(&had, "schedule", "*/6")))
		}
		if err := Replicate(ctx, c, guest, "pve1", []string{"pve1"}, sets(&had)); err == nil {
			t.Error("replicating to the guest's own node succeeded, want an error")
		}
		// A job that is marked for removal must be gone before a new one is created.
		pvetest.NoError(t, lab.admin.Call(ctx, http.MethodDelete, "/cluster/replication/20000-0", nil, nil))
		pvetest.NoError(t, Replicate(ctx, c, guest, "pve2", both, sets(&had, "schedule", "*/7")))
		if had != nil {
			t.Errorf("got the previous settings %v for a new job, want none", had)
		}

		if _, err := Destroy(ctx, c, guest, DestroyOptions{}); err == nil || !strings.Contains(err.Error(), "HA resources") {
			t.Errorf("destroying with unmanaged HA and replication settings: got %v, want an error about HA resources", err)
		}
		_, err := Destroy(ctx, c, guest, DestroyOptions{HA: true, Replicas: both})
		pvetest.NoError(t, err)
		left, err := c.Replication.Jobs(ctx)
		pvetest.NoError(t, err)
		status, err := c.HA.Status(ctx)
		pvetest.NoError(t, err)
		if len(left)+len(status.Services) > 0 {
			t.Errorf("got the jobs %v and the HA resources %v, want none", left, status.Services)
		}
	})
}

// TestDestroyReplicatedToDeadNode checks that replicas on an offline node, which cannot be removed,
// are named in a warning.
func TestDestroyReplicatedToDeadNode(t *testing.T) {
	t.Parallel()

	lab, c, guest := newZFSGuest(t, "9.2")
	var had map[string]string
	to := []string{"pve2"}
	pvetest.NoError(t, Replicate(t.Context(), c, guest, "pve2", to, sets(&had)))
	pvetest.NoError(t, lab.Faults().NodeOffline("pve2"))
	destroyed, err := Destroy(t.Context(), c, guest, DestroyOptions{Replicas: to})
	pvetest.NoError(t, err)
	if len(destroyed.Warnings) != 1 || !strings.Contains(destroyed.Warnings[0], "vm-20000-disk-0") {
		t.Errorf("the warnings are %q, want one that names the replica", destroyed.Warnings)
	}
	var refused *proxmox.OwnershipError
	if _, err := c.Gate.Own(t.Context(), guest); !errors.As(err, &refused) || refused.Ownership != proxmox.Gone {
		t.Errorf("got %v, want the guest to be gone", err)
	}
}
