package guestapply

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// The disks of VM 101, on a local storage.
const volumeZero, volumeOne = "tank:vm-101-disk-0", "tank:vm-101-disk-1"

// volumeApply returns an apply of VM 101 on pve1.
func volumeApply(client *proxmox.Client) *Apply {
	var resp resource.UpdateResponse
	allocatePrivate(&resp.Private)
	a := New(&Shared{Job: &Job{Kind: vmmodel.Kind, Client: client, Diags: new(diag.Diagnostics), Private: resp.Private}})
	a.Guest = proxmox.Guest{Kind: guestconfig.KindVM, VMID: 101, Node: "pve1", UID: pvetest.UIDA}
	return a
}

// vmHaving returns the configuration of VM 101 with pairs of slots and devices.
func vmHaving(pairs ...string) *guestconfig.Config {
	config := &guestconfig.Config{Kind: guestconfig.KindVM, VMID: 101, Node: "pve1", Current: map[string]string{}}
	for pair := range slices.Chunk(pairs, 2) {
		config.Current[pair[0]] = pair[1]
	}
	return config
}

// markedVMHaving is [vmHaving] as PVE's response for a managed VM.
func markedVMHaving(pairs ...string) []map[string]any {
	return pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 101}, pairs...)
}

// withDiskSize returns a provisioned VM's plan or state, whose disk scsi0 has a size.
func withDiskSize(size attr.Value) settings.Document {
	disk := types.ObjectValueMust(map[string]attr.Type{"size_gib": types.Float64Type}, map[string]attr.Value{"size_gib": size})
	disks := types.MapValueMust(disk.Type(context.Background()), map[string]attr.Value{"scsi0": disk})
	return settings.Document{Values: map[string]attr.Value{"disks": disks, "provisioned": types.BoolValue(true)}}
}

// resizingCluster has VM 101, whose scsi0 is before until a resize, and after from then on. It counts the resizes.
func resizingCluster(before, after string) (clienttest.Cluster, *atomic.Int32) {
	cluster, resizes, task := clienttest.NewCluster(), new(atomic.Int32), pvetest.UPIDOf("resize", "101")
	cluster[pvetest.VMPath("pve1", 101, "pending")] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		device := before
		if resizes.Load() > 0 {
			device = after
		}
		pvetest.Respond(w, pvetest.On("").Data(markedVMHaving("scsi0", device)))
	})
	cluster[pvetest.VMPath("pve1", 101, "resize")] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		resizes.Add(1)
		pvetest.Respond(w, pvetest.On("").Data(task))
	})
	cluster["/nodes/pve1/tasks/"+task+"/status"] = clienttest.Entry{"status": "stopped", "exitstatus": "OK"}
	cluster["/nodes/pve1/tasks/"+task+"/log"] = []clienttest.Entry{}
	return cluster, resizes
}

func TestGrowChecksTheSizeThatResults(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		before, after string
		resizes       int32
		err           string
	}{
		"it has the size":          {before: ",size=2G", after: ",size=4G", resizes: 1},
		"it has another size":      {before: ",size=2G", after: ",size=8G", resizes: 1, err: "set size_gib = 8"},
		"its size is not shown":    {before: ",size=2G", resizes: 1},
		"its size was never shown": {},
	} {
		cluster, resizes := resizingCluster(volumeZero+test.before, volumeZero+test.after)
		err := volumeApply(cluster.Client(t)).Volumes.Grow(t.Context(), vmHaving("scsi0", volumeZero+test.before), map[string]attr.Value{"scsi0": gib(4)})
		if (err == nil) != (test.err == "") || !strings.Contains(fmt.Sprint(err), test.err) || resizes.Load() != test.resizes {
			t.Errorf("%s: got %v after %d resizes, want %q after %d", name, err, resizes.Load(), test.err, test.resizes)
		}
	}
}

