package manual_test

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// grantAsInLab runs the script as pvelab/README.md describes the token "least".
func (n *node) grantAsInLab(t *testing.T, env ...string) {
	t.Helper()

	env = append(env, "POOL=terraform", "STORAGES=local-lvm shared-nfs", "READ_STORAGES=local", "SEED_STORAGE=seeds")
	n.run(t, env, "role", "seed", "token")
	n.run(t, append(env, "TEMPLATE_VMID=9001", "BRIDGE=vmbr1"), "token")
}

// wantSameGrants compares the ACL entries of the script's token with those of another.
func wantSameGrants(t *testing.T, hand *byhand.Hand, token string) {
	t.Helper()

	var acl []struct {
		Path, RoleID, UGID string
		Propagate          int
	}
	acctest.Must(t, hand.Call(t.Context(), "GET", "/access/acl", nil, &acl))
	grants := map[string]map[string]bool{"bootstrap@pve!provider": {}, token: {}}
	for _, entry := range acl {
		if grants[entry.UGID] == nil {
			continue
		}
		var role map[string]int
		acctest.Must(t, hand.Call(t.Context(), "GET", "/access/roles/"+entry.RoleID, nil, &role))
		for privilege := range role {
			grants[entry.UGID][fmt.Sprintf("%s on %s (propagate %d)", privilege, entry.Path, entry.Propagate)] = true
		}
	}
	for id, other := range map[string]string{token: "bootstrap@pve!provider", "bootstrap@pve!provider": token} {
		only := slices.DeleteFunc(slices.Sorted(maps.Keys(grants[id])), func(grant string) bool { return grants[other][grant] })
		if len(only) > 0 || len(grants[id]) == 0 {
			t.Errorf("%s has %d privileges, and %s lacks these: %q", id, len(grants[id]), other, only)
		}
	}
}

// The script and the lab read the same tables, each in its own language.
func TestLeastTokenHasWhatTheScriptGrants(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		n := newNode(t, version)
		n.grantAsInLab(t)
		least, _ := n.lab.Token("least")
		wantSameGrants(t, n.hand(t), least)
	})
}

// scriptEnv returns the settings with which the script acts on the lab.
func (l printedLab) scriptEnv() []string {
	v := l.variables
	return []string{"STANDIN_LAB=" + v["PROXMOX_ENDPOINT"], "STANDIN_CA=" + v["PROXMOX_CA_FILE"], "STANDIN_PASSWORD=" + v["PVELAB_ROOT_PASSWORD"], "POOL=terraform"}
}

func TestAccPrintedLeastTokenHasWhatTheScriptGrants(t *testing.T) {
	t.Parallel()

	lab := startPrintedLab(t)
	n, v, env := newNode(t, "9.2"), lab.variables, lab.scriptEnv()
	n.grantAsInLab(t, env...)
	n.run(t, env, "seed", "token", "images")
	wantSameGrants(t, lab.hand(t), v["PVELAB_LEAST_TOKEN_ID"])
}

