package network_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestForeignEditOfABatchStays has somebody else edit an interface of the batch lan10 to lan13, while lan11 is written.
func TestForeignEditOfABatchStays(t *testing.T) {
	t.Parallel()
	for when, name := range map[string]string{"after its write": "lan10", "before its write": "lan12"} {
		t.Run(when, func(t *testing.T) {
			t.Parallel()
			lab := objecttest.NewLab(t)
			network, at := lab.Manage(t, nodeNetwork), "/nodes/pve1/network/"
			if failed := network.Apply(t, vlansOnNewBridge(30, 1500)).Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			held, err := lab.Faults().Add(pvelab.Fault{Method: http.MethodPut, Path: at + "lan11", Times: 1, Hold: true})
			protocol.Must(t, err)
			written := make(chan error, 1)
			go func() {
				defer lab.Faults().Release(held)
				if err := lab.Faults().Reached(t.Context(), held); err != nil {
					written <- err
					return
				}
				written <- lab.Hand.Call(t.Context(), http.MethodPut, at+name, byhand.Params{"type": "vlan", "comments": "theirs"}, nil)
			}()
			reloads := reloadsDuring(lab, func() {
				network.Apply(t, vlansOnNewBridge(30, 1400)).Errors().Single(t, "someone else has changed "+name, "taken out of the pending configuration")
			})
			protocol.Must(t, <-written)
			var left struct{ Comments string }
			protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, at+name, nil, &left))
			if reloads != 0 || left.Comments != "theirs\n" {
				t.Errorf("got %d reloads and the comment %q, want none, and their comment", reloads, left.Comments)
			}
		})
	}
}
