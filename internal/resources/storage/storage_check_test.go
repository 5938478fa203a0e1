package storage_test

import (
	"maps"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

func pbsAt(server string) o {
	return o{"name": "backups", "pbs": o{"server": server, "datastore": "main", "username": "b@pbs", "password_wo": "secret"}}
}

func TestStorageKeepsEncryptionKey(t *testing.T) {
	t.Parallel()
	const kind, refusal = "proxmox_storage", "erases its encryption key"
	lab := objecttest.NewLab(t)
	config, allowed := pbsAt("192.0.2.8"), o{"allow_encryption_key_deletion": true}
	object := lab.Manage(t, kind)
	objecttest.Settle(t, lab, object, config)
	destroy, _ := object.Plan(t, nil)
	encrypt := func() { objecttest.Put(t, lab, "/storage/backups", byhand.Params{"encryption-key": "autogen"}) }
	encrypt()
	destroy.Apply(t).Single(t, refusal, "/etc/pve/priv/storage/backups.enc", "allow_encryption_key_deletion = true")

	for _, next := range []o{nil, pbsAt("pbs.example.com"), objecttest.With(config, o{"name": "other"}), {"name": "backups", "dir": o{"path": "/srv/b"}}} {
		objecttest.PlanOf(t, lab, object, next).Errors().Single(t, refusal)
	}
	objecttest.WantSettled(t, lab, object, config)
	object.Replace(t, config, false, lab.Server).Errors().Single(t, refusal)
	if objecttest.StoredObject(t, lab, "/storage/backups")["encryption-key"] == nil {
		t.Fatal("the encryption key was erased")
	}

	objecttest.WantSettled(t, lab, object, config)
	id, secret := lab.Token("full")
	applying := protocol.New(t, provider.New("test")())
	applying.Configure(t, o{"endpoint": lab.URL(), "ca_pem": string(lab.CAPEM()), "token_id": id, "token_secret": secret})
	if diagnostics := object.Replace(t, objecttest.With(config, allowed), false, applying); len(diagnostics.Errors()) != 0 {
		t.Fatalf("a replacement that is allowed in the same run failed: %s", diagnostics)
	}
	encrypt()
	object.Run(t, protocol.Step{}).Diagnostics().Single(t, "Deleting storage backups erases its encryption key")
	if object.State != nil {
		t.Error("the storage was not destroyed")
	}
}

func TestStorageDeletionWarnsOfDependents(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := o{"name": "nas", "content": []any{"images", "backup"}, "nfs": o{"server": "192.0.2.1", "export": "/a"}}
	object := lab.Manage(t, "proxmox_storage")
	objecttest.Settle(t, lab, object, config)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve2", 101, byhand.Params{"scsi0": "nas:1"}))
	objecttest.Post(t, lab, "/access/users", byhand.Params{"userid": "ann@pve"})
	objecttest.Put(t, lab, "/access/acl", byhand.Params{"path": "/storage/nas", "roles": "PVEDatastoreUser", "users": "ann@pve"})
	objecttest.Post(t, lab, "/pools", byhand.Params{"poolid": "tenants"})
	objecttest.Put(t, lab, "/pools", byhand.Params{"poolid": "tenants", "storage": "nas"})
	objecttest.Post(t, lab, "/cluster/backup", byhand.Params{"id": "nightly", "schedule": "02:00", "storage": "nas", "all": 1})

	goes := []string{"101", "ann@pve has PVEDatastoreUser on /storage/nas", "pools: tenants"}
	objecttest.PlanOf(t, lab, object, nil).WantContains(t, append(goes, "nightly", "Cannot delete storage nas")...)
	objecttest.PlanOf(t, lab, object, objecttest.With(config, o{"nfs": o{"server": "192.0.2.2", "export": "/a"}})).WantContains(t, append(goes, "Cannot change storage nas", "another location")...)
	objecttest.PlanOf(t, lab, object, objecttest.With(config, o{"name": "filer"})).WantContains(t, append(goes, "nightly", "Cannot delete storage nas")...)
}

func TestStorageReplacementWarnsOfCredentials(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	object := lab.Manage(t, "proxmox_storage")
	objecttest.Settle(t, lab, object, pbsAt("192.0.2.8"))
	moved := pbsAt("pbs.example.com")
	if diagnostics := objecttest.PlanOf(t, lab, object, moved); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
	moved["pbs"] = objecttest.With(moved.At(t, "pbs"), o{"password_wo": nil})
	objecttest.PlanOf(t, lab, object, moved).Single(t, "erases its credentials", "password_wo")
}

func TestInvalidStorageFailsThePlan(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	thin, zfs := o{"lvmthin": o{"volume_group": "vg", "thin_pool": "tp"}}, o{"zfspool": o{"pool": "tank"}}
	nfs, dir := o{"nfs": o{"server": "192.0.2.1", "export": "/a"}}, o{"dir": o{"path": "/srv/a"}}
	for _, each := range []struct {
		config o
		says   string
	}{
		{objecttest.With(zfs, o{"content": []any{"images", "iso"}}), "cannot hold iso"},
		{objecttest.With(nfs, o{"content": []any{"none"}}), "cannot hold none"},
		{objecttest.With(dir, o{"content": []any{"none"}}), "cannot activate"},
		{objecttest.With(dir, o{"content": []any{"none", "iso"}, "enabled": false}), "cannot be combined"},
		{objecttest.With(nfs, o{"shared": false}), "rejects shared"},
		{objecttest.With(thin, o{"shared": true}), "rejects shared"},
		{objecttest.With(thin, o{"preallocation": "off"}), "rejects preallocation"},
		{objecttest.With(zfs, o{"retention": o{"keep_last": 1}}), "rejects retention"},
		{objecttest.With(zfs, o{"max_protected_backups": 1}), "rejects max_protected_backups"},
		{objecttest.With(dir, o{"retention": o{"keep_all": true, "keep_daily": 7}}), "keep_all"},
		{objecttest.With(dir, o{"name": "local", "nodes": []any{"pve1"}}), "on every node"},
		{objecttest.With(dir, o{"nodes": []any{"pve_1"}}), "name of a node"},
		{o{"dir": o{"path": "/srv/Büro"}}, "Invalid path"},
		{o{"dir": o{"path": "/srv/a", "mountpoint": "/a\n"}}, "line break"},
		{o{"nfs": o{"server": "nas.example.com", "export": "srv"}}, "absolute path"},
		{o{"nfs": o{"server": "nfs://nas", "export": "/a"}}, "host name"},
		{o{"nfs": o{"server": "nas", "export": "/a", "options": "soft, vers=4"}}, "without spaces"},
		{o{"lvm": o{"volume_group": "v g"}}, "LVM name"},
		{o{"zfspool": o{"pool": "tank", "block_size": "12k"}}, "power of two"},
		{o{"esxi": o{"server": "esx", "username": "root"}}, "password_wo"},
		{o{"pbs": o{"server": "pbs", "datastore": "a", "username": "a@pbs", "fingerprint": "ab:cd"}}, "Invalid fingerprint"},
	} {
		_, diagnostics := lab.Manage(t, "proxmox_storage").Plan(t, objecttest.With(o{"name": "new"}, each.config))
		diagnostics.Errors().WantContains(t, each.says)
	}
}

func TestStoragePlansEmptyAfterApply(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	fingerprint := strings.Repeat("AB:", 31) + "AB"
	configs := map[string]o{
		"implied": {"shared": true, "nfs": o{"server": "2001:db8::1", "export": "/Büro"}},
		"texts":   {"cifs": o{"server": "nas", "share": "a – b 日本", "domain": " 0 ", "folder": "/à%20b"}},
		"zeros":   {"retention": o{"keep_all": false, "keep_daily": 7}, "dir": o{"path": "/srv/z"}},
		"empty":   {"retention": o{}, "nodes": []any{}, "rbd": o{"monitors": []any{"[2001:db8::1]:3300", "192.0.2.1"}, "keyring_wo": "[client.admin]\n\tkey = YQ==\n"}},
		"pinned":  {"pbs": o{"server": "pbs", "datastore": "a", "username": "a@pbs", "fingerprint": "sha256 Fingerprint=" + fingerprint + "\n"}},
	}
	objects := map[string]*protocol.Resource{}
	for name := range maps.Keys(configs) {
		configs[name]["name"], objects[name] = name, lab.Manage(t, "proxmox_storage")
		objecttest.Settle(t, lab, objects[name], configs[name])
	}
	for name, object := range objects {
		objecttest.WantSettled(t, lab, object, configs[name]) // No text has corrupted another storage.
	}
	if got := objecttest.StoredObject(t, lab, "/storage/pinned")["fingerprint"]; got != fingerprint {
		t.Errorf("the fingerprint is %v", got)
	}
}

func TestLVMOnISCSI(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	san := o{"name": "san", "content": []any{"none"}, "iscsi": o{"portal": "192.0.2.9", "target": "iqn.2003-01.org.example:a"}}
	target := lab.Manage(t, "proxmox_storage")
	objecttest.Settle(t, lab, target, san)
	lvm := o{"name": "disks", "shared": true, "lvm": o{"volume_group": "vg0", "base": "san:0.0.1.scsi-36"}}
	objecttest.Settle(t, lab, lab.Manage(t, "proxmox_storage"), lvm)
	// A configuration that does not name the base must not replace the storage.
	objecttest.WantSettled(t, lab, objecttest.ImportInNextRun(t, lab, "proxmox_storage", "disks"), objecttest.With(lvm, o{"lvm": o{"volume_group": "vg0"}}))
	older := o{"name": "older", "lvm": o{"volume_group": "vg1"}}
	object := objecttest.Created(t, lab, "proxmox_storage", older)
	objecttest.Call{Method: http.MethodDelete, Path: "/storage/older", Params: nil}.Send(t, lab)
	objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "older", "type": "lvm", "vgname": "vg1", "base": "san:0.0.2.scsi-37"})
	objecttest.WantSettled(t, lab, object, older) // As the state of an earlier release.
	older["lvm"] = o{"volume_group": "vg1", "base": "san:0.0.2.scsi-37"}
	if plan, _ := object.Plan(t, older); len(plan.Replace) != 0 {
		t.Errorf("configuring the storage's current base forces replacement: %v", plan.Replace)
	}
	objecttest.Settle(t, lab, object, older)
	target.Apply(t, nil).Errors().Single(t, "it is in use", "storage disks", "replace_triggered_by")
}