func TestBootstrapStepsForHAAndFences(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	n := newNode(t, "9.2")
	for setting, want := range map[string]string{
		"FENCE_VMIDS=": "not a list of VMIDs", "FENCE_VMIDS=101,102": "not a list of VMIDs", "FENCE_VMIDS=101": "run the step token first", "POOL=a b": "without spaces",
	} {
		if output, changes, err := n.try(t, []string{setting}, "ha", "fence"); err == nil || len(changes) != 0 || !strings.Contains(output, want) {
			t.Errorf("%s: got %v and the changes %v, want only %q:\n%s", setting, err, changes, want, output)
		}
	}
	n.run(t, []string{"FENCE_VMIDS=101 102"}, "role", "token", "ha", "fence")
	for grant, want := range map[string]bool{"Sys.Console /": true, "Sys.Console /nodes/pve1": false, "VM.PowerMgmt /vms/102": true, "VM.PowerMgmt /vms/103": false} {
		privilege, path, _ := strings.Cut(grant, " ")
		held, err := n.client(t).Access.Permissions(t.Context(), path)
		acctest.Must(t, err)
		if _, has := held[path][privilege]; has != want {
			t.Errorf("the token has %s on %s: %t, want %t", privilege, path, has, want)
		}
	}
	if output, _ := n.run(t, []string{"FORCE_TOKEN=true"}, "--dry-run", "token"); !strings.Contains(output, "repeat the steps") {
		t.Errorf("a new token loses HA and fences without a word:\n%s", output)
	}
	if output, changes, err := n.try(t, nil, "uninstall", "--dryrun"); err == nil || len(changes) != 0 || !strings.Contains(output, "unknown step") {
		t.Errorf("a mistyped last argument: got %v and the changes %v:\n%s", err, changes, output)
	}
	_, changes := n.run(t, nil, "uninstall")
	if !slices.Contains(changes, "pveum role delete BootstrapHA") || !slices.Contains(changes, "pveum role delete BootstrapFence") {
		t.Errorf("uninstall leaves a role: %v", changes)
	}
}

func TestBootstrapRejectsMissingStoragesAndBridges(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	n := newNode(t, "9.2")
	acctest.Must(t, n.hand(t).Call(t.Context(), "PUT", "/storage/local-zfs", byhand.Params{"nodes": "pve2"}, nil))
	for setting, want := range map[string]string{
		"STORAGES=tank":           "STORAGES: tank is not a storage for disks on pve1. Choose from: local-lvm shared-nfs",
		"STORAGES=local":          "STORAGES: local is not a storage for disks on pve1",
		"STORAGES=local-zfs":      "STORAGES: local-zfs is not a storage for disks on pve1",
		"STORAGES=local-lvm tank": "STORAGES: tank is not a storage for disks. Choose from: local-lvm local-zfs shared-nfs",
		"READ_STORAGES=isos":      "READ_STORAGES: isos is not a storage for images or container templates. Choose from: local seeds shared-nfs",
		"BACKUP_STORAGES=seeds":   "BACKUP_STORAGES: seeds is not a storage for backups. Choose from: local",
		"BRIDGE=vmbr":             "BRIDGE: vmbr is not a bridge or VNet on pve1. Choose from: vmbr0 vmbr1",
	} {
		for _, args := range [][]string{{"--dry-run", "all"}, {"role", "template"}} {
			output, changes, err := n.try(t, []string{setting}, args...)
			if err == nil || len(changes) != 0 || strings.Contains(output, "+ ") || !strings.Contains(output, want) {
				t.Errorf("%s %v: got %v and the changes %v, want only %q:\n%s", setting, args, err, changes, want, output)
			}
		}
	}
	n.run(t, []string{"STORAGES=local-lvm local-zfs"}, "--dry-run", "template")
	n.run(t, []string{"STORAGES=tank", "BRIDGE=vmbr"}, "--dry-run", "uninstall")
}

func TestBootstrapCertificateHasTheEndpointsHost(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed")
	}
	n := newNode(t, "9.2")
	for setting, host := range map[string]string{
		"ENDPOINT=https://192.0.2.7:8006":             "192.0.2.7",
		"ENDPOINT=https://[2001:db8::7]:8006/":        "2001:db8::7",
		"ENDPOINT=https://api.example.org/api2/json/": "api.example.org",
		"EXTRA_SAN_DNS=192.0.2.8":                     "192.0.2.8",
	} {
		n.run(t, []string{setting}, "cert")
		block, _ := pem.Decode(content(t, n.path("pve/nodes/pve1/pveproxy-ssl.pem")))
		certificate, err := x509.ParseCertificate(block.Bytes)
		acctest.Must(t, err)
		if err := certificate.VerifyHostname(host); err != nil {
			t.Errorf("%s: %v", setting, err)
		}
		if _, changes := n.run(t, []string{setting}, "cert"); len(changes) != 0 {
			t.Errorf("%s: the second run made the changes %v", setting, changes)
		}
	}
}