func TestOnlyAPlannedSizeIsGrownAfterTheUpdate(t *testing.T) {
	t.Parallel()
	unfinished := withDiskSize(gib(4))
	unfinished.Values["provisioned"] = types.BoolValue(false)
	for name, test := range map[string]struct {
		state   settings.Document
		has     string
		grown   codec.Size
		resizes int32
	}{
		"the plan changes the size":              {state: withDiskSize(gib(2)), has: "2G", resizes: 1},
		"the plan does not change it":            {state: withDiskSize(gib(4)), has: "2G"},
		"an unfinished VM gets each size":        {state: unfinished, has: "2G", resizes: 1},
		"the volume is larger already":           {state: withDiskSize(gib(2)), has: "8G"},
		"it was grown, and shows an earlier one": {state: withDiskSize(gib(2)), has: "2G", grown: 4 << 30},
	} {
		device := volumeZero + ",size=" + test.has
		cluster, resizes := resizingCluster(device, volumeZero+",size=4G")
		a := volumeApply(cluster.Client(t))
		a.State, a.Managed, a.Latest, a.Decided.Touches = test.state, withDiskSize(gib(4)), vmHaving("scsi0", device), []string{"scsi0"}
		a.Volumes.Grown = map[string]codec.Size{"scsi0": test.grown}
		if err := a.Volumes.growRemaining(t.Context()); err != nil || resizes.Load() != test.resizes {
			t.Errorf("%s: got %v after %d resizes, want %d", name, err, resizes.Load(), test.resizes)
		}
	}
}

func TestPendingVolumeIsAttachedOnlyIfThePlanChangesIt(t *testing.T) {
	t.Parallel()
	for size, want := range map[attr.Value]int32{gib(4): 1, gib(2): 0, types.Float64Null(): 0} {
		var writes atomic.Int32
		cluster, config := clienttest.NewCluster(), markedVMHaving("scsi0", volumeZero)
		config[slices.IndexFunc(config, func(entry map[string]any) bool { return entry["key"] == "scsi0" })]["pending"] = volumeOne
		cluster[pvetest.VMPath("pve1", 101, "pending")] = config
		cluster[pvetest.VMPath("pve1", 101, "status", "current")] = clienttest.Entry{"status": "stopped"}
		cluster[pvetest.VMPath("pve1", 101, "config")] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			writes.Add(1)
			pvetest.Respond(w, pvetest.On(""))
		})
		a := volumeApply(cluster.Client(t))
		a.State, a.Managed = withDiskSize(gib(2)), withDiskSize(size)
		a.State.Values["reboot_required"] = types.ListValueMust(types.StringType, []attr.Value{types.StringValue("scsi0")})
		if err := a.Volumes.attachIncoming(t.Context()); err != nil || writes.Load() != want {
			t.Errorf("size %v: got %v after %d writes, want %d", size, err, writes.Load(), want)
		}
	}
}

func TestOnlyARequestedVolumeIsDeletedByItsSlot(t *testing.T) {
	t.Parallel()
	for planned, isAllowed := range map[proxmox.Deletion]bool{
		{Slot: "scsi0", Volume: volumeZero}: true,
		{Slot: "scsi0", Volume: "tank:8"}:   true,
		{Slot: "scsi1", Volume: "tank:8"}:   false,
		{Slot: "scsi0", Volume: volumeOne}:  false,
	} {
		a := volumeApply(nil)
		a.Volumes.Deletes = proxmox.Deletions{planned}
		if err := a.Volumes.CheckDeletions(vmHaving("scsi0", volumeZero)); (err == nil) != isAllowed {
			t.Errorf("the plan deletes %+v: got %v, want it allowed: %t", planned, err, isAllowed)
		}
	}
}

