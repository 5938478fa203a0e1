package explain_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// apiError returns a PVE error response with the given message.
func apiError(status int, text string) error {
	return &apierrors.Error{Status: status, Reason: text, Message: text, Method: "GET", Path: "/nodes/pve1/qemu/20000/config"}
}

func TestAddError(t *testing.T) {
	t.Parallel()

	upid, err := codec.ParseUPID("UPID:pve1:00001234:00ABCDEF:66AABBCC:qmclone:9000:terraform@pve!ci:")
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		err             error
		summary, detail []string
	}{
		"unauthorized": {
			apiError(http.StatusUnauthorized, "Authentication failed!"),
			[]string{"token is not accepted"},
			[]string{"expired", "pveum user token list", "token_id"},
		},
		"a privilege is missing": {
			apiError(http.StatusForbidden, "Permission check failed (/sdn/zones/localnetwork/vmbr0, SDN.Use)"),
			[]string{"lacks SDN.Use on /sdn/zones/localnetwork/vmbr0"},
			[]string{"pveum acl modify /sdn/zones/localnetwork/vmbr0", "privilege separation", "bridge"},
		},
		"one of several privileges is missing": {
			apiError(http.StatusForbidden, "Permission check failed (/storage/local, Datastore.Audit|Datastore.AllocateSpace)"),
			[]string{"Datastore.Audit or Datastore.AllocateSpace on /storage/local"},
			[]string{"pveum role add"},
		},
		"an ISO image may not be deleted": {
			apiError(http.StatusForbidden, "Permission check failed (/storage/seeds, Datastore.Allocate)"),
			[]string{"Datastore.Allocate on /storage/seeds"},
			[]string{"Datastore.Allocate is needed to ", "to delete ISO images; "},
		},
		"a restricted tag": {
			apiError(http.StatusForbidden, "Permission check failed (/, Sys.Modify for modifying tag 'prod')"),
			[]string{`lacks Sys.Modify on /, which the tag "prod" requires`},
			[]string{"registered-tags", "user-tag-access", "another tag"},
		},
		"a root-only setting": {
			apiError(http.StatusInternalServerError, "only root can set 'args' config"),
			[]string{"permission denied"},
			[]string{"even to root's own"},
		},
		"a stale digest": {
			apiError(http.StatusInternalServerError, "checksum mismatch (file change by other user?)"),
			[]string{"changed concurrently"},
			[]string{"Apply again"},
		},
		"a locked guest": {
			apiError(http.StatusInternalServerError, "VM is locked (backup)"),
			[]string{"locked by another operation"},
			[]string{"qm unlock"},
		},
		"a lock timeout": {
			apiError(http.StatusInternalServerError, "can't lock file '/var/lock/qemu-server/lock-20000.conf' - got timeout"),
			[]string{"timed out waiting for another operation's lock"},
			[]string{"Nothing was started"},
		},
		"a config file that already exists": {
			apiError(http.StatusInternalServerError, "unable to create VM 20000: config file already exists"),
			[]string{"already exists"},
			[]string{"never taken over"},
		},
		"a task that failed": {
			&apierrors.TaskError{UPID: upid, ExitStatus: "clone failed: out of luck", LogTail: []string{"creating full clone", "TASK ERROR: clone failed"}},
			[]string{"Cannot clone template 9000"},
			[]string{"out of luck", "creating full clone", "UPID:pve1:", "qmclone"},
		},
		"a full storage": {
			&apierrors.TaskError{UPID: upid, ExitStatus: "clone failed: No space left on device", LogTail: []string{"TASK ERROR"}},
			[]string{"storage is full"},
			[]string{"TASK ERROR", "Free space"},
		},
		"a bridge that does not exist": {
			&apierrors.TaskError{UPID: upid, ExitStatus: "bridge 'vmbr9' does not exist"},
			[]string{"no such bridge"},
			[]string{"vmbr9", "proxmox_node"},
		},
		"an HA resource in the error state": {
			&apierrors.TaskError{UPID: upid, ExitStatus: "failed: exit code 255", LogTail: []string{"service 'ct:100' in error state, must be disabled and fixed first"}},
			[]string{"HA resource is in the error state"},
			[]string{"ha-manager set ct:100 --state disabled"},
		},
		"a storage that does not exist": {
			apiError(http.StatusInternalServerError, "storage 'nope' does not exist"),
			[]string{"no such storage"},
			[]string{"pvesm status"},
		},
		"an unsupported content type": {
			apiError(http.StatusInternalServerError, "storage 'seeds' does not support vm images"),
			[]string{"does not allow this content type"},
			[]string{"pvesm set"},
		},
		"a pool that does not exist": {
			apiError(http.StatusForbidden, "Permission check failed (pool 'nope' does not exist)"),
			[]string{"pool 'nope' does not exist"},
			[]string{"depends_on to that resource"},
		},
		"a guest that PVE does not find": {
			apiError(http.StatusInternalServerError, "Configuration file 'nodes/pve1/qemu-server/20000.conf' does not exist"),
			[]string{"it does not exist"},
			[]string{"Check its name or id"},
		},
		"a timeout": {
			fmt.Errorf("wait for the agent: %w", context.DeadlineExceeded),
			[]string{"timed out"},
			[]string{"timeouts"},
		},
		"a node that is down": {
			apiError(595, "No route to host"),
			[]string{"cannot be reached"},
			[]string{"when the node is back", "The endpoint responds"},
		},
		"a certificate": {
			&apierrors.TLSError{Endpoint: "pve1:8006", Cause: "the node's certificate is not trusted", Problem: "it is signed by an unknown CA", Remedy: "set ca_file"},
			[]string{"certificate is not trusted"},
			[]string{"pve1:8006", "unknown CA", "Set ca_file."},
		},
		"another cluster": {
			&apierrors.ClusterMismatchError{Endpoint: "pve9:8006", Want: "dc1", Got: "dc2"},
			[]string{"another cluster"},
			[]string{"dc1", "dc2"},
		},
		"a lost response": {
			&apierrors.LostResponseError{Method: "POST", Path: "/nodes/pve1/qemu/9000/clone", Err: errors.New("EOF")},
			[]string{"response from Proxmox VE was lost"},
			[]string{"POST /nodes/pve1/qemu/9000/clone", "may or may not"},
		},
		"an interrupted wait": {
			&apierrors.InterruptedError{UPID: upid, Err: context.DeadlineExceeded},
			[]string{"stopped waiting"},
			[]string{"UPID:pve1:", "timeouts"},
		},
		"another guest has the VMID": {
			&proxmox.OwnershipError{Ownership: proxmox.Unmanaged, VMID: 20000, Node: "pve1", UID: "7d9c1f6e-0000-4000-8000-000000000001", Detail: "it carries another guest's marker"},
			[]string{"not managed by this provider"},
			[]string{"VM 20000", "another guest's marker", "Nothing was done", "shows the original guest as deleted"},
		},
		"an unmanaged guest": {
			&proxmox.OwnershipError{Ownership: proxmox.Unmanaged, VMID: 20000, Node: "pve1", Detail: "it carries no marker"},
			[]string{"not managed by this provider"},
			[]string{"VM 20000 on pve1 is an unmanaged guest", "Nothing was done", "adopt:20000"},
		},
		"a deleted guest": {
			&proxmox.OwnershipError{Ownership: proxmox.Gone, VMID: 20000, UID: "7d9c1f6e-0000-4000-8000-000000000001"},
			[]string{"does not exist any more"},
			[]string{"The next plan shows it as deleted"},
		},
		"a guest that never existed": {
			&proxmox.OwnershipError{Ownership: proxmox.Gone, VMID: 20000},
			[]string{"there is no such guest"},
			[]string{"VM 20000 does not exist.", "Check its VMID"},
		},
		"a damaged marker": {
			&proxmox.OwnershipError{Ownership: proxmox.Damaged, VMID: 20000, UID: "7d9c1f6e-0000-4000-8000-000000000001"},
			[]string{"marker is missing"},
			[]string{"terraform-proxmox-uid=7d9c1f6e-0000-4000-8000-000000000001/20000", "restore_marker = true", "add the marker"},
		},
		"a guest that may not be read": {
			&proxmox.OwnershipError{Ownership: proxmox.Unreadable, VMID: 20000},
			[]string{"may not read"},
			[]string{"VM.Audit on /vms/20000"},
		},
		"an unfinished guest": {
			&lifecycle.UnfinishedError{VMID: 20007, Node: "pve1", Name: "web", UID: "7d9c1f6e-0000-4000-8000-000000000001"},
			[]string{"left it unfinished"},
			[]string{"20007", "terraform import", "destroy VM 20007"},
		},
		"a VMID in use": {
			&proxmox.TakenError{VMID: 20007, Detail: "VM 20007 \"other\""},
			[]string{"VMID is already in use"},
			[]string{"20007", "other", "another vmid"},
		},
		"an exhausted range": {
			&proxmox.ExhaustedError{Range: proxmox.VMIDRange{First: 20000, Last: 20009}, Used: 4, Highest: 20009},
			[]string{"exhausted"},
			[]string{"20000-20009", "4 of its 10", "PROXMOX_VMID_RANGE"},
		},
		"a range exhausted by a reservation": {
			&proxmox.ExhaustedError{Range: proxmox.VMIDRange{First: 20000, Last: 20009}, Used: 4, Highest: 20009, Pool: "terraform/id-20009"},
			[]string{"exhausted"},
			[]string{`the pool "terraform/id-20009" reserves 20009`, "pveum pool delete terraform/id-20009"},
		},
		"no range": {proxmox.ErrNoRange, []string{"no VMID range"}, []string{"PROXMOX_VMID_RANGE"}},
		"an id outside the range": {
			&proxmox.OutOfRangeError{VMID: 100, Range: proxmox.VMIDRange{First: 20000, Last: 20009}},
			[]string{"outside the configured range"},
			[]string{"100", "20000-20009"},
		},
		"a protected guest": {lifecycle.ErrProtected, []string{"protected"}, []string{"Nothing was stopped", "protection = false"}},
		"a container with a stale lock": {
			&lifecycle.StaleLockError{Kind: guestconfig.KindContainer, VMID: 20007, Node: "pve1", IsIncomplete: true, Err: errors.New("it is locked")},
			[]string{"stale lock"},
			[]string{"pct unlock 20007", "pct destroy 20007"},
		},
		"a guest locked by a backup": {
			&proxmox.LockedError{VMID: 20007, Node: "pve1", Lock: "backup"},
			[]string{"locked by another operation"},
			[]string{"backup", "qm unlock"},
		},
		"a VM with a stale lock": {
			&lifecycle.StaleLockError{VMID: 20007, Node: "pve1", Err: &proxmox.OwnershipError{Ownership: proxmox.Stub, VMID: 20007, Node: "pve1"}},
			[]string{"stale lock"},
			[]string{"qm unlock 20007", "root on node pve1"},
		},
		"anything else": {
			errors.New("something odd"),
			[]string{"Cannot clone template 9000"},
			[]string{"something odd"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var diags diag.Diagnostics
			explain.AddError(&diags, "clone template 9000", fmt.Errorf("wrapped: %w", test.err))
			if diags.ErrorsCount() != 1 {
				t.Fatalf("got %v, want one error", diags)
			}
			assertContains(t, "summary", diags[0].Summary(), append(test.summary, "Cannot clone template 9000"))
			assertContains(t, "detail", diags[0].Detail(), test.detail)
		})
	}
}

func TestNilErrorAddsNoDiagnostic(t *testing.T) {
	t.Parallel()

	var diags diag.Diagnostics
	explain.AddError(&diags, "do it", nil)
	explain.AddWarning(&diags, "do it", nil)
	explain.AddAttributeError(&diags, path.Root("name"), "do it", nil)
	if len(diags) != 0 {
		t.Errorf("a nil error adds %v, want nothing", diags)
	}
}

func TestAddWarningAndAttributeError(t *testing.T) {
	t.Parallel()

	var diags diag.Diagnostics
	explain.AddWarning(&diags, "do it", errors.New("odd"))
	explain.AddAttributeError(&diags, path.Root("name"), "do it", errors.New("odd"))
	if diags.WarningsCount() != 1 || diags.ErrorsCount() != 1 {
		t.Fatalf("got %v, want a warning and an error", diags)
	}
	at, ok := diags.Errors()[0].(diag.DiagnosticWithPath)
	if !ok || !at.Path().Equal(path.Root("name")) {
		t.Errorf("the error is not at the attribute: %v", diags.Errors()[0])
	}
}

func assertContains(t *testing.T, what, text string, parts []string) {
	t.Helper()

	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("the %s does not contain %q: %s", what, part, text)
		}
	}
}
