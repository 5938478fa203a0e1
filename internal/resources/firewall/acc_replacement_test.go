package firewall_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/pvelab"
)

// Ways to replace a guest.
const (
	byAttribute = "attribute"
	byFlag      = "flag"
	byTaint     = "taint"
	byTrigger   = "trigger"
	createFirst = "first"
)

// replacement is a guest with every kind of dependent, and the way it is replaced.
type replacement struct {
	way, kind string
	// number is the guest's place in the test's VMID range, from 1, or 0 for an automatic VMID.
	number int
}

// member is a guest of a fleet.
type member struct {
	replacement

	fleet *fleet
}

// name is unique among the tests that share a real node.
func (r member) name() string {
	return fmt.Sprintf("acc-%d-%s-%s-%d", r.fleet.target.First, r.kind, r.way, r.number)
}

func (r member) address() string { return "proxmox_" + r.kind + "." + r.name() }

// config renders the current generation of the guest, and its dependents.
func (r member) config() string {
	f, source := r.fleet, 0
	if r.way == byAttribute || r.way == createFirst {
		source = f.generation % 2
	}
	body := fmt.Sprintf(`name = "NAME"
  template = %d
  storage  = "local-zfs"
  disks    = { scsi1 = { size_gib = 1 } }`, f.templates[source])
	if r.kind == "container" {
		body = fmt.Sprintf(`hostname = "NAME"
  template     = "local:vztmpl/debian-13-standard_13.1-%d_amd64.tar.zst"
  root_volume  = { storage = "local-zfs", size_gib = 1 }
  mount_points = { mp0 = { storage = "local-zfs", size_gib = 1, path = "/data" } }`, 1+source)
	}
	if r.way == byAttribute || r.way == createFirst {
		body += "\n  replace = \"auto\""
	}
	if r.number != 0 {
		body += fmt.Sprintf("\n  vmid = %d", f.target.First+r.number-1)
	}
	if f.replicas {
		body += "\n  replication = { pve2 = {} }"
	}
	body += map[string]string{
		byTrigger:   "\n  lifecycle { replace_triggered_by = [terraform_data.generation] }",
		createFirst: "\n  lifecycle { create_before_destroy = true }",
	}[r.way]
	config := `
resource "proxmox_KIND" "NAME" {
  ` + body + `
  node       = "pve1"
  power      = "stopped"
  network    = { net0 = { bridge = "vmbr0", firewall = true } }
  ha         = {}
  on_destroy = { purge = true }
}` + dependents
	if f.haRules {
		config += haRule
	}
	if f.snapshots {
		config += snapshots
	}
	return strings.NewReplacer("NAME", r.name(), "KIND", r.kind, "GUEST", r.address(), "GROUP", f.group).Replace(config)
}

const dependents = `
resource "proxmox_firewall" "NAME" {
  scope   = { KIND = GUEST.vmid }
  options = { enabled = true, policy_in = "DROP" }
  ip_sets = { admins = ["10.0.9.0/24"] }
  rules   = [{ direction = "in", action = "ACCEPT", macro = "SSH", source = "+admins" }]
}
resource "proxmox_acl" "NAME" {
  principal = "@GROUP"
  role      = "PVEVMUser"
  path      = "/vms/${GUEST.vmid}"
}
resource "proxmox_backup_job" "NAME" {
  id       = "NAME"
  schedule = "02:00"
  storage  = "local"
  guests   = [GUEST.vmid]
}
`

const haRule = `
resource "proxmox_ha_rule" "NAME" {
  name   = "NAME"
  guests = [GUEST.vmid]
  nodes  = { pve1 = 1 }
}
`

const snapshots = `
resource "proxmox_snapshot" "NAME" {
  vmid = GUEST.vmid
  name = "fresh"
}
resource "proxmox_snapshot" "NAME-by-uid" {
  vmid = GUEST.vmid
  uid  = GUEST.uid
  name = "pinned"
}
`

// fleet is a configuration of guests that are all replaced in one apply.
type fleet struct {
	target     *acctest.Target
	workspace  *cli.Workspace
	guests     []member
	generation int
	// templates are the two VM templates, and group is the group that has ACL entries.
	templates [2]int
	group     string
	// A real node may lack what these dependents need.
	replicas, snapshots, haRules bool
}

