package records

import (
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"strings"
	"testing"
)

// The strings of this file are what the code of the releases 7bb6825, 0bfcfaf, 31ca24fe, 41e721be and
// 2d28bcfb writes. They are in users' clusters: add to them, and never change one.

const (
	uid      = "3f2a91c0-5b7e-4d11-9c3a-0e8f6d2b7a45"
	marked   = "terraform-proxmox-uid=" + uid + "/20001"
	source   = "0123456789abcdef"
	lvmDisk  = "local-lvm:vm-20001-disk-0"
	fileDisk = "nfs:20001/vm-20001-disk-1.qcow2"
)

// checkBothWays checks that each stored string is parsed as its value, and that the value is printed
// as that string.
func checkBothWays[T any](t *testing.T, parse func(string) T, format func(T) string, stored map[string]T) {
	t.Helper()
	for text, value := range stored {
		if got := parse(text); !reflect.DeepEqual(got, value) {
			t.Errorf("%q is parsed as %#v, want %#v", text, got, value)
		}
		if got := format(value); got != text {
			t.Errorf("%#v is printed as %q, want %q", value, got, text)
		}
	}
}

// accepted returns a parser that gives the zero value for what parse rejects.
func accepted[T any](parse func(string) (T, bool)) func(string) T {
	return func(text string) (none T) {
		if value, ok := parse(text); ok {
			return value
		}
		return none
	}
}

// single returns a parser of one line, which it puts among others, indented and with CRLF.
func single[T any](parse func(string) []T) func(string) T {
	return func(line string) (none T) {
		if all := parse("Do not destroy it.\r\n\r\n " + line + "\r\n" + marked); len(all) == 1 {
			return all[0]
		}
		return none
	}
}

func isSCSI(slot string) bool { return strings.HasPrefix(slot, "scsi") }

func TestReleasedMarkers(t *testing.T) {
	t.Parallel()

	type notes struct {
		user   string
		marker Marker
	}
	parse := func(text string) notes {
		m, _ := ParseMarker(text, 20001)
		return notes{SplitDescription(text), m.Succeeding(text)}
	}
	format := func(n notes) string {
		text, _ := JoinDescription(n.user, n.marker)
		return text
	}
	creating := func(progress string, stopped bool) Marker {
		return Marker{UID: uid, VMID: 20001, Creating: true, Progress: progress, Stopped: stopped}
	}
	checkBothWays(t, parse, format, map[string]notes{
		marked:                           {"", Marker{UID: uid, VMID: 20001}},
		"web\n\n" + marked + " creating": {"web", creating("", false)},
		marked + " creating 0123456789abcdef stopped":      {"", creating(source, true)},
		marked + " creating changing":                      {"", creating(Reopened, false)},
		marked + " creating leftovers:" + uid:              {"", creating(Leftovers(uid), false)},
		"web\n\nterraform-proxmox-reinstalls=2\n" + marked: {"web", Marker{UID: uid, VMID: 20001, Reinstalls: 2}},

		marked + " creating reinstall:0123456789abcdef-again:" + lvmDisk + " stopped": {"", creating("reinstall:0123456789abcdef-again:"+lvmDisk, true)},
	})
}

func TestRestoreHistory(t *testing.T) {
	t.Parallel()

	const line = "terraform-proxmox-restores=6b86b273ff-e3b0c4 d4735e3a26-ca9781"
	history := RestoreHistory(nil).With(RestoreRequest("1", ""), RestoreRequest("2", "a"))
	notes, err := Finished("web\n\n"+marked+" creating", Marker{UID: uid, VMID: 20001}, Ending{Restores: history})
	if want := "web\n\n" + line + "\n" + marked; err != nil || notes != want {
		t.Fatalf("got %q, %v, want %q", notes, err, want)
	}
	notes, _ = ReplaceMarker(notes, Marker{UID: uid, VMID: 20001, Creating: true})
	if read := RestoreHistoryIn(notes, 20001); !read.HasTrigger("1") || !read.Has("2", "a") || read.Has("2", "b") || read.HasTrigger("3") || SplitDescription(notes) != "web" {
		t.Errorf("%q has the history %v", notes, read)
	}
	if read := RestoreHistoryIn(notes, 20002); read != nil {
		t.Errorf("a copy has the history %v", read)
	}
	for volid := "b"; len(volid) < MaxRestoreHistory; volid += "b" {
		history = history.With(RestoreRequest("3", volid))
	}
	if len(history) != MaxRestoreHistory || history.HasTrigger("1") || !history.HasTrigger("2") {
		t.Errorf("a full history is %v, want it without its oldest request", history)
	}
}

