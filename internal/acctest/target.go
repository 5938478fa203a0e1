// Package acctest runs the provider with a real Terraform or OpenTofu against Proxmox VE: the
// embedded lab, or a real node configured in the environment.
//
// Tests read what they assert back through the API, so the same tests work on both. The provider
// connects through a proxy, which counts its calls and injects faults on demand; see
// [Target.Proxy]. Features that only the lab has are in [Target.Lab]. A test that needs them gives
// its reason to [OnlyLab].
package acctest

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/pvelab"
)

// Target is the Proxmox VE that a test runs against.
type Target struct {
	// Endpoint is the proxy's URL. CAFile also trusts PVE's own endpoints.
	Endpoint string
	// Direct is the endpoint behind the proxy.
	Direct      string
	TokenID     string
	TokenSecret string
	CAFile      string
	// Proxy sits between the provider and the API, for faults, kills and call counts.
	Proxy *proxy.Proxy
	// Node is where guests are created, and Template is the VMID they are cloned from.
	Node     string
	Template int
	// First and Last delimit the VMIDs that this test may use. No other test uses them at the same
	// time.
	First, Last int
	// Lab is nil on a real node.
	Lab *pvelab.Lab
	// Hand sends raw API calls with the same token, bypassing the proxy.
	Hand *byhand.Hand

	// translator is nil on a lab; see [Target.Translate].
	translator *strings.Replacer
	// shortcut carries the calls of a provider in the test's process, unless it is nil.
	shortcut http.RoundTripper
}

// labSpeed shortens a clone of a few seconds to tens of milliseconds.
const labSpeed = 50

// New returns the target configured by PROXMOX_ENDPOINT and related variables, or starts a
// dedicated lab with the given options. Without TF_ACC, the test is skipped.
func New(t *testing.T, lab ...pvelab.Options) *Target {
	t.Helper()
	if os.Getenv("TF_ACC") == "" {
		t.Skip("TF_ACC is not set")
	}
	if onRealNode() {
		return realNode(t)
	}

	return startLab(t, append(lab, pvelab.Options{})[0])
}

func onRealNode() bool { return os.Getenv("PROXMOX_ENDPOINT") != "" }

// OnlyLab is [New] for a test that cannot run on a real node; see [NeedLab].
func OnlyLab(t *testing.T, reason string, lab ...pvelab.Options) *Target {
	t.Helper()
	NeedLab(t, reason)

	return New(t, lab...)
}

// NeedLab skips a test on a real node, with the given reason.
func NeedLab(t *testing.T, reason string) {
	t.Helper()
	if onRealNode() {
		t.Skip("needs the lab: " + reason)
	}
}

// EachVersion runs a test against each PVE version that the lab simulates, or once against the real
// node.
func EachVersion(t *testing.T, test func(t *testing.T, target *Target), lab ...pvelab.Options) {
	t.Helper()
	if onRealNode() {
		test(t, New(t))
		return
	}
	options := append(lab, pvelab.Options{})[0]
	labtest.EachVersion(t, func(t *testing.T, version string) {
		of := options
		of.Version = version
		test(t, New(t, of))
	})
}

func startLab(t *testing.T, options pvelab.Options) *Target {
	t.Helper()

	options.Speed = cmp.Or(options.Speed, labSpeed)
	options.MaxTLSVersion = cmp.Or(options.MaxTLSVersion, tls.VersionTLS12)
	lab := labtest.Start(t, options)

	id, secret := lab.Token("full")

	target := connectTarget(t, &Target{
		Endpoint: lab.URL(), TokenID: id, TokenSecret: secret,
		Node: "pve1", Template: 9000, First: 20000, Last: 20999, Lab: lab,
	}, lab.CAPEM(), options.MaxTLSVersion)
	target.Hand.TakeShortcut(lab.Shortcut())
	target.shortcut = target.Proxy.Shortcut(lab.Shortcut())

	return target
}

func realNode(t *testing.T) *Target {
	t.Helper()

	template, err := strconv.Atoi(required(t, "PROXMOX_TEMPLATE_VMID"))
	if err != nil {
		t.Fatalf("PROXMOX_TEMPLATE_VMID: %v", err)
	}
	target := &Target{
		Endpoint:    required(t, "PROXMOX_ENDPOINT"),
		TokenID:     required(t, "PROXMOX_TOKEN_ID"),
		TokenSecret: required(t, "PROXMOX_TOKEN_SECRET"),
		Node:        required(t, "PROXMOX_NODE"),
		Template:    template,
	}

	var ca []byte
	if file := os.Getenv("PROXMOX_CA_FILE"); file != "" {
		ca, err = os.ReadFile(file) //nolint:gosec // The user's own.
		Must(t, err)
	}
	connectTarget(t, target, ca, 0)
	target.Proxy.ExcludeRetries()
	target.translator = namesOf(t, target)
	target.takeIDs(t, required(t, "PROXMOX_VMID_RANGE"))
	t.Logf("running on the node %s, with the VMIDs %d to %d", target.Node, target.First, target.Last)
	t.Cleanup(func() { target.sweep(t) })

	return target
}