func newFleet(t *testing.T, guests ...replacement) *fleet {
	t.Helper()
	target, second := acctest.New(t, pvelab.Options{Speed: 1000}).Narrowed()
	var version struct{ Release string }
	acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, "/version", nil, &version))
	storage := target.StorageType(t, "local-zfs")
	f := &fleet{
		target: target, workspace: target.Workspace(t), templates: [2]int{target.Template, second}, group: fmt.Sprint("acc-ops-", target.First),
		replicas:  storage == "zfspool" && len(target.Nodes(t)) > 1,
		snapshots: slices.Contains([]string{"zfspool", "lvmthin", "rbd", "btrfs"}, storage),
		haRules:   !strings.HasPrefix(version.Release, "8."),
	}
	for _, guest := range guests {
		if guest.kind == "vm" || target.Lab != nil || os.Getenv("PROXMOX_CONTAINER_TEMPLATE") != "" {
			f.guests = append(f.guests, member{guest, f})
		}
	}
	byHand(t, target.Hand, http.MethodPost, "/access/groups", byhand.Params{"groupid": f.group})
	t.Cleanup(func() { byHand(t, target.Hand, http.MethodDelete, "/access/groups/"+f.group, nil) })
	if target.Lab == nil {
		t.Cleanup(func() { // The jobs and rules would outlive the guests.
			if output, err := f.workspace.Destroy(context.Background()); err != nil {
				t.Errorf("%v\n%s", err, output)
			}
		})
	}
	acctest.Must(t, target.Hand.Clone(t.Context(), target.Template, second, "acc-second", byhand.Params{"full": 1}))
	node, err := target.Hand.Node(t.Context(), second)
	acctest.Must(t, err)
	acctest.Must(t, target.Hand.Task(t.Context(), http.MethodPost, fmt.Sprintf("/nodes/%s/qemu/%d/template", node, second), nil))
	// Automatic VMIDs are allocated above the highest one in use, and so above the fixed ones.
	acctest.Must(t, target.Hand.CreateVM(t.Context(), target.Node, target.UnmanagedVMID(0), byhand.Params{"name": "unmanaged"}))
	f.write(t)
	acctest.MustRun(t, f.workspace, "apply", "-auto-approve")
	return f
}

func (f *fleet) write(t *testing.T) {
	t.Helper()
	config := f.target.Provider() + fmt.Sprintf("resource \"terraform_data\" \"generation\" { input = %d }\n", f.generation)
	for _, guest := range f.guests {
		config += guest.config()
	}
	acctest.Must(t, f.workspace.Write(config))
}

// identities returns an attribute of each guest, by name.
func (f *fleet) identities(t *testing.T, attribute string) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, guest := range f.guests {
		found[guest.name()] = fmt.Sprint(acctest.Resource(t, f.workspace, guest.address()).Values[attribute])
	}
	return found
}

// next prepares the next generation, and returns the flags of its plan.
func (f *fleet) next(t *testing.T) (flags []string) {
	t.Helper()
	f.generation++
	f.write(t)
	for _, guest := range f.guests {
		switch guest.way {
		case byFlag:
			flags = append(flags, "-replace="+guest.address())
		case byTaint:
			acctest.MustRun(t, f.workspace, "taint", guest.address())
		}
	}
	return flags
}

// replace replaces all guests in one apply, and checks the plan's warnings, PVE and the next plan.
func (f *fleet) replace(t *testing.T, savedPlan bool) {
	t.Helper()
	uids, vmids := f.identities(t, "uid"), f.identities(t, "vmid")
	var plan string
	if flags := f.next(t); savedPlan {
		plan = acctest.MustRun(t, f.workspace, append([]string{"plan", "-json", "-out=saved"}, flags...)...)
		acctest.MustRun(t, f.workspace, "apply", "saved")
	} else {
		plan = acctest.MustRun(t, f.workspace, append([]string{"apply", "-json", "-auto-approve"}, flags...)...)
	}
	plan = diagnosticsIn(plan)
	newUIDs, newVMIDs := f.identities(t, "uid"), f.identities(t, "vmid")
	for _, guest := range f.guests {
		name := guest.name()
		if newUIDs[name] == uids[name] {
			t.Errorf("%s was not replaced", name)
		}
		who := fmt.Sprintf("%s %s %q", map[string]string{"vm": "VM", "container": "container"}[guest.kind], vmids[name], name)
		for warning, wanted := range map[string]bool{
			who + " has data disks, which are destroyed with it":         true,
			who + " has snapshots, which are deleted with it":            f.snapshots,
			"firewall " + guest.kind + "/" + vmids[name] + " (rules: 1)": true,
			"ACL entry @" + f.group + ":PVEVMUser:/vms/" + vmids[name]:   true,
			"HA rule " + name + " (deleted":                              f.haRules,
			"backup job " + name + " (deleted":                           true,
		} {
			if wanted && !strings.Contains(plan, warning) {
				t.Errorf("the plan does not contain %q", warning)
			}
		}
		f.wantDependants(t, guest, newVMIDs[name])
	}
	acctest.EmptyPlan(t, f.workspace)
}

// diagnosticsIn returns the diagnostics in the CLI's JSON output, which does not fold them.
func diagnosticsIn(output string) string {
	var all strings.Builder
	for line := range strings.Lines(output) {
		var message struct {
			Diagnostic struct {
				Summary string `json:"summary"`
				Detail  string `json:"detail"`
			} `json:"diagnostic"`
		}
		if json.Unmarshal([]byte(line), &message) == nil {
			all.WriteString(message.Diagnostic.Summary + ": " + message.Diagnostic.Detail + "\n")
		}
	}
	return all.String()
}

