package cluster_test

import (
	"maps"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// stored is an object as PVE has it.
func stored(t *testing.T, lab *protocol.Lab, path string) (object map[string]any) {
	t.Helper()
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, path, nil, &object))
	return object
}

func post(t *testing.T, lab *protocol.Lab, path string, params byhand.Params) {
	t.Helper()
	call{http.MethodPost, path, params}.make(t, lab)
}

func put(t *testing.T, lab *protocol.Lab, path string, params byhand.Params) {
	t.Helper()
	call{http.MethodPut, path, params}.make(t, lab)
}

func mustImport(t *testing.T, lab *protocol.Lab, kind, id string) *protocol.Resource {
	t.Helper()
	lab.NextRun(t)
	object, diagnostics := lab.Import(t, kind, id, nil)
	if len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	return object
}

// planOf returns what the plan of a configuration says in a run of its own.
func planOf(t *testing.T, lab *protocol.Lab, object *protocol.Resource, config o) protocol.Diagnostics {
	t.Helper()
	lab.NextRun(t)
	_, diagnostics := object.Plan(t, config)
	return diagnostics
}

func pbsAt(server string) o {
	return o{"name": "backups", "pbs": o{"server": server, "datastore": "main", "username": "b@pbs", "password_wo": "secret"}}
}

func TestStorageKeepsEncryptionKey(t *testing.T) {
	t.Parallel()
	const kind, refusal = "proxmox_storage", "erases its encryption key"
	lab := networkLab(t)
	config, allowed := pbsAt("192.0.2.8"), o{"allow_encryption_key_deletion": true}
	object := lab.Manage(t, kind)
	settle(t, lab, object, config)
	destroy, _ := object.Plan(t, nil)
	encrypt := func() { put(t, lab, "/storage/backups", byhand.Params{"encryption-key": "autogen"}) }
	encrypt()
	destroy.Apply(t).Single(t, refusal, "/etc/pve/priv/storage/backups.enc", "allow_encryption_key_deletion = true")

	for _, next := range []o{nil, pbsAt("pbs.example.com"), with(config, o{"name": "other"}), {"name": "backups", "dir": o{"path": "/srv/b"}}} {
		planOf(t, lab, object, next).Errors().Single(t, refusal)
	}
	wantSettled(t, lab, object, config)
	object.Replace(t, config, false, lab.Server).Errors().Single(t, refusal)
	if stored(t, lab, "/storage/backups")["encryption-key"] == nil {
		t.Fatal("the key is gone")
	}

	wantSettled(t, lab, object, config)
	id, secret := lab.Token("full")
	applying := protocol.New(t, provider.New("test")())
	applying.Configure(t, o{"endpoint": lab.URL(), "ca_pem": string(lab.CAPEM()), "token_id": id, "token_secret": secret})
	if diagnostics := object.Replace(t, with(config, allowed), false, applying); len(diagnostics.Errors()) != 0 {
		t.Fatalf("a replacement that is allowed in the same run: %s", diagnostics)
	}
	encrypt()
	settle(t, lab, object, nil)
}

func TestStorageDeletionNamesWhatGoes(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	config := o{"name": "nas", "content": []any{"images", "backup"}, "nfs": o{"server": "192.0.2.1", "export": "/a"}}
	object := lab.Manage(t, "proxmox_storage")
	settle(t, lab, object, config)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve2", 101, byhand.Params{"scsi0": "nas:1"}))
	post(t, lab, "/access/users", byhand.Params{"userid": "ann@pve"})
	put(t, lab, "/access/acl", byhand.Params{"path": "/storage/nas", "roles": "PVEDatastoreUser", "users": "ann@pve"})
	post(t, lab, "/pools", byhand.Params{"poolid": "tenants"})
	put(t, lab, "/pools", byhand.Params{"poolid": "tenants", "storage": "nas"})
	post(t, lab, "/cluster/backup", byhand.Params{"id": "nightly", "schedule": "02:00", "storage": "nas", "all": 1})

	goes := []string{"Guests have volumes on storage nas", "101", "ann@pve has PVEDatastoreUser on /storage/nas", "pools: tenants"}
	planOf(t, lab, object, nil).Warnings().Says(t, append(goes, "nightly")...)
	planOf(t, lab, object, with(config, o{"nfs": o{"server": "192.0.2.2", "export": "/a"}})).Warnings().Says(t, goes...)
	planOf(t, lab, object, with(config, o{"name": "filer"})).Warnings().Says(t, append(goes, "nightly", "create_before_destroy")...)

	for _, change := range []o{{"enabled": false}, {"nodes": []any{"pve1"}}, {"content": []any{"backup"}}} {
		planOf(t, lab, object, with(config, change)).Single(t, "Changing a storage that guests use", "101")
	}
	for _, change := range []o{{"nodes": []any{"pve2"}}, {"content": []any{"images"}}} {
		if diagnostics := planOf(t, lab, object, with(config, change)); len(diagnostics) != 0 {
			t.Errorf("%v: %s", change, diagnostics)
		}
	}
}

func TestStorageReplacementWarnsOfCredentials(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	object := lab.Manage(t, "proxmox_storage")
	settle(t, lab, object, pbsAt("192.0.2.8"))
	moved := pbsAt("pbs.example.com")
	if diagnostics := planOf(t, lab, object, moved); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
	moved["pbs"] = with(moved.At(t, "pbs"), o{"password_wo": nil})
	planOf(t, lab, object, moved).Single(t, "erases its credentials", "password_wo")
}

