package container_test

import (
	"maps"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const isRestoredBy = "is restored from a backup by this apply"

// recovery is container 20000, whose volumes have all been written since its backup. The backup has rootfs and mp0.
type recovery struct {
	lab    *protocol.Lab
	guest  *protocol.Resource
	config object
	// backup is the latest of its backups.
	backup  string
	backups int
	// saved are the volumes at the time of the backup, and volumes, values and contents the container before its restore.
	saved, volumes   []pvelab.Volume
	savedValues      map[string]string
	values, contents map[string]string
}

func recoverable(extra object) object {
	config := keeping(object{"reinstall": nil, "power": "running", "tags": []any{"db"}, "cpu": object{"cores": 1}})
	maps.Copy(config, extra)
	return config
}

func newRecovery(t *testing.T, lab *protocol.Lab, config object) *recovery {
	t.Helper()
	r := &recovery{lab: lab, guest: lab.Manage(t, "proxmox_container"), config: config}
	apply(t, r.guest, config)
	r.backUp(t)
	r.write(t)
	return r
}

func (r *recovery) backUp(t *testing.T) {
	t.Helper()
	r.backups++
	do(t, r.lab, "POST", "/nodes/pve1/vzdump", "vmid", "20000", "storage", "local", "mode", "snapshot")
	// Two backups of the same second would have the same name.
	const prefix = "vzdump-lxc-20000-2020_01_0"
	file := prefix + strconv.Itoa(r.backups) + "-00_00_00.tar"
	for _, volume := range r.lab.Volumes() {
		if volume.Content == "backup" && !strings.Contains(volume.ID, prefix) {
			protocol.Must(t, r.lab.RenameBackup("pve1", volume.ID, file))
		}
	}
	r.backup = "local:backup/" + file
	r.saved, r.savedValues = r.lab.Volumes(), configOf(t, r.lab, 20000)
}

// write changes the data on all volumes, and notes the container as it is then.
func (r *recovery) write(t *testing.T) {
	t.Helper()
	for _, volume := range r.lab.Volumes() {
		if volume.VMID == 20000 && volume.Content != "backup" {
			protocol.Must(t, r.lab.WriteVolume("pve1", volume.ID))
		}
	}
	r.volumes, r.values, r.contents = r.lab.Volumes(), configOf(t, r.lab, 20000), r.lab.Contents(20000)
	refresh(t, r.lab, r.guest)
}

func (r *recovery) step(t *testing.T) protocol.Step {
	t.Helper()
	return protocol.Step{Config: r.config.With(t, "restore_from", r.backup).With(t, "restore_trigger", r.backup)}
}

func contentsOf(volumes []pvelab.Volume, device string) pvelab.VolumeContents {
	for _, volume := range volumes {
		if strings.HasPrefix(device+",", volume.ID+",") {
			return volume.Contents
		}
	}
	return pvelab.VolumeContents{}
}

// wantRestored checks that the container runs with the backup's data, and has kept all else.
func (r *recovery) wantRestored(t *testing.T) {
	t.Helper()
	values := configOf(t, r.lab, 20000)
	wantOnlyLost(t, r.lab, r.volumes, r.values, "rootfs", "mp0")
	for slot, want := range map[string]pvelab.VolumeContents{
		"rootfs": contentsOf(r.saved, r.savedValues["rootfs"]), "mp0": contentsOf(r.saved, r.savedValues["mp0"]), "mp1": contentsOf(r.volumes, r.values["mp1"]),
	} {
		if got := contentsOf(r.lab.Volumes(), values[slot]); got != want || got == (pvelab.VolumeContents{}) {
			t.Errorf("%s (%s) contains %v, want %v", slot, values[slot], got, want)
		}
	}
	if values["net0"] != r.values["net0"] || byhand.WithoutRecord(values["description"]) != byhand.WithoutRecord(r.values["description"]) || statusOf(t, r.lab) != "running" {
		t.Errorf("the container is %s with %v, want it running with the interface and the marker of %v", statusOf(t, r.lab), values, r.values)
	}
}

// wantUntouched checks that the container runs with its data and its settings.
func (r *recovery) wantUntouched(t *testing.T) {
	t.Helper()
	if lost := r.lab.LostSince(r.volumes); len(lost) > 0 {
		t.Errorf("lost %v", lost)
	}
	wantData(t, r.lab, r.contents)
	got, want := configOf(t, r.lab, 20000), maps.Clone(r.values)
	delete(got, "digest")
	delete(want, "digest")
	if !maps.Equal(got, want) || statusOf(t, r.lab) != "running" {
		t.Errorf("the container is %s with %v, want it running with %v", statusOf(t, r.lab), got, want)
	}
}

// fail applies the restore, and lets all such calls fail, so that they also stop an undo.
func (r *recovery) fail(t *testing.T, at pvelab.Fault) {
	t.Helper()
	at.Status, at.Text = http.StatusInternalServerError, "not now"
	accept := r.lab.InjectFault(t, at)
	r.guest.Run(t, r.step(t)).Applying.Errors().WantContains(t, "not now")
	accept()
	r.guest.State.Want(t, object{"restore_from": nil, "restore_trigger": nil, "restore_history": nil})
}

func TestRestoreInPlace(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"8.4", "9.2", "9.3"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			lab := labWithVersion(t, version)
			r := newRecovery(t, lab, recoverable(nil))
			r.config = r.config.With(t, "cpu.cores", 2).With(t, "tags", []any{"main"}).With(t, "network.net0.mac_address", "BC:24:11:00:00:07")
			apply(t, r.guest, r.config)
			do(t, lab, "PUT", guestPath+"/config", "swap", "64", "net5", "name=eth5,bridge=vmbr0")
			giveAccess(t, lab)
			access, uid := attachments(t, lab), r.guest.State["uid"]
			r.write(t)

			saved := r.guest.Run(t, r.step(t))
			if failed := saved.Diagnostics().Errors(); saved.Verb != protocol.Update || len(failed) > 0 {
				t.Fatalf("the plan is %s: %s", saved.Verb, failed)
			}
			saved.Planning.Single(t, isRestoredBy, "mp0: restored", "mp1: kept", "rootfs: restored", "mp0: local-lvm:vm-20000-disk-1")
			r.wantRestored(t)
			r.guest.WantSettled(t, r.step(t))
			r.guest.State.Want(t, object{"uid": uid, "restore_from": r.backup, "reinstallation": object{"rootfs": "restored", "mp0": "restored", "mp1": "kept"}})
			if values := configOf(t, lab, 20000); values["cores"] != "2" || values["tags"] != "main" || values["swap"] != "512" || values["net5"] != "" {
				t.Errorf("got %v, want the configured settings on top of the backup's", values)
			}
			if after := attachments(t, lab); after != access {
				t.Errorf("after:\n%s\nbefore:\n%s", after, access)
			}
			apply(t, r.guest, nil)
		})
	}
}

