package ctreinstall

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

const (
	databasePath = "/nodes/pve1/lxc/20000"
	holderPath   = "/nodes/pve1/lxc/20001"
)

// reinstallLab is a lab with the running container of [database], and a reinstall for it that a test may edit.
type reinstallLab struct {
	*pvelab.Lab

	t      *testing.T
	c      *proxmox.Client
	guest  proxmox.Guest
	spec   ReinstallSpec
	before map[string]string
}

func newReinstallLab(t *testing.T) *reinstallLab {
	t.Helper()
	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	guest := database(t, c)
	return &reinstallLab{lab, t, c, guest, rebuilt(guest), lab.Contents(guest.VMID)}
}

// reinstall is one run.
func (l *reinstallLab) reinstall(around ...func(http.RoundTripper) http.RoundTripper) error {
	_, err := reinstall(l.t.Context(), clienttest.OnLab(l.t, l.Lab, around...), l.spec)
	return err
}

// clientUpTo returns a client whose VMID range ends with last.
func (l *reinstallLab) clientUpTo(last int) *proxmox.Client {
	l.t.Helper()
	id, secret := l.Token("full")
	c, err := proxmox.New(proxmox.Options{
		Endpoint: l.URL(), TokenID: id, TokenSecret: secret, CAPEM: l.CAPEM(), Clock: pvetest.FastClock{}, Transport: l.Shortcut(),
		VMIDRange: proxmox.VMIDRange{First: 20000, Last: last},
	})
	pvetest.NoError(l.t, err)
	return c
}

// failBeforeDestroy is a run that ends when the holder is complete, and the old container is stopped.
func (l *reinstallLab) failBeforeDestroy() {
	l.t.Helper()
	refusal := errors.New("not now")
	l.spec.Check = func(*guestconfig.Config) error { return refusal }
	if err := l.reinstall(); !errors.Is(err, refusal) {
		l.t.Fatalf("the run ends with %v", err)
	}
	l.spec.Check = nil
}

// failAt is a run that ends at a POST request, after skipping some.
func (l *reinstallLab) failAt(path string, skip int) {
	l.t.Helper()
	labtest.Inject(l.t, l.Lab, pvelab.Fault{Method: http.MethodPost, Path: path, Skip: skip, Status: http.StatusInternalServerError, Text: "not now"})
	if err := l.reinstall(); err == nil || !strings.Contains(err.Error(), "not now") {
		l.t.Fatalf("the run ends with %v", err)
	}
}

func (l *reinstallLab) do(method, path string, pairs ...string) {
	l.t.Helper()
	clienttest.AsRoot(l.t, l.Lab, method, path, pairs...)
}

func (l *reinstallLab) mark(marker records.Marker) {
	l.t.Helper()
	marker.UID, marker.VMID = l.guest.UID, l.guest.VMID
	l.do("PUT", databasePath+"/config", "description", marker.String())
}

func (l *reinstallLab) config() *guestconfig.Config {
	l.t.Helper()
	config, err := l.c.Containers.Pending(l.t.Context(), "pve1", l.guest.VMID)
	pvetest.NoError(l.t, err)
	return config
}

func (l *reinstallLab) wantOldVolumes(slots ...string) {
	l.t.Helper()
	for _, slot := range slots {
		if got := l.Contents(l.guest.VMID)[slot]; got != l.before[slot] {
			l.t.Errorf("%s contains %q, want %q as before", slot, got, l.before[slot])
		}
	}
}

// onceBefore returns a transport that calls do before the first request for which when returns true.
func onceBefore(when func(*http.Request) bool, do func()) func(http.RoundTripper) http.RoundTripper {
	return func(next http.RoundTripper) http.RoundTripper { return &beforeRequest{next: next, when: when, do: do} }
}

// TestReinstallRemembersWhetherToStart reinstalls a container that is stopped now.
func TestReinstallRemembersWhetherToStart(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		prepare      func(*reinstallLab)
		staysStopped bool
	}{
		"it is finished":                    {func(*reinstallLab) {}, true},
		"it has yet to be started":          {func(l *reinstallLab) { l.mark(records.Marker{Creating: true, Progress: "old"}) }, false},
		"it is unfinished, to stay stopped": {func(l *reinstallLab) { l.mark(records.Marker{Creating: true, Progress: "old", Stopped: true}) }, true},
		"only the state knows that it ran": {func(l *reinstallLab) {
			l.failBeforeDestroy()
			l.spec.WasRunning = true
		}, false},
		"it was stopped in two failed runs": {func(l *reinstallLab) {
			l.failBeforeDestroy()
			l.failBeforeDestroy()
		}, true},
		"it was started, and the holder's notes were indented": {func(l *reinstallLab) {
			l.failBeforeDestroy()
			holder, err := l.c.Containers.Pending(l.t.Context(), "pve1", 20001)
			pvetest.NoError(l.t, err)
			line := keepsLine(l.guest, false)
			l.do("PUT", holderPath+"/config", "description", strings.Replace(holder.Description(), line, " "+line, 1))
			l.do("POST", databasePath+"/status/start")
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newReinstallLab(t)
			l.do("POST", databasePath+"/status/stop")
			test.prepare(l)
			pvetest.NoError(t, l.reinstall())
			checkRebuilt(t, l.Lab, l.c, l.guest, l.before, test.staysStopped)
		})
	}
}

