package remedies

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

const (
	keepsSource   = "A new source does not change an existing guest"
	olderTemplate = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"
)

// replaceable lets an edit replace the guest. A template needs no setting for that.
func replaceable(u *user) {
	if u.resource != template.resource {
		set("replace", "auto")(u)
	}
}

// sourceContainers creates the stopped containers 9020 and 9021.
func sourceContainers(u *user) {
	for _, vmid := range []int{9020, 9021} {
		post("/nodes/pve1/lxc", params{"vmid": vmid, "ostemplate": osTemplate, "rootfs": "local-zfs:1", "unprivileged": 1})(u)
	}
	later(u)
}

// plans checks what the plan does with the guest.
func plans(want protocol.Verb) action {
	return func(u *user) {
		u.t.Helper()
		if saved := u.plan(); saved.Verb != want {
			u.t.Fatalf("the plan is %s, want %s: %s", saved.Verb, want, saved.Planning)
		}
	}
}

// staysTheSame checks that the guest has its uid and its devices after the actions.
func staysTheSame(actions ...action) action {
	return func(u *user) {
		before := fmt.Sprint(u.managed.State["uid"], u.managed.State["devices"])
		do(do(actions...), refreshOnly)(u)
		if after := fmt.Sprint(u.managed.State["uid"], u.managed.State["devices"]); after != before {
			u.t.Errorf("the guest was %s, and is %s", before, after)
		}
	}
}

func byDefault(value string) action {
	return func(u *user) { u.lab.Reconfigure(u.t, object{"defaults": object{"node": "pve1", "replace": value}}) }
}

func TestANewSourceKeepsTheGuest(t *testing.T) {
	t.Parallel()
	const image = `disks["scsi0"].import_from`
	twoTemplates := do(builtTemplate(9010, biosHardware), builtTemplate(9011, biosHardware))
	fromImage := do(omit("template"), set("storage", "local-zfs", image, cloudImage))
	asClone := do(sourceContainers, omit("template"), set("clone_from", 9020))
	for name, each := range map[string]struct {
		subject
		first     action
		at        string
		next      any
		alongside action
	}{
		"template":               {vm, do(twoTemplates, set("template", 9010)), "template", 9011, do()},
		"image":                  {vm, do(twoTemplates, fromImage), image, "shared-nfs:9011/base-9011-disk-0.raw", do()},
		"first template":         {vm, do(twoTemplates, fromImage), "template", 9011, omit(image)},
		"OS template":            {container, do(), "template", olderTemplate, do()},
		"clone_from":             {container, asClone, "clone_from", 9021, do()},
		"template to clone_from": {container, sourceContainers, "clone_from", 9021, omit("template")},
		"clone_from to template": {container, asClone, "template", olderTemplate, omit("clone_from")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			changed := do(each.first, stopped, apply, each.alongside, set(each.at, each.next))
			isRenewed := do(apply, has(each.at, fmt.Sprint(each.next)), announces(), isSettled)
			story(t, each.subject, changed, announces(keepsSource), planSays("reinstall", "-replace", `replace = "auto"`), staysTheSame(
				apply, plans(protocol.NoOp), applied("on_boot", true), announces(keepsSource), unknown(each.at), applied("on_boot", false),
				set("replace", "never"), announces(), apply, isSettled, byDefault("auto"), plans(protocol.NoOp),
				omit("replace"), byDefault("never"), apply, announces(),
			), destroy)
			for _, way := range []action{replace, taint, replaceable, byDefault("auto"), set("rolling_update", object{"group": "web", "allow_replace": true})} {
				story(t, each.subject, changed, way, isRenewed)
			}
		})
	}
}

func TestOtherReplacementsNeedConsent(t *testing.T) {
	t.Parallel()
	const refusal = "without replacing it"
	eachGuest(t, func(t *testing.T, g guest) {
		renumbered := do(applied("vmid", 20000), set("vmid", 20001))
		follow(t, g.subject, []remedy{
			{refusal, renumbered, either(replaceable, set("vmid", 20000))},
			{refusal, do(byDefault("auto"), renumbered), either(replaceable)},
			{"run the destroy with -refresh=false", renumbered, either(do(remove, noRefresh), do(inDestroy, destroy))},
		})
		story(t, g.subject, apply, unknown("vmid"), announces())
	})
	follow(t, vm, []remedy{{refusal, do(bothTemplates, apply, set("linked_clone", true)), either(replaceable, omit("linked_clone"))}})
	follow(t, container, []remedy{
		{refusal, do(asRoot, apply, set("unprivileged", false)), either(replaceable)},
		{refusal, do(apply, set("as_template", true)), either(replaceable, omit("as_template"))},
	})
	story(t, template, apply, set(`disks["scsi0"].size_gib`, 2), plans(protocol.Replace))
	story(t, container, applied("as_template", true), set("template", olderTemplate), plans(protocol.Replace))
	story(t, vm, applied("seed", object{"storage": "local", "replace_on_change": true, "user_data": "#cloud-config\n"}), set("seed.user_data", "#cloud-config\n{}"), plans(protocol.Replace))
}

