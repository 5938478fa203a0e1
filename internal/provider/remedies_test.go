package provider_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

func newRemedyLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 20099}, "defaults": protocol.Object{"node": "pve1"},
	})
}

func TestMissingGuestsHaveRemedies(t *testing.T) {
	t.Parallel()
	lab := newRemedyLab(t)
	_, diagnostics := lab.Manage(t, "proxmox_vm").Plan(t, protocol.Object{"name": "a", "template": 9876})
	diagnostics.WantContains(t, "there is no guest 9876", "set template to")
	_, diagnostics = lab.Manage(t, "proxmox_container").Plan(t, protocol.Object{"hostname": "a", "clone_from": 9876})
	diagnostics.WantContains(t, "there is no guest 9876", "set clone_from to")
	_, diagnostics = lab.Import(t, "proxmox_vm", "100", nil)
	diagnostics.WantContains(t, "outside the provider's vmid_range", "widen the range")
}

func TestHiddenStorageIsNotCalledMissing(t *testing.T) {
	t.Parallel()
	lab := newRemedyLab(t)
	plan := func(storage string) protocol.Diagnostics {
		_, diagnostics := lab.Manage(t, "proxmox_image").Plan(t, protocol.Object{"storage": storage, "content": "iso", "url": "https://images.example.com/a.iso"})
		return diagnostics
	}
	plan("nowhere").Single(t, `There is no storage "nowhere"`)
	lab.Restrict(t, map[string]string{"/storage/local": "Datastore.Audit"})
	plan("seeds").Single(t, `The token cannot see a storage "seeds"`, "on /storage/seeds")
	if diagnostics := plan("local"); !diagnostics.Contains("Datastore.AllocateTemplate on /storage/local") || diagnostics.Contains("placeholder") {
		t.Errorf("want the missing privilege without a word on placeholders, got %s", diagnostics)
	}
}

func TestUserThatNeverExpiresIsListedWithNull(t *testing.T) {
	t.Parallel()
	lab := newRemedyLab(t)
	lab.Manage(t, "proxmox_user").Apply(t, protocol.Object{"user_id": "ann@pve"})
	lab.Manage(t, "proxmox_user").Apply(t, protocol.Object{"user_id": "bob@pve", "expires_at": "2040-01-01T00:00:00Z"})
	lab.NextRun(t)
	listed, _ := lab.ReadDataSource(t, "proxmox_users", nil)
	listed.At(t, "users", "ann@pve").Want(t, protocol.Object{"expires_at": nil})
	listed.At(t, "users", "bob@pve").Want(t, protocol.Object{"expires_at": "2040-01-01T00:00:00Z"})
}
