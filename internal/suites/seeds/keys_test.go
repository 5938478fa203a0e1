package seeds

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/seed"
)

// deriveWithKey writes the seed with an instance id that is derived from countsRuns, a user and an SSH key.
func (v *vm) deriveWithKey(t *testing.T, user, key string) (id string) {
	t.Helper()
	id = seed.InstanceID(fmt.Sprint(v.State["uid"]), seed.Files{UserData: countsRuns}, user, key, "<null>")
	run(t, v.Resource, v.config.With(t, "seed.instance_id", id))
	return id
}

// inheritKeys gives the VM a seed whose instance id was derived with its SSH key, and that has no script for the keys.
func (v *vm) inheritKeys(t *testing.T, key string) (id string) {
	t.Helper()
	v.change(t, o{"seed.user_data": countsRuns, "seed.user": "ops", "seed.ssh_keys": []any{key}})
	id = v.deriveWithKey(t, "ops", key)
	_, files := v.drive(t)
	image, err := seed.NewImage(seed.Files{UserData: countsRuns, MetaData: files["meta-data"], VendorData: "#cloud-config\nuser: {name: ops}\n"})
	protocol.Must(t, err)
	v.store(t, fmt.Sprint(v.State.Get(t, "seed.volume_id")), image)
	v.State = v.State.With(t, "seed.size", image.Size())
	v.lab.NextRun(t)
	v.Forget(t)
	v.SetPrivate(t, "seed", o{"node": "pve1"})
	v.WantSettled(t, protocol.Step{Config: v.config})
	return id
}

func (v *vm) wantKeys(t *testing.T, want ...string) {
	t.Helper()
	content := v.file(t, "/home/ops/.ssh/authorized_keys")
	for _, key := range []string{keyOne, keyTwo} {
		if strings.Contains(content, key) != strings.Contains(fmt.Sprint(want), key) {
			t.Errorf("the guest has %s, want %q", content, want)
		}
	}
}

func TestKeysChangeWithoutANewInstance(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.change(t, with(t, running, o{"seed": o{"storage": "seeds", "user": "ops"}}))
	id := v.State.Get(t, "seed.instance_id")
	for _, keys := range [][]any{{keyOne}, {keyOne, keyTwo}, {keyTwo}, nil, {keyOne}} {
		changes := o{"seed.ssh_keys": keys}
		if keys == nil {
			changes = o{"seed.ssh_keys": nil}
		}
		wantWarnings(t, v.change(t, changes))
		v.State.At(t, "seed").Want(t, o{"instance_id": id})
		v.wantKeys(t, fmt.Sprint(keys))
	}
	name, _ := records.ParseSeed(fmt.Sprint(v.State.Get(t, "seed.volume_id")))
	v.importWith(t, name)
}

func TestUnknownKeysKeepTheInstance(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.change(t, o{"seed.ssh_keys": []any{keyOne}})
	id := v.State.Get(t, "seed.instance_id")
	saved := v.Run(t, protocol.Step{Config: v.config.With(t, "seed.ssh_keys", []any{keyTwo}), Unknown: []string{"seed.ssh_keys"}})
	wantWarnings(t, saved.Diagnostics())
	saved.After.At(t, "seed").Want(t, o{"instance_id": id})
}

func TestIDThatWasDerivedWithKeysStays(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	id := v.inheritKeys(t, keyOne)
	name, _ := records.ParseSeed(fmt.Sprint(v.State.Get(t, "seed.volume_id")))
	v.importWith(t, name)
	v.change(t, running)
	v.wantKeys(t, keyOne)

	// The guest does not boot between these changes.
	for _, changes := range []o{{"power": "stopped", "seed.ssh_keys": nil}, {"name": "www"}, {"seed.ssh_keys": []any{keyTwo}}, running} {
		wantWarnings(t, v.change(t, changes))
		v.State.At(t, "seed").Want(t, o{"instance_id": id})
	}
	v.wantKeys(t, keyTwo)
	wantWarnings(t, v.change(t, o{"seed.user_data": countsRuns + "# Again.\n"}), newInstance)
}

func TestSharedSeedFollowsItsKeys(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	image := v.lab.Manage(t, "proxmox_seed_iso")
	config := o{"storage": "seeds", "user": "ops"}
	for _, key := range []string{keyOne, keyTwo, ""} {
		changed := config
		if key != "" {
			changed = config.With(t, "ssh_keys", []any{key})
		}
		wantWarnings(t, run(t, image, changed))
		v.change(t, with(t, inDrive(image.State["volume_id"]), running))
		v.wantKeys(t, key)
	}
}

// addKey lets the administrator add the key named hand to an account, in a boot that asks for the fact typed.
func (g *guest) addKey(t *testing.T, home string) {
	t.Helper()
	g.write(t, "test/typed", "echo '"+g.hand+"' >>"+home+"/.ssh/authorized_keys")
}

// changedKeys adds, replaces and removes keys beside one that the administrator has added.
func changedKeys(t *testing.T, g *guest) {
	g.apply(t, o{"seed.user_data": countsRuns, "seed.ssh_keys": []any{g.one}})
	g.addKey(t, "/home/debian")
	g.boot(t, facts{"logins": "debian:one", "typed": "done"})
	g.apply(t, o{"seed.ssh_keys": []any{g.two + " Zoë's \"laptop\""}})
	g.boot(t, facts{"logins": "debian:hand debian:two", "runs": "user"})
	g.apply(t, o{"seed.ssh_keys": nil})
	g.boot(t, facts{"logins": "debian:hand", "runs": "user"})
}

// storedKeys changes the keys twice between two boots of a guest whose first seed had no script for them.
func storedKeys(t *testing.T, g *guest) {
	id := g.inheritKeys(t, g.one)
	g.addKey(t, "/home/ops")
	g.boot(t, facts{"logins": "ops:one", "typed": "done"})
	g.apply(t, o{"seed.ssh_keys": nil})
	g.apply(t, o{"seed.ssh_keys": []any{g.two}})
	g.boot(t, facts{"logins": "ops:hand ops:two", "runs": "user"})
	g.State.At(t, "seed").Want(t, o{"instance_id": id})
}

// keysOfRoot removes both keys of root from ssh_keys, of which the user data lists one too.
func keysOfRoot(t *testing.T, g *guest) {
	g.apply(t, o{"seed.user": "root", "seed.user_data": countsRuns + "ssh_authorized_keys: [" + g.hand + "]\n", "seed.ssh_keys": []any{g.one, g.hand}})
	g.boot(t, facts{"logins": "root:hand root:one"})
	g.apply(t, o{"seed.ssh_keys": []any{g.two}})
	g.boot(t, facts{"logins": "root:hand root:two", "runs": "user"})
}
