package privileges_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

// TestCapabilities checks each row of the table against both lab versions. A capability must work
// with exactly the privileges that the manual prints. Without any one of them it must fail, and that privilege must
// be named.
func TestCapabilities(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	for name := range exercises {
		if _, known := privileges.CapabilityOf(name); !known {
			t.Errorf("the table has no %s", name)
		}
	}
	labtest.EachVersion(t, func(t *testing.T, version string) {
		b := newBench(t, version)
		b.startAgentVM(t)
		for _, capability := range privileges.Capabilities() {
			if capability.IsObject() {
				continue // These are tested with their resources.
			}
			if minor, isNew := sinceMinor[capability.Name]; isNew && !b.version.AtLeast(9, minor) {
				continue
			}
			t.Run(capability.Name, func(t *testing.T) {
				t.Parallel()
				b.test(t, capability)
			})
		}
	})
}

// sinceMinor has the first minor version of PVE 9 for the capabilities that not every version has.
var sinceMinor = map[string]int{"image.oci": 1, "vm.cpu-model": 2, "vm.cloud-init-settings": 3, "vm.snippets": 3}

// bench is a lab with an administrator.
type bench struct {
	*pvelab.Lab

	version proxmox.Version
	admin   *byhand.Hand
	// agentVMID is a running VM with a guest agent.
	agentVMID int
	last      atomic.Int32
}

const (
	benchTemplate = 9000
	benchFile     = "/tmp/bench"
	benchImage    = "local:import/debian-13-genericcloud-amd64.qcow2"
	benchLUN      = "san:0.0.1.scsi-36"
	benchDisk     = "shared-nfs:9000/base-9000-disk-0.raw"
)

func newBench(t *testing.T, version string) *bench {
	t.Helper()

	lab := labtest.Start(t, pvelab.Options{Version: version, Speed: 500})
	parsed, err := proxmox.ParseVersion(version)
	pvetest.NoError(t, err)
	b := &bench{Lab: lab, version: parsed}
	id, secret := lab.Token("full")
	b.admin, err = byhand.New(lab.URL(), id, secret, lab.CAPEM())
	pvetest.NoError(t, err)
	pvetest.NoError(t, b.admin.Call(t.Context(), http.MethodPut, "/storage/shared-nfs", byhand.Params{"content": "images,rootdir,iso,vztmpl"}, nil))
	pvetest.NoError(t, b.admin.Call(t.Context(), http.MethodPost, "/cluster/sdn/zones", byhand.Params{"zone": "lab", "type": "simple"}, nil))
	pvetest.NoError(t, b.admin.Call(t.Context(), http.MethodPost, "/cluster/sdn/vnets", byhand.Params{"vnet": "web", "zone": "lab"}, nil))
	pvetest.NoError(t, b.admin.Task(t.Context(), http.MethodPut, "/cluster/sdn", nil))
	pvetest.NoError(t, b.admin.Call(t.Context(), http.MethodPost, "/storage", byhand.Params{"storage": "san", "type": "iscsi", "portal": "192.0.2.9", "target": "iqn.2003-01.org.example:a"}, nil))
	pvetest.NoError(t, lab.AddLUN(benchLUN, 1<<30))
	if parsed.AtLeast(9, 2) {
		pvetest.NoError(t, b.admin.Call(t.Context(), http.MethodPost, string(proxmox.CPUModelsPath), byhand.Params{"cputype": "fleet", "reported-model": "EPYC"}, nil))
	}
	b.last.Store(20000)
	return b
}

// startAgentVM creates the VM whose guest agent responds.
func (b *bench) startAgentVM(t *testing.T) {
	t.Helper()

	b.agentVMID = 100
	pvetest.NoError(t, b.admin.Clone(t.Context(), benchTemplate, b.agentVMID, "talking", byhand.Params{"full": 1, "description": "terraform-proxmox-uid=" + pvetest.UIDA + "/100"}))
	pvetest.NoError(t, b.admin.Power(t.Context(), b.agentVMID, "start"))
	path := pvetest.VMPath("pve1", b.agentVMID, "agent", "file-write")
	for {
		err := b.admin.Call(t.Context(), http.MethodPost, path, byhand.Params{"file": benchFile, "content": "x"}, nil)
		if err == nil {
			return
		}
		if !strings.Contains(err.Error(), "agent is not running") {
			t.Fatal(err)
		}
	}
}

