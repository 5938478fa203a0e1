package server_test

import (
	"os"
	"path/filepath"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// TestPlannedTwiceInOneRun makes the calls of -minimal-refresh: a plan without a refresh and, since
// that shows a change, a refresh and another plan.
func TestPlannedTwiceInOneRun(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "one.iso")
	protocol.Must(t, os.WriteFile(file, []byte("one"), 0o600))
	pool, snapshot := object{"name": "one"}, object{"name": "before", "vmid": 20000}
	image := object{"storage": "local", "content": "iso", "source_file": file}
	addressed := vm.With(t, `cloud_init.interfaces["net0"].ipv4.address`, "10.0.0.7/24")
	fixed := addressed.With(t, "vmid", 20005)
	for name, each := range map[string]struct {
		resource      string
		before, after object
		tainted       bool
	}{
		"renamed pool":        {"proxmox_pool", pool, object{"name": "two"}, false},
		"tainted pool":        {"proxmox_pool", pool, pool, true},
		"tainted volume":      {"proxmox_volume", volume, volume, true},
		"tainted snapshot":    {"proxmox_snapshot", snapshot, snapshot, true},
		"tainted image":       {"proxmox_image", image, image, true},
		"tainted VM":          {"proxmox_vm", addressed, addressed, true},
		"tainted VM with IDs": {"proxmox_vm", fixed, fixed, true},
		"replaced VM":         {"proxmox_vm", fixed, fixed.With(t, "template", 9001).With(t, "replace", "auto"), false},
		"tainted container":   {"proxmox_container", container, container, true},
		"tainted template":    {"proxmox_template", template, template, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newReplanLab(t)
			if each.resource == "proxmox_snapshot" {
				createWithoutErrors(t, lab, "proxmox_vm", vm.With(t, "storage", "local-lvm"))
			}
			r := createWithoutErrors(t, lab, each.resource, each.before)
			r.Tainted = each.tainted
			lab.Restart(t)
			want := r.Save(t, step{Config: each.after})
			lab.Restart(t)
			var got *protocol.Saved
			for _, s := range []step{{Config: each.after, NoRefresh: true}, {Config: each.after}} {
				got = r.Save(t, s)
				if differences := protocol.Differences(want.After, got.After); got.Verb != protocol.Replace || len(differences) != 0 {
					t.Fatalf("with refresh %t: got %s, which differs in %v: %s", !s.NoRefresh, got.Verb, differences, got.Planning)
				}
				for _, warning := range got.Planning {
					if !s.NoRefresh && !want.Planning.Contains(warning.Summary) {
						t.Errorf("only the second plan warns: %s", warning.Summary)
					}
				}
			}
			for _, warning := range want.Planning {
				got.Planning.WantContains(t, warning.Summary)
			}
		})
	}
}

func TestSecondResourceWithTheNameOfATaintedOneIsRejected(t *testing.T) {
	t.Parallel()
	for resource, config := range map[string]object{"proxmox_pool": {"name": "one"}, "proxmox_volume": volume} {
		lab := newReplanLab(t)
		r := createWithoutErrors(t, lab, resource, config)
		r.Tainted = true
		lab.Restart(t)
		r.Save(t, step{Config: config, NoRefresh: true})
		r.Save(t, step{Config: config})
		lab.Manage(t, resource).Save(t, step{Config: config}).Planning.Errors().Single(t, "Two ")
	}
}