func TestAKeptVMGetsNoBootHardwareOfTheNewImage(t *testing.T) {
	t.Parallel()
	const refusal = "Cannot change the boot hardware"
	first := do(bothTemplates, applied(`disks["scsi0"].size_gib`, 2, "cpu.type", "host"), set("template", 9011))
	follow(t, vm, []remedy{
		{refusal, do(first, set("bios", "ovmf")), either(replaceable, do(ignore("template"), apply, has("template", "9010")), set("reinstall", object{}, "efi_disk", object{}))},
		{refusal, do(first, apply, omit("cpu")), either(replaceable, set("replace", "never"), provide("defaults.replace", "never"))},
		{refusal, do(first, set("disks", object{"virtio0": object{"size_gib": 2}})), either(set("disks", object{"scsi0": object{"size_gib": 2}}))},
	})
	story(t, vm, first, set("cpu.type", "kvm64"), planSays(`present system, set replace = "never", which keeps its data. To give`),
		set("replace", "never"), apply, has("template", "9010"), stores("cpu", "kvm64"))
	story(t, vm, first, set("memory.mib", 2048, `disks["scsi1"].size_gib`, 1), announces(keepsSource), apply, stores("memory", "2048"))

	const data = `disks["scsi1"].import_from`
	newData := do(bothTemplates, stopped, applied(data, cloudImage), set(data, "shared-nfs:9011/base-9011-disk-0.raw"))
	story(t, vm, newData, set("cpu.type", "host"), planSays("erases both scsi1 and the system disk"), apply, stores("cpu", "host"))
}

func TestAReplacedTemplateKeepsNoLinkedClones(t *testing.T) {
	t.Parallel()
	for storage, want := range map[string]protocol.Verb{"shared-nfs": protocol.Refused, "local-lvm": protocol.NoOp} {
		story(t, vm, func(u *user) {
			source := u.another(template, set(`disks["scsi0"].storage`, storage))
			do(later, stopped, applied("template", 9100, "linked_clone", true), later)(u)
			planBoth := func() *protocol.Saved {
				u.lab.Restart(u.t)
				next := source.managed.Save(u.t, protocol.Step{Config: source.config.With(u.t, `disks["scsi0"].size_gib`, 2), CreateFirst: true})
				return u.managed.Save(u.t, protocol.Step{Config: u.config, Unknown: []string{"template"}, Refined: map[string]protocol.Refined{"template": next.Refined(u.t, "vmid")}})
			}
			if saved := planBoth(); saved.Verb != want {
				u.t.Fatalf("on %s the plan is %s: %s", storage, saved.Verb, saved.Planning)
			} else if want == protocol.Refused {
				saved.Planning.Errors().Single(u.t, "its linked clones stay", "VM 20000")
			}
			do(applied(`disks["scsi0"].storage`, "local-zfs"), later)(u)
			planBoth().Planning.Single(u.t, keepsSource, "a template that this run creates")
		})
	}
}

func TestOnlyACopyGetsNewMACAddresses(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		mac := func(u *user) any { return u.managed.State.Get(u.t, `addresses["net0"].mac`) }
		for _, vmid := range []action{set("vmid", 20000), do()} {
			story(t, g.subject, stopped, vmid, apply, backsUp, trigger("1"), func(u *user) {
				before := mac(u)
				if copied := u.another(u.subject, g.named("copy"), set("vmid", 20050)); mac(copied) == before {
					u.t.Errorf("the copy has the original's MAC address")
				}
				if do(replace, apply)(u); mac(u) != before {
					u.t.Errorf("the recovered guest has %v, want %v", mac(u), before)
				}
			})
		}
		story(t, g.subject, stopped, apply, backsUp, trigger("1"), func(u *user) {
			copied := u.another(u.subject, g.named("copy"), set("vmid", 20050))
			replace(u)
			replace(copied)
			ofOriginal, ofCopy := u.plan(), copied.plan()
			u.must(u.finish(ofOriginal))
			if u.must(ofCopy.Apply(u.t)); mac(copied) == mac(u) {
				u.t.Errorf("the copy has the MAC address of the original, which the same run has replaced")
			}
		})
	})
}
