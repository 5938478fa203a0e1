package history

import "testing"

// On the first storage, the moved disk gets the name of the deleted copy.
func TestMoveAfterAMoveThatLeftItsSource(t *testing.T) {
	const vm, storage = "proxmox_vm.a", "disks.scsi0.storage"
	for _, target := range []string{"shared-nfs", "ceph"} {
		replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
			{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000}`}}, Want: succeeded},
			{
				Edits:    []edit{set(vm, storage, "local-thick")},
				Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
				Want:     failed + "Cannot update VM: timed out",
			},
			{Edits: []edit{set(vm, storage, target)}, Want: succeeded},
		}})
	}
}

func TestMoveBackAfterACreationThatLeftItsSource(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
				{Of: "proxmox_vm.a", Path: "disks.scsi0.storage", Value: `"local-zfs"`},
			},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     succeeded,
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi0.storage", Value: `"ceph"`}}, Want: succeeded},
	}})
}

func TestNewDiskFollowsTheBootDiskOfAnUnknownTemplate(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{{Edits: []edit{
		{Of: "proxmox_vm.b", Value: `{"name":"b","template":9000}`},
		{Of: "proxmox_vm.b", Path: "disks.scsi1", Value: `{"size_gib":1}`},
		{Of: "proxmox_vm.b", Path: "disks.scsi0.storage", Value: `"local-btrfs"`},
		{Of: "proxmox_vm.b", Path: "template", Value: `"${proxmox_template.t.vmid}"`},
		{Of: "proxmox_template.t", Value: `{"agent":{"enabled":true},"disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}},"name":"t","network":{"net0":{"bridge":"vmbr0"}}}`},
	}, Want: succeeded}}})
}

func TestTemplateIsReplacedBeforeItsLinkedCloneIsReinstalled(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "template", Value: `"${proxmox_template.t.vmid}"`},
			{Of: "proxmox_template.t", Value: `{"agent":{"enabled":true},"disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}},"name":"t","network":{"net0":{"bridge":"vmbr0"}}}`},
			{Of: "proxmox_vm.a", Path: "linked_clone", Value: "true"},
		}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_template.t", Path: "disks.scsi0.size_gib", Value: "10"},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: failed + "Cannot destroy VM"},
	}, Obstacles: []outcome{failed + "Cannot destroy VM"}})
}

func TestUnusedOriginalOfARestoredDiskStays(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "wait_for", Value: `"agent"`},
			{Of: "proxmox_vm.a", Path: "on_wait_timeout", Value: `"warn"`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"on_removal":"destroy","size_gib":2}`},
		}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v4"`}},
			Between: []act{{Do: "back up", On: "proxmox_vm.a"}},
			Want:    succeeded,
		},
		{
			Edits:       []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v5"`}},
			SilentAgent: true,
			Want:        succeeded,
		},
		{
			Edits:   []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2"}},
			Between: []act{{Do: "restore in place", On: "proxmox_vm.a"}},
			Want:    failed + "Cannot update VM: it has changed since the plan",
		},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
}

func TestGuestIsNotReplacedByAnImpossibleLinkedCloneOfANewTemplate(t *testing.T) {
	for name, test := range map[string]struct {
		guest, block, template, templateBlock, source, unlinkable string
	}{
		"VM":        {"proxmox_vm.a", `{"name":"a","template":9000}`, "proxmox_template.t", importedTemplate, "template", "local-thick"},
		"container": {"proxmox_container.c", container("c"), "proxmox_container.t", `{"as_template":true,` + container("t")[1:], "clone_from", "local-dir"},
	} {
		steps := func(want outcome) []step {
			return []step{
				{Edits: []edit{{Of: test.guest, Value: test.block}, set(test.guest, "node", "pve3")}, Want: succeeded},
				{Edits: []edit{
					{Of: test.template, Value: test.templateBlock},
					{Of: test.guest, Path: "template"},
					set(test.guest, test.source, "${"+test.template+".vmid}"),
					set(test.guest, "linked_clone", true),
					set(test.guest, "replace", "auto"),
				}, Want: want},
			}
		}
		t.Run(name+" on a shared storage", func(t *testing.T) {
			replay(t, history{Version: "9.2", Storage: "ceph", Steps: steps(succeeded)})
		})
		t.Run(name+" on a storage without linked clones", func(t *testing.T) {
			replay(t, history{Version: "9.2", Storage: test.unlinkable, Steps: steps(refused + "The new template's storage does not support linked clones")})
		})
		for remedy, follow := range map[string]edit{"node": set(test.guest, "node", "pve1"), "full clone": {Of: test.guest, Path: "linked_clone"}} {
			t.Run(name+" with "+remedy, func(t *testing.T) {
				all := steps(refused + "A linked clone has to be on the new template's node")
				replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: append(all, step{Edits: []edit{follow}, Want: succeeded})})
			})
		}
	}
}

func TestRemovedTemplateKeepsItsLinkedClone(t *testing.T) {
	const template, clone = "proxmox_container.t", "proxmox_container.d"
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: template, Value: container("t")},
			set(template, "as_template", true),
			{Of: clone, Value: `{"hostname":"d","root_volume":{"size_gib":1},"linked_clone":true,"clone_from":"${proxmox_container.t.vmid}"}`},
		}, Want: succeeded},
		{Edits: []edit{{Of: clone, Path: "clone_from"}, {Of: template}}, Want: refused + "Cannot destroy template: this plan keeps a linked clone of it"},
	}})
}
