package container_test

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"testing"

	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	"github.com/hashicorp/terraform-plugin-testing/terraform"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/pvelab"
)

func TestMain(m *testing.M) { acctest.Main(m) }

const (
	address     = "proxmox_container.test"
	oldTemplate = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"
	newTemplate = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
)

// newTarget returns the target of a test that creates containers.
func newTarget(t *testing.T, lab ...pvelab.Options) *acctest.Target {
	t.Helper()
	acctest.NeedContainerTemplate(t)
	return acctest.New(t, lab...)
}

func needTwoOSTemplates(t *testing.T, target *acctest.Target) {
	t.Helper()
	if target.Translate(oldTemplate) == target.Translate(newTemplate) {
		t.Skip("PROXMOX_CONTAINER_TEMPLATE_2 must name a second container template")
	}
}

// block returns the configuration of a container with a root volume on local-lvm, plus the
// attributes in rest.
func block(target *acctest.Target, template, rest string) string {
	return target.Translate(target.Provider() + fmt.Sprintf(`
resource "proxmox_container" "test" {
  hostname    = "acc-db"
  node        = %q
  template    = %q
  root_volume = { storage = "local-lvm", size_gib = 8 }
%s
}
`, target.Node, template, rest))
}

// config reads a container's configuration directly from the API, with numbers as strings.
func config(t *testing.T, target *acctest.Target, vmid int) map[string]string {
	t.Helper()
	var values map[string]any
	path := fmt.Sprintf("/nodes/%s/lxc/%d/config", target.Node, vmid)
	acctest.Must(t, target.Hand.Call(context.Background(), http.MethodGet, path, nil, &values))
	text := map[string]string{}
	for key, value := range values {
		text[key] = fmt.Sprint(value)
	}
	return text
}

// byHand changes a container's configuration outside Terraform.
func byHand(t *testing.T, target *acctest.Target, vmid int, changes byhand.Params) {
	t.Helper()
	path := fmt.Sprintf("/nodes/%s/lxc/%d/config", target.Node, vmid)
	acctest.Must(t, target.Hand.Call(context.Background(), http.MethodPut, path, changes, nil))
}

// containers returns the VMIDs of the test's containers.
func containers(t *testing.T, target *acctest.Target) []int {
	t.Helper()
	listed, err := target.Hand.LiveGuests(context.Background())
	acctest.Must(t, err)
	ids := make([]int, 0, len(listed))
	for _, each := range listed {
		if each.Type == "lxc" && target.InRange(each.VMID) {
			ids = append(ids, each.VMID)
		}
	}
	return ids
}

// vmidOf returns the VMID of the test's container in the state.
func vmidOf(state *terraform.State) (int, error) {
	found, ok := state.RootModule().Resources[address]
	if !ok {
		return 0, fmt.Errorf("%s is not in the state", address)
	}
	return strconv.Atoi(found.Primary.Attributes["vmid"])
}

// wants checks the container's configuration in PVE.
func wants(t *testing.T, target *acctest.Target, wants map[string]acctest.Want) resource.TestCheckFunc {
	return func(state *terraform.State) error {
		vmid, err := vmidOf(state)
		if err != nil {
			return err
		}
		values := config(t, target, vmid)
		for key, want := range wants {
			value, present := values[key]
			if err := want(value, present); err != nil {
				return fmt.Errorf("container %d: %s %w", vmid, key, err)
			}
		}
		return nil
	}
}

// gone checks that no container is left.
func gone(t *testing.T, target *acctest.Target) resource.TestCheckFunc {
	return func(*terraform.State) error {
		if left := containers(t, target); len(left) > 0 {
			return fmt.Errorf("containers are left: %v", left)
		}
		return nil
	}
}