func (b *bench) test(t *testing.T, capability privileges.Capability) {
	exercise, known := exercises[capability.Name]
	if !known {
		t.Fatal("the table has a capability that no test exercises")
	}
	full := b.subject(t, privileges.Capability{Name: capability.Name, Needs: printedNeeds(t, capability.Name)}, nil)
	if proof, lacks := full.check(t, capability); proof != privileges.Proven {
		t.Errorf("with exactly its privileges it is %s: %v", proof, lacks)
	}
	if err := exercise(t.Context(), full); err != nil {
		t.Errorf("with exactly its privileges: %v", err)
	}
	for i, need := range capability.Needs {
		t.Run("without "+need.Privilege+" on "+strings.ReplaceAll(need.Path, "/", "|"), func(t *testing.T) {
			t.Parallel()
			s := b.subject(t, capability, &capability.Needs[i])
			s.lacks(t, capability, need)
			want := need.In(b.version)
			if capability.Name == "vm.lun" && need.Object() == "images" {
				want = "missing privileges to access " + benchLUN // PVE does not name this one; the plan does.
			}
			if capability.Name == "firewall.vnet" && b.version.AtLeast(9, 3) {
				want = "could not find vnet" // PVE hides the VNet.
			}
			if got := exercise(t.Context(), s); got == nil {
				t.Error("it succeeded without the privilege, want an error")
			} else if !strings.Contains(got.Error(), want) {
				t.Errorf("the error does not name the privilege: %v", got)
			}
		})
	}
}

// subject is a user with limited privileges, and a VM created by the administrator.
type subject struct {
	*proxmox.Client

	bench *bench
	hand  *byhand.Hand
	vmid  int
	scope privileges.Scope
}

// subject creates a user with a capability's privileges, except without.
func (b *bench) subject(t *testing.T, capability privileges.Capability, without *privileges.Need) *subject {
	t.Helper()

	// Use a separate lab: fencing a node would stop other subjects' guests, and node and cluster
	// firewall objects would collide.
	if strings.HasPrefix(capability.Name, "node.") || strings.HasPrefix(capability.Name, "firewall.") {
		b = newBench(t, b.version.Release)
	}
	// Reserve two VMIDs, because reinstalling a container needs a second one.
	vmid := int(b.last.Add(2))
	s := &subject{bench: b, vmid: vmid, scope: privileges.Scope{
		"vmid": {strconv.Itoa(vmid), strconv.Itoa(vmid + 1)}, "template": {strconv.Itoa(benchTemplate)}, "pool": {"terraform"}, "bridge": {"vmbr0"},
		"node": {"pve1"}, "images": {"shared-nfs"}, "rootdir": {"local-lvm"}, "vztmpl": {"local"}, "iso": {"seeds"}, "import": {"local"}, "source": {strconv.Itoa(benchTemplate)}, "storage": {"shared-nfs"},
		"backup": {"local"}, "snippets": {"local"}, "usb": {"dongle"}, "pci": {"gpu"}, "dir": {"share"}, "cpu": {"fleet"}, "zone/vnet": {"lab/web"},
	}}
	if talks(capability.Name) {
		s.scope["vmid"] = []string{strconv.Itoa(b.agentVMID)}
	}
	if capability.Name == "vm.lun" {
		s.scope["images"] = []string{"san"}
	}
	if capability.Name == "node.shutdown" {
		s.scope["node"] = []string{"pve2"}
	}
	if capability.Name == "container.clone" {
		// A container is locked while it is cloned, so each subject gets its own.
		source := 1000 + vmid%1000
		pvetest.NoError(t, b.admin.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc", byhand.Params{
			"vmid": source, "ostemplate": pvetest.OldTemplate, "rootfs": "local-lvm:1", "net0": "name=eth0,bridge=vmbr0",
		}))
		s.scope["template"] = []string{strconv.Itoa(source)}
	}
	if strings.HasSuffix(capability.Name, ".restore") {
		s.scope["source"] = []string{strconv.Itoa(s.backedUp(t, capability.Name))}
	}
	if capability.Name == "pool.join" {
		s.scope["pool"] = []string{"terraform", "joined-" + strconv.Itoa(vmid)}
	}
	pooled := strings.HasPrefix(capability.Name, "container.")
	if !pooled && capability.Name != "pool.join" && capability.Name != "id-ledger" {
		delete(s.scope, "pool")
	}
	granted := map[string][]string{}
	for i, need := range capability.Needs {
		if without == &capability.Needs[i] {
			continue
		}
		paths := need.For(b.version).Paths(s.scope)
		if pooled && need.Path == "/vms/{vmid}" {
			paths = []string{"/pool/terraform"}
		}
		for _, path := range paths {
			granted[path] = append(granted[path], need.In(b.version))
		}
	}
	id, secret := pvetest.User(t, b.admin, vmid, granted)
	var err error
	s.hand, err = byhand.New(b.URL(), id, secret, b.CAPEM())
	pvetest.NoError(t, err)
	managed := proxmox.VMIDRange{First: vmid, Last: vmid + 1}
	if capability.Name == "guest.file" || capability.Name == "guest.command" {
		managed = proxmox.VMIDRange{First: b.agentVMID, Last: b.agentVMID}
	}
	s.Client, err = proxmox.New(proxmox.Options{
		Endpoint: b.URL(), TokenID: id, TokenSecret: secret, CAPEM: b.CAPEM(), Clock: pvetest.FastClock{}, VMIDRange: managed,
		FenceScope: proxmox.FenceScope{VMIDs: []int{vmid, b.agentVMID}, Nodes: []string{"pve2"}},
	})
	pvetest.NoError(t, err)
	return s
}

