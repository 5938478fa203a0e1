package lifecycle

import (
	"errors"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// nodeLists returns a node's own guest list, which takes each name from the configuration.
func nodeLists(node string, vmid int, name string) pvetest.Step {
	return pvetest.On("GET /nodes/" + node + "/qemu").Data([]any{map[string]any{"vmid": vmid, "name": name, "status": "stopped"}})
}

// TestCreateCloneReusesListWhenTokenSeesAll checks that the list that found the template is reused, and
// that running clones are listed only if it shows a stub.
func TestCreateCloneReusesListWhenTokenSeesAll(t *testing.T) {
	t.Parallel()

	const read5 = "GET /nodes/pve1/qemu/10005/pending"
	all := pvetest.On(permissions).Data(map[string]any{"/": map[string]any{"VM.Audit": 1}})
	ends := pvetest.Steps(cloneAccepted("10006"), pvetest.TaskSteps(cloneUPID, "OK"),
		pvetest.On("GET /nodes/pve1/qemu/10006/pending").Data(pvetest.ConfigOf(markerOf(10006))))
	stub, unfinished := pvetest.VMResource(10005, "pve1", ""), pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10005, Creating: true})
	tests := map[string]struct {
		steps      []pvetest.Step
		unfinished bool
	}{
		"no unfinished guest": {
			pvetest.Steps(pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10005, "pve1", "x")}), all, nodeLists("pve1", 10005, "x"), ends), false,
		},
		"an unfinished guest, listed under the name of its VMID's previous guest": {
			pvetest.Steps(pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10005, "pve1", "x")}), all, nodeLists("pve1", 10005, "web"), pvetest.On(read5).Data(unfinished)), true,
		},
		"a stub, listed under the name of its VMID's previous guest": {
			pvetest.Steps(pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10005, "pve1", "x")}), all, nodeLists("pve1", 10005, "VM 10005"), pvetest.On(read5).Data(unfinished)), true,
		},
		"an unfinished guest": {
			pvetest.Steps(pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10005, "pve1", "web")}), all, pvetest.On(read5).Data(unfinished)), true,
		},
		"a stub that becomes the unfinished guest": {
			pvetest.Steps(pvetest.On(pvetest.ListGuests).Data([]any{stub}), all, pvetest.On(read5).Data(pvetest.StubConfig()), idleRescan(stub), pvetest.On(read5).Data(unfinished)), true,
		},
		"a stub without a running task": {
			pvetest.Steps(pvetest.On(pvetest.ListGuests).Data([]any{stub}), all, pvetest.On(read5).Data(pvetest.StubConfig()), idleRescan(stub), pvetest.On(read5).Data(pvetest.StubConfig()), ends), false,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := clienttest.Script(t, test.steps...)
			if _, err := c.View.Guests(t.Context()); err != nil {
				t.Fatal(err)
			}
			created, err := CreateClone(t.Context(), c, webSpec())
			if errors.As(err, new(*UnfinishedError)) != test.unfinished || !test.unfinished && created.Guest.VMID != 10006 {
				t.Errorf("got %+v, %v", created.Guest, err)
			}
		})
	}
}
