package container_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// backupOfSource backs up container 9100, and returns the backup's ID.
func backupOfSource(t *testing.T, lab *protocol.Lab) string {
	t.Helper()
	do(t, lab, "POST", "/nodes/pve1/vzdump", "vmid", "9100", "storage", "local")
	var found []struct{ VolID string }
	protocol.Must(t, lab.Hand.List(t.Context(), "/nodes/pve1/storage/local/content", byhand.Params{"content": "backup", "vmid": 9100}, &found))
	return found[0].VolID
}

func TestCloneIsCheckedAgainstItsSourceAndNode(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	original(t, lab, 9100, nil)
	original(t, lab, 9101, byhand.Params{"unprivileged": 0})
	original(t, lab, 9102, nil)
	do(t, lab, "PUT", "/nodes/pve1/lxc/9102/config", "mp1", "/srv,mp=/srv")
	do(t, lab, "PUT", "/storage/local-lvm", "nodes", "pve1,pve2")
	do(t, lab, "PUT", "/storage/local-zfs", "nodes", "pve3")
	onPVE3 := cloned(object{"node": "pve3"})
	wantPlans(t, lab, lab.Manage(t, "proxmox_container"), planCases{
		"unprivileged like its source": {config: cloned(object{"unprivileged": true}), verb: protocol.Create},
		"a privileged source":          {config: cloned(object{"clone_from": 9101}), verb: protocol.Create},
		"a bind mount":                 {config: cloned(object{"clone_from": 9102}), verb: protocol.Refused, says: "mp1 mounts the node's path /srv"},
		"an unknown node":              {config: cloned(object{"node": protocol.Unknown}), verb: protocol.Create},
		"no such node":                 {config: cloned(object{"node": "pve9"}), verb: protocol.Refused, says: "There is no node pve9", omits: "storage"},
		"a node without the storage":   {config: onPVE3, verb: protocol.Refused, says: "Container 9100 cannot be cloned to pve3"},
		"a storage of both nodes":      {config: onPVE3.With(t, "root_volume.storage", "shared-nfs"), verb: protocol.Create},
		"a storage of the target only": {config: onPVE3.With(t, "root_volume.storage", "local-zfs"), verb: protocol.Refused, says: "pve1"},
		"an unknown storage":           {config: onPVE3.With(t, "root_volume.storage", protocol.Unknown), verb: protocol.Create},
	})
}

func TestCloneIsNotPlannedOnFailedReads(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	original(t, lab, 9100, nil)
	original(t, lab, 8000, nil)
	protocol.Must(t, lab.Hand.MakeContainerTemplate(t.Context(), "pve1", 8000))
	cases := planCases{
		"linked": {config: linked(object{"node": "pve2"}), unreadable: "/nodes/pve1/storage", verb: protocol.Refused, says: "list the storages of node pve1", omits: "node pve2"},
	}
	for name, path := range map[string]string{
		"guests": "/cluster/resources", "source": "/nodes/pve1/lxc/9100/(config|pending)", "status": "/nodes/pve1/lxc(/9100/status/current)?",
		"source's storages": "/nodes/pve1/storage", "target's storages": "/nodes/pve2/storage",
	} {
		cases[name] = planCase{config: cloned(object{"node": "pve2"}), unreadable: path, verb: protocol.Refused, says: "not now"}
	}
	wantPlans(t, lab, lab.Manage(t, "proxmox_container"), cases)
}

func TestRoomForACloneIsCheckedOnceItsStorageIsKnown(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	original(t, lab, 9100, byhand.Params{"rootfs": lab.DiskStorage("lvm") + ":300"})
	away := cloned(object{"node": "pve2"})
	wantPlans(t, lab, lab.Manage(t, "proxmox_container"), planCases{
		"known":                {config: away, verb: protocol.Refused, says: "has no room"},
		"unknown root_volume":  {config: away.With(t, "root_volume", protocol.Unknown), verb: protocol.Create},
		"unknown storage":      {config: away.With(t, "root_volume.storage", protocol.Unknown), verb: protocol.Create},
		"unknown linked_clone": {config: away.With(t, "linked_clone", protocol.Unknown), verb: protocol.Create},
	})
}

func TestCloneNeedsToMigrateOnlyForAnotherNode(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	original(t, lab, 9100, nil)
	lab.Restrict(t, map[string]string{"/": operatorPrivileges})
	wantPlans(t, lab, lab.Manage(t, "proxmox_container"), planCases{
		"the same": {config: cloned(object{"node": "pve1"}), verb: protocol.Create},
		"unknown":  {config: cloned(object{"node": protocol.Unknown}), verb: protocol.Create},
		"another":  {config: cloned(object{"node": "pve2"}), verb: protocol.Refused, says: "migrate the container to pve2"},
	})
}