func TestRestoreReportsTheInheritedValuesOfTheBackup(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"report_inherited_values": true})
	r := newRecovery(t, lab, recoverable(object{"hostname": nil}))
	do(t, lab, "PUT", guestPath+"/config", "swap", "64", "hostname", "renamed", "onboot", "1")
	r.write(t)
	run(t, r.guest, r.step(t))
	r.wantRestored(t)
}

func TestRestoreKeepsWhatTheBackupLacks(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	r := newRecovery(t, lab, recoverable(nil))
	r.config = r.config.With(t, "mount_points.mp2", data(object{"path": "/later"})).With(t, "network.net1", object{"bridge": "vmbr0"}).With(t, "mount_points.mp0.size_gib", 2)
	run(t, r.guest, protocol.Step{Config: r.config})
	addOperatorsVolumes(t, lab)
	r.write(t)
	run(t, r.guest, r.step(t))
	r.wantRestored(t)
	values := configOf(t, lab, 20000)
	if values["net1"] != r.values["net1"] || values["mp2"] == "" || values["mp7"] == "" || values["unused0"] == "" || !strings.Contains(values["mp0"], "size=2G") {
		t.Errorf("got %v, before %v", values, r.values)
	}
}

func TestRestoreBringsBackADeletedMountPoint(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	r := newRecovery(t, lab, recoverable(object{"power": "stopped"}))
	do(t, lab, "PUT", guestPath+"/config", "delete", "mp0")
	do(t, lab, "PUT", guestPath+"/config", "delete", "unused0,net0")
	r.config = r.config.With(t, "mount_points.mp0", protocol.Omitted).With(t, "network", nil)
	run(t, r.guest, protocol.Step{Config: r.config})
	run(t, r.guest, r.step(t))
	if got := contentsOf(lab.Volumes(), configOf(t, lab, 20000)["mp0"]); got != contentsOf(r.saved, r.savedValues["mp0"]) || statusOf(t, lab) != "stopped" {
		t.Errorf("the container is %s, and mp0 contains %v", statusOf(t, lab), got)
	}
}

