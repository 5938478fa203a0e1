package quiet

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/samples"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// withOwn returns the user of a lab, with a configuration that no guide shows.
func withOwn(t *testing.T, configuration string) (*user, *acctest.Target) {
	t.Helper()

	target := samples.NewLab(t, "")
	u := newUser(t, target)
	samples.Setup{Name: t.Name(), Configuration: configuration, Variables: []byte("{}")}.Write(t, u.workspace, target)
	return u, target
}

func (u *user) applyWith(t *testing.T, flags ...string) []diagnostic {
	t.Helper()
	return u.command(t, edit, append([]string{"apply", "-json", "-auto-approve"}, flags...)...).warnings
}

// TestAccANewVersionIsQuiet applies without a saved plan, unlike [TestAccQuietLater].
func TestAccANewVersionIsQuiet(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	u, _ := withOwn(t, `
variable "release" { default = 1 }
resource "proxmox_template" "base" {
  name    = "base"
  disks   = { scsi0 = { storage = "local-zfs", size_gib = var.release } }
  replace = "auto"
  lifecycle { create_before_destroy = true }
}
resource "proxmox_firewall" "group" {
  scope   = { security_group = "web${var.release}" }
  foreign = true
  rules   = [{ direction = "in", action = "ACCEPT", macro = "SSH" }]
  lifecycle { create_before_destroy = true }
}
resource "proxmox_firewall" "cluster" {
  scope   = { cluster = true }
  foreign = true
  rules   = [{ direction = "group", action = proxmox_firewall.group.scope.security_group }]
}
resource "proxmox_vm" "proxy" {
  name         = "proxy"
  template     = proxmox_template.base.vmid
  linked_clone = true
  replace      = "auto"
  lifecycle { create_before_destroy = true }
}`)
	for _, flags := range []string{"-var=release=1", "-var=release=2 -replace=proxmox_template.base"} {
		if warnings := u.applyWith(t, strings.Fields(flags)...); len(warnings) > 0 {
			t.Errorf("%s warns: %v", flags, warnings)
		}
	}
}

func TestAccOffboardingNamesOnlyUnmanagedEntries(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	u, target := withOwn(t, `
variable "users" { default = 1 }
resource "proxmox_user" "contractor" {
  count   = var.users
  user_id = "contractor@pve"
}
resource "proxmox_role" "viewer" {
  count      = var.users
  name       = "Viewer"
  privileges = ["VM.Audit"]
}
resource "proxmox_acl" "contractor" {
  count     = var.users
  principal = proxmox_user.contractor[0].user_id
  role      = proxmox_role.viewer[0].name
  path      = "/vms"
}`)
	u.applyWith(t)
	if warnings := u.applyWith(t, "-var=users=0"); len(warnings) > 0 {
		t.Errorf("the removal warns: %v", warnings)
	}
	u.applyWith(t)
	acctest.Must(t, target.Hand.Call(t.Context(), http.MethodPut, "/access/acl", byhand.Params{"path": "/storage", "roles": "PVEAuditor", "users": "contractor@pve"}, nil))
	warnings := u.applyWith(t, "-var=users=0")
	if len(warnings) != 1 || !strings.HasSuffix(warnings[0].Detail, ": contractor@pve has PVEAuditor on /storage.") {
		t.Errorf("want one warning of the unmanaged entry, got %v", warnings)
	}
}