func TestStorageWithoutItsPool(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	lab.Faults().MissingPool("none", true)
	for name, config := range map[string]o{"lvm": {"volume_group": "none"}, "zfspool": {"pool": "none"}, "rbd": {"pool": "none"}} {
		found := lab.Manage(t, "proxmox_storage").Apply(t, o{"name": name, name: config, "nodes": []any{"pve2"}})
		if found.Warnings().Single(t, "not active", "pve2", "none"); len(found.Errors()) > 0 {
			t.Error(found)
		}
	}
	thin := o{"name": "thin", "lvmthin": o{"volume_group": "none", "thin_pool": "data"}}
	lab.Manage(t, "proxmox_storage").Apply(t, thin).Errors().Single(t, "the logical volume does not exist", "none/data", "lvcreate")
}

func TestStorageDeletionNamesAnUnmanagedGuest(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	object := lab.Manage(t, "proxmox_storage")
	objecttest.Settle(t, lab, object, o{"name": "extra", "lvmthin": o{"volume_group": "pve", "thin_pool": "extra"}})
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"scsi0": "extra:1"}))
	objecttest.PlanOf(t, lab, object, nil).Single(t, "ERROR", "it is in use", "101")
}

func TestDeletionOfABackupStorageNeedsNoGuest(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	object := objecttest.Created(t, lab, "proxmox_storage", o{"name": "dumps", "content": []any{"backup"}, "dir": o{"path": "/srv/dumps"}})
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve2", 101, byhand.Params{"scsi0": "local-lvm:1"}))
	protocol.Must(t, lab.Faults().NodeOffline("pve2"))
	if said := objecttest.PlanOf(t, lab, object, nil); len(said) != 0 {
		t.Error(said)
	}
}