func TestReopenedMarkerHasTheEarlierValues(t *testing.T) {
	t.Parallel()
	const progress = "changing:args=&mp0=%2Fsrv%2Fa+b%2Cmp%3D%2Fdata"
	earlier := map[string]string{"args": "", "mp0": "/srv/a b,mp=/data"}
	notes := marked + " creating " + progress
	marker, _ := ParseMarker(notes, 20001)
	rewritten, _ := ReplaceMarker(notes, marker)
	for _, notes := range []string{notes, rewritten} {
		if update := UpdateIn(notes, 20001); !marker.IsReopened() || !update.OwesStart || !maps.Equal(update.Earlier, earlier) {
			t.Errorf("read %+v in %s", update, notes)
		}
	}
}

func TestReleasedUpdate(t *testing.T) {
	t.Parallel()
	const changes = "added=2:b,net1=pq detached.scsi1=zfs:vm-1-disk-1,size=1G moved.sata0=scsi0 names.env=DEBUG"
	const notes = "web\n\nterraform-proxmox-update=3 " + changes + " ran.args= ran.mp0=/srv/a%20100%25 removed.cpu=2:c seed=iso shutdown=7 since=5 undone.scsi1=0b unread.ciuser=0a waits was.cores=* withdrawn=2:d%20x\n" +
		marked + " creating changing"
	want := Update{
		Serial: 3, Added: "2:b,net1=pq", Replaced: map[string]string{"cores": Withheld}, Removed: map[string]string{"cpu": "2:c"}, Withdrawn: "2:d x",
		Detached: map[string]string{"scsi1": "zfs:vm-1-disk-1,size=1G"}, Undone: map[string]string{"scsi1": "0b"},
		Moved: map[string]string{"sata0": "scsi0"}, Names: map[string]string{"env": "DEBUG"}, Unread: map[string]string{"ciuser": "0a"}, UnreadSince: 5, SeedStorage: "iso",
		OwesStart: true, ShutdownAt: 7, OwesWait: true, Earlier: map[string]string{"args": "", "mp0": "/srv/a 100%"},
	}
	if got := UpdateIn(notes, 20001); !reflect.DeepEqual(got, want) || SplitDescription(notes) != "web" {
		t.Errorf("read %+v, and the text %q", got, SplitDescription(notes))
	}
	if got, _ := WithUpdate("web", Marker{UID: uid, VMID: 20001}, want); got != notes {
		t.Errorf("wrote %s", got)
	}
	if got, _ := Finished(notes, Marker{UID: uid, VMID: 20001}, Ending{}); got != "web\n\nterraform-proxmox-update=3 "+changes+" removed.cpu=2:c seed=iso undone.scsi1=0b was.cores=* withdrawn=2:d%20x\n"+marked {
		t.Errorf("closed it to %s", got)
	}
	if got, _ := ReplaceMarker(notes, Marker{UID: uid, VMID: 20002}); strings.Contains(got, "update") || !UpdateIn(notes, 20002).IsEmpty() {
		t.Errorf("a copy has the record: %s", got)
	}
	full := strings.Repeat("x", MaxDescription-len(marked)-60)
	if got, err := WithUpdate(full, Marker{UID: uid, VMID: 20001}, Update{Changes: want.Changes, OwesWait: true, Earlier: want.Earlier}); err != nil || !UpdateIn(got, 20001).OwesWait {
		t.Errorf("notes that are nearly full lose what is owed: %v", err)
	}
}

