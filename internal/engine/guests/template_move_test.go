package guests_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// movable is template 9160 on pve1, and the configuration of a clone.
type movable struct {
	*protocol.Resource

	lab           *protocol.Lab
	config, clone protocol.Object
	// cloneType is the clone's resource, and storageAt the attribute with the storage of the template's volume.
	cloneType, storageAt string
	// templateType is the template's resource, and source the clone's attribute with its VMID.
	templateType, source string
	// route and storageParameter are those of PVE's migration.
	route, storageParameter string
}

func eachMovable(t *testing.T, storage string, test func(*testing.T, movable)) {
	t.Helper()
	for resource, m := range map[string]movable{
		"proxmox_template": {
			config:    protocol.Object{"name": "base", "vmid": 9160, "replace": "auto", "disks": protocol.Object{"scsi0": protocol.Object{"size_gib": 1, "storage": storage}}},
			clone:     protocol.Object{"name": "app", "template": 9160, "power": "stopped"},
			cloneType: "proxmox_vm", storageAt: `disks["scsi0"].storage`, route: "/nodes/pve1/qemu/9160/migrate", storageParameter: "targetstorage",
			source: "template",
		},
		"proxmox_container": {
			config: containerTemplate(storage, 1), clone: protocol.Object{"hostname": "app", "clone_from": 9160, "power": "stopped"},
			cloneType: "proxmox_container", storageAt: "root_volume.storage", route: "/nodes/pve1/lxc/9160/migrate", storageParameter: "target-storage",
			source: "clone_from",
		},
	} {
		t.Run(resource+" on "+storage, func(t *testing.T) {
			t.Parallel()
			m.lab = protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", protocol.Object{
				"vmid_range": protocol.Object{"first": 20000, "last": 20099}, "template_range": protocol.Object{"first": 9100, "last": 9199},
			})
			m.templateType, m.Resource, m.config = resource, m.lab.Manage(t, resource), m.config.With(t, "node", "pve1")
			settleWith(t, m.Resource, m.config, protocol.Create)
			test(t, m)
		})
	}
}

// settleWith applies a configuration, expects an empty plan afterwards, and returns what the plan reported.
func settleWith(t *testing.T, guest *protocol.Resource, config protocol.Object, want protocol.Verb) protocol.Diagnostics {
	t.Helper()
	saved := wantVerb(t, guest, protocol.Step{Config: config}, want)
	guest.WantSettled(t, protocol.Step{Config: config})
	return saved.Planning
}

func (m movable) wantOn(t *testing.T, want string) {
	t.Helper()
	if node, err := m.lab.Hand.Node(t.Context(), 9160); node != want {
		t.Errorf("the template is on %q, want %s: %v", node, want, err)
	}
}

func TestTemplateMigratesInPlace(t *testing.T) {
	t.Parallel()
	for _, storage := range []string{"shared-nfs", "local-lvm"} {
		eachMovable(t, storage, func(t *testing.T, m movable) {
			clone := m.lab.Manage(t, m.cloneType)
			settleWith(t, clone, m.clone, protocol.Create)
			protocol.Must(t, m.lab.Hand.Task(t.Context(), "POST", m.route, byhand.Params{"target": "pve2"}))
			settleWith(t, m.Resource, m.config.With(t, "node", nil), protocol.NoOp)

			back := wantVerb(t, m.Resource, protocol.Step{Config: m.config.With(t, "vmid", nil)}, protocol.Update)
			back.After.Want(t, protocol.Object{"vmid": 9160.0, "node": "pve1"})
			m.wantOn(t, "pve1")

			settleWith(t, m.Resource, m.config.With(t, "node", "pve3"), protocol.Update)
			m.wantOn(t, "pve3")
			clone.WantSettled(t, protocol.Step{Config: m.clone})
			wantVerb(t, m.Resource, protocol.Step{}, protocol.Delete)
		})
	}
}

func TestTemplateChangesItsPoolInPlace(t *testing.T) {
	t.Parallel()
	eachMovable(t, "shared-nfs", func(t *testing.T, m movable) {
		moveTo := func(want string) {
			settleWith(t, m.Resource, m.config.With(t, "pool", want), protocol.Update)
			if pool, err := m.lab.Hand.Pool(t.Context(), 9160); pool != want {
				t.Errorf("the template is in the pool %q, want %s: %v", pool, want, err)
			}
		}
		for _, pool := range []string{"one", "two"} {
			m.Save(t, protocol.Step{Config: m.config.With(t, "pool", pool)}).Planning.Errors().Single(t, "There is no pool")
			protocol.Must(t, m.lab.Hand.Call(t.Context(), "POST", "/pools", byhand.Params{"poolid": pool}, nil))
			moveTo(pool)
		}
		protocol.Must(t, m.lab.Hand.Call(t.Context(), "PUT", "/pools", byhand.Params{"poolid": "one", "vms": 9160, "allow-move": 1}, nil))
		moveTo("two")
	})
}

