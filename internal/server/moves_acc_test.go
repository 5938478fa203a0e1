package server_test

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
)

const switched = `
resource "proxmox_pool" "prod" {
  name    = "prod"
  comment = "Production"
}
resource "proxmox_user" "ann" {
  user_id             = "ann@pve"
  password_wo         = "old-password"
  password_wo_version = 1
}
resource "proxmox_acl" "audit" {
  path      = "/vms"
  role      = "PVEAuditor"
  principal = proxmox_user.ann.user_id
}
resource "proxmox_acl" "prod" {
  path      = "/pool/prod"
  role      = "PVEVMUser"
  principal = proxmox_user.ann.user_id
}
import {
  to = proxmox_acl.prod
  id = "ann@pve:PVEVMUser:/pool/prod"
}
resource "proxmox_vm" "web" {
  for_each = { a = 100, b = 101 }
  vmid     = each.value
  name     = "web-${each.key}"
  template = 9000
  pool     = proxmox_pool.prod.name
  power    = "running"
  reboot   = "auto"
  on_boot  = true
  network  = { net0 = { bridge = "vmbr0" } }
  cloud_init = {
    user                = "ops"
    password_wo         = "old-password"
    password_wo_version = 1
    interfaces          = { net0 = { ipv4 = { address = "10.0.0.9/24", gateway = "10.0.0.1" } } }
  }
}
resource "proxmox_vm" "db" { name = "db" }
resource "proxmox_container" "dns" { hostname = "dns" }
`

// withOldState copies a state from testdata into a workspace. The CLI needs a binary for each
// provider in a state but never calls the old providers for a resource, so this provider's binary
// serves as all of them. renames are pairs of an old and a new text.
func withOldState(t *testing.T, workspace *cli.Workspace, file string, renames ...string) {
	t.Helper()
	state, err := os.ReadFile(filepath.Join("testdata", file))
	acctest.Must(t, err)
	host := cmp.Or(os.Getenv("TF_ACC_PROVIDER_HOST"), "registry.terraform.io")
	inState := strings.ReplaceAll(strings.NewReplacer(renames...).Replace(string(state)), `provider[\"`, `provider[\"`+host+"/")
	acctest.Must(t, os.WriteFile(filepath.Join(workspace.Dir(), "terraform.tfstate"), []byte(inState), 0o600))
	rc := fmt.Sprintf("provider_installation {\n dev_overrides {\n %q = %[2]q\n \"bpg/proxmox\" = %[2]q\n \"telmate/proxmox\" = %[2]q\n }\n}\n",
		acctest.Source, filepath.Dir(workspace.ProviderPath()))
	acctest.Must(t, os.WriteFile(filepath.Join(workspace.Dir(), "cli.tfrc"), []byte(rc), 0o600))
}

func TestAccMoveInOneApply(t *testing.T) {
	target := acctest.OnlyLab(t, "the old state has fixed VMIDs")
	target.First, target.Last = 100, 899
	hand, ctx := target.Hand, t.Context()
	unmanagedVM(t, hand, 100, "web-a")
	unmanagedVM(t, hand, 101, "somebody-else")
	unmanagedVM(t, hand, 102, "db")
	unmanagedContainer(t, hand, 110, "dns")
	acctest.Must(t, hand.Call(ctx, http.MethodPost, "/pools", byhand.Params{"poolid": "prod", "comment": "Production"}, nil))
	acctest.Must(t, hand.Call(ctx, http.MethodPut, "/pools", byhand.Params{"poolid": "prod", "vms": "100,101"}, nil))
	acctest.Must(t, hand.Call(ctx, http.MethodPost, "/access/users", byhand.Params{"userid": "ann@pve", "password": "old-password"}, nil))
	for path, role := range map[string]string{"/vms": "PVEAuditor", "/pool/prod": "PVEVMUser"} {
		acctest.Must(t, hand.Call(ctx, http.MethodPut, "/access/acl", byhand.Params{"path": path, "roles": role, "users": "ann@pve"}, nil))
	}
	blocks := []string{target.Provider(), switched, "moved {\n from = proxmox_vm_qemu.db\n to = proxmox_vm.db\n}"}
	for _, address := range []string{"pool.prod", "user.ann", "acl.audit", "vm.web", "container.dns"} {
		blocks = append(blocks, fmt.Sprintf("moved {\n from = %s%s\n to = proxmox_%[2]s\n}", bpg, address))
	}
	workspace := target.Workspace(t)
	withOldState(t, workspace, "state.json")
	acctest.Must(t, workspace.Write(strings.Join(blocks, "\n")))

	output, err := workspace.Apply(ctx)
	if _, marked := settingsOf(t, hand, 101); err == nil || marked {
		t.Fatalf("a reused VMID was adopted:\n%s", output)
	}
	acctest.OutputContains(t, output, "the VMID belongs to another guest")

	acctest.Must(t, hand.Configure(ctx, 101, byhand.Params{"name": "web-b"}))
	before := map[int]map[string]string{}
	for _, vmid := range []int{100, 101, 102, 110} {
		before[vmid], _ = settingsOf(t, hand, vmid)
	}
	instance, calls := metaData(t, hand, 100), len(target.Proxy.Calls())
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "1 imported, 0 added", "0 destroyed")
	for _, call := range target.Proxy.Calls()[calls:] {
		if call.Method != http.MethodGet && !strings.HasSuffix(call.Path, "/config") && !strings.Contains(call.Path, "/agent/") && !strings.Contains(call.Path, "/users/") {
			t.Errorf("the move called %s", call)
		}
	}
	for vmid, was := range before {
		if is, marked := settingsOf(t, hand, vmid); !marked || !maps.Equal(was, is) {
			t.Errorf("guest %d: marked %t, was %v, is %v", vmid, marked, was, is)
		}
	}
	if is := metaData(t, hand, 100); is != instance {
		t.Errorf("cloud-init's meta data changed from %q to %q", instance, is)
	}
	acctest.EmptyPlan(t, workspace)
}

