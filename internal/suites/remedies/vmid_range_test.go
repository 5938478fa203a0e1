package remedies

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestMoreNewGuestsThanTheRangeHasLeft(t *testing.T) {
	t.Parallel()
	planAnother := func(u *user) protocol.Diagnostics {
		_, said := u.lab.Manage(u.t, u.resource).Plan(u.t, u.config)
		return said
	}
	plans := func(u *user) { u.must(u.plan().Planning) }
	anotherFits := func(u *user) { u.must(planAnother(u)) }
	anotherIsRejected := func(u *user) {
		planAnother(u).Errors().WantContains(u.t, "at least 3 guests", "room for only 2", "Raise vmid_range.last")
	}
	reservesUpTo := func(last int) action { return provide("defaults.pool", "terraform", "vmid_range.last", last) }

	for _, s := range []subject{vm, container} {
		for _, replaced := range []action{replace, taint} {
			story(t, s, reservesUpTo(20002), apply, replaced, plans, anotherFits, anotherIsRejected,
				reservesUpTo(20003), replaced, plans, anotherFits, anotherFits, replaced, apply, isSettled)
		}

		// No guest is at risk without a replacement, or in a destroy.
		story(t, s, reservesUpTo(20002), apply, plans, anotherFits, anotherFits, anotherFits)
		story(t, s, reservesUpTo(20002), apply, taint, inDestroy, plans, anotherFits, anotherFits)

		// Without a pool, the old guest's VMID counts too.
		story(t, s, provide("vmid_range.last", 20002), apply, replace, plans, anotherFits, anotherFits, func(u *user) {
			planAnother(u).Errors().WantContains(u.t, "at least 4 guests", "room for only 3", "Raise vmid_range.last")
		})
	}
}

func TestFullRangeIsReplacedOnlyWithoutAPool(t *testing.T) {
	t.Parallel()
	isExhausted := func(u *user) { u.plan().Planning.Errors().WantContains(u.t, "is exhausted") }
	for _, s := range []subject{vm, container} {
		fill := do(apply, unmanagedVM(params{"vmid": 20001}), later)
		full := do(provide("vmid_range.last", 20001), fill)
		story(t, s, full, replace, worksSilently, replace, apply, taint, apply, has("vmid", "20000"), isSettled)
		story(t, s, provide("defaults.pool", "terraform", "vmid_range.last", 20001), fill, replace, isExhausted)
		story(t, s, upgradedTo93, full, nextID(uniqueVMIDs), replace, isExhausted)
	}
}

func TestPoolInWhichTheTokenCannotReserveIsLikeNone(t *testing.T) {
	t.Parallel()
	withoutPrivilege := func(u *user) {
		u.lab = u.lab.StartLab(u.t, pvelab.Options{Speed: 10}, "least", object{
			"vmid_range": object{"first": 20000, "last": 20001}, "defaults": object{"node": "pve1", "pool": "elsewhere"},
		})
		loseState(u)
	}
	inOwnPool := set("pool", "terraform", "storage", "shared-nfs")
	story(t, vm, withoutPrivilege, inOwnPool, beside(vm, inOwnPool, set("name", "last", "vmid", 20001)), later,
		planSays("may be reused"), apply, replace, apply, has("vmid", "20000"), isSettled)
}

func TestVMIDWithStrayVolumesIsNotReused(t *testing.T) {
	t.Parallel()
	const stray = "vm-20000-disk-7"
	for _, test := range []struct {
		subject
		storage action
	}{{vm, set("storage", "local-lvm")}, {vm, set("template", 9001, "linked_clone", true)}, {container, set("root_volume.storage", "local-lvm")}} {
		prepared := do(test.storage, allocated("pve1", stray), unmanagedVM(params{"vmid": 20002}), provide("vmid_range.last", 20002), later)
		story(t, test.subject, prepared, apply, has("vmid", "20001"), replace, apply, has("vmid", "20001"), isSettled)
		story(t, test.subject, prepared, unmanagedVM(params{"vmid": 20001}), later, failsInApply(stray), freed("local-lvm:"+stray), apply, has("vmid", "20000"), isSettled)
	}
}

func TestTheSuggestedRangesFitTheConfiguration(t *testing.T) {
	t.Parallel()
	noRanges := do(unmanagedVM(params{"vmid": 106, "name": "debian", "scsi0": "local-zfs:1"}), post("/nodes/pve1/qemu/106/template", nil), later,
		provide("vmid_range", nil, "template_range", nil))
	// nextSays plans another resource in the same run.
	nextSays := func(s subject, vmid int, words ...string) action {
		return func(u *user) {
			_, said := u.lab.Manage(u.t, s.resource).Plan(u.t, s.config.With(u.t, "vmid", vmid))
			if len(words) > 0 {
				said.Single(u.t, words...)
			} else if len(said) > 0 {
				u.t.Errorf("the plan of %d says: %s", vmid, said)
			}
		}
	}
	const small, free = "vmid_range = { first = 100, last = 999, except = [106] }", "template_range = { first = 9100, last = 9199 }"
	ranges := provide("vmid_range", object{"first": 100, "last": 999, "except": list{106}}, "template_range", object{"first": 9100, "last": 9199})
	story(t, vm, noRanges, set("vmid", 101, "template", 106), planSays(small, free), nextSays(container, 250),
		nextSays(container, 1200, "first = 100, last = 1999, except = [106]", "than those of 1 other error"),
		nextSays(template, 8050, "template_range = { first = 8000, last = 8099 }", "2 other errors"), ranges, ends)
	story(t, container, noRanges, set("vmid", 101), planSays(small, free), ranges, ends)
	story(t, vm, noRanges, set("vmid", 9050), planSays("vmid_range = { first = 9000, last = 9999, except = [9000, 9001", "template_range = { first = 10000, last = 10099 }"))
	story(t, vm, noRanges, set("vmid", 101, "template", 106), planSays(small),
		nextSays(template, 150, "vmid_range = { first = 100, last = 149, except = [106] }", "template_range = { first = 150, last = 150 }"))
	story(t, vm, provide("vmid_range", nil), set("vmid", 9050), planSays("first = 9000, last = 9099, except = [9000, 9001"))
}