func TestUnfinishedContainerOfUnknownSourceIsReplaced(t *testing.T) {
	t.Parallel()
	l := newReinstallLab(t)
	l.mark(records.Marker{Creating: true})
	l.spec.New.Source = ""
	pvetest.NoError(t, l.reinstall())
	if l.Contents(l.guest.VMID)["rootfs"] == l.before["rootfs"] {
		t.Error("the root volume was not rebuilt")
	}
	l.wantOldVolumes("mp0")
}

func TestHolderRecordsTheOldSource(t *testing.T) {
	t.Parallel()
	l := newReinstallLab(t)
	l.spec.OldSource = "old"
	l.failBeforeDestroy()
	if holders, err := Holders(t.Context(), l.c, l.guest); err != nil || len(holders) != 1 || holders[0].OldSource != "old" {
		t.Errorf("got %+v, %v", holders, err)
	}
}

// TestWhenAReinstallHasAHolder counts the containers that a reinstall creates and tags.
func TestWhenAReinstallHasAHolder(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		keep                           []string
		isForced, changesTemplate      bool
		isOutOfVMIDs, warns, isRefused bool
		tagged                         []int
	}{
		"nothing is kept":            {tagged: []int{20000}},
		"it is forced":               {isForced: true, tagged: []int{20001, 20000}},
		"it tries a new template":    {changesTemplate: true, tagged: []int{20001, 20000}},
		"no VMID is left for a try":  {changesTemplate: true, isOutOfVMIDs: true, warns: true, tagged: []int{20000}},
		"no VMID is left to keep it": {keep: []string{"mp0"}, isOutOfVMIDs: true, isRefused: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newReinstallLab(t)
			var tagged []int
			l.spec.Keep, l.spec.ForceHolder, l.spec.ChangesTemplate = test.keep, test.isForced, test.changesTemplate
			l.spec.Tag = func(_ context.Context, guest proxmox.Guest) error {
				tagged = append(tagged, guest.VMID)
				return nil
			}
			if test.isOutOfVMIDs {
				l.c = l.clientUpTo(20000)
			}
			done, err := reinstall(t.Context(), l.c, l.spec)
			if (err != nil) != test.isRefused || proxmox.IsOutOfVMIDs(err) != test.isRefused || (len(done.Warnings) > 0) != test.warns || !slices.Equal(tagged, test.tagged) {
				t.Errorf("got %v with the warnings %q, and tagged %v", err, done.Warnings, tagged)
			}
			l.wantOldVolumes(test.keep...)
		})
	}
}

// TestNewContainerGetsTheLatestCompleteFirewall changes things between two runs. The old container has one rule.
func TestNewContainerGetsTheLatestCompleteFirewall(t *testing.T) {
	t.Parallel()
	addRule := func(l *reinstallLab) { l.do("POST", databasePath+"/firewall/rules", "type", "in", "action", "ACCEPT") }
	for name, test := range map[string]struct {
		between func(*reinstallLab)
		rules   int
	}{
		"the rule is removed": {func(l *reinstallLab) { l.do("DELETE", databasePath+"/firewall/rules/0") }, 0},
		"a reopened container gets another": {func(l *reinstallLab) {
			l.mark(records.Marker{Creating: true, Progress: records.Reopened})
			addRule(l)
		}, 2},
		"the copy is incomplete, and the container is destroyed": {func(l *reinstallLab) {
			l.do("PUT", holderPath+"/config", "description", keepsLine(l.guest, true)+"\n"+records.Marker{UID: pvetest.UIDB, VMID: 20001, Creating: true}.String())
			l.do("DELETE", databasePath)
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newReinstallLab(t)
			addRule(l)
			l.failBeforeDestroy()
			test.between(l)
			pvetest.NoError(t, l.reinstall())
			if access, err := readAccess(t.Context(), l.c, l.guest); err != nil || len(access.rules) != test.rules {
				t.Errorf("got the rules %v, want %d: %v", access.rules, test.rules, err)
			}
		})
	}
}

// TestReinstallOutlastsAKilledRunsDestroy lets the old container disappear while the next run reads it.
func TestReinstallOutlastsAKilledRunsDestroy(t *testing.T) {
	t.Parallel()
	for _, read := range []string{databasePath + "/status/current", databasePath + "/firewall/options", "/access/acl"} {
		t.Run(read, func(t *testing.T) {
			t.Parallel()
			l := newReinstallLab(t)
			l.failBeforeDestroy()
			pvetest.NoError(t, l.reinstall(clienttest.BeforeRead(t, read, func() { l.do("DELETE", databasePath) })))
			checkRebuilt(t, l.Lab, l.c, l.guest, l.before, false)
		})
	}
}

