package provider

import (
	"net/http"
	"strings"
	"testing"
	"unicode"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestDiagnosticsArePrintable checks that text from Proxmox VE can neither control nor flood the
// terminal, and that the remedy is still shown.
func TestDiagnosticsArePrintable(t *testing.T) {
	t.Parallel()

	lab := protocol.NewLab(t, New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 20099}, "defaults": protocol.Object{"node": "pve1"},
	})
	said := "VM is locked (backup)\x1b[2J\x1b]0;owned\x07\u009b31m\u202e" + strings.Repeat("x", 100_000)
	labtest.Inject(t, lab.Lab, pvelab.Fault{Method: http.MethodGet, Path: ".*/firewall/.*", Times: -1, Status: http.StatusInternalServerError, Text: said})
	_, diagnostics := lab.Import(t, "proxmox_firewall", "node/pve1", nil)
	if len(diagnostics.Errors()) == 0 {
		_, diagnostics = lab.ReadDataSource(t, "proxmox_firewall_log", protocol.Object{"node": "pve1"})
	}
	got := diagnostics.String()
	if !strings.Contains(got, "VM is locked (backup)") || !strings.Contains(got, "qm unlock") {
		t.Fatalf("the diagnostic lacks the cause or the remedy: %.500s", got)
	}
	if i := strings.IndexFunc(got, func(r rune) bool { return r != '\n' && unicode.IsControl(r) || unicode.Is(unicode.Cf, r) }); i >= 0 {
		t.Errorf("the diagnostic contains a control character: %q", got[i:i+10])
	}
	if len(got) > 15_000 {
		t.Errorf("the diagnostic has %d bytes, want at most 15000", len(got))
	}
}
