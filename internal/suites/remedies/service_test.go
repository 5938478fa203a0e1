package remedies

import (
	"archive/tar"
	"bytes"
	"errors"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestReadiness(t *testing.T) {
	t.Parallel()
	readyURL := func(u *user) {
		set("rolling_update.ready_url", u.lab.Serve(u.t, func(http.ResponseWriter, *http.Request) {}))(u)
	}
	member := set("rolling_update.group", "web")
	follow(t, container, []remedy{
		{"use ready_url instead", do(member, set("rolling_update.ready_command", list{"true"})), either(do(omit("rolling_update.ready_command"), readyURL))},
		{
			"set hook_vmid to a VM that runs it",
			do(member, set("rolling_update.before_command", list{"true"})),
			either(do(beside(vm, awaited), set("rolling_update.hook_vmid", 20000))),
		},
	})
	follow(t, vm, []remedy{
		{
			"To check more",
			do(member, applied("reboot", "auto"), later, set("cpu.cores", 3)),
			either(do(awaited, isNotTold("To check more")), do(readyURL, isNotTold("To check more"))),
		},
		{
			"configures no address",
			set("agent.enabled", true, "wait_for", "addresses"),
			either(set("cloud_init.interfaces.net0.ipv4.method", "dhcp"), omit("wait_for")),
		},
		{
			`To keep it running, set power = "running"`,
			do(stopped, failing("resize"), set("disks.scsi0.size_gib", 20), isTold("Cannot create"), untaint, post("status/start", nil), later),
			either(do(applied("power", "running"), has("status", "running"))),
		},
		{"To keep the old disks until then", do(reinstall, isInterruptedAtTheStart), either(do(awaited, planSays("once the VM is ready")))},
	})
}

var awaited = set("agent.enabled", true, "wait_for", "agent", "timeouts", object{"create": "30s", "update": "30s"})

func muted(vmid int) action { return func(u *user) { u.lab.Faults().MuteAgent(vmid, true) } }

func TestAHookVMThatIsStillBeingClonedIsNotRejected(t *testing.T) {
	t.Parallel()
	story(t, container, set("vmid", 20050, "rolling_update.group", "web", "rolling_update.before_command", list{"true"}, "rolling_update.hook_vmid", 20000), func(u *user) {
		hook := &user{t: u.t, subject: vm, lab: u.lab, managed: u.lab.Manage(u.t, vm.resource)}
		awaited(hook)
		saved := hook.plan()
		u.lab.Restart(u.t)
		var creation sync.WaitGroup
		creation.Go(func() { saved.Apply(u.t) })
		for u.lab.Hand.Call(u.t.Context(), http.MethodGet, vm.path+"/config", nil, nil) != nil {
			time.Sleep(time.Millisecond)
		}
		planned := u.managed.Save(u.t, protocol.Step{Config: u.config})
		creation.Wait()
		u.must(planned.Planning)
		u.must(saved.Diagnostics())
	}, ends)
}

func TestAnUnrelatedNewGuestIsLeftOutWithTarget(t *testing.T) {
	t.Parallel()
	story(t, vm, apply, later, set("name", "renamed"), muted(20050), func(u *user) {
		do(replace, createFirst)(u)
		old := u.managed.Deposed
		u.another(vm, awaited, set("name", "unrelated", "vmid", 20050))
		old.Apply(u.t, nil).Errors().WantContains(u.t, "apply this resource alone, with -target")
		apply(u)
		u.must(old.Apply(u.t, nil))
	}, isSettled)
}

func TestMembersThatAreReplacedTogether(t *testing.T) {
	t.Parallel()
	member, next := do(replaceable, set("rolling_update.group", "web")), set("template", 9001)
	for _, way := range either(set("reinstall", object{}), set("rolling_update.allow_replace", true)) {
		story(t, vm, member, apply, next, func(u *user) {
			peer := u.another(vm, member, set("name", "peer"))
			do(later, next)(peer)
			u.planAfter(peer).Planning.Errors().WantContains(u.t, "replacements cannot take turns")
			way(peer)
			way(u)
			u.must(u.planAfter(peer).Planning)
			ends(peer)
		}, ends)
	}
}

func TestPlacement(t *testing.T) {
	t.Parallel()
	balanced := inPVE(http.MethodPut, "/cluster/options", params{"crs": "ha=dynamic,ha-auto-rebalance=1"})
	offline := func(u *user) { protocol.Must(u.t, u.lab.Faults().NodeOffline("pve3")) }
	maintained := func(on bool) action {
		return do(func(u *user) { protocol.Must(u.t, u.lab.Faults().NodeMaintenance("pve3", on)) }, later)
	}
	first := post("/storage", params{"storage": "first", "type": "lvmthin", "vgname": "vg1", "thinpool": "thin", "content": "images", "nodes": "pve1"})
	follow(t, vm, []remedy{
		{
			"Set ha.auto_rebalance to false",
			do(balanced, set("node", "pve1", "ha", object{})),
			either(set("ha.auto_rebalance", false), set("ha.auto_rebalance", true)),
		},
		{"and should stay there", do(apply, offline, set("node", "pve3")), either(set("node", "pve1"), set("allowed_nodes", list{"pve1", "pve3"}))},
		{
			"to one of that node's storages",
			do(first, beside(template, set("disks.scsi0.storage", "first")), set("template", 9100, "node", "pve2")),
			either(set("storage", "local-lvm")),
		},
		{
			"Put the template on a shared storage",
			do(beside(template, set("cdrom.ide0.volume_id", installer)), set("node", "pve2"), reinstall, set("template", 9100)),
			either(set("template", 9000)),
		},
		{
			"apply what template depends on",
			do(beside(template), applied("template", 9100), inPVE(http.MethodDelete, template.path, nil), later, unknown("template"), replace),
			either(do(beside(template), replace, isNotTold("find no template"), replace)),
		},
		{
			"Use a source on the same node, or a disk image",
			do(post("/nodes/pve2/qemu", params{"vmid": 500, "scsi0": "shared-nfs:1,format=raw"}), set("disks.scsi1.import_from", "shared-nfs:500/vm-500-disk-0.raw")),
			either(set("node", "pve2"), set("disks.scsi1.import_from", cloudImage)),
		},
		{
			"an image has to be on the VM's own node",
			do(beside(image, source("a.raw", rawDisk())), set("node", "pve2", "disks.scsi1.import_from", "local:import/a.raw")),
			either(beside(image, source("a.raw", rawDisk()), set("node", "pve2"))),
		},
	})
	story(t, vm, applied("ha", object{}), later, set("node", "pve3"), func(u *user) {
		saved := u.plan()
		maintained(true)(u)
		u.finish(saved).WantContains(u.t, "node-maintenance disable pve3")
	}, maintained(false), ends, has("node", "pve3"))
	spread := set("anti_affinity", "web", "placement", "spread", "allowed_nodes", list{"pve1", "pve2"}, "power", "stopped")
	story(t, vm, spread, applied("allowed_nodes", list{"pve1"}), spread, apply, func(u *user) {
		peer := u.another(vm, spread, applied("name", "peer", "allowed_nodes", list{"pve1"}), spread)
		u.planAfter(peer).Planning.WantContains(u.t, "or change its node or allowed_nodes")
	}, set("allowed_nodes", list{"pve2"}), ends, has("node", "pve2"))
}

func TestTemplatesWithClones(t *testing.T) {
	t.Parallel()
	linked := do(stopped, set("name", "clone", "template", 9100, "linked_clone", true))
	follow(t, template, []remedy{
		{
			"remove or change the template's vmid",
			do(applied("vmid", 9100), set("disks.scsi0.size_gib", 2)),
			either(do(omit("vmid"), apply, has("vmid", "9101")), set("vmid", 9101)),
		},
		{
			"To build the template again on that storage",
			do(provide("defaults.storage", "local-lvm"), omit("disks.scsi0.storage"), apply, set("storage", "local-zfs")),
			either(do(replace, apply, beside(vm, linked, applied("template", 9101), has("devices.scsi0", "local-zfs:")))),
		},
		{"or remove the node attribute", do(apply, beside(vm, linked), set("node", "pve2")), either(set("node", "pve1"), omit("node"))},
	})
	story(t, template, apply, func(u *user) {
		clone := u.another(vm, linked)
		do(set("node", "pve2"), planSays("set that node and another vmid"), set("vmid", 9101))(u)
		destroy(clone)
	}, ends, has("node", "pve2"), turnsTo(vm), linked, set("template", 9101, "node", "pve2"), ends)
	story(t, template, apply, func(u *user) {
		clone := u.another(vm, linked, set("reinstall", object{}))
		do(set("disks.scsi0.size_gib", 2), isTold("create_before_destroy = true } on the template"))(u)
		createFirst(u)
		do(set("template", 9101), ends)(clone)
	}, destroyDeposed, isSettled)
	story(t, vm, func(u *user) {
		base := u.another(template)
		do(replaceable, applied("name", "clone", "template", 9100), unknown("template"))(u)
		set("disks.scsi0.size_gib", 2)(base)
		if saved := u.planAfter(base); saved.Verb != protocol.Replace {
			u.t.Errorf("the clone's plan is %s, want a replacement", saved.Verb)
		}
		apply(base)
	}, set("template", 9101), ignore("template"), isSettled)
}

func TestProxmoxVE8(t *testing.T) {
	t.Parallel()
	older := func(u *user) {
		u.lab = u.lab.StartLab(u.t, pvelab.Options{Version: "8.4", Speed: 10}, "full", object{"vmid_range": object{"first": 20000, "last": 20099}, "defaults": object{"node": "pve1"}})
		loseState(u)
	}
	group := post("/cluster/ha/groups", params{"group": "second", "nodes": "pve1,pve2:2"})
	story(t, vm, older, group, applied("node", "pve1"), set("ha.group", "second"), planSays("Add the preferred nodes to allowed_nodes"),
		applied("allowed_nodes", list{"pve1", "pve2"}), later, later, has("node", "pve2"), isSettled)
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	files := fstest.MapFS{"a.ovf": {Data: []byte("<Envelope/>")}, "disk1.vmdk": {Data: beginning("KDMV" + strings.Repeat("\x00", 10) + "\x20")}}
	protocol.Must(t, errors.Join(w.AddFS(files), w.Close()))
	ova := source("a.ova", archive.Bytes())
	story(t, vm, older, apply, beside(image, ova), set("disks.scsi1.import_from", "local:import/a.ova/disk1.vmdk"), planSays("extracts it from the OVA"),
		beside(image, ova, set("compression", "tar", "file_name", "a.vmdk")), set("disks.scsi1.import_from", "local:import/a.vmdk"), ends)
}
