package container_test

import (
	"fmt"
	"net/http"
	"regexp"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// rebootInPVE reboots container 20000 as an operator does.
func rebootInPVE(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, guestPath+"/status/reboot", nil))
}

// wantStored expects keys of container 20000 to match patterns. An empty pattern stands for a missing key.
func wantStored(t *testing.T, lab *protocol.Lab, patterns map[string]string) {
	t.Helper()
	values := configOf(t, lab, 20000)
	for key, pattern := range patterns {
		if !regexp.MustCompile("^" + pattern + "$").MatchString(values[key]) {
			t.Errorf("%s is %q, want %q", key, values[key], pattern)
		}
	}
}

func wantRebootRequired(t *testing.T, guest *protocol.Resource, keys ...string) {
	t.Helper()
	if got := guest.State["reboot_required"]; fmt.Sprint(got) != fmt.Sprint(keys) {
		t.Errorf("reboot_required is %v, want %v", got, keys)
	}
}

func TestPendingSettingsAreTakenBack(t *testing.T) {
	t.Parallel()
	off := placed(object{"node": "pve1", "vmid": 20000})
	on := off.With(t, "features.nesting", false).With(t, "dns.servers", []any{"10.0.0.2"})
	labtest.EachVersion(t, func(t *testing.T, version string) {
		for name, test := range map[string]struct{ first, last object }{
			"deleted":   {off, off},
			"set back":  {off, off.With(t, "features.nesting", true)},
			"restarted": {off.With(t, "dns.servers", []any{"10.0.0.1"}), off.With(t, "reboot", "auto")},
		} {
			t.Run(name, func(t *testing.T) {
				lab := labWithVersion(t, version)
				guest := lab.Manage(t, "proxmox_container")
				apply(t, guest, test.first)
				apply(t, guest, on)
				wantRebootRequired(t, guest, "features", "nameserver")
				apply(t, guest, test.last)
				wantRebootRequired(t, guest)
				wantEmpty(t, lab, guest, test.last)
				rebootInPVE(t, lab)
				wantStored(t, lab, map[string]string{"features": "nesting=1", "nameserver": ""})
				wantEmpty(t, lab, guest, test.last)
			})
		}
	})
}

// TestEveryOrderOfEditsEndsAsConfigured gives several lines one of two values, or deletes them, in a creation and
// three updates without a restart. Only the last update may reboot.
func TestEveryOrderOfEditsEndsAsConfigured(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	lines := map[rune]object{
		'-': {},
		'a': {
			"features": object{"keyctl": true}, "dns": object{"domain": "a.test"}, "timezone": "Europe/Vienna",
			"passthrough":  object{"dev0": object{"path": "/dev/null"}},
			"mount_points": object{"mp0": data(object{"path": "/a"}), "mp1": object{"volume": "/srv/a", "path": "/srv"}},
		},
		'b': {
			"features": object{"nesting": false}, "dns": object{"domain": "b.test"}, "timezone": "host",
			"passthrough":  object{"dev0": object{"path": "/dev/zero"}},
			"mount_points": object{"mp0": data(object{"path": "/b"}), "mp1": object{"volume": "/srv/b", "path": "/srv"}},
		},
	}
	stored := map[rune]map[string]string{
		'-': {"features": "nesting=1", "searchdomain": "", "timezone": "", "dev0": "", "mp0": "", "mp1": ""},
		'a': {"features": "(nesting=1,keyctl=1|keyctl=1,nesting=1)", "searchdomain": "a.test", "timezone": "Europe/Vienna", "dev0": ".*/dev/null", "mp0": ".*mp=/a.*", "mp1": "/srv/a,.*"},
		'b': {"features": "(nesting=0)?", "searchdomain": "b.test", "timezone": "host", "dev0": ".*/dev/zero", "mp0": ".*mp=/b.*", "mp1": "/srv/b,.*"},
	}
	labtest.EachVersion(t, func(t *testing.T, version string) {
		for _, order := range []string{"-a-", "-ab", "a-a", "a-b", "ab-", "aba", "-a-a", "-a-b", "-ab-", "-aba", "a-a-", "a-ab", "a-b-", "a-ba", "ab-a", "ab-b", "aba-", "abab"} {
			for _, reboot := range []string{"never", "auto"} {
				t.Run(order+"/"+reboot, func(t *testing.T) {
					lab := labWithVersion(t, version)
					lab.LoginAsRoot(t)
					guest := lab.Manage(t, "proxmox_container")
					var config object
					var want map[string]string
					for i, each := range order {
						config, want = placed(lines[each]).With(t, "node", "pve1"), stored[each]
						if i == len(order)-1 {
							config["reboot"] = reboot
						}
						if i > 0 {
							refresh(t, lab, guest)
						}
						apply(t, guest, config)
					}
					wantEmpty(t, lab, guest, config)
					if reboot == "never" {
						rebootInPVE(t, lab)
					}
					wantStored(t, lab, want)
					wantEmpty(t, lab, guest, config)
					wantRebootRequired(t, guest)
				})
			}
		}
	})
}

