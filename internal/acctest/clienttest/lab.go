// Package clienttest makes clients for tests of the layers below Terraform, on a lab or on scripted
// responses.
package clienttest

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/pvelab"
)

// LabSpeed is how much faster than PVE the lab runs in these tests.
const LabSpeed = 5000

// StartLab starts a fast lab without templates.
func StartLab(t *testing.T, version string) *pvelab.Lab {
	t.Helper()
	return labtest.Start(t, pvelab.Options{Version: version, Speed: LabSpeed, NoTemplates: true})
}

// OnLab returns a lab client with all privileges.
func OnLab(t *testing.T, lab *pvelab.Lab, around ...func(http.RoundTripper) http.RoundTripper) *proxmox.Client {
	t.Helper()
	id, secret := lab.Token("full")
	o := proxmox.Options{
		Endpoint: lab.URL(), TokenID: id, TokenSecret: secret, CAPEM: lab.CAPEM(), Clock: pvetest.FastClock{}, Transport: lab.Shortcut(),
		VMIDRange: proxmox.VMIDRange{First: 20000, Last: 20999},
	}
	for _, f := range around {
		o.WrapTransport = f
	}
	c, err := proxmox.New(o)
	pvetest.NoError(t, err)
	return c
}

// Remaining lists the guests once PVE has finished the destroys that a killed run started.
func Remaining(t *testing.T, c *proxmox.Client) []proxmox.Resource {
	t.Helper()
	for {
		guests, err := c.Cluster.Resources(t.Context(), "vm")
		pvetest.NoError(t, err)
		if !slices.ContainsFunc(guests, func(r proxmox.Resource) bool { return r.Lock == "destroyed" }) {
			return guests
		}
		pvetest.NoError(t, c.Clock.Sleep(t.Context(), time.Second))
	}
}

// HandOf returns a client that changes the lab behind the provider's back.
func HandOf(t *testing.T, lab *pvelab.Lab) *byhand.Hand {
	t.Helper()
	id, secret := lab.Token("full")
	hand, err := byhand.New(lab.URL(), id, secret, lab.CAPEM())
	pvetest.NoError(t, err)
	hand.TakeShortcut(lab.Shortcut())
	return hand
}

// AsRoot sends a request to the lab, with parameters given as name/value pairs.
func AsRoot(t *testing.T, lab *pvelab.Lab, method, path string, pairs ...string) any {
	t.Helper()
	params := map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		params[pair[0]] = pair[1]
	}
	data, err := lab.Do(method, path, params)
	pvetest.NoError(t, err)
	return data
}