// wantDependants checks that all of a guest's dependents exist in PVE.
func (f *fleet) wantDependants(t *testing.T, guest member, vmid string) {
	t.Helper()
	hand, path, sid := f.target.Hand, "/nodes/"+f.target.Node+"/qemu/"+vmid, "vm:"+vmid
	if guest.kind == "container" {
		path, sid = "/nodes/"+f.target.Node+"/lxc/"+vmid, "ct:"+vmid
	}
	wantRules(t, hand, path+"/firewall", "in ACCEPT SSH +admins")
	wantOptions(t, hand, path+"/firewall", map[string]string{"enable": "1", "policy_in": "DROP"})
	for _, want := range []struct {
		configured bool
		list       string
		entry      map[string]string
	}{
		{true, path + "/firewall/ipset/admins", map[string]string{"cidr": "10.0.9.0/24"}},
		{f.snapshots, path + "/snapshot", map[string]string{"name": "fresh"}},
		{f.snapshots, path + "/snapshot", map[string]string{"name": "pinned"}},
		{true, "/access/acl", map[string]string{"path": "/vms/" + vmid, "ugid": f.group, "roleid": "PVEVMUser"}},
		{true, "/cluster/ha/resources", map[string]string{"sid": sid}},
		{f.haRules, "/cluster/ha/rules", map[string]string{"rule": guest.name(), "resources": sid}},
		{true, "/cluster/backup", map[string]string{"id": guest.name(), "vmid": vmid}},
		{f.replicas, "/cluster/replication", map[string]string{"guest": vmid, "target": f.target.Translate("pve2")}},
	} {
		if want.configured && !lists(t, hand, want.list, want.entry) {
			t.Errorf("%s: %s has no %v", guest.name(), want.list, want.entry)
		}
	}
}

// lists reports whether a list in PVE has an entry with these values.
func lists(t *testing.T, hand *byhand.Hand, path string, want map[string]string) bool {
	t.Helper()
	var list []map[string]any
	acctest.Must(t, hand.Call(t.Context(), http.MethodGet, path, nil, &list))
	return slices.ContainsFunc(list, func(entry map[string]any) bool {
		has := map[string]string{}
		for key := range want {
			has[key] = fmt.Sprint(entry[key])
		}
		return maps.Equal(has, want)
	})
}

// TestAccReplacement_dependants replaces VMs and containers, with fixed and automatic VMIDs, in
// every way. With -short, and on a real node, each way runs once.
func TestAccReplacement_dependants(t *testing.T) {
	t.Parallel()
	guests := []replacement{{byAttribute, "vm", 1}, {byFlag, "container", 2}, {byTaint, "vm", 0}, {byTrigger, "vm", 3}}
	if !testing.Short() && os.Getenv("PROXMOX_ENDPOINT") == "" {
		guests = nil
		for _, kind := range []string{"vm", "container"} {
			guests = append(guests, replacement{createFirst, kind, 0})
			for _, way := range []string{byAttribute, byFlag, byTaint, byTrigger} {
				guests = append(guests, replacement{way, kind, 1 + len(guests)}, replacement{way, kind, 0})
			}
		}
	}
	f := newFleet(t, guests...)
	f.workspace.RunAsPlugin() // The dependents of a tainted guest are updated, which has to replace them in a saved plan too.
	f.replace(t, true)
	if !testing.Short() {
		f.replace(t, false)
	}
}

// TestAccReplacement_automaticIDUsedAgain covers a reused VMID: at apply, the dependents'
// configuration turns out to equal their state.
func TestAccReplacement_automaticIDUsedAgain(t *testing.T) {
	t.Parallel()
	f := newFleet(t, replacement{byFlag, "vm", 0})
	before := f.identities(t, "vmid")
	f.replace(t, false)
	if after := f.identities(t, "vmid"); !maps.Equal(before, after) {
		t.Errorf("the VMID was not reused: %v, then %v", before, after)
	}

	// A destroy plan warns only about objects that the configuration does not destroy itself.
	vmid := before[f.guests[0].name()]
	byHand(t, f.target.Hand, http.MethodPut, "/access/acl", byhand.Params{"path": "/vms/" + vmid, "groups": f.group, "roles": "PVEAuditor"})
	plan := acctest.Unwrap(acctest.MustRun(t, f.workspace, "plan", "-destroy"))
	acctest.OutputContains(t, plan, "A destroyed guest loses its ACL entries", "ACL entry @"+f.group+":PVEAuditor:/vms/"+vmid)
	for _, managed := range []string{"- firewall vm/", "ACL entry @" + f.group + ":PVEVMUser", "- HA rule", "- backup job", "has data disks", "has snapshots"} {
		if strings.Contains(plan, managed) {
			t.Errorf("the plan warns about %q, want no such warning", managed)
		}
	}
}

// TestAccReplacement_fixedIDCreateBeforeDestroy checks that this impossible replacement fails
// without destroying anything.
func TestAccReplacement_fixedIDCreateBeforeDestroy(t *testing.T) {
	t.Parallel()
	f := newFleet(t, replacement{createFirst, "vm", 1})
	f.next(t)
	output, err := f.workspace.Apply(t.Context())
	if err == nil {
		t.Fatalf("the apply succeeded:\n%s", output)
	}
	acctest.OutputContains(t, output, "the VMID is already in use", "remove create_before_destroy")
	f.wantDependants(t, f.guests[0], strconv.Itoa(f.target.First))
}