func TestReleasedProgressIsToldApart(t *testing.T) {
	t.Parallel()

	for progress, want := range map[string]struct{ finished, leftovers, swap, customization bool }{
		"":                                {},
		source:                            {},
		"changing":                        {finished: true},
		"reinstall::":                     {finished: true, swap: true},
		"leftovers:" + uid:                {leftovers: true},
		"customize:done:ide2:local:0a:f5": {customization: true},
	} {
		got, m := want, Marker{Progress: progress}
		got.finished, got.leftovers = m.WasFinished(), m.HoldsLeftovers()
		_, got.swap = ParseSwap(progress, isSCSI)
		_, got.customization = ParseCustomization(progress)
		if got != want {
			t.Errorf("%q is %+v, want %+v", progress, got, want)
		}
	}
}

func TestReleasedSwaps(t *testing.T) {
	t.Parallel()

	old := []string{lvmDisk, fileDisk}
	parse := accepted(func(text string) (Swap, bool) { return ParseSwap(text, isSCSI) })
	byName := map[string]string{lvmDisk: NameOnly, fileDisk: NameOnly}
	for text, want := range map[string]Swap{
		"reinstall::": {},
		"reinstall:0123456789abcdef:" + lvmDisk + "," + fileDisk:       {Fingerprints: byName, Source: source, Old: old},
		"reinstall:0123456789abcdef-again:" + lvmDisk + "," + fileDisk: {Fingerprints: byName, Source: source, Old: old, Again: true},
		"reinstall:0123456789abcdef-again-copies-from-fedcba9876543210:scsi0=" + lvmDisk + "," + fileDisk: {
			Fingerprints: byName, Source: source, Old: old, Again: true, Copies: true, From: "fedcba9876543210", Originals: map[string]string{"scsi0": lvmDisk},
		},
		"reinstall:0123456789abcdef-staging-0:":       {Source: source, Phase: SwapStaging},
		"reinstall:0123456789abcdef-swapped-2-again:": {Source: source, Phase: SwapSwapped, Swaps: 2, Again: true},
		"reinstall:0123456789abcdef-kept-1:":          {Source: source, Phase: SwapKept, Swaps: 1},
	} {
		if got := parse(text); !reflect.DeepEqual(got, want) || !reflect.DeepEqual(parse(got.Encode()), want) {
			t.Errorf("%q, which lists no fingerprints, is parsed as %#v and written as %q, want %#v", text, got, got.Encode(), want)
		}
	}
	checkBothWays(t, parse, Swap.Encode, map[string]Swap{
		// A restore in place.
		"reinstall:restore0123456789abcdef-swapped-1:fingerprints=,was.efidisk0=,was.net0=virtio%3DBC%3A24%2Ctag%3D1+": {
			Source: "restore" + source, Phase: SwapSwapped, Swaps: 1, Was: map[string]string{"efidisk0": "", "net0": "virtio=BC:24,tag=1 "},
		},

		"reinstall::fingerprints=": {},
		"reinstall:0123456789abcdef:" + lvmDisk + "," + fileDisk + ",fingerprints=------------+ba7816bf8f01": {
			Source: source, Old: old, Fingerprints: map[string]string{fileDisk: Fingerprint("abc")},
		},

		"reinstall::fingerprints=,returned": {Returned: true},
		"reinstall::" + lvmDisk + ",fingerprints=size1024,new.scsi0=" + fileDisk + ",stranded=" + lvmDisk + ",former=0123456789abcdef": {
			Old: old[:1], Fingerprints: map[string]string{lvmDisk: SizeOnly(1024)}, New: map[string]string{"scsi0": fileDisk}, Stranded: old[:1], Former: []string{source},
		},
	})
	checkBothWays(t, accepted(ParseStagedSerial), StagedSerial, map[string]string{"reinstall-scsi0": "scsi0"})
}