func TestDeletionLeavesAnOperatorsPendingValues(t *testing.T) {
	t.Parallel()
	given := placed(object{"node": "pve1"})
	lab, guest := labWithContainer(t, given)
	apply(t, guest, given.With(t, "dns.domain", "a.test"))
	do(t, lab, http.MethodPut, guestPath+"/config", "tty", "4", "features", "nesting=0")
	refresh(t, lab, guest)
	apply(t, guest, given)
	wantRebootRequired(t, guest, "features", "tty")
	rebootInPVE(t, lab)
	wantStored(t, lab, map[string]string{"searchdomain": "", "tty": "4", "features": "nesting=0"})
}

// TestDeletionThatFailsAfterItsRevertIsRepeated fails or loses each of the two requests.
func TestDeletionThatFailsAfterItsRevertIsRepeated(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]pvelab.Fault{
		"revert rejected":   {Status: http.StatusBadRequest, Text: "not now"},
		"deletion rejected": {Status: http.StatusBadRequest, Text: "not now", Skip: 1},
		"revert lost":       {Drop: pvelab.DropAfter},
		"deletion lost":     {Drop: pvelab.DropAfter, Skip: 1},
	} {
		t.Run(name, func(t *testing.T) {
			given := placed(object{"node": "pve1"})
			lab, guest := labWithContainer(t, given.With(t, "dns.domain", "a.test"))
			apply(t, guest, given.With(t, "dns.domain", "b.test"))
			fault.Method, fault.Path = http.MethodPut, guestPath+"/config"
			lab.InjectFault(t, fault)
			if failed := guest.Apply(t, given).Errors(); failed.Contains("not now") != (fault.Status != 0) {
				t.Errorf("the errors are: %s", failed)
			}
			refresh(t, lab, guest)
			apply(t, guest, given)
			rebootInPVE(t, lab)
			wantStored(t, lab, map[string]string{"searchdomain": ""})
			wantEmpty(t, lab, guest, given)
		})
	}
}

// TestValueThatOutlivedItsDeletionIsReported begins with what a deletion without a revert leaves. Nothing tells such a
// value from an operator's, so it stays until a line overrides it.
func TestValueThatOutlivedItsDeletionIsReported(t *testing.T) {
	t.Parallel()
	given := placed(object{"node": "pve1"})
	lab, guest := labWithContainer(t, given)
	do(t, lab, http.MethodPut, guestPath+"/config", "nameserver", "10.0.0.1")
	rebootInPVE(t, lab)
	do(t, lab, http.MethodPut, guestPath+"/config", "features", "nesting=1", "nameserver", "10.0.0.2")
	do(t, lab, http.MethodPut, guestPath+"/config", "delete", "features,nameserver")
	wantEmpty(t, lab, guest, given)
	wantRebootRequired(t, guest, "features", "nameserver")

	overridden := given.With(t, "features.nesting", false).With(t, "dns.servers", []any{})
	apply(t, guest, overridden)
	rebootInPVE(t, lab)
	wantStored(t, lab, map[string]string{"features": "", "nameserver": ""})
	wantEmpty(t, lab, guest, overridden)
}
