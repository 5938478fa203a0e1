package container_test

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// unlisted is a container with two mount points, of which reinstall names none.
func unlisted(extra object) object {
	config := keeping(object{"reinstall": object{}, "power": "running"})
	maps.Copy(config, extra)
	return config
}

// wantOnlyLost checks that the volumes in these slots of container 20000 are the only ones that the lab has lost.
func wantOnlyLost(t *testing.T, lab *protocol.Lab, before []pvelab.Volume, config map[string]string, slots ...string) {
	t.Helper()
	var got, want []string
	for _, volume := range lab.LostSince(before) {
		if volume.VMID == 20000 && !strings.Contains(volume.ID, "backup/") {
			got = append(got, volume.ID)
		}
	}
	for _, slot := range slots {
		volid, _, _ := strings.Cut(config[slot], ",")
		want = append(want, volid)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("lost %v, want %v", got, want)
	}
	if ids := vmids(t, lab); strings.Contains(ids, "{20001}") || strings.Contains(ids, "{20002}") {
		t.Errorf("got containers %s, want no temporary one", ids)
	}
}

// addOperatorsVolumes gives container 20000 a mount point and an unused volume that no configuration has.
func addOperatorsVolumes(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	do(t, lab, "POST", guestPath+"/status/stop")
	do(t, lab, "PUT", guestPath+"/config", "mp7", "local-zfs:1,mp=/by-hand", "mp8", "local-lvm:1,mp=/former")
	do(t, lab, "PUT", guestPath+"/config", "delete", "mp8")
	do(t, lab, "POST", guestPath+"/status/start")
}

func TestReinstallKeepsEveryVolumeButTheRoot(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]*pvelab.Fault{
		"at once":            nil,
		"moving out":         {Method: http.MethodPost, Path: guestPath + "/move_volume", Skip: 3},
		"creating":           &creatingNew,
		"moving back":        {Method: http.MethodPost, Path: holderPath + "/move_volume", Skip: 1},
		"moving unused back": {Method: http.MethodPost, Path: holderPath + "/move_volume", Skip: 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab, guest := labWithContainer(t, unlisted(nil))
			addOperatorsVolumes(t, lab)
			refresh(t, lab, guest)
			volumes, config, contents := lab.Volumes(), configOf(t, lab, 20000), lab.Contents(20000)
			if fault != nil {
				failReinstall(t, lab, guest, unlisted(nil), *fault)
			}
			run(t, guest, protocol.Step{Config: unlisted(object{"template": newTemplate})})
			wantOnlyLost(t, lab, volumes, config, "rootfs")
			contents["rootfs"] = lab.Contents(20000)["rootfs"]
			wantData(t, lab, contents)
			if after := configOf(t, lab, 20000); !strings.Contains(after["mp7"], "mp=/by-hand") || after["unused0"] == "" || statusOf(t, lab) != "running" {
				t.Errorf("the container is %s, with %v", statusOf(t, lab), after)
			}
		})
	}
}

func TestUndoneReinstallReturnsUnlistedVolumes(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, unlisted(nil))
	addOperatorsVolumes(t, lab)
	refresh(t, lab, guest)
	volumes, contents := lab.Volumes(), lab.Contents(20000)
	failReinstall(t, lab, guest, unlisted(nil), destroyingOld)
	run(t, guest, protocol.Step{Config: unlisted(nil)})
	wantOnlyLost(t, lab, volumes, nil)
	wantData(t, lab, contents)
}

func TestReinstallTreatsARemovedMountPointLikeAnyUpdate(t *testing.T) {
	t.Parallel()
	for policy, lost := range map[string][]string{"detach": {"rootfs"}, "destroy": {"rootfs", "mp1"}} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			old := unlisted(nil).With(t, "mount_points.mp1.on_removal", policy)
			lab, guest := labWithContainer(t, old)
			volumes, config := lab.Volumes(), configOf(t, lab, 20000)
			run(t, guest, protocol.Step{Config: old.With(t, "template", newTemplate).With(t, "mount_points.mp1", protocol.Omitted)})
			wantOnlyLost(t, lab, volumes, config, lost...)
			guest.State.At(t, "reinstallation").Want(t, object{"mp0": "kept", "mp1": policy + "ed"})
			if after := configOf(t, lab, 20000); after["mp1"] != "" || (after["unused0"] != "") != (policy == "detach") {
				t.Errorf("the configuration is %v", after)
			}
		})
	}
}

