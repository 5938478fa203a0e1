package remedies

import (
	"net/http"
	"testing"
)

// guest is a kind of guest with a data disk: its slot, its attribute, and a value for that.
type guest struct {
	subject
	slot, disk string
	data       object
}

func eachGuest(t *testing.T, test func(*testing.T, guest)) {
	t.Helper()
	for _, g := range []guest{
		{vm, "scsi1", `disks["scsi1"]`, object{"size_gib": 2, "storage": "local-zfs"}},
		{container, "mp0", `mount_points["mp0"]`, object{"size_gib": 2, "storage": "local-zfs", "path": "/data", "backup": true}},
	} {
		t.Run(g.resource, func(t *testing.T) {
			t.Parallel()
			test(t, g)
		})
	}
}

var (
	stopped    = set("power", "stopped")
	replicated = set("replication.pve2", object{})
	unmarked   = configured(params{"description": "mine"})
	snapshot   = inPVE(http.MethodPost, "snapshot", params{"snapname": "before"})
)

func TestGuests(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		withData, size, onRemoval := set(g.disk, g.data), g.disk+".size_gib", g.disk+".on_removal"
		follow(t, g.subject, []remedy{
			{"choose a VMID within it, or omit vmid", set("vmid", 500), either(set("vmid", 20005), omit("vmid"))},
			{"does not take that guest over", do(applied("vmid", 20000), unmarked, loseState), either(set("vmid", 20001), imports("adopt:20000"))},
			{"Choose another vmid, or omit it", do(beside(g.subject, g.named("other")), set("vmid", 20000)), either(set("vmid", 20001))},
			{"import it with the id", do(apply, later, loseState), either(imports("20000"))},
			{"Add that node to allowed_nodes", set("node", "pve1", "allowed_nodes", list{"pve2"}), either(set("allowed_nodes", list{"pve1", "pve2"}))},
			{`Set placement = "spread" and allowed_nodes`, set("anti_affinity", "web"), either(set("placement", "spread", "allowed_nodes", list{"pve1", "pve2"}))},
			{"set protection = false and apply that first", do(applied("protection", true), replace), either(do(applied("protection", false), replace))},
			{
				"hold back what replaces the guest",
				do(replaceable, applied("protection", true, "vmid", 20000), set("protection", false, "vmid", 20001)),
				either(do(applied("vmid", 20000), set("vmid", 20001)), do(ignore("vmid"), apply, ignore())),
			},
			{"with its address first, and replace it later", do(applied("protection", true), taint), either(do(untaint, applied("protection", false), replace))},
			{
				"even if protection was enabled in Proxmox VE",
				do(apply, configured(params{"protection": 1}), taint, noRefresh),
				either(do(untaint, applied("protection", false), replace)),
			},
			{"which works in the same apply, or leave", do(withData, applied("protection", true), omit(g.disk)), either(set("protection", false), withData)},
			{
				"Set protection = false, which works in the same apply.",
				do(applied("protection", true, "reinstall.trigger", "1"), set("reinstall.trigger", "2")),
				either(set("protection", false), omit("protection")),
			},
			{"A guest has lost its marker", do(apply, unmarked), either(set("restore_marker", true))},
			{"Set restore_marker = true to rewrite it", do(apply, unmarked, set("on_boot", true)), either(set("restore_marker", true))},
			{"Set restore_marker = true on a VM or container", do(apply, unmarked, replace), either(do(applied("restore_marker", true), replace))},
			{"Apply the move or import first", do(apply, unmarked, imports("adopt:20000"), replace), either(do(apply, replace))},
			{
				"set on_destroy = { purge = true } and apply",
				do(apply, inPVE(http.MethodPost, "/cluster/ha/resources", params{"sid": 20000}), later, replace),
				either(do(applied("on_destroy.purge", true), destroy)),
			},
			{
				"To delete them, remove them",
				do(stopped, withData, apply, omit(g.disk), apply, replace),
				either(do(applied("on_destroy.unknown_disks", "destroy"), destroy)),
			},
			{"until you delete or reassign that disk", do(withData, apply, omit(g.disk)), either(do(applied("on_destroy.unknown_disks", "destroy"), destroy))},
			{
				`apply on_removal = "destroy" for it first`,
				do(stopped, withData, apply, omit(g.disk)),
				either(do(withData, applied(onRemoval, "destroy"), omit(g.disk), apply, destroy)),
			},
			{
				`apply on_removal = "detach" for it first`,
				do(g.onZFS(), stopped, withData, applied(onRemoval, "destroy"), snapshot, omit(g.disk)),
				either(do(withData, applied(onRemoval, "detach"), omit(g.disk)), inPVE(http.MethodDelete, "snapshot/before", nil)),
			},
			{"configure at least size_gib =", do(withData, apply, set(size, 1)), either(set(size, 2))},
			{"or list size_gib in lifecycle", do(withData, apply, grown(g.slot)), either(set(size, 20), ignore(size))},
			{"To skip that plan", do(withData, apply, grown(g.slot), set("pool", "missing"), inDestroy), either(do(refreshOnly, remove, noRefresh))},
			{"If you need that flag", do(withData, apply, grown(g.slot), remove, noRefresh), either(apply, do(refreshOnly, noRefresh))},
			{"Remove ha.state, so that HA follows", do(stopped, set("ha.state", "started")), either(omit("ha.state"), set("power", "running"))},
			{"and remove ha.group", set("ha.group", "old"), either(omit("ha.group"))},
			{
				"Move it to a ZFS storage, or set replicate = false",
				do(g.onZFS(), replicated, withData, set(g.disk+".storage", "local-lvm")),
				either(withData, set(g.disk+".replicate", false)),
			},
			{"Set those attributes, or choose another tag", set("tags", list{"tf-rolling.web"}), either(set("tags", list{"web"}, "rolling_update.group", "web"))},
			{"does not mean unset", set("cpu.cores", 0), either(omit("cpu.cores"))},
			{
				"use the reinstall attribute instead of a replacement",
				do(withData, apply, withAnotherVMID),
				either(do(omit("vmid"), applied("reinstall", object{"trigger": "1", "keep": list{g.slot}}), set("reinstall.trigger", "2"))),
			},
			{
				"To plan the replacement now, use -replace",
				do(replaceable, apply, unknown("template")),
				either(do(unknown("template"), replace), do(unknown("template"), ignore("template"))),
			},
		})
	})
}

func (g guest) named(name string) action {
	if g.resource == container.resource {
		return set("hostname", name)
	}
	return set("name", name)
}

func (g guest) onZFS() action {
	if g.resource == container.resource {
		return set("root_volume.storage", "local-zfs")
	}
	return set("storage", "local-zfs")
}

func unknown(path string) action { return func(u *user) { u.next.Unknown = []string{path} } }
