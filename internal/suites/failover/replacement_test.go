package failover

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// anywhere configures a guest that is created on the default node pve3, and may run on any.
func anywhere(kind string) o {
	return with(onStorage(kind, "shared-nfs"), o{"node": nil, "allowed_nodes": []any{"pve1", "pve2", "pve3"}})
}

// savedReplacement creates a guest on pve2, and plans its replacement on pve3.
func (c cluster) savedReplacement(guest *protocol.Resource, config o) *protocol.Saved {
	c.t.Helper()
	c.apply(guest, with(config, o{"node": "pve2"}))
	c.Restart(c.t)
	saved := guest.Save(c.t, protocol.Step{Config: config, Replace: true})
	if saved.Verb != protocol.Replace || saved.After["node"] != "pve3" {
		c.t.Fatalf("the plan is %s on %v: %s", saved.Verb, saved.After["node"], saved.Planning)
	}
	return saved
}

// wantKept applies a replacement, which has to fail and leave the guest running.
func (c cluster) wantKept(guest *protocol.Resource, saved *protocol.Saved, config o, texts ...string) {
	c.t.Helper()
	uid := guest.State["uid"]
	c.Restart(c.t)
	saved.Apply(c.t).Errors().Single(c.t, append(texts, "is kept")...)
	if c.wantNoChanges(guest, config); guest.State["uid"] != uid || guest.State["status"] != "running" {
		c.t.Fatalf("the guest %v is %v, want %v running", guest.State["uid"], guest.State["status"], uid)
	}
}

func TestGuestIsKeptIfTheNodeOfItsReplacementFails(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{vm, container} {
		for _, hangs := range []bool{false, true} {
			withDefaultNode(t, func(t *testing.T, c cluster) {
				guest, config := c.Manage(t, kind), anywhere(kind)
				saved := c.savedReplacement(guest, config)
				if hangs {
					protocol.Must(t, c.Faults().NodeFreeze("pve3"))
				} else {
					c.silence()
				}
				c.wantKept(guest, saved, config, "planned on pve3", "Plan again")
				if hangs {
					c.silence()
				}

				c.Restart(t)
				uid := guest.State["uid"]
				if failed := guest.Run(t, protocol.Step{Config: config, Replace: true}).Diagnostics().Errors(); len(failed) != 0 || guest.State["uid"] == uid {
					t.Fatalf("the next replacement left the guest %v: %s", guest.State["uid"], failed)
				}
				c.wantNoChanges(guest, config)
			})
		}
	}
}

func TestGuestIsKeptIfTheTemplateOfItsReplacementIsLost(t *testing.T) {
	t.Parallel()
	for cause, lose := range map[string]func(cluster){
		"no longer exists": func(c cluster) { c.do("DELETE", "/nodes/pve1/qemu/9000", nil) },
		"is on pve1":       func(c cluster) { protocol.Must(c.t, c.Faults().NodeOffline("pve1")) },
	} {
		withDefaultNode(t, func(t *testing.T, c cluster) {
			c.Through(t, "pve2")
			guest, config := c.Manage(t, vm), anywhere(vm)
			saved := c.savedReplacement(guest, config)
			lose(c)
			time.Sleep(time.Minute)
			c.wantKept(guest, saved, config, "guest 9000", cause)
		})
	}
}

func TestGuestIsKeptIfItsReplacementLacksAStorageOrFile(t *testing.T) {
	t.Parallel()
	onOps := func(kind string) o { return with(onStorage(kind, "ops"), o{"reboot": "auto"}) }
	deleteOps := func(c cluster) { c.do("DELETE", "/storage/ops", nil) }
	for name, each := range map[string]struct {
		kind      string
		successor o
		lose      func(cluster)
		says      string
	}{
		"storage of a VM":        {vm, onOps(vm), deleteOps, `storage "ops"`},
		"storage of a container": {container, onOps(container), deleteOps, `storage "ops"`},
		"disabled storage":       {vm, onOps(vm), func(c cluster) { c.do("PUT", "/storage/ops", params{"disable": "1"}) }, `storage "ops"`},
		"storage of a seed":      {vm, with(onStorage(vm, "shared-nfs"), o{"seed": o{"storage": "ops", "user": "ops"}}), deleteOps, "content type iso"},
		"OS template": {
			container, onStorage(container, "shared-nfs"),
			func(c cluster) { c.do("DELETE", "/nodes/pve3/storage/local/content/"+osTemplate, nil) }, osTemplate,
		},
	} {
		t.Run(name, func(t *testing.T) {
			onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
				c.do("POST", "/storage", params{"storage": "ops", "type": "dir", "path": "/srv/ops", "content": "images,rootdir,iso"})
				guest, config := c.Manage(t, each.kind), onStorage(each.kind, "shared-nfs")
				c.apply(guest, config)
				c.Restart(t)
				saved := guest.Save(t, protocol.Step{Config: each.successor, Replace: true})
				if saved.Verb != protocol.Replace {
					t.Fatalf("the plan is %s: %s", saved.Verb, saved.Planning)
				}
				each.lose(c)
				time.Sleep(time.Minute)
				c.wantKept(guest, saved, config, each.says, "plan again")
				c.apply(guest, nil) // A destroy has no such needs.
			})
		})
	}
}

// A clone without a node is planned on its template's node.
func TestReplacementAfterItsTemplateHasMoved(t *testing.T) {
	t.Parallel()
	for _, node := range []any{nil, "pve1"} {
		onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
			guest, config := c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"node": node})
			c.apply(guest, config)
			c.Restart(t)
			uid, saved := guest.State["uid"], guest.Save(t, protocol.Step{Config: config, Replace: true})
			c.do("POST", "/nodes/pve1/qemu/9000/migrate", params{"target": "pve2"})
			if node == nil {
				c.wantKept(guest, saved, config, "has moved from pve1 to pve2", "Plan again")
				c.Restart(t)
				saved = guest.Save(t, protocol.Step{Config: config, Replace: true})
			}
			c.Restart(t)
			if failed := saved.Apply(t).Errors(); len(failed) != 0 || guest.State["uid"] == uid {
				t.Fatalf("the replacement left the guest %v: %s", guest.State["uid"], failed)
			}
			c.wantNoChanges(guest, config)
		})
	}
}

func TestDestroyNeedsNoOtherNode(t *testing.T) {
	t.Parallel()
	withDefaultNode(t, func(t *testing.T, c cluster) {
		guest := c.Manage(t, vm)
		c.apply(guest, anywhere(vm))
		c.apply(guest, with(anywhere(vm), o{"node": "pve2", "allowed_nodes": nil}))
		c.silence()
		c.apply(guest, nil)
	})
}

func TestUploadUsesTheEndpointOfItsNode(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.Through(t, "pve1", "pve2", "pve3")
		protocol.Must(t, c.Faults().NodeFreeze("pve2"))
		c.apply(c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"seed": localSeed("ops")}))
		if uploads := c.requests("POST", "/upload"); len(uploads) != 1 || uploads[0].Node != "pve3" {
			t.Errorf("the uploads are %+v, want one that pve3 has received", uploads)
		}
		for _, write := range c.requests("PUT", "/config") {
			if write.Node != "pve1" {
				t.Errorf("%s has received %s, want the first endpoint", write.Node, write.Path)
			}
		}
	})
}