func TestRestoreTreatsARemovedMountPointLikeAnyUpdate(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"detach", "destroy"} {
		lab := labWithVersion(t, "9.2")
		r := newRecovery(t, lab, recoverable(nil).With(t, "mount_points.mp0.on_removal", policy))
		r.config = r.config.With(t, "mount_points.mp0", protocol.Omitted)
		run(t, r.guest, r.step(t))
		if values := configOf(t, lab, 20000); values["mp0"] != "" || (values["unused0"] != "") != (policy == "detach") {
			t.Errorf("%s: the configuration is %v", policy, values)
		}
	}
}

func TestRestoreLeavesAnotherGuestsVolumeAlone(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	theirs := foreignVolumes(t, lab, "local-lvm")[0]
	r := newRecovery(t, lab, recoverable(nil).With(t, "mount_points.mp2", object{"volume": theirs, "path": "/a", "backup": true}))
	saved := r.guest.Run(t, r.step(t))
	saved.Planning.WantContains(t, "A mounted volume is not restored", "mp2: kept")
	if failed := saved.Applying.Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	r.wantRestored(t)
	r.guest.WantSettled(t, r.step(t))
	if values := configOf(t, lab, 20000); !strings.HasPrefix(values["mp2"], theirs) || values["unused0"] != "" {
		t.Errorf("got %v, want %s in mp2, and no copy", values, theirs)
	}
}

func TestTrialOfABackupIsNoSecondGuest(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	r := newRecovery(t, lab, recoverable(object{"protection": true, "on_boot": true}))
	r.config = r.config.With(t, "protection", false)
	plan := savedPlan(t, r.guest, r.step(t).Config)
	emptying := holdResponse(t, lab, http.MethodGet, holderPath+"/pending")
	applied := make(chan protocol.Diagnostics, 1)
	go func() { applied <- plan.Apply(t) }()
	protocol.Must(t, lab.Faults().Reached(t.Context(), emptying))
	uid, _ := r.guest.State["uid"].(string)
	trial := configOf(t, lab, 20001)
	if trial["onboot"] == "1" || trial["protection"] == "1" || trial["net0"] == r.values["net0"] || trial["mp1"] != "" || strings.Contains(trial["description"], "-uid="+uid) {
		t.Errorf("the trial has %v", trial)
	}
	r.wantUntouched(t)
	lab.Faults().Release(emptying)
	if failed := (<-applied).Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	r.wantRestored(t)
}

func TestRestoreWithoutRoomNamesReplace(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	r := newRecovery(t, lab, recoverable(object{"vmid": 20000, "root_volume": object{"storage": lab.DiskStorage("lvm"), "size_gib": 300}}))
	saved := r.guest.Run(t, r.step(t))
	saved.Planning.Warnings().WantContains(t, "A restore in place has no room", "-replace")
	saved.Applying.Errors().WantContains(t, "the container was not changed", "-replace")
	r.wantUntouched(t)
	step := r.step(t)
	step.Replace = true
	if failed := r.guest.Run(t, step).Diagnostics().Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	r.guest.WantSettled(t, r.step(t))
}

func TestRestoreRejectsWhatItWouldLose(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	r := newRecovery(t, lab, recoverable(nil))
	config := r.step(t).Config
	do(t, lab, "POST", guestPath+"/snapshot", "snapname", "before")
	wantRefused(t, r.guest, config, "restore_from", "Cannot restore the container: it has snapshots")
	wantRefused(t, r.guest, config, "restore_from", "terraform taint")
	do(t, lab, "DELETE", guestPath+"/snapshot/before")
	protocol.Must(t, lab.SetLXCLines(20000, "lxc.idmap: u 0 200000 65536"))
	wantRefused(t, r.guest, config, "restore_from", "its raw lxc.* lines would be lost")
	protocol.Must(t, lab.SetLXCLines(20000))
	run(t, r.guest, r.step(t))
	r.wantRestored(t)
}

func TestRestoreRunsNoSetupScriptAndNoReinstall(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	config := recoverable(object{"setup": object{"script": "true"}, "reinstall": object{"erase": []any{"mp1"}}})
	r := newRecovery(t, lab, config.With(t, "network.net0.ipv4", object{"method": "dhcp"}))
	r.config = r.config.With(t, "template", newTemplate)
	saved := r.guest.Run(t, r.step(t))
	saved.Planning.WantContains(t, "The container is not reinstalled by this apply")
	r.guest.WantSettled(t, r.step(t))
	r.wantRestored(t)
	if runs := lab.SetupRuns(); len(runs) != 1 {
		t.Errorf("the script has run %d times, want once", len(runs))
	}
}
