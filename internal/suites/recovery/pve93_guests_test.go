package recovery_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// guestRights are those of a token that may manage any guest, but use no bridge.
func guestRights() map[string]string {
	return map[string]string{
		"/nodes":   "Sys.Audit",
		"/pool":    "Pool.Allocate Pool.Audit",
		"/storage": "Datastore.AllocateSpace Datastore.Audit",
		"/vms": "VM.Allocate VM.Audit VM.Clone VM.PowerMgmt VM.GuestAgent.Audit VM.Config.CDROM VM.Config.Cloudinit VM.Config.CPU VM.Config.Disk " +
			"VM.Config.HWType VM.Config.Memory VM.Config.Network VM.Config.Options",
	}
}

func TestAReplacementNeedsEachVLANOfItsDevices(t *testing.T) {
	t.Parallel()
	const bridges = "/sdn/zones/localnetwork/"
	for _, c := range []struct {
		version string
		device  object
		lacking string
	}{
		{"9.3", object{"trunks": []any{"20"}}, "vmbr1/1,"},
		{"9.2", object{"trunks": []any{"20"}}, ""},
		{"9.3", object{"trunks": []any{"20"}, "vlan": 20}, ""},
		{"9.2", object{"vlan": 30}, "vmbr1/30,"},
		{"9.3", object{}, "vmbr1,"},
	} {
		eachGuest(t, func(t *testing.T, kind string, config object) {
			lab := newLabOn(t, c.version, "full")
			config = config.With(t, "network", object{"net0": c.device.With(t, "bridge", "vmbr1")}).With(t, "power", "stopped")
			r := create(t, lab, kind, config)
			rights := guestRights()
			rights[bridges+"vmbr0"], rights[bridges+"vmbr1/20"] = "SDN.Use", "SDN.Use"
			lab.Restrict(t, rights)
			if c.lacking != "" {
				_, diagnostics := lab.Manage(t, "proxmox_"+kind).Plan(t, config.With(t, "vmid", 20011))
				diagnostics.Errors().Single(t, "SDN.Use on "+bridges+c.lacking)
				rights[bridges+strings.TrimSuffix(c.lacking, ",")] = "SDN.Use"
				lab.Restrict(t, rights)
			}
			if failed := r.Run(t, step{Config: config, Replace: true}).Diagnostics().Errors(); len(failed) > 0 {
				t.Errorf("%+v: %s", c, failed)
			}
		})
	}
}

func TestAVNetThatIsStillPendingAdvisesDependsOn(t *testing.T) {
	t.Parallel()
	lab := newLabOn(t, "9.3", "full")
	do(t, lab, "POST", "/cluster/sdn/zones", "zone", "lab", "type", "simple")
	rights := guestRights()
	rights["/sdn/zones"], rights["/sdn/zones/localnetwork"], rights["/sdn/zones/lab"] = "SDN.Allocate", "SDN.Allocate", "SDN.Allocate SDN.Use"
	lab.Restrict(t, rights)
	if failed := lab.Manage(t, "proxmox_sdn_vnet").Apply(t, object{"name": "web", "zone": "lab"}).Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	config := containerOn("local-lvm").With(t, "network", object{"net0": object{"bridge": "web"}})
	lab.Manage(t, "proxmox_container").Apply(t, config).Errors().Single(t, "/sdn/zones/localnetwork/web", "proxmox_sdn_apply", "depends_on")
}

func TestAGuestJoinsAPoolThatTheTokenCannotRead(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newLabOn(t, "9.3", "full")
		do(t, lab, "POST", "/pools", "poolid", "team")
		rights := guestRights()
		rights["/sdn"], rights["/pool/team"] = "SDN.Use", rights["/vms"]
		lab.Restrict(t, rights)
		if failed := lab.Manage(t, "proxmox_"+kind).Apply(t, config.With(t, "pool", "team")).Errors(); len(failed) > 0 {
			t.Error(failed)
		}
	})
}

func TestAHiddenEnvironmentIsNoDrift(t *testing.T) {
	t.Parallel()
	lab := newLabOn(t, "9.3", "full")
	config := containerOn("local-lvm").With(t, "vmid", 20010).With(t, "environment", []any{"MODE=production"})
	r := create(t, lab, "container", config)
	lab.Restrict(t, map[string]string{"/": "VM.Audit Sys.Audit Datastore.Audit Pool.Audit SDN.Audit"})
	if diagnostics := r.Refresh(t); len(diagnostics) > 0 {
		t.Error(diagnostics)
	}
	r.WantEmpty(t, config)

	do(t, lab, "PUT", "/nodes/pve1/lxc/20010/config", "delete", "env")
	lab.NextRun(t)
	if saved := r.Save(t, step{Config: config}); saved.Verb != protocol.Update {
		t.Errorf("a token that sees the environment plans %s for its deletion", saved.Verb)
	}
}

func TestChangesThat93AppliesAtOnce(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"9.2", "9.3"} {
		eachGuest(t, func(t *testing.T, kind string, config object) {
			flag := "root_volume.replicate"
			if kind == "vm" {
				flag, config = "agent.freeze_fs", config.With(t, "agent", object{"enabled": true})
			}
			config = config.With(t, "reboot", "auto").With(t, "power", "running").With(t, flag, true)
			r := create(t, newLabOn(t, version, "full"), kind, config)
			saved := r.Run(t, step{Config: config.With(t, flag, false)})
			if said := saved.Diagnostics(); said.Contains("restarted") != (version == "9.2") || len(said.Errors()) > 0 {
				t.Errorf("%s: got %s", version, said)
			}
			r.WantSettled(t, step{Config: config.With(t, flag, false)})
		})
	}
}

