package guests_test

import (
	"maps"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// interruptedCreation is a creation that ends during a task, and has lines that the user then deletes.
type interruptedCreation struct {
	resource, task string
	right, wrong   protocol.Object
}

func interruptedCreations(t *testing.T) map[string]interruptedCreation {
	type o = protocol.Object
	volume := o{"storage": "local-lvm", "size_gib": 1, "on_removal": "destroy"}
	clone := o{"name": "one", "node": "pve1", "template": 9000, "power": "stopped", "disks": o{"scsi0": o{"size_gib": 40}}}
	creation := func(resource, task string, right o, at string, value any) interruptedCreation {
		right = withAll(right, o{"network": o{"net0": o{"bridge": "vmbr0"}}, "timeouts": o{"create": "60007ms", "update": "60007ms"}})
		wrong := withAll(right, o{"description": "wrong", "cpu": o{"cores": 3}, "network": o{"net0": o{"bridge": "vmbr0", "vlan": 30}, "net1": o{"bridge": "vmbr1"}}})
		return interruptedCreation{resource, task, right, wrong.With(t, at, value)}
	}
	const vm, template, container = "proxmox_vm", "proxmox_template", "proxmox_container"
	return map[string]interruptedCreation{
		"copied clone":     creation(vm, "qmclone", clone.With(t, "drop_inherited", []any{"cloud_init"}), "disks.scsi1", volume),
		"configured clone": creation(vm, "qmconfig", clone, "disks.scsi1", volume),
		"VM":               creation(vm, "qmcreate", withVolume(vm, "local-lvm"), "disks.scsi1", volume),
		"template":         creation(template, "qmcreate", withVolume(template, "local-lvm"), "memory.mib", 4096),
		"container":        creation(container, "vzcreate", withVolume(container, "local-lvm"), "mount_points.mp0", withAll(volume, o{"path": "/data", "backup": true})),
	}
}

// begin applies the wrong configuration until it times out. release lets the task end.
func (c interruptedCreation) begin(t *testing.T) (lab *protocol.Lab, r *protocol.Resource, release func()) {
	t.Helper()
	lab = leftoversLab(t, c.resource)
	r = lab.Manage(t, c.resource)
	lab.Hold(t, pvelab.TaskFault{Type: c.task})
	r.Run(t, protocol.Step{Config: c.wrong}).Applying.Warnings().WantContains(t, "not fully provisioned: timed out")
	lab.NextRun(t)
	return lab, r, func() {
		lab.Faults().Clear()
		time.Sleep(time.Minute)
		lab.NextRun(t)
	}
}

var generatedValues = regexp.MustCompile(`[[:xdigit:]-]{32,}|([[:xdigit:]]{2}:){5}[[:xdigit:]]{2}|ctime=\d+`)

// wantAsNew applies the right configuration, and expects the guest that it creates by itself.
func (c interruptedCreation) wantAsNew(t *testing.T, lab *protocol.Lab, r *protocol.Resource, verb protocol.Verb) {
	t.Helper()
	result := func() map[string]string {
		lab.NextRun(t)
		converge(t, r, c.right)
		values := map[string]string{}
		for key, value := range configOf(t, lab, 20000) {
			values[key] = generatedValues.ReplaceAllString(byhand.WithoutRecord(strings.ReplaceAll(string(value), `\n`, "\n")), "")
		}
		if failed := r.Run(t, protocol.Step{}).Diagnostics().Errors(); len(failed) > 0 {
			t.Errorf("the destroy fails: %s", failed)
		}
		return values
	}
	if saved := r.Save(t, protocol.Step{Config: c.right}); saved.Verb != verb || saved.Planning.Contains("may be unreachable") {
		t.Errorf("the plan is %s, want %s without a warning of the network: %s", saved.Verb, verb, saved.Planning)
	}
	got := result()
	lab = leftoversLab(t, c.resource)
	r = lab.Manage(t, c.resource)
	if want := result(); !maps.Equal(got, want) {
		t.Errorf("the guest is\n%q, want\n%q", got, want)
	}
}

func TestLinesDeletedAfterAnInterruptedCreationLeaveTheGuest(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, c := range interruptedCreations(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab, r, release := c.begin(t)
				release()
				c.wantAsNew(t, lab, r, protocol.Update)
			})
		})
	}
}

func TestDeletedLinesOutlastASecondTimeout(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, name := range []string{"copied clone", "VM", "template", "container"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				c := interruptedCreations(t)[name]
				lab, r, release := c.begin(t)
				r.Run(t, protocol.Step{Config: c.right}).Applying.Errors().Single(t, "Cannot update", "timed out")
				release()
				c.wantAsNew(t, lab, r, protocol.Update)
			})
		})
	}
}

func TestLinesThatAFailedUpdateGaveANewCloneLeaveIt(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		c := interruptedCreations(t)["copied clone"]
		lab, r, release := c.begin(t)
		release()
		lab.Hold(t, pvelab.TaskFault{Type: "qmconfig", Skip: 1}) // The first one drops the cloud-init drive.
		r.Run(t, protocol.Step{Config: c.wrong.With(t, "on_wait_timeout", "fail").With(t, "on_boot", true)}).Applying.Errors().Single(t, "timed out")
		release()
		if configOf(t, lab, 20000)["onboot"] != "1" {
			t.Fatal("the failed update has not written its lines")
		}
		c.wantAsNew(t, lab, r, protocol.Update)
	})
}

