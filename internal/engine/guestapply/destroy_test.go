package guestapply

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/engine/successor"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/proxmox/vmids"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/run"
	"terraform-provider-proxmox/pvelab"
)

// doomedVMID is the last VMID of the client's range.
const doomedVMID = 20999

// doomed is a stopped VM with one disk in a lab, and the state from which it is destroyed.
type doomed struct {
	*testing.T
	lab      *pvelab.Lab
	hand     *byhand.Hand
	client   *proxmox.Client
	resource *guests.Resource
	state    map[string]attr.Value
	resp     resource.DeleteResponse
}

// allocatePrivate fills a pointer to private state, whose type the framework does not export.
func allocatePrivate[T any](pointer **T) { *pointer = new(T) }

func newDoomed(t *testing.T) *doomed {
	t.Helper()
	lab := clienttest.StartLab(t, "9.2")
	g := &doomed{T: t, lab: lab, hand: clienttest.HandOf(t, lab), client: clienttest.OnLab(t, lab), resource: new(guests.NewResource("vm", vmmodel.Kind))}
	g.resource.Data = &tfbase.ProviderData{Client: g.client, Facts: g.client.Facts, Timeouts: tfbase.Timeouts{Delete: time.Hour}}
	pvetest.NoError(t, g.hand.CreateVM(t.Context(), "pve1", doomedVMID, byhand.Params{
		"name": "web", "scsi0": "local-lvm:1", "description": records.Marker{UID: pvetest.UIDA, VMID: doomedVMID}.String(),
	}))
	g.state = map[string]attr.Value{
		"vmid": types.Int64Value(doomedVMID), "uid": types.StringValue(pvetest.UIDA), "name": types.StringValue("web"), "node": types.StringValue("pve1"),
		"provisioned": types.BoolValue(true), settings.AppliedName: settings.Bookkeeping{Known: proxmox.KnownVolumes{Slots: []string{"scsi0"}}}.Value(),
	}
	allocatePrivate(&g.resp.Private)
	return g
}

func (g *doomed) configure(changes byhand.Params) {
	pvetest.NoError(g.T, g.hand.Configure(g.Context(), doomedVMID, changes))
}

// giveAway makes the VM another resource's.
func (g *doomed) giveAway() {
	g.configure(byhand.Params{"description": records.Marker{UID: pvetest.UIDB, VMID: doomedVMID}.String()})
}

func (g *doomed) config() *guestconfig.Config {
	config, err := g.client.Pending(g.Context(), guestconfig.KindVM, "pve1", doomedVMID)
	pvetest.NoError(g.T, err)
	return config
}

// loseMarker empties the notes of a VM whose state has restore_marker.
func (g *doomed) loseMarker() {
	config := g.config()
	guests.SaveFallbackIdentity(g.Context(), g.resp.Private, proxmox.Guest{SMBIOSUUID: config.SMBIOSUUID(), CTime: config.CTime()}, &g.resp.Diagnostics)
	g.configure(byhand.Params{"description": nil})
	g.state["restore_marker"] = types.BoolValue(true)
}

// lendDisk attaches the VM's disk to VM 20001.
func (g *doomed) lendDisk() {
	pvetest.NoError(g.T, g.hand.CreateVM(g.Context(), "pve1", 20001, byhand.Params{"scsi0": "local-lvm:vm-20999-disk-0"}))
}

func (g *doomed) plansReplacement(needs guests.Needs) {
	guests.PlannedNeeds.Set(g.Context(), g.resp.Private, needs, &g.resp.Diagnostics)
}

// begin sends the state with a schema of only the attributes that it has.
func (g *doomed) begin() (context.Context, *Deletion, context.CancelFunc) {
	attributes, attributeTypes := map[string]schema.Attribute{}, map[string]attr.Type{}
	for name, value := range g.state {
		attributeTypes[name] = value.Type(g.Context())
		switch value := value.(type) {
		case types.Int64:
			attributes[name] = schema.Int64Attribute{}
		case types.Bool:
			attributes[name] = schema.BoolAttribute{}
		case types.Map:
			attributes[name] = schema.MapAttribute{ElementType: value.ElementType(g.Context())}
		case types.Object:
			attributes[name] = schema.ObjectAttribute{AttributeTypes: value.AttributeTypes(g.Context())}
		default:
			attributes[name] = schema.StringAttribute{}
		}
	}
	raw, err := types.ObjectValueMust(attributeTypes, g.state).ToTerraformValue(g.Context())
	pvetest.NoError(g.T, err)
	g.resp.State = tfsdk.State{Schema: schema.Schema{Attributes: attributes}, Raw: raw}
	return BeginDelete(g.Context(), g.resource, resource.DeleteRequest{State: g.resp.State, Private: g.resp.Private}, &g.resp)
}

