package proxmox_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

const tankContent, tankStatus = "/nodes/pve1/storage/tank/content", "/nodes/pve1/storage/tank/status"

// The storage's first list lacks the volume.
func TestDiskIsMissingOnlyIfAnActiveStorageLacksIt(t *testing.T) {
	t.Parallel()
	const volid = "tank:vm-101-disk-7"
	empty := pvetest.On("").Data([]clienttest.Entry{})
	for name, test := range map[string]struct {
		active  int
		content string
		later   pvetest.Step
		want    proxmox.DiskListing
		fails   bool
	}{
		"the next list lacks it too": {active: 1, content: "images", later: empty, want: proxmox.DiskListing{Missing: true}},
		"the next list has it": {
			active: 1, content: "images", later: pvetest.On("").Data([]clienttest.Entry{{"volid": volid, "size": 1}}), want: proxmox.DiskListing{Listed: true, Size: 1},
		},
		"the next list fails":          {active: 1, content: "images", later: pvetest.On("").Fail(http.StatusBadRequest, "injected failure"), fails: true},
		"the storage is not active":    {content: "images", later: empty, fails: true},
		"the storage allows no images": {active: 1, content: "rootdir", later: empty, fails: true},
	} {
		var lists atomic.Int32
		cluster := clienttest.NewCluster()
		cluster[tankStatus] = clienttest.Entry{"type": "zfspool", "enabled": 1, "active": test.active, "content": test.content}
		cluster[tankContent] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			response := test.later
			if lists.Add(1) == 1 {
				response = empty
			}
			pvetest.Respond(w, response)
		})
		if got, err := cluster.Client(t).View.Disk(t.Context(), "pve1", volid); got != test.want || (err != nil) != test.fails {
			t.Errorf("%s: got %+v and %v, want %+v and an error: %t", name, got, err, test.want, test.fails)
		}
	}
}

func TestLocalDiskOfARemovedNodeIsMissing(t *testing.T) {
	t.Parallel()
	cluster := clienttest.NewCluster()
	for _, path := range []string{"", "/tank/content", "/tank/status"} {
		cluster["/nodes/pve4/storage"+path] = clienttest.Unreachable
	}
	if got, err := cluster.Client(t).View.Disk(t.Context(), "pve4", "tank:vm-101-disk-0"); !got.Missing || err != nil {
		t.Errorf("got %+v and %v, want a missing disk", got, err)
	}
}

func TestDroppedDisksAreListedAgain(t *testing.T) {
	t.Parallel()
	const volid = "tank:vm-101-disk-0"
	cluster := clienttest.NewCluster()
	view := cluster.Client(t).View
	for _, size := range []int{1 << 30, 2 << 30} {
		cluster.Find(tankContent, volid)["size"] = size
		view.DropDisks("tank")
		if got, err := view.Disk(t.Context(), "pve1", volid); int(got.Size) != size || err != nil {
			t.Errorf("got %+v and %v, want the size %d", got, err, size)
		}
	}
}

func TestClusterListTellsWhetherAStorageIsShared(t *testing.T) {
	t.Parallel()
	cluster := clienttest.NewCluster()
	cluster.Add("/cluster/resources", clienttest.Entry{"type": "storage", "storage": "nfs", "node": "pve1", "status": "available", "shared": 1})
	cluster["/nodes/pve1/storage"], cluster["/storage"] = clienttest.Unreachable, clienttest.Unreachable
	if isShared, err := cluster.Client(t).View.SharesStorage(t.Context(), "pve1", "nfs"); !isShared || err != nil {
		t.Errorf("got %t and %v, want a shared storage without a probe", isShared, err)
	}
}

// VM 102 has attached two volumes of VMID 101 on a shared storage, but VM 101 refers only to the first.
func TestForeignUsesAreThoseOfVolumesAtRisk(t *testing.T) {
	t.Parallel()
	const attached, stray = "tank:vm-101-disk-0", "tank:vm-101-disk-1"
	cluster := clienttest.NewCluster()
	cluster.Add("/cluster/resources", clienttest.Entry{"type": "storage", "storage": "tank", "node": "pve1", "status": "available", "shared": 1})
	cluster[pvetest.VMPath("pve2", 102, "pending")] = pvetest.PendingOf(map[string]string{
		"digest": "d1", "scsi0": attached, "scsi1": stray, "scsi2": "tank:0.0.1.scsi-36001405",
	})
	view := cluster.Client(t).View
	want := func(volids ...string) func([]proxmox.ForeignUse, error) {
		return func(uses []proxmox.ForeignUse, err error) {
			t.Helper()
			if err != nil || !slices.EqualFunc(uses, volids, func(use proxmox.ForeignUse, volid string) bool { return use.Volume == volid }) {
				t.Errorf("got %v and %v, want the uses of %v", uses, err, volids)
			}
		}
	}
	want(attached)(view.ForeignUses(t.Context(), 101))
	want(stray)(view.ForeignUsesOf(t.Context(), "pve1", 101, []string{stray}))
	want()(view.ForeignUses(t.Context(), 102)) // Its destroy deletes none of them.
}

func TestVolumeThatItsStorageDoesNotListMayBeAnybodys(t *testing.T) {
	t.Parallel()
	owner := clienttest.NewCluster().Client(t).View.VolumeOwner(t.Context(), "pve1", "tank:pm-1a2b3c4d")
	if !owner.MayBe(101) || !owner.MayBeOtherThan(101) || !strings.Contains(fmt.Sprint(owner), "lacks Datastore.Audit") {
		t.Errorf("the owner is %v, want an unknown one", owner)
	}
}
