package successor

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
)

// The old guest of a scene is the VM "blue". No guest has deletedVMID, and outsideVMID is not in the provider's range.
const oldVMID, deletedVMID, outsideVMID = 100, 119, 200

var sceneFailure = pvetest.On("").Fail(http.StatusBadRequest, "injected failure")

// inPVE has the guests of a scene by VMID. Each is a running, managed VM, and is described by its name and these words:
//
//   - "app" is in the group of that name, and "other" in another group. "not-ready" has that tag.
//   - "same-checks" and "own-checks" have the tag of the old guest's checks, or of different ones.
//   - "failing" does not pass wait_for, "starting" has not finished its start, and "stopped" is off.
//   - "container", "template" and "unmarked" are no managed VMs.
//   - "unreported" has no name in the cluster's list, and "unreadable" has a configuration that cannot be read.
type inPVE map[int]string

// scene is an old guest, the cluster around it, and one run of the provider.
type scene struct {
	cluster  clienttest.Cluster
	resource *guests.Resource
	state    settings.Document
	// plan is the response that has the old guest's private state.
	plan resource.ModifyPlanResponse
}

func hasWord(text, word string) bool { return slices.Contains(strings.Fields(text), word) }

func uidOf(vmid int) string { return fmt.Sprintf("7d9c1f6e-0000-4000-8000-%012d", vmid) }

func guestNamed(vmid int, name string) Guest { return Guest{VMID: vmid, UID: uidOf(vmid), Name: name} }

// allocate fills a pointer whose type the framework does not export.
func allocate[T any](pointer **T) { *pointer = new(T) }

// newScene describes the old guest by words too. "app" is in that group, "not-ready" has failed its checks, "unfinished"
// was never provisioned, and "nameless" has no name. "destroy" is in `terraform destroy`, and "saved-destroy" in the
// apply of its saved plan.
func newScene(t *testing.T, old string, others inPVE, recorded []Guest) *scene {
	t.Helper()
	s := &scene{cluster: clienttest.NewCluster(), state: oldState(old)}
	s.cluster["/cluster/nextid"] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		pvetest.Respond(w, pvetest.On("").Data(r.FormValue("vmid")))
	})
	s.addGuest(oldVMID, "blue "+old)
	for vmid, words := range others {
		s.addGuest(vmid, words)
	}
	kind := &guests.Kind{Kind: guestconfig.KindVM, NameAttribute: "name"}
	kind.Awaited = func(_ context.Context, _ *proxmox.Client, config *guestconfig.Config, _ settings.Document, _ string) (string, error) {
		if hasWord(others[config.VMID], "failing") {
			return "the agent does not run", nil
		}
		return "", nil
	}
	s.resource = new(guests.NewResource("vm", kind))
	s.resource.Data = &tfbase.ProviderData{Client: s.cluster.Client(t), Facts: new(runfacts.Store)}
	s.resource.Data.Command.Destroys = hasWord(old, "destroy")
	allocate(&s.plan.Private)
	guests.PrivateInDestroy.SetOrDrop(t.Context(), s.plan.Private, hasWord(old, "saved-destroy"), &s.plan.Diagnostics)
	privateSuccessors.SetOrDrop(t.Context(), s.plan.Private, recorded, &s.plan.Diagnostics)
	return s
}

func oldState(old string) settings.Document {
	values := map[string]attr.Value{
		"vmid": types.Int64Value(oldVMID), "wait_for": types.StringValue("agent"), "provisioned": types.BoolValue(!hasWord(old, "unfinished")),
	}
	if !hasWord(old, "nameless") {
		values["name"] = types.StringValue("blue")
	}
	if hasWord(old, "app") {
		values["rolling_update"] = types.ObjectValueMust(
			map[string]attr.Type{"group": types.StringType, "ready": types.BoolType},
			map[string]attr.Value{"group": types.StringValue("app"), "ready": types.BoolValue(!hasWord(old, "not-ready"))})
	}
	return settings.Document{Values: values}
}

func (s *scene) addGuest(vmid int, words string) {
	name, kind := strings.Fields(words)[0], "qemu"
	tags := records.GroupTags{NotReady: hasWord(words, "not-ready")}
	listed := pvetest.VMResource(vmid, "pve1", name)
	status := clienttest.Entry{"vmid": vmid, "name": name, "status": "running", "qmpstatus": "running", "running-qemu": "10.0.2"}
	var changes []string
	for _, word := range strings.Fields(words)[1:] {
		switch word {
		case "app", "other":
			tags.Group = word
		case "same-checks":
			tags.Checks = rolling.Checks{WaitFor: "agent"}.Digest(guestconfig.KindVM)
		case "own-checks":
			tags.Checks = rolling.Checks{WaitFor: "cloud-init"}.Digest(guestconfig.KindVM)
		case "starting":
			delete(status, "running-qemu")
		case "stopped":
			status["status"], status["qmpstatus"] = "stopped", "stopped"
		case "container":
			kind = "lxc"
		case "template":
			listed["template"], status["template"] = 1, 1
		case "unmarked":
			changes = []string{"description", ""}
		case "unreported":
			delete(listed, "name")
		}
	}
	listed["type"], listed["tags"] = kind, tags.Join("")
	s.cluster.Add("/cluster/resources", listed)
	s.cluster.Add("/nodes/pve1/"+kind, status)
	at := fmt.Sprintf("/nodes/pve1/%s/%d/", kind, vmid)
	s.cluster[at+"status/current"] = status
	s.cluster[at+"pending"] = pvetest.ConfigOf(records.Marker{UID: uidOf(vmid), VMID: vmid}, append(changes, "name", name, "tags", tags.Join(""))...)
	if hasWord(words, "unreadable") {
		s.cluster[at+"pending"] = sceneFailure
	}
}

// wantKept checks that the old guest's destroy is rejected with an error that contains reason, or is allowed if that is "".
func (s *scene) wantKept(t *testing.T, reason string) {
	t.Helper()
	var diags diag.Diagnostics
	Check(t.Context(), s.resource, s.resource.Data.Client, s.state, s.plan.Private, &diags)
	if diags.HasError() != (reason != "") || !strings.Contains(fmt.Sprint(diags), reason) {
		t.Errorf("got %v, want %s", diags, cmp.Or(reason, "no error"))
	}
}

func (s *scene) wantRecorded(t *testing.T, want []Guest) {
	t.Helper()
	if got := privateSuccessors.Get(t.Context(), s.plan.Private, &s.plan.Diagnostics); !slices.Equal(got, want) {
		t.Errorf("the recorded successors are %+v, want %+v", got, want)
	}
}
