package seediso_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

func unreadable(path string) pvelab.Fault {
	return pvelab.Fault{Method: http.MethodGet, Path: path, Status: http.StatusInternalServerError, Text: "out of order", Times: -1}
}

// withStaticAddress returns a seed that needs its node's name servers.
func withStaticAddress(text string) protocol.Object {
	lan := protocol.Object{"mac_address": "BC:24:11:00:00:01", "ipv4": protocol.Object{"address": "10.0.0.10/24", "gateway": "10.0.0.1"}}
	return wanted(text, protocol.Object{"interfaces": protocol.Object{"lan": lan}})
}

func TestSeedIsKeptIfItsUsersCannotBeRead(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"/nodes/pve1/qemu/300/pending", "/nodes/pve1/qemu/300/snapshot"} {
		lab := newLab(t)
		seed := lab.Manage(t, "proxmox_seed_iso")
		first := apply(t, seed, wanted("one", nil))
		second := apply(t, seed, wanted("two", nil))
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 300, byhand.Params{"scsi0": "local-lvm:1"}))
		protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/300/snapshot", byhand.Params{"snapname": "s1"}))
		once := unreadable(path)
		once.Times = 1
		lab.InjectFault(t, once)
		lab.NextRun(t)
		seed.Apply(t, withTimeout(t, wanted("two", nil))).Warnings().Single(t, "delete the outdated seed "+first, "out of order")
		lab.InjectFault(t, unreadable(path))
		lab.NextRun(t)
		seed.Apply(t, nil).Errors().WantContains(t, "delete the seed "+second, "out of order")
		wantImages(t, lab, first, second)
	}
}

func TestSeedOfAnUnmanagedVMStaysWhicheverReadFails(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	lab := newLab(t)
	seed := lab.Manage(t, "proxmox_seed_iso")
	image := apply(t, seed, wanted("one", nil))
	destroy, said := seed.Plan(t, nil)
	if destroy == nil {
		t.Fatal(said)
	}
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 300, byhand.Params{"ide2": image + ",media=cdrom"}))
	fault := unreadable(".*")
	fault.Times = 1
	for hits := 1; hits > 0 && !t.Failed(); fault.Skip++ {
		lab.NextRun(t)
		id, err := lab.Faults().Add(fault)
		protocol.Must(t, err)
		said = destroy.Apply(t).Errors()
		hits = lab.Faults().Hits(id)
		lab.Faults().Remove(id)
		said.WantContains(t, image)
		wantImages(t, lab, image)
	}
	said.Single(t, "VM 300")
}

func TestSeedIsNotUploadedWithoutItsNameServers(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	existing := lab.Manage(t, "proxmox_seed_iso")
	image := apply(t, existing, wanted("one", nil))
	lab.InjectFault(t, unreadable("/nodes/pve1/dns"))
	for _, seed := range []*protocol.Resource{existing, lab.Manage(t, "proxmox_seed_iso")} {
		seed.Apply(t, withStaticAddress("two")).Errors().Single(t, "Cannot build the seed image", "out of order")
		wantImages(t, lab, image)
	}
}

func TestDestroyWarnsIfItCannotLookForOrphans(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	seed := lab.Manage(t, "proxmox_seed_iso")
	apply(t, seed, wanted("one", nil))
	once := unreadable(contents)
	once.Times = 1
	lab.InjectFault(t, once)
	seed.Run(t, protocol.Step{NoRefresh: true}).Applying.Single(t, "left by an interrupted run", "out of order")
	wantImages(t, lab)

	// A storage that is gone has none.
	apply(t, seed, wanted("one", nil))
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodDelete, "/storage/seeds", nil, nil))
	if said := seed.Run(t, protocol.Step{}).Diagnostics(); len(said) != 0 {
		t.Error(said)
	}
}

func TestSeedWithoutQuorumKeepsItsState(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t)
		seed := lab.Manage(t, "proxmox_seed_iso")
		image := apply(t, seed, wanted("one", nil))
		protocol.Must(t, lab.Faults().NodeCut("pve1"))
		lab.NextRun(t)
		seed.Refresh(t).Single(t, "Refresh skipped")
		seed.State.Want(t, protocol.Object{"volume_id": image})
		_, said := seed.Plan(t, wanted("two", nil))
		said.Errors().Single(t, "change anything", "quorum")
	})
}

func TestListOmitsSeedsThatMayBelongToAVM(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t)
		upload := func(node, storage string) string {
			return apply(t, lab.Manage(t, "proxmox_seed_iso"), wanted("one", protocol.Object{"node": node, "storage": storage}))
		}
		elsewhere, beside, shared := upload("pve1", "seeds"), upload("pve2", "seeds"), upload("pve1", "shared-nfs")
		const uid, config = "5f0c1f3e-6a7b-4c8d-9e0f-000000020001", "/nodes/pve2/qemu/20001/.*"
		own := "seeds:iso/" + uid + "-" + strings.Repeat("0", 64) + ".iso"
		protocol.Must(t, lab.Hand.UploadImage(t.Context(), "pve2", own, []byte("seed")))
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve2", 20001, byhand.Params{"description": "terraform-proxmox-uid=" + uid + "/20001"}))
		wantListed := func(want ...string) protocol.Diagnostics {
			t.Helper()
			lab.NextRun(t)
			found, said := lab.List(t, "proxmox_seed_iso", nil, 0, false)
			var got []string
			for _, each := range found {
				got = append(got, fmt.Sprint(each.Identity["volume_id"]))
			}
			slices.Sort(got)
			slices.Sort(want)
			if !slices.Equal(got, want) {
				t.Errorf("the list has %v, want %v: %s", got, want, said)
			}
			return said
		}
		wantListed(elsewhere, beside, shared)

		removeFault := lab.InjectFault(t, unreadable(config))
		wantListed().Errors().Single(t, "out of order")
		removeFault()

		lab.InjectFault(t, pvelab.Fault{Path: config, Delay: protocol.ProxyTimeout, Status: 596, Text: "Connection timed out", Times: -1})
		wantListed(elsewhere).Warnings().Single(t, "may be the seeds of VMs that cannot be read", own, beside, shared)
	})
}
