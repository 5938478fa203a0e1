package guests_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestFirstConfiguredTagsWarnOfOneAddedAfterThePlan(t *testing.T) {
	t.Parallel()
	onEachStoppedGuest(t, nil, func(t *testing.T, g stoppedGuest) {
		plan, said := g.Plan(t, g.config.With(t, "tags", []any{"web"}))
		if plan == nil {
			t.Fatal(said)
		}
		g.edit(t, byhand.Params{"tags": "legal-hold;web"})
		plan.Apply(t).Warnings().Single(t, "had the tags legal-hold.")
		if tags := configOf(t, g.lab, 20000)["tags"]; tags != "web" {
			t.Errorf("the tags are %q, want the configured one", tags)
		}
	})
}

func TestUnfinishedGuestIsStoppedOnlyIfThePlanSawItRun(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"VM", "container"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				creation := interruptedCreations(t)[kind]
				lab, guest, release := creation.begin(t)
				release()
				step := protocol.Step{Config: creation.wrong}
				wantFailedStatusReported(t, lab, guest.Save(t, step))

				lab.NextRun(t)
				plan := guest.Save(t, step)
				protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, apiPathOf(t, lab, 20000)+"/status/start", nil))
				plan.Apply(t).Errors().Single(t, "it was stopped, and is running now")
				wantStatus(t, lab, 20000, "running")

				converge(t, guest, step.Config)
				wantStatus(t, lab, 20000, "stopped")
			})
		})
	}
}

func TestContainersVolumeStaysIfItsPowerCannotBeRead(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		const resource = "proxmox_container"
		lab := leftoversLab(t, resource)
		container := lab.Manage(t, resource)
		applyAnew(t, lab, container, withVolume(resource, "local-lvm"))
		lab.NextRun(t)
		wantFailedStatusReported(t, lab, container.Save(t, protocol.Step{Config: withVolume(resource, "local-zfs")}))
		if moved := volumesIn(t, lab, "local-zfs"); len(moved) > 0 {
			t.Errorf("the apply created %v", moved)
		}
	})
}

// wantFailedStatusReported applies a plan while the guest's status cannot be read, which is no change of its power.
func wantFailedStatusReported(t *testing.T, lab *protocol.Lab, plan *protocol.Saved) {
	t.Helper()
	removeFault := lab.InjectFault(t, brokenRead(".*/20000/status/current"))
	defer removeFault()
	plan.Apply(t).Errors().Single(t, "Cannot update", "broken read")
}

// SATA disks cannot be hotplugged, so sata1 and sata2 grow while the VM is stopped. sata3 is created in its full size.
func TestOperatorsDiskIsNotTakenForOneWithAPlannedSize(t *testing.T) {
	t.Parallel()
	for name, swap := range map[string]struct{ slot, disk string }{
		"a large disk for one that has to grow":  {"sata1", "local-lvm:5"},
		"a small disk for one that has its size": {"sata3", "local-lvm:2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := leftoversLab(t, "proxmox_vm")
				vm, config := lab.Manage(t, "proxmox_vm"), protocol.Object{"name": "one", "node": "pve1", "template": 9000}
				small, large := protocol.Object{"size_gib": 1, "storage": "local-lvm"}, protocol.Object{"size_gib": 5, "storage": "local-lvm"}
				applyAnew(t, lab, vm, config)
				converge(t, vm, config.With(t, "disks", protocol.Object{"sata1": small, "sata2": small}))
				config = withAll(config, protocol.Object{"reboot": "auto", "disks": protocol.Object{"sata1": large, "sata2": large, "sata3": large}})
				plan := vm.Save(t, protocol.Step{Config: config})
				swapped := applyWithChangeInShutdown(t, lab, plan, byhand.Params{swap.slot: swap.disk})[swap.slot]

				plan.Applying.Errors().WantContains(t, "it has changed since the plan", swap.slot+" contained")
				if now := configOf(t, lab, 20000)[swap.slot]; now != swapped {
					t.Errorf("the operator's disk was %s, and is %s", swapped, now)
				}
				wantStatus(t, lab, 20000, "running")
			})
		})
	}
}

// The old container is gone, so only its holder knows of the tag, and no plan can show it.
func TestLateTagDoesNotStopAResumedReinstall(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		const resource = "proxmox_container"
		version := func(name string) protocol.Object {
			reinstall := protocol.Object{"trigger": name, "keep": []any{"mp0"}}
			return withAll(withDataVolume(t, resource, "local-lvm"), protocol.Object{"power": nil, "tags": []any{name}, "reinstall": reinstall})
		}
		lab := leftoversLab(t, resource)
		container := lab.Manage(t, resource)
		converge(t, container, version("v1"))
		plan := container.Save(t, protocol.Step{Config: version("v1").With(t, "reinstall.trigger", "v2")})
		removeFault := lab.InjectFault(t, pvelab.Fault{
			Method: http.MethodPost, Path: "/nodes/pve1/lxc", Times: -1, Status: http.StatusInternalServerError, Text: "no creation",
			Skip: 1, // The first container is the holder.
		})
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/nodes/pve1/lxc/20000/config", byhand.Params{"tags": "late;v1"}, nil))
		plan.Apply(t).Errors().WantContains(t, "no creation")
		removeFault()

		converge(t, container, version("v2"))
		wantStatus(t, lab, 20000, "running")
	})
}

func TestGuestThatWasStartedAfterThePlanGetsASettingThatNeedsNoStop(t *testing.T) {
	t.Parallel()
	onEachStoppedGuest(t, nil, func(t *testing.T, g stoppedGuest) {
		plan := g.Save(t, protocol.Step{Config: g.config.With(t, "description", "new")})
		protocol.Must(t, g.lab.Hand.Task(t.Context(), http.MethodPost, apiPathOf(t, g.lab, 20000)+"/status/start", nil))
		if failed := plan.Apply(t).Errors(); len(failed) != 0 {
			t.Fatal(failed)
		}
		g.State.Want(t, protocol.Object{"description": "new"})
		wantStatus(t, g.lab, 20000, "running")
	})
}
