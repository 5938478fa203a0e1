package vmmodel_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm"
)

type (
	object = protocol.Object
	// keys are the values of a VM's configuration in Proxmox VE.
	keys = map[string]string
)

const (
	disk0, disk1       = "tank:vm-100-disk-0", "tank:vm-100-disk-1"
	base0, base1       = "tank:base-900-disk-0", "tank:base-900-disk-1"
	oldImage, newImage = "local:import/old.qcow2", "local:import/new.qcow2"
	cloudInitDrive     = "tank:vm-100-cloudinit,media=cdrom"
	installerDrive     = "local:iso/debian.iso,media=cdrom"
)

// document returns a configuration, plan or state of a proxmox_vm. Later parts replace the attributes of earlier ones.
func document(t *testing.T, parts ...object) settings.Document {
	t.Helper()
	all := object{}
	for _, part := range parts {
		maps.Copy(all, part)
	}
	return documentOf(t, vm.New(), all)
}

func templateDocument(t *testing.T, attributes object) settings.Document {
	t.Helper()
	return documentOf(t, vm.NewTemplate(), attributes)
}

func documentOf(t *testing.T, r resource.Resource, attributes object) settings.Document {
	t.Helper()
	var described resource.SchemaResponse
	r.Schema(t.Context(), resource.SchemaRequest{}, &described)
	raw := attributes.As(t, described.Schema.Type().TerraformType(t.Context()))
	var diags diag.Diagnostics
	d := settings.Load(t.Context(), tfsdk.State{Schema: described.Schema, Raw: raw}, &diags)
	if diags.HasError() {
		t.Fatal(diags)
	}
	return d
}

func withDisk(slot string, disk object) object { return object{"disks": object{slot: disk}} }

func withCDROM(slot, volid string) object {
	return object{"cdrom": object{slot: object{"volume_id": volid}}}
}

func keeping(slots ...any) object { return object{"reinstall": object{"keep": slots}} }

func vmOf(values keys) *guestconfig.Config {
	return &guestconfig.Config{Kind: guestconfig.KindVM, VMID: 100, Node: "pve2", Current: values}
}

func templateOf(values keys) *guestconfig.Config {
	return &guestconfig.Config{Kind: guestconfig.KindVM, VMID: 900, Node: "pve1", Current: values}
}

// wantError checks that err contains words, or is nil if words is "".
func wantError(t *testing.T, name string, err error, words string) {
	t.Helper()
	if (err == nil) != (words == "") || !strings.Contains(fmt.Sprint(err), words) {
		t.Errorf("%s: the error is %v, want %q", name, err, words)
	}
}