// TestContainerThatChangesBeforeItsDestroyIsKept lets an operator act once the kept volume is in the holder.
func TestContainerThatChangesBeforeItsDestroyIsKept(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		edit []string
		is   func(error) bool
	}{
		"it gets a volume in the kept slot": {[]string{"mp0", "local-lvm:1,mp=/data"}, func(err error) bool { return strings.Contains(err.Error(), "is still attached") }},
		"it is no longer ours":              {[]string{"description", "mine"}, func(err error) bool { return proxmox.HasOwnership(err, proxmox.Unmanaged) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newReinstallLab(t)
			err := l.reinstall(onceBefore(func(req *http.Request) bool {
				return strings.Contains(req.URL.Path, databasePath+"/") && l.Contents(20001)["mp0"] != ""
			}, func() { l.do("PUT", databasePath+"/config", test.edit...) }))
			if err == nil || !test.is(err) {
				t.Errorf("got %v", err)
			}
			l.wantOldVolumes("rootfs", "mp1")
		})
	}
}

func TestPendingVolumeInAKeptSlotPreventsTheDestroy(t *testing.T) {
	t.Parallel()
	r := &Reinstallation{spec: ReinstallSpec{Keep: []string{"mp0"}}}
	if r.checkDestroyable(&guestconfig.Config{Pending: keys{"mp0": "local-lvm:vm-20000-disk-7,mp=/data"}}) == nil {
		t.Error("the container may be destroyed")
	}
}

// TestNoOtherGuestOfTheRunTakesTheVMID creates a VM while the container does not exist, and no other VMID is free.
func TestNoOtherGuestOfTheRunTakesTheVMID(t *testing.T) {
	t.Parallel()
	l := newReinstallLab(t)
	l.failAt("/nodes/pve1/lxc", 1)
	c := l.clientUpTo(20001)
	l.spec.Keep = []string{"mp0", "mp7"} // The run ends before it creates the container.
	if _, err := reinstall(t.Context(), c, l.spec); !errors.As(err, new(*KeptVolumeMissingError)) {
		t.Fatalf("the run ends with %v", err)
	}
	other, err := lifecycle.CreateVM(t.Context(), c, lifecycle.VMSpec{Node: "pve1", Name: "web", UID: records.NewUID()})
	if !proxmox.IsOutOfVMIDs(err) {
		t.Errorf("another guest has got the VMID %d: %v", other.Guest.VMID, err)
	}
}

// TestTagsOfAReinstalledContainer resumes the reinstall of a container that had the tag "old".
func TestTagsOfAReinstalledContainer(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		pool, tags, want string
		wasCreated       bool
	}{
		"an earlier run has created it in a pool": {pool: "reinstalls", wasCreated: true, want: "old"},
		"the configured tags go first":            {pool: "reinstalls", wasCreated: true, tags: "new", want: "new"},
		"this run creates it without tags":        {pool: "reinstalls"},
		"an earlier run created it without tags":  {wasCreated: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newReinstallLab(t)
			l.do("POST", "/pools", "poolid", "reinstalls")
			l.spec.OldConfig, l.spec.New.Pool = keys{"tags": "old"}, test.pool
			if test.wasCreated {
				l.failAt(holderPath+"/move_volume", 0)
			} else {
				l.failAt("/nodes/pve1/lxc", 1)
			}
			if test.tags != "" {
				l.spec.New.Settings["tags"] = test.tags
			}
			pvetest.NoError(t, l.reinstall())
			if got := l.config().Get("tags"); got != test.want {
				t.Errorf("got the tags %q, want %q", got, test.want)
			}
		})
	}
}

func TestAnotherGuestsVolumeDisplacesNoMountPoint(t *testing.T) {
	t.Parallel()
	l := newReinstallLab(t)
	onZFS(t, l.c, 20100)
	l.spec.Keep, l.spec.OldConfig = []string{"mp0", "mp2"}, keys{"mp2": "local-zfs:subvol-20100-disk-0,mp=/other"}
	l.do("PUT", databasePath+"/config", "mp2", l.spec.OldConfig["mp2"])
	l.failAt("/nodes/pve1/lxc/20[0-9]+/move_volume", 1)
	l.do("PUT", databasePath+"/config", "mp2", "local-lvm:1,mp=/other")
	operators := l.config().Get("mp2")
	pvetest.NoError(t, l.reinstall())
	if got := l.config().Get("mp2"); got != operators {
		t.Errorf("mp2 is %s, want %s", got, operators)
	}
}

// TestHolderOfAnUnmanagedSystemIsUnmanaged checks that PVE is not asked to recognize the template's system. It fails for
// one that it does not support.
func TestHolderOfAnUnmanagedSystemIsUnmanaged(t *testing.T) {
	t.Parallel()
	l := newReinstallLab(t)
	l.spec.Keep, l.spec.ChangesTemplate, l.spec.New.Settings["ostype"] = nil, true, "unmanaged"
	l.failBeforeDestroy()
	holder, err := l.c.Containers.Pending(t.Context(), "pve1", 20001)
	pvetest.NoError(t, err)
	if got := holder.Get("ostype"); got != "unmanaged" {
		t.Errorf("the holder has the ostype %q", got)
	}
}
