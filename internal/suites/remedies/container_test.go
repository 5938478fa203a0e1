package remedies

import (
	"net/http"
	"testing"
)

func TestContainer(t *testing.T) {
	t.Parallel()
	data := set("mount_points.mp0", object{"size_gib": 1, "storage": "local-zfs", "path": "/data", "backup": true})
	byID := set("mount_points.mp0", object{"volume": "local-zfs:subvol-20000-disk-1", "path": "/data", "backup": true})
	newMount := object{"size_gib": 1, "storage": "local-zfs", "path": "/data"}
	bind := do(asRoot, stopped, set("mount_points.mp0", object{"volume": "/srv", "path": "/data"}))
	clone := do(beside(container, set("as_template", true)), omit("template"), set("clone_from", 9100))
	follow(t, container, []remedy{
		{"or restore another backup", do(backedUp, loseState, omit("template"), set("unprivileged", false)), either(omit("unprivileged"))},
		{
			"To move it, remove the volume attribute",
			do(stopped, data, apply, byID, set("mount_points.mp0.storage", "local-lvm")),
			either(omit("mount_points.mp0.volume")),
		},
		{
			"A running container only detaches a mount point",
			do(replicated, data, applied("mount_points.mp0.storage", "local-lvm", "mount_points.mp0.replicate", false, "mount_points.mp0.on_removal", "destroy"), omit("mount_points")),
			either(stopped),
		},
		{
			"in an apply that does not change node yet",
			do(bind, apply, omit("mount_points"), set("node", "pve2")),
			either(do(applied("node", "pve1"), set("node", "pve2")), do(bind, applied("node", "pve1", "mount_points.mp0.shared", true), set("node", "pve2"))),
		},
		{"Set template, clone_from or restore_from", omit("template"), either(set("template", osTemplate), clone)},
		{"Set root_volume.storage, or the provider", omit("root_volume"), either(set("root_volume.storage", "local-lvm"))},
		{"Set size_gib, or set volume", do(data, omit("mount_points.mp0.size_gib")), either(data)},
		{"Set storage, or the provider", do(data, omit("mount_points.mp0.storage")), either(data)},
		{
			"cannot become a volume",
			do(bind, apply, set("mount_points.mp0", newMount)),
			either(set("mount_points", object{"mp1": newMount}), set("mount_points.mp0", object{"path": "/data"})),
		},
		{"Remove the backup attribute", do(bind, set("mount_points.mp0.backup", true)), either(bind)},
		{"or leave wait_for out", set("wait_for", "addresses"), either(set("network.net0.ipv4.method", "dhcp"), omit("wait_for"))},
		{"Remove the quota attribute", set("root_volume", object{"storage": "local-lvm", "quota": true}), either(omit("root_volume.quota"))},
		{
			"or set host_managed = false",
			set("network.net0.host_managed", true, "network.net0.ipv6.method", "auto"),
			either(set("network.net0.host_managed", false), set("network.net0.ipv6.method", "dhcp")),
		},
		{"set clone_from to the VMID of an existing container", do(clone, set("clone_from", 8000)), either(set("clone_from", 9100))},
		{"Set clone_from to a container template's vmid", set("linked_clone", true), either(clone, omit("linked_clone"))},
		{
			"Set template instead of clone_from",
			do(clone, set("reinstall.trigger", "1")),
			either(omit("reinstall"), do(omit("clone_from"), set("template", osTemplate))),
		},
		{"keeps the credentials of its source", do(clone, set("password_wo", "correct horse")), either(omit("password_wo"))},
		{"or clone another container", do(clone, set("unprivileged", false)), either(omit("unprivileged"))},
		{"Remove that volume's storage attribute", do(clone, set("linked_clone", true, "root_volume.storage", "local-lvm")), either(omit("root_volume.storage"))},
		{"so a linked clone must be on the same node", do(clone, set("linked_clone", true, "node", "pve2")), either(set("node", "pve1"))},
		{"or remove linked_clone for a full copy", do(clone, set("linked_clone", true, "node", "pve2")), either(omit("linked_clone"))},
		{
			"Set a size, or choose another storage",
			set("root_volume", object{"storage": "local-lvm", "size_gib": 0}),
			either(set("root_volume.size_gib", 4), set("root_volume.storage", "local-zfs")),
		},
		{
			"Keep size_gib = 0, or move the volume",
			do(stopped, applied("root_volume", object{"storage": "shared-nfs", "size_gib": 0}), set("root_volume.size_gib", 4)),
			either(set("root_volume.size_gib", 0), do(applied("root_volume", object{"storage": "local-zfs", "size_gib": 0}), set("root_volume.size_gib", 4))),
		},
		{"whole replication job. Set replicate = false", do(bind, replicated), either(set("mount_points.mp0.replicate", false))},
		{"to stop the container for the move", do(apply, set("root_volume.storage", "local-lvm")), either(set("reboot", "auto"), stopped)},
		{
			"Set volume to that id, or remove the attribute",
			do(data, apply, byID, set("mount_points.mp0.volume", "local-zfs:subvol-20000-disk-7")),
			either(byID, omit("mount_points.mp0.volume")),
		},
		{
			`deletes it only with power = "stopped"`,
			do(data, applied("mount_points.mp0.on_removal", "destroy"), omit("mount_points")),
			either(do(stopped, apply, destroy), do(set("reboot", "auto"), apply, destroy)),
		},
		{"Remove the slot from reinstall.keep.", do(reinstall, data, set("reinstall.keep", list{"mp0"})), either(omit("reinstall.keep"))},
		{"the provider then mounts the volume again", do(data, reinstall, byID), either(omit("mount_points.mp0.volume"))},
		{
			"Remove it from one of the two lists",
			do(data, reinstall, set("reinstall.keep", list{"mp0"}, "reinstall.erase", list{"mp0"})),
			either(omit("reinstall.keep"), omit("reinstall.erase")),
		},
		{
			"Configure ha and apply that first",
			do(reinstall, inPVE(http.MethodPost, "/cluster/ha/resources", params{"sid": 20000}), later),
			either(do(applied("ha", object{}, "reinstall.trigger", "1"), set("reinstall.trigger", "2"))),
		},
	})
}

