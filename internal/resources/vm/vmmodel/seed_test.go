package vmmodel_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

const ownUID, otherUID = "11111111-1111-4111-8111-111111111111", "22222222-2222-4222-8222-222222222222"

// seedOf returns the name of a VM's seed whose digest repeats a digit.
func seedOf(uid, digit string) records.Seed {
	return records.Seed{Storage: "local", UID: uid, Digest: strings.Repeat(digit, 64)}
}

func driveWith(seed records.Seed) string { return seed.String() + ",media=cdrom" }

func TestSlotForASeed(t *testing.T) {
	t.Parallel()
	own := driveWith(seedOf(ownUID, "a"))
	for name, test := range map[string]struct {
		vm       keys
		config   object
		obsolete []string
		isARM    bool
		want     string
	}{
		"no drives":            {want: "ide2"},
		"an empty drive":       {vm: keys{"ide2": "none,media=cdrom"}, want: "ide2"},
		"an installer":         {vm: keys{"ide2": installerDrive}, want: "ide0"},
		"a configured disk":    {config: withDisk("ide2", object{}), want: "ide0"},
		"a configured drive":   {vm: keys{"ide2": cloudInitDrive}, config: withCDROM("ide2", "none"), want: "ide0"},
		"its own seed":         {vm: keys{"sata1": own}, obsolete: []string{"sata2"}, want: "sata1"},
		"its seed in cdrom":    {vm: keys{"sata1": own}, config: withCDROM("sata1", "none"), want: "ide2"},
		"another VM's seed":    {vm: keys{"sata1": driveWith(seedOf(otherUID, "a"))}, want: "ide2"},
		"an ejected seed":      {vm: keys{"ide3": cloudInitDrive}, obsolete: []string{"sata2"}, want: "sata2"},
		"a cloud-init drive":   {vm: keys{"ide3": cloudInitDrive}, want: "ide3"},
		"a drive in the notes": {vm: keys{"description": cloudInitDrive}, want: "ide2"},
		"an IDE drive on ARM":  {vm: keys{"ide3": cloudInitDrive}, isARM: true, want: "scsi30"},
		"a SCSI drive on ARM":  {vm: keys{"scsi1": cloudInitDrive}, isARM: true, want: "scsi1"},
		"all slots are in use": {vm: keys{"ide0": disk0, "ide1": disk1, "ide2": installerDrive, "ide3": installerDrive}},
	} {
		if got := vmmodel.SlotForSeed(test.vm, ownUID, test.obsolete, document(t, test.config), test.isARM); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestInheritedSeedsAreUnconfiguredSeedsOfOtherVMs(t *testing.T) {
	t.Parallel()
	first, second, shared := seedOf(otherUID, "a"), seedOf(otherUID, "b"), seedOf(otherUID, "c")
	vm := keys{"ide0": installerDrive, "ide1": driveWith(seedOf(ownUID, "a")), "ide2": driveWith(first), "ide3": driveWith(shared), "sata0": driveWith(second)}
	got := maps.Collect(vmmodel.InheritedSeeds(vm, ownUID, document(t, withCDROM("ide3", shared.String()))))
	if want := (map[string]records.Seed{"ide2": first, "sata0": second}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestWhichVMsHaveTheirOwnCloudInitData(t *testing.T) {
	t.Parallel()
	files := seedOf(otherUID, "a")
	files.OtherLabel = true
	recorded := object{"seed": object{"replace_on_change": true}}
	for name, test := range map[string]struct {
		plan object
		want bool
	}{
		"nothing":                      {nil, false},
		"cloud_init":                   {object{"cloud_init": object{}}, true},
		"an unknown cloud_init":        {object{"cloud_init": protocol.Unknown}, false},
		"a seed":                       {object{"seed": object{}}, true},
		"a seed that is only recorded": {recorded, false},
		"a seed with only a drive":     {recorded.With(t, "seed.slot", "ide2"), true},
		"a seed with only an image":    {recorded.With(t, "seed.volume_id", protocol.Unknown), true},
		"a shared seed":                {withCDROM("ide2", seedOf(otherUID, "a").String()), true},
		"an image with another label":  {withCDROM("ide2", files.String()), false},
		"an installer":                 {withCDROM("ide2", "local:iso/debian.iso"), false},
	} {
		plan := document(t, test.plan)
		if got := vmmodel.HasOwnCloudInitData(plan, plan); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestWhenASeedDisplacesTheCloudInitDrive(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		config         object
		seedSlot, want string
	}{
		"in another slot":      {nil, "ide0", "ide2"},
		"in its slot":          {nil, "ide2", ""},
		"cdrom takes the slot": {withCDROM("ide2", "none"), "ide0", ""},
		"cloud_init needs it":  {object{"cloud_init": object{}}, "ide0", ""},
	} {
		if got := vmmodel.DisplacedDrive(keys{"ide2": cloudInitDrive}, test.seedSlot, document(t, test.config)); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestWhatHasTakenThePlaceOfALostSeed(t *testing.T) {
	t.Parallel()
	lost, earlier := seedOf(ownUID, "a"), seedOf(ownUID, "b")
	hasImage := object{"seed": object{"volume_id": earlier.String()}}
	for name, test := range map[string]struct {
		outdated             records.Seed
		drive                string
		state                object
		isOtherSeed, isDrive bool
	}{
		"an earlier seed":            {outdated: lost, drive: driveWith(earlier), isOtherSeed: true},
		"the same seed":              {outdated: lost, drive: driveWith(lost)},
		"the state's seed":           {outdated: lost, drive: driveWith(earlier), state: hasImage},
		"lost under an earlier uid":  {outdated: seedOf(otherUID, "a"), drive: driveWith(earlier)},
		"another image is outdated":  {outdated: seedOf(ownUID, "c"), drive: driveWith(earlier)},
		"the cloud-init drive":       {outdated: lost, drive: cloudInitDrive, isDrive: true},
		"that drive beside the seed": {outdated: lost, drive: cloudInitDrive, state: hasImage},
	} {
		private := vmmodel.SeedPrivate{LostDigest: lost.Digest, Outdated: []vmmodel.SeedImage{{Node: "pve1", VolID: test.outdated.String()}}}
		state := document(t, object{"uid": ownUID, "devices": object{"ide2": test.drive}}, test.state)
		isOtherSeed, isDrive := private.IsDisplaced(state), vmmodel.HasDriveAgain(state)
		if isOtherSeed != test.isOtherSeed || isDrive != test.isDrive {
			t.Errorf("%s: it is another seed: %t, and the cloud-init drive: %t", name, isOtherSeed, isDrive)
		}
	}
}

func TestEachDetailOfASeedIsSaved(t *testing.T) {
	t.Parallel()
	if !new(vmmodel.SeedPrivate).IsEmpty() {
		t.Error("a VM without a seed has details to save")
	}
	for _, private := range []vmmodel.SeedPrivate{
		{Node: "pve1"},
		{CTime: 1},
		{Given: true},
		{FirstKeys: []string{}},
		{BuiltFor: "name=web"},
		{LostDigest: "a"},
		{Outdated: []vmmodel.SeedImage{{Node: "pve1"}}},
	} {
		if private.IsEmpty() {
			t.Errorf("%+v is not saved", private)
		}
	}
}

func TestCopiesOfASeedAreDeferredByNode(t *testing.T) {
	t.Parallel()
	on := func(node string) vmmodel.SeedImage { return vmmodel.SeedImage{Node: node, VolID: "local:iso/a.iso"} }
	var private vmmodel.SeedPrivate
	for _, node := range []string{"pve1", "pve2", "pve3", "pve3"} {
		private.Defer(on(node))
	}
	private.Forget(on("pve1"))
	if !slices.Equal(private.Outdated, []vmmodel.SeedImage{on("pve2"), on("pve3")}) || len(private.Deferred) != 2 {
		t.Fatalf("got %+v, want the images on pve2 and pve3", private)
	}
	private.Deferred[1].Due = true
	if got := private.Due(); !slices.Equal(got, []string{"local:iso/a.iso on pve3"}) {
		t.Errorf("%q are due, want the image on pve3", got)
	}
}

func TestStateDoesNotTellWhatAnImportedSeedWasBuiltFor(t *testing.T) {
	t.Parallel()
	var private vmmodel.SeedPrivate
	var seed vmmodel.SeedModel
	seed.SHA256 = types.StringValue(seedOf(ownUID, "a").Digest)
	state := document(t, object{"name": "web"})
	if got := private.WasBuiltFor(state, seed); got != "" {
		t.Errorf("an imported seed was built for %q", got)
	}
	seed.UserData = types.StringValue("#cloud-config")
	if got := private.WasBuiltFor(state, seed); !strings.Contains(got, "name=web") {
		t.Errorf("a configured seed was built for %q, want the VM's name", got)
	}
}