func TestStorageRefusedInPlan(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	thin, zfs := o{"lvmthin": o{"volume_group": "vg", "thin_pool": "tp"}}, o{"zfspool": o{"pool": "tank"}}
	nfs, dir := o{"nfs": o{"server": "192.0.2.1", "export": "/a"}}, o{"dir": o{"path": "/srv/a"}}
	for _, each := range []struct {
		config o
		says   string
	}{
		{with(zfs, o{"content": []any{"images", "iso"}}), "cannot hold iso"},
		{with(nfs, o{"content": []any{"none"}}), "cannot hold none"},
		{with(dir, o{"content": []any{"none"}}), "cannot activate"},
		{with(dir, o{"content": []any{"none", "iso"}, "enabled": false}), "cannot be combined"},
		{with(nfs, o{"shared": false}), "rejects shared"},
		{with(thin, o{"shared": true}), "rejects shared"},
		{with(thin, o{"preallocation": "off"}), "rejects preallocation"},
		{with(zfs, o{"retention": o{"keep_last": 1}}), "rejects retention"},
		{with(zfs, o{"max_protected_backups": 1}), "rejects max_protected_backups"},
		{with(dir, o{"retention": o{"keep_all": true, "keep_daily": 7}}), "keep_all"},
		{with(dir, o{"name": "local", "nodes": []any{"pve1"}}), "on every node"},
		{with(dir, o{"nodes": []any{"pve_1"}}), "name of a node"},
		{o{"dir": o{"path": "/srv/Büro"}}, "Invalid path"},
		{o{"dir": o{"path": "/srv/a", "mountpoint": "/a\n"}}, "line break"},
		{o{"nfs": o{"server": "nas.example.com", "export": "srv"}}, "absolute path"},
		{o{"nfs": o{"server": "nfs://nas", "export": "/a"}}, "host name"},
		{o{"nfs": o{"server": "nas", "export": "/a", "options": "soft, vers=4"}}, "no blanks"},
		{o{"lvm": o{"volume_group": "v g"}}, "LVM name"},
		{o{"zfspool": o{"pool": "tank", "block_size": "12k"}}, "power of two"},
		{o{"esxi": o{"server": "esx", "username": "root"}}, "password_wo"},
		{o{"pbs": o{"server": "pbs", "datastore": "a", "username": "a@pbs", "fingerprint": "ab:cd"}}, "Invalid fingerprint"},
	} {
		_, diagnostics := lab.Manage(t, "proxmox_storage").Plan(t, with(o{"name": "new"}, each.config))
		diagnostics.Errors().Says(t, each.says)
	}
}

func TestStorageSettles(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	fingerprint := strings.Repeat("AB:", 31) + "AB"
	configs := map[string]o{
		"implied": {"shared": true, "nfs": o{"server": "2001:db8::1", "export": "/Büro"}},
		"texts":   {"cifs": o{"server": "nas", "share": "a – b 日本", "domain": " 0 ", "folder": "/à%20b"}},
		"zeros":   {"retention": o{"keep_all": false, "keep_daily": 7}, "dir": o{"path": "/srv/z"}},
		"empty":   {"retention": o{}, "nodes": []any{}, "rbd": o{"monitors": []any{"[2001:db8::1]:3300", "192.0.2.1"}, "keyring_wo": "[client.admin]\n\tkey = a\n"}},
		"pinned":  {"pbs": o{"server": "pbs", "datastore": "a", "username": "a@pbs", "fingerprint": "sha256 Fingerprint=" + fingerprint + "\n"}},
	}
	objects := map[string]*protocol.Resource{}
	for name := range maps.Keys(configs) {
		configs[name]["name"], objects[name] = name, lab.Manage(t, "proxmox_storage")
		settle(t, lab, objects[name], configs[name])
	}
	for name, object := range objects {
		wantSettled(t, lab, object, configs[name]) // No text has damaged another.
	}
	if got := stored(t, lab, "/storage/pinned")["fingerprint"]; got != fingerprint {
		t.Errorf("the fingerprint is %v", got)
	}
}

func TestLVMOnISCSI(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	san := o{"name": "san", "content": []any{"none"}, "iscsi": o{"portal": "192.0.2.9", "target": "iqn.2003-01.org.example:a"}}
	target := lab.Manage(t, "proxmox_storage")
	settle(t, lab, target, san)
	lvm := o{"name": "disks", "shared": true, "lvm": o{"volume_group": "vg0", "base": "san:0.0.1.scsi-36"}}
	settle(t, lab, lab.Manage(t, "proxmox_storage"), lvm)
	// A configuration that does not name the base must not replace the storage.
	wantSettled(t, lab, mustImport(t, lab, "proxmox_storage", "disks"), with(lvm, o{"lvm": o{"volume_group": "vg0"}}))
	older := o{"name": "older", "lvm": o{"volume_group": "vg1"}}
	object := created(t, lab, "proxmox_storage", older)
	call{http.MethodDelete, "/storage/older", nil}.make(t, lab)
	post(t, lab, "/storage", byhand.Params{"storage": "older", "type": "lvm", "vgname": "vg1", "base": "san:0.0.2.scsi-37"})
	wantSettled(t, lab, object, older) // As the state of an earlier release.
	older["lvm"] = o{"volume_group": "vg1", "base": "san:0.0.2.scsi-37"}
	if plan, _ := object.Plan(t, older); len(plan.Replace) != 0 {
		t.Errorf("naming the base that it has replaces it: %v", plan.Replace)
	}
	settle(t, lab, object, older)
	planOf(t, lab, target, with(san, o{"name": "san2"})).Single(t, "used by storage disks", "replace_triggered_by")
	target.Apply(t, nil).Single(t, "it is in use", "storage disks")
}