func TestTemplateThatWasMigratedToAnotherStorageIsKept(t *testing.T) {
	t.Parallel()
	eachMovable(t, "local-lvm", func(t *testing.T, m movable) {
		protocol.Must(t, m.lab.Hand.Call(t.Context(), "POST", "/storage", byhand.Params{"storage": "other", "type": "dir", "path": "/srv/other", "content": "images,rootdir"}, nil))
		protocol.Must(t, m.lab.Hand.Task(t.Context(), "POST", m.route, byhand.Params{"target": "pve2", m.storageParameter: "other"}))
		wantVerb(t, m.Resource, protocol.Step{Config: m.config}, protocol.Update).Planning.WantContains(t, `Configure "other"`)
		followed := m.config.With(t, m.storageAt, "other")
		settleWith(t, m.Resource, followed, protocol.Update)
		if said := settleWith(t, m.Resource, followed, protocol.NoOp); len(said) > 0 {
			t.Error(said)
		}
	})
}

func TestTemplateWithLocalLinkedClonesStays(t *testing.T) {
	t.Parallel()
	eachMovable(t, "local-zfs", func(t *testing.T, m movable) {
		clone, linked, moved := m.lab.Manage(t, m.cloneType), m.clone.With(t, "linked_clone", true), m.config.With(t, "node", "pve2")
		settleWith(t, clone, linked, protocol.Create)
		m.Save(t, protocol.Step{Config: moved}).Planning.Errors().Single(t, "linked clones", "20000", `node = "pve1"`, "another vmid", "another storage")
		m.WantSettled(t, protocol.Step{Config: m.config})
		if rebuilt := m.Save(t, protocol.Step{Config: moved.With(t, "vmid", 9161)}); rebuilt.Verb != protocol.Replace {
			t.Errorf("the plan with another vmid is %s: %s", rebuilt.Verb, rebuilt.Planning)
		}
		settleWith(t, clone, linked.With(t, m.storageAt, "local-lvm"), protocol.Update)
		settleWith(t, m.Resource, moved, protocol.Update)
	})
}

func TestNewCloneFollowsAMigratingTemplate(t *testing.T) {
	t.Parallel()
	eachMovable(t, "local-zfs", func(t *testing.T, m movable) {
		migration, said := m.Plan(t, m.config.With(t, "node", "pve2"))
		clone := m.lab.Manage(t, m.cloneType)
		creation, more := clone.Plan(t, m.clone.With(t, "linked_clone", true))
		if migration == nil || creation == nil {
			t.Fatal(said, more)
		}
		if failed := append(migration.Apply(t), creation.Apply(t)...).Errors(); len(failed) > 0 {
			t.Fatal(failed)
		}
		clone.State.Want(t, protocol.Object{"node": "pve2"})
	})
}

func TestTemplateThatCannotGoBackCanStay(t *testing.T) {
	t.Parallel()
	eachMovable(t, "shared-nfs", func(t *testing.T, m movable) {
		const remedy = `configure node = "pve1"`
		planOn := func(node string) protocol.Diagnostics {
			m.lab.NextRun(t)
			return m.Save(t, protocol.Step{Config: m.config.With(t, "node", node)}).Planning
		}
		protocol.Must(t, m.lab.Faults().NodeOffline("pve3"))
		planOn("pve3").Warnings().Single(t, "offline", remedy)
		protocol.Must(t, m.lab.Faults().RemoveNode("pve3"))
		planOn("pve3").Errors().Single(t, "There is no node pve3", remedy)
		m.lab.Restrict(t, map[string]string{"/": "VM.Audit VM.Allocate VM.Config.Options Datastore.Audit"})
		_, said := m.Plan(t, m.config.With(t, "node", "pve2"))
		said.Errors().Single(t, "VM.Migrate", remedy)
		m.WantEmpty(t, m.config)
	})
}

func TestGuestCannotLeaveAnOfflineNode(t *testing.T) {
	t.Parallel()
	eachMovable(t, "shared-nfs", func(t *testing.T, m movable) {
		leave := func(guest *protocol.Resource, config protocol.Object, first protocol.Verb) {
			stays, moves := config.With(t, "node", "pve2"), config.With(t, "node", "pve3")
			settleWith(t, guest, stays, first)
			protocol.Must(t, m.lab.Faults().NodeOffline("pve2"))
			m.lab.NextRun(t)
			guest.Save(t, protocol.Step{Config: moves}).Planning.Errors().Single(t, "its node pve2 is offline", "Start pve2", `configure node = "pve2"`)
			wantVerb(t, guest, protocol.Step{Config: stays}, protocol.NoOp)
			protocol.Must(t, m.lab.Faults().NodeOnline("pve2"))
			m.lab.NextRun(t)
			settleWith(t, guest, moves, protocol.Update)
		}
		leave(m.Resource, m.config, protocol.Update)
		leave(m.lab.Manage(t, m.cloneType), m.clone, protocol.Create)
	})
}

