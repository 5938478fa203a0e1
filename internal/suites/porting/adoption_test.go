package porting_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// withoutMarker returns a configuration without the keys that the marker affects.
func withoutMarker(config map[string]string) map[string]string {
	config = maps.Clone(config)
	delete(config, "description")
	delete(config, "digest")
	return config
}

func TestTemplateIsAdopted(t *testing.T) {
	t.Parallel()
	for kind, test := range map[string]struct {
		vmid        int
		from, state string
		config      object
	}{
		"proxmox_template": {
			vmTemplate, bpg + "vm", `{"id": "9060", "name": "base", "template": true, "network_device": [{"mac_address": "` + mac + `"}]}`,
			object{"name": "base", "storage": "local-lvm", "cloud_init": object{}, "disks": object{"scsi0": object{"import_from": "local:import/gone.qcow2", "size_gib": 1}}},
		},
		"proxmox_container": {
			containerTemplate, bpg + "container", `{"id": "9061", "template": true, "initialization": [{"hostname": "base"}], "network_interface": [{"mac_address": "` + mac + `"}]}`,
			object{"hostname": "base", "as_template": true, "template": osTemplate},
		},
	} {
		for _, how := range []string{"import", "moved"} {
			t.Run(kind+" "+how, func(t *testing.T) {
				lab := newLab(t)
				addTemplates(t, lab, nil)
				before := configOf(t, lab, test.vmid)
				template, diagnostics := lab.Import(t, kind, fmt.Sprint("adopt:", test.vmid), nil)
				if how == "moved" {
					template, diagnostics = lab.Move(t, test.from, kind, test.state)
				}
				if len(diagnostics) > 0 {
					t.Fatal(diagnostics)
				}
				template.Save(t, protocol.Step{Config: test.config, Replace: true}).Planning.Errors().WantContains(t, "not adopted yet")
				if !maps.Equal(before, configOf(t, lab, test.vmid)) {
					t.Error("the template was changed before the apply")
				}
				settle(t, template, test.config, protocol.Update)
				after := configOf(t, lab, test.vmid)
				if !strings.Contains(after["description"], fmt.Sprint(template.State["uid"])) || !maps.Equal(withoutMarker(before), withoutMarker(after)) {
					t.Errorf("it was %v, and is %v", before, after)
				}
				settle(t, template, test.config.With(t, "description", "changed"), protocol.Update)
				if settle(t, template, nil, protocol.Delete); configOf(t, lab, test.vmid) != nil {
					t.Error("the template is left")
				}
			})
		}
	}
}

func TestOnlyTheSameTemplateInTheRangeIsAdopted(t *testing.T) {
	lab := newLab(t)
	addTemplates(t, lab, nil)
	post(t, lab, "/nodes/pve1/qemu", byhand.Params{"vmid": 9070})
	for id, want := range map[string]string{"adopt:9000": "outside the provider's template_range", "adopt:9070": "is not a template", "9060": "has no marker"} {
		_, diagnostics := lab.Import(t, "proxmox_template", id, nil)
		diagnostics.Single(t, want)
	}
	other, _ := lab.Move(t, bpg+"vm", "proxmox_template", `{"id": "9060", "name": "base", "template": true, "network_device": [{"mac_address": "BC:24:11:00:00:02"}]}`)
	other.Refresh(t).Single(t, "belongs to another guest")
}

func TestMoveIsRepeated(t *testing.T) {
	lab := newLab(t)
	post(t, lab, "/nodes/pve1/qemu", byhand.Params{"vmid": first, "name": "web", "net0": "virtio=" + mac + ",bridge=vmbr0"})
	state, config := `{"id": "20000", "name": "web", "network_device": [{"mac_address": "`+mac+`"}]}`, object{"name": "web"}
	_, diagnostics := lab.Import(t, "proxmox_firewall", "vm/20000", nil)
	diagnostics.Single(t, "remove this import instead")
	once, _ := lab.Move(t, bpg+"vm", "proxmox_vm", state)
	settle(t, once, config, protocol.Update)
	again, _ := lab.Move(t, bpg+"vm", "proxmox_vm", state)
	if settle(t, again, config, protocol.NoOp); again.State["uid"] != once.State["uid"] {
		t.Errorf("the uid is %v, want %v", again.State["uid"], once.State["uid"])
	}
	other, _ := lab.Move(t, bpg+"vm", "proxmox_vm", strings.Replace(state, mac, "BC:24:11:00:00:02", 1))
	other.Refresh(t).Single(t, "belongs to another guest")
}
