package proxmox

import (
	"context"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestParallelCreatesShareTheLists(t *testing.T) {
	t.Parallel()
	const first, second, template = 20000, 20001, 9000
	type read func(context.Context, *Client) error
	lookUp := func(vmid int) read {
		return func(ctx context.Context, c *Client) error {
			_, _, err := c.View.Guest(ctx, vmid)
			return err
		}
	}
	all := func(ctx context.Context, c *Client) error {
		_, err := c.View.Guests(ctx)
		return err
	}
	toCreate := func(ctx context.Context, c *Client) error {
		_, err := c.IDs.InventoryToCreate(ctx)
		return err
	}
	live := func(ctx context.Context, c *Client) error {
		_, err := c.View.LiveGuests(ctx, "pve1", guestconfig.KindVM)
		return err
	}
	liveOthers := func(ctx context.Context, c *Client) error { return live(IgnoringNewGuests(ctx), c) }

	for name, test := range map[string]struct {
		read            read
		changed, calls  int
		pool            string
		isAlone, isLate bool
	}{
		"the template":              {read: lookUp(template), changed: first},
		"the guests of others":      {read: toCreate, changed: first},
		"a node's guests of others": {read: liveOthers, changed: first},
		"a new guest":               {read: lookUp(second), changed: first, calls: 1},
		"all guests":                {read: all, changed: first, calls: 1},
		"all guests of a node":      {read: live, changed: first, calls: 1},
		"the reserved VMIDs":        {read: toCreate, changed: first, pool: "terraform", calls: 1},
		"a template that changed":   {read: lookUp(template), changed: template, calls: 1},
		"a single create":           {read: toCreate, changed: first, isAlone: true, calls: 1},
		"an old list":               {read: toCreate, changed: first, isLate: true, calls: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pve := newRecordedPVE(t).on(resourcesCall, data(`[{"type":"node","node":"pve1","status":"online"}]`)).
				on("GET /nodes/pve1/qemu", data(`[]`)).on("POST /pools", data(`null`))
			c := pve.client(t, func(o *Options) {
				o.Clock, o.VMIDRange, o.ReservationPool = newFakeClock(), NewVMIDRange(first, second, nil), test.pool
			})
			for _, vmid := range []int{first, second} {
				_, err := c.IDs.Take(t.Context(), vmid, &Inventory{}, false)
				pvetest.NoError(t, err)
				if test.isAlone {
					c.IDs.Created(vmid)
				}
			}
			pvetest.NoError(t, test.read(t.Context(), c))
			c.View.dropGuest("pve1", test.changed)
			if test.isLate {
				pvetest.NoError(t, c.Clock.Sleep(t.Context(), outdatedTTL))
			}
			before := len(pve.calls())
			pvetest.NoError(t, test.read(t.Context(), c))
			if calls := pve.calls()[before:]; len(calls) != test.calls {
				t.Errorf("got %v, want %d calls", calls, test.calls)
			}
		})
	}
}
