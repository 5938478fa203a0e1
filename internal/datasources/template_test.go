package datasources_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestTemplate(t *testing.T) {
	t.Parallel()

	lab := newLab(t, "full")
	byID := readTemplate(t, lab, protocol.Object{"vmid": 9000})
	byName := readTemplate(t, lab, protocol.Object{"name": byID["name"]})
	onNode := readTemplate(t, lab, protocol.Object{"name": byID["name"], "node": byID["node"]})
	for how, state := range map[string]protocol.Object{"by id": byID, "by name": byName, "by name and node": onNode} {
		if state["vmid"] != float64(9000) || state["name"] == "" || state["node"] == "" {
			t.Errorf("%s: vmid %v, name %v, node %v", how, state["vmid"], state["name"], state["node"])
		}
		if state["boot_disk"] != "scsi0" {
			t.Errorf("%s: boot disk %v, want scsi0", how, state["boot_disk"])
		}
	}

	config, err := lab.Hand.Config(t.Context(), 9000)
	if err != nil {
		t.Fatal(err)
	}
	volume, _, _ := strings.Cut(config["scsi0"], ",")
	storage, _, _ := strings.Cut(volume, ":")
	disk := byID.At(t, "disks", "scsi0")
	disk.Want(t, protocol.Object{"volume_id": volume, "storage": storage})
	if size, ok := disk["size_gib"].(float64); !ok || size <= 0 {
		t.Errorf("size %v, want a number of GiB", disk["size_gib"])
	}
	for slot := range byID.At(t, "disks") {
		if strings.Contains(config[slot], "media=cdrom") {
			t.Errorf("the CD-ROM drive %s is listed as a disk", slot)
		}
	}
	byID.Want(t, protocol.Object{"cloud_init": true, "shared": true})
	byID.At(t, "network", "net0").Want(t, protocol.Object{"bridge": "vmbr0", "model": "virtio"})
}

func TestTemplateThatBootsFromVirtIO(t *testing.T) {
	t.Parallel()

	readTemplate(t, newLab(t, "full"), protocol.Object{"vmid": 9001}).Want(t, protocol.Object{"boot_disk": "virtio0", "shared": false})
}

// TestTemplateIsFoundWithLeastPrivileges checks that the privileges needed to create VMs are enough to find the
// template.
func TestTemplateIsFoundWithLeastPrivileges(t *testing.T) {
	t.Parallel()

	readTemplate(t, newLab(t, "least"), protocol.Object{"vmid": 9000}).Want(t, protocol.Object{"boot_disk": "scsi0", "name": "debian-13"})
}

func TestTemplateReportsErrors(t *testing.T) {
	t.Parallel()

	lab := newLab(t, "full")
	for vmid, name := range map[int]string{20000: "plain", 20001: "twin", 20002: "twin"} {
		if err := lab.Hand.CreateVM(t.Context(), "pve1", vmid, byhand.Params{"name": name}); err != nil {
			t.Fatal(err)
		}
	}
	for _, path := range []string{"/nodes/pve1/qemu/20001/template", "/nodes/pve1/qemu/20002/template"} {
		if err := lab.Hand.Task(t.Context(), http.MethodPost, path, nil); err != nil {
			t.Fatal(err)
		}
	}
	for name, test := range map[string]struct {
		config protocol.Object
		says   []string
	}{
		"neither id nor name":    {protocol.Object{}, []string{"vmid", "name"}},
		"both id and name":       {protocol.Object{"vmid": 9000, "name": "debian"}, []string{"vmid", "name"}},
		"no such id":             {protocol.Object{"vmid": 8999}, []string{"No guest in the cluster has the id 8999"}},
		"no such name":           {protocol.Object{"name": "nobody"}, []string{"nobody", "VM.Audit"}},
		"regular VM, by id":      {protocol.Object{"vmid": 20000}, []string{"VM 20000", "not a template", "qm template"}},
		"regular VM, by name":    {protocol.Object{"name": "plain"}, []string{"VM 20000", "not a template"}},
		"duplicate name":         {protocol.Object{"name": "twin"}, []string{"2 templates", "VM 20001", "VM 20002"}},
		"on another node":        {protocol.Object{"vmid": 20001, "node": "pve2"}, []string{`is on node "pve1"`}},
		"invalid id":             {protocol.Object{"vmid": 99}, []string{"100"}},
		"invalid name":           {protocol.Object{"name": "no_name"}, []string{"DNS name"}},
		"a name on another node": {protocol.Object{"name": "plain", "node": "pve2"}, []string{"plain"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab.WantDataSourceError(t, "proxmox_template", test.config, test.says...)
		})
	}
}

// TestTemplateByTags finds templates by their tags, and the newest of several.
func TestTemplateByTags(t *testing.T) {
	t.Parallel()

	lab := newLab(t, "full")
	for i, tags := range []string{"debian;stable", "Debian;stable", "debian"} {
		if err := lab.Hand.CreateVM(t.Context(), "pve1", 9100+i, byhand.Params{"name": "image", "tags": tags, "template": 1}); err != nil {
			t.Fatal(err)
		}
	}
	tags := []any{"stable", "DEBIAN"}
	lab.WantDataSourceError(t, "proxmox_template", protocol.Object{"with_tags": tags}, "VM 9100", "VM 9101", "most_recent")
	lab.WantDataSourceError(t, "proxmox_template", protocol.Object{"with_tags": []any{"stable", "ubuntu"}, "most_recent": true}, "with the tags stable, ubuntu")
	readTemplate(t, lab, protocol.Object{"with_tags": tags, "most_recent": true}).Want(t, protocol.Object{"vmid": float64(9101), "most_recent": true})
	readTemplate(t, lab, protocol.Object{"name": "debian-13", "most_recent": true}).Want(t, protocol.Object{"vmid": float64(9000)})
}

// TestHiddenTemplateIsNotReportedAsMissing checks that a template which the token may not see is not reported as
// nonexistent.
func TestHiddenTemplateIsNotReportedAsMissing(t *testing.T) {
	t.Parallel()

	lab := newLab(t, "nothing")
	lab.WantDataSourceError(t, "proxmox_template", protocol.Object{"vmid": 9000}, "exists", "VM.Audit", "/vms/9000")
	lab.WantDataSourceError(t, "proxmox_template", protocol.Object{"vmid": 8999}, "No guest in the cluster has the id 8999")
}

func readTemplate(t *testing.T, lab *protocol.Lab, config protocol.Object) protocol.Object {
	t.Helper()

	state, diagnostics := lab.ReadDataSource(t, "proxmox_template", config)
	if len(diagnostics) != 0 {
		t.Fatalf("%v: %s", config, diagnostics)
	}
	return state
}

func TestMissingTemplateMayBeAllowed(t *testing.T) {
	t.Parallel()

	lab := newLab(t, "full")
	for vmid := 9100; vmid < 9102; vmid++ {
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", vmid, byhand.Params{"name": "twin", "template": 1}))
	}
	state, diagnostics := lab.ReadDataSource(t, "proxmox_template", protocol.Object{"name": "gone", "allow_missing": true})
	diagnostics.Warnings().WantContains(t, `Cannot find template "gone"`)
	state.Want(t, protocol.Object{"vmid": float64(0), "name": "gone", "node": nil})
	readTemplate(t, lab, protocol.Object{"name": "debian-13", "allow_missing": true}).Want(t, protocol.Object{"vmid": float64(9000), "allow_missing": true})
	lab.WantDataSourceError(t, "proxmox_template", protocol.Object{"name": "twin", "allow_missing": true}, "2 templates")
}