func TestSourceThatStartsAfterThePlanIsNotCloned(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	original(t, lab, 9100, nil)
	plan := savedPlan(t, lab.Manage(t, "proxmox_container"), cloned(nil))
	do(t, lab, "POST", "/nodes/pve1/lxc/9100/status/start")
	lab.NextRun(t)
	plan.Apply(t).Errors().WantContains(t, "stop it, or convert it to a template")
	if all := vmids(t, lab); all != "[{9100}]" {
		t.Errorf("got containers %s, want only the source", all)
	}
}

func TestRestoreIsCheckedAgainstItsBackup(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	original(t, lab, 9100, nil)
	do(t, lab, "PUT", "/nodes/pve1/lxc/9100/config", "mp1", "/srv,mp=/srv")
	guest, given := lab.Manage(t, "proxmox_container"), object{"hostname": "db", "node": "pve1", "restore_from": backupOfSource(t, lab)}
	wantRefused(t, guest, given, "restore_from", "can restore a container with bind mounts or devices: mp1")

	lab.LoginAsRoot(t)
	unplaced := given.With(t, "clone_from", 9100).With(t, "node", nil).With(t, "allowed_nodes", []any{"pve1"})
	wantPlans(t, lab, guest, planCases{
		"unprivileged like its backup": {config: given.With(t, "unprivileged", true), verb: protocol.Create},
		"privileged":                   {config: given.With(t, "unprivileged", false), verb: protocol.Refused, says: "Cannot change unprivileged"},
		"a volume of the backup":       {config: given.With(t, "mount_points.mp0.path", "/data"), verb: protocol.Create},
		"with reinstall":               {config: given.With(t, "reinstall", object{}), verb: protocol.Create},
		"its clone source is gone":     {config: given.With(t, "clone_from", 9109), verb: protocol.Create},
		"on an allowed node":           {config: unplaced, verb: protocol.Create, shows: object{"node": "pve1"}},
		"a new volume without a size":  {config: given.With(t, "mount_points.mp2.path", "/new"), verb: protocol.Refused, says: "mp2 would be a new volume and needs a size"},
	})
}

func TestRestoredContainerIgnoresItsOtherSource(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1", "storage": "local-zfs"})
	original(t, lab, 9100, nil)
	guest := lab.Manage(t, "proxmox_container")
	given := cloned(object{"restore_from": backupOfSource(t, lab), "linked_clone": true, "power": "stopped"})
	apply(t, guest, given)
	if root := configOf(t, lab, 20000)["rootfs"]; !strings.HasPrefix(root, "local-zfs:") {
		t.Errorf("rootfs is %s, want it on the default storage", root)
	}
	planCase{config: given.With(t, "linked_clone", false), verb: protocol.Update}.check(t, guest)
	planCase{config: given.With(t, "clone_from", 9101), verb: protocol.Update}.check(t, guest)
	given = given.With(t, "clone_from", nil)
	wantPlans(t, lab, guest, planCases{
		"a template": {config: given.With(t, "template", newTemplate), verb: protocol.Update, says: "does not change a restored guest"},
		"SSH keys":   {config: given.With(t, "ssh_keys", []any{sshKey(1)}), verb: protocol.Update, says: keysStay},
	})
}

func TestOSTemplateOnAStorageThatTheRunCreates(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1"})
	savedPlan(t, lab.Manage(t, "proxmox_storage"), object{"name": "extra", "dir": object{"path": "/mnt/extra"}, "content": []any{"vztmpl"}})
	given := placed(object{"template": "extra:vztmpl/debian.tar.zst"})
	planCase{config: given, verb: protocol.Create, omits: "look up the template"}.check(t, lab.Manage(t, "proxmox_container"))
}

func TestCloneOfAPlannedTemplateNeedsItsPrivilege(t *testing.T) {
	t.Parallel()
	lab := templateLab(t)
	lab.Restrict(t, map[string]string{"/": operatorPrivileges, "/vms/8000": strings.ReplaceAll(operatorPrivileges, "VM.Clone", "")})
	savedPlan(t, lab.Manage(t, "proxmox_container"), golden("local-lvm", object{"vmid": 8000}))
	planCase{config: linked(nil), verb: protocol.Refused, says: "VM.Clone on /vms/8000"}.check(t, lab.Manage(t, "proxmox_container"))
}
