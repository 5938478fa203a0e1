package remedies

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

func TestThePlanOfARemovalShowsTheDevicesThatStay(t *testing.T) {
	t.Parallel()
	predicts := func(u *user) {
		saved := u.plan()
		planned, _ := saved.After["devices"].(object)
		u.must(u.finish(saved))
		refreshOnly(u)
		if got, want := slices.Sorted(maps.Keys(planned)), slices.Sorted(maps.Keys(u.managed.State.At(u.t, "devices"))); !slices.Equal(got, want) {
			u.t.Errorf("the plan of %v has the devices %v, and the guest %v", u.config, got, want)
		}
	}
	eachGuest(t, func(t *testing.T, g guest) {
		for _, onRemoval := range []string{"destroy", "detach"} {
			for _, power := range []action{set("power", "running"), stopped, set("reboot", "auto")} {
				story(t, g.subject, applied(g.disk, g.data, g.disk+".on_removal", onRemoval), later, power, omit(g.disk), predicts)
			}
		}
	})
	story(t, vm, applied("disks.sata1.size_gib", 1, "cdrom.ide0.volume_id", installer), omit("disks"), omit("cdrom"), predicts)
	story(t, vm, stopped, applied("efi_disk", object{}, "tpm", object{}), omit("efi_disk"), omit("tpm"), predicts)
}

func TestADuplicateNameIsWarnedOfInThePlan(t *testing.T) {
	t.Parallel()
	const warning = "has the same name"
	for _, s := range []subject{vm, container, template} {
		story(t, s, apply, later, replace, isNotTold(warning), taint, isNotTold(warning), loseState, planSays(warning, `"web" on pve1`))
		story(t, s, apply, loseState, planSays(warning, `"web" on pve1`)) // The cluster's list does not have the name yet.
	}
}

func TestAnOrdinaryErrorAdvisesNoDestroy(t *testing.T) {
	t.Parallel()
	story(t, vm, apply, set("pool", "missing"), planSays("There is no pool"), isNotTold("-refresh=false"))
}

func TestTheRefusalOfADestroyAdvisesNoFlag(t *testing.T) {
	t.Parallel()
	story(t, vm, applied("protection", true), replaceable, set("template", 9001), inDestroy, planSays("it is protected", "hold back"), isNotTold("-refresh=false"))
}

func TestAGuestThatIsGoneIsNamedOnce(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		story(t, g.subject, stopped, apply, inPVE(http.MethodDelete, "", nil), func(u *user) {
			if said := u.plan().Planning.String(); strings.Count(said, "20000") != 1 {
				u.t.Errorf("want the guest named once: %s", said)
			}
		})
	})
}

func TestASlowFileIsNotBlamedOnTheNode(t *testing.T) {
	t.Parallel()
	for status, cause := range map[int]string{596: "did not deliver the file in time", 597: "did not deliver the file in time", 502: "cannot be reached"} {
		story(t, vm, apply, later, func(u *user) {
			u.lab.InjectFault(u.t, pvelab.Fault{Path: ".*/agent/file-read", Status: status, Times: -1, Text: "Connection timed out"})
			u.lab.WantDataSourceError(u.t, "proxmox_guest_file", object{"vmid": 20000, "path": "/etc/hostname"}, cause)
		})
	}
}
