package proxmox

import (
	"context"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// testRange is the VMID range of the clients under test.
var testRange = VMIDRange{First: 10000, Last: 10009}

// script returns a client of a fake PVE that expects exactly these calls in this order.
func script(t *testing.T, steps ...pvetest.Step) *Client {
	t.Helper()
	return fakeClient(t, pvetest.Play(t, steps...))
}

// fakeClient returns a client of a fake PVE served by handler. It never really sleeps, and does not
// retry calls.
func fakeClient(t *testing.T, handler http.Handler, change ...func(*Options)) *Client {
	t.Helper()
	endpoint, ca := pvetest.Serve(t, pvetest.Quorate(handler))
	o := Options{
		Endpoint: endpoint, TokenID: "terraform@pve!test", TokenSecret: "11111111-2222-4333-8444-555555555555", CAPEM: ca, Retry: RetryPolicy{MaxElapsed: 1}, Clock: pvetest.NewIdleClock(),
		VMIDRange: testRange,
	}
	for _, f := range change {
		f(&o)
	}
	c, err := New(o)
	pvetest.NoError(t, err)
	return c
}

func ourGuest() Guest {
	return Guest{Kind: guestconfig.KindVM, VMID: 10000, Node: "pve1", UID: pvetest.UIDA, SMBIOSUUID: pvetest.UUID, CTime: pvetest.CTime}
}

// cancelOnSleep returns a context that ends as soon as the client sleeps.
func cancelOnSleep(t *testing.T, c *Client) context.Context {
	t.Helper()
	return c.Clock.(*pvetest.IdleClock).CancelOnSleep(t)
}

const ctConfigCall = "GET /nodes/pve1/lxc/10000/pending"

func ctGuest() Guest {
	return Guest{Kind: guestconfig.KindContainer, VMID: 10000, Node: "pve1", UID: pvetest.UIDA}
}
