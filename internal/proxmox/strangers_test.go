package proxmox_test

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestRenamedBackupOfAnotherGuestIsNotListed(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	clienttest.AsRoot(t, lab, http.MethodPost, "/nodes/pve1/qemu", "vmid", "110", "scsi0", "local-lvm:1")
	clienttest.AsRoot(t, lab, http.MethodPost, "/nodes/pve1/vzdump", "vmid", "110", "storage", "local")
	backups, err := c.Storage.Backups(t.Context(), "pve1", "local", 110)
	pvetest.NoError(t, err)
	pvetest.NoError(t, lab.RenameBackup("pve1", backups[0].VolID, "vzdump-qemu-110-before-2026-upgrade.vma"))

	for vmid, want := range map[int]int{110: 1, 2026: 0} {
		if backups, err := c.Storage.Backups(t.Context(), "pve1", "local", vmid); err != nil || len(backups) != want {
			t.Errorf("guest %d has the backups %v (%v), want %d", vmid, backups, err, want)
		}
	}
}

// beforeCall is a transport that shows each request to a function before it sends it.
type beforeCall struct {
	next http.RoundTripper
	see  func(*http.Request)
}

func (b beforeCall) RoundTrip(req *http.Request) (*http.Response, error) {
	b.see(req)
	return b.next.RoundTrip(req)
}

func TestSnapshotDeletedDuringASearchIsPassedOver(t *testing.T) {
	t.Parallel()
	const vm, volid = "/nodes/pve1/qemu/110", "local-lvm:vm-110-disk-0"
	lab := clienttest.StartLab(t, "9.2")
	clienttest.AsRoot(t, lab, http.MethodPost, "/nodes/pve1/qemu", "vmid", "110", "scsi0", "local-lvm:1")
	for _, name := range []string{"Brief", "Kept"} {
		clienttest.AsRoot(t, lab, http.MethodPost, vm+"/snapshot", "snapname", name)
	}
	var once sync.Once
	c := clienttest.OnLab(t, lab, func(next http.RoundTripper) http.RoundTripper {
		return beforeCall{next, func(req *http.Request) {
			if strings.HasSuffix(req.URL.Path, "/Brief/config") {
				once.Do(func() { clienttest.AsRoot(t, lab, http.MethodDelete, vm+"/snapshot/Brief") })
			}
		}}
	})
	if found, err := c.VMs.SnapshotsByVolume(t.Context(), "pve1", 110); err != nil || !slices.Equal(found[volid], []string{"Kept"}) {
		t.Errorf("found %v (%v), want the snapshot Kept", found, err)
	}
}

func TestUsersWithOddNamesLogIn(t *testing.T) {
	t.Parallel()
	const user, password = "a!b%41;c@d@pve", "a long password"
	lab := clienttest.StartLab(t, "9.2")
	clienttest.AsRoot(t, lab, http.MethodPost, "/access/users", "userid", user, "password", password)
	token, _ := clienttest.AsRoot(t, lab, http.MethodPost, "/access/users/"+user+"/token/Ci.1").(map[string]any)
	secret, _ := token["value"].(string)
	for _, login := range []proxmox.Connection{{TokenID: user + "!Ci.1", TokenSecret: secret}, {Username: user, Password: password}} {
		login.Endpoint, login.CAPEM, login.Clock, login.Transport = lab.URL(), lab.CAPEM(), pvetest.FastClock{}, lab.Shortcut()
		c, err := proxmox.New(proxmox.Options{Connection: login})
		pvetest.NoError(t, err)
		_, err = c.Cluster.Version(t.Context())
		pvetest.NoError(t, err)
	}
}
