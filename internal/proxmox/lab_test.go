package proxmox_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/pvelab"
)

// cluster is a lab with the client under test, and a second client that sets up fixtures.
type cluster struct {
	*proxmox.Client
	lab  *pvelab.Lab
	hand *byhand.Hand
}

func newCluster(t *testing.T, version string) cluster {
	t.Helper()
	c := cluster{lab: labtest.Start(t, pvelab.Options{Version: version, Speed: 500})}
	id, secret := c.lab.Token("full")
	var err error
	c.hand, err = byhand.New(c.lab.URL(), id, secret, c.lab.CAPEM())
	pvetest.NoError(t, err)
	c.Client, err = proxmox.New(proxmox.Options{
		Endpoint: c.lab.URL(), TokenID: id, TokenSecret: secret, CAPEM: c.lab.CAPEM(), Clock: pvetest.NewIdleClock(),
	})
	pvetest.NoError(t, err)
	return c
}

func (c cluster) post(t *testing.T, path string, params byhand.Params) {
	t.Helper()
	pvetest.NoError(t, c.hand.Call(t.Context(), http.MethodPost, path, params, nil))
}

// forbid makes the lab reject a path until allow is called.
func (c cluster) forbid(t *testing.T, path string) (allow func()) {
	t.Helper()
	return labtest.Inject(t, c.lab, pvelab.Fault{Path: "^" + path + "$", Times: -1, Status: http.StatusForbidden, Text: "Permission check failed"})
}