func (g *doomed) destroy() {
	ctx, d, end := g.begin()
	defer end()
	if d != nil {
		d.Destroy(ctx)
	}
}

// wantOutcome checks the destroy's one error or warning, and whether PVE still has a guest with the VMID.
func (g *doomed) wantOutcome(err, warning string, stays bool) {
	g.Helper()
	said := g.resp.Diagnostics
	if said.HasError() != (err != "") || (said.WarningsCount() > 0) != (warning != "") || !strings.Contains(fmt.Sprint(said), err+warning) {
		g.Errorf("got %v, want the error %q and the warning %q", said, err, warning)
	}
	if node, unread := g.hand.Node(g.Context(), doomedVMID); unread != nil || (node != "") != stays {
		g.Errorf("the VM is on node %q (%v), want it to stay: %t", node, unread, stays)
	}
}

// isVMIDOffered reports whether the run would give the VM's VMID to a new guest, once no other one is free.
func (g *doomed) isVMIDOffered() bool {
	var others vmids.InUse
	for vmid := g.client.VMIDRange().First; vmid < doomedVMID; vmid++ {
		others.Guests = append(others.Guests, vmid)
	}
	vmid, _ := g.client.IDs.Allocator.Take(g.Context(), 0, &others, false)
	return vmid == doomedVMID
}

func TestDestroyKeepsWhatItMustNotDelete(t *testing.T) {
	t.Parallel()
	const alreadyDeleted = "was already deleted"
	for name, test := range map[string]struct {
		prepare      func(*doomed)
		err, warning string
		stays        bool
	}{
		"nothing is in the way": {prepare: func(*doomed) {}},
		"it is protected":       {prepare: func(g *doomed) { g.configure(byhand.Params{"protection": 1}) }, err: "protected", stays: true},
		"its successor is not ready": {
			prepare: func(g *doomed) {
				g.resource.Data.Run().RecordDestroyed(run.GuestID(doomedVMID))
				successor.RecordCreated(g.client.Facts, &successor.Candidate{VMID: 20001, Name: "web", Kind: vmmodel.Kind, Unfinished: "It is unfinished"})
			},
			err: "its successor is not ready", stays: true,
		},
		"the template of its successor is gone": {
			prepare: func(g *doomed) { g.plansReplacement(guests.Needs{Source: 9000}) },
			err:     "from which its replacement is to be cloned", stays: true,
		},
		"another guest has attached its disk": {prepare: (*doomed).lendDisk, err: "another guest uses its volumes", stays: true},
		"the destroy of that guest has left it in place": {
			prepare: func(g *doomed) {
				g.lendDisk()
				user := *g
				user.state = maps.Clone(g.state)
				user.state["vmid"] = types.Int64Value(20001)
				_, _, end := user.begin()
				end()
			},
			err: "another guest uses its volumes", stays: true,
		},
		"its storage was deleted": {
			prepare: func(g *doomed) { clienttest.AsRoot(g.T, g.lab, http.MethodDelete, "/storage/local-lvm") },
			err:     "local-lvm", stays: true,
		},
		"another guest has its VMID": {prepare: (*doomed).giveAway, warning: alreadyDeleted, stays: true},
		"its marker is restored":     {prepare: (*doomed).loseMarker},
		"no marker is restored on another guest": {
			prepare: func(g *doomed) { g.loseMarker(); g.giveAway() },
			warning: alreadyDeleted, stays: true,
		},
		"the CLI has hidden its plan's warning": {
			prepare: func(g *doomed) {
				hidden := map[string]string{"summary": "Data is deleted", "detail": "The disk scsi0 is deleted."}
				tfbase.PlanField[map[string]string]("hidden_loss").Set(g.Context(), g.resp.Private, hidden, &g.resp.Diagnostics)
			},
			warning: "The disk scsi0 is deleted",
		},
		"it is paused, and may not be forced off": {
			prepare: func(g *doomed) {
				pvetest.NoError(g.T, g.hand.Power(g.Context(), doomedVMID, "start"))
				pvetest.NoError(g.T, g.hand.Power(g.Context(), doomedVMID, "suspend"))
				g.state["stop"] = types.ObjectValueMust(map[string]attr.Type{"force": types.BoolType}, map[string]attr.Value{"force": types.BoolValue(false)})
			},
			err: "paused", stays: true,
		},
		"the provider has no client": {prepare: func(g *doomed) { g.resource.Data = nil }, err: "provider", stays: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newDoomed(t)
			test.prepare(g)
			g.destroy()
			g.wantOutcome(test.err, test.warning, test.stays)
		})
	}
}