func TestOperatorsDiskInASlotThatACreationHasNotWrittenStays(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		c := interruptedCreations(t)["copied clone"]
		lab, r, release := c.begin(t)
		release()
		protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"scsi1": "local-lvm:1"}))
		converge(t, r, c.right)
		r.Save(t, protocol.Step{}).Planning.Errors().Single(t, "disks that are not configured", "scsi1=")
	})
}

func TestRemovedDiskOfAnInterruptedCreationIsComparedWithThePlan(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		c := interruptedCreations(t)["configured clone"]
		c.wrong = c.wrong.With(t, "disks.scsi1.on_removal", nil)
		lab, r, release := c.begin(t)
		release()
		saved := r.Save(t, protocol.Step{Config: c.right})
		saved.Planning.Warnings().WantContains(t, "A removed disk keeps its data", "keeps scsi1")
		protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"scsi1": "local-lvm:2"}))
		saved.Apply(t).Errors().Single(t, "it has changed since the plan", "scsi1")
	})
}

func TestLinesDeletedWhileTheCreationsTaskRunsLeaveTheGuest(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	cases := interruptedCreations(t)
	for name, at := range map[string]string{"configured clone": "disks", "VM": "disks", "container": "mount_points"} {
		c := cases[name]
		c.right = c.right.With(t, at, c.wrong[at])
		cases[name] = c
	}
	inherited := cases["configured clone"]
	inherited.right = inherited.right.With(t, "network", nil)
	cases["inherited network device"] = inherited
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab, r, _ := c.begin(t)
				saved := r.Save(t, protocol.Step{Config: c.right})
				for _, needless := range []string{"may be unreachable", "stay as they are", "will be removed", "keeps its data"} {
					if saved.Planning.Contains(needless) {
						t.Errorf("the plan has a needless warning: %s", saved.Planning)
					}
				}
				time.AfterFunc(20*time.Second, lab.Faults().Clear)
				if failed := saved.Apply(t).Errors(); len(failed) > 0 {
					t.Fatal(failed)
				}
				lab.NextRun(t)
				c.wantAsNew(t, lab, r, protocol.NoOp)
			})
		})
	}
}

func TestPlanWarnsOfARemovedDiskThatIsStillBeingCreated(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, slot := range map[string]string{"configured clone": "scsi1", "VM": "scsi1", "container": "mp0"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				c := interruptedCreations(t)[name]
				lab, r, release := c.begin(t)
				r.Save(t, protocol.Step{Config: c.right}).Planning.Single(t, "A removed disk keeps its data", slot, "plan again")
				release()
				c.wantAsNew(t, lab, r, protocol.Update)
			})
		})
	}
}

// Until the task ends, the clone looks as if the update had nothing to write.
func TestUpdateWaitsForTheTaskThatConfiguresANewClone(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		c := interruptedCreations(t)["configured clone"]
		c.wrong = c.wrong.With(t, "description", nil).With(t, "disks.scsi0", nil).With(t, "power", nil)
		c.right = c.right.With(t, "disks", nil).With(t, "power", nil)
		lab, r, _ := c.begin(t)
		saved := r.Save(t, protocol.Step{Config: c.right.With(t, "timeouts.update", "30m")})
		time.AfterFunc(10*time.Minute, lab.Faults().Clear)
		if failed := saved.Apply(t).Errors(); len(failed) > 0 {
			t.Fatal(failed)
		}
		if config := configOf(t, lab, 20000); config["net1"] != "" || config["scsi1"] != "" || config["unused0"] == "" {
			t.Errorf("the VM is %q, want no net1, and scsi1 as an unused disk", config)
		}
	})
}

func TestUnfinishedGuestThatRunsIsStoppedToMoveAVolume(t *testing.T) {
	t.Parallel()
	for resource, moved := range map[string]struct{ attribute, slot string }{
		"proxmox_vm":        {"tpm.storage", "tpmstate0"},
		"proxmox_container": {"root_volume.storage", "rootfs"},
	} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := leftoversLab(t, resource)
			guest := lab.Manage(t, resource)
			config := withAll(withVolume(resource, "local-lvm"), protocol.Object{"power": "running", "reboot": "auto"}).With(t, moved.attribute, "local-lvm")
			lab.InjectFault(t, pvelab.Fault{Path: ".*/status/start", Status: http.StatusBadRequest, Text: "no start"})
			guest.Apply(t, config).WantContains(t, "no start")
			guest.Tainted = false
			protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, apiPathOf(t, lab, 20000)+"/status/start", nil))

			converge(t, guest, config.With(t, moved.attribute, "local-zfs"))
			if volume := configOf(t, lab, 20000)[moved.slot]; !strings.HasPrefix(string(volume), "local-zfs:") {
				t.Errorf("%s of the %s is %s, want it on local-zfs", moved.slot, resource, volume)
			}
			guest.State.Want(t, protocol.Object{"provisioned": true, "status": "running"})
		})
	}
}