func TestReleasedCustomizations(t *testing.T) {
	t.Parallel()

	at := func(stage Stage) Customization {
		return Customization{Stage: stage, Slot: "ide2", Storage: "local", Recipe: "0a1b2c3d4e5f", Build: "f5e4d3c2b1a0"}
	}
	checkBothWays(t, accepted(ParseCustomization), Customization.Encode, map[string]Customization{
		"customize:started:ide2:local:0a1b2c3d4e5f:f5e4d3c2b1a0": at(Customizing),
		"customize:done:ide2:local:0a1b2c3d4e5f:f5e4d3c2b1a0":    at(Customized),
		"customize:failed:ide2:local:0a1b2c3d4e5f:f5e4d3c2b1a0":  at(CustomizeFailed),

		// Written since 2d28bcfb.
		"customize:started:ide2:local:0a:f5+state": {Stage: Customizing, Slot: "ide2", Storage: "local", Recipe: "0a", Build: "f5", InState: true},
	})
	for _, each := range []string{uid, SuccessorUID(uid)} {
		if got, want := SeedOwner(each), "3f2a91c0-5b7e-4d11-9c3a-000000000000"; got != want {
			t.Errorf("the seed of %s belongs to %s, want %s", each, got, want)
		}
	}
}

func TestReleasedContainerHolders(t *testing.T) {
	t.Parallel()

	checkBothWays(t, single(KeepsIn), Keeps.String, map[string]Keeps{
		"terraform-proxmox-keeps=" + uid + "/20001":         {UID: uid, VMID: 20001},
		"terraform-proxmox-keeps=" + uid + "/20001 running": {UID: uid, VMID: 20001, Running: true},
	})
	checkBothWays(t, single(ReplicasIn), Replica.String, map[string]Replica{
		"terraform-proxmox-replica=comment=a+b&disable=1&number=2&rate=10&schedule=%2A%2F5&target=pve2": {
			Number: 2, Target: "pve2", Settings: map[string]string{"schedule": "*/5", "rate": "10", "comment": "a b", "disable": "1"},
		},
	})
	checkBothWays(t, TriedBackupIn, TriedBackup.String, map[string]TriedBackup{
		"terraform-proxmox-backup=c.hostname=db&progress=changing&volid=pbs%3Abackup%2Fct%2F20001": {
			VolID: "pbs:backup/ct/20001", OldProgress: "changing", Config: map[string]string{"hostname": "db"},
		},
	})
	checkBothWays(t, TriedBackupIn, TriedBackup.String, map[string]TriedBackup{
		"terraform-proxmox-backup=progress=&request=6b86b273ff-ba7816&volid=abc": {VolID: "abc", Request: RestoreRequest("1", "abc"), Config: map[string]string{}},
	})
	const restored = "restored:ba7816bf8f01cfea"
	if got := ContainerRestore("abc", ""); got != restored || !(Marker{Creating: true, Progress: restored}).IsRestoredContainer() {
		t.Errorf("the progress of a restored container is %q, want %q", got, restored)
	}
	first, second := ContainerRestore("abc", RestoreRequest("1", "abc")), ContainerRestore("abc", RestoreRequest("2", "abc"))
	if first != restored+"+6b86b273ff-ba7816" || RequestIn(first) != "6b86b273ff-ba7816" {
		t.Errorf("the progress of a requested restore is %q", first)
	}
	if !IsSameRestore(restored, second) || IsSameRestore(first, second) || IsSameRestore("", second) {
		t.Error("only a progress without a request stands for another request")
	}
	checkBothWays(t, OldSourceIn, OldSourceLine, map[string]string{"terraform-proxmox-from=0123456789abcdef": source})
	checkBothWays(t, OldConfigIn, func(had map[string]string) string { return OldConfigLine(had, 0) }, map[string]map[string]string{
		"terraform-proxmox-had=description=a+b%0A%26c&hostname=db&mp0=local-lvm%3Avm-20001-disk-1%2Cmp%3D%2Fdata": {
			"hostname": "db", "description": "a b\n&c", "mp0": "local-lvm:vm-20001-disk-1,mp=/data",
		},
	})
}

