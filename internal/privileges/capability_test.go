package privileges_test

import (
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
)

var (
	pve8 = proxmox.Version{Major: 8, Minor: 4}
	pve9 = proxmox.Version{Major: 9, Minor: 2}
)

// TestCapabilityTable checks the table against PVE's spelling, and that each need is listed once
// and has a reason.
func TestCapabilityTable(t *testing.T) {
	t.Parallel()

	seen := map[string]bool{}
	for _, c := range privileges.Capabilities() {
		if seen[c.Name] || c.Doc == "" || len(c.Needs) == 0 {
			t.Errorf("%q: named twice, not described, or needs nothing", c.Name)
		}
		seen[c.Name] = true
		held := map[string]bool{}
		for _, n := range c.Needs {
			key := n.Path + " " + n.Privilege
			if held[key] || n.Why == "" {
				t.Errorf("%s: %s: named twice, or without a reason", c.Name, key)
			}
			held[key] = true
			if strings.HasPrefix(n.Privilege, "VM.GuestAgent.") != (n.Privilege8 == "VM.Monitor") {
				t.Errorf("%s: %s is %q in PVE 8", c.Name, n.Privilege, n.Privilege8)
			}
		}
	}
}

func TestNeedIn(t *testing.T) {
	t.Parallel()

	for need, want := range map[privileges.Need][2]string{
		{Privilege: "VM.GuestAgent.Audit", Privilege8: "VM.Monitor"}: {"VM.Monitor", "VM.GuestAgent.Audit"},
		privileges.NeedAudit: {"VM.Audit", "VM.Audit"},
	} {
		if got := [2]string{need.In(pve8), need.In(pve9)}; got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestPurposes(t *testing.T) {
	t.Parallel()

	for _, test := range []struct{ path, privilege, want string }{
		{"/vms/9000", "VM.Clone", "clone the template (vm.create)"},
		{"/pool/terraform", "VM.Allocate", "create and destroy guests (vm.create, vm.create-without-template, "},
		{"/pool/terraform/id-20000", "Pool.Allocate", "reserve VMIDs as nested pools (id-ledger)"},
		{"/sdn/zones/localnetwork/vmbr0/20", "SDN.Use", "attach a guest to the bridge (vm.create, vm.create-without-template, vm.restore, "},
		{"/sdn/zones/lab/web", "SDN.Use", "attach a guest to the bridge (vm.create, vm.create-without-template, vm.restore, "},
		{"/", "Sys.Audit", "list the cluster's members and identify the node that responds (cluster.identity, "},
		{"/vms/100", "VM.Monitor", "query the guest agent (vm.addresses, "},
		{"/vms/100", "VM.Audit", "read the guest and its ownership marker (vm.create, vm.create-without-template, vm.restore, "},
		{"/vms/100", "Mapping.Use", ""},
		{"/nodes/pve1", "VM.Clone", ""},
	} {
		got := privileges.Purposes(test.path, test.privilege)
		if test.want == "" && len(got) != 0 || test.want != "" && !slices.ContainsFunc(got, func(each string) bool { return strings.HasPrefix(each, test.want) }) {
			t.Errorf("%s on %s is for %q, want %q", test.privilege, test.path, got, test.want)
		}
	}
}

// TestPurposesListFewCapabilities checks that an explanation lists only a few capabilities.
func TestPurposesListFewCapabilities(t *testing.T) {
	t.Parallel()

	all := strings.Join(privileges.Purposes("/vms/100", "VM.Audit"), "\n")
	if strings.Count(all, "read the guest and its ownership marker") != 1 || !strings.Contains(all, " more)") || strings.Contains(all, "vm.nics") {
		t.Errorf("VM.Audit is for:\n%s", all)
	}
}

// TestPermissionsCheck checks that proven, inferred and missing are distinguished per object.
func TestPermissionsCheck(t *testing.T) {
	t.Parallel()

	vmCreate := func(path, privilege string) []privileges.Need {
		return []privileges.Need{{Path: path, Privilege: privilege}}
	}
	tests := map[string]struct {
		held  proxmox.Permissions
		needs []privileges.Need
		scope privileges.Scope
		want  privileges.Proof
		lacks string
	}{
		"on everything":                {proxmox.Permissions{"/": {"VM.Audit": true}}, vmCreate("/vms/{vmid}", "VM.Audit"), nil, privileges.Proven, ""},
		"on everything, for an object": {proxmox.Permissions{"/": {"VM.Audit": true}}, vmCreate("/vms/{vmid}", "VM.Audit"), privileges.Scope{"vmid": {"100"}}, privileges.Proven, ""},
		"on the root, not propagated":  {proxmox.Permissions{"/": {"VM.Audit": false}}, vmCreate("/vms/{vmid}", "VM.Audit"), nil, privileges.Missing, "VM.Audit on /vms/{vmid}"},
		"required on the root itself":  {proxmox.Permissions{"/": {"Sys.Audit": false}}, vmCreate("/", "Sys.Audit"), nil, privileges.Proven, ""},
		"on all guests":                {proxmox.Permissions{"/vms": {"VM.Audit": true}}, vmCreate("/vms/{vmid}", "VM.Audit"), nil, privileges.Proven, ""},
		"on one guest":                 {proxmox.Permissions{"/vms/100": {"VM.Audit": true}}, vmCreate("/vms/{vmid}", "VM.Audit"), nil, privileges.Inferred, "VM.Audit on /vms/{vmid}"},
		"on that guest":                {proxmox.Permissions{"/vms/100": {"VM.Audit": false}}, vmCreate("/vms/{vmid}", "VM.Audit"), privileges.Scope{"vmid": {"100"}}, privileges.Proven, ""},
		"on another guest":             {proxmox.Permissions{"/vms/100": {"VM.Audit": true}}, vmCreate("/vms/{vmid}", "VM.Audit"), privileges.Scope{"vmid": {"101"}}, privileges.Missing, "VM.Audit on /vms/101"},
		"overridden on the guest":      {proxmox.Permissions{"/": {"VM.Audit": true}, "/vms/100": {"VM.Clone": true}}, vmCreate("/vms/{vmid}", "VM.Audit"), privileges.Scope{"vmid": {"100"}}, privileges.Missing, "VM.Audit on /vms/100"},
		"on some pool":                 {proxmox.Permissions{"/pool/a": {"VM.Audit": true}}, vmCreate("/vms/{vmid}", "VM.Audit"), nil, privileges.Inferred, "VM.Audit on /vms/{vmid}"},
		"on the pool":                  {proxmox.Permissions{"/pool/a": {"VM.Audit": false}}, vmCreate("/vms/{vmid}", "VM.Audit"), privileges.Scope{"pool": {"a"}}, privileges.Proven, ""},
		"on the parent pool":           {proxmox.Permissions{"/pool/a": {"VM.Audit": true}}, vmCreate("/vms/{vmid}", "VM.Audit"), privileges.Scope{"pool": {"a/b"}}, privileges.Proven, ""},
		"a template is in no pool":     {proxmox.Permissions{"/pool/a": {"VM.Clone": true}}, vmCreate("/vms/{template}", "VM.Clone"), privileges.Scope{"pool": {"a"}, "template": {"9000"}}, privileges.Missing, "VM.Clone on /vms/9000"},
		"one storage of two":           {proxmox.Permissions{"/storage/a": {"Datastore.Audit": true}}, vmCreate("/storage/{iso}", "Datastore.Audit"), privileges.Scope{"iso": {"a", "b"}}, privileges.Missing, "Datastore.Audit on /storage/b"},
		"some storage":                 {proxmox.Permissions{"/storage/a": {"Datastore.Audit": true}}, vmCreate("/storage/{iso}", "Datastore.Audit"), nil, privileges.Inferred, "Datastore.Audit on /storage/{iso}"},
		"a zone for its bridges":       {proxmox.Permissions{"/sdn/zones/localnetwork": {"SDN.Use": true}}, vmCreate("/sdn/zones/localnetwork/{bridge}", "SDN.Use"), privileges.Scope{"bridge": {"vmbr0"}}, privileges.Proven, ""},
		"nothing":                      {proxmox.Permissions{}, vmCreate("/nodes/{node}", "Sys.Audit"), nil, privileges.Missing, "Sys.Audit on /nodes/{node}"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			proof, lacks := privileges.CheckNeeds(test.held, test.needs, test.scope, pve9)
			if proof != test.want {
				t.Errorf("%s, want %s", proof, test.want)
			}
			text := ""
			if len(lacks) > 0 {
				text = lacks[0].String()
			}
			if text != test.lacks {
				t.Errorf("lacks %q, want %q", text, test.lacks)
			}
		})
	}
}