// metaData returns a VM's cloud-init metadata, which contains its instance ID.
func metaData(t *testing.T, hand *byhand.Hand, vmid int) string {
	t.Helper()
	var dump string
	acctest.Must(t, hand.Call(t.Context(), http.MethodGet, fmt.Sprintf("/nodes/pve1/qemu/%d/cloudinit/dump", vmid), byhand.Params{"type": "meta"}, &dump))
	if !strings.Contains(dump, "instance-id") {
		t.Fatalf("no instance id in %q", dump)
	}
	return dump
}

func TestAccMoveUnderASharedName(t *testing.T) {
	target := acctest.New(t)
	pool := target.Own("acc-prod")
	acctest.Must(t, target.Hand.Call(t.Context(), http.MethodPost, "/pools", byhand.Params{"poolid": pool}, nil))
	workspace := target.Workspace(t)
	withOldState(t, workspace, "shared-name.json", "pools/prod", "pools/"+pool, `"poolid": "prod"`, `"poolid": "`+pool+`"`)

	acctest.Must(t, workspace.Write(target.Provider()+`resource "proxmox_pool" "prod" { name = "`+pool+`" }`))
	output, _ := workspace.Apply(t.Context())
	acctest.OutputContains(t, output, "another provider wrote it")

	acctest.Must(t, workspace.Write(target.Provider()+`
moved {
  from = proxmox_pool.prod
  to   = proxmox_pool.production
}
resource "proxmox_pool" "production" { name = "`+pool+`" }`))
	output, err := workspace.Apply(t.Context())
	if err != nil && strings.HasPrefix(acctest.MustRun(t, workspace, "version"), "OpenTofu v1.11.") {
		acctest.OutputContains(t, output, "another provider wrote it", "terraform state rm")
		return
	}
	acctest.OutputContains(t, output, "0 added, 0 changed, 0 destroyed")
	acctest.EmptyPlan(t, workspace)
}

func TestAccQueryGeneratesAdoptions(t *testing.T) {
	target := acctest.New(t)
	workspace := target.Workspace(t)
	acctest.NeedActions(t, workspace)
	acctest.Must(t, target.Hand.CreateVM(t.Context(), target.Node, target.First, byhand.Params{"scsi0": target.Translate("local-lvm:1")}))
	acctest.Must(t, workspace.Write(target.Provider()))
	query := "list \"proxmox_vm\" \"found\" {\n provider = proxmox\n config {\n unmanaged = true\n }\n}\n"
	acctest.Must(t, os.WriteFile(filepath.Join(workspace.Dir(), "main.tfquery.hcl"), []byte(query), 0o600))

	acctest.MustRun(t, workspace, "query", "-generate-config-out=found.tf")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "1 imported, 0 added, 1 changed, 0 destroyed")
	config, err := target.Hand.Config(t.Context(), target.First)
	acctest.Must(t, err)
	if !strings.Contains(config["description"], "terraform-proxmox-uid=") {
		t.Error("the VM has no marker")
	}
	acctest.EmptyPlan(t, workspace)
}
