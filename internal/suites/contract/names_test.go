package contract

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
)

const wideID = "Our_ID-9-"

// wideNames gives the subjects names that use all that their formats allow.
var wideNames = map[string]o{
	"vm": {"name": "9.Our-VM", "tags": []any{"_our+tag.-"}, "pool": oddPool}, "container": {"hostname": "9.Our-CT"}, "template": {"name": "9.Our-Template"},
	"snapshot": {"name": wideID}, "volume": {"storage": oddStorage}, "image": {"storage": oddStorage, "file_name": "_Our..Image-.ISO"},
	"group": {"name": "-Our..Group."}, "role": {"name": ".Our..Role-"}, "realm": {"name": "Our..Realm."}, "pool": {"name": "Odd.Pool_-9/A../Our.."},
	"user": {"user_id": `Ö..u+r%41#?&=\'"!x@y@pve`}, "user_token": {"user_id": oddUser, "name": "Our..Token."},
	"acl":     {"principal": oddUser, "role": "-Odd..Role.", "path": "/storage/" + oddStorage},
	"storage": {"name": "Our..Store_-9"}, "backup_job": {"id": wideID}, "ceph_pool": {"name": "_Our..Pool."},
	"zfs_pool": {"name": "Our..Pool_-9"}, "ceph_fs": {"name": "_Our..FS."}, "ceph_mds": {"name": "Our--MDS-9"},
	"ha_rule": {"name": wideID}, "ha_group": {"name": wideID}, "metric_server": {"name": wideID}, "notification_target": {"name": wideID},
	"notification_matcher": {"name": wideID}, "pci_mapping": {"name": wideID}, "usb_mapping": {"name": wideID}, "directory_mapping": {"name": wideID},
	"sdn_zone": {"name": "OurZone9"}, "sdn_vnet": {"name": "OurVNet9"}, "sdn_controller": {"name": "Our_Ctl-9"},
	"sdn_fabric": {"name": "9-Our--F"}, "cpu_model": {"name": wideID},
}

// TestEveryResourceAmongStrangers takes each resource, with a wide name, through its life in a
// cluster that is full of other people's odd objects.
func TestEveryResourceAmongStrangers(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	subjects, _ := generate(t)
	for _, in := range slices.DeleteFunc(subjects, func(in *subject) bool { return in.variant != "" }) {
		t.Run(in.kind, func(t *testing.T) {
			t.Parallel()
			in := in.as("", wideNames[in.kind])
			steps := []setup{strangers}
			if in.prepare != nil {
				steps = append(steps, in.prepare)
			}
			in.prepare = all(steps...)
			w := stand{drive: overProtocol, server: protocol.New(t, provider.New("test")())}.newWorld(t, in)
			before, edited := w.facts, in.config
			if len(in.edits) != 0 {
				edited = in.edits[0].apply(t, in.config, 1)
			}
			for _, step := range []protocol.Step{{Config: in.config}, {Config: edited}, {Config: edited, Replace: true}, {}} {
				r := w.play(t, step, false)
				if refusal := r.refusal(); refusal != "" {
					t.Fatalf("%s: %s", r.Verb, refusal)
				}
				for _, fault := range r.judgeNextPlan() {
					t.Errorf("%s: %s", r.Verb, fault)
				}
				if said := r.Diagnostics(); said.Contains("no request was sent") || said.Contains("not a valid PVE API response") {
					t.Errorf("%s: %s", r.Verb, said)
				}
			}
			keepsSettings := in.kind == "node_settings" || in.kind == "apt_repository" // As their documentation says.
			if left := w.facts.since(before); len(left) != 0 && !keepsSettings {
				t.Errorf("the cluster is not as before: %v", left)
			}
		})
	}
}

func amongStrangers(t *testing.T, version string) *protocol.Lab {
	s := stand{drive: overProtocol, server: protocol.New(t, provider.New("test")())}
	return s.newWorld(t, &subject{kind: "vm", version: version, root: true, prepare: strangers}).lab
}

// TestStrangersCanBeListedAndImported also shows that the validators accept what PVE has.
func TestStrangersCanBeListedAndImported(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	usual := amongStrangers(t, "9.2")
	labs := map[string]*protocol.Lab{"proxmox_ha_group": amongStrangers(t, "8.4"), "proxmox_pool_vnet": amongStrangers(t, "9.3")}
	put("/pools", "poolid="+oddPool, "network=vnet/OddZone9/OddVNet9")(t, labs["proxmox_pool_vnet"])
	// These list only what has the provider's marker, or have no name of their own.
	withoutStrangers := strings.Fields("vm container volume seed_iso firewall certificate")
	for _, name := range slices.Sorted(maps.Keys(usual.Schemas.ListResourceSchemas)) {
		lab := cmp.Or(labs[name], usual)
		found, diagnostics := lab.List(t, name, nil, 0, true)
		if len(diagnostics) != 0 {
			t.Errorf("list %s: %s", name, diagnostics)
		}
		isOdd := func(each protocol.Listed) bool {
			return strings.Contains(fmt.Sprint(each.Name, each.Identity), "Odd") || strings.Contains(each.Name, "999999999")
		}
		if !slices.ContainsFunc(found, isOdd) && !slices.Contains(withoutStrangers, strings.TrimPrefix(name, "proxmox_")) {
			t.Errorf("%s lists no odd object: add one to strangers", name)
		}
		for _, each := range found {
			if !slices.Contains(withoutStrangers, strings.TrimPrefix(name, "proxmox_")) {
				wantImportable(t, lab, name, each)
			}
		}
	}
}

