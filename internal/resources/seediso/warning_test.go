package seediso_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/seed"
)

func TestIgnoredDataKeepTheirBytes(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	files := seed.Files{
		UserData: "\ufeff#cloud-config\npackages: [nginx]\n", VendorData: "#cloud-config\na: 1\na: 2\n",
		MetaData: "{\n\t\"instance-id\": \"one\"\n}", NetworkConfig: "version: 2\n---\nversion: 2\n",
	}
	resource := lab.Manage(t, "proxmox_seed_iso")
	plan, diagnostics := resource.Plan(t, protocol.Object{
		"storage": "seeds", "user_data_base64": base64.StdEncoding.EncodeToString([]byte(files.UserData)),
		"vendor_data": files.VendorData, "meta_data": files.MetaData, "network_config": files.NetworkConfig,
	})
	if plan == nil {
		t.Fatal(diagnostics)
	}
	defaults, err := seed.Defaults{}.VendorData(files)
	protocol.Must(t, err)
	files.VendorData, err = seed.Login{}.VendorData(defaults, files.VendorData)
	protocol.Must(t, err)
	image, err := seed.NewImage(files)
	protocol.Must(t, err)
	want, err := io.ReadAll(image.Open())
	protocol.Must(t, err)
	applied := plan.Apply(t)
	got, err := lab.ReadVolume("pve1", fmt.Sprint(resource.State["volume_id"]))
	if len(applied) != 0 || err != nil || !bytes.Equal(got, want) {
		t.Errorf("the image has other bytes (error: %v): %s", err, applied)
	}
}

func TestPrivateKeyInUserDataIsRefused(t *testing.T) {
	t.Parallel()
	const key = "#cloud-config\nusers:\n  - ssh_authorized_keys:\n      - '-----BEGIN OPENSSH PRIVATE KEY----- c2VjcmV0'\n"
	_, diagnostics := newLab(t).Manage(t, "proxmox_seed_iso").Plan(t, protocol.Object{"storage": "seeds", "user_data": key})
	diagnostics.Errors().Single(t, "user_data: this is a private key", "line 4")
	if diagnostics.Contains("c2VjcmV0") {
		t.Error(diagnostics)
	}
}

// TestAccSeedISO_warnings checks that the CLI shows a warning for each file of a seed, including a
// VM's own seed.
func TestAccSeedISO_warnings(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+`
resource "proxmox_seed_iso" "files" {
  storage        = "seeds"
  user_data      = base64gzip("#cloud-config\npackages: [nginx]\n")
  meta_data      = "{\n\t\"instance-id\": \"one\"\n}"
  network_config = { version = "2" }
}

resource "proxmox_vm" "packed" {
  name = "a"
  seed = {
    storage          = "seeds"
    user             = "ops"
    user_data_base64 = base64gzip("#cloud-config\npackages: [nginx]\n")
    vendor_data      = "#cloud-config\npackages: [nginx]\npackages: [git]\n"
  }
}
`))
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "validate"), "Use user_data_base64", "meta_data: line 2: there is a tab",
		"network_config: the version is a string", "seed.vendor_data: line 3: a key appears twice")
}
