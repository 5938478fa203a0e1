package vm_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

func TestReinstalledDiskKeepsItsFormatUnlessTheConfigurationDecides(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		disk block
		want string
	}{
		"nothing configured": {block{}, `^shared-nfs:.*\.vmdk$`},
		"another format":     {block{"format": "qcow2"}, `^shared-nfs:.*\.qcow2$`},
		"another storage":    {block{"storage": "files"}, `^files:.*\.qcow2$`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
				d.operate(t, "POST /storage", "storage=files", "type=dir", "path=/srv/files", "content=images")
				vm := config(block{"node": "pve1", "reinstall": block{"trigger": "1"}})
				mustRun(t, d.Resource, vm)
				d.operate(t, "POST /nodes/pve1/qemu/20000/move_disk", "disk=scsi0", "storage=shared-nfs", "format=vmdk", "delete=1")
				earlier := len(d.lab.Requests())
				d.settle(t, vm.With(t, "reinstall.trigger", "2").With(t, `disks["scsi0"]`, test.disk))
				if volid := volumeIn(d.real(t)["scsi0"]); !regexp.MustCompile(test.want).MatchString(volid) {
					t.Errorf("the new disk is %s, want %s", volid, test.want)
				}
				if slices.ContainsFunc(d.lab.Requests()[earlier:], func(each pvelab.Request) bool { return strings.HasSuffix(each.Path, "/move_disk") }) {
					t.Error("the new disk was copied a second time")
				}
			})
		})
	}
}