func TestAnInvalidImportIDIsNamedAsSuch(t *testing.T) {
	t.Parallel()
	server := protocol.New(t, provider.New("test")())
	for name, id := range map[string]string{"proxmox_pool": "no pool", "proxmox_user": "alice", "proxmox_pool_storage": "web"} {
		_, diagnostics := server.Import(t, name, id, nil)
		diagnostics.Errors().Single(t, "Invalid import id for "+name, id)
	}
}

func wantImportable(t *testing.T, lab *protocol.Lab, name string, listed protocol.Listed) {
	t.Helper()
	lab.NextRun(t)
	imported, diagnostics := lab.Import(t, name, "", listed.Identity)
	if imported == nil || imported.State == nil {
		t.Errorf("import %s %s: %s", name, listed.Name, diagnostics)
		return
	}
	if plan := imported.Save(t, protocol.Step{Config: imported.Generated(t)}); plan.Verb != protocol.NoOp {
		t.Errorf("%s %s: the plan after the import is %s %v: %s", name, listed.Name, plan.Verb, protocol.Differences(plan.Before, plan.After), plan.Planning)
	}
}

func TestDataSourcesAmongStrangers(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	lab := amongStrangers(t, "9.2")
	agentVM(20000)(t, lab)
	arguments := map[string]o{
		"vm": {"vmid": 999999999}, "container": {"vmid": 100}, "template": {"vmid": 9000}, "storage": {"name": oddStorage},
		"node": {"name": "pve1"}, "node_settings": {"node": "pve1"}, "pci_devices": {"node": "pve1"}, "firewall_log": {"vmid": 999999999},
		"guest_file": {"vmid": 20000, "path": "/etc/hostname"}, "guest_probe": {"vmid": 20000},
	}
	for name := range lab.Schemas.DataSourceSchemas {
		config := o{}
		maps.Copy(config, arguments[strings.TrimPrefix(name, "proxmox_")])
		if _, diagnostics := lab.ReadDataSource(t, name, config); len(diagnostics) != 0 {
			t.Errorf("%s: %s", name, diagnostics)
		}
	}
	if backups, _ := lab.ReadDataSource(t, "proxmox_backups", o{"vmid": 20000}); len(backups.At(t, "latest")) != 0 {
		t.Errorf("the VM has no backup, but the latest is %v", backups["latest"])
	}
}

// TestVolumeAmongStrangers checks that other people's snapshots block a volume only if they have it.
func TestVolumeAmongStrangers(t *testing.T) {
	t.Parallel()
	lab := amongStrangers(t, "9.2")
	volume, vm := lab.Manage(t, "proxmox_volume"), lab.Manage(t, "proxmox_vm")
	run := func(r *protocol.Resource, step protocol.Step) {
		t.Helper()
		if failed := r.Run(t, step).Diagnostics().Errors(); len(failed) != 0 {
			t.Fatal(failed)
		}
	}
	run(volume, protocol.Step{Config: o{"name": "data", "storage": "local-lvm", "size_gib": 1}})
	volid := fmt.Sprint(volume.State["volume_id"])
	config := o{"name": "db", "template": 9000, "disks": o{"scsi1": o{"volume": volid}}}
	run(vm, protocol.Step{Config: config})
	run(vm, protocol.Step{Config: config, Replace: true})
	vm.WantSettled(t, protocol.Step{Config: config})
	run(vm, protocol.Step{})

	const other = "/nodes/pve1/qemu/102"
	all(post("/nodes/pve1/qemu", "vmid=102", "scsi0="+volid), post(other+"/snapshot", "snapname=With_It-"), put(other+"/config", "delete=scsi0"))(t, lab)
	volume.Run(t, protocol.Step{}).Diagnostics().Errors().WantContains(t, "snapshot With_It-")
	call("DELETE", other+"/snapshot/With_It-")(t, lab)
	run(volume, protocol.Step{})
	if left := fmt.Sprint(lab.Volumes()); strings.Contains(left, volid) {
		t.Errorf("%s still exists: %s", volid, left)
	}
}

func TestFileWithAnOddNameIsDestroyed(t *testing.T) {
	t.Parallel()
	lab := amongStrangers(t, "9.2")
	isOdd := func(file map[string]any) bool { return strings.HasSuffix(plain(file["volid"]), "%41#?.ISO") }
	files := func() []map[string]any { return list(get(t, lab, "/nodes/pve1/storage/local/content")) }
	before := files()
	image, diagnostics := lab.Import(t, "proxmox_image", "", o{"node": "pve1", "volume_id": before[slices.IndexFunc(before, isOdd)]["volid"]})
	if image == nil {
		t.Fatal(diagnostics)
	}
	diagnostics = image.Run(t, protocol.Step{}).Diagnostics()
	if after := files(); len(after) != len(before)-1 || slices.ContainsFunc(after, isOdd) {
		t.Errorf("the storage has %v: %s", after, diagnostics)
	}
}

func TestNameThatCannotBeAddressedIsNotCreated(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", nil)
	for name, config := range map[string]o{
		"proxmox_group": {"name": "."}, "proxmox_role": {"name": "..", "privileges": []any{"VM.Audit"}},
		"proxmox_backup_job": {"id": "1st", "schedule": "02:00", "storage": "local", "guests": []any{9000}},
	} {
		lab.Manage(t, name).Save(t, protocol.Step{Config: config}).Planning.Errors().WantContains(t, "must be a ")
	}
}
