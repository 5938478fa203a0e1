package together

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// leftObjects are runs that need the promise of a later resource.
var leftObjects = map[string]func(scene) []change{
	"a bridge": func(s scene) []change {
		return []change{s.existing(bridgeKind, bridge("vmbr7")).to(nil), s.existing("proxmox_vm", onBridge("vmbr7")).to(onBridge("vmbr0"))}
	},
	"a pool": func(s scene) []change {
		s.existing("proxmox_pool", o{"name": "new"})
		return []change{s.existing("proxmox_pool", o{"name": "old"}).to(nil), s.existing("proxmox_vm", stoppedVM(o{"pool": "old"})).to(stoppedVM(o{"pool": "new"}))}
	},
	"a seed": func(s scene) []change {
		seed := s.existing("proxmox_seed_iso", o{"node": "pve1", "storage": "local", "user_data": "#cloud-config\n"})
		with := func(volid any) o { return stoppedVM(o{"cdrom": o{"ide0": o{"volume_id": volid}}}) }
		return []change{seed.to(nil), s.existing("proxmox_vm", with(seed.resource.State["volume_id"])).to(with("none"))}
	},
	"an image": func(s scene) []change {
		run := unorderedRuns["an ISO image in a drive that gets another address"](s)
		return []change{run.changes[0], run.dependents[0].to(run.dependents[0].config.With(s.t, "cdrom.ide0.volume_id", "none"))}
	},
	"a pending change": func(s scene) []change {
		return unorderedRuns["a bridge beside one that activates a pending change"](s).changes
	},
}

// shareNotesIn lets the group write to the notes' directory below a temporary one, and returns it.
func shareNotesIn(t *testing.T, temporary string) string {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("the provider does not check the directory's permissions")
	}
	directory := filepath.Join(temporary, fmt.Sprint("terraform-provider-proxmox-", os.Getuid()))
	protocol.Must(t, os.MkdirAll(directory, 0o700))
	protocol.Must(t, os.Chmod(directory, 0o770))
	return directory
}

func (s scene) shareNotes() string {
	s.Elsewhere(s.t)
	return shareNotesIn(s.t, s.Notes.TempDir)
}

func (s scene) planAll(changes []change) (plans []*protocol.Saved) {
	s.Restart(s.t)
	for _, each := range changes {
		saved := each.resource.Save(s.t, protocol.Step{Config: each.config})
		if plans = append(plans, saved); saved.Verb == protocol.Refused {
			s.t.Fatal(saved.Planning)
		}
	}
	return plans
}

func TestErrorNamesWhyTheApplyLacksItsPlan(t *testing.T) {
	t.Parallel()
	for name, arrange := range leftObjects {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				s := scene{objecttest.GuestLab(t), t}
				changes := arrange(s)
				directory := s.shareNotes()
				failed, _ := s.apply(s.planAll(changes))
				failed.Single(t, directory, "others can write to it", "TMPDIR")

				plans := s.planAll(changes)
				s.Command = handover.Command{PlanFile: filepath.Join(t.TempDir(), "encrypted")}
				protocol.Must(t, os.WriteFile(s.Command.PlanFile, []byte(`{"encrypted_data":"e30="}`), 0o600))
				failed, _ = s.apply(plans)
				failed.Single(t, "may be encrypted", "without a saved plan")

				s.Command = handover.Command{}
				protocol.Must(t, os.RemoveAll(directory))
				if failed, _ := s.apply(s.planAll(changes)); len(failed) > 0 {
					t.Fatal(failed)
				}
				for _, each := range s.planAll(changes[1:]) {
					if each.Verb != protocol.NoOp {
						t.Errorf("the next plan is %s: %s", each.Verb, each.Planning)
					}
				}
			})
		})
	}
}

func TestPlanNamesAnUnusableDirectoryOfNotes(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		s := scene{objecttest.GuestLab(t), t}
		user := s.existing("proxmox_user", o{"user_id": "web@pve"})
		s.Notes.Command = "apply"
		directory := s.shareNotes()
		s.Restart(t)
		user.resource.Save(t, protocol.Step{Config: user.config, Unknown: []string{"user_id"}}).Planning.WantContains(t, "inconsistent final plan", directory)
		for _, config := range []o{onBridge("vmbr7"), stoppedVM(o{"cdrom": o{"ide0": o{"volume_id": "local:iso/a.iso"}}})} {
			s.Manage(t, "proxmox_vm").Save(t, protocol.Step{Config: config}).Planning.WantContains(t, "another provider block", directory)
		}
	})
}