// The VM has scsi0 and scsi1 in PVE, and scsi0 is known at first.
func TestSlotsThatAreDestroyedWithTheGuest(t *testing.T) {
	t.Parallel()
	disk, nic := settings.At("disks").AtMapKey("scsi0").String(), settings.At("network").AtMapKey("scsi0").String()
	for name, test := range map[string]struct {
		prepare func(*Apply)
		want    string
	}{
		"an operator's disk is not":      {func(*Apply) {}, "scsi0"},
		"a changed disk is":              {func(a *Apply) { a.Decided.Touches = []string{"scsi0"} }, "scsi0"},
		"also if the VM was not read":    {func(a *Apply) { a.Decided.Touches, a.Latest = []string{"scsi0"}, nil }, "scsi0"},
		"a slot that was emptied is not": {func(a *Apply) { a.Decided.Touches, a.Latest = []string{"scsi0"}, vmHaving() }, ""},
		"unless somebody else did that":  {func(a *Apply) { a.Latest = vmHaving() }, "scsi0"},
		"a disk whose removal is due":    {func(a *Apply) { a.Applied = settings.Applied{disk: true} }, ""},
		"a disk that stays configured": {func(a *Apply) {
			a.Applied, a.Decided.Applied = settings.Applied{disk: true}, settings.Applied{disk: true}
		}, "scsi0"},
		"a removed disk that stays": {func(a *Apply) {
			a.Applied, a.Decided.Baseline.Staying = settings.Applied{disk: true}, []string{"scsi0"}
		}, "scsi0"},
		"another device is removed":  {func(a *Apply) { a.Applied = settings.Applied{"efi_disk": true, nic: true} }, "scsi0"},
		"a configured disk":          {func(a *Apply) { a.Volumes.Known.Slots, a.Managed = nil, withDiskSize(gib(2)) }, "scsi0"},
		"all disks of a new VM":      {func(a *Apply) { a.Unprovisioned = true }, "scsi0 scsi1"},
		"a new VM that was not read": {func(a *Apply) { a.Unprovisioned, a.Latest = true, nil }, "scsi0"},
		"none after its first start": {func(a *Apply) { a.Unprovisioned, a.Volumes.areKnown = true, true }, "scsi0"},
	} {
		a := volumeApply(nil)
		a.Volumes.Known.Slots, a.Latest = []string{"scsi0"}, vmHaving("scsi0", volumeZero, "scsi1", volumeOne)
		test.prepare(a)
		if got := strings.Join(slices.Compact(slices.Sorted(slices.Values(a.Volumes.knownDisks()))), " "); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestOnlyTheFirstBootOfAConfiguredVMAdoptsItsDisks(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		isNew, isConfigured, isRead, adopts bool
	}{
		"a new VM":                   {isNew: true, isConfigured: true, isRead: true, adopts: true},
		"a provisioned VM":           {isConfigured: true, isRead: true},
		"a VM that lacks some disks": {isNew: true, isRead: true},
		"a VM that was not read":     {isNew: true, isConfigured: true},
	} {
		cluster := clienttest.NewCluster()
		cluster[pvetest.VMPath("pve1", 101, "pending")] = markedVMHaving("scsi0", volumeZero)
		a := volumeApply(cluster.Client(t))
		a.Unprovisioned, a.Configured = test.isNew, test.isConfigured
		if test.isRead {
			_, err := a.Permission.Obtain(proxmox.WithJournal(t.Context(), &a.journal))
			pvetest.NoError(t, err)
		}
		a.Creation.BeforeFirstBoot()
		if slices.Contains(a.Volumes.Known.Slots, "scsi0") != test.adopts {
			t.Errorf("%s: the known slots are %v, want scsi0 among them: %t", name, a.Volumes.Known.Slots, test.adopts)
		}
	}
}

// An earlier apply has saved the slot sata0.
func TestWhatALaterRunLearnsOfANewGuestsVolumes(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		slots                   guests.CreationSlots
		areKnown, isProvisioned bool
		want                    []string
	}{
		"the slots of its template":    {slots: guests.CreationSlots{"scsi0"}, want: []string{`creation_slots=["scsi0"]`}},
		"nothing after an import":      {},
		"that the state has them":      {slots: guests.CreationSlots{"scsi0"}, areKnown: true, want: []string{"volumes_known=true"}},
		"nothing once it is completed": {slots: guests.CreationSlots{"scsi0"}, areKnown: true, isProvisioned: true},
	} {
		a := volumeApply(nil)
		guests.PrivateCreationSlots.Set(t.Context(), a.Private, guests.CreationSlots{"sata0"}, a.Diags)
		a.Volumes.sourceSlots, a.Volumes.areKnown = test.slots, test.areKnown
		a.Volumes.savePrivate(t.Context(), settings.Document{Values: map[string]attr.Value{"provisioned": types.BoolValue(test.isProvisioned)}})
		var got []string
		for _, key := range []string{string(guests.PrivateCreationSlots), string(guests.PrivateVolumesKnown)} {
			if value, _ := a.Private.GetKey(t.Context(), key); len(value) > 0 {
				got = append(got, key+"="+string(value))
			}
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