func TestRejectedDestroyRestoresNoMarker(t *testing.T) {
	t.Parallel()
	g := newDoomed(t)
	g.loseMarker()
	g.lendDisk()
	g.destroy()
	g.wantOutcome("another guest uses its volumes", "", true)
	if notes := g.config().Description(); notes != "" {
		t.Errorf("the destroy has written the notes %q", notes)
	}
}

func TestVMIDIsReusedOnlyAfterACompleteDestroy(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		destroy   func(*doomed)
		isOffered bool
	}{
		"it succeeds":                {destroy: (*doomed).destroy, isOffered: true},
		"another guest has the VMID": {destroy: func(g *doomed) { g.giveAway(); g.destroy() }},
		"a later step fails": {destroy: func(g *doomed) {
			ctx, d, end := g.begin()
			d.Destroy(ctx)
			d.Diags.AddError("Cannot delete the seed", "")
			end()
		}},
		"its successor is configured with the VMID": {destroy: func(g *doomed) {
			guests.PlannedSuccessor.Set(g.Context(), g.resp.Private, doomedVMID, &g.resp.Diagnostics)
			g.destroy()
		}},
		"it was a template": {destroy: func(g *doomed) {
			pvetest.NoError(g.T, g.hand.Task(g.Context(), http.MethodPost, pvetest.VMPath("pve1", doomedVMID, "template"), nil))
			ctx, d, end := g.begin()
			defer end()
			if !d.PrepareTemplate(ctx) || !d.Destroy(ctx) {
				g.Error(d.Diags)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newDoomed(t)
			if test.destroy(g); g.isVMIDOffered() != test.isOffered {
				t.Errorf("want the VMID to be offered: %t", test.isOffered)
			}
		})
	}
}

func TestDestroyOfATemplateSparesAVM(t *testing.T) {
	t.Parallel()
	g := newDoomed(t)
	ctx, d, end := g.begin()
	defer end()
	if d.PrepareTemplate(ctx) {
		t.Error("a VM may be destroyed as a template")
	}
	g.wantOutcome("template", "", true)
}

func TestDestroyTellsTheRunWhatItsGuestWas(t *testing.T) {
	t.Parallel()
	for status, hasWorked := range map[string]bool{"running": true, "stopped": false} {
		g := newDoomed(t)
		g.plansReplacement(guests.Needs{})
		g.state["status"] = types.StringValue(status)
		g.state["devices"] = types.MapValueMust(types.StringType, map[string]attr.Value{
			"scsi0": types.StringValue(g.config().Get("scsi0")), "net0": types.StringValue("virtio,bridge=vmbr0,tag=7"),
		})
		g.destroy()
		g.wantOutcome("", "", false)
		if guestnet.HasWorked(g.client.Facts, "pve1", "vmbr0", guestnet.NeedsVLAN) != hasWorked {
			t.Errorf("a %s VM proves that its bridge carries VLANs: want %t", status, hasWorked)
		}
		if !g.resource.IsReplaced(doomedVMID) {
			t.Error("the VM's firewall and snapshots do not learn that it is gone")
		}
		if uids := guests.EarlierUIDs(g.client, doomedVMID, "").String(); !strings.Contains(uids, pvetest.UIDA) {
			t.Errorf("a guest that is restored to the VMID gets the earlier uids %s", uids)
		}
	}
}

// The state has pve2, from where the VM has migrated since the plan.
func TestFailedDestroySavesTheNodeThatMayHaveLeftovers(t *testing.T) {
	t.Parallel()
	for want, fail := range map[string]func(*doomed){
		"pve1": func(g *doomed) {
			labtest.InjectTask(g.T, g.lab, pvelab.TaskFault{Type: "qmdestroy", Exit: "injected failure"})
		},
		"pve2": func(g *doomed) { g.configure(byhand.Params{"protection": 1}) },
	} {
		g := newDoomed(t)
		g.state["node"] = types.StringValue("pve2")
		fail(g)
		g.destroy()
		if got := settings.Load(t.Context(), g.resp.State, &g.resp.Diagnostics).Node(); got != want || !g.resp.Diagnostics.HasError() {
			t.Errorf("the state has node %s after %v, want %s after an error", got, g.resp.Diagnostics, want)
		}
	}
}

