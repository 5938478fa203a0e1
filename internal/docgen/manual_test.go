package main

import (
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	tfjson "github.com/hashicorp/terraform-json"

	"terraform-provider-proxmox/internal/acctest"
)

var subcategoryLine = regexp.MustCompile(`(?m)^subcategory: "(.*)"$`)

// TestGuidesAreFiledUnderTheirTopic checks that the sidebar and the index group the guides alike.
func TestGuidesAreFiledUnderTheirTopic(t *testing.T) {
	t.Parallel()

	topics := []string{"Getting started", "Guests", "Data", "Networks", "Availability", "Operating", "Switching", "Reference"}
	index := readPage(t, "templates/index.md.tmpl")
	guides, err := filepath.Glob(filepath.Join(root, "templates/guides/*.md"))
	if acctest.Must(t, err); len(guides) == 0 {
		t.Fatal("there is no guide: this test looks in the wrong place")
	}
	for _, file := range guides {
		name := "guides/" + filepath.Base(file)
		topic := subcategoryLine.FindStringSubmatch(readPage(t, "templates/"+name))
		if topic == nil || !slices.Contains(topics, topic[1]) {
			t.Errorf("%s has %q, want a subcategory of %q", name, topic, topics)
			continue
		}
		_, row, _ := strings.Cut(index, "\n| "+topic[1]+" | [")
		if row, _, _ = strings.Cut(row, "\n"); !strings.Contains(row, "("+name+")") {
			t.Errorf("the index does not list %s under %q", name, topic[1])
		}
	}
}

// descriptions returns the description of each attribute of each resource, by its path.
func descriptions(schemas *tfjson.ProviderSchema) map[string]string {
	found := map[string]string{}
	for name, resource := range schemas.ResourceSchemas {
		eachAttribute(name, resource.Block.Attributes, func(path string, attribute *tfjson.SchemaAttribute) {
			found[path] = attribute.Description
		})
	}
	return found
}

func TestDescriptionsSayWhenAChangeTakesEffect(t *testing.T) {
	t.Parallel()

	found := descriptions(read(t))
	for _, test := range []struct {
		path, text string
		count      int
	}{
		{"proxmox_vm.cpu.cores", "A change needs a restart.", 1},
		{"proxmox_vm.cpu.limit", "restart", 0},
		{"proxmox_vm.memory.mib", "except with hotplug `memory`", 1},
		{"proxmox_vm.disks", "Adding or removing a device needs a restart, except for `scsi`", 1},
		{"proxmox_vm.disks.serial", "not listed in `reboot_required`", 1},
		{"proxmox_vm.vga", "restart", 1}, // Said for the group, not for each of its settings.
		{"proxmox_vm.vga.type", "restart", 0},
		{"proxmox_vm.cpu.level", "Requires PVE 9.2.", 1},
		{"proxmox_vm.args", "root@pam", 1},
		{"proxmox_vm.network.bridge", "keeps the current value", 1},
		{"proxmox_container.features.keyctl", "`true` requires root@pam.", 1},
		{"proxmox_container.hook_script", "root@pam", 1}, // Its own text says so.
		{"proxmox_template.cpu.cores", "restart", 0},
	} {
		if description, exists := found[test.path]; !exists || strings.Count(description, test.text) != test.count {
			t.Errorf("%s has %q, want %d of %q", test.path, description, test.count, test.text)
		}
	}
}

func TestAbridge(t *testing.T) {
	t.Parallel()

	schemas := read(t)
	before := descriptions(schemas)
	abridge(schemas)
	after := descriptions(schemas)
	for path, description := range after {
		if strings.Contains(description, "parsed as a duration") {
			t.Errorf("%s explains durations", path)
		}
		if strings.HasPrefix(path, "proxmox_storage.") && strings.Contains(description, "forces replacement: the storage") {
			t.Errorf("%s explains replacements", path)
		}
		delete(before, path)
	}
	want := []string{"proxmox_container.bios", "proxmox_container.boot_order", "proxmox_container.cloud_init", "proxmox_container.machine"}
	if removed := slices.Sorted(maps.Keys(before)); !slices.Equal(removed, want) {
		t.Errorf("the pages omit %q, want %q", removed, want)
	}
}

func TestDescriptionsNameEachAllowedValueOnce(t *testing.T) {
	t.Parallel()

	found := descriptions(read(t))
	for path, value := range map[string]string{
		"proxmox_vm.network.model": "`vmxnet3`", "proxmox_vm.scsi_controller": "`pvscsi`", "proxmox_container.architecture": "`armhf`", "proxmox_zfs_pool.raid_level": "`raidz3`",
		"proxmox_firewall.options.policy_in": "`REJECT`", "proxmox_firewall.options.log_level_in": "`nolog`",
	} {
		if strings.Count(found[path], value) != 1 {
			t.Errorf("%s has %q, want %s once", path, found[path], value)
		}
	}
}
