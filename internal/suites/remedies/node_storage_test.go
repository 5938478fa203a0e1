package remedies

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// imageOn returns the configuration of an image that is uploaded to a storage of pve1.
func imageOn(t *testing.T, storage string) protocol.Object {
	t.Helper()
	file := filepath.Join(t.TempDir(), "a.iso")
	disk := make([]byte, 1<<16)
	copy(disk[0x8001:], "CD001")
	protocol.Must(t, os.WriteFile(file, disk, 0o600))
	return protocol.Object{"node": "pve1", "storage": storage, "content": "iso", "source_file": file}
}

func TestMissingStorageListsOnlyThoseOfTheNode(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "elsewhere", "type": "dir", "path": "/mnt/a", "content": "iso", "nodes": "pve2"})
	objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "switched-off", "type": "dir", "path": "/mnt/b", "content": "iso", "disable": 1})
	_, diagnostics := lab.Manage(t, "proxmox_image").Plan(t, imageOn(t, "typo"))
	diagnostics.Single(t, `There is no storage "typo" on node pve1`, "local-lvm")
	if text := diagnostics.String(); strings.Contains(text, "elsewhere") || strings.Contains(text, "switched-off") {
		t.Errorf("the error offers a storage that pve1 cannot use: %s", text)
	}
}

func TestUploadNamesTheFullTemporaryDirectory(t *testing.T) {
	t.Parallel()
	for _, reason := range []string{"", " No space left on device"} {
		lab := objecttest.NewLab(t)
		labtest.Inject(t, lab.Lab, pvelab.Fault{Path: ".*/upload", Status: http.StatusInternalServerError, Text: "write to temporary file failed -" + reason})
		uploaded, config := lab.Manage(t, "proxmox_image"), imageOn(t, "local")
		uploaded.Apply(t, config).Single(t, "cannot write the upload to /var/tmp", "Free space in /var/tmp on the node")
		objecttest.Settle(t, lab, uploaded, config)
	}
}
