package server_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

var token = o{"user_id": "ann@pve", "name": "ci"}

// onFakeClock runs a test in a lab with the user ann@pve, where waiting for a destroy takes no time.
func onFakeClock(t *testing.T, name string, test func(*testing.T, *protocol.Lab)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		server := protocol.New(t, provider.New("test")())
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := server.StartLab(t, pvelab.Options{Speed: 10}, "full", o{"vmid_range": o{"first": 20000, "last": 20099}, "defaults": o{"node": "pve1"}})
			lab.CheckClaims(t)
			lab.Elsewhere(t)
			create(t, lab, "user", o{"user_id": "ann@pve"})
			test(t, lab)
		})
	})
}

// rotation is the plan that moves a thing to another key.
type rotation struct {
	old, current *protocol.Resource
	gone, made   *protocol.Saved
}

// planRotation creates a thing and plans its rotation. The create is planned before the CLI has loaded the old state.
func planRotation(t *testing.T, lab *protocol.Lab, kind string, config o) rotation {
	t.Helper()
	r := rotation{old: create(t, lab, kind, config), current: lab.Manage(t, "proxmox_"+kind)}
	r.made = r.current.Save(t, step{Config: config})
	r.gone = r.old.Save(t, step{})
	ok(t, slices.Concat(r.made.Planning, r.gone.Planning))
	return r
}

func wantSilence(t *testing.T, diagnostics protocol.Diagnostics) {
	t.Helper()
	if len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
}

func TestNewKeyRecreatesInAnyOrder(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "disk.raw")
	protocol.Must(t, os.WriteFile(file, bytes.Repeat([]byte{1}, 1<<16), 0o600))
	for kind, config := range map[string]o{
		"user_token": token, "acl": {"path": "/vms", "role": "PVEAuditor", "principal": "ann@pve"},
		"snapshot": {"vmid": 20000, "name": "before"}, "image": {"storage": "local", "content": "import", "source_file": file},
	} {
		for order, apply := range map[string]func(*testing.T, *protocol.Lab, rotation){
			"destroy first": func(t *testing.T, lab *protocol.Lab, r rotation) {
				lab.Elsewhere(t)
				wantSilence(t, slices.Concat(r.gone.Apply(t), r.made.Apply(t)))
			},
			"create first": func(t *testing.T, lab *protocol.Lab, r rotation) {
				lab.Restart(t)
				wantSilence(t, slices.Concat(r.made.Apply(t), r.gone.Apply(t)))
			},
			"overlapping on another machine": func(t *testing.T, lab *protocol.Lab, r rotation) {
				lab.Elsewhere(t)
				var creation sync.WaitGroup
				creation.Go(func() { r.made.Apply(t) })
				time.Sleep(time.Second)
				r.gone.Apply(t)
				creation.Wait()
				ok(t, slices.Concat(r.made.Applying, r.gone.Applying))
			},
		} {
			onFakeClock(t, kind+" "+order, func(t *testing.T, lab *protocol.Lab) {
				if kind == "snapshot" {
					create(t, lab, "vm", o{"name": "db", "template": 9000, "storage": "local-zfs", "power": "stopped"})
				}
				r := planRotation(t, lab, kind, config)
				apply(t, lab, r)
				if r.old.State != nil {
					t.Error("the old resource stays in the state")
				}
				r.current.WantSettled(t, step{Config: config})
			})
		}
	}
}

func TestManyRenamedACLEntries(t *testing.T) {
	t.Parallel()
	onFakeClock(t, "all creates come first", func(t *testing.T, lab *protocol.Lab) {
		entry := func(i int) o {
			return o{"path": fmt.Sprint("/vms/", 100+i), "role": "PVEAuditor", "principal": "ann@pve"}
		}
		var old, renamed []*protocol.Resource
		for i := range 25 {
			old, renamed = append(old, create(t, lab, "acl", entry(i))), append(renamed, lab.Manage(t, "proxmox_acl"))
		}
		var plans []*protocol.Saved
		for i, r := range renamed {
			plans = append(plans, r.Save(t, step{Config: entry(i)}))
		}
		for _, r := range old {
			plans = append(plans, r.Save(t, step{}))
		}
		lab.Restart(t)
		for _, plan := range plans {
			ok(t, plan.Planning)
			wantSilence(t, plan.Apply(t))
		}
		for i, r := range renamed {
			r.WantSettled(t, step{Config: entry(i)})
		}
	})
}

func TestOnlyAPlannedDestroyMakesRoom(t *testing.T) {
	t.Parallel()
	onFakeClock(t, "a discarded plan", func(t *testing.T, lab *protocol.Lab) {
		r := planRotation(t, lab, "user_token", token)
		for range 2 {
			r.current.Run(t, step{Config: token}).Applying.Errors().Single(t, "already exists")
		}
		r.old.WantSettled(t, step{Config: token})
	})
	onFakeClock(t, "a missing note", func(t *testing.T, lab *protocol.Lab) {
		r := planRotation(t, lab, "user_token", token)
		lab.Elsewhere(t)
		r.made.Apply(t).Errors().Single(t, "already exists")
		r.gone.Apply(t).Single(t, "It was left as it is", "terraform apply -target=<old address>")
		r.old.WantSettled(t, step{Config: token})
		ok(t, slices.Concat(r.old.Run(t, step{}).Diagnostics(), r.current.Run(t, step{Config: token}).Diagnostics()))
		r.current.WantSettled(t, step{Config: token})
	})
}

func TestNoteOfARotationHasNoSecret(t *testing.T) {
	t.Parallel()
	onFakeClock(t, "token", func(t *testing.T, lab *protocol.Lab) {
		r := planRotation(t, lab, "user_token", token)
		files, _ := filepath.Glob(filepath.Join(lab.Notes.TempDir, "*", "recreated-*"))
		if len(files) != 1 {
			t.Fatalf("want one note, got %v", files)
		}
		content, err := os.ReadFile(files[0])
		protocol.Must(t, err)
		var note struct{ State, Private []byte }
		protocol.Must(t, json.Unmarshal(content, &note))
		if all := slices.Concat(note.State, note.Private); !bytes.Contains(all, []byte("ann@pve")) || bytes.Contains(all, []byte(r.old.State["secret"].(string))) {
			t.Errorf("want the token without its secret: %q", all)
		}
	})
}