func TestTemplateFollowsItsMigratedCloudInitDrive(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 20099}, "template_range": protocol.Object{"first": 9100, "last": 9199},
	})
	on := func(node, storage string) protocol.Object {
		return protocol.Object{
			"name": "base", "vmid": 9160, "replace": "auto", "node": node, "cloud_init": protocol.Object{"drive_storage": storage},
			"disks": protocol.Object{"scsi0": protocol.Object{"size_gib": 1, "storage": storage}},
		}
	}
	migrate := func(from, to, storage string) {
		protocol.Must(t, lab.Hand.Task(t.Context(), "POST", "/nodes/"+from+"/qemu/9160/migrate", byhand.Params{"target": to, "targetstorage": storage}))
	}
	template := lab.Manage(t, "proxmox_template")
	settleWith(t, template, on("pve1", "local-lvm"), protocol.Create)
	protocol.Must(t, lab.Hand.Call(t.Context(), "POST", "/storage", byhand.Params{"storage": "other", "type": "lvmthin", "vgname": "vg1", "thinpool": "thin", "content": "images"}, nil))
	migrate("pve1", "pve2", "other")
	settleWith(t, template, on("pve2", "other"), protocol.Update)
	migrate("pve2", "pve3", "local-lvm")
	settleWith(t, template, on("pve2", "other"), protocol.Update)
	settleWith(t, template, on("pve2", "local-lvm"), protocol.Update)
	wantVerb(t, template, protocol.Step{Config: on("pve2", "local-lvm").With(t, "cloud_init.drive_storage", "local-zfs")}, protocol.Replace)
}

func TestUnrelatedNewTemplateDoesNotBlockALinkedClone(t *testing.T) {
	t.Parallel()
	eachMovable(t, "shared-nfs", func(t *testing.T, m movable) {
		onCeph := m.config.With(t, "vmid", 9161).With(t, m.storageAt, m.lab.DiskStorage("rbd"))
		settleWith(t, m.lab.Manage(t, m.templateType), onCeph, protocol.Create)
		clone := m.lab.Manage(t, m.cloneType)
		linked := m.clone.With(t, m.source, 9161).With(t, "linked_clone", true).With(t, "node", "pve2")
		settleWith(t, clone, linked, protocol.Create)

		unlinkable := map[string]string{"proxmox_template": "lvm", "proxmox_container": "dir"}[m.templateType]
		for _, storage := range []string{m.lab.DiskStorage(unlinkable), "local-lvm"} {
			unrelated := m.config.With(t, "vmid", nil).With(t, m.storageAt, storage)
			if saved := m.lab.Manage(t, m.templateType).Save(t, protocol.Step{Config: unrelated}); saved.Verb != protocol.Create {
				t.Fatalf("the plan of the template on %s is %s: %s", storage, saved.Verb, saved.Planning)
			}
			saved := clone.Save(t, protocol.Step{Config: linked, Unknown: []string{m.source}, Replace: true})
			if saved.Verb != protocol.Replace || saved.Planning.Contains("new template's node") {
				t.Errorf("beside a new template on %s, the plan is %s: %s", storage, saved.Verb, saved.Planning)
			}
		}
	})
}

func TestLinkedCloneOfANewTemplateOfAnotherAlias(t *testing.T) {
	t.Parallel()
	const unchecked = "cannot check its new template"
	eachMovable(t, "local-lvm", func(t *testing.T, m movable) {
		clone := m.lab.Manage(t, m.cloneType)
		linked := m.clone.With(t, "linked_clone", true).With(t, "node", "pve1").With(t, "replace", "auto")
		settleWith(t, clone, linked, protocol.Create)

		fresh := m.config.With(t, "vmid", nil)
		alias := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{"template_range": protocol.Object{"first": 9200, "last": 9299}})
		others := alias.Manage(t, m.templateType).Save(t, protocol.Step{Config: fresh.With(t, "node", "pve2")})
		own := m.lab.Manage(t, m.templateType).Save(t, protocol.Step{Config: fresh})
		from := func(template *protocol.Saved, config protocol.Object) protocol.Step {
			return protocol.Step{Config: config, Unknown: []string{m.source}, Refined: map[string]protocol.Refined{m.source: template.Refined(t, "vmid")}}
		}
		elsewhere := linked.With(t, "node", "pve2")

		clone.Save(t, from(own, elsewhere)).Planning.Errors().WantContains(t, "has to be on the new template's node")
		for name, test := range map[string]struct {
			guest *protocol.Resource
			step  protocol.Step
			verb  protocol.Verb
			warns bool
		}{
			"a new guest":      {m.lab.Manage(t, m.cloneType), from(others, elsewhere), protocol.Create, false},
			"a replacement":    {clone, from(others, elsewhere), protocol.Replace, true},
			"a full clone":     {clone, from(others, elsewhere.With(t, "linked_clone", false)), protocol.Replace, false},
			"its own template": {clone, from(own, linked), protocol.Replace, false},
		} {
			if saved := test.guest.Save(t, test.step); saved.Verb != test.verb || saved.Planning.Contains(unchecked) != test.warns {
				t.Errorf("%s: the plan is %s: %s", name, saved.Verb, saved.Planning)
			}
		}
	})
}