func TestReleasedVolumeHolders(t *testing.T) {
	t.Parallel()

	checkBothWays(t, func(text string) Volume { return VolumesIn(text)["scsi0"] }, Volume.String, map[string]Volume{
		"terraform-proxmox-volume=scsi0/data":       {Slot: "scsi0", Name: "data"},
		"terraform-proxmox-volume=scsi0/data/new":   {Slot: "scsi0", Name: "data", User: NeverAttached},
		"terraform-proxmox-volume=scsi0/data/20002": {Slot: "scsi0", Name: "data", User: "20002"},
	})

	// Written since 2d28bcfb.
	checkBothWays(t, single(func(text string) []Snapshots { return SnapshotsIn(text, fileDisk) }), Snapshots.String, map[string]Snapshots{
		"terraform-proxmox-snapshots=" + fileDisk + " " + uid + " a,b": {Volume: fileDisk, UID: uid, Names: []string{"a", "b"}},
	})

	checkBothWays(t, func(text string) Move { return MovesIn(text)["scsi0"] }, Move.String, map[string]Move{
		"terraform-proxmox-move=scsi0 copying " + fileDisk + ",backup=0": {Slot: "scsi0", Source: fileDisk + ",backup=0"},
		"terraform-proxmox-move=scsi0 done " + fileDisk:                  {Slot: "scsi0", Source: fileDisk, IsDone: true},
		"terraform-proxmox-move=scsi0 done:0123456789ab " + fileDisk:     {Slot: "scsi0", Source: fileDisk, IsDone: true, Starts: "0123456789ab"},
	})
}

func TestReleasedTags(t *testing.T) {
	t.Parallel()

	type tags struct {
		user string
		own  GroupTags
	}
	parse := func(text string) (all tags) {
		all.user, all.own = SplitTags(text)
		return all
	}
	checkBothWays(t, parse, func(all tags) string { return all.own.Join(all.user) }, map[string]tags{
		"prod;tf-other":                       {user: "prod;tf-other"},
		"prod;tf-anti-affinity.db":            {"prod", GroupTags{AntiAffinity: "db"}},
		"tf-rolling.web;tf-rolling-for.20001": {own: GroupTags{Group: "web", StandsFor: 20001}},

		"tf-rolling.web;tf-rolling-checks.0a1b;tf-rolling-rolled-back.2c3d;tf-rolling-not-ready": {
			own: GroupTags{Group: "web", Checks: "0a1b", RolledBack: "2c3d", NotReady: true},
		},

		// Written since 2d28bcfb.
		"tf-rolling-not-ready;tf-rolling-in-turn": {own: GroupTags{NotReady: true, InTurn: true}},
	})
}

func TestReleasedFirewallComments(t *testing.T) {
	t.Parallel()

	const tag = FirewallTag("web")
	parse := accepted(func(comment string) (string, bool) { return tag.Strip(comment), tag.IsIn(comment) })
	checkBothWays(t, parse, tag.Join, map[string]string{"[terraform:web]": "", "from the office [terraform:web]": "from the office"})
	for comment, want := range map[string]bool{"[terraform:web]": true, "": false, "a[terraform:web]": false, "[terraform:web2]": false, "[terraform:web] a": false} {
		if got := tag.IsIn(comment); got != want {
			t.Errorf("%q has the tag: %v, want %v", comment, got, want)
		}
	}
}