// The state has no devices, like one that an early release has written, so only the known slots protect the new disk.
func TestDiskAddedDuringTheShutdownIsKept(t *testing.T) {
	t.Parallel()
	g := newDoomed(t)
	pvetest.NoError(t, g.hand.Power(t.Context(), doomedVMID, "start"))
	isAdded := false
	g.resource.Data.Client = clienttest.OnLab(t, g.lab, func(next http.RoundTripper) http.RoundTripper {
		return doomedTransport(func(r *http.Request) (*http.Response, error) {
			if !isAdded && strings.HasSuffix(r.URL.Path, "/status/shutdown") {
				isAdded = true
				g.configure(byhand.Params{"scsi1": "local-lvm:1"})
			}
			return next.RoundTrip(r)
		})
	})
	g.destroy()
	g.wantOutcome("scsi1", "", true)
}

type doomedTransport func(*http.Request) (*http.Response, error)

func (f doomedTransport) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestDestroyThatPVEWouldRejectKeepsTheReplication(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		prepare func(*doomed)
		err     string
	}{
		"somebody has put the VM under HA": {
			prepare: func(g *doomed) {
				clienttest.AsRoot(g.T, g.lab, http.MethodPost, "/cluster/ha/resources", "sid", "vm:20999", "state", "stopped")
			},
			err: "it is under HA or replicated",
		},
		"the token may not destroy it": {
			prepare: func(g *doomed) {
				id, secret := pvetest.User(g.T, g.hand, 1, map[string][]string{"/": {"Sys.Audit", "VM.Audit", "VM.Replicate", "Datastore.Audit", "Datastore.Allocate"}})
				client, err := proxmox.New(proxmox.Options{
					VMIDRange: g.client.VMIDRange(),
					Endpoint:  g.lab.URL(), TokenID: id, TokenSecret: secret, CAPEM: g.lab.CAPEM(), Clock: pvetest.FastClock{}, Transport: g.lab.Shortcut(),
				})
				pvetest.NoError(g.T, err)
				g.resource.Data.Client = client
			},
			err: "the API token lacks VM.Allocate",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newDoomed(t)
			g.configure(byhand.Params{"scsi0": g.config().Get("scsi0") + ",replicate=0", "scsi1": "local-zfs:1"})
			job := strconv.Itoa(doomedVMID) + "-0"
			clienttest.AsRoot(t, g.lab, http.MethodPost, "/cluster/replication", "id", job, "type", "local", "target", "pve2")
			g.state[settings.AppliedName] = settings.Bookkeeping{Known: proxmox.KnownVolumes{Slots: []string{"scsi0", "scsi1"}}}.Value()
			g.state["replication"] = types.MapValueMust(types.StringType, map[string]attr.Value{"pve2": types.StringValue("")})
			test.prepare(g)
			g.destroy()
			g.wantOutcome(test.err, "", true)
			if got := fmt.Sprint(clienttest.AsRoot(t, g.lab, http.MethodGet, "/cluster/replication")); !strings.Contains(got, job) || strings.Contains(got, "remove_job") {
				t.Errorf("got the jobs %s, want %s unchanged", got, job)
			}
		})
	}
}

// A migration leaves the digest as it is, but on a local storage the unused disk's name then means another volume.
func TestUnusedDiskIsProvenAgainOnAnotherNode(t *testing.T) {
	t.Parallel()
	cluster := clienttest.NewCluster()
	cluster.Find("/storage", "tank")["type"] = "lvmthin"
	for i, node := range clienttest.Nodes {
		cluster.Find("/nodes/"+node+"/storage", "tank")["type"] = "lvmthin"
		cluster.Find("/nodes/"+node+"/storage/tank/content", volumeZero)["ctime"] = pvetest.CTime + i
	}
	a, planned, migrated := volumeApply(cluster.Client(t)), vmHaving("unused0", volumeZero), vmHaving("unused0", volumeZero)
	migrated.Node = "pve2"
	fingerprint, err := guests.FingerprintRecord(t.Context(), a.Client, planned, volumeZero)
	pvetest.NoError(t, err)
	d := &Deletion{Client: a.Client, Diags: a.Diags, kind: a.Kind, private: a.Private}
	check := d.options(t.Context(), run.ManagedGuest{Guest: a.Guest, Known: proxmox.KnownVolumes{Fingerprints: []proxmox.VolumeFingerprint{fingerprint}}}).Check
	pvetest.NoError(t, check(planned))
	if err := check(migrated); !strings.Contains(fmt.Sprint(err), volumeZero) {
		t.Errorf("got %v, want the disk to be kept", err)
	}
}