func TestBindMountGetsAnotherDirectory(t *testing.T) {
	t.Parallel()
	const volume = "mount_points.mp0.volume"
	bind := do(asRoot, set("mount_points.mp0", object{"volume": "/srv/media", "path": "/media", "read_only": true}))
	edit := do(apply, later, set(volume, "/srv/films"))
	isMounted := do(stores("mp0", "/srv/films,mp=/media,ro=1"), waitsFor())
	for name, steps := range map[string]action{
		"restart":   do(set("reboot", "auto"), edit, announces(restarted), planSays("change of mount_points"), appliesQuietly, isMounted),
		"unknown":   do(set("reboot", "auto"), edit, withUnknown(volume, "may be restarted"), unknown(volume), apply, isMounted),
		"stopped":   do(stopped, edit, announces(), appliesQuietly, isMounted),
		"pending":   do(edit, planSays("pending"), apply, waitsFor("mp0"), isSettled, applied("reboot", "auto"), isMounted),
		"reverted":  do(edit, apply, applied(volume, "/srv/media"), waitsFor()),
		"protected": do(stopped, set("protection", true), edit, planSays("Set protection = false"), applied("protection", false), isMounted),
		"reinstall": do(set("reinstall.trigger", "1"), edit, applied("reinstall.trigger", "2"), isMounted),
		"a storage volume stays": do(stopped, applied("mount_points.mp0", object{"storage": "local-zfs", "size_gib": 1, "path": "/media"}),
			bind, cannotBeIgnored("already has another volume"), omit(volume), apply),
	} {
		t.Run(name, func(t *testing.T) { story(t, container, bind, steps, isSettled) })
	}
}