// connectTarget creates the target's raw API client and starts the proxy in front of the API.
func connectTarget(t *testing.T, target *Target, ca []byte, maxTLSVersion uint16) *Target {
	t.Helper()

	var err error
	target.Hand, err = byhand.New(target.Endpoint, target.TokenID, target.TokenSecret, ca)
	Must(t, err)
	target.Proxy, err = proxy.Start(target.Endpoint, ca, maxTLSVersion)
	Must(t, err)
	t.Cleanup(func() {
		if unfired := target.Proxy.Unfired(); len(unfired) != 0 && !t.Failed() && !t.Skipped() {
			t.Errorf("injected faults never fired: %+v", unfired)
		}
		Must(t, target.Proxy.Close())
	})
	target.Direct, target.Endpoint = target.Endpoint, target.Proxy.URL()
	target.CAFile = filepath.Join(t.TempDir(), "ca.pem")
	Must(t, os.WriteFile(target.CAFile, append(target.Proxy.CAPEM(), ca...), 0o600)) //nolint:gosec // A folder of the test's own.

	return target
}

// UnmanagedVMID returns a VMID inside the range for an unmanaged guest. It is in the middle, because
// VMIDs are allocated upward from the highest one in use, so a guest at the end would leave none.
func (target *Target) UnmanagedVMID(offset int) int { return target.First + idsPerTest/2 + offset }

// Narrowed returns the target without its last VMID, and that VMID. Use it for a guest that is
// outside the provider's range but still swept after the test.
func (target *Target) Narrowed() (inner *Target, outside int) {
	narrow := *target
	narrow.Last--

	return &narrow, target.Last
}

// WithConnections returns the target for a test that counts connections or bytes. Otherwise, a provider in the
// test's process takes [proxy.Proxy.Shortcut] to a lab.
func (target *Target) WithConnections() *Target {
	connected := *target
	connected.shortcut = nil

	return &connected
}

// Provider renders the provider block. extra holds further attributes.
func (target *Target) Provider(extra ...string) string {
	return fmt.Sprintf(`
terraform {
  required_providers {
    proxmox = { source = %q }
  }
}

provider "proxmox" {
  endpoint     = %q
  token_id     = %q
  token_secret = %q
  ca_file      = %q
  vmid_range   = { first = %d, last = %d }
  defaults     = { node = %q }
  %s
}
`, Source, target.Endpoint, target.TokenID, target.TokenSecret, target.CAFile,
		target.First, target.Last, target.Node, strings.Join(extra, "\n  "))
}

// ProviderWithTemplates is [Target.Provider] with the test's last five VMIDs as the template_range.
func (target *Target) ProviderWithTemplates() string {
	guests := *target
	guests.Last -= 5

	return guests.Provider(fmt.Sprintf("template_range = { first = %d, last = %d }", guests.Last+1, target.Last))
}

// Sites renders the variable sites of examples/two-sites, with the connection settings of each
// target.
func Sites(targets map[string]*Target) string {
	var sites []string
	for name, site := range targets {
		sites = append(sites, fmt.Sprintf("%s={endpoint=%q,token_id=%q,token_secret=%q,ca_file=%q}",
			name, site.Endpoint, site.TokenID, site.TokenSecret, site.CAFile))
	}

	return "{" + strings.Join(sites, ",") + "}"
}

func required(t *testing.T, name string) string {
	t.Helper()
	value := os.Getenv(name)
	if value == "" {
		t.Fatalf("%s must be set along with PROXMOX_ENDPOINT", name)
	}

	return value
}

// VMWithSnapshot configures a small stopped VM, proxmox_vm.db, with proxmox_snapshot.before.
func (target *Target) VMWithSnapshot(t *testing.T, name string) string {
	t.Helper()

	return fmt.Sprintf(`
resource "proxmox_vm" "db" {
  name       = %q
  node       = %q
  disks      = { scsi0 = { storage = "shared-nfs", size_gib = 1, format = %q } }
  network    = { net0 = { bridge = "vmbr0" } }
  boot_order = ["net0"]
  power      = "stopped"
}

resource "proxmox_snapshot" "before" {
  vmid        = proxmox_vm.db.vmid
  uid         = proxmox_vm.db.uid
  name        = "before"
  description = "as it was made"
}
`, name, target.Node, target.SnapshotFormat(t, "shared-nfs"))
}