func TestReleasedPoolsAndSeeds(t *testing.T) {
	t.Parallel()

	parse := accepted(func(pool string) (int, bool) { return ParseReservation("terraform", pool) })
	checkBothWays(t, parse, func(vmid int) string { return Reservation("terraform", vmid) }, map[string]int{"terraform/id-20001": 20001})
	for pool, want := range map[string]bool{"terraform/id-20001": true, "a/b/id-7": true, "id-7": false, "terraform/id-web": false, "20001": false} {
		if got := IsReservation(pool); got != want || !want && parse(pool) != 0 {
			t.Errorf("%s: a reservation: %v, of %d; want %v", pool, got, parse(pool), want)
		}
	}

	digest := strings.Repeat(source, 4)
	checkBothWays(t, accepted(ParseSeed), Seed.String, map[string]Seed{
		fmt.Sprintf("seeds:iso/%s-%s.iso", uid, digest):       {Storage: "seeds", UID: uid, Digest: digest},
		fmt.Sprintf("seeds:iso/%s-%s-files.iso", uid, digest): {Storage: "seeds", UID: uid, Digest: digest, OtherLabel: true},
	})
}

// TestReleasedNames covers the records that are compared and never parsed.
func TestReleasedNames(t *testing.T) {
	t.Parallel()

	images := map[string]string{"virtio0": "local:import/b.raw", "scsi0": "local:import/a.qcow2"}
	for want, got := range map[string]string{
		"keeps-20001":             ContainerHolderName(20001),
		"volume-data":             VolumeHolderName("data"),
		"leftovers-20001":         LeftoversHolderName(20001),
		"reinstalls-20001":        TemplateCopyName(20001),
		"pc-i440fx-99.0":          GuardMachine,
		"terraform-volume-holder": GuardMapping,
		"7501206d508f11ed":        ContainerSource("local:vztmpl/debian-13.tar.zst", "v2"),
		"991e38965fcd1f92":        VMSource(9000, "", nil, nil),
		"31e865111c711048":        VMSource(9000, "v2", []string{"scsi1", "scsi2"}, images),

		"823e73a0-72fe-8e71-27c8-f702179ae672":                    TemplateCopyUID(uid),
		"Guest ids up to this one are not used again (Terraform)": ReservationComment,
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestReleasedSetups(t *testing.T) {
	t.Parallel()

	checkBothWays(t, accepted(ParseSetup), Setup.Encode, map[string]Setup{
		"setup:due:new:":                      {},
		"setup:due:keeps:0a1b2c3d4e5f6a7b":    {KeepsVolumes: true, Source: "0a1b2c3d4e5f6a7b"},
		"setup:failed:new:0a1b2c3d4e5f6a7b":   {HasFailed: true, Source: "0a1b2c3d4e5f6a7b"},
		"setup:failed:keeps:0a1b2c3d4e5f6a7b": {HasFailed: true, KeepsVolumes: true, Source: "0a1b2c3d4e5f6a7b"},
	})
	for progress, want := range map[string]string{
		"0a": "0a", "setup:due:new:0a": "0a", "setup:failed:new:0a": "setup:failed:new:0a", Reopened: Reopened, "": "",
	} {
		if got := SourceIn(progress); got != want {
			t.Errorf("the source in %q is %q, want %q", progress, got, want)
		}
	}
}

func TestReleasedSetupCommands(t *testing.T) {
	t.Parallel()

	for entrypoint, want := range map[string]string{
		"/bin/sh -c 'exec /sbin/init;' terraform-setup " + uid + " 60 H4sI": uid,
		"/bin/sh -c 'exec /sbin/init;' terraform-setup now":                 "",
		"/bin/app 'x' terraform-setup " + uid + " 60 H4sI":                  "",
		"": "",
	} {
		if got, ok := ParseSetupCommand(entrypoint); got != want || ok != (want != "") {
			t.Errorf("%q is the command of %q, want %q", entrypoint, got, want)
		}
	}
}

func TestAddressLines(t *testing.T) {
	t.Parallel()
	checkBothWays(t, single(AddressesIn), Address.String, map[string]Address{
		"terraform-proxmox-address=net0 lan guests 10.0.0.12": {Slot: "net0", Zone: "lan", VNet: "guests", IP: netip.MustParseAddr("10.0.0.12")},
		"terraform-proxmox-address=net1 lan guests fd00::12":  {Slot: "net1", Zone: "lan", VNet: "guests", IP: netip.MustParseAddr("fd00::12")},
	})
}
