package remedies

import (
	"maps"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

const (
	ownKey     = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJmQ3w5nVb0c1m0Yx8n1m2m3n4o5p6q7r8s9t0u1v2w3"
	otherKey   = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl"
	keyRefusal = "A removed SSH key would still log in"
	onRemoval  = "on_ssh_key_removal"
)

// A keyPlace is an attribute whose removed keys stay in the guest.
type keyPlace struct {
	subject
	at string
	// keys sets the attribute.
	keys func(keys ...string) action
}

func listedIn(s subject, at string) keyPlace {
	return keyPlace{s, at, func(keys ...string) action {
		var listed list
		for _, key := range keys {
			listed = append(listed, key)
		}
		return set(at, listed)
	}}
}

func withKeys(keys ...string) string {
	return "#cloud-config\nssh_authorized_keys:\n- " + strings.Join(keys, "\n- ") + "\n"
}

var keyPlaces = []keyPlace{
	listedIn(container, "ssh_keys"),
	listedIn(vm, "cloud_init.ssh_keys"),
	{vm, "seed.user_data", func(keys ...string) action { return set("seed.storage", "seeds", "seed.user_data", withKeys(keys...)) }},
}

func (p keyPlace) hasBoth() action {
	return do(set("reinstall.trigger", "1"), p.keys(ownKey+" owner", otherKey+" contractor"), apply, later)
}

func refusesKeyRemoval(u *user) {
	u.t.Helper()
	u.plan().Planning.Errors().Single(u.t, keyRefusal, "h2l9GKJl contractor", "authorized_keys", onRemoval)
}

// changesNoGuest applies an edit, after which PVE must have the same configuration, and no guest was stopped or started.
func changesNoGuest(edit action) action {
	return func(u *user) {
		before, powerChanges := configInPVE(u), len(u.lab.PowerChanges())
		do(edit, announces(), apply, isSettled)(u)
		if after := configInPVE(u); !maps.Equal(before, after) || len(u.lab.PowerChanges()) != powerChanges {
			u.t.Errorf("the guest had\n%v\nand has\n%v, after %v", before, after, u.lab.PowerChanges()[powerChanges:])
		}
	}
}

func TestRemovingAKeyThatStillLogsIn(t *testing.T) {
	t.Parallel()
	accepted := provide("defaults."+onRemoval, "warn")
	for _, p := range keyPlaces {
		t.Run(p.at, func(t *testing.T) {
			removal := p.keys(ownKey + " owner")
			follow(t, p.subject, []remedy{{keyRefusal, do(p.hasBoth(), removal, refusesKeyRemoval), either(
				do(set(onRemoval, "warn"), planSays("authorized_keys")),
				do(accepted, planSays("authorized_keys")),
				do(set("reinstall.trigger", "2"), isNotTold("authorized_keys")),
				do(set("replace", "auto", "vmid", 20001), plans(protocol.Replace)),
				do(set(onRemoval, "warn"), replace),
				taint,
			)}})
			story(t, p.subject, p.hasBoth(), removal, accepted, set(onRemoval, "fail"), refusesKeyRemoval)
			story(t, p.subject, p.hasBoth(), removal, inDestroy, destroy)
			story(t, p.subject, p.hasBoth(), omit(p.at), refusesKeyRemoval)
			story(t, p.subject, p.hasBoth(), removal, noRefresh, refusesKeyRemoval)
			story(t, p.subject, p.hasBoth(), changesNoGuest(set(onRemoval, "warn")), changesNoGuest(omit(onRemoval)), removal, refusesKeyRemoval)
		})
	}
}

func TestOtherEditsOfKeysNeedNoConsent(t *testing.T) {
	t.Parallel()
	for _, p := range keyPlaces {
		story(t, p.subject, p.keys(ownKey), apply, p.keys(ownKey, otherKey), apply, p.keys(otherKey, ownKey), apply, p.keys(otherKey+" AAAAnn", ownKey+" bob"), apply,
			p.keys(otherKey, ownKey, ownKey), apply, p.keys(otherKey, ownKey), apply, isSettled)
	}
	inherited := templateHas(params{"sshkeys": strings.ReplaceAll(url.QueryEscape(otherKey), "+", "%20")})
	story(t, vm, inherited, apply, applied("cloud_init.ssh_keys", list{ownKey}), isSettled)
	story(t, vm, applied("seed.storage", "seeds", "seed.ssh_keys", list{ownKey, otherKey}), applied("seed.ssh_keys", list{ownKey}), isSettled)

	const unwritten = "does not update the keys inside"
	story(t, container, applied("ssh_keys", list{ownKey, otherKey}), set("ssh_keys", list{otherKey + " ann", ownKey}), announces(),
		set("ssh_keys", list{`from="10.0.0.1" ` + ownKey, otherKey}), planSays(unwritten))
}

func TestOtherWaysToRemoveAKey(t *testing.T) {
	t.Parallel()
	for _, p := range keyPlaces[:2] {
		removal := p.keys(ownKey)
		isRefusedByTheApply := func(u *user) {
			before, saved := configInPVE(u), u.plan()
			u.must(saved.Planning)
			if u.finish(saved).Errors().WantContains(u.t, keyRefusal); !maps.Equal(before, configInPVE(u)) {
				u.t.Error("the guest has changed")
			}
		}
		for name, steps := range map[string]action{
			"commented out":   do(p.keys(ownKey+"\n# "+otherKey), refusesKeyRemoval),
			"with a restore":  do(backedUp, removal, refusesKeyRemoval),
			"unknown keys":    do(removal, unknown(p.at), isRefusedByTheApply),
			"unknown trigger": do(removal, unknown("reinstall.trigger"), isRefusedByTheApply),
			"unknown consent": do(removal, set(onRemoval, "warn"), unknown(onRemoval), apply),
			"unknown, kept":   do(unknown(p.at), apply),
		} {
			t.Run(p.at+" "+name, func(t *testing.T) { story(t, p.subject, p.hasBoth(), steps) })
		}
	}
	drive := keyPlaces[1]
	story(t, vm, drive.hasBoth(), omit("cloud_init"), refusesKeyRemoval, set("seed", object{"storage": "seeds", "ssh_keys": list{ownKey}}), refusesKeyRemoval)
	story(t, vm, drive.hasBoth(), drive.keys(ownKey), applied(onRemoval, "warn"), applied("reinstall.trigger", "2"), stores("sshkeys", ".*u1v2w3(%0A)?"))
}

func TestRemovingAKeyFromASharedSeed(t *testing.T) {
	t.Parallel()
	story(t, vm, func(u *user) {
		shared := u.another(subject{"proxmox_seed_iso", "", object{"storage": "seeds", "user_data": withKeys(ownKey, otherKey)}})
		applied("cdrom.ide3.volume_id", shared.managed.State["volume_id"])(u)
		set("user_data", withKeys(ownKey))(shared)
		unknown("cdrom.ide3.volume_id")(u)
		u.planAfter(shared).Planning.Errors().Single(u.t, keyRefusal)
		do(set(onRemoval, "warn"), unknown("cdrom.ide3.volume_id"))(u)
		u.must(u.planAfter(shared).Planning)
	})
}

func TestRemovingASeedBeforeItHasRevokedAKey(t *testing.T) {
	t.Parallel()
	revoked := do(applied("seed.storage", "seeds", "seed.ssh_keys", list{ownKey, otherKey + " contractor"}), later, applied("seed.ssh_keys", list{ownKey}))
	refused := do(omit("seed"), refusesKeyRemoval)
	boots, stops := do(inPVE(http.MethodPost, "status/reboot", nil), later), inPVE(http.MethodPost, "status/stop", nil)
	for name, steps := range map[string]action{
		"rebooted":       do(revoked, refused, planSays("reboot it"), boots, apply, isSettled),
		"accepted":       do(revoked, refused, set(onRemoval, "warn"), planSays("A removed SSH key stays valid"), apply, isSettled),
		"destroyed":      do(revoked, refused, inDestroy, destroy),
		"another edit":   do(revoked, applied("seed.host_name", "other"), refused),
		"stopped since":  do(revoked, stops, refused),
		"stopped before": do(stopped, revoked, refused),
		"own drive":      do(revoked, set("cloud_init.ssh_keys", list{ownKey}), refused),
		"no vendor data": do(revoked, set("seed.user_data", "#cloud-config\nvendor_data: {enabled: false}\n"), refusesKeyRemoval),
		"key is back":    do(revoked, applied("seed.ssh_keys", list{ownKey, otherKey}), omit("seed"), apply),
		"other change":   do(revoked, boots, applied("seed.host_name", "other"), omit("seed"), apply),
		"booted, halted": do(set("reboot", "auto-cloud-init"), revoked, stops, omit("seed"), apply),
		"reinstalled":    do(set("reinstall.trigger", "1"), revoked, stopped, applied("reinstall.trigger", "2"), omit("seed"), apply),
	} {
		t.Run(name, func(t *testing.T) { story(t, vm, steps) })
	}
}

func TestOnlyTheKeysThatAContainerGotStillLogIn(t *testing.T) {
	t.Parallel()
	own, other, both := set("ssh_keys", list{ownKey}), set("ssh_keys", list{otherKey + " contractor"}), set("ssh_keys", list{ownKey, otherKey + " contractor"})
	story(t, container, own, apply, both, apply, own, announces(), apply, isSettled)
	story(t, container, apply, both, apply, omit("ssh_keys"), announces(), apply, isSettled)
	story(t, container, other, apply, both, apply, own, refusesKeyRemoval)
	story(t, container, set("reinstall.trigger", "1"), own, apply, both, apply, applied("reinstall.trigger", "2"), own, refusesKeyRemoval)
	story(t, container, set("reinstall.trigger", "1"), both, apply, own, applied("reinstall.trigger", "2"), both, apply, own, announces())
}