func TestStorageDeletionFindsGuestsThatNoListShows(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	object := objecttest.Created(t, lab, "proxmox_storage", o{"name": "extra", "lvmthin": o{"volume_group": "pve", "thin_pool": "extra"}})
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve2", 101, byhand.Params{"scsi0": "extra:1"}))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve2", 102, byhand.Params{"scsi0": "local-lvm:1"}))
	protocol.Must(t, lab.Faults().NodeOffline("pve2"))
	objecttest.PlanOf(t, lab, object, nil).Single(t, "check which guests use volumes on storage extra", "pve2")

	protocol.Must(t, lab.Faults().NodeOnline("pve2"))
	lab.Faults().StorageAway("extra", true)
	objecttest.PlanOf(t, lab, object, nil).Single(t, "ERROR", "does not manage them: 101. ")
}

// Two storages on one pool list the same volumes.
func TestStorageWarnsOnlyOfGuestsThatReferToIt(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := o{"name": "second", "lvmthin": o{"volume_group": "pve", "thin_pool": "data"}}
	object := lab.Manage(t, "proxmox_storage")
	objecttest.Settle(t, lab, object, config)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"scsi0": "local-lvm:1"}))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 102, byhand.Params{"scsi0": "second:1"}))
	objecttest.Post(t, lab, "/nodes/pve1/storage/second/content", byhand.Params{"vmid": 101, "filename": "vm-101-disk-0", "size": "1G"})
	found := objecttest.PlanOf(t, lab, object, objecttest.With(config, o{"enabled": false}))
	if found.Single(t, "102"); found.Contains("101") {
		t.Errorf("VM 101 does not refer to the storage: %s", found)
	}
}