func (s *subject) check(t *testing.T, capability privileges.Capability) (privileges.Proof, []privileges.Lack) {
	t.Helper()

	held, err := s.Access.Permissions(t.Context(), "")
	pvetest.NoError(t, err)
	return privileges.Check(held, capability, s.scope, s.bench.version)
}

// lacks checks that exactly one privilege is reported as missing.
func (s *subject) lacks(t *testing.T, capability privileges.Capability, need privileges.Need) {
	t.Helper()

	proof, lacks := s.check(t, capability)
	paths := need.For(s.bench.version).Paths(s.scope)
	if proof != privileges.Missing || len(lacks) != len(paths) {
		t.Errorf("the check reports %s, %v, want only this privilege missing", proof, lacks)
	}
	for i, lack := range lacks {
		if lack.Privilege != need.In(s.bench.version) || lack.Path != paths[i] {
			t.Errorf("the check reports %s, %v, want only this privilege missing", proof, lacks)
		}
	}
}

func talks(capability string) bool {
	return slices.Contains([]string{"vm.addresses", "vm.cloud-init-status", "probe.agent-ping", "probe.service", "guest.file", "guest.command", "vms.list", "vm.nics"}, capability)
}

// hidden returns the error for an entry that is missing from a list, which PVE filters by
// privilege.
func hidden(what, privilege string) error {
	return fmt.Errorf("%s is not listed, which requires %s", what, privilege)
}

// createVM has the administrator create a managed VM.
func (s *subject) createVM(ctx context.Context, extra byhand.Params) (proxmox.Guest, error) {
	guest := proxmox.Guest{Kind: guestconfig.KindVM, Node: "pve1", VMID: s.vmid, UID: records.NewUID()}
	params := byhand.Params{"name": "made", "description": records.Marker{UID: guest.UID, VMID: guest.VMID}.String()}
	maps.Copy(params, extra)
	return guest, s.bench.admin.CreateVM(ctx, "pve1", s.vmid, params)
}

// configure changes a guest as the provider does.
func (s *subject) configure(ctx context.Context, guest proxmox.Guest, set map[string]string) error {
	_, err := lifecycle.Configure(ctx, s.Client, guest, nil, func(*guestconfig.Config) (proxmox.ConfigUpdate, error) { return proxmox.ConfigUpdate{Set: set}, nil })
	return err
}