func TestReinstallKeepsAVolumeWhoseRemovalIsPending(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, unlisted(nil))
	bare := unlisted(object{"mount_points": nil})
	apply(t, guest, bare)
	volumes, config := lab.Volumes(), configOf(t, lab, 20000)
	config["rootfs"], _ = guest.State.Get(t, "root_volume.volume").(string)
	run(t, guest, protocol.Step{Config: bare.With(t, "template", newTemplate)})
	wantOnlyLost(t, lab, volumes, config, "rootfs")
}

func TestUnprovisionedContainerIsReinstalledWithItsData(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, unlisted(nil))
	volumes, config := lab.Volumes(), configOf(t, lab, 20000)
	failReinstall(t, lab, guest, unlisted(nil), startingNew)
	refresh(t, lab, guest)
	guest.State.Want(t, object{"provisioned": false})
	third := unlisted(object{"reinstall": object{"trigger": "again"}})
	planCase{config: third, verb: protocol.Update, says: "is reinstalled by this apply"}.check(t, guest)
	run(t, guest, protocol.Step{Config: third})
	wantOnlyLost(t, lab, volumes, config, "rootfs")
}

// Earlier releases erased every mount point that keep lacked, as erase does now.
func TestReinstallThatHasErasedAVolumeIsFinishedWithoutErase(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		at   pvelab.Fault
		says string
		lost []string
	}{
		"before the destroy": {destroyingOld, "mp1", []string{"rootfs"}},
		"after the destroy":  {creatingNew, "The volumes of mp1 were deleted with the old container", []string{"rootfs", "mp1"}},
		"after the creation": {pvelab.Fault{Method: http.MethodPost, Path: holderPath + "/move_volume"}, "", []string{"rootfs", "mp1"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab, guest := labWithContainer(t, keeping(nil))
			volumes, config := lab.Volumes(), configOf(t, lab, 20000)
			failReinstall(t, lab, guest, keeping(nil), test.at)
			step := protocol.Step{Config: keeping(object{"template": newTemplate}).With(t, "reinstall.erase", nil)}
			saved := guest.Run(t, step)
			if failed := saved.Diagnostics().Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			if len(test.lost) > 1 {
				saved.Planning.WantContains(t, test.says)
			}
			guest.WantSettled(t, step)
			wantOnlyLost(t, lab, volumes, config, test.lost...)
		})
	}
}

func TestReinstallRejectsAnArchiveWithoutASystem(t *testing.T) {
	t.Parallel()
	const archive = "local:vztmpl/nosystem-1.tar.gz"
	for name, old := range map[string]object{"with a holder": unlisted(nil), "with only a trial": unlisted(object{"mount_points": nil})} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab, guest := labWithContainer(t, old)
			protocol.Must(t, lab.RenameFile("pve1", newTemplate, "nosystem-1.tar.gz"))
			volumes, changes := lab.Volumes(), len(lab.PowerChanges())
			next := old.With(t, "template", archive)
			guest.Run(t, protocol.Step{Config: next}).Applying.Errors().WantContains(t, "no operating system was found in "+archive, `os_type = "unmanaged"`)
			wantOnlyLost(t, lab, volumes, nil)
			if len(lab.PowerChanges()) != changes {
				t.Errorf("the power has changed: %v", lab.PowerChanges()[changes:])
			}
			guest.WantSettled(t, protocol.Step{Config: old})
			run(t, guest, protocol.Step{Config: next.With(t, "os_type", "unmanaged")})
		})
	}
}

func TestHolderWithoutASystemIsNotTrusted(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, unlisted(nil))
	protocol.Must(t, lab.RenameFile("pve1", newTemplate, "nosystem-1.tar.gz"))
	volumes, next := lab.Volumes(), protocol.Step{Config: unlisted(object{"template": "local:vztmpl/nosystem-1.tar.gz"})}
	accept := rejectCalls(t, lab, http.MethodDelete, holderPath)
	guest.Run(t, next).Applying.Errors().WantContains(t, "no operating system", "not now")
	accept()
	guest.Run(t, next).Applying.Errors().WantContains(t, "no operating system")
	wantOnlyLost(t, lab, volumes, nil)
}

func TestReinstallAcceptsAnOCIImageWithoutASystem(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, unlisted(nil))
	do(t, lab, "POST", "/nodes/pve1/storage/local/oci-registry-pull", "reference", "docker.io/library/app:1")
	run(t, guest, protocol.Step{Config: unlisted(object{"template": "local:vztmpl/app_1.tar"})})
	if system := configOf(t, lab, 20000)["ostype"]; system != "unmanaged" {
		t.Errorf("the OS type is %q, want unmanaged", system)
	}
}
