package provider

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestUnmanagedGuestIsNotImported checks that no spelling of an ID or identity reaches an unmanaged
// guest or its objects, and that a name cannot redirect a request to another path.
func TestUnmanagedGuestIsNotImported(t *testing.T) {
	t.Parallel()

	const foreign = 101
	lab := protocol.NewLab(t, New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 20099}, "defaults": protocol.Object{"node": "pve1"},
	})
	rule := byhand.Params{"type": "in", "action": "ACCEPT", "comment": "a stranger's"}
	check(t, lab.Hand.CreateVM(t.Context(), "pve1", foreign, byhand.Params{"name": "stranger"}))
	check(t, lab.Hand.Call(t.Context(), http.MethodPost, fmt.Sprintf("/nodes/pve1/qemu/%d/firewall/rules", foreign), rule, nil))
	before := lab.Counters().Snapshot()

	slashes := []string{"/", "//", "%2F", "%2f", "%252F", "/./", "/x/../", "\\", "\n", "?", "#", ":"}
	ids := []string{"", "/", "..", "101", "0101", "+101", "-101", " 101", "101 ", "101\n", "1e2", "0x65", "١٠١", "adopt:101", "adopt:pve1/101", "adopt:adopt:101", "adopt:", "\x1b[2J101"}
	for _, slash := range slashes {
		guest := strings.Join([]string{"pve1", "qemu", "101"}, slash)
		ids = append(ids, guest, "pve1"+slash+"101", "node/"+guest, "node/pve1"+slash, "node/"+guest+":web", "cluster"+slash+"..", "vm"+slash+"101", "vm/20000"+slash+".."+slash+"101",
			"container/101"+slash, "security_group/web"+slash+".."+slash+"..", "pve1"+slash+"local:iso/..", guest+"/seeds:iso/x.iso")
	}
	for name, schema := range lab.Schemas.ResourceSchemas {
		for _, id := range ids {
			if id == "" || schema == nil {
				continue
			}
			if object, diagnostics := lab.Import(t, name, id, nil); len(diagnostics.Errors()) == 0 && object.State != nil {
				t.Errorf("%s %q is imported: %s", name, id, diagnostics)
			}
		}
	}
	for _, id := range ids {
		for name, identity := range map[string]protocol.Object{
			"proxmox_firewall": {"id": id},
			"proxmox_seed_iso": {"volume_id": id, "node": "pve1/qemu/101"},
			"proxmox_image":    {"volume_id": id, "node": "pve1/qemu/101"},
		} {
			if _, diagnostics := lab.Import(t, name, "", identity); len(diagnostics.Errors()) == 0 {
				t.Errorf("%s %v is imported: %s", name, identity, diagnostics)
			}
		}
	}
	for call := range lab.Counters().Snapshot().Sub(before).Requests {
		if !strings.HasPrefix(call, "GET ") || strings.Contains(call, "?") || strings.Contains(call, "{vmid}") {
			t.Errorf("%s was called", call)
		}
	}
	_, diagnostics := lab.Import(t, "proxmox_firewall", "node/pve1/qemu/101", nil)
	if want := `"pve1/qemu/101" is not a valid node name`; !strings.Contains(diagnostics.String(), want) {
		t.Errorf("%s does not contain %s", diagnostics, want)
	}
}
