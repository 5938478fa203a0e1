package internal_test

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ulikunitz/xz"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/pvelab"
)

// TestAccExampleModules runs the example modules' own tests against the lab.
func TestAccExampleModules(t *testing.T) {
	t.Parallel()

	acctest.NeedLab(t, "the modules need two clusters and a least-privilege token")
	tests := filesMatching(t, regexp.MustCompile(`\.tftest\.hcl$`))
	if len(tests) == 0 {
		t.Fatal("no example has tests")
	}
	for _, file := range tests {
		module := filepath.Dir(filepath.Dir(file))
		t.Run(filepath.Base(module), func(t *testing.T) {
			t.Parallel()

			target := acctest.New(t, pvelab.Options{Speed: 200})
			workspace := target.Workspace(t)
			for name, value := range environment(t, target, filepath.Base(module)) {
				workspace.Setenv(name, value)
			}
			acctest.Must(t, workspace.Write(string(read(t, filepath.Join(module, "main.tf")))))
			dir := filepath.Join(workspace.Dir(), "tests")
			acctest.Must(t, os.MkdirAll(dir, 0o750))
			acctest.Must(t, os.WriteFile(filepath.Join(dir, filepath.Base(file)), read(t, file), 0o600))
			acctest.MustRun(t, workspace, "fmt", "-check", "-diff", "-recursive", "tests")

			output := acctest.MustRun(t, workspace, "test")
			runs := strings.Count(string(read(t, file)), "\nrun \"")
			if !strings.Contains(output, fmt.Sprintf("%d passed, 0 failed", runs)) {
				t.Errorf("not all %d runs passed:\n%s", runs, output)
			}
			left, err := target.Hand.Guests(t.Context())
			acctest.Must(t, err)
			for _, guest := range left {
				if guest.VMID >= target.First && guest.VMID <= target.Last {
					t.Errorf("guest %d %q was not destroyed", guest.VMID, guest.Name)
				}
			}
		})
	}
}

// environment returns the variables that point a module's tests at the lab.
func environment(t *testing.T, target *acctest.Target, module string) map[string]string {
	t.Helper()
	env := map[string]string{
		"PROXMOX_ENDPOINT": target.Endpoint, "PROXMOX_CA_FILE": target.CAFile, "PROXMOX_NODE": target.Node, "PROXMOX_STORAGE": "local-lvm",
		"PROXMOX_TOKEN_ID": target.TokenID, "PROXMOX_TOKEN_SECRET": target.TokenSecret, "PROXMOX_VMID_RANGE": "20000-20999", "PROXMOX_BRIDGE": "vmbr0",
	}
	switch module {
	case "talos", "flatcar":
		disk := "QFI\xfb" + strings.Repeat("\x00", 20) + "\x00\x00\x00\x00\x40\x00\x00\x00" // The header of a 1 GiB qcow2 image.
		name := "disk"
		if module == "talos" {
			var packed strings.Builder
			writer, err := xz.NewWriter(&packed)
			acctest.Must(t, err)
			_, err = writer.Write([]byte(disk))
			acctest.Must(t, errors.Join(err, writer.Close()))
			name, disk = "disk.xz", packed.String()
		}
		image := map[string]string{
			"url": target.Serve(t, map[string]string{name: disk}) + name, "checksum": fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(disk))), "file_name": "talos.qcow2",
		}
		given, err := json.Marshal(image)
		acctest.Must(t, err)
		env["TF_VAR_image"] = string(given)
	case "from-nothing":
		env["PROXMOX_TEMPLATE_RANGE"] = "9100-9199"
	case "two-sites":
		other := acctest.New(t, pvelab.Options{Version: "8.4", Speed: 200})
		acctest.Must(t, other.Hand.CreateVM(t.Context(), "pve2", 101, byhand.Params{"name": "erp"}))
		acctest.Must(t, other.Hand.Power(t.Context(), 101, "start"))
		env = map[string]string{"TF_VAR_sites": acctest.Sites(map[string]*acctest.Target{"dc1": other, "dc2": target})}
	}

	return env
}