func TestAMachineVersionThat93DoesNotStart(t *testing.T) {
	t.Parallel()
	config := object{"name": "old", "disks": object{"scsi0": object{"size_gib": 1, "storage": "local-lvm"}}, "machine": object{"type": "pc-i440fx-9.2"}, "reboot": "auto"}
	r := create(t, newLabOn(t, "9.3", "full"), "vm", config)
	_, diagnostics := r.Plan(t, config.With(t, "machine.type", "pc-i440fx-4.2"))
	diagnostics.Errors().Single(t, "machine version", "5.0")
}

func TestASnapshotBesideARestoredMarker(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newLabOn(t, "9.3", "full")
		r := create(t, lab, kind, config)
		do(t, lab, "PUT", "/nodes/pve1/"+map[string]string{"vm": "qemu", "container": "lxc"}[kind]+"/20010/config", "description", "Overwritten")
		lab.NextRun(t)
		snapshot, wanted := lab.Manage(t, "proxmox_snapshot"), object{"vmid": 20010, "uid": r.State["uid"], "name": "before"}
		r.Refresh(t)
		restoring := config.With(t, "restore_marker", true)
		r.Plan(t, restoring)
		if _, diagnostics := snapshot.Plan(t, wanted); len(diagnostics.Errors()) > 0 {
			t.Fatal(diagnostics)
		}
		if failed := append(r.Apply(t, restoring), snapshot.Apply(t, wanted)...).Errors(); len(failed) > 0 {
			t.Error(failed)
		}
	})
}

func TestARestoredContainerGetsItsCredentialsSince93(t *testing.T) {
	t.Parallel()
	const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl ann"
	for _, version := range []string{"9.2", "9.3"} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := newLabOn(t, version, "full")
			config := containerOn("local-lvm").With(t, "vmid", 20010)
			create(t, lab, "container", config)
			restored := config.With(t, "vmid", 20011).With(t, "restore_from", backUp(t, lab)).With(t, "ssh_keys", []any{key}).With(t, "password_wo", "new password")
			var sent string
			lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper { return credentialsSpy{nodes, &sent} })
			lab.NextRun(t)
			failed := lab.Manage(t, "proxmox_container").Apply(t, restored).Errors()
			if version == "9.2" {
				failed.WantContains(t, "cannot set ssh_keys", "cannot set password_wo", "9.3")
			} else if len(failed) > 0 || sent != fmt.Sprint(key, true) {
				t.Errorf("the restore got %q: %s", sent, failed)
			}
		})
	}
}

// credentialsSpy records the keys of a restore, and whether it has a password.
type credentialsSpy struct {
	nodes http.RoundTripper
	sent  *string
}

func (s credentialsSpy) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method == http.MethodPost && strings.HasSuffix(req.URL.Path, "/lxc") {
		copied := req.Clone(req.Context())
		copied.Body, _ = req.GetBody()
		*s.sent = fmt.Sprint(copied.PostFormValue("ssh-public-keys"), copied.PostFormValue("password") != "")
	}
	return s.nodes.RoundTrip(req)
}

func TestAContainerTemplateOnThickLVMSince93(t *testing.T) {
	t.Parallel()
	lab := newLabOn(t, "9.3", "full")
	create(t, lab, "container", containerOn(lab.DiskStorage("lvm")).With(t, "as_template", true).With(t, "vmid", 21000))
	clone := object{"hostname": "copy", "clone_from": 21000}
	_, diagnostics := lab.Manage(t, "proxmox_container").Plan(t, clone.With(t, "linked_clone", true))
	diagnostics.Errors().Single(t, "Cannot create a linked clone")
	create(t, lab, "container", clone)
}

func TestAReplicationThatDoesNotFreeze(t *testing.T) {
	t.Parallel()
	lab := newLabOn(t, "9.3", "full")
	config := containerOn(lab.DiskStorage("zfspool")).With(t, "vmid", 20010).With(t, "replication", object{"pve2": object{"freeze_fs": false}})
	older := newLabOn(t, "9.2", "full")
	older.DiskStorage("zfspool")
	_, diagnostics := older.Manage(t, "proxmox_container").Plan(t, config)
	diagnostics.Errors().Single(t, "freeze_fs", "requires PVE 9.3")
	wantSkipped := func(want bool) {
		t.Helper()
		var job struct {
			Skips int `json:"skip-freeze-fs"`
		}
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/cluster/replication/20010-0", nil, &job))
		if (job.Skips == 1) != want {
			t.Errorf("skip-freeze-fs is %d", job.Skips)
		}
	}
	r := create(t, lab, "container", config.With(t, "reinstall", object{"trigger": "1"}))
	wantSkipped(true)
	config = config.With(t, "reinstall", object{"trigger": "2"})
	settle(t, r, protocol.Update, config)
	wantSkipped(true)
	settle(t, r, protocol.Update, config.With(t, "replication", object{"pve2": object{}}))
	wantSkipped(false)
}
